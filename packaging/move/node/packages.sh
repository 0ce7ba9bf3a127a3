# shellcheck shell=bash source=packaging/move/node.sh
# What apt and dpkg do on a node. TARGET is corosync, or the path of a package.
. /dev/null # shows shellcheck the variables that a node is sent

apt_install() { # apt_install TARGET [OPTION...]
    DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none apt-get install -y -q --reinstall --allow-downgrades \
        --no-install-recommends -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout=120 "${@:2}" "$1" 2>&1
}

# Our package is not on the node yet, so this asks with an empty one that has the same control file.
simulate_install() { # simulate_install TARGET
    [[ $1 != corosync ]] || { apt_install "$1" --simulate; return; }
    local dir
    dir=$(mktemp -d) && mkdir -m 755 "$dir/DEBIAN" && echo "$control" >"$dir/DEBIAN/control" &&
        dpkg-deb --build "$dir" "$dir.deb" >/dev/null && apt_install "$dir.deb" --simulate
    local status=$?
    rm -rf "$dir" "$dir.deb"
    return $status
}

why_apt_refuses() { grep -m 1 -oE '(Depends|Conflicts|Breaks): .*' <<<"$1" || tail -n 1 <<<"$1"; } # why_apt_refuses SIMULATION
planned() { awk -v action="$1" '$1 == action {print $2}' <<<"$2"; } # planned Inst|Remv SIMULATION

# Prints what apt would remove without a successor. fuse3, for one, succeeds fuse.
lost_packages() { # lost_packages SIMULATION
    local lost provided
    lost=$(planned Remv "$1" | grep -vxE 'corosync|quorate|quorate-totemd') || return 1
    provided=$(planned Inst "$1" | xargs -r apt-cache --no-all-versions show 2>/dev/null |
        sed -n 's/^Provides: //p' | sed -E 's/ \([^)]*\)//g; s/, /\n/g')
    grep -vxF "$provided" <<<"$lost"
}

# Prints why apt cannot make the exchange, and fails then.
ask_apt() { # ask_apt TARGET NAME
    local said lost
    if ! said=$(simulate_install "$1"); then
        echo "apt cannot install $2: $(why_apt_refuses "$said")." \
            "Run apt update there$([[ $1 == corosync ]] || echo ', or take the package for its Debian (+deb12 or +deb13)')."
    elif [[ $1 == corosync ]] && ! planned Inst "$said" | grep -qx corosync; then
        echo "apt knows no package corosync. Check its sources, and run apt update there."
    elif lost=$(lost_packages "$said"); then
        echo "apt would also remove ${lost//$'\n'/, }, so $2 does not fit this node."
    else
        return 0
    fi
    return 1
}

# Unpacks what apt would install for TARGET below DIRECTORY, so that a program can be tried before its installation.
unpack_needs() { # unpack_needs TARGET DIRECTORY
    local said file names
    said=$(simulate_install "$1") || { why_apt_refuses "$said" && return 1; }
    mapfile -t names < <(planned Inst "$said" | grep -xE 'lib.*|corosync')
    ((${#names[@]})) || return 0
    said=$(cd "$2" && apt-get download -q -o APT::Sandbox::User=root "${names[@]}" 2>&1) ||
        { grep -m 1 '^E:' <<<"$said"; return 1; }
    for file in "$2"/*.deb; do
        dpkg-deb -x "$file" "$2" || return
    done
}

# Prints why the corosync that apt would install cannot run this cluster, and fails then.
ask_corosync() {
    local dir said
    dir=$(mktemp -d -p /var/cache) || return
    if said=$(unpack_needs corosync "$dir"); then
        corosync_can_join "$dir"
    else
        echo "apt cannot fetch corosync: $said" && false
    fi
    local status=$?
    rm -rf "$dir"
    return $status
}

# Quorate's packages are in no archive, so the installed one is packed again. It has no configuration files.
repack() { # repack NAME FILE
    local tree=$state/tree path member files=()
    rm -rf "$tree" && mkdir -p "$tree/DEBIAN" || return
    while read -r path; do
        if [[ -d $path ]]; then mkdir -p "$tree$path"; elif [[ -e $path || -L $path ]]; then files+=("$path"); fi
    done < <(dpkg-query -L "$1" | grep ^/)
    for member in $(dpkg-query --control-list "$1"); do
        cp -p "$(dpkg-query --control-path "$1" "$member")" "$tree/DEBIAN/$member" || return
    done
    dpkg-query -s "$1" | grep -vE '^(Status|Config-Version):' >"$tree/DEBIAN/control" &&
        cp -a --parents "${files[@]}" "$tree" && dpkg-deb -Znone --build "$tree" "$2" >/dev/null && rm -rf "$tree"
}

keep_installed_package() {
    local name version said
    read -r name version < <(ring_package)
    rm -f "$state"/*_*.deb "$state/previous.deb"
    if [[ $name == corosync ]]; then
        said=$(cd "$state" && for wanted in "corosync=$version" corosync; do
            apt-get download -q -o APT::Sandbox::User=root "$wanted" 2>&1 && exit
        done; exit 1) || { echo "corosync cannot be fetched for the way back: $(tail -n 1 <<<"$said")" && return 1; }
        mv "$state"/corosync_*.deb "$state/previous.deb"
    elif [[ $name ]]; then
        repack "$name" "$state/previous.deb"
    fi
}

# Fetches all that the exchange and its undoing need, before anything is stopped.
fetch_packages() { # fetch_packages TARGET
    local said
    mkdir -p "$state" || return
    [[ ! -e $state/unfinished ]] || return 0
    (($(df -m --output=avail /usr | tail -n 1) >= 100)) || { echo "/usr has less than 100 MiB free" && return 1; }
    said=$(apt_install "$1" --download-only) || { tail -n 5 <<<"$said" && return 1; }
    keep_installed_package && { [[ ! -e $state/previous.deb ]] || sync "$state/previous.deb"; }
}

# A package that is only removed leaves the links that enabled its units. Purging 0.1.0 would disable corosync.
purge_quorate() {
    local name said
    for name in quorate quorate-totemd; do
        [[ $(dpkg-query -W -f='${db:Status-Status} ${Version}' $name 2>/dev/null) != 'config-files '!(0.1.0) ]] ||
            said=$(dpkg --purge $name 2>&1) || { echo "$said" && return 1; }
    done
    systemctl reset-failed cfsd.service 2>/dev/null || true
}

# After an interruption, dpkg has to finish what it began. Otherwise apt would remove all that depends on a half-removed
# package, and could not remove a half-unpacked one.
finish_dpkg() { # finish_dpkg TARGET
    local -x DEBIAN_FRONTEND=noninteractive
    local each name
    dpkg-query -W -f='${db:Status-Eflag} ${db:Status-Status} ${binary:Package}\n' |
        sed -n 's/^ok half-installed //p' | xargs -r dpkg --force-depends --remove
    dpkg --force-confold --configure -a
    for each in "$1" "$state"/*.deb corosync; do
        name=corosync
        [[ $each == corosync ]] || name=$(dpkg-deb --field "$each" Package) || continue
        [[ $(dpkg-query -W -f='${db:Status-Eflag}' "$name" 2>/dev/null) == reinstreq ]] || continue
        [[ $each == "$1" ]] || apt_install "$each" --fix-broken --no-remove
        return
    done
}

exchange_package() { # exchange_package TARGET
    local said lost
    finish_dpkg "$1" &>>"$log"
    if said=$(apt_install "$1" --fix-broken --simulate) && lost=$(lost_packages "$said"); then
        echo "apt would also remove ${lost//$'\n'/, }"
        return 1
    fi
    if said=$(apt_install "$1" --fix-broken | { tee -a "$log" 2>/dev/null || true; }); then
        grep '^WARNING: cfsd should start before' <<<"$said"
        return 0
    fi
    # The package's advice is for an installation by hand.
    grep -vE -e '^(\(?Reading|Building|Get:|Selecting|Preparing|Unpacking|Processing|Setting up lib)' \
        -e '^(Fix that and run|pmxcfs goes on serving|If the other nodes run cfsd)' <<<"$said" | tail -n 12
    return 1
}
