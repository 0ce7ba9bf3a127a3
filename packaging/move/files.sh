# shellcheck shell=bash source=packaging/move/variables.sh
# The commands `to-cfsd` and `to-pmxcfs`: all nodes exchange the daemon that serves /etc/pve.
. /dev/null # shows shellcheck the shared variables

# ---- the checks ------------------------------------------------------------------------------------

files_are_mixed() { any files cfsd && any files pmxcfs; }

check_files() {
    local which
    which=$(having proxmox '') && problem "$which: a member without Proxmox VE, which runs no pmxcfs. With cfsd, its" \
        "vote would be missing at every write. Replace it by a quorum device, or stay with quorate-totemd."
    for which in "${nodes[@]}"; do
        [[ ! ${fact[$which.space]-} ]] || problem "$which: ${fact[$which.space]}. Make room there."
    done
}

check_pve_cluster_runs() {
    local which
    for which in "${nodes[@]}"; do
        [[ ! ${fact[$which.proxmox]-} || ${fact[$which.files]-} ]] ||
            problem "$which: pve-cluster is stopped. With cfsd that counts as a missing vote. Run there: systemctl start pve-cluster"
    done
}

# Whether only this node changes, and HA has nothing to lose: it joins a working cluster of cfsd, or has no quorum.
catches_up() { [[ $only_this == yes && -e $conf ]] && { any replica_quorum yes || ! any Quorate Yes; }; }

# --local cannot stop HA on the other nodes.
check_local_switch() { # check_local_switch TO
    { [[ $1 == cfsd ]] && catches_up; } || check_ha_is_stopped
}

check_switch() { # check_switch TO
    local which
    check_files
    which=$(having installed '') && problem "$which: install the package quorate first."
    [[ $only_this == no ]] || check_local_switch "$1"
    [[ $1 == pmxcfs ]] || catches_up || check_pve_cluster_runs
    [[ $1 == cfsd ]] || ! any sound '* 0' || remark "/etc/pve is read-only on $(having sound '* 0'), so the nodes' files" \
        "may differ, and pmxcfs will keep only one node's. See: pvecm status"
}

nodes_are_absent() {
    ((${#absent[@]})) || { [[ $only_this == yes ]] && ! catches_up && ((${fact[${nodes[0]}.Nodes]:-1} <= ${#address[@]})); }
}

# Fails if there is nothing to warn of.
warn_of_absent_nodes() {
    local why
    nodes_are_absent && why=$(why_no_lockout) || return 1
    remark "A node that is off cannot be locked out, since $why. If it boots into the cluster, its pmxcfs has quorum" \
        "for some seconds, and Proxmox VE starts its onboot guests, also those that run elsewhere by then. Boot it" \
        "without the cluster's network, and run there: systemctl mask --now pve-guests. Unmask that once it runs cfsd."
}

describe_switch() { # describe_switch TO
    local steps="hand /etc/pve to $1" who="all nodes at once"
    [[ $only_this == no ]] || who=${nodes[0]}
    [[ $1 == pmxcfs ]] || ! nodes_are_absent || why_no_lockout >/dev/null ||
        steps="change the cluster's key to lock out ${absent[*]}, $steps"
    [[ $1 == cfsd || $only_this == yes ]] || ! any active_key cfsd || steps+=", restore the cluster's old key"
    [[ $only_this == yes ]] || ! any ha_runs yes || steps="stop HA, $steps, start HA"
    echo "  $who: $steps"
    echo "  /etc/pve is away for some seconds then, so let running backups and migrations end first."
}

# ---- the exchange ----------------------------------------------------------------------------------

# A node that joins a working cluster of cfsd brings no files, since they could win by a higher version.
takeover_option() { # takeover_option [HAS_FETCHED_THE_KEY]
    if [[ ${1-} == yes ]] || any replica_quorum yes; then echo --ignore-pmxcfs; else echo --import-pmxcfs; fi
}

switch_this_node() { # switch_this_node TO
    local node=${nodes[0]} joins=no new_key=no
    ! catches_up || joins=yes
    pause_notifier
    any Quorate Yes || [[ ! -e $conf ]] || ! fetch_key_pair "$1" || new_key=yes
    step "$node" "switch_to_$1" $joins "$(takeover_option $new_key)" ||
        die "$node could not change to $1. Fix that, and run this again."
    [[ $new_key == no ]] || step "$node" join_with_key "$1" || die "the ring daemon does not start with the cluster's key"
    [[ -e $state/saved-files ]] || return 0
    if showing_time "Waiting for writable files" within 30 files_are_writable; then
        step "$node" list_dropped_files
    else
        echo "This node has not joined the cluster yet. Its own files are saved in $(<"$state/saved-files")." \
            "Run this again once the other nodes can be reached."
    fi
}

switch_all_nodes() { # switch_all_nodes TO
    local first=${nodes[0]} joins=no from=pmxcfs
    [[ $1 == cfsd ]] || from=cfsd
    ! any replica_quorum yes || joins=yes
    ! any files "?($from)" || stop_ha_everywhere
    everywhere on pause_notifier
    if [[ $1 == cfsd ]] && nodes_are_absent && ! why_no_lockout >/dev/null; then
        echo "Changing the cluster's key, which locks out ${absent[*]}."
        change_key cfsd
    fi
    everywhere on note switching
    everywhere step "switch_to_$1" $joins "$(takeover_option)" ||
        stop_here "${failed[*]} could not change to $1, and the two daemons cannot share a cluster." \
            "Fix that and run this again, or go back with: quorate-move to-$from"
    if [[ $1 == pmxcfs ]] && any active_key cfsd; then
        echo "Restoring the cluster's old key."
        change_key pmxcfs
    fi
    [[ $1 == pmxcfs ]] || ! nodes_are_absent ||
        step "$first" start_without_absent_nodes "${fact[$first.Total votes]}" "${fact[$first.Expected votes]}" ||
        stop_here "The expected votes may still be lowered. Run 'pvecm expected ${fact[$first.Expected votes]}'," \
            "and then this again."
    showing_time "Waiting for writable files" everywhere on within 60 files_are_writable ||
        stop_here "$1 runs, but /etc/pve is read-only on ${failed[*]}: see pvecm status"
    [[ $1 == pmxcfs ]] || everywhere step list_dropped_files
}

switch_files() { # switch_files TO
    if [[ $only_this == yes ]]; then switch_this_node "$1"; else switch_all_nodes "$1"; fi
    gather
    conclude "$1 serves /etc/pve on ${nodes[*]}."
    [[ $1 == pmxcfs ]] || ((${#absent[@]} == 0)) ||
        echo "When ${absent[*]} is back, run there: quorate-move install PACKAGE.deb --cfsd --local"
}

switch() { # switch TO
    [[ ${fact[${nodes[0]}.proxmox]-} ]] || die "Proxmox VE's package pve-cluster is not installed, so there is no pmxcfs"
    [[ $only_this == yes ]] || check_cluster
    local which
    which=$(having unfinished yes) && problem "$which: an installation was interrupted. Repeat that command first."
    [[ $1 != cfsd ]] || check_releases
    check_switch "$1"
    [[ $1 == cfsd ]] || warn_of_paused_device
    if [[ $1 == cfsd ]] && any files pmxcfs && warn_of_absent_nodes; then
        report
        # Scripts have always run --local without a question.
        [[ $only_this == yes && ! -t 0 ]] || confirm
    fi
    report
    switch_files "$1"
    [[ $only_this == yes ]] || start_ha_everywhere
    everywhere on forget_move
}
