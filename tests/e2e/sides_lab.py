"""Machines with a corosync.conf as Proxmox VE writes it, for stories in which at most one side may have quorum."""

import re
import time
from collections.abc import Sequence

import changes
import harness
from harness import wait_for
from machines import CONF, KEY, SHARED_CONF

NODE = """  node {
    name: node{0}
    nodeid: {0}
    quorum_votes: 1
    ring0_addr: 10.99.0.{0}
    ring1_addr: 10.99.1.{0}
  }
"""
FILE = """logging {
  debug: off
  to_syslog: yes
}

nodelist {
%s}

quorum {
%s  provider: corosync_votequorum
}

system {
  sched_rr: no
}

totem {
  cluster_name: lab
  config_version: 1
  interface {
    linknumber: 0
  }
  interface {
    linknumber: 1
  }
  ip_version: ipv4-6
  link_mode: passive
  secauth: on
  transport: knet
  version: 2
}
"""
# Longer than cfsd puts off a reload, and than the nodes take to compare their files.
WATCH_SECONDS = 10


def proxmox_file(count: int, options: Sequence[str]) -> str:
    return FILE % ("".join(NODE.replace("{0}", str(node)) for node in range(1, count + 1)),
                   "".join("  %s\n" % option for option in [*options, "files_follow_quorum: yes"]))


def listed(nodes: Sequence[int]) -> str:
    return ",".join(map(str, nodes))


class SidesTest(changes.ChangeTest):
    def install(self, count: int, *options: str, spare: int = 0) -> None:
        """`count` nodes that are still off, with these lines in the section quorum, and `spare` other machines."""
        self.lab = self.machines(count + spare, networks=2)
        self.nodes = list(range(1, count + 1))
        for node in self.nodes:
            self.lab.write(node, CONF, proxmox_file(count, options))
            self.lab.write(node, KEY, "quorate test key " * 16, "400")
            self.lab.lab("start", str(node), "quorum%d" % node, harness.client("quorum_watch"))

    def form(self, *nodes: int) -> None:
        """Starts cfsd once the ring is complete, so that the nodes have one history whatever their file allows."""
        for node in nodes:
            self.lab.start_daemons(node, ["totemd"])
        self.lab.wait_members(nodes, 60)
        for node in nodes:
            self.lab.start_daemons(node, ["cfsd"])
        self.lab.wait_writable(nodes, 60)
        wait_for("the cluster's corosync.conf", lambda: self.lab.attempt(1, "test", "-e", SHARED_CONF)[0] == 0, 30)
        self.assert_one_cluster(nodes)

    def boot(self, *nodes: int) -> None:
        for node in nodes:
            self.lab.start_daemons(node)
        for node in nodes:
            wait_for("totemd on node%d" % node, lambda: self.lab.members(node), 60)
            self.lab.shell(node, """test -d /etc/corosync/qdevice || exit 0
                mkdir -p /run/corosync-qdevice
                setsid --fork corosync-qdevice -f </dev/null >>/var/log/corosync/qdevice.log 2>&1""")

    def power_off(self, *machines: int) -> None:
        for machine in machines:
            self.lab.stop_daemons(machine, ["totemd", "cfsd", "corosync-qdevic", "corosync-qnetd"], "KILL")

    def cut(self, *sides: Sequence[int]) -> None:
        self.lab.lab("partition", *map(listed, sides))

    def events(self, node: int) -> str:
        """All that a client of votequorum has been told there."""
        return str(self.lab.log_of("quorum%d" % node))

    def wait_ring(self, nodes: Sequence[int]) -> None:
        """With quorum or without."""
        for node in nodes:
            wait_for("node%d in a ring of %s" % (node, nodes),
                     lambda: re.findall(r"members (\S+)\n", self.events(node))[-1:] == [listed(nodes)], 60)

    def write(self, node: int, name: str) -> None:
        wait_for("a write on node%d" % node,
                 lambda: self.lab.attempt(node, "sh", "-c", "echo %d >/etc/pve/%s" % (node, name))[0] == 0, 60)

    def assert_stays_without_quorum(self, nodes: Sequence[int]) -> None:
        """From the moment when they are a ring of their own."""
        self.wait_ring(nodes)
        time.sleep(WATCH_SECONDS)
        for node in nodes:
            since_others = re.split(r"members (?!%s\n)" % listed(nodes), self.events(node))[-1]
            self.assertNotIn("quorate yes", since_others, "node%d has had quorum" % node)
            self.assertNotEqual(self.lab.attempt(node, "touch", "/etc/pve/refused")[0], 0)
