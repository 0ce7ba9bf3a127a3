# shellcheck shell=bash
# The demo of ./quickstart, and what else its two kinds of cluster have in common. The script that sources this file
# sets $logs to the place of the nodes' logs, and defines these functions:
#
#   start_nodes                 starts what does not run, continues what is paused, and waits for the cluster
#   has_quorum_with NODE ALL... whether NODE has quorum with these members
#   has_files                   whether the nodes have a filesystem
#   writable NODE               whether that filesystem takes writes
#   order_file NODE             prints the name of a file for the output of the next function
#   send_messages NODE          sends 1000 messages, and prints the hash of all 3000 in its last line
#   demo_faults                 the steps after the first, since nodes on loopback addresses cannot be cut off

say() { printf '%s\n' "$*"; }
die() {
    printf 'quickstart: %s\n' "$*" >&2
    exit 1
}
usage() { sed -n '2,/^set/{/^#/s/^# \{0,1\}//p}' "$0"; }

wait_for() { # wait_for WHAT CMD...
    local deadline=$((SECONDS + 120))
    until "${@:2}"; do
        ((SECONDS < deadline)) || die "not within 120 s: $1 (logs: ${logs:?})"
        sleep 0.1
    done
}

read_only() { ! writable "$1"; }

wait_for_cluster() { # wait_for_cluster NODE...
    local node
    for node; do
        wait_for "node $node has quorum, with the members $*" has_quorum_with "$node" "$@"
    done
    for node; do
        if has_files; then wait_for "node $node can write" writable "$node"; fi
    done
}

demo() {
    local node clients=() orders=()
    start_nodes
    say "1. Every node sends 1000 messages at once; each prints the hash of the order it saw:"
    for node in 1 2 3; do
        send_messages "$node" >"$(order_file "$node")" 2>&1 &
        clients[node]=$!
    done
    for node in 1 2 3; do
        wait "${clients[node]}" || die "node $node: $(<"$(order_file "$node")")"
        orders[node]=$(tail -n 1 "$(order_file "$node")")
        say "   node$node: ${orders[node]}"
    done
    [[ ${orders[1]} == "${orders[2]}" && ${orders[1]} == "${orders[3]}" ]] || die "the orders differ"
    demo_faults
}
