# shellcheck shell=bash source=packaging/move/variables.sh
# The commands `to-cfsd` and `to-pmxcfs`: all nodes exchange the daemon that serves /etc/pve.
. /dev/null # shows shellcheck the shared variables

# ---- the checks ------------------------------------------------------------------------------------

files_are_mixed() { any files cfsd && any files pmxcfs; }

check_files() {
    local which
    for which in "${nodes[@]}"; do
        [[ ${fact[$which.proxmox]-} ]] || is_witness "$which" ||
            problem "$which: a member without Proxmox VE, which runs no pmxcfs. With cfsd, its vote would be missing at" \
                "every write. Remove it, and add it as a witness after the move. Or stay with quorate-totemd."
        [[ ! ${fact[$which.space]-} ]] || problem "$which: ${fact[$which.space]}. Make room there."
    done
}

# An interrupted handover may have left a node without either daemon. The repeat starts one.
check_pve_cluster_runs() {
    local which
    for which in "${nodes[@]}"; do
        [[ ! ${fact[$which.proxmox]-} || ${fact[$which.files]-} || ${fact[$which.undecided]-} ]] ||
            problem "$which: pve-cluster is stopped. With cfsd that counts as a missing vote. Run there: systemctl start pve-cluster"
    done
}

# Whether only this node changes, and HA has nothing to lose: it joins a working cluster of cfsd, or has no quorum.
catches_up() { [[ $only_this == yes && -e $conf ]] && { any replica_quorum yes || ! any Quorate Yes; }; }

# --local cannot stop HA on the other nodes.
check_local_switch() { # check_local_switch TO
    { [[ $1 == cfsd ]] && catches_up; } || check_ha_is_stopped
}

# Guests come first. Saved changes must not bar the way out of an unfinished handover, or of a cfsd that is broken.
check_saved_changes() {
    local node paths object=problem
    node=$(having files cfsd) && node=${node%%,*} || return 0
    paths=$(on "$node" unrestored_changes) ||
        remark "$node cannot list all saved changes, and pmxcfs gets none of them. See there: pvecm conflict show"
    [[ $paths ]] || return 0
    ! { files_are_mixed && any switching yes; } || object=remark
    paths=$({ grep -E '^nodes/[^/]+/(qemu-server|lxc)/' <<<"$paths"; echo "$paths"; } | awk '
        !seen[$0]++ && ++count <= 20 { printf "%s%s", (count > 1 ? ", " : ""), $0 }
        END { if (count > 20) printf " and %d more", count - 20 }')
    $object "cfsd has saved changes that /etc/pve lacks, and nothing else can read them: $paths. See pvecm conflict" \
        "show. Bring back what you need with pvecm conflict restore, and then run: pvecm conflict dismiss"
}

check_switch() { # check_switch TO
    local which
    check_files
    which=$(having installed '') && problem "$which: install the package quorate first."
    [[ $only_this == no ]] || check_local_switch "$1"
    [[ $1 == pmxcfs ]] || catches_up || check_pve_cluster_runs
    [[ $1 == cfsd ]] || check_saved_changes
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
    step "$node" release_hold || die "the ring daemon does not start: see journalctl -u corosync"
    [[ $new_key == no ]] || step "$node" join_with_key "$1" || die "the ring daemon does not start with the cluster's key"
    [[ -e $state/saved-files ]] || return 0
    if showing_time "Waiting for writable files" within 30 files_are_writable; then
        step "$node" list_dropped_files
    else
        echo "This node has not joined the cluster yet. Its own files are saved in $(<"$state/saved-files")." \
            "Run this again once the other nodes can be reached."
    fi
}

undo_handover() { # undo_handover FROM
    everywhere step cancel_handover
    start_ha_on_the_rest "$1"
}

# See node/boot.sh. Only the first run of a handover knows that the nodes which do not answer are unchanged.
change_daemons() { # change_daemons TO FROM
    local joins=no is_first=yes stuck
    ! any replica_quorum yes || joins=yes
    ! any switching yes || is_first=no
    if ! everywhere step begin_handover "$1"; then
        stuck=${failed[*]}
        [[ $is_first == no ]] || undo_handover "$2"
        stop_here "$stuck could not prepare the change to $1, so this run has changed no node's daemon. Mend that," \
            "and run this again."
    fi
    everywhere step "switch_to_$1" $joins "$(takeover_option)" && everywhere step release_hold && return
    stuck=${failed[*]}
    start_ha_on_the_rest "$1"
    if [[ $is_first == yes ]] && ! any boots_into "!($2)" && ! any files "!($2)"; then
        undo_handover "$2"
        stop_here "$stuck could not change to $1, so $2 goes on serving /etc/pve. Fix that, and run this again."
    elif any files "$2" && ! any held_back yes; then
        stop_here "$stuck could not change to $1, and the two daemons cannot share a cluster. Reboot no node. Fix" \
            "that and run this again, or go back with: quorate-move to-$2"
    fi
    stop_here "$stuck did not finish the change to $1. After a boot, it has $1 or no quorum. Run this again once it" \
        "answers, or go back with: quorate-move to-$2"
}

wait_for_writable_files() { # wait_for_writable_files TO
    local first=${nodes[0]} stuck
    if [[ $1 == cfsd ]] && nodes_are_absent; then
        ! any held_back yes || { everywhere on within 60 has_quorum; gather; }
        step "$first" start_without_absent_nodes "${fact[$first.Total votes]-}" "${fact[$first.Expected votes]-}" ||
            stop_here "The expected votes may still be lowered. Run 'pvecm expected ${fact[$first.Expected votes]-}'," \
                "and then this again."
    fi
    showing_time "Waiting for writable files" everywhere on within 60 files_are_writable && return
    stuck=${failed[*]}
    ((${#failed[@]} == ${#nodes[@]})) || start_ha_on_the_rest "$1"
    stop_here "$1 runs, but /etc/pve is read-only on $stuck: see pvecm status"
}

switch_all_nodes() { # switch_all_nodes TO
    local from=pmxcfs
    [[ $1 == cfsd ]] || from=cfsd
    [[ $command == back ]] || note_command "to-$1"
    ! any files "?($from)" || stop_ha_everywhere
    everywhere on pause_notifier
    if [[ $1 == cfsd ]] && nodes_are_absent && ! why_no_lockout >/dev/null; then
        echo "Changing the cluster's key, which locks out ${absent[*]}."
        change_key cfsd
    fi
    change_daemons "$1" $from
    if [[ $1 == pmxcfs ]] && any active_key cfsd; then
        echo "Restoring the cluster's old key."
        change_key pmxcfs
    fi
    wait_for_writable_files "$1"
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
