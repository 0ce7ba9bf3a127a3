# shellcheck shell=bash source=packaging/move/node.sh
# What a node tells about itself.
. /dev/null # shows shellcheck the variables that a node is sent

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

has_quorum() { [[ $(soundness) == 1* ]]; }

ring_id() { bounded corosync-quorumtool -s | sed -n 's/^Ring ID: *//p'; }

# Prints the name and the version of the package that has the ring daemon.
ring_package() {
    dpkg-query -W -f='${db:Status-Status} ${Package} ${Version}\n' corosync quorate quorate-totemd 2>/dev/null |
        sed -n 's/^installed //p'
}

# How the name of a package for this machine ends, such as deb13_arm64.
# shellcheck source=/dev/null
platform() { (. /etc/os-release && echo "${ID/debian/deb}${VERSION_ID-}_$(dpkg --print-architecture)"); }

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
    [[ ! -e $state/command ]] || echo earlier_move=yes
    [[ ! -e $state/switching ]] || echo switching=yes
    [[ ! -e $state/hold && ! -e $state/convert ]] || echo undecided=yes
    [[ -e $state/convert ]] || echo "boots_into=$(daemon_with_files)"
    ! is_held_back || echo held_back=yes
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

configured_paths() { sed -nE "s/^\s*$1\s*:\s*(.*\S)\s*$/\1/p" "$conf"; }

# The files that totemd -t looks at, and the directories of its logs without their contents.
ring_files() {
    local path members=()
    for path in /etc/corosync /var/lib/corosync "$(cmap totem.keyfile)" "$(configured_paths state_dir | tail -n 1)"; do
        [[ ! -e $path ]] || members+=(--add-file="${path#/}")
    done
    while read -r path; do
        path=${path%/*}
        [[ ! -d $path ]] || members+=(--no-recursion --add-file="${path#/}")
    done < <(configured_paths logfile)
    tar -C / -c -f - --dereference --exclude='fdata*' --exclude='core*' "${members[@]}"
}

# Its version, and the features that it was built with.
corosync_features() { corosync -v; }
