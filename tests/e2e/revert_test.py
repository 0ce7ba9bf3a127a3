#!/usr/bin/env python3
"""pvecm brings back whole directories, waits for Proxmox's locks, and copes with odd names and deep trees."""

import json
import os
import re
import signal
import tempfile
import time
import unittest

import harness
import pmxcfs_db
from files import MOUNT, FilesTest
from harness import OURS, PVECM, wait_for

NODE = "nodes/node2"
GUESTS = """cd nodes/node2; for id in $(seq 100 249); do echo "name: guest$id" >qemu-server/$id.conf; done
    echo rules >host.fw; echo secret >notes; chmod 600 notes; echo x >empty; : >empty"""


class Revert(FilesTest):
    def cluster_of_three(self):
        self.ring([OURS] * 3)
        for node in 1, 2, 3:
            self.pvecm(node, "updatecerts")
            self.spread(node, 1, 2, 3)

    def edit(self, script):
        self.in_mount(1, script)
        self.spread(1, 2, 3)

    def revert(self, node, *words, **options):
        said = self.pvecm(node, "revert", *words, **options)
        self.spread(node, 1, 2, 3)
        return said

    def tree(self, name=NODE):
        return self.in_mount(1, f"find {name} -printf '%p %m\\n' -type f -exec md5sum {{}} + | sort")

    def paste(self, command, directory="/"):
        return self.lab.run(3, "bash", "-ec", f"PATH={harness.BIN}:$PATH; cd {directory}; {command}")

    def one_command_undoes_it(self, before):
        self.edit(f"echo old >{NODE}/lrm_status; rm -rf {NODE}")
        plan = json.loads(self.paste(f"pvecm revert {NODE} -dry-run -json 2>/dev/null"))["files"]
        self.assertEqual([file["action"] for file in plan], ["create"] * (150 + 3 + 4))
        self.assertIn("on all nodes: 157. Go on?", self.revert(3, NODE, typed="no\n", status=255))
        self.assertIn("pvecm revert -yes", self.revert(3, NODE, status=255))
        self.assertIn("/node2/qemu-server/100.conf", self.revert(2, MOUNT + "/qemu-server", "-dry-run"))
        self.assertNotIn("node2", self.listing(3, "nodes"))
        self.revert(3, NODE, typed="yes\n")
        self.assertEqual(self.tree(), before)
        self.assertIn("nothing to restore", self.revert(3, NODE))

    def it_is_killed_and_repeated(self, before):
        self.edit("rm -rf " + NODE)
        # The signal comes when a temporary file is written and not yet renamed.
        self.lab.run(3, "strace", "-o", "/dev/null", "-e", "inject=renameat2:signal=KILL:when=40",
                     PVECM, "revert", NODE, "-yes", check=False)
        self.spread(3, 1, 2)
        self.assertIn(".restore.", self.tree())
        self.revert(2, NODE, "-yes")
        self.assertEqual(self.tree(), before)

    def it_only_adds(self):
        self.edit(f"""echo key >{NODE}/priv/key; mv {NODE}/qemu-server/102.conf nodes/node3/qemu-server
            rm -rf {NODE}; mkdir -p {NODE}/qemu-server; echo other >nodes/node1/lxc/100.conf""")
        self.write(3, NODE + "/qemu-server/101.conf", "new\n")
        said = self.revert(3, NODE, "-yes", status=1)
        self.assertIn("100.conf (this guest has the file nodes/node1/lxc/100.conf)", said)
        self.assertRegex(said, r"(?s)lost: /etc/pve/nodes/node2/priv/key .*config\.db")
        self.assertIn("-name: guest101\n+new\n", self.paste(re.search(r"see (pvecm diff .*)\)", said)[1]))
        self.assertEqual(self.listing(1, NODE + "/qemu-server"), [f"{n}.conf" for n in (101, *range(103, 250))])

    def test_a_node_with_150_guests(self):
        self.cluster_of_three()
        self.edit(GUESTS)
        before = self.tree()
        self.one_command_undoes_it(before)
        self.it_is_killed_and_repeated(before)
        self.it_only_adds()

    def test_everything_is_removed_while_a_node_is_away(self):
        self.cluster_of_three()
        self.edit(f"mkdir ha; echo old | tee storage.cfg ha/resources.cfg {NODE}/lxc/100.conf {NODE}/lxc/101.conf")
        self.stop(3)
        self.in_mount(1, f"echo new >storage.cfg; rm {NODE}/lxc/101.conf")
        time.sleep(12)  # the pause that separates two runs
        before = self.tree("ha nodes storage.cfg")
        self.in_mount(1, "rm -rf * || true")
        self.start(3)
        self.wait_writable([1, 2, 3])
        self.assertIn("only by catching up", self.revert(3, MOUNT, "-node", "node3", "-dry-run"))
        said = self.revert(3, MOUNT, "-yes")
        self.assertEqual(self.tree("ha nodes storage.cfg"), before)
        self.assertIn("skipped: /etc/pve/corosync.conf", said)
        self.paste(re.search(r"file: (cp .*)\)", said)[1])
        self.paste(re.search("To list them: (.*) -dry-run", said)[1] + " -yes")
        self.assertEqual(self.read(3, NODE + "/lxc/101.conf"), "old\n")

    def test_no_missing_file_goes_unmentioned(self):
        self.cluster_of_three()
        self.edit("mkdir d e sdn; touch d/empty; echo x | tee e/a e/b e/c sdn/old sdn/zones; rm e/a e/b e/c")
        self.revert(3, "e/c")
        time.sleep(12)  # the pause that separates two runs
        self.edit("echo t >e/test; rm -r d e/test sdn/old; mv sdn sdn.old")
        self.paste(re.search("To list them: (.*) -dry-run", self.revert(3, "e", "-yes"))[1] + " -yes")
        self.assertEqual(self.listing(3, "e"), ["a", "b", "c", "test"])
        self.assertNotIn("Earlier", self.revert(3, "e", "-yes"))
        self.assertIn("restored: /etc/pve/d/empty", self.revert(3, "d", "-yes"))
        self.assertIn(": 1. sdn/zones was moved to sdn.old/zones", self.revert(3, "sdn", "-yes"))

    def test_it_waits_for_the_locks_of_proxmox(self):
        self.cluster_of_three()
        self.edit("mkdir ha sdn")
        for lock, file, mistake, words in (
                ("domain-ha", "ha/resources.cfg", "rm ha/resources.cfg", ["ha/resources.cfg"]),
                ("domain-sdn", "sdn/zones.cfg", "rm -r sdn", ["sdn", "-yes"]),
                ("file-user_cfg", "user.cfg", "mv user.cfg user.cfg.old", ["user.cfg.old"])):
            self.edit(f"echo good >{file}; {mistake}; mkdir priv/lock/{lock}")
            child = self.lab.popen(2, PVECM, "revert", *words)
            self.assertIn(f"trying to acquire cfs lock '{lock}' ...\n", child.stdout)
            self.edit(f"test ! -e {file}; rmdir priv/lock/{lock}")
            self.assertEqual(child.wait(30), 0)
            self.assertEqual(self.read(2, file), "good\n")
        self.assertEqual(self.listing(2, "priv/lock"), [])

    def test_hints_can_be_pasted(self):
        self.cluster_of_three()
        for name in "old notes", "-n", "it's $(exit 3) *", "a@12", "two\nlines\\n'\x1b[2J\u009b":
            self.write(3, name, "text")
            said = self.pvecm(3, "show", f"{MOUNT}/{name}@1", status=1)
            self.assertTrue(said[:-1].isprintable(), said)
            listed = json.loads(self.paste(said.split(": see ")[1].strip() + " -json", MOUNT + "/nodes"))
            self.assertEqual([change["path"] for change in listed["changes"]], ["/" + name])
        self.paste("mkdir d; echo x | tee d/inner outer; cd d; rm -r ../outer $PWD; pvecm revert . -yes", MOUNT)
        self.in_mount(3, "test -e d/inner; test ! -e outer")

    def test_commands_go_on_while_the_replicas_compare_their_states(self):
        self.cluster_of_three()
        self.edit("echo good >user.cfg; rm user.cfg")
        self.signal(3, signal.SIGSTOP)  # the next exchange waits for it
        self.kill(2)
        self.wait_status([1], writable=False)
        self.assertEqual(self.pvecm(1, "mtunnel"), "tunnel online\n")
        self.pvecm(1, "updatecerts")
        child = self.lab.popen(1, PVECM, "revert", "user.cfg")
        wait_for("its request for the lock", lambda: "file-user_cfg" in self.shell(1, "ls /run"), 20)
        self.signal(3, signal.SIGCONT)
        self.assertIn("Restored /etc/pve/user.cfg", child.communicate(timeout=60)[0])
        self.lab.lab("partition", "1", "2,3")
        wait_for("a refusal", lambda: self.pvecm(1, "mtunnel") == "no quorum\n", 60)

    def test_a_deep_backup_is_listed_or_refused_with_little_memory(self):
        self.lab = self.cluster([OURS])
        with tempfile.TemporaryDirectory(dir=harness.BIN) as folder:
            backup = os.path.join(folder, "deep.db")
            steps = [("d/" * depth + "f", b"") for depth in (500, 1000, 1500)]
            pmxcfs_db.write(backup, steps + [("d/" * 2000 + str(n), b"") for n in range(25_000)])
            restore = f"{PVECM} restore {backup} -to /run/out -dry-run"
            lines = self.lab.run(1, "sh", "-c", f"ulimit -v 250000; {restore} | wc -l", timeout=300)
            self.assertEqual(lines, "27003\n")
            self.assertRegex(self.shell(1, f"ulimit -v 100000; {restore} || echo $?"), r"^.* memory.*\n255\n$")


if __name__ == "__main__":
    unittest.main()
