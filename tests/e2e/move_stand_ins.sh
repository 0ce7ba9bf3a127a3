# shellcheck shell=bash
# The programs that quorate-move calls, as shell functions. Each bash in a move_lab.Lab reads this file first.
#
# /lab is the same directory on all nodes. /lab/NODE has the node's package, and a file for each unit that runs.
# A call that changes something goes through `lab_act`, which writes it to the transcript and can make it fail.

read -r lab_node </etc/hostname
lab_own=/lab/$lab_node
hostname() { echo "10.0.0.${lab_node#node}"; }
ip() { :; } # no address on lo
[[ ! ${BASH_EXECUTION_STRING-} ]] || return 0 # a mere command line needs no more, and is quicker so

# For `on` and `step`. bash would read its pipe byte by byte, which takes long. /lab/ran lists the functions that have run.
if [[ $0 == bash ]]; then
    cat >/lab/sent && exec </lab/sent
    set -T && trap 'echo "${FUNCNAME[*]}" >>/lab/ran' RETURN
fi
command_not_found_handle() { echo "$1: command not found" >>/lab/transcript && return 127; }

# LAB_FAIL is the number of the call that fails. LAB_EVENT is a command that runs before each call, and can fail it too.
lab_act() {
    local number call="$lab_node\$ ${*//$'\n'/;}"
    read -r number </lab/calls
    echo $((++number)) >/lab/calls
    if ((number != LAB_FAIL)) && eval "$LAB_EVENT"; then
        echo "    $call" >>/lab/transcript
    else
        echo "    $call   <-- FAILS" >>/lab/transcript
        echo "$1 has failed" >&2
        return 1
    fi
}

# For LAB_EVENT.
lab_at() { [[ $call == "$1"* ]]; }
lab_switch_off() { rm -f "/lab/$1"/units/* && : >"/lab/$1/off" && echo "    ($1 goes off)" >>/lab/transcript; }
lab_reboot() {
    rm -f /run/quorate-move.hold && touch "$lab_own"/units/pve-ha-{crm,lrm}
    [[ ! -e /var/lib/quorate-move/hold ]] || rm "$lab_own/units/corosync"
}
lab_kill_step() { echo "    $call   <-- KILLED" >>/lab/transcript && kill -KILL 0; }

# ---- time and the machine --------------------------------------------------------------------------

# A wait ends after a few tries. Only the loop that keeps a lock really sleeps.
unset SECONDS
SECONDS=0
sleep() { if [[ $1 == 0.5 ]]; then command sleep "$1"; else SECONDS=$((SECONDS + 60 * $1)); fi; }
timeout() {
    while [[ $1 == -* ]]; do shift; done
    "${@:2}"
}
date() { if [[ $1 == +%s ]]; then echo 3000000; else echo DATE; fi; }
uname() { echo "$lab_node"; }
getent() { printf '%s STREAM\n' "${2/node/10.0.0.}"; }
df() { printf 'Avail\n 5000\n'; }
du() { echo '1 total'; }
journalctl() { if [[ $* == *short-unix* ]]; then echo '1.0 (the journal)'; else echo '(the journal)'; fi; }
systemd-analyze() { :; }
chattr() { :; }
unshare() { :; }
mountpoint() { [[ ! -e $lab_own/bare ]]; } # with that file, all in /etc/pve was written to the bare directory

# A note shows with its last line.
sync() {
    case $1 in
        /var/lib/quorate-move/*.new) lab_act sync "$1" "($(tail -n 1 "$1"))" ;;
        *.*) lab_act sync "$1" ;;
    esac
}

# What a step prints follows all its calls, so that the order is always the same.
tee() {
    local lines
    mapfile lines
    printf %s "${lines[@]}" >>"${*: -1}"
    printf %s "${lines[@]}"
}

setsid() { "${@:2}"; }
ssh() {
    local node=${*: -2:1}
    node=${node#root@} node=${node/10.0.0./node}
    [[ ! -e /lab/$node/no-login ]] || return 255
    [[ -e /lab/$node/off ]] || { /lab/chroot "/nodes/$node" bash -c "${*: -1}" && return 0; }
    local status=$?
    [[ -e /lab/$node/off ]] || return $status
    cat >/dev/null
    return 255
}

# ---- systemd ---------------------------------------------------------------------------------------

lab_runs() { [[ -e $lab_own/units/$1 ]]; }
# A version that ends in +dead or +linkless has a ring daemon with that fault.
lab_is() { [[ $(<"$lab_own/package") == *"+$1" ]]; }
lab_start() {
    [[ $1 != corosync ]] || ! lab_is dead || { echo 'corosync does not start' >&2 && return 1; }
    [[ $1 != corosync || ! -e $lab_own/alone ]] || rm "$lab_own/alone"
    : >"$lab_own/units/$1"
}

systemctl() {
    local unit
    [[ $1 != --quiet ]] || shift
    if [[ $1 == is-active ]]; then
        for unit in "${@:2}"; do
            ! lab_runs "$unit" || return 0
        done
        return 3
    fi
    [[ $1 == reset-failed ]] || lab_act systemctl "$@" || return
    case $1 in
        start | restart) lab_start "${*: -1}" ;;
        stop) rm -f "$lab_own/units/$2" ;;
    esac
}
systemd-run() { lab_act systemd-run "$3" "${*: -1}" && lab_start "${3#--unit=}"; }

# ---- the ring and the files ------------------------------------------------------------------------

corosync() { echo 'Built-in features: enforce_encryption'; }

corosync-quorumtool() {
    lab_runs corosync || return 1
    [[ ${1-} != -l ]] || { compgen -G '/lab/node?/units/corosync' | cut -d / -f 3; return; }
    local members=(/lab/node?/units/corosync) nodes=(/lab/node?) conf device=0 quorum quorate=No
    [[ ! -e $lab_own/alone ]] || members=(this)
    read -rd '' conf </etc/corosync/corosync.conf
    [[ $conf != *'model: net'* ]] || device=1
    quorum=$(((${#nodes[@]} + device) / 2 + 1))
    ((${#members[@]} + device < quorum)) || quorate=Yes
    echo "Nodes: ${#members[@]}
Ring ID: 1.${#members[@]}
Quorate: $quorate
Expected votes: $((${#nodes[@]} + device))
Total votes: $((${#members[@]} + device))
Quorum: $quorum
    ${lab_node#node}    1 $lab_node (local)"
    [[ $quorate == Yes ]]
}

corosync-cfgtool() {
    [[ $1 == -s ]] || { lab_act corosync-cfgtool "$@"; return; }
    lab_runs corosync || return 1
    echo 'Local node ID 1, transport knet'
    lab_is linkless || echo 'nodeid: 2: connected'
}

corosync-cmapctl() {
    lab_runs corosync || return 1
    case ${2-$1} in
        runtime.config.totem.token) printf '%s (u32) = %s\n' "$1" 3000 "$1_warning" 75 ;;
        nodelist.local_node_pos) echo "$2 (u32) = $((${lab_node#node} - 1))" ;;
        *.this_node_id) echo "$2 (u32) = ${lab_node#node}" ;;
        totem.transport | quorum.device.model) sed -n "s/^ *${2##*.}: /$2 (str) = /p" /etc/corosync/corosync.conf ;;
    esac
}

corosync-cpgtool() { [[ -e $lab_own/alone ]] || ! compgen -G '/lab/node?/units/cfsd' >/dev/null || echo quorate_cfs_quorum; }
stat() { if lab_runs pve-cluster && corosync-quorumtool -s >/dev/null; then echo lrwxr-xr-x; else echo lr-xr-xr-x; fi; }
cfsd() { lab_act cfsd "$@"; }

pvecm() {
    [[ $1 != wait-quorum ]] || { [[ ! -e /lab/read-only ]] && corosync-quorumtool -s; return; }
    [[ $1 != conflict ]] || { [[ ! -e /lab/saved ]] || cat /lab/saved; return; }
    lab_act pvecm "$@" || return
    case $1 in
        expected) rm -f /lab/read-only ;;
        restore) mkdir "$4" && echo own | command tee "$4"/{storage.cfg,pve-www.key} ;;
    esac
}

# ---- Pacemaker -------------------------------------------------------------------------------------

crm_node() { echo "$lab_node"; }
crm_resource() { lab_act crm_resource "$@"; }
crm_mon() { lab_runs pacemaker && printf '<node name="%s" online="true"/>\n<resource id="job" active="true"/>\n' "$lab_node"; }
crm_attribute() {
    [[ $* != *--query* ]] || return 1
    lab_act crm_attribute "$@"
}

# ---- apt and dpkg. A package is its control file, and its files are in /lab/packages/NAME. ---------

lab_named() { # lab_named TARGET: prints the name and the version
    if [[ $1 == corosync ]]; then echo corosync 3.1; else sed -n 's/^\(Package\|Version\): //p' "$1" | paste -s -d ' '; fi
}
lab_control() { printf 'Package: %s\nVersion: %s\n' "$1" "$2"; }

lab_install() { # lab_install NAME VERSION
    local old
    read -r old _ <"$lab_own/package"
    [[ $old == @(corosync|"$1") ]] || : >"$lab_own/removed-$old"
    rm -rf "$lab_own"/units/{corosync,corosync-qdevice,pacemaker} "$lab_own/removed-$1" /usr/{sbin,share}/{quorate*,cfsd}
    cp -a "/lab/packages/$1"/usr/* /usr
    echo "$1 $2" >"$lab_own/package"
    # As the maintainer scripts do.
    (
        # shellcheck source=/dev/null
        . /lab/packages/quorate/usr/share/quorate/functions
        if [[ $1 != quorate ]]; then release_pmxcfs; elif lab_runs pve-cluster; then keep_pmxcfs; fi
    )
    lab_start corosync
}

apt-get() {
    local name version usual=' -y -q --reinstall --allow-downgrades --no-install-recommends'
    usual+=' -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout=120'
    local words="$*"
    [[ $* == *--simulate* ]] || lab_act apt-get "${words/"$usual"/}" || { echo 'E: no luck' && return 100; }
    [[ $1 != download ]] || { lab_control corosync 3.1 >corosync_3.1.deb; return; }
    read -r name version < <(lab_named "${*: -1}")
    [[ $version != *+unfit ]] || { echo " $name : Depends: libfmt9 but it is not installable" && return 100; }
    case $* in
        *--simulate*) printf 'Remv corosync [3.1]\nInst %s (%s)\n' "$name" "$version" ;;
        *--download-only*) ;;
        *) lab_install "$name" "$version" ;;
    esac
}

dpkg() {
    [[ $1 != --print-architecture ]] || { cat /etc/architecture; return; }
    lab_act dpkg "$@" || return
    [[ $1 != --purge ]] || rm "$lab_own/removed-$2"
}

dpkg-deb() {
    local name
    case $1 in
        --field) cat "$2" ;;
        --info) lab_named "$2" ;;
        --show) lab_named "$2" | tr ' ' '\t' ;;
        --build) cp "$2/DEBIAN/control" "$3" ;;
        -Znone) lab_act dpkg-deb "$@" && cp "$3/DEBIAN/control" "$4" ;;
        -x) read -r name _ < <(lab_named "$2") && cp -a "/lab/packages/$name/usr" "$3" ;;
    esac
}

dpkg-query() {
    local name version
    read -r name version <"$lab_own/package"
    case $* in
        *' corosync quorate quorate-totemd') echo "installed $name $version" ;;
        *' pve-cluster') [[ -d /etc/pve && ! -e $lab_own/witness ]] && printf installed ;;
        -W*) [[ -e $lab_own/removed-$3 ]] && printf 'config-files 1' ;;
        --control-show*) echo "$name $version" ;;
        --control-list*) echo postinst ;;
        --control-path*) echo /etc/hostname ;;
        -L*) printf '%s\n' /usr/sbin /usr/sbin/totemd ;;
        -s*) lab_control "$name" "$version" ;;
    esac
}
