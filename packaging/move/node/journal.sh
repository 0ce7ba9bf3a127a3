# shellcheck shell=bash source=packaging/move/node.sh
# What the ring daemon's journal says about late tokens.
. /dev/null # shows shellcheck the variables that a node is sent

# Prints why the journal cannot have the ring daemon's notices, and fails if it can.
why_journal_is_blind() {
    if [[ $(option to_syslog) == no ]]; then
        echo "corosync.conf has to_syslog: no"
    elif [[ $(option syslog_priority) == @(warning|err|crit|alert|emerg) ]]; then
        echo "corosync.conf has syslog_priority: $(option syslog_priority)"
    elif systemd-analyze cat-config systemd/journald.conf 2>/dev/null | sed -n 's/^\s*MaxLevelStore\s*=\s*//p' | tail -n 1 |
        grep -qE '^(warning|err|crit|alert|emerg|[0-4])'; then
        echo "MaxLevelStore in journald.conf drops notices"
    else
        return 1
    fi
}

# Prints lines of these kinds: "timer NAME VALUE", "blind WHY", "late TIME MILLISECONDS", and at last "since TIME WHY",
# which says how far back it has read. It reads backwards, so that a slow journal still gives the latest days.
late_tokens() { # late_tokens DAYS
    local why oldest since=$(($(date +%s) - $1 * 86400))
    timeout --signal=KILL 2 corosync-cmapctl runtime.config.totem.token | sed -nE 's/^runtime.config.totem.(\w+) .* = /timer \1 /p'
    why=$(why_journal_is_blind) && echo "blind $why" && return
    oldest=$(timeout --signal=KILL 3 journalctl -q --system -o short-unix | head -n 1)
    [[ ${oldest%%.*} == +([0-9]) ]] || { echo "blind its journal is empty, or does not answer" && return; }
    { timeout --signal=KILL 12 journalctl -q -r -o short-unix --since "@$since" _SYSTEMD_UNIT=corosync.service; echo "status $?"; } |
        awk -v since="$since" -v oldest="${oldest%%.*}" '
            $1 ~ /^[0-9]+\.[0-9]+$/ { at = int($1) }
            sub(/.*Token has not been received in /, "") && at != told { print "late", told = at, int($1) }
            $1 == "status" && $2 == 0 { print "since", (oldest > since ? oldest " begins" : since " asked") }
            $1 == "status" && $2 != 0 { print at ? "since " at " unread" : "blind its journal could not be read in time" }'
} 2>/dev/null
