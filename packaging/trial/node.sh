# shellcheck shell=bash
# What quorate-trial does on each node, as root. These functions are sent there with every call.

# Runs a command in the trial's unit. It sees the host's /usr and nothing else, and systemd deletes its files when it ends.
# The user namespace permits the FUSE mount. Without "unchanged", it would keep filesystems busy that the host unmounts.
in_unit() { # in_unit SECONDS OPTION... COMMAND...
    local properties=(
        Type=exec "RuntimeMaxSec=$1" KillMode=mixed TimeoutStopSec=5 OOMPolicy=continue SyslogIdentifier=quorate-trial
        After=network.target
        DynamicUser=yes CapabilityBoundingSet= PrivateTmp=yes PrivateIPC=yes ProtectProc=invisible
        RuntimeDirectory=quorate-trial RootDirectory=/run/quorate-trial MountAPIVFS=yes 'BindReadOnlyPaths=/usr /bin /lib -/lib64'
        PrivateDevices=yes BindPaths=/dev/fuse 'DeviceAllow=/dev/fuse rw' 'TemporaryFileSystem=/dev/shm:size=64M,mode=1777'
        'RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK' RestrictRealtime=yes LimitMEMLOCK=0 LimitCORE=0
        LimitFSIZE=128M LimitDATA=256M MemoryMax=384M MemorySwapMax=0 TasksMax=128 OOMScoreAdjust=1000)
    systemd-run --quiet --collect --unit=quorate-trial "${properties[@]/#/--property=}" "${@:2}"
}

unit_is_gone() { [[ $(systemctl show --value -p LoadState quorate-trial.service) == not-found ]]; }

# Prints why the unit cannot run here, and fails then.
try_unit() {
    local mark=probe-$RANDOM$RANDOM
    in_unit 60 --wait /bin/sh -c "cp /bin/true /var/tmp && /var/tmp/true || exit 101
        unshare -Urm --propagation unchanged mount -t tmpfs tmpfs /tmp || exit 102
        true <>/dev/fuse || exit 103
        echo $mark" 2>/dev/null
    case $? in
        0)
            within 10 eval "journalctl -q -t quorate-trial -n 20 2>/dev/null | grep $mark >/dev/null" && return
            echo "its journal does not keep the trial's lines. See Storage and MaxLevelStore in journald.conf."
            ;;
        101) echo "it runs no programs from /var/tmp, where the trial keeps its files. Is that mounted with noexec?" ;;
        102) echo "it forbids user namespaces, or mounts in them. See user.max_user_namespaces in sysctl, and AppArmor." ;;
        103) echo "only root may open /dev/fuse. Debian gives it the mode 666." ;;
        *) echo "systemd cannot isolate the trial there. See: journalctl -u quorate-trial" ;;
    esac
    return 1
}

system_name() { echo "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release) on $(dpkg --print-architecture)"; }

# Prints why this node cannot take part, and fails then.
refusal() { # refusal SYSTEM PORT ADDRESS...
    local at used
    [[ -d /run/systemd/system ]] || { echo "it does not run systemd." && return 1; }
    [[ $(system_name) == "$1" ]] || { echo "it runs $(system_name), and the package is for $1." && return 1; }
    unit_is_gone || { echo "a trial runs there already. Stop it first." && return 1; }
    [[ -c /dev/fuse ]] || { echo "it has no /dev/fuse." && return 1; }
    for at in "${@:3}"; do
        [[ $at == *%* || " $(own_addresses) " == *" $at "* ]] || { echo "it does not have the address $at." && return 1; }
    done
    for used in 5405 $(sed -nE 's/^\s*mcastport\s*:\s*0*([0-9]+).*/\1/p' /etc/corosync/corosync.conf 2>/dev/null); do
        (($2 > used + 8 || $2 < used - 8)) ||
            { echo "port $2 is too near to corosync's port $used. Choose another with --port." && return 1; }
    done
    for ((used = $2 - 1; used <= $2 + 8; used++)); do
        ! grep -qsE "^ *[0-9]+: \w+:$(printf %04X $used) " /proc/net/udp{,6} ||
            { echo "UDP port $used is in use. Choose another with --port." && return 1; }
    done
    (($(df -m --output=avail /var/tmp | tail -n 1) >= 2048)) || { echo "/var/tmp has less than 2 GiB free." && return 1; }
    awk '$1 == "MemAvailable:" {exit $2 < 384 * 1024}' /proc/meminfo || { echo "it has less than 384 MiB of free memory." && return 1; }
    try_unit
}

# For the report, so it has no name or address.
host_facts() {
    local drivers ring=none
    drivers=$(readlink /sys/class/net/*/device/driver | sed 's|.*/||; s/[^[:alnum:]-]/_/g' | sort -u | paste -s -d ,)
    ! runs corosync || if why_journal_is_blind >/dev/null; then ring=silent; else ring=logs; fi
    echo "$(uname -r | grep -oE '^[0-9]+\.[0-9]+') $(systemd-detect-virt) $(findmnt -no FSTYPE -T /var/tmp | tail -n 1)" \
        "${drivers:-none} $ring"
}

# The standard input has SIZE bytes of programs and files, and then the supervisor's commands. The unit reads that pipe
# itself, so nothing is stored outside it, and the supervisor notices when the command has gone.
launch() { # launch RUN ID SECONDS SIZE ADDRESSES
    local facts
    facts=$(host_facts </dev/null)
    cat | {
        local input=/proc/$BASHPID/fd/0
        in_unit "$3" --description="Quorate trial $1" -p "StandardInput=file:$input" -p IPAddressDeny=any -p "IPAddressAllow=$5" \
            /bin/sh -c "cd /var/tmp && head -c $4 | tar -xm &&
                exec unshare -Urm --propagation unchanged perl supervisor.pl $1 $2 $facts"
    }
}

# Waits for a line of the supervisor. It fails at once if the trial has ended here.
await() { # await RUN WORDS SECONDS
    local lines deadline=$((SECONDS + $3))
    while true; do
        lines=$(journalctl -q -b -t quorate-trial -o cat -n 1000)
        [[ $lines != *"@$1 $2"* ]] || return 0
        [[ $lines != *"@$1 END"* ]] && ((SECONDS < deadline)) || return 1
        sleep 1
    done
}

# Prints the last words of a trial that has ended by itself.
last_words() { # last_words RUN
    runs quorate-trial || journalctl -q -b -t quorate-trial -o cat -n 1000 | sed "0,/^@$1 BEGIN/d; /^@/d" | tail -n 3
}

end_watching() { ! runs quorate-trial || systemctl kill --kill-who=main --signal=USR1 quorate-trial; }

remove_unit() { # remove_unit [RUN]: that trial, or any
    [[ $(systemctl show --value -p Description quorate-trial.service) == "Quorate trial ${1-}"* ]] || return 0
    systemctl stop quorate-trial.service 2>/dev/null
    within 30 unit_is_gone
}

# Prints the supervisor's lines of the last trial, when shutdowns have begun and what corosync has logged since its start,
# and then "complete". The supervisor cannot tell a shutdown from any other stop of its unit.
journal_lines() {
    local own
    ! runs quorate-trial || echo "$(date +%s) running"
    own=$(timeout 120 journalctl -q -t quorate-trial -o short-unix |
        awk '$4 ~ /^@[0-9]+$/ { if ($5 == "BEGIN") count = 0; $2 = $3 = ""; lines[count++] = $0 }
            END { for (i = 0; i < count; i++) print lines[i] }') && [[ $own ]] || return
    echo "$own"
    timeout 120 journalctl -q -o short-unix --since "@${own%%.*}" _PID=1 UNIT=multi-user.target JOB_TYPE=stop |
        awk '{ print $1, "shutdown" }' || return
    timeout 120 journalctl -q -o short-unix --since "@${own%%.*}" _SYSTEMD_UNIT=corosync.service |
        awk '/Token has not been received/ { print $1, "corosync late" }
            /within the non-primary component/ { print $1, "corosync inquorate" }
            /Failed to receive the leave message/ { at = $1; sub(/.*failed: /, ""); print at, "corosync dropped", $0 }' &&
        echo "0 complete"
}
