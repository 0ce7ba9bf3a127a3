#!/usr/bin/env python3
"""quorate-move prints and calls what tests/data/move_transcripts says, also when a call fails.

With QUORATE_RECORD=1, this writes the transcripts anew. Read their diff before you commit them.
"""

import difflib
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import move_lab
import move_scripts
from move_lab import PROXMOX

TRANSCRIPTS = pathlib.Path(__file__).resolve().parents[1] / "data/move_transcripts"
CALL = re.compile(r"    node\d\$ ")
CFSD = (*PROXMOX, "cfsd")
PACEMAKER = ("corosync", "corosync-qdevice", "pacemaker", "quorate-notify")
KEPT = "/var/lib/quorate-move/usr/sbin/quorate-move"


def shortened(lines, first):
    """`lines`, with numbers in place of the stretches that they share with `first`."""
    for kind, begin, end, own_begin, own_end in difflib.SequenceMatcher(None, first, lines, False).get_opcodes():
        if kind == "equal" and end - begin > 2:
            yield "[lines %d to %d]" % (begin + 2, end + 1)
        else:
            yield from lines[own_begin:own_end]


class Transcripts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.addClassCleanup(subprocess.run, ["umount", "--lazy", directory], check=True)
        cls.lab = move_lab.Lab(pathlib.Path(directory))
        cls.played = set()

    @classmethod
    def tearDownClass(cls):
        """Each function that is sent has run on a node, and so under set -u."""
        if cls.played == set(TRANSCRIPTS.glob("*.txt")):
            idle = move_scripts.sent_functions().keys() - cls.lab.functions_run_on_nodes()
            assert not idle, "no node has run these: " + " ".join(sorted(idle))

    def setUp(self):
        self.lines = []

    def play(self, title, command, **faults):
        lines = self.lab.run(command, **faults)
        self.lines += ["#### %s: %s" % (title, command), *lines, ""]
        return lines

    def fail_each_call(self, title, prepare, only="", after=""):
        """Plays the command that `prepare` returns, and again with a failure of each call that matches `only`."""
        first = self.play(title, prepare())
        calls = list(enumerate(filter(CALL.match, first), 1))
        calls = calls[next(number for number, call in calls if after in call) if after else 0:]
        for number, call in calls:
            if re.search(only, call):
                self.lines += ["#### If call %d fails" % number,
                               *shortened(self.lab.run(prepare(), fail=number), first), ""]

    def compare(self):
        file, text = TRANSCRIPTS / (self.id().split(".test_")[1] + ".txt"), "\n".join(self.lines)
        self.assertNotRegex(text, "unbound variable|command not found")
        self.played.add(file)
        if os.environ.get("QUORATE_RECORD") == "1":
            file.write_text(text)
        if text != file.read_text():
            self.fail("\n".join(difflib.unified_diff(file.read_text().split("\n"), self.lines, str(file), "now",
                                                     lineterm="")))

    def install(self, new="quorate 1", options="", **cluster):
        self.lab.cluster(**cluster)
        return self.lab.install_command(new) + options

    def beside_pmxcfs(self, **cluster):
        """A cluster with the package quorate, in which pmxcfs still serves /etc/pve."""
        command = self.install(options=" --cfsd", package="quorate 1", **cluster)
        self.lab.keep_pmxcfs()
        return command

    def back(self, **cluster):
        self.lab.cluster(**{"package": "quorate 1", "units": CFSD, **cluster})
        return "quorate-move back"

    def beside_witness(self, new="quorate 2+deb13", **platform):
        command = self.install(new, count=3, device=False, package="quorate 1+deb13", units=CFSD)
        self.lab.make_witness(**platform)
        return command

    def test_install(self):
        self.fail_each_call("One node", lambda: self.install(count=1))
        self.compare()

    def test_install_under_pacemaker(self):
        self.fail_each_call("One node", lambda: self.install("quorate-totemd 1", count=1, units=PACEMAKER),
                            only="crm_|notify|standby|pacemaker|qdevice")
        self.compare()

    def test_install_with_cfsd(self):
        self.fail_each_call("Two nodes that have the package", self.beside_pmxcfs, only="node2")
        self.compare()

    def test_install_with_cfsd_without_a_node(self):
        def prepare():
            command = self.beside_pmxcfs(count=3, device=False)
            self.lab.switch_off("node3")
            return command + " --without node3"
        self.fail_each_call("Three nodes that have the package", prepare, only="node2.*key|cfgtool|expected")
        self.compare()

    def test_back(self):
        self.fail_each_call("One node", lambda: self.back(count=1))
        self.compare()

    def test_a_way_back_that_fails_leaves_ha_running_or_names_the_commands(self):
        calls = enumerate(filter(CALL.match, self.lab.run(self.back(device=False))), 1)
        for number in [number for number, call in calls if re.search(r"node2\$ (systemctl st|cfsd|apt-get)", call)]:
            lines = self.lab.run(self.back(device=False), fail=number)
            said = "\n".join(lines)
            for node, state in zip(self.lab.nodes, lines[-2:]):
                running = re.search("runs ([^;]*)", state)[1].split()
                if idle := " ".join(unit for unit in ("pve-ha-crm", "pve-ha-lrm") if unit not in running):
                    self.assertRegex(said, r"(run here: quorate-move to-cfsd|on %s: systemctl start (pve-cluster )?%s"
                                           r"(\n  on .*)?)\n=> exit status 1" % (node, idle))

    def test_files_in_the_bare_directory_are_saved_before_pmxcfs_starts(self):
        self.back(count=1)
        move_lab.write(self.lab.shared / "node1/bare")
        said = "\n".join(self.lab.run("quorate-move to-pmxcfs", event="! lab_at 'node1$ systemctl start pve-cluster' "
                                                                      "|| mkdir /etc/pve"))
        self.assertIn("=> exit status 0", said)
        saved = re.search("They are now in /(var/lib/pve-cluster/backup/stray-files-.*)", said)[1]
        self.assertEqual((self.lab.roots["node1"] / saved / "ha/resources.cfg").read_text(), "vm: 100\n")

    def test_a_repeat_masks_cfsd_if_the_first_run_has_only_enabled_pmxcfs(self):
        self.back(count=1)
        self.lab.keep_pmxcfs()
        mask = self.lab.roots["node1"] / "etc/systemd/system/cfsd.service"
        mask.unlink()
        self.assertIn("=> exit status 0", self.lab.run("quorate-move to-pmxcfs"))
        self.assertEqual(mask.readlink(), pathlib.Path("/dev/null"))

    def test_rollback(self):
        self.fail_each_call("The new totemd gets no link", lambda: self.install("quorate 1+linkless", count=1),
                            after="systemctl start corosync")
        self.compare()

    def test_rollback_of_an_upgrade(self):
        command = self.install("quorate 2+dead", package="quorate 1", units=CFSD)
        self.play("Two nodes, and the new totemd does not start", command)
        self.play("A package for another Debian", self.lab.install_command("quorate 2+unfit"))
        self.play("A better package", self.lab.install_command("quorate 2"))
        self.compare()

    def test_two_nodes_there_and_back(self):
        command = self.install(options=" --cfsd", device=False)
        self.play("Quorum needs both", command.split()[0] + " check")
        self.play("There", command)
        self.play("Back", "quorate-move back")
        self.compare()

    def test_repeats(self):
        command = self.install()
        self.play("node2 can be neither moved nor put back", command,
                  event="! lab_at 'node2$ apt-get install --fix-broken'")
        self.play("The repeat cannot stop HA", command, event="! lab_at 'node2$ systemctl stop'")
        self.play("The next repeat", command)
        self.play("The last step of the way back is killed", "quorate-move back",
                  event="! lab_at 'node1$ systemctl start corosync' || lab_kill_step")
        self.play("The repeat", KEPT + " back")
        self.compare()

    def test_the_check_names_an_unfinished_turn(self):
        command = self.install()
        check = command.split()[0] + " check"
        self.assertNotIn("unfinished", "\n".join(self.lab.run(check)))
        self.lab.run(command, event="! lab_at 'node2$ apt-get install --fix-broken'")
        self.assertIn("Note: node2: an earlier move is unfinished", "\n".join(self.lab.run(check)))

    def test_the_answer_no_changes_nothing(self):
        def to_cfsd_without_a_node():
            self.beside_pmxcfs(count=3, device=True)  # so it cannot be locked out
            self.lab.switch_off("node3")
            return "quorate-move to-cfsd --without node3"
        table = self.install, self.back, to_cfsd_without_a_node
        scripts = "".join(path.read_text() for path in move_scripts.PACKAGING.glob("move/**/*.sh"))
        questions = re.findall(r"(?m)^[^#\n]*\bconfirm\b(?!\()", scripts)
        self.assertEqual(len(questions), len(table), "a question has no row")
        for prepare in table:
            command = prepare()
            before = self.lab.files()
            self.assertIn("Go on? (yes/no) no", self.lab.run(command, answer="no"))
            self.assertEqual(self.lab.files(), before, command)

    def test_an_empty_name_of_a_node_is_refused(self):
        for names in ",", ",node2", "node2,,node3":
            said = self.lab.run(self.back() + " --without " + names)
            self.assertEqual(said[0], "quorate-move: --without needs the name of a node", names)

    def test_the_way_back_names_the_removal_of_a_paused_device(self):
        for command in "quorate-move back", "quorate-move to-pmxcfs":
            for paused, device in (False, "model: net\nhost: qnetd"), (True, "host: qnetd"):
                self.back()
                for node in self.lab.nodes:
                    conf = self.lab.roots[node] / "etc/corosync/corosync.conf"
                    conf.write_text(conf.read_text().replace("model: net", device))
                said = "\n".join(self.lab.run(command, answer="no"))
                self.assertEqual("pvecm qdevice remove" in said, paused, said)

    def test_a_node_goes_off(self):
        self.play("In the turn of another", self.install(), event="! lab_at 'node1$ dpkg' || lab_switch_off node2")
        self.play("In its own turn", self.install(),
                  event="! lab_at 'node2$ dpkg' || { lab_switch_off node2; lab_kill_step; }")
        self.compare()

    def test_a_node_that_goes_off_while_ha_stops_is_named_as_the_cause(self):
        self.beside_pmxcfs()
        said = self.lab.run("quorate-move to-cfsd", event="! lab_at 'node2$ systemctl stop pve-ha-crm' || "
                                                          "{ lab_switch_off node2; lab_kill_step; }")
        self.assertIn("quorate-move: HA does not stop on node2, so nothing was moved.", said)

    def test_a_node_reboots_in_the_handover(self):
        self.beside_pmxcfs(count=3, device=False)
        self.play("node2 would still boot into pmxcfs", "quorate-move to-cfsd",
                  event="! lab_at 'node2$ sync /var/lib/quorate-move/convert' || { lab_reboot; lab_kill_step; }")
        self.play("An upgrade has to wait", self.lab.install_command("quorate 2"))
        self.lab.switch_off("node3")
        self.play("The repeat", "quorate-move to-cfsd --without node3")
        self.compare()

    def test_the_way_back_names_saved_changes_that_the_files_lack(self):
        line = "    %-7s  /etc/pve/%s (saved: 1 bytes)\n"
        same = line % ("same", "user.cfg") + line % ("differs", "ha/manager_status")
        lost = "".join(line % ("missing", path)
                       for path in [*("a b%d" % k for k in range(25)), "nodes/node2/lxc/100.conf"])
        self.addCleanup((self.lab.shared / "saved").unlink)
        for command, units in ("back", CFSD), ("to-pmxcfs", CFSD), ("back", ("corosync", "cfsd")):
            self.back(count=1, units=units)
            move_lab.write(self.lab.shared / "saved", same + lost)
            before = self.lab.files()
            self.assertRegex("\n".join(self.lab.run("quorate-move " + command)),
                             "Problem: cfsd has saved .*: nodes/node2/lxc/100.conf, a b0, .* a b18 and 6 more\\. See")
            self.assertEqual(self.lab.files(), before)
        move_lab.write(self.lab.shared / "saved", same)
        self.assertIn("=> exit status 0", self.lab.run("quorate-move back"))

    def test_a_node_that_was_off(self):
        command = self.beside_pmxcfs(count=3, device=False)
        self.lab.switch_off("node3")
        self.lab.run(command + " --without node3")
        self.play("The way back restores the key", "quorate-move to-pmxcfs --without node3")
        self.beside_pmxcfs(count=3, device=False)
        self.lab.move_without_node1()
        self.play("This node was off during the move to cfsd", command + " --local")
        self.compare()

    def test_a_corosync_that_encrypts_by_default_is_refused_without_secauth(self):
        command = self.install(count=1)
        self.lab.run("sed -i /secauth/d /etc/corosync/corosync.conf")
        lines = self.lab.run(command)
        self.assertIn("this corosync encrypts", " ".join(" ".join(lines).split()))
        self.assertIn("corosync_features", self.lab.functions_run_on_nodes())

    def test_upgrade_beside_a_witness(self):
        self.play("The package fits the witness", self.beside_witness())
        self.play("Nothing is left to hand over", "quorate-move to-cfsd")
        self.play("Another architecture", command := self.beside_witness(architecture="arm64"))
        move_lab.write(self.lab.shared / "node3/package", "quorate 2+deb13\n")
        self.play("The witness has got its own package", command)
        self.play("Another Debian", self.beside_witness(debian=12), answer="no")
        (self.lab.shared / "node3/units/cfsd").unlink()
        self.play("Its cfsd is stopped", command)
        self.beside_witness()
        move_lab.write(self.lab.shared / "node3/no-login")
        self.play("Root cannot log in to it", command)
        self.beside_witness()
        self.lab.switch_off("node3")
        self.play("It is off", command)
        self.play("Quorum then needs both nodes", command + " --without node3", answer="no")
        self.compare()

    def test_a_witness_bars_the_ways_back(self):
        command = self.beside_witness("quorate 0.13.0+deb13")
        self.addCleanup(self.lab.make_packages)
        (self.lab.shared / "packages/quorate/usr/share/quorate/move/witness.sh").unlink()
        before = self.lab.files()
        self.play("A downgrade", command)
        self.play("The way back", "quorate-move back")
        self.play("Also of one node", "quorate-move to-pmxcfs --local")
        self.play("The package without cfsd", self.lab.install_command("quorate-totemd 2+deb13"))
        self.assertEqual(self.lab.files(), before)
        self.compare()

    def test_to_knet(self):
        self.lab.cluster(package="quorate-totemd 1", units=["corosync"], transport="udpu")
        self.play("corosync cannot run this cluster", "quorate-move back")
        self.play("The remedy", "quorate-move to-knet")
        self.compare()


if __name__ == "__main__":
    move_lab.enter_namespaces()
    unittest.main()
