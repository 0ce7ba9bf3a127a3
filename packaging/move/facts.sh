# shellcheck shell=bash source=packaging/move/variables.sh
# Gathers the facts of all nodes, and answers the questions that the other parts ask about them.
. /dev/null # shows shellcheck the shared variables

store_facts() { on "$1" facts >"$work/facts-$1" || { : >"$work/facts-$1" && false; }; }

# Fails if a node does not answer.
read_facts() {
    local node name value
    everywhere store_facts
    fact=()
    for node in "${nodes[@]}"; do
        while IFS='=' read -r name value; do
            fact[$node.$name]=$value
        done <"$work/facts-$node"
    done
    ((${#failed[@]} == 0))
}

gather() { read_facts || stop_here "${failed[*]} did not answer. Run this again once it does."; }

having() { # having NAME PATTERN: the nodes whose fact matches, separated by commas
    local node found=
    for node in "${nodes[@]}"; do
        # shellcheck disable=SC2053
        [[ ${fact[$node.$1]-} != $2 ]] || found+=${found:+, }$node
    done
    echo "$found" && [[ $found ]]
}
any() { having "$@" >/dev/null; }

# Whether the other nodes lose quorum while that one is away. cfsd's writes also pause unless the others are a majority
# by themselves, which two_node or a quorum device does not change.
quorum_needs() { # quorum_needs NODE
    [[ ${fact[$1.Quorate]-} == Yes && ${fact[$1.Nodes]-} != 1 ]] || return 1
    ((${fact[$1.Total votes]:-0} - ${fact[$1.votes]:-0} < ${fact[$1.Quorum]:-0})) && return
    [[ ${fact[$1.proxmox]-} && ${fact[$1.files]-} == cfsd && $package == quorate ]] &&
        ((2 * (${fact[$1.Nodes]} - 1) <= ${#address[@]} + 1))
}
