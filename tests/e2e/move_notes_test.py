#!/usr/bin/env python3
"""quorate-move writes and reads the notes of tests/data/move_notes. Shell functions stand in for the programs."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
NOTES = SOURCE / "tests/data/move_notes"
SAVED = "/var/lib/pve-cluster/backup/files-before-cfsd-20261228T080000Z"
HOST = """
set -uo pipefail
. packaging/move/node.sh
. packaging/debian/functions
state=$1
runs() { true; }
pacemaker_is_online() { true; }
resources_settle() { true; }
standby_attribute() { echo "attribute $1"; }
within() { "${@:2}"; }
"""


class Notes(unittest.TestCase):
    def setUp(self):
        self.state = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def shell(self, script, status=0):
        done = subprocess.run(["bash", "-O", "extglob", "-c", HOST + script, "test", self.state], cwd=SOURCE,
                              capture_output=True, text=True, timeout=900)
        self.assertEqual((done.returncode, done.stderr), (status, ""), done.stdout)
        return done.stdout

    def test_they_are_written_as_recorded(self):
        self.shell("active_resources() { echo 3; }; enter_standby")
        self.shell("date() { echo 20261228T080000Z; }; mkdir() { true; }; pvecm() { true; }; save_own_files")
        for name in "standby", "saved-files":
            self.assertEqual((self.state / name).read_bytes(), (NOTES / name).read_bytes())

    def test_the_standby_is_over_once_all_resources_run(self):
        shutil.copy(NOTES / "standby", self.state)
        self.assertIn("runs 2 of the 3 resources",
                      self.shell("active_resources() { echo 2; }; enter_standby; leave_standby", status=1))
        self.assertIn("attribute --delete", self.shell(
            'exec 3>&1; standby_attribute() { echo "attribute $1" >&3; }; '
            'active_resources() { echo 3; }; leave_standby'))
        self.assertEqual(list(self.state.iterdir()), [])

    def test_a_node_that_has_booted_with_its_hold_is_held_back(self):
        script = "same_boot=$state/none; is_held_back"
        self.shell(script, status=1)
        shutil.copy(NOTES / "hold", self.state)
        self.shell(script)

    def test_a_conversion_that_is_due_tells_which_daemon_has_the_files(self):
        shutil.copy(NOTES / "convert", self.state)
        self.assertEqual(self.shell("pmxcfs_is_kept() { true; }; daemon_with_files"), "cfsd\n")

    def start_unit(self, unit, conversion):
        """Runs the drop-in's line as systemd would. Returns whether the daemon starts, and what the line prints."""
        line = (self.state / "pve-cluster.service.d/quorate-move.conf").read_text().split("ExecStartPre=")[1]
        (self.state / "outcome").write_text(conversion)
        done = subprocess.run(line.lstrip("-").replace("%N", unit), shell=True, text=True, timeout=900,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return line.startswith("-") or done.returncode == 0, done.stdout

    def test_the_new_daemon_does_not_start_before_its_conversion_has_succeeded(self):
        for to, new, old in ("cfsd", "cfsd", "pve-cluster"), ("pmxcfs", "pve-cluster", "cfsd"):
            self.shell('etc_units=$state; boot_into() { true; }; convert_for_%s() { . "$state/outcome"; }\n'
                       "commit_to %s" % (to, to))
            starts, said = self.start_unit(new, "false")
            self.assertFalse(starts)
            self.assertIn("quorate-move to-", said)
            self.assertEqual(self.start_unit(old, "echo converted; false"), (True, ""))
            self.assertEqual(self.start_unit(new, "echo converted"), (True, "converted\n"))
            self.assertEqual(self.start_unit(new, "echo converted"), (True, ""))

    def test_a_repeat_starts_what_the_end_of_a_hold_could_not(self):
        script = ("same_boot=$state/none; option() { echo net; }; timeout() { \"${@:2}\"; }\n"
                  'systemctl() { [[ $1 != start ]] || { [[ $2 != %s ]] && echo "started $2"; }; }; release_hold')
        for broken in "corosync", "corosync-qdevice":
            shutil.copy(NOTES / "hold", self.state)
            said = self.shell(script % broken, status=1) + self.shell(script % "none")
            self.assertIn("started corosync\nstarted corosync-qdevice\n", said)
            self.assertEqual(list(self.state.iterdir()), [])

    def test_a_hold_ends_without_a_quorum_device_that_is_enabled_but_not_configured(self):
        shutil.copy(NOTES / "hold", self.state)
        self.shell("same_boot=$state/none; option() { true; }; timeout() { \"${@:2}\"; }\n"
                   "systemctl() { [[ $* != 'start corosync-qdevice' ]]; }; release_hold")

    def test_the_saved_files_are_listed(self):
        shutil.copy(NOTES / "saved-files", self.state)
        said = self.shell("find() { [[ $1 == %s ]] && printf 'only-here.cfg\\0'; }; rm() { echo \"rm $*\"; }\n"
                          "list_dropped_files" % SAVED)
        self.assertIn("saved in %s:\n  missing: only-here.cfg\n" % SAVED, said)
        self.assertEqual(said.split("\nrm ")[1:], ["%s/saved-files\n" % self.state])


if __name__ == "__main__":
    unittest.main()
