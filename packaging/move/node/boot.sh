# shellcheck shell=bash source=packaging/move/node.sh
# What this node would boot into during a handover of /etc/pve. No two nodes may boot into pmxcfs and cfsd, each with
# quorum. So all nodes first take a hold, with which a boot starts no ring daemon. Each gives that up once it would
# boot into the new daemon, and before it stops the old one.
#
# The two drop-ins do nothing without their notes, `hold` and `convert`.
. /dev/null # shows shellcheck the variables that a node is sent

drop_in_of() { echo "$etc_units/$1.service.d/quorate-move.conf"; } # drop_in_of UNIT

write_drop_in() { # write_drop_in UNIT LINE...
    local file
    file=$(drop_in_of "$1")
    mkdir -p "${file%/*}" && printf '%s\n' '# quorate-move removes this file when it has finished.' "${@:2}" >"$file" &&
        sync "$file" "${file%/*}" "$etc_units"
}

remove_drop_ins() {
    local unit file found=no
    for unit in corosync pve-cluster; do
        file=$(drop_in_of $unit)
        [[ ! -e $file ]] || { rm "$file" && rmdir --ignore-fail-on-non-empty "${file%/*}" && found=yes; } || return
    done
    [[ $found == no ]] || systemctl daemon-reload
}

hold_next_boot() {
    [[ ! -e $state/hold ]] || return 0
    write_drop_in corosync '[Unit]' "ConditionPathExists=|!$state/hold" "ConditionPathExists=|$same_boot" &&
        touch "$same_boot" && note hold
}

# Whether the node has booted with its hold, and so has no ring daemon.
is_held_back() { [[ -e $state/hold && ! -e $same_boot ]]; }

# The notes of the units let a repeat start what has failed to.
release_hold() {
    if is_held_back; then
        echo "starting the ring daemon"
        note stopped.corosync || return
        # At the boot, the quorum device has given up for lack of a ring daemon.
        if [[ $(option model) ]] && systemctl --quiet is-enabled corosync-qdevice 2>/dev/null; then
            note stopped.corosync-qdevice || return
        fi
    fi
    forget hold && start_units corosync corosync-qdevice
}

# The daemon whose database has this node's current files.
daemon_with_files() {
    case $(tail -n 1 "$state/convert" 2>/dev/null) in
        convert_for_cfsd*) echo pmxcfs ;;
        convert_for_pmxcfs*) echo cfsd ;;
        *) if pmxcfs_is_kept; then echo pmxcfs; else echo cfsd; fi ;;
    esac
}

begin_handover() { # begin_handover TO
    note switching || return
    [[ $(daemon_with_files) == "$1" && ! -e $state/convert ]] || hold_next_boot
}
cancel_handover() { release_hold && forget switching && remove_drop_ins; }

# The running daemon stays in charge until systemd reloads its units.
boot_into() { # boot_into pmxcfs|cfsd
    if [[ $1 == pmxcfs ]]; then
        keep_pmxcfs && sync "$etc_units"
    else
        release_pmxcfs && systemctl --quiet --no-reload enable cfsd && sync "$etc_units" "$etc_units/multi-user.target.wants"
    fi
}

# If the node boots before the conversion of its database is done, the new daemon's unit makes up for that. It does not
# start until that has succeeded, since it would serve old files. The old daemon's unit has the same drop-in, and starts.
# A node that is held back keeps its hold until all nodes have changed, since its files may be old.
commit_to() { # commit_to pmxcfs|cfsd [ARGUMENT...]: the arguments are those of its conversion
    local unit=cfsd old=pmxcfs refusal
    [[ $1 == cfsd ]] || unit=pve-cluster old=cfsd
    refusal="$1 does not start, since the files of $old could not be converted. Fix that and run"
    refusal+=" systemctl start pve-cluster, or go back with: quorate-move to-$old"
    local is_done="test %N != $unit || test ! -e $state/convert || bash $state/convert"
    write_drop_in pve-cluster '[Service]' "ExecStartPre=/bin/sh -c '$is_done || { echo $refusal >&2; exit 1; }'" &&
        note convert "$(
            declare -p PATH state
            declare -f "convert_for_$1" note forget save_own_files clear_mount_point has_stray_files unlock_mount_point
            echo "convert_for_$* && forget convert"
        )" && boot_into "$1" && { is_held_back || forget hold; }
}

# The other nodes may have changed, so a node that has failed to takes its hold again. If its disk takes no change,
# systemd may still have the old daemon's unit.
return_to() { # return_to pmxcfs|cfsd
    [[ ! -e $state/switching ]] || hold_next_boot
    serve_with "$1" || "start_$1"
}
