#!/usr/bin/env python3
"""Administrators repair a cluster through the hosts' corosync.conf, and back a node up through config.db."""

import os
import unittest

import harness
import machines
import pmxcfs_db
from convergence_lab import converge, converged_cluster, file_of, restart_daemons, with_version
from files import STATE
from harness import wait_for
from lab import ClusterTest
from machines import CONF, SHARED_CONF

CONFIG_DB = STATE + "/config.db"
# As `sqlite3 config.db .backup`; prints the names in the copy.
BACKUP = """
import sqlite3
copy = sqlite3.connect(':memory:')
sqlite3.connect('%s').backup(copy)
assert copy.execute('PRAGMA integrity_check').fetchone() == ('ok',)
print(*[name for name, in copy.execute('SELECT name FROM tree')])
""" % CONFIG_DB
READER = """
import signal, sqlite3
database = sqlite3.connect('%s')
database.execute('BEGIN IMMEDIATE')
print(len(database.execute('SELECT * FROM tree').fetchall()), flush=True)
signal.pause()
""" % CONFIG_DB


class Repair(ClusterTest):
    transport = "udpu"

    def in_local_mode(self, node, script, signal="TERM"):
        self.lab[node].shell("cfsd -l 2>>/var/log/corosync/cfsd.log")
        self.lab.wait_writable([node])
        self.lab[node].shell(script)
        self.lab[node].stop("cfsd", by=signal)

    def stop_all(self):
        for node in self.lab:
            node.stop()

    def boot_with(self, text):
        for node in self.lab:
            node.start()
        converge(self.lab, list(self.lab.nodes()), text)

    def new_addresses(self):
        """Stops a cluster and moves its machines. Returns the file for that, which is also in /run/new."""
        lab = converged_cluster(self, 3, transport=self.transport)
        text = with_version(file_of(lab[1]), 2).replace("10.99.0.", "10.9.0.")
        self.stop_all()
        for node in lab:
            node.shell("set -- $(ip -o address show to 10.99.0.0/24); ip address del $4 dev $2;"
                       "ip address add 10.9.0.%d/24 dev $2" % node)
            node.write("/run/new", text)
        return text


class Renumbering(Repair):
    def test_on_the_other_hosts_and_in_one_tree(self):
        text = self.new_addresses()
        self.in_local_mode(2, "cp /run/new " + SHARED_CONF)
        self.assertEqual(file_of(self.lab[2]), text)
        for node in (1, 3):
            self.lab[node].write(CONF, text)
        self.boot_with(text)

    @harness.long_only
    def test_on_all_hosts_and_in_one_tree(self):
        text = self.new_addresses()
        for node in (1, 2, 3):
            self.lab[node].write(CONF, text)
        self.in_local_mode(1, "cp /run/new " + SHARED_CONF)
        self.boot_with(text)
        self.stop_all()
        self.boot_with(text)

    @harness.long_only
    def test_in_all_trees(self):
        text = self.new_addresses()
        for node in (1, 2, 3):
            self.in_local_mode(node, "cp /run/new " + SHARED_CONF)
        self.boot_with(text)

    @harness.long_only
    def test_on_all_hosts_with_a_new_name(self):
        text = self.new_addresses().replace("name: lab", "name: renamed")
        for node in (1, 2, 3):
            self.lab[node].write(CONF, text)
        self.boot_with(text)

    @harness.long_only
    def test_a_survivor_gives_itself_votes_and_loses_power(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        text = with_version(file_of(lab[1]), 2).replace("votes: 1", "votes: 3", 1)
        self.stop_all()
        lab[1].write("/run/new", text)
        self.in_local_mode(1, "cp /run/new " + SHARED_CONF, "KILL")
        lab[1].start()
        lab.wait_members([1], 30)
        # The others have a majority of the previous votes, and may have written.
        wait_for("the reason", lambda: lab[1].status().get("obstacle") == "earlier-votes", 30)
        wait_for("the command", lambda: "expected 3" in lab[1].attempt("pvecm", "explain")[1], 30)
        lab[1].pvecm("expected", "3", "-yes")
        converge(lab, [1], text)


@harness.long_only
class RenumberingOnKnet(Renumbering):
    transport = "knet"


class Separation(Repair):
    def test_only_a_removal_in_local_mode_separates(self):
        lab = converged_cluster(self, 2)
        lab[2].stop()
        self.in_local_mode(2, "rm " + SHARED_CONF)
        for _ in range(2):
            restart_daemons(lab[2])
            lab.wait_writable([2])
            self.assertEqual(file_of(lab[2], "/etc/pve/.members").count("node1"), 0)
        lab[2].run("cp", CONF, SHARED_CONF)
        restart_daemons(lab[2])
        converge(lab, [1, 2], file_of(lab[1]))

        lab[2].run("rm", SHARED_CONF)
        lab[2].stop()
        self.in_local_mode(2, "touch /etc/pve/other")
        lab[2].start()
        wait_for("both replicas", lambda: lab[2].status().get("synced") == [1, 2], 30)


class ConfigDb(ClusterTest):
    def restart(self, meanwhile="true", signal="TERM", node=1):
        self.lab[node].stop("cfsd", by=signal)
        self.lab[node].shell(meanwhile)
        self.lab[node].cfsd.start()
        self.lab.wait_writable([node])

    def wait_in_backup(self, name, node=1):
        wait_for(name + " in a backup", lambda: name in self.lab[node].attempt("python3", "-c", BACKUP)[1].split(), 60)

    def names(self, node=1):
        return self.lab[node].shell("find /etc/pve -maxdepth 1 -type f ! -name '.*' -printf '%f\\n' | sort").split()

    def wait_health(self, cause, present=True):
        wait_for(cause, lambda: (cause in self.lab[1].attempt("totemctl", "explain", "--json")[1]) == present, 60)

    def test_backup_restore_and_reset(self):
        lab = self.machines(1, networks=1)
        old = os.path.join(lab.state, "old.db")
        pmxcfs_db.write(old, [("old", b"x")])
        self.restart()
        self.restart("test ! -e {1}; cp {0} {1}".format(old, CONFIG_DB))
        lab[1].shell("echo x >/etc/pve/guest")
        self.wait_in_backup("guest")
        lab[1].shell("cmp %s %s/backup/config.db.*Z; cp %s /run/copy.db" % (old, STATE, CONFIG_DB))

        self.assertEqual(lab[1].popen("python3", "-c", READER).stdout.readline(), "3\n")
        self.restart(signal="KILL")
        lab[1].shell("echo x >/etc/pve/later")
        lab[1].stop("cfsd")
        self.wait_in_backup("later")

        self.restart("cp /run/copy.db " + CONFIG_DB)
        self.assertEqual(self.names(), ["guest", "old"])
        self.restart("rm " + CONFIG_DB)
        self.assertEqual(self.names(), [])

    @harness.long_only
    def test_a_deletion_while_cfsd_runs_is_reported_and_has_no_effect(self):
        lab = self.machines(1, networks=1)
        lab.form()
        self.wait_in_backup("corosync.conf")
        self.assertNotIn("config.db", lab[1].attempt("pvecm", "explain")[1])
        order = "was deleted while cfsd ran.*first stop cfsd, then delete config.db"
        lab[1].run("rm", CONFIG_DB)
        self.wait_health("config_db_replaced")
        self.assertRegex(" ".join(lab[1].attempt("pvecm", "explain")[1].split()), order)
        lab[1].run("rm", "-f", CONFIG_DB)
        self.restart()
        self.assertEqual(self.names(), ["corosync.conf"])
        self.assertRegex(lab[1].read("/var/log/corosync/cfsd.log"), order)
        self.restart("rm " + CONFIG_DB + "; : >/var/log/corosync/cfsd.log")
        self.wait_in_backup("corosync.conf")
        self.assertNotRegex(lab[1].read("/var/log/corosync/cfsd.log"), order)

    @harness.long_only
    def test_a_full_disk_and_a_replaced_file_are_reported(self):
        lab = self.machines(1, networks=1)
        lab[1].shell("mkdir -p {0}; mount -t tmpfs -o size=32m tmpfs {0}".format(STATE))
        lab.form()
        self.wait_in_backup("corosync.conf")  # the job's first run has left an empty file
        lab[1].shell("cp %s /run/copy.db; fallocate -l 24m %s/filler; echo x >/etc/pve/guest" % (CONFIG_DB, STATE))
        self.wait_health("config_db_stale")
        self.wait_in_backup("corosync.conf")
        lab[1].run("rm", STATE + "/filler")
        self.wait_health("config_db_stale", False)
        self.wait_in_backup("guest")
        lab[1].run("cp", "/run/copy.db", CONFIG_DB)
        self.wait_health("config_db_replaced")
        self.wait_in_backup("guest")

    @harness.long_only
    def test_a_former_member_joins_a_cluster_of_one_as_under_proxmox(self):
        lab = self.machines(2, networks=1)
        lab.form([2], "former")
        lab[2].shell("echo x >/etc/pve/former; pvecm leave -yes")
        self.wait_in_backup("former", 2)
        lab.form([1])
        lab[1].shell("echo x >/etc/pve/kept; pvecm addnode node2 -link0 10.99.0.2 -force")
        lab[2].shell("scp -p 10.99.0.1:%s 10.99.0.1:%s /etc/corosync" % (SHARED_CONF, machines.KEY))
        lab[2].totemd.start()
        self.restart("rm " + CONFIG_DB, node=2)
        self.assertEqual(self.names(2), ["corosync.conf", "kept"])
        self.wait_in_backup("kept", 2)


if __name__ == "__main__":
    unittest.main()
