# shellcheck shell=bash source=packaging/move/variables.sh
# The part of `check` that lists the late tokens in the nodes' journals. It only informs, and raises no problem.
. /dev/null # shows shellcheck the shared variables

journal_days=30 listed_moments=20

# The limit also holds if the node, or its disk, has stopped answering.
store_late_tokens() { timeout 19 cat >"$work/tokens-$1" < <(on "$1" late_tokens "$journal_days" 2>/dev/null); }

minute() { date -d "@$1" '+%F %H:%M'; }
tenths() { echo "$((($1 + 50) / 1000)).$((($1 + 50) % 1000 / 100)) s"; } # tenths MILLISECONDS

# Prints what the node's journal covers, and fails if it covers nothing.
journal_reach() { # journal_reach NODE
    local kind time why
    read -r kind time why < <(grep -E '^(blind|since) ' "$work/tokens-$1")
    case $kind.$why in
        since.asked) echo "read for all $journal_days days" ;;
        since.begins) echo "the journal reaches back only to $(minute "$time")" ;;
        since.unread) echo "the journal could be read in time only back to $(minute "$time")" ;;
        blind.*) echo "not read, since $time $why" && false ;;
        *) echo "not read, since the node did not answer within 20 s" && false ;;
    esac
}

# Lines that are at most a minute apart are one moment.
list_moments() {
    local node time late names
    for node in "${nodes[@]}"; do
        awk -v node="$node" '$1 == "late" {print $2, $3, node}' "$work/tokens-$node"
    done | sort -n | awk '
        function flush() { if (first) print first, late, names }
        $1 > last + 60 { flush(); first = $1; late = 0; names = ""; split("", seen) }
        { last = $1; if ($2 > late) late = $2; if (!seen[$3]++) names = names (names == "" ? "" : ", ") $3 }
        END { flush() }' >"$work/moments"
    tail -n "$listed_moments" "$work/moments" | while read -r time late names; do
        echo "  $(minute "$time")  at least $(tenths "$late") late on $names"
    done
}

# corosync logs a late token after a share of its whole timeout, which grows with the cluster. Fast exclusion does not wait for that.
judge_late_tokens() { # judge_late_tokens COUNT
    local whole share detection
    whole=$(awk '$2 == "token" {print $3; exit}' "$work"/tokens-*) share=$(awk '$2 == "token_warning" {print $3; exit}' "$work"/tokens-*)
    detection=$(option token)
    [[ $detection == [1-9]*([0-9]) ]] || detection=3000
    excludes_fast || detection=$whole
    (($1 <= listed_moments)) || echo "These are the last $listed_moments of $1."
    (($1 == 0)) || echo "At these moments, Quorate might have dropped a node. To find out, use quorate-trial."
    if [[ ! $whole || ${share:-0} == 0 ]]; then
        echo "The journals cannot tell whether Quorate would have dropped a node: token_warning is off, or could not be read."
    elif ((whole * share / 100 > detection)); then
        echo "The journals cannot tell whether Quorate would have dropped a node$( (($1 == 0)) || echo ' at other times'):" \
            "corosync logs a late token after $(tenths $((whole * share / 100))), and Quorate acts after $(tenths "$detection")."
    elif (($1 == 0)); then
        echo "In what was read, no token was late. So Quorate would probably have dropped no node."
    fi
}

describe_late_tokens() {
    local node reach any_read=no
    [[ ${fact[${nodes[0]}.id]-} ]] || return 0
    everywhere store_late_tokens
    echo "Late tokens in corosync's journal of the last $journal_days days:"
    for node in "${nodes[@]}"; do
        reach=$(journal_reach "$node") && any_read=yes
        echo "  $node: $reach"
    done
    list_moments
    [[ $any_read == no ]] || judge_late_tokens "$(wc -l <"$work/moments")"
    echo
}
