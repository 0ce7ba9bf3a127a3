# shellcheck shell=bash disable=SC2034,SC2154 # the parts of quorate-move share their variables
# Locks out a node that is off during the move to cfsd. When it boots, its pmxcfs would have quorum for some seconds,
# and Proxmox VE would start guests from old files. So cfsd's cluster gets a key of its own.
#
# Beside the key in use, KEY.pmxcfs and KEY.cfsd then hold the pair. The pair counts only while the key in use is one
# of them, so the way back never undoes a later pvecm rotate-key.

key_file() { option keyfile | grep . || echo /etc/corosync/authkey; }

# Prints pmxcfs or cfsd, or fails if the key in use is of no pair.
active_key() {
    local key name
    key=$(key_file)
    for name in pmxcfs cfsd; do
        [[ -e $key.pmxcfs && -e $key.cfsd ]] && cmp -s "$key" "$key.$name" && echo $name && return
    done
    return 1
}

# Both keys of a pair count as equal, since an interruption may leave the nodes with different ones.
key_facts() {
    local active
    active=$(active_key)
    echo "active_key=$active"
    echo "key=$(sha256sum 2>/dev/null <"$(key_file)${active:+.pmxcfs}")"
} 2>/dev/null

print_key_pair() { active_key >/dev/null && echo "$(base64 -w 0 "$(key_file).pmxcfs") $(base64 -w 0 "$(key_file).cfsd")"; }

write_key() { # write_key FILE <KEY
    (umask 377 && rm -f "$1.new" && cat >"$1.new") && sync "$1.new" && mv "$1.new" "$1" && sync "$(dirname "$1")"
}

store_key_pair() { # store_key_pair PMXCFS_KEY CFSD_KEY, in base64
    base64 -d <<<"$2" | write_key "$(key_file).cfsd" && base64 -d <<<"$1" | write_key "$(key_file).pmxcfs"
}

forget_key_pair() { [[ $(active_key) == cfsd ]] || rm -f "$(key_file)".{pmxcfs,cfsd}; }

activate_key() { # activate_key pmxcfs|cfsd
    [[ $(active_key) != "$1" ]] || return 0
    note old-key-id "$(cmap runtime.seal.key_ids | cut -d ' ' -f 1)" && write_key "$(key_file)" <"$(key_file).$1"
}

# totemd shows two ids during the change. corosync shows none, and changes its key at once.
uses_only_the_new_key() {
    local ids
    ids=$(cmap runtime.seal.key_ids)
    [[ ! $ids ]] || [[ $ids != *' '* && $ids != "$(cat "$state/old-key-id" 2>/dev/null)" ]] || return 1
    rm -f "$state/old-key-id"
}

missed_the_move() { # missed_the_move NODE
    [[ ${fact[$1.active_key]-} != cfsd && ${fact[$1.Quorate]-} != Yes ]] && any active_key cfsd
}

# Prints why another key would not keep an absent node from quorum, and fails if it would.
why_no_lockout() {
    if [[ $only_this == yes ]]; then
        echo "--local cannot change the key"
    elif any device '?*'; then
        echo "the quorum device may give it quorum"
    elif [[ $(option key) ]]; then
        echo "the key is in corosync.conf"
    elif [[ $(option secauth) != on && $(option crypto_cipher) == ?(none) && $(option crypto_hash) == ?(none) ]]; then
        echo "the cluster uses no key"
    elif [[ $(option two_node) == 1 && $(option wait_for_all) == 0 ]]; then
        echo "two_node gives it quorum alone"
    else
        return 1
    fi
}

change_key() { # change_key pmxcfs|cfsd
    local pair holder
    if holder=$(having active_key '?*'); then
        pair=$(on "${holder%%,*}" print_key_pair) || die "cannot read the keys of ${holder%%,*}"
    else
        pair="$(base64 -w 0 "$(key_file)") $(head -c 256 /dev/urandom | base64 -w 0)"
    fi
    # shellcheck disable=SC2086
    { everywhere step store_key_pair $pair && everywhere step activate_key "$1"; } ||
        stop_here "${failed[*]} could not store the key. Do not restart a node before you have run this again."
    bounded corosync-cfgtool -R >/dev/null
    showing_time "Waiting for the new key" everywhere on within 60 uses_only_the_new_key ||
        stop_here "${failed[*]} did not change to the other key: see journalctl -u corosync there. Then run this again."
}

# For --local on a node without quorum: asks the other nodes whether they have changed the key along with the files.
# Stores their pair then.
fetch_key_pair() { # fetch_key_pair pmxcfs|cfsd
    local node pair own
    own=$(base64 -w 0 "$(key_file)" 2>/dev/null) && [[ $(active_key) != "$1" ]] || return 1
    for node in "${!address[@]}"; do
        if ! connect "$node"; then
            echo "Cannot ask $node whether the key has changed: root cannot log in $login_errors"
            continue
        fi
        pair=$(on "$node" print_key_pair)
        [[ " $pair " == *" $own "* && $(on "$node" active_key) == "$1" ]] || continue
        echo "Taking the cluster's key from $node."
        # shellcheck disable=SC2086
        store_key_pair $pair
        return
    done
    return 1
}

join_with_key() { activate_key "$1" && rm -f "$state/old-key-id" && systemctl restart corosync; }
