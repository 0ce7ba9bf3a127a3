"""Machines for tests of pvecm's changes: a running cluster, disks that can fill, and a quorum device."""

import os
import re
import subprocess
from collections.abc import Iterable

import harness
import machines
from harness import wait_for
from machines import CONF, KEY, SHARED_CONF, TOOLS, Machines

CERTUTIL = os.path.join(harness.BUILD, "certutil")
DISK = "/run/disk"


def config_text(count: int, transport: str, token: int) -> str:
    text = "# ours\ntotem {\n  version: 2\n  cluster_name: lab\n  config_version: 1\n  transport: %s\n" % transport
    text += "  secauth: on\n  token: %d\n" % token
    if transport != "knet":
        text += "  interface {\n    bindnetaddr: 10.99.0.1\n    ringnumber: 0\n  }\n"
    text += "}\nquorum {\n  provider: corosync_votequorum\n}\nsystem {\n  sched_rr: no\n}\nnodelist {\n"
    for node in range(1, count + 1):
        text += "  node {\n    name: node%d\n    nodeid: %d\n    ring0_addr: 10.99.0.%d\n  }\n" % ((node,) * 3)
    return text + "}\n"


def give_small_disk(lab: Machines, node: int) -> None:
    """Puts the configuration and the state of both daemons on one disk that fill_disk() can fill."""
    lab.shell(node, """mkdir %s; mount -t tmpfs -o size=48m tmpfs %s
        for path in /etc/corosync /var/lib/corosync /var/lib/pve-cluster; do
            mkdir -p $path %s$path; mount --bind %s$path $path; done""" % ((DISK,) * 4))


def fill_disk(lab: Machines, node: int) -> None:
    lab.shell(node, "! cat /dev/zero >>%s/filler" % DISK)


def free_disk(lab: Machines, node: int) -> None:
    lab.run(node, "rm", "-f", DISK + "/filler")


def install_device_programs(lab: Machines) -> None:
    subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), CERTUTIL, "certutil"], check=True)
    for machine in lab.nodes():
        lab.shell(machine, """for program in %s/usr/*bin/corosync-q[dn]* %s/usr/bin/{certutil,pk12util}; do
            printf '#!/bin/sh\\nLD_LIBRARY_PATH=%s/libs exec %%s "$@"\\n' $program >%s/${program##*/}
            chmod +x %s/${program##*/}; done""" % (harness.PEER, CERTUTIL, harness.PEER, TOOLS, TOOLS))
        # Encrypting the exported certificate, with an empty password, would take 3 s of processor time on each node.
        lab.run(machine, "sed", "-i", '2s/^/case " $* " in *" -o "*) set -- "$@" -C NONE;; esac; /',
                TOOLS + "/pk12util")


def start_arbiter(lab: Machines, machine: int) -> None:
    """corosync-qnetd, with a certificate authority."""
    lab.shell(machine, """mkdir -p /etc/corosync/qnetd /run/corosync-qnetd
        test -e /etc/corosync/qnetd/nssdb || corosync-qnetd-certutil -i
        corosync-qnetd </dev/null >/dev/null 2>&1; until corosync-qnetd-tool -s; do sleep 0.1; done""")


def version_of(text: str) -> int:
    found = re.search(r"config_version: (\d+)", text)
    return int(found.group(1)) if found else 0


def killed_at(lab: Machines, node: int, calls: str, count: int, *words: str) -> bool:
    """Runs pvecm until its `count`th system call of a kind. False if it succeeds before that."""
    status, out, err = lab.attempt(node, "strace", "-o", "/dev/null", "-e", "trace=" + calls, "-e",
                                   "inject=%s:signal=KILL:when=%d" % (calls, count), "pvecm", *words)
    if status not in (0, -9, 137):
        raise AssertionError("pvecm %s: exit %d\n%s%s" % (" ".join(words), status, out, err))
    return status != 0


class ChangeTest(machines.MachinesTest):
    def start(self, count: int, networks: int = 1, spare: int = 0, token: int = 3000,
              transport: str = "udpu", quorum: str = "") -> Machines:
        """A sealed cluster of `count` nodes on network 0, and `spare` further machines."""
        self.lab = lab = self.machines(count + spare, networks)
        self.nodes = list(range(1, count + 1))
        for node in lab.nodes():
            give_small_disk(lab, node)
        for node in self.nodes:
            lab.write(node, CONF, config_text(count, transport, token).replace("quorum {\n", "quorum {\n" + quorum))
            lab.write(node, KEY, "quorate test key " * 16, "400")
            lab.start_daemons(node)
        lab.wait_writable(self.nodes)
        wait_for("the cluster's corosync.conf", lambda: lab.attempt(1, "test", "-e", SHARED_CONF)[0] == 0, 10)
        return lab

    def refused(self, node: int, *words: str) -> str:
        status, out, err = self.lab.attempt(node, "pvecm", *words)
        self.assertEqual(status, 255, out + err)
        return out + err

    def assert_one_cluster(self, nodes: Iterable[int]) -> None:
        """Exactly `nodes` are members, each can write, and each has stored the cluster's corosync.conf."""
        nodes = list(nodes)
        lab = self.lab
        lab.wait_members(nodes, 60)
        lab.wait_writable(nodes, 90)
        for node in nodes:
            lab.shell(node, "echo %d >/etc/pve/mark" % node)
            wait_for("the cluster's corosync.conf on node%d" % node,
                     lambda: lab.attempt(node, "cmp", CONF, SHARED_CONF)[0] == 0, 30)
