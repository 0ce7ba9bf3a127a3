"""Two nodes with a stand-in for Proxmox VE, and a third machine that becomes their witness."""

import os
import re
from typing import Any

import harness
from harness import checks, wait_for
from lab import Cluster, ClusterTest
from machines import SHARED_CONF, TOOLS
from node import Node

ADD = ("add", "node1", "-witness", "-yes")


def give_proxmox(node: Node) -> None:
    """The daemons look for it in /usr/bin, so that gets a layer of the machine's own."""
    node.shell("""mkdir /run/over/bin /run/over/bin-work
        mount -t overlay -o lowerdir=/usr/bin,upperdir=/run/over/bin,workdir=/run/over/bin-work overlay /usr/bin
        install %s /usr/bin/pvecm.distrib; ln -s /bin/true %s/systemctl"""
               % (os.path.join(harness.SOURCE, "tests", "e2e", "proxmox-pvecm"), TOOLS))


def proxmox_pair(test: ClusterTest, spare: int = 1, **options: Any) -> Cluster:
    """The third machine is on network 0 only. Network 1 is the pair's own cable."""
    lab = test.configured(2, spare=spare, ssh=True, config_version=1, **options)
    lab[3].shell("ip address flush dev eth1; ip link set eth1 down")
    for node in lab[1], lab[2]:
        give_proxmox(node)
        node.start()
    lab.wait_writable([1, 2], 60)
    wait_for("the cluster's corosync.conf", lambda: lab[1].attempt("test", "-e", SHARED_CONF)[0] == 0, 30)
    for node in lab[1], lab[2]:
        node.pvecm("updatecerts")
    return lab


def with_witness(test: ClusterTest, spare: int = 1, **options: Any) -> Cluster:
    lab = proxmox_pair(test, spare, **options)
    lab[3].pvecm(*ADD)
    lab.wait_status([1, 2, 3], 60, writable=True, synced=[1, 2, 3])
    return lab


def entry_of(node: Node, name: str) -> dict[str, str]:
    """The keys of that name's section in the node's /etc/pve/corosync.conf; empty if it has none."""
    entries = [dict(re.findall(r"(\w+): (\S+)", text)) for text in re.findall(r"node {[^}]*}", node.read(SHARED_CONF))]
    return next((entry for entry in entries if entry["name"] == name), {})


def refuses(node: Node, reason: str, *words: str) -> None:
    """That command of pvecm fails, and the cluster's corosync.conf stays."""
    member = node.lab[1]
    before = member.read(SHARED_CONF)
    checks.assertIn(reason, node.pvecm(*words, status=255))
    checks.assertEqual(member.read(SHARED_CONF), before)
