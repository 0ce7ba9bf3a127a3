# shellcheck shell=bash source=packaging/move/variables.sh
# A witness: the ways back that it bars, and the upgrades that leave it out. apt-hook uses the first.
#
# A package without this file knows no witness, and its cfsd would show that to HA. The version cannot tell, since a
# build between two releases has the number of the earlier one.
. /dev/null # shows shellcheck the shared variables

# Prints what to do about a listed witness, and fails if there is none.
witness_bars() { # witness_bars WHAT
    local name at found=no
    while read -r name at _; do
        [[ $found == yes ]] || echo "$1 cannot work beside a witness. Remove that first, while all nodes run:"
        found=yes
        echo "    on $name: pvecm leave"
        (($(listed_nodes all | wc -l) != 3)) ||
            echo "    on a node, for a third vote: pvecm qdevice setup $(printf %q "$at")"
    done < <(listed_nodes witnesses)
    [[ $found == yes ]] && echo "If the witness is lost, remove it with pvecm delnode instead."
}

refuse_beside_witness() { # refuse_beside_witness WHAT
    local advice
    ! advice=$(witness_bars "$1") || { problem "$advice" && report; }
}

is_witness() { listed_nodes witnesses | cut -d ' ' -f 1 | grep -xF -e "$1" >/dev/null; }

# The nodes need no login to a witness that runs. A handover may change the key, and so needs one.
find_optional_nodes() {
    local node
    [[ $command == @(install|check) && $with_cfsd == no ]] || return 0
    for node in "${nodes[@]:1}"; do
        ! is_witness "$node" || ! is_member "$node" || optional+=("$node")
    done
}

leave_out() { # leave_out NODE FILE WHY
    left_out[$1]="To upgrade the witness $1, run there: quorate-move install $2 --local"
    remark "The witness $1 is left out, since $3."
}

# A witness may have another architecture or Debian than the nodes.
check_witnesses() {
    local node platform own
    own=${version##*+}_$(sed -n 's/^Architecture: //p' <<<"$control")
    for node in "${optional[@]}"; do
        [[ " ${unreached[*]} " != *" $node "* ]] || leave_out "$node" "${package_name:-PACKAGE.deb}" "root cannot log in to it"
    done
    for node in "${nodes[@]:1}"; do
        is_witness "$node" || continue
        [[ ${fact[$node.files]-} || ${fact[$node.unfinished]-} ]] ||
            problem "$node: cfsd is stopped. That counts as a missing vote. Run there: systemctl start cfsd"
        platform=$(on "$node" platform) || die "$node did not answer. Run this again once it does."
        [[ $platform != "$own" ]] || continue
        [[ ! ${fact[$node.unfinished]-} ]] || problem "$node: an installation was interrupted. Repeat that command there."
        if [[ ${fact[$node.version]%+*} == "${version%+*}" ]]; then
            left_out[$node]="The witness $node has ${fact[$node.package]} ${fact[$node.version]}."
        else
            leave_out "$node" "$(printf %q "${package_name:-${package}_${version%+*}+$platform.deb}")" \
                "it needs a package for ${platform/_/ on }, and this one is for ${own/_/ on }"
        fi
    done
}

# Prints the nodes that the package is for.
package_nodes() {
    local node found=()
    for node in "${nodes[@]}"; do
        [[ ${left_out[$node]-} ]] || found+=("$node")
    done
    echo "${found[*]}"
}

conclude_witnesses() {
    local line
    for line in "${left_out[@]}"; do
        conclude "$line"
    done
}
