# shellcheck shell=bash source=packaging/move/node.sh
# Stores and changes the keys that lock out a node that is off during the move to cfsd.
#
# Beside the key in use, KEY.pmxcfs and KEY.cfsd then hold the pair. The pair counts only while the key in use is one
# of them, so the way back never undoes a later pvecm rotate-key.
. /dev/null # shows shellcheck the variables that a node is sent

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

join_with_key() { activate_key "$1" && rm -f "$state/old-key-id" && systemctl restart corosync; }
