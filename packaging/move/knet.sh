# shellcheck shell=bash source=packaging/move/variables.sh
# The command `to-knet`: changes the transport, so that corosync can run the cluster.
. /dev/null # shows shellcheck the shared variables

# This node's file with transport knet and the next version, and without the options of udp and udpu.
knet_conf() {
    awk -v sealed="$(cmap runtime.seal.key_ids)" '
        /^[ \t]*(transport|rrp_mode|bindnetaddr|mcastaddr|broadcast|ttl)[ \t]*:/ { next }
        /^[ \t]*secauth[ \t]*:/ && sealed != "" { next }
        /^[ \t]*ringnumber[ \t]*:/ { sub(/ringnumber/, "linknumber") }
        /^[ \t]*config_version[ \t]*:/ && match($0, /[0-9]+/) { sub(/[0-9]+/, sprintf("%.0f", substr($0, RSTART) + 1)) }
        { print }
        /^[ \t]*totem[ \t:]*[{]/ { print "  transport: knet" (sealed != "" ? "\n  secauth: on" : "") }' "$conf"
}

# Writes that file to /etc/pve, if there is one, and sets new_conf.
prepare_knet() {
    local file=$work/corosync.conf shared=/etc/pve/corosync.conf said
    knet_conf >"$file" && chmod 600 "$file"
    said=$("$usr/sbin/totemd" -t -c "$file" 2>&1) || problem "totemd would refuse the file on knet: $said"
    [[ ! $(option 'ring[1-7]_addr') || $(grep -cE '^\s*name\s*:' "$file") -ge ${#nodes[@]} ]] ||
        problem "With several links, corosync needs a name for every node. Add them to corosync.conf."
    report
    cp -p "$conf" "$conf.before-knet" || exit 1
    if runs cfsd && [[ $(option config_version) ]]; then
        said=$(pvecm config apply "$file" -force 2>&1) || die "$said"
        file=$shared
    elif [[ -e $shared ]]; then
        { cat "$file" >$shared.new && mv $shared.new $shared; } || die "cannot write $shared"
    fi
    new_conf=$(<"$file") || exit 1
}

to_knet() {
    local which
    [[ -e $conf ]] || die "this node is in no cluster"
    check_cluster
    if ! any transport 'udp*'; then
        report
        echo "The cluster runs on knet already."
        return
    fi
    check_ha_is_stopped
    which=$(having pacemaker yes) && problem "$which: Pacemaker runs, and would fence the nodes. Stop it first."
    which=$(having dlm yes) && problem "$which: dlm_controld runs. Unmount GFS2, and stop it first."
    report
    everywhere on pause_notifier
    if [[ $(option transport) != knet ]]; then # otherwise an earlier run was interrupted
        prepare_knet
        everywhere step install_new_conf "$new_conf" || die "${failed[*]} could not store $conf. Copy it there, and run this again."
    fi
    everywhere step restart_ring || die "${failed[*]}: no quorum on knet. Link N needs UDP port 5405 + N. See: totemctl explain"
    ! runs cfsd || showing_time "Waiting for writable files" within 60 files_are_writable ||
        die "cfsd runs, but /etc/pve is read-only: see pvecm status"
    echo "The cluster runs on knet: ${nodes[*]}."
}
