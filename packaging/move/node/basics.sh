# shellcheck shell=bash source=packaging/move/node.sh
# What all steps on a node use.
. /dev/null # shows shellcheck the variables that a node is sent

# A daemon that is stuck never answers.
bounded() { timeout --signal=KILL 10 "$@"; } 2>/dev/null
cmap() { bounded corosync-cmapctl -g "$1" | sed -n 's/^[^=]* (.*) = //p'; }

# As `hostname -I`, which leaves out those on lo, where a routed mesh has them.
own_addresses() {
    {
        hostname -I
        ip -o address show dev lo 2>/dev/null | awk '{ sub(/\/.*/, "", $4) } $4 !~ /^(127\.|::1$)/ { print $4 }'
    } | xargs
}

within() { # within SECONDS COMMAND...: repeats the command until it succeeds
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        ((SECONDS < deadline)) || return 1
        sleep 1
    done
}

# A note in the state directory outlasts a power cut, so that a repeated run knows what is left to do.
note() { mkdir -p "$state" && echo "${2-}" >"$state/$1.new" && sync "$state/$1.new" && mv "$state/$1"{.new,} && sync "$state"; }
forget() { [[ ! -e $state/$1 ]] || { rm "$state/$1" && sync "$state"; }; }

option() { sed -nE "s/^\s*$1\s*(:\s*(\S+)|(\{)).*/\2\3/p" "$conf" 2>/dev/null | tail -n 1; }
