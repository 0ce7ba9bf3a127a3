#!/usr/bin/env python3
"""pvecm restore saves the present files before it replaces or removes any."""

import json
import re
import unittest

import files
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
        self.in_mount(1, "rm user.cfg")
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


if __name__ == "__main__":
    unittest.main()
