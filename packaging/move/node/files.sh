# shellcheck shell=bash source=packaging/move/node.sh
# Exchanges the daemon that serves /etc/pve on this node.
. /dev/null # shows shellcheck the variables that a node is sent

restart_proxmox() {
    local unit
    for unit in pvedaemon pveproxy pvestatd; do
        ! runs "$unit" || systemctl restart --no-block "$unit"
    done
}

has_stray_files() { ! mountpoint -q /etc/pve && [[ $(ls -A /etc/pve 2>/dev/null) ]]; }

# pmxcfs mounts only on an empty directory. One that cfsd has made immutable stays empty. Any other goes away, with
# what programs have written there, and pmxcfs makes a new one just before it mounts.
clear_mount_point() {
    [[ -d /etc/pve ]] && ! mountpoint -q /etc/pve || return 0
    has_stray_files || [[ $(lsattr -d /etc/pve 2>/dev/null) != *i*\ /etc/pve ]] || return 0
    local aside backup=/var/lib/pve-cluster/backup
    unlock_mount_point
    aside=$(mktemp -d "/etc/stray-files-$(date -u +%Y%m%dT%H%M%SZ)-XXX") && mv -T /etc/pve "$aside" || return
    ! rmdir "$aside" 2>/dev/null || return 0
    chmod 700 "$aside"
    ! { (umask 077 && mkdir -p $backup) && mv "$aside" $backup; } || aside=$backup/${aside##*/}
    echo "files were written to /etc/pve while it was not mounted. They are now in $aside"
}

start_pmxcfs() {
    local tries=10
    until clear_mount_point && systemctl start pve-cluster; do
        ((--tries)) && has_stray_files || return 1
        systemctl stop pve-cluster # or systemd would try again by itself
        systemctl reset-failed pve-cluster 2>/dev/null
    done
    # Only a namespace without pmxcfs's mount shows the directory below it.
    unshare --mount sh -c 'umount --lazy /etc/pve && chattr -i /etc/pve' 2>/dev/null || true
}

# It also starts the ring daemon, which a cluster of cfsd may have stopped because of pmxcfs.
start_cfsd() {
    local check=/usr/libexec/quorate/avoid-ordering-cycle # which releases up to 0.11.0 neither have nor need
    [[ ! -e $check ]] || $check || return
    systemctl reset-failed corosync 2>/dev/null
    systemctl start cfsd
}

start_daemon() { # start_daemon pmxcfs|cfsd
    systemctl reset-failed cfsd 2>/dev/null # it counts as failed if its stop took too long
    forget convert && systemctl daemon-reload && "start_$1"
}
serve_with() { boot_into "$1" && start_daemon "$1"; } # serve_with pmxcfs|cfsd

# A node that joins a working cluster of cfsd gets that cluster's files, and may have written its own before.
save_own_files() {
    local directory
    directory=/var/lib/pve-cluster/backup/files-before-cfsd-$(date -u +%Y%m%dT%H%M%SZ)
    (umask 077 && mkdir -p "${directory%/*}") && pvecm restore /var/lib/pve-cluster/config.db -to "$directory" >/dev/null &&
        note saved-files "$directory"
}

# Proxmox VE makes these by itself. A node's own keys would break the logins and certificates of the whole cluster.
is_generated() { # is_generated PATH
    case $1 in
        priv/lock/* | nodes/*/lrm_status* | ha/manager_status* | corosync.conf | cluster-id) ;;
        authkey.pub* | priv/authkey.key | pve-www.key | pve-root-ca.pem | priv/pve-root-ca.*) ;;
        nodes/*/pve-ssl.* | nodes/*/ssh_known_hosts | priv/known_hosts) ;;
        *) return 1 ;;
    esac
}

# Lists the saved files that /etc/pve does not have, those of guests first.
list_dropped_files() {
    [[ -e $state/saved-files ]] || return 0
    local directory path moved guests=() others=()
    directory=$(<"$state/saved-files")
    while IFS= read -r -d '' path; do
        ! is_generated "$path" || continue
        ! cmp -s "$directory/$path" "/etc/pve/$path" || continue
        if [[ $path == priv/authorized_keys ]]; then
            ! grep -qsvxFf "/etc/pve/$path" "$directory/$path" ||
                others+=("differs: $path (do not copy it, but append the lines that you need)")
        elif [[ -e /etc/pve/$path ]]; then
            others+=("differs: $path")
        elif [[ $path != nodes/*/@(qemu-server|lxc)/*.conf ]]; then
            others+=("missing: $path")
        elif moved=$(compgen -G "/etc/pve/nodes/*/*/${path##*/}"); then
            guests+=("missing: $path (the cluster has that id as ${moved#/etc/pve/})")
        else
            guests+=("missing: $path")
        fi
    done < <(find "$directory" -type f -printf '%P\0' | sort -z)
    if ((${#guests[@]} + ${#others[@]})); then
        echo "The cluster's files have replaced these, which are saved in $directory:"
        printf '  %s\n' "${guests[@]}" "${others[@]}"
        echo "Copy those that you need to /etc/pve. A guest in this list may still run on this node."
    else
        rm -rf "$directory"
    fi
    rm "$state/saved-files"
}

convert_for_cfsd() { # convert_for_cfsd SAVES_OWN_FILES --import-pmxcfs|--ignore-pmxcfs
    { [[ $1 == no ]] || save_own_files; } && cfsd "$2"
}
convert_for_pmxcfs() { cfsd --export-pmxcfs /var/lib/pve-cluster/config.db && clear_mount_point; }

# Its unit has changed on purpose.
stop_old_daemon() { systemctl stop "$1" 2>&1 | sed '/changed on disk/d'; }

# Root's authorized_keys is in /etc/pve. So each of these two ends with one of the daemons running, whatever fails.
switch_to_cfsd() { # the arguments of convert_for_cfsd
    [[ $(daemon_with_files) == pmxcfs ]] || { serve_with cfsd; return; }
    echo "changing to cfsd"
    commit_to cfsd "$@" && stop_old_daemon pve-cluster && convert_for_cfsd "$@" && start_daemon cfsd &&
        restart_proxmox && return
    systemctl --quiet stop cfsd 2>/dev/null
    rm -f "$state/saved-files"
    return_to pmxcfs
    return 1
}
switch_to_pmxcfs() {
    [[ $(daemon_with_files) == cfsd ]] || { serve_with pmxcfs; return; }
    echo "changing to pmxcfs"
    if commit_to pmxcfs && stop_old_daemon cfsd && convert_for_pmxcfs; then
        start_daemon pmxcfs && restart_proxmox && return
        systemctl stop pve-cluster
    fi
    return_to cfsd
    return 1
}

# Prints the saved changes that /etc/pve lacks, without the files that Proxmox VE makes by itself.
unrestored_changes() {
    local path
    timeout 60 pvecm conflict show | sed -nE 's,^    (missing|differs|present)  /etc/pve/(.*) \(saved: .*,\2,p' |
        while IFS= read -r path; do
            is_generated "$path" || echo "$path"
        done
}

# A new cluster of cfsd waits for every node, unless the expected votes are lowered. They are raised again at once.
# It fails only if they stay lowered.
start_without_absent_nodes() { # start_without_absent_nodes VOTES EXPECTED
    within 5 files_are_writable && return
    pvecm expected "$1" -yes >/dev/null && within 60 files_are_writable
    (($1 == $2)) || pvecm expected "$2" -yes >/dev/null
}
