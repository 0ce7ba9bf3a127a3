"""Copies of corosync.conf that differ, or are not in use."""

import harness
from health_rows.steps import boot, isolate, power_off, write_alone
from health_rows.table import MISTAKE, row
from machines import CONF


def edit(t, node, script, version=2):
    t.lab.shell(node, "cd /etc/pve; sed '%s; s/config_version:.*/config_version: %d/' corosync.conf >new;"
                "mv new corosync.conf" % (script, version))


@row({3: "stale_config", 1: "stale_config"}, edit="s/secauth: on/secauth: off/", daemons=("totemd",))
def an_older_file_that_cannot_be_fetched(t):
    t.systemctl(3, "stop", "totemd")
    for node in 1, 2:
        t.lab.run(node, "sed", "-i", "s/config_version: 1/config_version: 2/", CONF)
    t.lab.succeed(1, "corosync-cfgtool", "-R")
    t.systemctl(3, "start", "totemd")


@row({3: "removed!", 1: "removed"}, healthy=[1, 2])
def removed_while_off(t):
    power_off(t, 3)
    t.lab.wait_members([1, 2], 20)
    t.lab.pvecm(1, "delnode", "node3")
    boot(t, 3)
    t.expect(3, "removed")
    t.assertNotIn("expected", t.text(3))
    t.assertIn("Leaving discards the membership of node3", t.text(3))


@row({3: "removed!"}, healthy=[1, 2])
def removed_while_running(t):
    t.lab.pvecm(1, "delnode", "node3")


@row({3: "removed!", 1: "removed"}, healthy=[1, 2])
def removed_with_a_quorum_of_its_own(t):
    isolate(t, 3)
    t.lab.pvecm(3, "expected", "1", "-yes")
    t.lab.wait_members([1, 2], 20)
    t.lab.pvecm(1, "delnode", "node3")
    t.lab.lab("heal")
    t.expect(3, "removed")
    t.assertEqual(t.lab.attempt(3, "pvecm", "wait-quorum", "-timeout", "0")[0], 2)


@row({3: "rival_config", 1: "rival_config", 2: "rival_config"}, healthy=[], edit="s/secauth: on/secauth: off/")
def nodes_edited_apart(t):
    """On an encrypted ring, the difference would end by itself."""
    isolate(t, 3)
    write_alone(t, 3)
    t.lab.pvecm(3, "delnode", "node1", "-yes")
    harness.wait_text("node3's version", lambda: t.lab.succeed(3, "totemctl", "cmap", "totem.config_version"), "= 2")
    t.systemctl(3, "restart", "totemd")  # which ends its override
    t.lab.lab("heal")
    t.until("the command", 3, lambda: "To keep the file of node2, run on node3" in t.text(3))
    for node in t.nodes:
        t.assertNotRegex(t.text(node) + t.lab.attempt(node, "pvecm", "status")[1], "Nothing is heard|pvecm expected")


@row({3: "config_not_in_use/rejected", 1: "config_not_in_use/rejected"})
def an_invalid_edit(t):
    edit(t, 1, "s/10.99.0.2/10.99.0.1/")


@row({3: "config_not_in_use/refused", 1: "config_not_in_use/refused"}, networks=2, edit="/ring1_addr/d")
def an_edit_that_cannot_be_loaded(t):
    edit(t, 1, "s/10.99.0./10.99.1./")


@row({1: "config_not_in_use/refused-again"}, remedy=False, networks=2, edit="/ring1_addr/d")
def two_edits_that_cannot_be_loaded(t):
    t.lab.run(1, "cp", CONF, "/run/old")  # these disks are too small for a history
    for version in 2, 3:
        edit(t, 1, "s/10.99.0./10.99.1./; s/token: 1000/%s/" % MISTAKE, version)
        t.until("the file", 1, lambda: "config_version: %d" % version in t.lab.run(1, "cat", CONF))
    return lambda: t.lab.pvecm(1, "config", "apply", "/run/old", "-force")


@row({3: "config_not_in_use/older", 1: "config_not_in_use/older"}, edit="s/config_version: 1/config_version: 5/")
def a_template_replaces_the_clusters_file(t):
    edit(t, 1, "s/token: 1000/%s/" % MISTAKE, 1)


@row({3: "config_not_in_use/edited"}, edit="s/config_version: 1/config_version: 5/")
def an_old_file_is_put_back_on_the_host(t):
    t.lab.shell(3, "sed 's/token: 1000/%s/; s/config_version: 5/config_version: 1/' %s >/run/old;"
                "touch -d yesterday /run/old; cp -p /run/old %s" % (MISTAKE, CONF, CONF))


@row({3: "config_not_in_use/edited"})
def the_cluster_is_renamed_on_one_host(t):
    t.lab.run(3, "sed", "-i", "s/token: 1000/%s/; s/cluster_name: .*/cluster_name: typo/" % MISTAKE, CONF)


@row({3: "config_not_in_use/edited"})
def the_hosts_file_edited_by_hand(t):
    t.lab.run(3, "sed", "-i", "s/token: 1000/token: 1100/", CONF)


@row({3: "config_not_in_use/edited"}, edit="s/udpu/knet/")
def restarted_with_a_typo(t):
    """The remedy must not spread it, or the cluster would not become healthy."""
    t.lab.run(3, "sed", "-i", "s/10.99.0.2/10.99.0.22/; s/config_version: 1/config_version: 2/", CONF)
    t.systemctl(3, "restart", "totemd")
    t.assertIn("cp /etc/pve/corosync.conf", t.expect(3, "config_not_in_use/edited")["advice"])
    t.assertNotIn("older totemd", t.text(3))
    for node in 1, 3:
        step, = t.expect(node, "rival_config/members")["remedy"]["steps"]
        t.assertEqual((step["host"], step["command"].split()[:2]), ("node3", ["cp", "/etc/pve/corosync.conf"]))


@row({3: "config_not_in_use/damaged"})
def the_hosts_file_damaged(t):
    t.lab.shell(3, "echo 'garbage {' >>" + CONF)


@row({3: "config_not_in_use/not-reloaded", 1: "config_not_in_use/not-reloaded"}, daemons=("totemd",))
def edited_and_not_reloaded(t):
    for node in t.nodes:
        t.lab.run(node, "sed", "-i", "s/config_version: 1/config_version: 2/", CONF)


@row({3: "stale_lock", 1: "stale_lock"}, remedy=False)
def a_lock_is_left(t):
    t.lab.run(2, "mkdir", "-p", "/etc/pve/priv/lock/nodelist")
    return lambda: t.lab.run(2, "rmdir", "/etc/pve/priv/lock/nodelist")
