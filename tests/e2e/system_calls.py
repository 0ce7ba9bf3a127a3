"""The system calls of a daemon for each hop of the token, as strace sees them.

Hops are counted in what is traced, so the tracer's own start and end are in neither number: a hop is a
token among the datagrams that a call received. Plain rings only, as a sealed token cannot be told.
"""

import collections
import os
import re

# Magic, version and type of the token (wire.md 2.1), as strace -xx prints them.
TOKEN = r'iov_base="\x70\xc0\x03\x00"'
IN_VAIN = "recvmmsg in vain"
LINE = re.compile(r"^(?:(\d+) +)?(?:<\.\.\. )?(\w+)( resumed>|\()")


def count(text):
    """(hops, {thread: {call: how many}}) of a trace; its only thread is None."""
    hops, calls = 0, collections.defaultdict(collections.Counter)
    for line in text.splitlines():
        found = LINE.match(line)
        if found:
            thread, call, how = found.groups()
            calls[thread][call] += how == "("
            hops += line.count(TOKEN) if call.startswith("recv") else 0
            calls[thread][IN_VAIN] += call == "recvmmsg" and "EAGAIN" in line
    return hops, calls


def per_hop(cluster, node, seconds, all_threads=True):
    """(hops, {name of the thread: {call: how often for each hop}}) of the daemon of `node`.

    Of its protocol thread alone it disturbs less."""
    pid = str(cluster[node].totemd.pid())
    path = os.path.join(cluster.state, "log", "calls%d" % node)
    cluster[node].run("timeout", "-s", "INT", str(seconds), "strace", "-qq", "-v", "-xx", "-s",
                      "4", "-e", "signal=none", "-o", path, "-p", pid, *(["-f"] if all_threads else []),
                      check=False, timeout=seconds + 30)
    with open(path) as trace:
        hops, calls = count(trace.read())
    by_name = collections.defaultdict(collections.Counter)  # threads may share theirs
    for thread, table in calls.items():
        comm = "/proc/%s/task/%s/comm" % (pid, thread or pid)
        by_name[cluster[node].run("cat", comm).strip()].update(table)
    return hops, {name: {call: number / max(1, hops) for call, number in table.items()}
                  for name, table in by_name.items()}
