#!/usr/bin/env python3
"""pvecm restore saves the present files before it replaces or removes any. It opens no closed file, and refuses
while HA runs."""

import json
import re
import unittest

import files
import harness
from harness import BIN, OURS

BACKUPS = files.STATE + "/backup"
KEY = "priv/storage/pbs.enc"
CONTENTS = "find . -type f ! -path './.*' -printf '%p %m ' -exec cat {} ';' | sort"


class Restore(files.FilesTest):
    def setUp(self):
        super().setUp()
        self.ring([OURS])
        self.in_mount(1, "mkdir -p priv/storage; echo yesterday | tee user.cfg 'a note'")
        self.pvecm(1, "backup", "/run/old.db")

    def copies(self):
        return self.shell(1, "ls -d %s/before-restore-*/config.db 2>/dev/null || true" % BACKUPS).split()

    def undo(self, said):
        command = re.search(r"(?m)^To undo this restore: (pvecm .*)", said)[1]
        self.shell(1, "%s/%s -yes" % (BIN, command))

    def replace_a_file(self, text, backup="/run/old.db"):
        """Returns the copy, which has this text."""
        self.write(1, "user.cfg", text)
        printed = self.shell(1, "%s/pvecm restore %s -yes -json 2>/dev/null" % (BIN, backup))
        return json.loads(printed)["undo_file"]

    def test_the_printed_command_brings_a_new_key_back(self):
        self.in_mount(1, "echo today | tee %s user.cfg 'a note'; chmod 600 user.cfg" % KEY)
        today = self.in_mount(1, CONTENTS)
        self.assertNotIn("undo", self.pvecm(1, "restore", "/run/old.db", "-dry-run", "-json"))
        self.pvecm(1, "restore", "/run/old.db", "-to", "/run/extracted")
        self.pvecm(1, "restore", "/run/old.db", typed="no\n", status=255)
        self.assertEqual(self.copies(), [])

        said = self.shell(1, "umask 0; %s/pvecm restore /run/old.db -yes 2>&1" % BIN)
        self.assertEqual(self.listing(1, "priv/storage"), [])
        self.assertEqual(self.shell(1, "find %s -printf '%%m %%u\n'" % BACKUPS), "700 root\n700 root\n600 root\n")
        self.undo(said)
        self.assertEqual(self.in_mount(1, CONTENTS), today)

        # The undo of named files leaves all others alone, also if one of the names was missing.
        self.in_mount(1, "rm user.cfg")
        said = self.pvecm(1, "restore", "/run/old.db", "a note", "user.cfg", "-yes")
        self.write(1, KEY, "later")
        self.undo(said)
        self.assertEqual([self.read(1, "a note"), self.read(1, KEY)], ["today\n", "later"])

        before = self.copies()
        self.in_mount(1, "chmod 640 user.cfg; rm user.cfg")
        self.assertEqual(self.pvecm(1, "restore", "/run/old.db", "user.cfg"), "restored: /etc/pve/user.cfg\n")
        self.assertEqual(self.copies(), before)

    def test_the_newest_five_stay_and_the_one_that_is_restored(self):
        kept = BACKUPS + "/before-restore-1-mine/config.db"
        self.shell(1, "install -D /run/old.db {0}; touch -d 2001-01-01 {0}".format(kept))
        made = [self.replace_a_file(str(number)) for number in range(6)]
        self.assertCountEqual(self.copies(), [kept, *made[1:]])

        self.shell(1, "ln -s %s /run/link.db" % made[1])
        made.append(self.replace_a_file("6", "/run/link.db"))
        self.assertEqual(self.read(1, "user.cfg"), "1")
        self.assertCountEqual(self.copies(), [kept, *made[1:]])

        # As after the clock was set back.
        for days, copy in enumerate(made[1:], 1):
            self.shell(1, "touch -d '%d days' %s" % (days, copy))
        made.append(self.replace_a_file("7"))
        self.assertCountEqual(self.copies(), [kept, *made[3:]])
        self.assertEqual(len(self.shell(1, "ls " + BACKUPS).split()), 6)

    def test_nothing_changes_if_the_copy_cannot_be_saved(self):
        self.shell(1, "mkdir -p {0}; mount -t tmpfs -o size=256k small {0}".format(BACKUPS))
        for number in range(5):
            self.replace_a_file(str(number))
        self.write(1, KEY, "today")
        self.shell(1, "cat /dev/zero >%s/full || true" % BACKUPS)
        before = self.in_mount(1, CONTENTS), self.shell(1, "find " + BACKUPS)
        self.assertRegex(self.pvecm(1, "restore", "/run/old.db", "-yes", "-json", status=255),
                         r"^nothing was restored, because the present files cannot be saved: %s.* full.*\n$" % BACKUPS)
        self.assertEqual((self.in_mount(1, CONTENTS), self.shell(1, "find " + BACKUPS)), before)

    def readable(self):
        """What www-data can read."""
        return set(self.lab.run(1, "setpriv", "--reuid=33", "--regid=33", "--clear-groups", "sh", "-c",
                                "cd /etc/pve; grep -rls . *", check=False).splitlines()) - {"corosync.conf"}

    def test_what_chmod_has_closed_stays_closed(self):
        self.in_mount(1, "mkdir d; echo old | tee same edited removed d/old")
        self.pvecm(1, "backup", "/run/open.db")
        old = {name: re.search(r"\S+@\d+", self.pvecm(1, "log", name))[0] for name in ("same", "edited", "removed")}
        still_open = {"user.cfg", "a note"}
        self.in_mount(1, "sleep 2; chmod 700 same edited removed d; echo secret >d/new")
        self.assertIn("revert opens no file", self.pvecm(1, "revert", "same", status=1))
        for commands in ([["restore", "/run/open.db", "-yes", "-keep-new"]], [["restore", "/run/open.db", "-yes"]],
                         [["revert", version] for version in old.values()]):
            self.in_mount(1, "echo new >edited; rm removed")
            said = "".join(self.pvecm(1, *words) for words in commands)
            self.assertEqual((self.readable(), self.in_mount(1, "cat edited removed")), (still_open, "old\nold\n"))
            self.assertRegex(said, r"(?s)stays closed.*/etc/pve/edited.*/etc/pve/removed")
        said = self.pvecm(1, "restore", "/run/open.db")
        self.assertIn("nothing to restore", said)
        self.shell(1, re.search("chmod g.*", said)[0])
        self.assertEqual(self.readable(), {*still_open, "same", "edited", "removed", "d/old"})

    def test_a_file_that_was_closed_under_another_name_comes_back_closed(self):
        self.in_mount(1, "echo old >first")
        self.pvecm(1, "backup", "/run/open.db")
        self.in_mount(1, "mv first second; chmod 600 second; rm second")
        self.pvecm(1, "restore", "/run/open.db", "-yes")
        self.assertEqual((self.read(1, "first"), "first" in self.readable()), ("old\n", False))

    def test_a_closed_directory_that_was_removed_or_renamed_comes_back_closed(self):
        self.in_mount(1, "mkdir gone renamed sdn; echo old | tee gone/a renamed/a sdn/a")
        self.pvecm(1, "backup", "/run/open.db")
        self.in_mount(1, "chmod 700 gone renamed; rm -r gone sdn; mv renamed other")
        said = self.pvecm(1, "restore", "/run/open.db", "-yes")
        self.assertEqual(self.readable(), {"user.cfg", "a note", "sdn/a"})
        self.shell(1, re.search("closed to all but root.*: (chmod .*)", said)[1])
        self.assertEqual(self.readable(), {"user.cfg", "a note", "sdn/a", "gone/a", "renamed/a"})

    def test_a_file_that_revert_moves_out_of_a_closed_directory_stays_closed(self):
        self.in_mount(1, "mkdir -p closed/inner open; echo x | tee a b; mv a closed/inner; mv b open; chmod 700 closed")
        self.assertRegex(self.pvecm(1, "revert", "a"), r"stays closed.*/etc/pve/a\n")
        self.assertNotIn("closed", self.pvecm(1, "revert", "b"))
        self.assertEqual((self.read(1, "a"), self.readable()), ("x\n", {"user.cfg", "a note", "b"}))


class BesideHa(files.FilesTest):
    GUEST = "nodes/node%d/qemu-server/100.conf"

    def setUp(self):
        super().setUp()
        self.ring([OURS] * 2)
        self.in_mount(1, "mkdir -p ha nodes/node1/qemu-server nodes/node2/qemu-server; echo old | tee user.cfg " +
                      self.GUEST % 1)
        self.pvecm(1, "backup", "/run/without-ha.db")
        self.write(1, "ha/resources.cfg", "vm: 100\n")
        self.pvecm(1, "backup", "/run/old.db")
        self.in_mount(1, "echo new >user.cfg; mv %s %s" % (self.GUEST % 1, self.GUEST % 2))

    def run_lrm(self, node):
        self.shell(node, "cp /bin/sh /run/pve-ha-lrm")
        self.lab.lab("start", str(node), "lrm", "/run/pve-ha-lrm", "-c",
                     "while date >/etc/pve/nodes/node%d/lrm_status; do sleep 1; done" % node)
        harness.wait_for("its status", lambda: "lrm_status" in self.listing(1, "nodes/node%d" % node), 20)

    def assert_refused(self, *words):
        self.assertRegex(self.pvecm(1, "restore", *words, "-yes", status=255),
                         r"(?s)^nothing was restored, because HA.*systemctl stop pve-ha-lrm.*systemctl stop pve-ha-crm")
        self.assertEqual(self.listing(1, "nodes/node2/qemu-server"), ["100.conf"])

    def test_ha_on_this_node(self):
        self.run_lrm(1)
        for words in [], ["-keep-new"], [files.MOUNT], ["nodes"], ["nodes/node2"]:
            self.assert_refused("/run/old.db", *words)
        self.assert_refused("/run/without-ha.db")
        self.assertIn("user.cfg", self.pvecm(1, "restore", "/run/old.db", "-dry-run"))
        self.pvecm(1, "restore", "/run/old.db", "-to", "/run/extracted")
        self.pvecm(1, "restore", "/run/old.db", "user.cfg", "-yes")
        self.assertEqual(self.read(2, "user.cfg"), "old\n")

        self.write(1, "ha/manager_status", '{"disarm": {"mode": "ignore", "state": "disarmed"}}')
        self.write(1, "user.cfg", "new")
        self.pvecm(1, "restore", "/run/old.db", "-keep-new", "-yes", status=1)  # the guest cannot have two files
        self.assertEqual(self.read(1, "user.cfg"), "old\n")

        # Proxmox's HA services also run where they have no guests.
        self.in_mount(1, "rm ha/*")
        self.assert_refused("/run/old.db")
        self.pvecm(1, "restore", "/run/without-ha.db", "-yes")
        self.assertEqual(self.listing(1, "nodes/node1/qemu-server"), ["100.conf"])

    def test_ha_on_another_node(self):
        self.run_lrm(2)
        self.assert_refused("/run/old.db")

    @harness.long_only
    def test_ha_has_just_stopped(self):
        self.run_lrm(2)
        self.lab.end(2, "pve-ha-lrm")
        self.in_mount(2, "sleep 2")  # for its last write
        self.pvecm(1, "restore", "/run/old.db", "-yes")
        self.assertEqual(self.listing(1, "nodes/node1/qemu-server"), ["100.conf"])


if __name__ == "__main__":
    unittest.main()
