"""Copies of corosync.conf that differ, or are not in use."""

import harness
from harness import checks
from health_lab import expect_finding, explanation, systemctl, until
from health_rows.steps import isolate, kill_daemons, start_units, write_alone
from health_rows.table import MISTAKE, row
from machines import CONF


def edit(lab, node, script, version=2):
    lab[node].shell("cd /etc/pve; sed '%s; s/config_version:.*/config_version: %d/' corosync.conf >new;"
                    "mv new corosync.conf" % (script, version))


@row({3: "stale_config", 1: "stale_config"}, edit="s/secauth: on/secauth: off/", daemons=("totemd",))
def an_older_file_that_cannot_be_fetched(lab):
    systemctl(lab[3], "stop", "totemd")
    for node in 1, 2:
        lab[node].run("sed", "-i", "s/config_version: 1/config_version: 2/", CONF)
    lab[1].succeed("corosync-cfgtool", "-R")
    systemctl(lab[3], "start", "totemd")


@row({3: "removed!", 1: "removed"}, healthy=[1, 2])
def removed_while_off(lab):
    kill_daemons(lab, 3)
    lab.wait_members([1, 2], 20)
    lab[1].pvecm("delnode", "node3")
    start_units(lab, 3)
    expect_finding(lab[3], "removed")
    checks.assertNotIn("expected", explanation(lab[3]))
    checks.assertIn("Leaving discards the membership of node3", explanation(lab[3]))


@row({3: "removed!"}, healthy=[1, 2])
def removed_while_running(lab):
    lab[1].pvecm("delnode", "node3")


@row({3: "removed!", 1: "removed"}, healthy=[1, 2])
def removed_with_a_quorum_of_its_own(lab):
    isolate(lab, 3)
    lab[3].pvecm("expected", "1", "-yes")
    lab.wait_members([1, 2], 20)
    lab[1].pvecm("delnode", "node3")
    lab.heal()
    expect_finding(lab[3], "removed")
    checks.assertEqual(lab[3].attempt("pvecm", "wait-quorum", "-timeout", "0")[0], 2)


@row({3: "rival_config", 1: "rival_config", 2: "rival_config"}, healthy=[], edit="s/secauth: on/secauth: off/")
def nodes_edited_apart(lab):
    """On an encrypted ring, the difference would end by itself."""
    isolate(lab, 3)
    write_alone(lab, 3)
    lab[3].pvecm("delnode", "node1", "-yes")
    harness.wait_text("node3's version", lambda: lab[3].succeed("totemctl", "cmap", "totem.config_version"), "= 2")
    systemctl(lab[3], "restart", "totemd")  # which ends its override
    lab.heal()
    until(lab[3], "the command", lambda: "To keep the file of node2, run on node3" in explanation(lab[3]))
    for node in lab.listed:
        checks.assertNotRegex(explanation(node) + node.attempt("pvecm", "status")[1], "Nothing is heard|pvecm expected")


@row({3: "config_not_in_use/rejected", 1: "config_not_in_use/rejected"})
def an_invalid_edit(lab):
    edit(lab, 1, "s/10.99.0.2/10.99.0.1/")


@row({3: "config_not_in_use/refused", 1: "config_not_in_use/refused"}, networks=2, edit="/ring1_addr/d")
def an_edit_that_cannot_be_loaded(lab):
    edit(lab, 1, "s/10.99.0./10.99.1./")


@row({1: "config_not_in_use/refused-again"}, remedy=False, networks=2, edit="/ring1_addr/d")
def two_edits_that_cannot_be_loaded(lab):
    lab[1].run("cp", CONF, "/run/old")  # these disks are too small for a history
    for version in 2, 3:
        edit(lab, 1, "s/10.99.0./10.99.1./; s/token: 1000/%s/" % MISTAKE, version)
        until(lab[1], "the file", lambda: "config_version: %d" % version in lab[1].read(CONF))
    return lambda: lab[1].succeed("pvecm", "config", "apply", "/run/old", "-force")


@row({3: "config_not_in_use/older", 1: "config_not_in_use/older"}, edit="s/config_version: 1/config_version: 5/")
def a_template_replaces_the_clusters_file(lab):
    edit(lab, 1, "s/token: 1000/%s/" % MISTAKE, 1)


@row({3: "config_not_in_use/edited"}, edit="s/config_version: 1/config_version: 5/")
def an_old_file_is_put_back_on_the_host(lab):
    lab[3].shell("sed 's/token: 1000/%s/; s/config_version: 5/config_version: 1/' %s >/run/old;"
                 "touch -d yesterday /run/old; cp -p /run/old %s" % (MISTAKE, CONF, CONF))


@row({3: "config_not_in_use/edited"})
def the_cluster_is_renamed_on_one_host(lab):
    lab[3].run("sed", "-i", "s/token: 1000/%s/; s/cluster_name: .*/cluster_name: typo/" % MISTAKE, CONF)


@row({3: "config_not_in_use/edited"})
def the_hosts_file_edited_by_hand(lab):
    lab[3].run("sed", "-i", "s/token: 1000/token: 1100/", CONF)


@row({3: "config_not_in_use/edited"}, edit="s/udpu/knet/")
def restarted_with_a_typo(lab):
    """The remedy must not spread it, or the cluster would not become healthy."""
    lab[3].run("sed", "-i", "s/10.99.0.2/10.99.0.22/; s/config_version: 1/config_version: 2/", CONF)
    systemctl(lab[3], "restart", "totemd")
    checks.assertIn("cp /etc/pve/corosync.conf", expect_finding(lab[3], "config_not_in_use/edited")["advice"])
    checks.assertNotIn("older totemd", explanation(lab[3]))
    for node in 1, 3:
        step, = expect_finding(lab[node], "rival_config/members")["remedy"]["steps"]
        checks.assertEqual((step["host"], step["command"].split()[:2]), ("node3", ["cp", "/etc/pve/corosync.conf"]))


@row({3: "config_not_in_use/damaged"})
def the_hosts_file_damaged(lab):
    lab[3].shell("echo 'garbage {' >>" + CONF)


@row({3: "config_not_in_use/not-reloaded", 1: "config_not_in_use/not-reloaded"}, daemons=("totemd",))
def edited_and_not_reloaded(lab):
    for node in lab.listed:
        node.run("sed", "-i", "s/config_version: 1/config_version: 2/", CONF)


@row({3: "stale_lock", 1: "stale_lock"}, remedy=False)
def a_lock_is_left(lab):
    lab[2].run("mkdir", "-p", "/etc/pve/priv/lock/nodelist")
    return lambda: lab[2].run("rmdir", "/etc/pve/priv/lock/nodelist")
