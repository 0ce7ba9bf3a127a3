# shellcheck shell=bash source=packaging/trial/plan.sh
# The command `start`: checks the nodes, packs what they need, launches the units, and leads the drill.
. /dev/null # shows shellcheck the shared variables

watch_seconds=0
drill_seconds=290         # systemd's limit for the start and the drill. It then takes at most 5 s to end the unit.
run=$(date +%s)           # tells this trial's lines from those of earlier ones
declare -A supervisor=()  # by node: the descriptor through which its supervisor gets commands

store_refusal() { # store_refusal NODE
    local words
    read -ra words <<<"${links[$1]}"
    on "$1" refusal "$(system_name)" "$port" "${words[@]}" >"$work/refusal-${node_id[$1]}" &&
        on "$1" ldconfig -p >"$work/libraries-${node_id[$1]}"
}

# Nodes that refuse for the same reason share a line.
check_nodes() {
    local node why
    local -A refusing=()
    everywhere store_refusal
    for node in "${failed[@]}"; do
        why=$(<"$work/refusal-${node_id[$node]}")
        refusing[${why:=it did not answer.}]+=", $node"
    done
    for why in "${!refusing[@]}"; do
        problem "${refusing[$why]#, }: $why"
    done
}

libraries_of() { unpacked "$work/fetched" ldd "$@" 2>&1; }
needed_libraries() { libraries_of "$usr"/sbin/{totemd,cfsd}; }
trial_totemd() { unpacked "$work/fetched" "$usr/sbin/totemd" "$@"; }

# Prints why it fails.
fetch_libraries() { # fetch_libraries PROGRAM...
    local control
    control=$(<"$usr/share/quorate/control")
    mkdir -p "$work/fetched"
    [[ $(libraries_of "$@") != *'not found'* ]] || unpack_needs quorate.deb "$work/fetched"
}

# A stock node lacks some of the daemons' libraries. Those that any node lacks go to all.
pack_libraries() {
    local said name path remedy='Run apt update, and check that the package is the one for this Debian (+deb12 or +deb13).'
    mkdir -p "$work/pack/lib"
    said=$(fetch_libraries "$usr"/sbin/{totemd,cfsd}) ||
        die "the package's libraries cannot be fetched: ${said%.}. $remedy"
    said=$(needed_libraries | grep 'not found') && die "the package's programs cannot run here: ${said%%$'\n'*}. $remedy"
    while read -r name _ path _; do
        (($(grep -lF "$name (" "$work"/libraries-* | wc -l) == ${#nodes[@]})) || ln -sf "$path" "$work/pack/lib/$name"
    done < <(needed_libraries | grep ' => /')
}

# A second vote decides sooner than a quorum device, so the report also gets the times of the real configuration.
forecast() {
    local root=$work/live
    [[ $second_vote == yes && ${live[nodelist.node.1.nodeid]-} ]] || return 0
    mkdir -p "$root" && ring_files | tar -x -C "$root" &&
        trial_totemd --failover --root "$root" --node "${live[nodelist.node.0.nodeid]}" |
        sed -nE '/^A dead node stops writes +/{s///; s/  +/;/; s/^/FORECAST /p}'
}

pack() {
    local said node all=''
    for node in "${nodes[@]}"; do # in this order, since the first may have a second vote
        all+=${all:+,}${node_id[$node]}
    done
    ((${#nodes[@]} % 2)) || [[ ${#nodes[@]} != 2 && ! ${live[quorum.device.model]-} ]] || second_vote=yes
    control=$(<"$usr/share/quorate/control")
    pack_libraries
    mkdir -p "$work"/pack/{etc/corosync,run,var/lib/corosync}
    configuration >"$work/pack/etc/corosync/corosync.conf"
    (umask 077 && head -c 256 /dev/urandom >"$work/pack/etc/corosync/authkey")
    said=$(trial_totemd -t --root "$work/pack" --node "${node_id[${nodes[0]}]}" 2>&1) ||
        die "totemd refuses what the trial takes from $conf: $(grep -m 1 error <<<"$said" | sed -E 's/.*(\] |conf:[0-9]+: )//')"
    {
        echo "BEGIN $(sed -n 's/^Version: //p' <<<"$control") $all ${#link_numbers[@]} $(transport) $second_vote"
        echo "SETUP $port $(probe_port) ${live[totem.token]:-3000}"
        forecast
    } >"$work/pack/plan"
    tar -chf "$work/pack.tar" -C "$work/pack" etc lib run var plan -C "$usr/sbin" totemd cfsd \
        -C "$usr/share/quorate/trial" supervisor.pl writer.pl prober.pl || die "the trial's files could not be packed"
}

probe_port() { echo $((port + link_numbers[-1] + 1)); }
ports() { echo "UDP port $((port + link_numbers[0]))$( ((${#link_numbers[@]} == 1)) || echo "-$((port + link_numbers[-1]))")"; }

describe_trial() {
    local node
    echo "The trial runs a private cluster of Quorate, with its own key, on $(ports) of these nodes:"
    for node in "${nodes[@]}"; do
        echo "  node ${node_id[$node]} is $node (${links[$node]// /, })"
    done
    echo "It measures the links on UDP port $(probe_port)."
    echo "It installs nothing, and its drill kills and freezes only its own daemons. But it shares your links, disks and kernel."
    echo "On three nodes, each sends about 240 kbit/s, writes 2 GB a day, and uses 75 MB of memory and 3 % of a core."
    if ((watch_seconds)); then
        echo "After the drill, it watches until about $(date -d "$watch_seconds seconds" '+%F %H:%M'), and then removes itself."
    else
        echo "It removes itself within five minutes."
    fi
}

launch_units() {
    local node pipe all=" ${links[*]} "
    all=${all//%+([! ])/}
    [[ $(transport) != udp ]] || all+='224.0.0.0/4 ff00::/8'
    for node in "${nodes[@]}"; do
        exec {pipe}> >({
            definitions
            printf '%q ' launch "$run" "${node_id[$node]}" $((drill_seconds + watch_seconds)) "$(stat -c %s "$work/pack.tar")" "$all"
            echo '; exit'
            cat "$work/pack.tar" -
        } 2>/dev/null | run_on "$node" 'exec bash' &>"$work/launch-${node_id[$node]}")
        supervisor[$node]=$pipe
    done
}

tell() { # tell WORDS NODE...
    local node
    for node in "${@:2}"; do
        echo "$1" >&"${supervisor[$node]}"
    done 2>/dev/null # the next wait notices a node that has gone
}

await_on() { # await_on WORDS NODE...
    local nodes=("${@:2}")
    everywhere on await "$run" "$1" 90 # a token of 30 s makes a failover take 66
}

remove_trial() {
    everywhere on remove_unit "$run" || echo "quorate-trial: ${failed[*]} did not answer. To be sure that the trial ends there, stop it later." >&2
}

explain_failed_start() {
    local node said
    for node in "${failed[@]}"; do
        said=$(cat "$work/launch-${node_id[$node]}" && on "$node" last_words "$run")
        [[ ! $said ]] || { echo "the trial did not start on $node, and was removed from all nodes:"$'\n'"$said" && return; }
    done
    echo "no cluster formed with ${failed[*]}, so the trial was removed. Does a firewall drop $(ports)?" \
        "If not, see: journalctl -t quorate-trial"
}

# A node that is left alone counts its writes only once the others are known to be frozen.
drill_step() { # drill_step killed|frozen|alone NODE
    local node faulty=() sound=()
    for node in "${nodes[@]}"; do
        if [[ $1 == alone && $node != "$2" || $1 != alone && $node == "$2" ]]; then faulty+=("$node"); else sound+=("$node"); fi
    done
    echo "Drill: the trial's node ${node_id[$2]} is $1."
    [[ $1 == alone ]] || tell "observe $1 ${node_id[$2]}" "${sound[@]}"
    tell "suffer $1 ${node_id[$2]}" "${faulty[@]}"
    await_on "STEP $1" "${faulty[@]}" || return
    [[ $1 != alone ]] || tell "observe $1 ${node_id[$2]}" "${sound[@]}"
    await_on "RESULT $1" "${sound[@]}" || return
    tell "heal $1" "${nodes[@]}"
    await_on "WHOLE $1" "${nodes[@]}"
}

start_trial() {
    local why status alone
    report
    find_links
    report
    check_nodes
    report
    pack
    describe_trial
    confirm
    trap '' PIPE
    trap 'remove_trial; die "interrupted, so the trial was removed"' INT TERM
    launch_units
    await_on 'WHOLE start' "${nodes[@]}" || { why=$(explain_failed_start); remove_trial; die "$why"; }
    alone=${nodes[0]}
    [[ $second_vote == no ]] || alone=${nodes[1]}
    drill_step killed "${nodes[-1]}" && drill_step frozen "${nodes[-1]}" && drill_step alone "$alone" &&
        tell "watch $watch_seconds" "${nodes[@]}" && await_on WATCH "${nodes[@]}" || watch_seconds=0
    ((watch_seconds)) || { everywhere on end_watching; everywhere on remove_unit "$run"; }
    echo
    print_report
    status=$?
    echo
    ((status == 0 && watch_seconds)) || { remove_trial; echo "The trial has been removed."; return $status; }
    echo "The trial goes on watching. To see its report: $0 report${named[*]:+ ${named[*]}}"
    echo "To end it early: $0 stop${named[*]:+ ${named[*]}}"
}
