#!/usr/bin/env python3
"""pvecm brings back whole directories, waits for Proxmox's locks, and copes with odd names and deep trees."""

import json
import os
import re
import signal
import sys
import tempfile
import time
import unittest

import harness
import pmxcfs_db
from corosync_conf import UDPU
from files import MOUNT
from harness import PVECM, wait_for
from lab import ClusterTest
from scripts import EXPECT

NODE = "nodes/node2"
GUESTS = """cd nodes/node2; for id in $(seq 100 249); do echo "name: guest$id" >qemu-server/$id.conf; done
    echo rules >host.fw; echo secret >notes; chmod 600 notes; echo x >empty; : >empty"""


class Revert(ClusterTest):
    def cluster_of_three(self):
        lab = self.cluster(3, UDPU)
        for node in 1, 2, 3:
            lab[node].pvecm("updatecerts")
            lab.spread(node, 1, 2, 3)

    def edit(self, script):
        self.lab[1].in_mount(script)
        self.lab.spread(1, 2, 3)

    def revert(self, node, *words, **options):
        said = self.lab[node].pvecm("revert", *words, **options)
        self.lab.spread(node, 1, 2, 3)
        return said

    def tree(self, name=NODE):
        return self.lab[1].in_mount(f"find {name} -printf '%p %m\\n' -type f -exec md5sum {{}} + | sort")

    def paste(self, command, directory="/"):
        return self.lab[3].run("bash", "-ec", f"PATH={harness.BIN}:$PATH; cd {directory}; {command}")

    def one_command_undoes_it(self, before):
        self.edit(f"echo old >{NODE}/lrm_status; rm -rf {NODE}")
        plan = json.loads(self.paste(f"pvecm revert {NODE} -dry-run -json 2>/dev/null"))["files"]
        self.assertEqual([file["action"] for file in plan], ["create"] * (150 + 3 + 4))
        self.assertIn("on all nodes: 157. Go on?", self.revert(3, NODE, typed="no\n", status=255))
        self.assertIn("pvecm revert -yes", self.revert(3, NODE, status=255))
        self.assertIn("/node2/qemu-server/100.conf", self.revert(2, MOUNT + "/qemu-server", "-dry-run"))
        self.assertNotIn("node2", self.lab[3].listing("nodes"))
        self.revert(3, NODE, typed="yes\n")
        self.assertEqual(self.tree(), before)
        self.assertIn("nothing to restore", self.revert(3, NODE))

    def it_is_killed_and_repeated(self, before):
        self.edit("rm -rf " + NODE)
        # The signal comes when a temporary file is written and not yet renamed.
        self.lab[3].run("strace", "-o", "/dev/null", "-e", "inject=renameat2:signal=KILL:when=40",
                        PVECM, "revert", NODE, "-yes", check=False)
        self.lab.spread(3, 1, 2)
        self.assertIn(".restore.", self.tree())
        self.revert(2, NODE, "-yes")
        self.assertEqual(self.tree(), before)

    def it_only_adds(self):
        self.edit(f"""echo key >{NODE}/priv/key; mv {NODE}/qemu-server/102.conf nodes/node3/qemu-server
            rm -rf {NODE}; mkdir -p {NODE}/qemu-server; echo other >nodes/node1/lxc/100.conf""")
        self.lab[3].write(NODE + "/qemu-server/101.conf", "new\n")
        said = self.revert(3, NODE, "-yes", status=1)
        self.assertIn("100.conf (this guest has the file nodes/node1/lxc/100.conf)", said)
        self.assertRegex(said, r"(?s)lost: /etc/pve/nodes/node2/priv/key .*config\.db")
        self.assertIn("-name: guest101\n+new\n", self.paste(re.search(r"see (pvecm diff .*)\)", said)[1]))
        self.assertEqual(self.lab[1].listing(NODE + "/qemu-server"), [f"{n}.conf" for n in (101, *range(103, 250))])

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
        self.lab[3].cfsd.stop()
        self.lab[1].in_mount(f"echo new >storage.cfg; rm {NODE}/lxc/101.conf")
        time.sleep(12)  # the pause that separates two runs
        before = self.tree("ha nodes storage.cfg")
        self.lab[1].in_mount("rm -rf * || true")
        self.lab[3].mount()
        self.lab.wait_writable([1, 2, 3], 20)
        self.assertIn("only by catching up", self.revert(3, MOUNT, "-node", "node3", "-dry-run"))
        said = self.revert(3, MOUNT, "-yes")
        self.assertEqual(self.tree("ha nodes storage.cfg"), before)
        self.assertIn("skipped: /etc/pve/corosync.conf", said)
        self.paste(re.search(r"file: (cp .*)\)", said)[1])
        self.paste(re.search("To list them: (.*) -dry-run", said)[1] + " -yes")
        self.assertEqual(self.lab[3].read(NODE + "/lxc/101.conf"), "old\n")

    def test_no_missing_file_goes_unmentioned(self):
        self.cluster_of_three()
        self.edit("mkdir d e sdn; touch d/empty; echo x | tee e/a e/b e/c sdn/old sdn/zones; rm e/a e/b e/c")
        self.revert(3, "e/c")
        time.sleep(12)  # the pause that separates two runs
        self.edit("echo t >e/test; rm -r d e/test sdn/old; mv sdn sdn.old")
        self.paste(re.search("To list them: (.*) -dry-run", self.revert(3, "e", "-yes"))[1] + " -yes")
        self.assertEqual(self.lab[3].listing("e"), ["a", "b", "c", "test"])
        self.assertNotIn("Earlier", self.revert(3, "e", "-yes"))
        self.assertIn("restored: /etc/pve/d/empty", self.revert(3, "d", "-yes"))
        self.assertIn(": 1. sdn/zones was moved to sdn.old/zones", self.revert(3, "sdn", "-yes"))

    def test_it_deletes_no_file_that_looks_like_its_own(self):
        lab = self.cluster(1, UDPU)
        names = ".restore.20270101", ".restore.tmp.1", ".revert.tmp.1"
        lab[1].in_mount("mkdir -p priv d e; cd d; echo x | tee ../e/{0} ../priv/{0} gone {0} {1} {2}".format(*names))
        lab[1].pvecm("updatecerts")
        before = self.tree("d e priv")
        lab[1].in_mount("rm d/gone e/" + names[0])
        lab[1].pvecm("revert", MOUNT, "-yes")
        self.assertIn("nothing to restore", lab[1].pvecm("revert", MOUNT))
        self.assertEqual(self.tree("d e priv"), before)

    def test_a_directory_that_is_not_of_proxmox_returns_closed(self):
        lab = self.cluster(1, UDPU)
        made = "mine mine/inner sdn sdn/firewall sdn/mine"
        lab[1].in_mount(f"mkdir {made}; echo x | tee mine/inner/a sdn/firewall/b sdn/mine/c; rm -r mine sdn")
        said = lab[1].pvecm("revert", MOUNT, "-yes")
        self.assertEqual(lab[1].in_mount("stat -c %a " + made).split(), ["700", "700", "755", "755", "700"])
        lab[1].run("sh", "-ec", re.search("closed to all but root.*: (chmod .*)", said)[1])
        self.assertEqual(lab[1].in_mount("stat -c %a " + made).split(), ["755"] * 5)
        for mistake in "rm -r mine", "mv mine/inner/a moved; rm -r mine":
            lab[1].in_mount(mistake)
            self.assertIn("chmod 755 /etc/pve/mine /etc/pve/mine/inner\n", lab[1].pvecm("revert", "mine/inner/a"))
            self.assertEqual(lab[1].in_mount("stat -c %a mine; cat mine/inner/a"), "700\nx\n")

    def test_a_terminal_shows_progress_and_a_lost_key_is_named(self):
        lab = self.cluster(1, UDPU)
        lab[1].in_mount("mkdir -p priv; echo x | tee authkey.pub priv/authkey.key user.cfg")
        lab[1].pvecm("backup", "/run/backup")
        slowly = "strace", "-o", "/dev/null", "-e", "inject=renameat2:delay_enter=1100ms", PVECM

        def at_a_terminal(*words):
            return lab[1].run(sys.executable, "-c", EXPECT, "[]", *slowly, *words, check=False)
        lab[1].in_mount("rm authkey.pub priv/authkey.key user.cfg")
        said = at_a_terminal("revert", MOUNT, "-yes")
        self.assertRegex(said, r"(?s)Restoring: \d+ of \d+.*logins to the web interface fail.*pvecm updatecerts")
        self.assertIn("Restoring: 1 of ", at_a_terminal("restore", "/run/backup", "-keep-new"))
        lab[1].in_mount("rm user.cfg")
        self.assertNotRegex(lab[1].run(*slowly, "revert", MOUNT, "-yes"), "Restoring|updatecerts")

    def test_it_waits_for_the_locks_of_proxmox(self):
        self.cluster_of_three()
        self.edit("mkdir ha sdn")
        for lock, file, mistake, words in (
                ("domain-ha", "ha/resources.cfg", "rm ha/resources.cfg", ["ha/resources.cfg"]),
                ("domain-sdn", "sdn/zones.cfg", "rm -r sdn", ["sdn", "-yes"]),
                ("file-user_cfg", "user.cfg", "mv user.cfg user.cfg.old", ["user.cfg.old"])):
            self.edit(f"echo good >{file}; {mistake}; mkdir priv/lock/{lock}")
            child = self.lab[2].popen(PVECM, "revert", *words)
            self.assertIn(f"trying to acquire cfs lock '{lock}' ...\n", child.stdout)
            self.edit(f"test ! -e {file}; rmdir priv/lock/{lock}")
            self.assertEqual(child.wait(30), 0)
            self.assertEqual(self.lab[2].read(file), "good\n")
        self.assertEqual(self.lab[2].listing("priv/lock"), [])

    def test_hints_can_be_pasted(self):
        self.cluster_of_three()
        for name in "old notes", "-n", "it's $(exit 3) *", "a@12", "two\nlines\\n'\x1b[2J\u009b":
            self.lab[3].write(name, "text")
            said = self.lab[3].pvecm("show", f"{MOUNT}/{name}@1", status=1)
            self.assertTrue(said[:-1].isprintable(), said)
            listed = json.loads(self.paste(said.split(": see ")[1].strip() + " -json", MOUNT + "/nodes"))
            self.assertEqual([change["path"] for change in listed["changes"]], ["/" + name])
        self.paste("mkdir d; echo x | tee d/inner outer; cd d; rm -r ../outer $PWD; pvecm revert . -yes", MOUNT)
        self.lab[3].in_mount("test -e d/inner; test ! -e outer")

    def test_commands_go_on_while_the_replicas_compare_their_states(self):
        self.cluster_of_three()
        self.edit("echo good >user.cfg; rm user.cfg")
        self.lab[3].cfsd.signal(signal.SIGSTOP)  # the next exchange waits for it
        self.lab[2].cfsd.kill()
        self.lab.wait_status([1], writable=False)
        self.assertEqual(self.lab[1].pvecm("mtunnel"), "tunnel online\n")
        self.lab[1].pvecm("updatecerts")
        child = self.lab[1].popen(PVECM, "revert", "user.cfg")
        wait_for("its request for the lock", lambda: "file-user_cfg" in self.lab[1].run("sh", "-ec", "ls /run"), 20)
        self.lab[3].cfsd.signal(signal.SIGCONT)
        self.assertIn("Restored /etc/pve/user.cfg", child.communicate(timeout=60)[0])
        self.lab.partition([1], [2, 3])
        wait_for("a refusal", lambda: self.lab[1].pvecm("mtunnel") == "no quorum\n", 60)

    def test_a_deep_backup_is_listed_or_refused_with_little_memory(self):
        lab = self.configured(1, UDPU)
        with tempfile.TemporaryDirectory(dir=harness.BIN) as folder:
            backup = os.path.join(folder, "deep.db")
            steps = [("d/" * depth + "f", b"") for depth in (500, 1000, 1500)]
            pmxcfs_db.write(backup, steps + [("d/" * 2000 + str(n), b"") for n in range(25_000)])
            restore = f"{PVECM} restore {backup} -to /run/out -dry-run"
            lines = lab[1].run("sh", "-c", f"ulimit -v 250000; {restore} | wc -l", timeout=300)
            self.assertEqual(lines, "27003\n")
            self.assertRegex(lab[1].run("sh", "-ec", f"ulimit -v 100000; {restore} || echo $?"),
                             r"^.* memory.*\n255\n$")


if __name__ == "__main__":
    unittest.main()
