"""A cluster with cfsd and its administrator, who switches nodes off and on, lowers the votes and reads saved files."""

import json

import files
from harness import wait_for

HOST_CONF = "/etc/corosync/corosync.conf"


def lab_groups(*groups):
    return [",".join(map(str, group)) for group in groups]


class AdminTest(files.FilesTest):
    def files_status(self, node):
        return json.loads(self.attempt(node, "status", "--json")[1])["files"]

    def override(self, nodes):
        self.lab.wait_members(nodes, 20, quorate=False)
        self.pvecm(nodes[0], "expected", str(len(nodes)), "-yes")
        self.wait_writable(nodes)

    def power_off(self, *nodes):
        for node in nodes:
            self.lab.end(node, "cfsd")
            self.lab.end(node, "totemd")
        for node in nodes:
            wait_for("the end of node %d" % node, lambda n=node: not self.pid(n) and not self.lab.pid(n), 5)

    def shut_down(self, node):
        self.stop(node)
        self.lab.stop(node)

    def boot(self, *nodes):
        self.lab.start(*nodes)
        for node in nodes:
            self.start(node)

    def heal(self):
        self.lab.lab("heal")
        self.lab.wait_members(self.lab.nodes(), 20)

    def saved_files(self, node):
        """The contents of the files that pvecm can restore, by their path."""
        wait_for("saved changes", lambda: self.files_status(node)["saved"], 10)
        self.pvecm(node, "conflict", "restore", "-to", "/run/saved")
        paths = self.lab.run(node, "find", "/run/saved", "-type", "f", "-printf", "%P\\n").split()
        return {path: self.lab.run(node, "cat", "/run/saved/" + path) for path in paths}

    def assert_nothing_lost(self, **contents):
        """All nodes write, have these files, and report no trouble."""
        nodes = self.lab.nodes()
        self.wait_status(nodes, 25, writable=True, synced=nodes)
        for node in nodes:
            self.assertEqual({name: self.read(node, name) for name in contents}, contents)
            self.assertEqual(self.files_status(node)["saved"], [])
        self.write(nodes[-1], "after", "x")
