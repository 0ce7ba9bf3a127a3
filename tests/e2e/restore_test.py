#!/usr/bin/env python3
"""pvecm restore saves the present files before it replaces or removes any. It opens no closed file, and refuses
while HA runs."""

import json
import re
import unittest

import files
import harness
from corosync_conf import UDPU
from harness import BIN
from lab import ClusterTest

BACKUPS = files.STATE + "/backup"
KEY = "priv/storage/pbs.enc"
CONTENTS = "find . -type f ! -path './.*' -printf '%p %m ' -exec cat {} ';' | sort"


class Restore(ClusterTest):
    def setUp(self):
        super().setUp()
        lab = self.cluster(1, UDPU)
        lab[1].in_mount("mkdir -p priv/storage; echo yesterday | tee user.cfg 'a note'")
        lab[1].pvecm("backup", "/run/old.db")

    def copies(self):
        return self.lab[1].run("sh", "-ec", "ls -d %s/before-restore-*/config.db 2>/dev/null || true" % BACKUPS).split()

    def undo(self, said):
        command = re.search(r"(?m)^To undo this restore: (pvecm .*)", said)[1]
        self.lab[1].shell("%s/%s -yes" % (BIN, command))

    def replace_a_file(self, text, backup="/run/old.db"):
        """Returns the copy, which has this text."""
        self.lab[1].write("user.cfg", text)
        printed = self.lab[1].run("sh", "-ec", "%s/pvecm restore %s -yes -json 2>/dev/null" % (BIN, backup))
        return json.loads(printed)["undo_file"]

    def test_the_printed_command_brings_a_new_key_back(self):
        self.lab[1].in_mount("echo today | tee %s user.cfg 'a note'; chmod 600 user.cfg" % KEY)
        today = self.lab[1].in_mount(CONTENTS)
        self.assertNotIn("undo", self.lab[1].pvecm("restore", "/run/old.db", "-dry-run", "-json"))
        self.lab[1].pvecm("restore", "/run/old.db", "-to", "/run/extracted")
        self.lab[1].pvecm("restore", "/run/old.db", typed="no\n", status=255)
        self.assertEqual(self.copies(), [])

        said = self.lab[1].run("sh", "-ec", "umask 0; %s/pvecm restore /run/old.db -yes 2>&1" % BIN)
        self.assertEqual(self.lab[1].listing("priv/storage"), [])
        self.assertEqual(self.lab[1].run("sh", "-ec", "find %s -printf '%%m %%u\n'" % BACKUPS),
                         "700 root\n700 root\n600 root\n")
        self.undo(said)
        self.assertEqual(self.lab[1].in_mount(CONTENTS), today)

        # The undo of named files leaves all others alone, also if one of the names was missing.
        self.lab[1].in_mount("rm user.cfg")
        said = self.lab[1].pvecm("restore", "/run/old.db", "a note", "user.cfg", "-yes")
        self.lab[1].write(KEY, "later")
        self.undo(said)
        self.assertEqual([self.lab[1].read("a note"), self.lab[1].read(KEY)], ["today\n", "later"])

        before = self.copies()
        self.lab[1].in_mount("chmod 640 user.cfg; rm user.cfg")
        self.assertEqual(self.lab[1].pvecm("restore", "/run/old.db", "user.cfg"), "restored: /etc/pve/user.cfg\n")
        self.assertEqual(self.copies(), before)

    def test_the_newest_five_stay_and_the_one_that_is_restored(self):
        kept = BACKUPS + "/before-restore-1-mine/config.db"
        self.lab[1].shell("install -D /run/old.db {0}; touch -d 2001-01-01 {0}".format(kept))
        made = [self.replace_a_file(str(number)) for number in range(6)]
        self.assertCountEqual(self.copies(), [kept, *made[1:]])

        self.lab[1].shell("ln -s %s /run/link.db" % made[1])
        made.append(self.replace_a_file("6", "/run/link.db"))
        self.assertEqual(self.lab[1].read("user.cfg"), "1")
        self.assertCountEqual(self.copies(), [kept, *made[1:]])

        # As after the clock was set back.
        for days, copy in enumerate(made[1:], 1):
            self.lab[1].shell("touch -d '%d days' %s" % (days, copy))
        made.append(self.replace_a_file("7"))
        self.assertCountEqual(self.copies(), [kept, *made[3:]])
        self.assertEqual(len(self.lab[1].run("sh", "-ec", "ls " + BACKUPS).split()), 6)

    def test_nothing_changes_if_the_copy_cannot_be_saved(self):
        self.lab[1].shell("mkdir -p {0}; mount -t tmpfs -o size=256k small {0}".format(BACKUPS))
        for number in range(5):
            self.replace_a_file(str(number))
        self.lab[1].write(KEY, "today")
        self.lab[1].shell("cat /dev/zero >%s/full || true" % BACKUPS)
        before = self.lab[1].in_mount(CONTENTS), self.lab[1].run("sh", "-ec", "find " + BACKUPS)
        self.assertRegex(self.lab[1].pvecm("restore", "/run/old.db", "-yes", "-json", status=255),
                         r"^nothing was restored, because the present files cannot be saved: %s.* full.*\n$" % BACKUPS)
        self.assertEqual((self.lab[1].in_mount(CONTENTS), self.lab[1].run("sh", "-ec", "find " + BACKUPS)), before)

    def readable(self):
        """What www-data can read."""
        return set(self.lab[1].run("setpriv", "--reuid=33", "--regid=33", "--clear-groups", "sh",
                                   "-c", "cd /etc/pve; grep -rls . *", check=False).splitlines()) - {"corosync.conf"}

    def test_what_chmod_has_closed_stays_closed(self):
        self.lab[1].in_mount("mkdir d; echo old | tee same edited removed d/old")
        self.lab[1].pvecm("backup", "/run/open.db")
        old = {name: re.search(r"\S+@\d+", self.lab[1].pvecm("log", name))[0] for name in ("same", "edited", "removed")}
        still_open = {"user.cfg", "a note"}
        self.lab[1].in_mount("sleep 2; chmod 700 same edited removed d; echo secret >d/new")
        self.assertIn("revert opens no file", self.lab[1].pvecm("revert", "same", status=1))
        for commands in ([["restore", "/run/open.db", "-yes", "-keep-new"]], [["restore", "/run/open.db", "-yes"]],
                         [["revert", version] for version in old.values()]):
            self.lab[1].in_mount("echo new >edited; rm removed")
            said = "".join(self.lab[1].pvecm(*words) for words in commands)
            self.assertEqual((self.readable(), self.lab[1].in_mount("cat edited removed")), (still_open, "old\nold\n"))
            self.assertRegex(said, r"(?s)stays closed.*/etc/pve/edited.*/etc/pve/removed")
        said = self.lab[1].pvecm("restore", "/run/open.db")
        self.assertIn("nothing to restore", said)
        self.lab[1].run("sh", "-ec", re.search("chmod g.*", said)[0])
        self.assertEqual(self.readable(), {*still_open, "same", "edited", "removed", "d/old"})

    def test_a_file_that_was_closed_under_another_name_comes_back_closed(self):
        self.lab[1].in_mount("echo old >first")
        self.lab[1].pvecm("backup", "/run/open.db")
        self.lab[1].in_mount("mv first second; chmod 600 second; rm second")
        self.lab[1].pvecm("restore", "/run/open.db", "-yes")
        self.assertEqual((self.lab[1].read("first"), "first" in self.readable()), ("old\n", False))

    def test_revert_keeps_a_file_closed_that_was_closed_under_another_name(self):
        self.lab[1].in_mount("echo old >first")
        self.lab[1].in_mount("sleep 2; mv first second; chmod 600 second; rm second")
        self.assertRegex(self.lab[1].pvecm("revert", "first"), r"stays closed.*/etc/pve/first\n")
        self.assertEqual((self.lab[1].read("first"), "first" in self.readable()), ("old\n", False))

    def test_a_closed_directory_that_was_removed_or_renamed_comes_back_closed(self):
        self.lab[1].in_mount("mkdir gone renamed sdn; echo old | tee gone/a renamed/a sdn/a")
        self.lab[1].pvecm("backup", "/run/open.db")
        self.lab[1].in_mount("chmod 700 gone renamed; rm -r gone sdn; mv renamed other")
        said = self.lab[1].pvecm("restore", "/run/open.db", "-yes")
        self.assertEqual(self.readable(), {"user.cfg", "a note", "sdn/a"})
        self.lab[1].shell(re.search("closed to all but root.*: (chmod .*)", said)[1])
        self.assertEqual(self.readable(), {"user.cfg", "a note", "sdn/a", "gone/a"})
        self.lab[1].shell(re.search("stays closed.*: (chmod .*)", said)[1])
        self.assertIn("renamed/a", self.readable())

    def test_a_file_that_revert_moves_out_of_a_closed_directory_stays_closed(self):
        self.lab[1].in_mount(
            "mkdir -p closed/inner open; echo x | tee a b; mv a closed/inner; mv b open; chmod 700 closed")
        self.assertRegex(self.lab[1].pvecm("revert", "a"), r"stays closed.*/etc/pve/a\n")
        self.assertNotIn("closed", self.lab[1].pvecm("revert", "b"))
        self.assertEqual((self.lab[1].read("a"), self.readable()), ("x\n", {"user.cfg", "a note", "b"}))

    def test_a_file_that_was_moved_into_a_closed_directory_comes_back_closed(self):
        self.lab[1].in_mount("mkdir closed open; echo old | tee a b")
        self.lab[1].pvecm("backup", "/run/open.db")
        self.lab[1].in_mount("chmod 700 closed; mv a closed; mv b open; echo new >closed/a")
        for words in ["revert", "a"], ["restore", "/run/open.db", "-yes"]:
            self.lab[1].in_mount("rm -f a")
            self.lab[1].pvecm(*words)
            self.assertEqual((self.lab[1].read("a"), "a" in self.readable()), ("old\n", False), words)
        self.assertIn("b", self.readable())


class BesideHa(ClusterTest):
    GUEST = "nodes/node%d/qemu-server/100.conf"

    def setUp(self):
        super().setUp()
        lab = self.cluster(2, UDPU)
        lab[1].in_mount("mkdir -p ha nodes/node1/qemu-server nodes/node2/qemu-server; echo old | tee user.cfg " +
                        self.GUEST % 1)
        lab[1].pvecm("backup", "/run/without-ha.db")
        lab[1].write("ha/resources.cfg", "vm: 100\n")
        lab[1].pvecm("backup", "/run/old.db")
        lab[1].in_mount("echo new >user.cfg; mv %s %s" % (self.GUEST % 1, self.GUEST % 2))

    def run_lrm(self, node):
        self.lab[node].shell("cp /bin/sh /run/pve-ha-lrm")
        self.lab.lab("start", str(node), "lrm", "/run/pve-ha-lrm", "-c",
                     "while date >/etc/pve/nodes/node%d/lrm_status; do sleep 1; done" % node)
        harness.wait_for("its status", lambda: "lrm_status" in self.lab[1].listing("nodes/node%d" % node), 20)

    def assert_refused(self, *words):
        self.assertRegex(self.lab[1].pvecm("restore", *words, "-yes", status=255),
                         r"(?s)^nothing was restored, because HA.*systemctl stop pve-ha-lrm.*systemctl stop pve-ha-crm")
        self.assertEqual(self.lab[1].listing("nodes/node2/qemu-server"), ["100.conf"])

    def test_ha_on_this_node(self):
        self.run_lrm(1)
        for words in [], ["-keep-new"], [files.MOUNT], ["nodes"], ["nodes/node2"]:
            self.assert_refused("/run/old.db", *words)
        self.assert_refused("/run/without-ha.db")
        self.assertIn("user.cfg", self.lab[1].pvecm("restore", "/run/old.db", "-dry-run"))
        self.lab[1].pvecm("restore", "/run/old.db", "-to", "/run/extracted")
        self.lab[1].pvecm("restore", "/run/old.db", "user.cfg", "-yes")
        self.assertEqual(self.lab[2].read("user.cfg"), "old\n")

        self.lab[1].write("ha/manager_status", '{"disarm": {"mode": "ignore", "state": "disarmed"}}')
        self.lab[1].write("user.cfg", "new")
        self.lab[1].pvecm("restore", "/run/old.db", "-keep-new", "-yes", status=1)  # the guest cannot have two files
        self.assertEqual(self.lab[1].read("user.cfg"), "old\n")

        # Proxmox's HA services also run where they have no guests.
        self.lab[1].in_mount("rm ha/*")
        self.assert_refused("/run/old.db")
        self.lab[1].pvecm("restore", "/run/without-ha.db", "-yes")
        self.assertEqual(self.lab[1].listing("nodes/node1/qemu-server"), ["100.conf"])

    def test_ha_on_another_node(self):
        self.run_lrm(2)
        self.assert_refused("/run/old.db")

    @harness.long_only
    def test_ha_has_just_stopped(self):
        self.run_lrm(2)
        self.lab[2].kill("pve-ha-lrm", wait=False)
        self.lab[2].in_mount("sleep 2")  # for its last write
        self.lab[1].pvecm("restore", "/run/old.db", "-yes")
        self.assertEqual(self.lab[1].listing("nodes/node1/qemu-server"), ["100.conf"])


if __name__ == "__main__":
    unittest.main()
