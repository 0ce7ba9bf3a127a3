# shellcheck shell=bash source=packaging/move/variables.sh
# The checks before a change, and the command `check`. They collect problems, which stop the command, and notes.
. /dev/null # shows shellcheck the shared variables

problem() { problems+=("$*"); }

notes=()
remark() { notes+=("$*"); }

report() {
    ((${#notes[@]} == 0)) || printf 'Note: %s\n' "${notes[@]}"
    notes=()
    ((${#problems[@]})) || return 0
    printf 'Problem: %s\n' "${problems[@]}"
    echo "Failed: nothing was changed. Fix these problems, and run this again."
    exit 1
}

confirm() {
    [[ $confirmed == no ]] || return 0
    local answer=
    printf 'Go on? (yes/no) '
    read -r answer
    [[ -t 0 ]] || echo "$answer"
    [[ ${answer,,} == y?(es) ]] || die "nothing was changed$([[ $answer ]] || echo ' (in a script, add --yes)')"
    confirmed=yes
}

# A node whose turn or handover was interrupted may be out of the cluster, and with it the quorum. The repeat mends that.
check_cluster() {
    [[ -e $conf ]] || return 0
    local node first=${nodes[0]} mending=no
    ! { any unfinished yes || any held_back yes; } || mending=yes
    for node in "${nodes[@]}"; do
        if [[ $mending == yes ]]; then
            :
        elif missed_the_move "$node"; then
            problem "$node was off during the move to cfsd, and is locked out. Run there: quorate-move install" \
                "PACKAGE.deb --cfsd --local. Or leave it out with: --without $node"
        elif [[ ${fact[$node.Quorate]-} != Yes ]]; then
            problem "$node has no quorum, or its ring daemon does not answer. See corosync-quorumtool -s there."
        elif [[ ${fact[$first.Quorate]-} == Yes && ${fact[$node.ring]-} != "${fact[$first.ring]-}" ]]; then
            problem "$node and $first are not in the same membership. See corosync-quorumtool -s on both."
        fi
        [[ ${fact[$node.conf]-} == "${fact[$first.conf]-}" ]] || problem "$node: $conf differs from that of $first."
        [[ ${fact[$node.key]-} == "${fact[$first.key]-}" ]] || missed_the_move "$node" ||
            problem "$node: the key differs from that of $first."
    done
    [[ $only_this == yes ]] || ((${fact[$first.Nodes]:-0} <= ${#nodes[@]} + ${#unreached[@]})) ||
        problem "The cluster has ${fact[$first.Nodes]} members, but only ${nodes[*]} would take part. --without is for" \
            "nodes that are off."
}

# corosync would leave the keeper's extra votes for good, and a sleeper with an older file could not join it.
check_all_awake() {
    ! grep -qsE '^\s*(asleep\s*:\s*yes|own_votes\s*:)' "$conf" ||
        problem "Nodes are asleep. Start them first, and each wakes by itself. For one that is running: totemctl wake NODE"
}

# Only Quorate's pvecm, beside cfsd, resumes a device whose section has no model.
warn_of_paused_device() {
    [[ ! $(option host) || $(option model) ]] ||
        remark "The quorum device is paused, and nothing will resume it. Proxmox's pvecm calls it \"already configured\"," \
            "and pve8to9 warns of its votes. Remove it with: pvecm qdevice remove"
}

store_answer() { # store_answer NODE FUNCTION [ARGUMENT...]: asks only the nodes that have a turn to come
    ! needs_turn "$1" || [[ ${fact[$1.unfinished]-} ]] || on "$@" >"$work/answer-$1"
}

ask_nodes() { # ask_nodes FUNCTION [ARGUMENT...]: each failure is a problem
    local node
    everywhere store_answer "$@" && return
    for node in "${failed[@]}"; do
        problem "$node: $(<"$work/answer-$node")"
    done
    return 1
}

# A stock node lacks some of totemd's libraries. They are unpacked for the check, not installed.
new_totemd() { unpacked "$scratch/libraries" "$payload/sbin/totemd" "$@"; }
new_totemd_runs() {
    local said
    mkdir -p "$scratch/libraries"
    new_totemd -v &>/dev/null && return
    said=$(unpack_needs "$target" "$scratch/libraries") && said=$(new_totemd -v 2>&1) && return
    problem "${nodes[0]}: the package's totemd cannot be tried here: ${said%.}. Run apt update, and check that the" \
        "package is the one for this Debian (+deb12 or +deb13)."
    return 1
}

check_configurations() {
    local node root said line status
    local -A remarked
    any id '?*' && new_totemd_runs || return 0
    for node in "${nodes[@]}"; do
        [[ ${fact[$node.id]-} ]] || continue
        root=$work/root-$node
        mkdir "$root" && on "$node" ring_files | tar -x -C "$root"
        said=$(new_totemd -t --root "$root" --node "${fact[$node.id]}" 2>&1)
        status=$?
        said=$(sed -E "s|$root||g; s/^.{0,40}\[MAIN *\] //; /^(Corosync Cluster Engine|Quorate totemd)/d" <<<"$said")
        if ((status)); then
            problem "$node: totemd refuses the configuration: $said"
        elif [[ $said ]]; then
            # Proxmox VE's files have no transport line, and for those nothing differs.
            while read -r line; do
                [[ $line == *"assuming 'transport: knet' because"* ]] || remarked[$line]+=${remarked[$line]:+, }$node
            done <<<"$said"
        fi
    done
    for line in "${!remarked[@]}"; do
        remark "${remarked[$line]}: $line"
    done
}

# With upstream's defaults, corosync 3.2 has a cipher and a hash that the file does not name. totemd has none.
check_default_encryption() {
    local node said index
    [[ ! $(option secauth) && ! ($(option crypto_cipher) && $(option crypto_hash)) ]] || return 0
    for node in "${nodes[@]}"; do
        [[ ${fact[$node.id]-} && ${fact[$node.package]-} != quorate* ]] || continue
        if ! said=$(on "$node" corosync_features 2>&1); then
            problem "$node: corosync -v fails, so it is unknown whether the ring is encrypted: $said"
        elif [[ $said == *enforce_encryption* ]]; then
            problem "$node: this corosync encrypts although corosync.conf has no secauth line. totemd would not, and" \
                "could not join. Add 'secauth: on' to the section totem on all nodes. That needs no restart."
            for index in "${!notes[@]}"; do # totemd's own advice is the opposite
                [[ ${notes[index]} != *"assuming 'secauth: off'"* ]] || unset 'notes[index]'
            done
        fi
    done
}

# cfsd is read-only beside an older release.
check_releases() {
    local node
    for node in "${nodes[@]}"; do
        [[ ${fact[$node.package]-} != quorate* ]] || printf '%s\n' 0.13.0 "${fact[$node.version]}" | sort -VC ||
            problem "$node has ${fact[$node.package]} ${fact[$node.version]}, which is too old. First upgrade every node" \
                "to 0.13.0."
    done
}

check_package() {
    check_releases
    check_witnesses
    ask_nodes ask_apt "$target" "$package $version"
    check_configurations
    check_default_encryption
    if [[ $package == quorate ]]; then
        ! any proxmox yes || check_files
        check_pve_cluster_runs
    elif any proxmox yes && any files cfsd; then
        problem "cfsd serves /etc/pve, and $package has none. First run: quorate-move to-pmxcfs"
    fi
}

excludes_fast() {
    case $(option fast_exclusion) in
        yes) return 0 ;;
        no) return 1 ;;
    esac
    ! any fences yes && [[ $(option consensus) == ?(0) ]] && option token_coefficient | awk '$1 >= 650 {exit 1}'
}

waits_briefly_for_disks() {
    [[ ! $(option files_disk_wait) ]] || return 1
    case $(option files_follow_quorum) in
        '') any proxmox yes ;;
        no) return 1 ;;
    esac
}

applies() { # applies CONDITIONS: the column "with" of "What differs" in docs/admin/migration.md
    case $1 in
        *,*) applies "${1%%, *}" && applies "${1#*, }" ;;
        totemd) ;;
        cfsd) [[ $package == quorate ]] ;;
        Pacemaker) any pacemaker yes ;;
        Proxmox) any proxmox yes ;;
        'default disk wait') waits_briefly_for_disks ;;
        'fast exclusion') excludes_fast ;;
        \`*\`) [[ $(option "${1//\`/}") != ?(0) ]] ;;
        *) die "$payload/share/quorate/differences: unknown condition '$1'" ;;
    esac
}

# An installation leaves out the differences that all nodes have already, as their installed package lists them.
is_news() { # is_news CONDITIONS ID
    [[ $command == check ]] || any package '?(corosync)' || any differences "!(?(* )$2 *)" ||
        { [[ $1 == cfsd* ]] && { any package quorate-totemd || any files pmxcfs; }; }
}

describe_differences() {
    local id conditions text
    [[ -e $payload/share/quorate/differences && ${#problems[@]} == 0 ]] || return 0
    while IFS=$'\t' read -r id conditions text; do
        ! applies "$conditions" || ! is_news "$conditions" "$id" || remark "[$id] $text"
    done <"$payload/share/quorate/differences"
}

# From the files that check_configurations has fetched. A machine without a cluster has none.
describe_failover() {
    local node=${nodes[0]} clients=()
    [[ ${fact[$node.id]-} ]] || return 0
    ! any files pmxcfs || clients+=(--with-pmxcfs)
    ! any proxmox yes || clients+=(--with-ha)
    ! any fences yes || clients+=(--with-fencing)
    echo
    new_totemd --failover "${clients[@]}" --root "$work/root-$node" --node "${fact[$node.id]}" ||
        die "the package's totemd could not work out the failover times"
    echo
}

check() {
    local which
    { which=$(having unfinished yes) || which=$(having held_back yes); } &&
        remark "$which: an earlier move is unfinished, so the node may be out of the cluster, and quorum was not" \
            "checked. Repeat that command."
    check_cluster
    check_package
    check_turns
    describe_differences
    report
    show_plan
    describe_failover
    describe_late_tokens
    echo "Passed: $package can be installed on $(package_nodes), one node at a time."
}
