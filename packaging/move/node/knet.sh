# shellcheck shell=bash source=packaging/move/node.sh
# Changes this node's transport to knet.
. /dev/null # shows shellcheck the variables that a node is sent

install_new_conf() { # install_new_conf TEXT
    [[ $(<"$conf") != "$1" ]] || return 0
    cp -p "$conf" "$conf.knet" && echo "$1" >"$conf.knet" && sync "$conf.knet" && mv "$conf.knet" "$conf"
}

restart_ring() {
    systemctl restart corosync || return
    within 60 bounded corosync-quorumtool -s >/dev/null || { echo "no quorum after 60 s" && return 1; }
}
