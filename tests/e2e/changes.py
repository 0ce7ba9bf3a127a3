"""Machines for tests of pvecm's changes: a running cluster, disks that can fill, and a quorum device."""

import os
import re
import subprocess
from collections.abc import Iterable

import harness
from corosync_conf import BY_HAND, Conf, section
from harness import checks, wait_for
from lab import Cluster, ClusterTest
from machines import CONF, SHARED_CONF, TOOLS
from node import Node

CERTUTIL = os.path.join(harness.BUILD, "certutil")
DISK = "/run/disk"


def by_hand(transport: str, token: int, quorum: str = "") -> Conf:
    interface = "" if transport == "knet" else section("interface", "bindnetaddr: 10.99.0.1", "ringnumber: 0")
    return Conf(transport, networks=1, token=token, totem=interface, quorum=quorum, config_version=1,
                log_to="", order=BY_HAND, comment="# ours\n")


def config_text(count: int, transport: str, token: int, quorum: str = "") -> str:
    return by_hand(transport, token, quorum).text(range(1, count + 1))


def give_small_disk(node: Node) -> None:
    """Puts the configuration and the state of both daemons on one disk that fill_disk() can fill."""
    node.shell("""mkdir %s; mount -t tmpfs -o size=48m tmpfs %s
        for path in /etc/corosync /var/lib/corosync /var/lib/pve-cluster; do
            mkdir -p $path %s$path; mount --bind %s$path $path; done""" % ((DISK,) * 4))


def fill_disk(node: Node) -> None:
    node.shell("! cat /dev/zero >>%s/filler" % DISK)


def free_disk(node: Node) -> None:
    node.run("rm", "-f", DISK + "/filler")


def install_device_programs(lab: Cluster) -> None:
    subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), CERTUTIL, "certutil"], check=True)
    for machine in lab:
        machine.shell("""for program in %s/usr/*bin/corosync-q[dn]* %s/usr/bin/{certutil,pk12util}; do
            printf '#!/bin/sh\\nLD_LIBRARY_PATH=%s/libs exec %%s "$@"\\n' $program >%s/${program##*/}
            chmod +x %s/${program##*/}; done""" % (harness.PEER, CERTUTIL, harness.PEER, TOOLS, TOOLS))
        # Encrypting the exported certificate, with an empty password, would take 3 s of processor time on each node.
        machine.run("sed", "-i", '2s/^/case " $* " in *" -o "*) set -- "$@" -C NONE;; esac; /', TOOLS + "/pk12util")


def start_arbiter(machine: Node) -> None:
    """corosync-qnetd, with a certificate authority."""
    machine.shell("""mkdir -p /etc/corosync/qnetd /run/corosync-qnetd
        test -e /etc/corosync/qnetd/nssdb || corosync-qnetd-certutil -i
        corosync-qnetd </dev/null >/dev/null 2>&1; until corosync-qnetd-tool -s; do sleep 0.1; done""")


def version_of(text: str) -> int:
    found = re.search(r"config_version: (\d+)", text)
    return int(found.group(1)) if found else 0


def killed_at(node: Node, calls: str, count: int, *words: str) -> bool:
    """Runs pvecm until its `count`th system call of a kind. False if it succeeds before that."""
    status, out, err = node.attempt("strace", "-o", "/dev/null", "-e", "trace=" + calls, "-e",
                                    "inject=%s:signal=KILL:when=%d" % (calls, count), "pvecm", *words)
    if status not in (0, -9, 137):
        raise AssertionError("pvecm %s: exit %d\n%s%s" % (" ".join(words), status, out, err))
    return status != 0


def sealed_cluster(test: ClusterTest, count: int, networks: int = 1, spare: int = 0, token: int = 3000,
                   transport: str = "udpu", quorum: str = "") -> Cluster:
    """A sealed cluster of `count` nodes on network 0, and `spare` further machines."""
    lab = test.machines(count, spare=spare, networks=networks)
    for node in lab:
        give_small_disk(node)
    for node in lab.listed:
        node.configure(config_text(count, transport, token, quorum))
        node.start()
    lab.wait_writable(lab.listed)
    lab.wait_shared_conf()
    return lab


def refused(node: Node, *words: str) -> str:
    status, out, err = node.attempt("pvecm", *words)
    checks.assertEqual(status, 255, out + err)
    return out + err


def assert_one_cluster(lab: Cluster, nodes: Iterable[int]) -> None:
    """Exactly `nodes` are members, each can write, and each has stored the cluster's corosync.conf."""
    nodes = list(nodes)
    lab.wait_members(nodes, 60)
    lab.wait_writable(nodes, 90)
    for node in nodes:
        lab[node].shell("echo %d >/etc/pve/mark" % node)
        wait_for("the cluster's corosync.conf on node%d"
                 % node, lambda: lab[node].attempt("cmp", CONF, SHARED_CONF)[0] == 0, 30)
