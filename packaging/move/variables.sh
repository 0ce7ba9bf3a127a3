# shellcheck shell=bash source=packaging/move/node.sh
# The variables that the coordinating parts share. No node is sent them. The command sets those without a value here.
. /dev/null # shows shellcheck the variables that a node is sent

# shellcheck disable=SC2034 # the other parts read them
{
    declare command package_file with_cfsd only_this confirmed # from the command line
    declare package_name # if that gave a name instead of a file
    declare -a without

    declare usr     # the directory above this command's sbin and share
    declare payload # the same of the package that is to be installed
    declare package version
    declare build  # tells two packages of one version apart
    declare target # what apt installs on a node: corosync, or the path of the package there

    work=/run/quorate-move.$$          # holds keys
    scratch=/var/cache/quorate-move.$$ # holds programs, which /run may forbid

    nodes=()                     # those that take part; the first is this one
    absent=()                    # those that --without leaves out
    unreached=()                 # those at which root cannot log in
    optional=()                  # the witnesses at which it need not
    declare -A left_out=()       # by witness that takes no turn: what to say of it at the end
    failed=()                    # those on which the last `everywhere` has failed
    declare -A ring_addresses=() # of each other node
    declare -A address=()        # of each other node, for ssh
    declare login_errors         # why the last `connect` has failed

    declare -A fact=() # by NODE.NAME, what `facts` has printed there
    problems=()        # they stop the command at the next `report`
    ha_is_stopped=no   # yes while this run keeps HA stopped on all nodes
    move_is_new=no   # yes if no earlier run had left its command on the nodes
}
