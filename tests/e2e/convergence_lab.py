"""Machines whose corosync.conf is edited by hand, and the wait until all of them run with one file."""

import contextlib
import re

import machines
from changes import version_of
from harness import wait_for
from machines import CONF, KEY, SHARED_CONF

FILE = """totem {
  version: 2
  cluster_name: lab
  config_version: 1
  transport: %s
  secauth: %s
  token: 1000
}
quorum {
  provider: corosync_votequorum
}
system {
  sched_rr: no
}
nodelist {
%s}
"""
NODE = "  node {\n    name: node#\n    nodeid: #\n    quorum_votes: 1\n    ring0_addr: 10.99.0.#\n  }\n"

# Edits, as scripts for sed.
OTHER_TOKEN = "s/token: 1000/token: 1500/"
WITHOUT = "/  node {/{N;/node[%s]/{N;N;N;N;d}}"


def with_version(text, version):
    return re.sub(r"config_version: \d+", "config_version: %d" % version, text)


class Convergence(machines.MachinesTest):
    transport = "udpu"

    def start(self, count, spare=0, secauth="on"):
        """A cluster of `count` nodes, and `spare` further machines."""
        self.lab = lab = self.machines(count + spare)
        nodes = range(1, count + 1)
        text = FILE % (self.transport, secauth, "".join(NODE.replace("#", str(n)) for n in nodes))
        for node in nodes:
            lab.write(node, CONF, text)
            lab.write(node, KEY, "quorate test key " * 16, "400")
            lab.start_daemons(node, ["totemd"])
        lab.wait_members(nodes, 30)
        for node in nodes:  # as on a new cluster, totemd has started before cfsd had a database
            lab.start_daemons(node, ["cfsd"])
        self.converge(nodes, text)
        return lab

    def file(self, node, path=CONF):
        return self.lab.run(node, "cat", path, check=False)

    def wait_value(self, node, key, value):
        wait_for("%s = %s on node%d" % (key, value, node), lambda: self.lab.attempt(
            node, "totemctl", "cmap", "-g", key)[1].endswith("= %s\n" % value), 30)

    def wait_file(self, node, text, path=CONF):
        try:
            wait_for("%s on node%d" % (path, node), lambda: self.file(node, path) == text, 30)
        except AssertionError:
            self.assertEqual(self.file(node, path), text, "%s on node%d" % (path, node))

    def converge(self, nodes, text, unstored=()):
        """`nodes` form one ring, run with `text`, and each can write."""
        self.lab.wait_members(nodes, 30)
        self.lab.wait_writable(nodes)
        for node in nodes:
            self.wait_file(node, text, SHARED_CONF)
            if node not in unstored:
                self.wait_file(node, text)
            self.wait_value(node, "totem.config_version", version_of(text))
        self.lab.wait_writable(nodes)
        for node in nodes:
            self.lab.shell(node, "echo %d >/etc/pve/mark" % node)

    def edit(self, node, script, version=2):
        """The manual's way: a copy, an edit with a higher version, a rename. Returns the new text."""
        self.lab.shell(node, "cd /etc/pve; cp corosync.conf corosync.conf.new;"
                       "sed -i '%s; s/config_version:.*/config_version: %d/' corosync.conf.new;"
                       "mv corosync.conf.new corosync.conf" % (script, version))
        self.wait_value(node, "totem.config_version", version)
        return self.file(node)

    def explained(self, node, pattern):
        def explain():
            return " ".join(self.lab.attempt(node, "pvecm", "explain")[1].split("\nRecent changes")[0].split())
        try:
            wait_for(pattern, lambda: re.search(pattern, explain()), 40)
        except AssertionError:
            self.assertRegex(explain(), pattern)
        return explain()

    def edit_host(self, node, script, version=2):
        self.lab.run(node, "sed", "-i", "%s; s/config_version:.*/config_version: %d/" % (script, version), CONF)
        return self.file(node)

    def restart_ring(self, node):
        self.lab.stop_daemons(node, ["totemd"])
        self.lab.start_daemons(node, ["totemd"])

    def cut_node_3(self, majority):
        self.lab.lab("partition", ",".join(str(n) for n in self.lab.nodes() if n != 3), "3")
        self.lab.lab("pass-arp")  # a heal in two steps would add to the rings that `undisturbed` counts
        self.lab.wait_members(majority, 20)
        self.lab.wait_members([3], 20, quorate=False)
        self.lab.wait_writable(majority)

    def override(self, node):
        self.lab.pvecm(node, "expected", "1", "-yes")
        self.lab.wait_writable([node])

    def reboot(self, node):
        self.lab.stop_daemons(node)
        self.lab.start_daemons(node)

    @contextlib.contextmanager
    def undisturbed(self, new_rings):
        """Meanwhile no write of node 1 fails, and it forms at most `new_rings` rings."""
        lab = self.lab
        before = lab.rings_formed(1)
        writer = lab.background(1, "sh", "-ec", "until test -e /run/stop; do date >/etc/pve/load; sleep 0.1; done;"
                                "rm /run/stop")
        yield
        lab.run(1, "touch", "/run/stop")
        self.assertEqual(writer.wait(30), 0, writer.stdout.read())
        self.assertLessEqual(lab.rings_formed(1), before + new_rings)
