# shellcheck shell=bash source=packaging/move/variables.sh
# The commands `install` and `back`: each node takes its turn at exchanging the package.
. /dev/null # shows shellcheck the shared variables

# ---- the plan --------------------------------------------------------------------------------------

turns=()
declare -A bar # by node: the soundness that it has to keep

needs_turn() { # needs_turn NODE
    [[ ! ${left_out[$1]-} ]] || return 1
    [[ $command == check || ${fact[$1.unfinished]-} || ${fact[$1.package]-} != "$package" ]] ||
        [[ $package != corosync && (${fact[$1.version]} != "$version" || ${fact[$1.build]} != "$build") ]]
}

# An interrupted turn comes first. On the way back this node is the last, since it loses this command.
order_turns() {
    local node order=("${nodes[@]}") later=()
    [[ $package != corosync ]] || order=("${nodes[@]:1}" "${nodes[0]}")
    for node in "${order[@]}"; do
        if [[ ${fact[$node.unfinished]-} ]]; then turns+=("$node"); elif needs_turn "$node"; then later+=("$node"); fi
    done
    turns+=("${later[@]}")
}

note_soundness() {
    local node quorate members writable count=$((${#nodes[@]} + ${#unreached[@]}))
    for node in "${nodes[@]}"; do
        bar[$node]=${fact[$node.sound]}
        # An interrupted turn may have counted a node that is left out now.
        read -r quorate members _ _ writable <<<"${bar[$node]}"
        [[ $only_this == yes ]] || ((members <= count)) || bar[$node]="$quorate $count 0 0 $writable"
        # Without Proxmox VE, /etc/pve ends with the package quorate.
        [[ $package == quorate || ${fact[$node.proxmox]-} ]] || bar[$node]="${bar[$node]% *} 0"
    done
}

pacemaker_needs_quorum() { any pacemaker yes && ! any ignores_quorum yes; }

# Prints the nodes with a turn to come that quorum needs.
needed_nodes() {
    local node found=
    for node in "${turns[@]}"; do
        ! quorum_needs "$node" || found+=${found:+, }$node
    done
    echo "$found" && [[ $found ]]
}

# `check` also serves an installation by hand, for which these are only notes.
problem_for_turns() { if [[ $command == check ]]; then remark "$@"; else problem "$@"; fi; }

check_turns() {
    local node which
    order_turns
    if which=$(needed_nodes); then
        if pacemaker_needs_quorum; then
            problem_for_turns "Quorum needs $which. Without it, Pacemaker would stop all resources. Bring the missing nodes" \
                "back, add a quorum device or two_node, or stop Pacemaker on all nodes."
        elif [[ $only_this == yes && $command != check ]] && any ha_resources yes; then
            problem "Quorum needs this node, and HA would reboot the others. Run this without --local."
        else
            remark "Quorum needs $which. While such a node moves, the others lose quorum or cannot write."
        fi
    fi
    which=$(having pacemaker_tools no) && problem_for_turns "$which: Pacemaker's tools are missing. Install pacemaker-cli-utils."
    for node in "${turns[@]}"; do
        [[ ! ${fact[$node.lockspaces]-} || ${fact[$node.pacemaker]-} ]] ||
            problem_for_turns "$node: dlm would have the node fenced. Unmount GFS2 and stop lvmlockd there first."
    done
    ((${#absent[@]} == 0)) || remark "Left out: ${absent[*]}. Start no node until this command has ended."
}

# HA cannot stop on a node without quorum, and has no watchdog there. Nor has it one while it is disarmed.
ha_during_turn() { # ha_during_turn NODE
    if [[ ${fact[$1.ha_disarmed]-} || (${fact[$1.Quorate]-} == No && ! ${fact[$1.unfinished]-}) ]]; then
        echo leave
    elif [[ $ha_is_stopped == yes || $(having ha_stopped yes) == *,* ]]; then # also by an interrupted run
        echo stop
    else
        echo restart
    fi
}

show_plan() {
    local node steps pending all=no
    ! needed_nodes >/dev/null || ! { any ha_runs yes || any ha_stopped yes; } || all=yes
    echo "Plan:"
    ! is_recovering || echo "  first: wait until HA has recovered $pending"
    [[ $package != corosync ]] || ! leaves_cfsd || describe_switch pmxcfs
    [[ $all == no ]] || echo "  all nodes: stop HA until the end"
    for node in "${turns[@]}"; do
        steps="install $package${version:+ $version}"
        [[ ! ${fact[$node.package]} ]] || steps+=" in place of ${fact[$node.package]} ${fact[$node.version]}"
        [[ ! ${fact[$node.ring]-} ]] || steps+=", wait for its vote"
        [[ ! ${fact[$node.pacemaker]-} ]] || steps="enter Pacemaker's standby, $steps, end the standby"
        [[ $all == yes || ! ${fact[$node.ha_runs]-} || $(ha_during_turn "$node") == leave ]] || steps="stop HA, $steps, start HA"
        echo "  $node: $steps"
    done
    ! any ha_stopped yes || echo "  $(having ha_stopped yes): start HA, which an earlier run has stopped"
    ! any pacemaker yes || echo "  A resource that can run on only one node stops during that node's turn."
    if joins_cfsd; then
        describe_switch cfsd
    elif [[ $package == quorate ]] && any files pmxcfs; then
        echo "  pmxcfs serves /etc/pve until you run: quorate-move to-cfsd"
    fi
}

joins_cfsd() {
    [[ $with_cfsd == yes ]] && any proxmox yes &&
        { any files '?(pmxcfs)' || any saved_files yes || any undecided yes || ! any sound '* 1'; }
}
leaves_cfsd() { any proxmox yes && { any files cfsd || any undecided yes; }; }

# ---- carrying it out -------------------------------------------------------------------------------

# Until the move has ended, each node's `health` reports it, and advises this command.
note_command() { # note_command WORDS [ID_OF_THE_NODE_THAT_RUNS_IT]
    [[ $only_this == no ]] || return 0
    any earlier_move yes || move_is_new=yes
    everywhere on note command "${2:-0} quorate-move $1" || die "${failed[*]} cannot write to $state"
}

prepare_node() { # prepare_node NODE
    needs_turn "$1" || return 0
    echo "$1: fetching packages"
    if [[ $package != corosync ]]; then
        run_on "$1" "umask 022; mkdir -p $state && cat >$target.new && mv $target.new $target" <"$package_file" || return
    fi
    step "$1" fetch_packages "$target"
}

standing() { # standing NODE
    local text="${fact[$1.package]-no answer}" quorum='has no quorum'
    [[ $text != 'no answer' ]] || { echo "does not answer" && return; }
    [[ ${fact[$1.Quorate]-} != Yes ]] || quorum='has quorum'
    text="${text:-no complete package}${fact[$1.version]:+ ${fact[$1.version]}}, $quorum"
    text+=${fact[$1.files]:+, ${fact[$1.files]} serves /etc/pve}
    text+=${fact[$1.held_back]:+, its ring daemon waits for a repeat of this command}
    text+=${fact[$1.standby]:+, still in the standby of Pacemaker}
    if [[ ${fact[$1.ha_stopped]-} && ! ${fact[$1.ha_runs]-} ]]; then # a boot starts it
        text+=', HA IS STOPPED'
        files_are_mixed || [[ $quorum != 'has quorum' ]] || text+=' (by hand: systemctl start pve-ha-crm pve-ha-lrm)'
    fi
    echo "$text"
}

stop_here() { # stop_here TEXT: says where things stand, and ends
    local node
    read_facts 2>/dev/null
    echo "Where things stand:"
    for node in "${nodes[@]}"; do
        echo "  $node: $(standing "$node")"
    done
    die "$*"
}

keeps_its_bar() { on "$1" within 60 is_as_sound_as "${bar[$1]}" >"$work/lack-$1"; }
all_are_sound() { showing_time "Waiting for a sound cluster" everywhere keeps_its_bar; }

# Since the plan was made, a node may have left or HA may have been started.
check_next_turn() { # check_next_turn NODE
    [[ ! ${fact[$1.unfinished]-} ]] || return 0
    [[ $ha_is_stopped == yes ]] || wait_for_recovery
    all_are_sound || stop_here "The cluster has changed. On ${failed[0]}, $(tail -n 1 "$work/lack-${failed[0]}")." \
        "Mend that, and run this again."
    gather
    quorum_needs "$1" && { any ha_runs yes && any ha_resources yes || pacemaker_needs_quorum; } || return 0
    stop_here "Quorum needs $1 now, and HA runs. Run this again."
}

# The checks of the cluster have had to wait until an interrupted turn was finished.
after_turn() { # after_turn NODE
    local interrupted=${fact[$1.unfinished]-}
    gather
    [[ $interrupted && $only_this == no ]] || return 0
    check_cluster
    ((${#problems[@]} == 0)) || stop_here "${problems[*]} Then run this again."
    note_soundness
    ! needed_nodes >/dev/null || stop_ha_everywhere
}

take_turns() {
    local node number=0
    note_soundness
    ! needed_nodes >/dev/null || stop_ha_everywhere
    for node in "${turns[@]}"; do
        number=$((number + 1))
        check_next_turn "$node"
        everywhere on pause_notifier # each time, since the package starts it
        echo "$node: turn $number of ${#turns[@]}"
        step "$node" take_turn "$target" "$package${version:+ $version}" "${bar[$node]}" "$(ha_during_turn "$node")"
        case $? in
            "$turn_done") after_turn "$node" ;;
            "$turn_undone")
                ! all_are_sound || files_are_mixed || start_ha_everywhere
                # If nothing has moved, nothing is left to finish.
                [[ $move_is_new == no || $number != 1 ]] || any switching yes || everywhere on forget_command
                stop_here "$node could not take $package, and is as it was. The cluster can stay like this. See $log" \
                    "there, fix the cause, and run this again."
                ;;
            "$turn_cluster_shrunk")
                [[ $ha_is_stopped == no ]] || ! everywhere step start_ha || ha_is_stopped=no
                stop_here "$node has $package, but another node or the quorum device has left meanwhile. Bring that" \
                    "back, and run this again."
                ;;
            "$turn_out_of_service")
                stop_here "$node has its previous package, but is not back in service. Another node may have failed." \
                    "See $log there, fix the cause, and run this again."
                ;;
            "$turn_unfinished")
                stop_here "$node could not take $package, and could not be put back. See $log there, fix the cause," \
                    "and run this again."
                ;;
            1) stop_here "The turn of $node broke off. See $log there, and run this again." ;;
            *) stop_here "The connection to $node was lost during its turn. Run this again once it answers." ;;
        esac
    done
    all_are_sound || stop_here "On ${failed[0]}, $(tail -n 1 "$work/lack-${failed[0]}"). See: corosync-quorumtool -s"
}

prepare_nodes() {
    everywhere prepare_node || die "${failed[*]} could not fetch the packages, so nothing was changed."
}

install_package() {
    [[ $with_cfsd == no || $package == quorate ]] || die "--cfsd needs the package quorate, and this is $package"
    [[ $only_this == yes ]] || check_cluster
    check_package
    check_turns
    local which
    ! which=$(having undecided yes) || joins_cfsd ||
        problem "$which: a handover of /etc/pve was interrupted. Add --cfsd, or first run: quorate-move to-pmxcfs"
    if joins_cfsd; then
        [[ $only_this == no ]] || check_local_switch cfsd
        warn_of_absent_nodes
    fi
    if ((${#turns[@]})) || joins_cfsd; then
        describe_differences
        report
        show_plan
        confirm
        prepare_nodes
        ((${#turns[@]} == 0)) || note_command "install $(printf %q "${package_name:-$(realpath "$package_file")}")$(
            [[ $with_cfsd == no ]] || echo ' --cfsd')" "${fact[${nodes[0]}.id]-}"
        take_turns
    fi
    report
    ! joins_cfsd || switch_files cfsd
    files_are_mixed || start_ha_everywhere
    everywhere on forget_move
    conclude "$package $version is installed on $(package_nodes)."
    conclude_witnesses
}

# The last turn removes this command, so a copy stays for a repeat.
keep_this_command() {
    [[ ! $usr -ef $state/usr ]] || return 0
    rm -rf "${state:?}/usr"
    (mkdir -p "$state/usr" && cd "$usr" && cp -a --parents sbin/quorate-move share/quorate "$state/usr") || die "cannot write to $state"
    echo "If this is interrupted and quorate-move is gone, repeat it as: $state/usr/sbin/quorate-move back"
}

go_back() {
    package=corosync version='' target=corosync
    check_all_awake && report
    [[ $only_this == yes ]] || check_cluster
    ! ask_nodes ask_apt corosync corosync || ask_nodes ask_corosync
    check_turns
    warn_of_paused_device
    if leaves_cfsd; then
        check_switch pmxcfs
    elif any files cfsd; then
        remark "Without Proxmox VE, nothing replaces cfsd, so /etc/pve ends. Save its files first: pvecm backup FILE"
        check_saved_changes
    fi
    report
    if ((${#turns[@]})); then
        show_plan
        confirm
        keep_this_command
        prepare_nodes
        note_command back
        if leaves_cfsd || { [[ $only_this == no ]] && any active_key cfsd; }; then
            switch_files pmxcfs
            needed_nodes >/dev/null || { start_ha_everywhere && gather; }
        fi
        take_turns
    fi
    start_ha_everywhere
    everywhere step purge_quorate || die "${failed[*]} could not purge Quorate. Run this again."
    ((${#absent[@]})) || [[ $only_this == yes ]] || everywhere on forget_key_pair
    everywhere on forget_move
    conclude "corosync is installed on ${nodes[*]}."
}
