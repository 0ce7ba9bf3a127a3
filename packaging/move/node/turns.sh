# shellcheck shell=bash source=packaging/move/node.sh
# This node's turn at exchanging the package, and the rollback if that fails.
. /dev/null # shows shellcheck the variables that a node is sent

# They stop with the ring daemon. The package starts them again, but not after a power cut.
ring_units() { echo corosync corosync-qdevice pacemaker; }

# HA says what the turn does with Proxmox's HA on this node: leave, stop, or restart (stop it, and start it afterwards).
pause_node() { # pause_node HA
    { [[ $1 == leave ]] || stop_ha; } && enter_standby && no_lockspace_is_in_use
}
resume_node() { leave_standby && { [[ $1 != restart ]] || start_ha; }; }

# The ring has to hold for a few seconds.
holds() { # holds SOUNDNESS
    local ring
    ring=$(ring_id)
    lack=$(is_as_sound_as "$1") || return
    [[ $ring ]] || return 0
    lack="its ring does not hold"
    sleep 3 && [[ $(ring_id) == "$ring" ]] && lack=$(is_as_sound_as "$1")
}

wait_until_sound() { # wait_until_sound SOUNDNESS
    local lack members
    read -r _ members _ <<<"$1"
    echo "waiting for its vote and a sound ring"
    within $((60 + 2 * members)) holds "$1" || { echo "after a minute, $lack" && return 1; }
}

exchange() { # exchange TARGET
    local unit
    for unit in $(ring_units); do
        ! runs "$unit" || note "stopped.$unit" || return
    done
    # shellcheck disable=SC2046
    exchange_package "$1" && start_units $(ring_units)
}

# Whether this node is in a quorate cluster that has lost another node or the device. The package is not at fault then,
# and a second restart of the ring daemon could take quorum from the others.
cluster_has_shrunk() { # cluster_has_shrunk SOUNDNESS
    local quorate members votes members_before votes_before
    read -r _ members_before votes_before _ <<<"$1"
    read -r quorate members votes _ <<<"$(soundness)"
    ((quorate && (members < members_before || votes < votes_before)))
}

put_back() { # put_back SOUNDNESS HA
    [[ -e $state/previous.deb ]] || return $turn_unfinished
    echo "putting $(dpkg-deb --show "$state/previous.deb" | tr '\t' ' ') back"
    pause_node "$2" && exchange "$state/previous.deb" || return $turn_unfinished
    { wait_until_sound "$1" || cluster_has_shrunk "$1"; } && resume_node "$2" || return $turn_out_of_service
    return $turn_undone
}

exchange_or_put_back() { # the arguments of take_turn, and whether the turn was interrupted before
    # The pause can take minutes, in which another node may have left.
    if ! pause_node "$4" || { [[ $5 == no ]] && ! is_as_sound_as "$3"; }; then
        [[ $5 == no ]] || return $turn_unfinished
        resume_node "$4" || return $turn_out_of_service
        return $turn_undone
    fi
    echo "installing $2"
    if exchange "$1"; then
        wait_until_sound "$3" && resume_node "$4" && return $turn_done
        if cluster_has_shrunk "$3"; then
            resume_node "$4"
            return $turn_cluster_shrunk
        fi
    fi
    runs corosync || journalctl --quiet --no-pager -u corosync -u totemd -n 8
    put_back "$3" "$4"
}

# Ends with one of the statuses turn_* of node.sh.
take_turn() { # take_turn TARGET NAME SOUNDNESS HA
    local repeated=no status
    [[ ! -e $state/unfinished ]] || repeated=yes
    echo "== $(date '+%F %T'): $2" >>"$log"
    note unfinished "$3" || return $turn_undone
    exchange_or_put_back "$@" $repeated
    status=$?
    ((status == turn_unfinished)) || rm -f "$state"/{unfinished,*.deb}
    ((status != turn_done)) || echo "done"
    return $status
}

# The note names the command that starts HA again.
forget_command() { compgen -G "$state/stopped.pve-ha-*" >/dev/null || forget command; }

remove_directories_of_killed_runs() {
    local old
    for old in {/run,/var/cache}/quorate-move.+([0-9]); do
        [[ -d /proc/${old##*.} ]] || rm -rf "$old"
    done
}

forget_move() {
    remove_directories_of_killed_runs # the repeat may run on another node
    remove_drop_ins && rm -rf "${state:?}"/{*.deb,usr,switching} "$same_boot" && forget_command &&
        { rmdir "$state" 2>/dev/null || true; }
}
