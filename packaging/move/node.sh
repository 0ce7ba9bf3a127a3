# shellcheck shell=bash
# quorate-move has two sides. The files in node/ run on each node, and are sent there with every call. The other parts
# coordinate, and run only where the command was started. They may use the node's side, but not the other way round.
#
# This file loads the node's side. It comes first, since it takes all functions that exist at its end for that side.

conf=/etc/corosync/corosync.conf
state=/var/lib/quorate-move
log=/var/log/quorate-move.log
run_lock=/run/quorate-move.lock step_lock=/run/quorate-move.step
etc_units=/etc/systemd/system
same_boot=/run/quorate-move.hold # exists until the first boot after a hold
control='' # the control file of the package that is to be installed

# The exit statuses of a turn. 1 is left to the shell, which ends with it after an error such as an unset variable.
turn_done=0           # the node has the package
turn_cluster_shrunk=2 # it has the package, but another node or the quorum device has left
turn_out_of_service=3 # it has its previous package, but is not as it was
turn_unfinished=4     # it could not be put back, and keeps its notes for a repeat
turn_undone=5         # it is as it was

for part in "${BASH_SOURCE[0]%/*}"/node/*.sh; do
    # shellcheck source=/dev/null
    . "$part" || return
done
mapfile -t node_functions < <(compgen -A function)
# These are from the file `functions`, whose other functions serve only the maintainer scripts.
node_functions+=(runs test_configuration pmxcfs_is_kept keep_pmxcfs release_pmxcfs unlock_mount_point)

# What a node gets before each call. It comes from memory, since a turn replaces or removes these files.
definitions() {
    declare -p LC_ALL PATH conf control state log run_lock step_lock etc_units same_boot "${!pmxcfs_@}" \
        turn_done turn_undone turn_cluster_shrunk turn_out_of_service turn_unfinished
    echo 'set -uo pipefail; shopt -s extglob; umask 022; cd /'
    declare -f "${node_functions[@]}"
}
