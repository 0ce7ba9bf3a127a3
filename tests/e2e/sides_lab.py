"""Machines with a corosync.conf as Proxmox VE writes it, for stories in which at most one side may have quorum."""

import dataclasses
import re
import time
from collections.abc import Sequence

import harness
import machines
from changes import assert_one_cluster
from corosync_conf import PROXMOX, Conf
from harness import checks, wait_for
from lab import Cluster, ClusterTest, listed
from node import Node

# Longer than cfsd puts off a reload, and than the nodes take to compare their files.
WATCH_SECONDS = 10


def proxmox_conf(*options: str) -> Conf:
    """With these lines in the section quorum."""
    return dataclasses.replace(PROXMOX, quorum="\n".join([*options, "files_follow_quorum: yes"]))


def proxmox_machines(test: ClusterTest, count: int, *options: str, spare: int = 0) -> Cluster:
    """`count` nodes that are still off, with these lines in the section quorum, and `spare` other machines."""
    lab = test.configured(count, proxmox_conf(*options), ssh=True, spare=spare)
    for node in lab.listed:
        node.spawn("quorum", harness.client("quorum_watch"))
    return lab


def form_cluster(lab: Cluster, *nodes: int) -> None:
    """Starts cfsd once the ring is complete, so that the nodes have one history whatever their file allows."""
    for node in nodes:
        lab[node].totemd.start()
    lab.wait_members(nodes, 60)
    for node in nodes:
        lab[node].cfsd.start()
    lab.wait_writable(nodes, 60)
    lab.wait_shared_conf(30)
    assert_one_cluster(lab, nodes)


def start_services(lab: Cluster, *nodes: int) -> None:
    """Unlike a boot, this does not wait for /etc/pve."""
    for node in nodes:
        lab[node].start()
    for node in nodes:
        wait_for("totemd on node%d" % node, lambda: lab[node].members(), 60)
        machines.start_device(lab[node])


def kill_services(lab: Cluster, *machines: int) -> None:
    for machine in machines:
        lab[machine].kill("totemd", "cfsd", "corosync-qdevice", "corosync-qnetd")


def quorum_events(node: Node) -> str:
    """All that a client of votequorum has been told there."""
    return node.log_of("quorum")


def wait_ring(lab: Cluster, nodes: Sequence[int]) -> None:
    """With quorum or without."""
    for node in nodes:
        wait_for("node%d in a ring of %s" % (node, nodes), lambda: re.findall(
            r"members (\S+)\n", quorum_events(lab[node]))[-1:] == [listed(nodes)], 60)


def write_until_done(node: Node, name: str) -> None:
    wait_for("a write on node%d"
             % node, lambda: node.attempt("sh", "-c", "echo %d >/etc/pve/%s" % (node, name))[0] == 0, 60)


def assert_stays_without_quorum(lab: Cluster, nodes: Sequence[int]) -> None:
    """From the moment when they are a ring of their own."""
    wait_ring(lab, nodes)
    time.sleep(WATCH_SECONDS)
    for node in nodes:
        since_others = re.split(r"members (?!%s\n)" % listed(nodes), quorum_events(lab[node]))[-1]
        checks.assertNotIn("quorate yes", since_others, "node%d has had quorum" % node)
        checks.assertNotEqual(lab[node].attempt("touch", "/etc/pve/refused")[0], 0)
