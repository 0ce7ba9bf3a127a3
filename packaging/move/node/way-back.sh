# shellcheck shell=bash source=packaging/move/node.sh
# Whether a corosync that is not installed yet can run this node's cluster. apt-hook uses this too.
. /dev/null # shows shellcheck the variables that a node is sent

# Prints the reason if corosync 3 cannot read the file as totemd does. It accepts some such files.
needs_knet() {
    local assumed
    assumed=$(test_configuration | grep -o 'assuming .* because')
    awk -v assumed="$assumed" '
        { gsub(/[ \t\r]/, "") }
        /^transport:/ { udp = /:udp/ }
        /^secauth:on/ || /^crypto_(cipher|hash):/ && !/:none$/ { sealed = 1 }
        /^(ring[1-7]_addr|knet_link_priority):/ { links = 1 }
        END {
            if (assumed ~ /transport: udp/) print "it would take the missing transport for knet"
            else if (udp && (sealed || assumed ~ /secauth: on/)) print "it encrypts only on knet"
            else if (udp && links) print "it has several links and their priorities only on knet"
            else exit 1
        }' /etc/corosync/corosync.conf
}

# Runs a program of packages that are unpacked below DIRECTORY, with their libraries.
unpacked() { # unpacked DIRECTORY COMMAND...
    LD_LIBRARY_PATH=$(printf '%s:' "$1"/{,usr/}lib/*-linux-* | sed 's/:$//') "${@:2}"
}

# Prints why the corosync that is unpacked below DIRECTORY cannot join, and fails then.
corosync_can_join() { # corosync_can_join DIRECTORY
    [[ -e /etc/corosync/corosync.conf ]] || return 0
    local why corosync=$1/usr/sbin/corosync
    if why=$(needs_knet); then
        echo "corosync cannot run this cluster, since $why. First convert the cluster: quorate-move to-knet"
        return 1
    fi
    if ! unpacked "$1" "$corosync" -v &>/dev/null; then
        echo "The new corosync does not run before its installation, so it was not asked about corosync.conf." >&2
        return 0
    fi
    why=$(unpacked "$1" test_configuration "$corosync") && return
    why=$(sed -E 's/^.{0,40}\[[A-Z ]+\] //; /^Corosync (Cluster Engine|built-in)/d' <<<"$why" | paste -s -d ' ')
    echo "The corosync that is to be installed refuses corosync.conf: ${why%.}. Newer builds accept only knet with" \
        "encryption. quorate-move to-knet changes the transport, and secauth: on with a key adds encryption."
    return 1
}
