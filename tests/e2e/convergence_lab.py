"""Machines whose corosync.conf is edited by hand, and the wait until all of them run with one file."""

import contextlib
import re

from changes import version_of
from corosync_conf import BY_HAND, Conf
from harness import checks, wait_for
from machines import CONF, SHARED_CONF

FILE = Conf("udpu", networks=1, token=1000, config_version=1, votes=1, log_to="", order=BY_HAND)

# Edits, as scripts for sed.
OTHER_TOKEN = "s/token: 1000/token: 1500/"
WITHOUT = "/  node {/{N;/node[%s]/{N;N;N;N;d}}"


def with_version(text, version):
    return re.sub(r"config_version: \d+", "config_version: %d" % version, text)


def converged_cluster(test, count, spare=0, secauth="on", transport="udpu"):
    """A cluster of `count` nodes, and `spare` further machines."""
    lab = test.configured(count, FILE, ssh=True, spare=spare, transport=transport, secauth=secauth)
    lab.start_ring()
    lab.wait_members(lab.listed, 30)
    for node in lab.listed:  # as on a new cluster, totemd has started before cfsd had a database
        node.cfsd.start()
    converge(lab, lab.listed, lab.conf())
    return lab


def file_of(node, path=CONF):
    return node.read(path, check=False)


def wait_value(node, key, value, seconds=30):
    wait_for("%s = %s on node%d" % (key, value, node), lambda: node.attempt("totemctl", "cmap", "-g", key)[1].endswith(
        "= %s\n" % value), seconds)


def wait_file(node, text, path=CONF):
    try:
        wait_for("%s on node%d" % (path, node), lambda: file_of(node, path) == text, 30)
    except AssertionError:
        checks.assertEqual(file_of(node, path), text, "%s on node%d" % (path, node))


def converge(lab, nodes, text, unstored=()):
    """`nodes` form one ring, run with `text`, and each can write."""
    lab.wait_members(nodes, 30)
    lab.wait_writable(nodes)
    for node in nodes:
        wait_file(lab[node], text, SHARED_CONF)
        if node not in unstored:
            wait_file(lab[node], text)
        wait_value(lab[node], "totem.config_version", version_of(text))
    lab.wait_writable(nodes)
    for node in nodes:
        lab[node].shell("echo %d >/etc/pve/mark" % node)


def edit_shared(node, script, version=2):
    """The manual's way: a copy, an edit with a higher version, a rename. Returns the new text."""
    node.shell("cd /etc/pve; cp corosync.conf corosync.conf.new;"
               "sed -i '%s; s/config_version:.*/config_version: %d/' corosync.conf.new;"
               "mv corosync.conf.new corosync.conf" % (script, version))
    wait_value(node, "totem.config_version", version)
    return file_of(node)


def explained(node, pattern):
    def explain():
        return " ".join(node.attempt("pvecm", "explain")[1].split("\nRecent changes")[0].split())
    try:
        wait_for(pattern, lambda: re.search(pattern, explain()), 40)
    except AssertionError:
        checks.assertRegex(explain(), pattern)
    return explain()


def edit_host(node, script, version=2):
    node.run("sed", "-i", "%s; s/config_version:.*/config_version: %d/" % (script, version), CONF)
    return file_of(node)


def restart_ring(node):
    node.stop("totemd")
    node.totemd.start()


def cut_node_3(lab, majority):
    lab.partition([n for n in lab if n != 3], [3])
    lab.lab("pass-arp")  # a heal in two steps would add to the rings that `undisturbed` counts
    lab.wait_members(majority, 20)
    lab.wait_members([3], 20, quorate=False)
    lab.wait_writable(majority)


def override_on(node):
    node.pvecm("expected", "1", "-yes")
    node.lab.wait_writable([node])


def restart_daemons(node):
    node.stop()
    node.start()


@contextlib.contextmanager
def undisturbed(lab, new_rings):
    """Meanwhile no write of node 1 fails, and it forms at most `new_rings` rings."""
    before = lab[1].rings_formed()
    writer = lab[1].popen("sh", "-ec", "until test -e /run/stop; do date >/etc/pve/load; sleep 0.1; done;"
                          "rm /run/stop")
    yield
    lab[1].run("touch", "/run/stop")
    checks.assertEqual(writer.wait(30), 0, writer.stdout.read())
    checks.assertLessEqual(lab[1].rings_formed(), before + new_rings)
