# shellcheck shell=bash source=packaging/move/variables.sh
# Stops Proxmox VE's HA on all nodes, and starts it again.
. /dev/null # shows shellcheck the shared variables

# Prints the nodes on which Proxmox's HA may have armed the watchdog.
armed_nodes() { any ha_resources yes && having ha_runs yes; }

check_ha_is_stopped() {
    local which
    ! which=$(armed_nodes) || problem "$which: HA runs, and would reboot the nodes. Run systemctl stop pve-ha-lrm on" \
        "all nodes, then systemctl stop pve-ha-crm on all."
}

# Prints what HA has yet to take over from nodes that are off, and fails if there is nothing.
pending_recovery() {
    local off status
    mapfile -t off < <(bounded sed -nE 's/^ *"([^"]+)": .*"online": 0.*/\1/p' /etc/pve/.members)
    off+=("${absent[@]}")
    ((${#off[@]})) && armed_nodes >/dev/null && status=$(ha_status) && [[ $status ]] || return 1
    perl -MJSON::PP -e '
        my %off = map { $_ => 1 } @ARGV;
        my $status = decode_json(join "", <STDIN>);
        my $guests = $status->{service_status} // {};
        my @pending = grep {
            my $guest = $guests->{$_};
            $off{$guest->{node}} ? $guest->{state} !~ /^(stopped|freeze|error|ignored)$/
                                 : $guest->{state} eq "started" && !$guest->{running}
        } sort keys %$guests;
        push @pending, "its manager" if %$guests && $off{$status->{master_node}};
        print join(", ", @pending);
        exit !@pending' -- "${off[@]}" <<<"$status"
}
has_recovered() { ! pending=$(pending_recovery); }
is_recovering() { ! has_recovered && files_are_writable; } # without quorum it recovers nothing

# If HA stopped now, those guests would stay down until the end of the move.
wait_for_recovery() {
    local pending
    is_recovering || return 0
    echo "A node is off. Waiting until HA has recovered $pending, which takes two to three minutes."
    showing_time "Still waiting for HA" within 360 has_recovered ||
        stop_here "After six minutes, HA has not recovered $pending: see ha-manager status. If no" \
            "node can run a guest, use: ha-manager set ID --state disabled. Then run this again."
    echo "HA has finished its recovery."
}

stop_ha_everywhere() {
    any ha_runs yes || any ha_stopped yes || return 0
    [[ $ha_is_stopped == no ]] || return 0
    wait_for_recovery
    echo "Stopping HA on all nodes."
    ha_is_stopped=yes
    everywhere step stop_unit pve-ha-lrm && everywhere step stop_unit pve-ha-crm && return
    local stuck=${failed[*]}
    ! everywhere step start_ha || ha_is_stopped=no
    die "HA does not stop on $stuck, so nothing was moved."
}

# Also what an interrupted run has stopped.
start_ha_everywhere() {
    [[ $ha_is_stopped == yes ]] || any ha_stopped yes || return 0
    everywhere step start_ha || die "HA does not start on ${failed[*]}."
    ha_is_stopped=no
}

# After a failure in a handover. A node that has dropped out boots into that daemon, or without its ring daemon. So HA
# can run on the others, if they all have that daemon and can write.
start_ha_on_the_rest() { # start_ha_on_the_rest pmxcfs|cfsd
    local node rest=()
    read_facts 2>/dev/null
    for node in "${nodes[@]}"; do
        [[ ${fact[$node.sound]-} && ! ${fact[$node.held_back]-} ]] || continue
        [[ ${fact[$node.files]-} == "$1" ]] || return 0
        rest+=("$node")
    done
    local nodes=("${rest[@]}") failed
    ((${#nodes[@]})) && any ha_stopped yes || return 0
    showing_time "Waiting for writable files" everywhere on within 60 files_are_writable && everywhere step start_ha &&
        ha_is_stopped=no
}

# After a failure.
say_how_ha_starts() {
    [[ $command != check ]] && { any ha_runs yes || any ha_stopped yes; } || return 0
    local node units line lines=() verb='may be' options='' back=to-cfsd
    read_facts 2>/dev/null
    for node in "${nodes[@]}"; do
        if is_witness "$node"; then
            continue
        elif [[ " ${failed[*]} " == *" $node "* ]]; then
            lines+=("  on $node, unless it has booted since: systemctl start pve-cluster pve-ha-crm pve-ha-lrm")
        elif units=$(on "$node" units_that_start_ha 2>/dev/null) && [[ $units ]]; then
            lines+=("  on $node: systemctl start $units") verb='is still'
        fi
    done
    ((${#lines[@]})) || return 0
    conclude "quorate-move: HA $verb stopped. It starts again when a run of this command succeeds."
    if files_are_mixed && [[ $only_this == no ]]; then
        [[ $command == @(back|to-pmxcfs) ]] || back=to-pmxcfs
        ((${#absent[@]} == 0)) || options=$(printf ' --without %q' "${absent[@]}")
        conclude "HA must not run while some nodes have cfsd and others pmxcfs. To undo the change and start HA, run" \
            "here: quorate-move $back$options"
        return
    fi
    conclude "To start it by hand, wait until corosync-quorumtool shows ${nodes[*]} with quorum. Then run:"
    for line in "${lines[@]}"; do
        conclude "$line"
    done
}
