"""A cluster with cfsd and its administrator, who shuts nodes down, lowers the votes and reads saved files."""

import json

from harness import checks, wait_for

HOST_CONF = "/etc/corosync/corosync.conf"


def files_report(node):
    return json.loads(node.pvecm("status", "--json", check=False))["files"]


def override(lab, nodes):
    lab.wait_members(nodes, 20, quorate=False)
    lab[nodes[0]].pvecm("expected", str(len(nodes)), "-yes")
    lab.wait_writable(nodes, 20)


def shut_down(node):
    node.cfsd.stop()
    node.totemd.stop()


def reunite(lab):
    lab.heal()
    lab.wait_members(lab, 20)


def saved_files(node):
    """The contents of the files that pvecm can restore, by their path."""
    wait_for("saved changes", lambda: files_report(node)["saved"], 10)
    node.pvecm("conflict", "restore", "-to", "/run/saved")
    paths = node.run("find", "/run/saved", "-type", "f", "-printf", "%P\\n").split()
    return {path: node.read("/run/saved/" + path) for path in paths}


def assert_nothing_lost(lab, **contents):
    """All nodes write, have these files, and report no trouble."""
    nodes = lab.nodes()
    lab.wait_status(nodes, 25, writable=True, synced=nodes)
    for node in nodes:
        checks.assertEqual({name: node.read(name) for name in contents}, contents)
        checks.assertEqual(files_report(node)["saved"], [])
    lab[nodes[-1]].write("after", "x")
