# shellcheck shell=bash disable=SC2034,SC2154 # the parts of quorate-move share their variables
# What a node tells about itself, and the questions that the other parts ask about those facts.

# A daemon that is stuck never answers.
bounded() { timeout --signal=KILL 10 "$@"; } 2>/dev/null
cmap() { bounded corosync-cmapctl -g "$1" | sed -n 's/^[^=]* (.*) = //p'; }

within() { # within SECONDS COMMAND...: repeats the command until it succeeds
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        ((SECONDS < deadline)) || return 1
        sleep 1
    done
}

# A note in the state directory outlasts a power cut, so that a repeated run knows what is left to do.
note() { mkdir -p "$state" && echo "${2-}" >"$state/$1.new" && sync "$state/$1.new" && mv "$state/$1"{.new,} && sync "$state"; }

# Proxmox VE's own test for quorum is the mode of that link.
files_are_writable() {
    if runs cfsd; then
        bounded pvecm wait-quorum --timeout 1 >/dev/null
    else
        [[ $(bounded stat -c %A /etc/pve/local) == ??w* ]]
    fi
}

# Prints five numbers, none of which may be lower after a step: quorum, members, votes, knet links, writable files.
soundness() {
    local writable=0
    ! files_are_writable || writable=1
    { bounded corosync-quorumtool -s; bounded corosync-cfgtool -s; } | awk -v writable=$writable '
        /^Quorate: +Yes/ { quorate = 1 }
        /^Nodes:/ { members = $2 }
        /^Total votes:/ { votes = $3 }
        /^Local node ID.* knet/ { knet = 1 }
        knet && /:[ \t]+connected/ { links++ }
        END { print quorate + 0, members + 0, votes + 0, links + 0, writable }'
    return 0
}

# Prints what this node lacks of an earlier soundness, and fails if there is something.
is_as_sound_as() { # is_as_sound_as NUMBERS
    local index now before lacks='' names=(quorum 'a member' 'a vote' 'a link' 'a writable /etc/pve')
    read -ra before <<<"$1"
    read -ra now <<<"$(soundness)"
    for index in "${!names[@]}"; do
        ((now[index] >= before[index])) || lacks+=${lacks:+, }${names[index]}
    done
    [[ ! $lacks ]] || { echo "it lacks $lacks" && return 1; }
}

ring_id() { bounded corosync-quorumtool -s | sed -n 's/^Ring ID: *//p'; }

# Prints the name and the version of the package that has the ring daemon.
ring_package() {
    dpkg-query -W -f='${db:Status-Status} ${Package} ${Version}\n' corosync quorate quorate-totemd 2>/dev/null |
        sed -n 's/^installed //p'
}

# Prints NAME=VALUE lines.
facts() {
    local quorum name version
    if quorum=$(bounded corosync-quorumtool -s) || [[ $quorum ]]; then
        echo "id=$(cmap runtime.votequorum.this_node_id)"
        echo "transport=$(cmap totem.transport)"
        echo "device=$(cmap quorum.device.model)"
        [[ $(bounded corosync-cpgtool) != *quorate_cfs_quorum* ]] || echo replica_quorum=yes
    fi
    sed -nE 's/^(Quorate|Nodes|Expected votes|Total votes|Quorum): +(\w+).*/\1=\2/p; s/^Ring ID: */ring=/p
        s/^ +[0-9]+ +([0-9]+) .*\(local\)$/votes=\1/p' <<<"$quorum"
    echo "conf=$(sha256sum "$conf" 2>/dev/null)"
    echo "differences=$(cut -f 1 /usr/share/quorate/differences 2>/dev/null | tr '\n' ' ')"
    key_facts
    service_facts
    [[ ! -e $state/saved-files ]] || echo saved_files=yes
    if [[ -e $state/unfinished ]]; then
        echo "unfinished=yes"$'\n'"sound=$(<"$state/unfinished")"
    else
        echo "sound=$(soundness)"
    fi
    read -r name version < <(ring_package)
    echo "package=$name"$'\n'"version=$version"
    [[ ! $name ]] || echo "build=$(dpkg-query --control-show "$name" md5sums | sort | sha256sum)"
    [[ $(dpkg-query -W -f='${db:Status-Status}' pve-cluster 2>/dev/null) != installed ]] || echo proxmox=yes
    [[ ! -x /usr/sbin/cfsd || ! -x /usr/sbin/quorate-move ]] || echo installed=yes
    if runs cfsd; then echo files=cfsd; elif runs pve-cluster; then echo files=pmxcfs; fi
    # For the new database with its log, and for the history of files.
    local directory=/var/lib/pve-cluster size free
    size=$(du -cm --apparent-size $directory/{config,cfs}.db* 2>/dev/null | awk 'END {print 4 * $1 + 64}')
    free=$(df -m --output=avail $directory 2>/dev/null | tail -n 1)
    [[ ! $free ]] || ((free >= size)) || echo "space=$directory has ${free// /} MiB free, and the move needs $size MiB"
}

declare -A fact=()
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

option() { sed -nE "s/^\s*$1\s*(:\s*(\S+)|(\{)).*/\2\3/p" "$conf" 2>/dev/null | tail -n 1; }
