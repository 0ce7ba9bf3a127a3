# shellcheck shell=bash source=packaging/move/node.sh
# Stops what would reset or fence a node during its turn, and restores it: Proxmox VE's HA, and Pacemaker.
# It also pauses the notifications.
. /dev/null # shows shellcheck the variables that a node is sent

ha_status() { bounded cat /etc/pve/ha/manager_status; }

# Its units still run then, but all watchdogs are closed. No guest has a state of that name.
ha_is_disarmed() { [[ $(ha_status | tr -d ' \n') == *'"state":"disarmed"'* ]]; }

service_facts() {
    ! runs dlm || echo dlm=yes
    ! runs pacemaker sbd dlm || echo fences=yes
    if ha_is_disarmed; then echo ha_disarmed=yes; elif runs pve-ha-lrm pve-ha-crm; then echo ha_runs=yes; fi
    ! bounded grep -q '^[a-z]' /etc/pve/ha/resources.cfg || echo ha_resources=yes
    ! compgen -G "$state/stopped.pve-ha-*" >/dev/null || echo ha_stopped=yes
    ! compgen -G '/sys/kernel/dlm/*' >/dev/null || echo lockspaces=yes
    [[ ! -e $state/standby ]] || echo standby=yes
    runs pacemaker || return 0
    echo pacemaker=yes
    command -v crm_resource >/dev/null || echo pacemaker_tools=no
    runs sbd || [[ $(bounded crm_attribute --name no-quorum-policy --query --quiet) != ignore ]] || echo ignores_quorum=yes
}

stop_unit() { # stop_unit UNIT
    runs "$1" || [[ -e $state/stopped.$1 ]] || return 0
    note "stopped.$1" || return
    timeout 300 systemctl stop "$1" || { echo "$1 does not stop: see journalctl -u $1" && return 1; }
}

start_units() { # start_units UNIT...: those that were noted
    local unit
    for unit; do
        [[ -e $state/stopped.$unit ]] || continue
        systemctl reset-failed "$unit" 2>/dev/null
        timeout 300 systemctl start "$unit" && rm "$state/stopped.$unit" || return
    done
}

# The LRM closes its watchdog only after a CRM has frozen its guests, so it stops first.
stop_ha() {
    ! runs pve-ha-lrm pve-ha-crm || echo "stopping HA"
    stop_unit pve-ha-lrm && stop_unit pve-ha-crm
}

start_ha() {
    compgen -G "$state/stopped.pve-ha-*" >/dev/null || return 0
    echo "starting HA"
    start_units pve-ha-crm pve-ha-lrm
}

# Prints those of HA's units that this command has stopped and that do not run, after the one that they need.
units_that_start_ha() {
    local unit units=()
    for unit in pve-ha-crm pve-ha-lrm; do
        [[ ! -e $state/stopped.$unit ]] || runs $unit || units+=("$unit")
    done
    ((${#units[@]} == 0)) || runs cfsd pve-cluster || units=(pve-cluster "${units[@]}")
    echo "${units[*]}"
}

# The restarts are planned. A transient unit starts the notifier again when this command has ended or was killed.
pause_notifier() {
    runs quorate-notify || return 0
    runs quorate-notify-resume || systemd-run --quiet --collect --unit=quorate-notify-resume \
        --description="Start the notifications again after quorate-move" sh -c "flock $run_lock true; flock $step_lock true
            ! systemctl cat quorate-notify >/dev/null 2>&1 || systemctl start quorate-notify" || return
    systemctl stop quorate-notify
}

standby_attribute() { bounded crm_attribute --type nodes --node "$(bounded crm_node --name)" --name standby "$@"; }
active_resources() { bounded crm_mon --output-as=xml | grep -c '<resource .*active="true"'; }
resources_settle() {
    timeout 600 crm_resource --wait >/dev/null || { echo "Pacemaker does not come to rest: see crm_mon" && return 1; }
}
pacemaker_is_online() { bounded crm_mon --output-as=xml | grep -F "<node name=\"$(bounded crm_node --name)\"" | grep -q ' online="true"'; }
runs_resources() { (($(active_resources) >= $1)); }

# A standby of the administrator's is left as it is.
enter_standby() {
    runs pacemaker || return 0
    within 120 pacemaker_is_online || { echo "Pacemaker is not online here: see crm_mon" && return 1; }
    if [[ -e $state/standby || $(standby_attribute --query --quiet) != @([Oo][Nn]|[Tt]rue|[Yy]es|[Yy]|1) ]]; then
        echo "moving Pacemaker's resources away"
        [[ -e $state/standby ]] || note standby "$(active_resources)" || return
        standby_attribute --update on || return
    fi
    resources_settle
}

leave_standby() {
    ! runs pacemaker || within 120 pacemaker_is_online || { echo "Pacemaker does not rejoin: see crm_mon" && return 1; }
    [[ -e $state/standby ]] || return 0
    echo "ending Pacemaker's standby"
    standby_attribute --delete >/dev/null && resources_settle || return
    within 60 runs_resources "$(<"$state/standby")" ||
        { echo "Pacemaker runs $(active_resources) of the $(<"$state/standby") resources that it ran before" && return 1; }
    rm "$state/standby"
}

no_lockspace_is_in_use() {
    compgen -G '/sys/kernel/dlm/*' >/dev/null || return 0
    echo "dlm would have this node fenced. Unmount GFS2 and stop lvmlockd here first."
    return 1
}
