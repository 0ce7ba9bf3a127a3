# shellcheck shell=bash source=packaging/move/variables.sh
# Finds the nodes, logs in to them, and runs functions there. A node needs nothing of Quorate for that, since every
# call brings the functions of node/ along.
. /dev/null # shows shellcheck the shared variables

# Prints the name and the addresses of each node of corosync.conf, or of each witness.
listed_nodes() { # listed_nodes all|witnesses
    [[ -e $conf ]] || return 0
    awk -v which="$1" '{ sub(/\r$/, "") }
        function value() { sub(/^[^:]*:[ \t]*/, ""); return $1 }
        /^[ \t]*node[ \t:]*[{]/ { inside = 1; name = witness = ""; split("", at); next }
        !inside { next }
        /^[ \t]*name[ \t]*:/ { name = value(); next }
        /^[ \t]*witness[ \t]*:/ { witness = value(); next }
        /^[ \t]*ring[0-7]_addr[ \t]*:/ { link = substr($1, 5, 1); at[link] = value(); next }
        /^[ \t]*[}]/ {
            inside = 0; all = ""
            for (link = 0; link < 8; link++) if (link in at) { all = all " " at[link]; if (name == "") name = at[link] }
            if (which == "all" || witness == "yes") print name (all != "" ? all : " " name)
        }' "$conf"
}

# Fills `address` for the other nodes, also while the ring daemon is down.
find_nodes() {
    local host name at more own position=0 found='' others=()
    host=$(uname -n | cut -d. -f1)
    nodes=("$host")
    [[ -e $conf ]] || return 0
    own=$(cmap nodelist.local_node_pos)
    while read -r name at more; do
        if [[ $own == "$position" || (! $own && " $host 127.0.0.1 $(own_addresses) " == *" "@("${name%%.*}"|"$at")" "*) ]]; then
            nodes[0]=$name found=yes
        else
            address[$name]=$at ring_addresses[$name]="$at $more"
            if [[ " ${without[*]} " == *" $name "* ]]; then absent+=("$name"); else others+=("$name"); fi
        fi
        position=$((position + 1))
    done < <(listed_nodes all)
    [[ $only_this == no ]] || return 0
    ((position)) || die "$conf has no nodelist: run this with --local on each node"
    [[ $found ]] || die "the ring daemon does not answer: see systemctl status corosync"
    for name in "${without[@]}"; do
        [[ ${address[$name]-} ]] || die "--without $name: the other nodes are: ${!address[*]}"
    done
    nodes+=("${others[@]}")
}

resolve() { bounded getent ahosts "$@" | awk '!seen[$1]++ {print $1}'; }

# Prints where to try ssh, in the order of pvecm. Proxmox's firewall admits ssh only at the address in .members. The name
# stands in for that address if it can, since ssh's host keys and settings usually go by name. A target has only
# the characters of a host, since ssh may hand it to a shell.
login_targets() { # login_targets NODE
    local managed named
    managed=$(bounded grep -F "\"$1\": {" /etc/pve/.members | sed -nE 's/.*"ip": "([0-9a-fA-F.:]+)".*/\1/p')
    named=$(resolve "$1" | grep -vE '^(127\.|::1$)')
    ! grep -qxF "$managed" <<<"$named" || managed=
    awk '{ for (i = 1; i <= NF; i++) if ($i ~ /^[A-Za-z0-9._:%-]+$/ && !seen[$i]++) print $i }' \
        <<<"$managed ${named:+$1} ${ring_addresses[$1]}"
}

# In an option, ssh would interpret %, $ and quotes.
is_plain_name() { [[ $1 != *[^[:alnum:]._:-]* ]]; }
socket_of() { if is_plain_name "$1"; then echo "$work/ssh-$1"; else echo "$work/ssh.$(md5sum <<<"$1" | cut -c-16)"; fi; }

# One connection to each node, which stays open while /etc/pve, and with it root's keys, is away.
open_connection() { # open_connection NODE
    local options=(-o ConnectTimeout=10 -o ServerAliveInterval=10 -o ControlPersist=600)
    local known=/etc/pve/nodes/$1/ssh_known_hosts
    [[ -t 0 ]] || options+=(-o BatchMode=yes)
    [[ ! -s $known ]] || ! is_plain_name "$1" || options+=(-o "HostKeyAlias=$1" -o "UserKnownHostsFile=$known")
    echo "no answer" >"$work/ssh.log"
    timeout --foreground 60 \
        ssh -nM -S "$(socket_of "$1")" -E "$work/ssh.log" "${options[@]}" "root@${address[$1]}" true &>/dev/null
}
close_connection() { [[ ! -S $(socket_of "$1") ]] || ssh -q -S "$(socket_of "$1")" -O exit "${address[$1]}" 2>/dev/null; }

# A name may stand for another machine by now.
is_that_node() { # is_that_node NODE
    local listed
    read -ra listed <<<"${ring_addresses[$1]}"
    [[ " ${listed[*]} " == *" ${address[$1]} "* ]] ||
        grep -qxFf <(resolve "${listed[@]}") <(on "$1" own_addresses | tr ' ' '\n')
}

# If it fails, `login_errors` has each attempt, and `denied_at` a target at which ssh has answered.
connect() { # connect NODE
    local at why unreachable=' '
    login_errors='' denied_at=''
    for at in $(login_targets "$1"); do
        [[ $unreachable != *" $at "* ]] || continue
        address[$1]=$at
        if open_connection "$1"; then
            is_that_node "$1" && return
            close_connection "$1"
            why="that machine has none of the node's ring addresses"
        else
            why=$(tail -n 1 "$work/ssh.log" | tr -d '\r')
            [[ $why != *'connect to host'* ]] || unreachable+="$(resolve "$at" | tr '\n' ' ')"
            [[ $why != *@(Permission denied|Host key)* ]] || denied_at=${denied_at:-$at}
        fi
        login_errors+="${login_errors:+, nor }at $at (${why#ssh: connect to host * })"
    done
    return 1
}

is_member() { bounded corosync-quorumtool -l | awk -v node="$1" '$NF == node {found = 1} END {exit !found}'; }

login_remedy() { # login_remedy NODE
    if [[ $denied_at ]]; then
        echo "Run: ssh-copy-id root@$denied_at"
    elif is_member "$1"; then
        echo "The node is a member, so check that its sshd runs, and that its firewall admits ssh from this node."
    elif [[ $command == @(to-knet|start|report|stop) ]]; then # these have no --without
        echo "Start the node."
    else
        echo "Start the node. If it is off and must stay off, add: --without $(printf %q "$1")"
    fi
}

# An interrupted run may have left the node in the step that unmounts /etc/pve for a moment.
# Since OpenSSH 9.8, each failed login costs the client's address 5 s, and sshd locks it out for up to 20 s once it owes
# more than 15. A round often fails twice from one address. So the pause pays for a round, and the deadline outlasts a lockout.
connect_patiently() { # connect_patiently NODE
    local deadline=$((SECONDS + 40))
    until connect "$1"; do
        [[ -e $state/switching ]] && ((SECONDS < deadline)) || return 1
        echo "$1: root cannot log in yet. Trying again in 10 s."
        sleep 10
    done
}

connect_all() {
    local node reached=()
    for node in "${nodes[@]}"; do
        if [[ ! ${address[$node]-} ]] || connect_patiently "$node"; then
            reached+=("$node")
            continue
        fi
        [[ " ${optional[*]} " == *" $node "* ]] || problem "$node: root cannot log in $login_errors. $(login_remedy "$node")"
        unreached+=("$node")
    done
    nodes=("${reached[@]}")
}

disconnect() {
    local node
    for node in "${!address[@]}"; do
        close_connection "$node"
    done
}

# Runs a command line. What login scripts print before it is dropped.
run_on() { # run_on NODE TEXT
    if [[ ${address[$1]-} ]]; then
        # In a session of its own, since ssh ends at a hangup even if that is ignored.
        setsid -w ssh -S "$(socket_of "$1")" -o BatchMode=yes -o ConnectTimeout=10 "root@${address[$1]}" \
            "echo quorate-move-begins; $2" | stdbuf -oL sed '0,/quorate-move-begins$/d'
    else
        env --default-signal=PIPE bash -c "$2"
    fi
}

on() { # on NODE FUNCTION [ARGUMENT...]
    { definitions && echo "{ $(printf '%q ' "${@:2}") </dev/null; }"; } 2>/dev/null | run_on "$1" 'exec bash'
}

tick_seconds=15

# Runs the command, and prints from time to time how long that has taken.
showing_time() { # showing_time TEXT COMMAND...
    local ticker status
    exec {ticker}> >(
        began=$SECONDS
        while read -r -t "$tick_seconds"; (($? > 128)); do
            printf '%s, %d:%02d so far\n' "$1" $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) 2>/dev/null
        done
    )
    "${@:2}" {ticker}>&-
    status=$?
    exec {ticker}>&-
    return $status
}

# As `on`, for what changes a node. The step goes on to its end if this command is killed or loses its connection.
step() { showing_time "$1: still working" run_step "$@"; } # step NODE FUNCTION [ARGUMENT...]

run_step() {
    {
        definitions
        echo "{ $(printf '%q ' "${@:2}") </dev/null 2>&1 | { tee -p -a $log 2>/dev/null || true; }; }" # its disk may be full
    } 2>/dev/null | run_on "$1" "exec setsid -w env --default-signal flock -o $step_lock bash" 2>&1 | while IFS= read -r line; do
        echo "$1: $line" 2>/dev/null || true # the terminal may be gone
    done
}

# On all nodes at once. Leaves the nodes on which it failed in `failed`.
everywhere() { # everywhere on|step|FUNCTION [ARGUMENT...]
    local node index pids=()
    failed=()
    for node in "${nodes[@]}"; do
        "$1" "$node" "${@:2}" &
        pids+=($!)
    done
    for index in "${!nodes[@]}"; do
        wait "${pids[index]}" || failed+=("${nodes[index]}")
    done
    ((${#failed[@]} == 0))
}

# Keeps other runs off the node while this one lives, and waits for a step that an interrupted run has left there.
lock() { # lock NODE
    local answers answer
    exec {answers}< <(
        exec 2>/dev/null
        while kill -0 $$ && echo; do sleep 0.5; done |
            { run_on "$1" "flock -w 5 $run_lock bash -c 'echo locked; while read -t 30; do :; done'" || echo no; }
    )
    read -r -u "$answers" answer
    [[ $answer == locked ]] || die "$1: another quorate-move is at work. Wait until it has ended."
    run_on "$1" "flock -n $step_lock true" </dev/null && return
    echo "$1: waiting for the step that an interrupted run has begun"
    showing_time "$1: still waiting" run_on "$1" "flock -w 1800 $step_lock true" </dev/null ||
        die "$1: that step does not end: see $log there"
}
