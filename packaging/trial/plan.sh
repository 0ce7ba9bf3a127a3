# shellcheck shell=bash source=packaging/move/variables.sh
# Chooses the nodes of a trial, and writes its corosync.conf.
. /dev/null # shows shellcheck the shared variables

named=() # the nodes on the command line
port=15405
declare -A live=()    # the options of this machine's corosync.conf, as in totem.token or nodelist.node.0.name
declare -A node_id=() # by node: its id in the trial, which is that of corosync.conf if knet allows it
declare -A links=()   # by node: its addresses as numbers, in the order of link_numbers
link_numbers=()
second_vote=no # yes if the first node has one, in place of a quorum device

read_live_options() {
    local name value
    [[ -e $conf ]] || return 0
    while read -r name value; do
        live[$name]=$value
    done < <(awk '{ sub(/^\357\273\277/, ""); gsub(/^[ \t]+|[ \t\r]+$/, ""); name = $0; sub(/[ \t]*[:{].*/, "", name) }
        /^#/ { next }
        /[{]$/ { depth++; path[depth] = path[depth - 1] name "." (name ~ /^(node|interface)$/ ? count[name]++ "." : ""); next }
        /^[}]/ { depth--; next }
        sub(/^[^:]+:[ \t]*/, "") { print path[depth] name, $0 }' "$conf")
}

# Prints the address that a name stands for. Debian gives a host's own name a loopback address, so other nodes are asked too.
address_of() { # address_of NAME
    local node found family=:
    [[ ${live[totem.ip_version]:-ipv6} == ipv6* && -e $conf ]] || family='\.'
    for node in "$(uname -n)" "${!address[@]}"; do
        found=$(run_on "$node" "timeout 10 getent ahosts $1" </dev/null | awk '$1 !~ /^(127\.|::1$)/ {print $1}')
        [[ ! $found ]] || { grep -m 1 "$family" <<<"$found" || head -n 1 <<<"$found"; return; }
    done
    return 1
}

add_node() { # add_node NAME ID ADDRESS...
    local at own
    [[ ! ${node_id[$1]-} ]] || die "$1 is named twice"
    for at in "${@:3}"; do
        [[ $at == [[:alnum:]:]*([[:alnum:]._:%-]) ]] || die "'$at' is no host name or address"
    done
    nodes+=("$1")
    node_id[$1]=$2 ring_addresses[$1]=${*:3}
    own=$(own_addresses | tr ' ' '\n')
    [[ $1 == "$(uname -n)" || $1 == "$(uname -n | cut -d. -f1)" ]] || grep -qxFf <(resolve "$3") <<<"$own" || address[$1]=$3
}

choose_nodes() {
    local name at index=0 listed=() ids=() words
    local -A place=() listed_at=()
    read_live_options
    [[ ! -e $conf ]] || while read -r name at; do
        listed+=("$name")
        place[$name]=$((index++)) listed_at[$name]=$at
    done < <(listed_nodes all)
    set -- "${named[@]}"
    (($#)) || set -- "${listed[@]}"
    (($# >= 2)) || [[ $# == 1 && $command != start ]] ||
        die "a trial needs two nodes or more. Name them, as in: quorate-trial $command 192.0.2.1 192.0.2.2 192.0.2.3"
    for name; do
        [[ $name && ,$name, != *,,* ]] || die "'$name' is no host name or address"
        [[ ! ${place[$name]-} || ${live[nodelist.node.${place[$name]}.nodeid]-} != [1-9]?([0-9])?([0-9])?([0-9]) ]] ||
            ids+=("${live[nodelist.node.${place[$name]}.nodeid]}")
    done
    ((${#ids[@]} == $#)) || mapfile -t ids < <(seq $#)
    for name; do
        IFS=', ' read -ra words <<<"${listed_at[$name]-$name}"
        add_node "${name%%,*}" "${ids[${#nodes[@]}]}" "${words[@]}"
    done
    for index in {0..7}; do
        [[ ! ${place[$1]-} || ! ${live[nodelist.node.${place[$1]}.ring${index}_addr]-} ]] || link_numbers+=("$index")
    done
    read -ra words <<<"${ring_addresses[${nodes[0]}]}"
    ((${#link_numbers[@]})) || mapfile -t link_numbers < <(seq 0 $((${#words[@]} - 1)))
}

find_links() {
    local node name found words
    for node in "${nodes[@]}"; do
        read -ra words <<<"${ring_addresses[$node]}"
        ((${#words[@]} == ${#link_numbers[@]})) ||
            problem "$node has ${#words[@]} addresses, and ${nodes[0]} has ${#link_numbers[@]}. Give each node one for each link."
        for name in "${words[@]}"; do
            found=$(address_of "$name") || problem "$node: $name has no address that other nodes can reach. Name the address."
            [[ " ${links[*]} " != *" $found "* || ! $found ]] || problem "$node: $found is named twice."
            links[$node]+=${links[$node]:+ }$found
        done
    done
}

take_options() { # take_options SECTION NAME...
    local name
    for name in "${@:2}"; do
        [[ ! ${live[$1.$name]-} ]] || echo "$name: ${live[$1.$name]}"
    done
}

has_fencing_clients() { runs pacemaker sbd dlm; }

# Only the options that are named here are taken over. With the live cluster's key, name or ports, totemd could take
# the place of a corosync that is stopped.
configuration() {
    local node link index words votes=1
    printf 'totem {\nversion: 2\ncluster_name: trial%s\nconfig_version: 1\nsecauth: on\n' "$(od -An -N4 -tx4 /dev/urandom | xargs)"
    echo "transport: $(transport)"
    ! has_fencing_clients || echo 'fast_exclusion: no' # as totemd decides when it finds them
    take_options totem token token_coefficient token_retransmits_before_loss_const consensus fast_exclusion link_mode \
        netmtu knet_mtu ip_dscp
    for link in "${link_numbers[@]}"; do
        printf 'interface {\nlinknumber: %s\nmcastport: %s\n' "$link" $((port + link))
        for index in {0..7}; do
            [[ ${live[totem.interface.$index.linknumber]-0} != "$link" ]] ||
                take_options "totem.interface.$index" knet_link_priority knet_ping_{interval,timeout} knet_pong_count ttl
        done
        echo '}'
    done
    printf '}\nnodelist {\n'
    [[ $second_vote == no ]] || votes=2
    for node in "${nodes[@]}"; do
        printf 'node {\nname: node%s\nnodeid: %s\nquorum_votes: %s\n' "${node_id[$node]}" "${node_id[$node]}" $votes
        read -ra words <<<"${links[$node]}"
        for index in "${!words[@]}"; do
            echo "ring${link_numbers[index]}_addr: ${words[index]}"
        done
        echo '}'
        votes=1
    done
    printf '}\nquorum {\nprovider: corosync_votequorum\nfiles_follow_quorum: yes\n}\n'
    printf 'system {\nsched_rr: no\n}\nlogging {\nto_stderr: yes\nto_syslog: no\ntimestamp: off\n}\n'
}

transport() { if [[ ${live[totem.transport]-} == udp?(u) ]]; then echo "${live[totem.transport]}"; else echo knet; fi; }
