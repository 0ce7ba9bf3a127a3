"""Faults whose moment is known, and when the programs on the nodes noticed them."""

import subprocess
from collections.abc import Sequence

import harness
from lab import Cluster


def lines(cluster: Cluster, name: str, node: int) -> list[list[str]]:
    """The complete lines of a program on a node, as words. The first is a time in milliseconds."""
    return [line.split() for line in cluster.log_of("%s%d" % (name, node)).split("\n")[:-1]]


def last_to_say(cluster: Cluster, name: str, nodes: Sequence[int], since: float, words: list[str]) -> float:
    """Waits until each node has a line that begins with `words`; the seconds from `since` to the last of them."""
    def times(node: int) -> list[float]:
        return [float(line[0]) / 1000 - since for line in lines(cluster, name, node)
                if line[1:len(words) + 1] == words and float(line[0]) / 1000 >= since]
    harness.wait_for("%s on nodes %s" % (" ".join(words), nodes), lambda: all(map(times, nodes)), 60)
    return max(times(node)[0] for node in nodes)


def ids(nodes: Sequence[int]) -> str:
    return ",".join(map(str, nodes))


def in_switch(cluster: Cluster, *command: str) -> list[str]:
    return ["nsenter", "-t", cluster.holder("switch"), "-n", *command]


def drop(cluster: Cluster, frames: str) -> None:
    """The switch drops the frames that match, until `lab heal`."""
    subprocess.run(in_switch(cluster, "nft", "add rule bridge lab cut %s drop" % frames), check=True)


def filter_frames(cluster: Cluster, rules: str) -> float:
    """Changes the switch's rules all at once. Returns when it was about to."""
    with subprocess.Popen(in_switch(cluster, "sh", "-c", 'echo; exec nft "$0"', rules), stdout=subprocess.PIPE) as nft:
        assert nft.stdout
        nft.stdout.readline()
        moment: float = harness.now()
    if nft.returncode != 0:
        raise AssertionError("nft refused: " + rules)
    return moment


def silence(cluster: Cluster, node: int) -> float:
    """Drops all frames to and from `node`, as if it had lost power. Returns the moment."""
    ports = ", ".join("net%dport%d" % (k, node) if k else "port%d" % node for k in cluster.networks)
    return filter_frames(cluster, "add rule bridge lab cut iifname { %s } drop; "
                                  "add rule bridge lab cut oifname { %s } drop" % (ports, ports))


def stall(cluster: Cluster, milliseconds: int) -> None:
    """Drops all UDP packets from now on. The kernel ends the stall, so a busy machine cannot prolong it."""
    filter_frames(cluster, "add set bridge lab stalled { type inet_proto; flags timeout; }; "
                           "add rule bridge lab cut meta l4proto @stalled drop; "
                           "add element bridge lab stalled { udp timeout %dms }" % milliseconds)


def watch_quorum(cluster: Cluster) -> None:
    """Runs quorum_watch on every node under the name "quorum"."""
    for node in cluster:
        node.spawn("quorum", harness.client("quorum_watch"))


def quorate_ring(cluster: Cluster, nodes: Sequence[int], since: float, seconds: float) -> float:
    """Waits until each of `nodes` has reported a quorate ring of exactly these; the seconds from `since` to the last
    report. It needs watch_quorum(), and starts no program, so it leaves the processors to the daemons."""
    def times(node: int) -> list[float]:
        return [float(line[0]) / 1000 - since for line in lines(cluster, "quorum", node)
                if line[1:3] == ["quorate", "yes"] and line[-1] == ids(nodes) and float(line[0]) / 1000 >= since]
    harness.wait_for("a quorate ring of nodes " + ids(nodes), lambda: all(map(times, nodes)), seconds)
    return max(times(node)[0] for node in nodes)
