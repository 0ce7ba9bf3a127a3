#!/usr/bin/env python3
"""pvecm add -keep-guests on real daemons: node2 has guests, and joins node1's cluster."""

import itertools
import json
import os
import re
import sys
import unittest

import harness
from changes import killed_at
from files import SLOW_SYNCS
from harness import wait_for
from lab import ClusterTest
from machines import CONF, TOOLS
from proxmox_stand_in import CERTIFICATE, stand_in
from scripts import EXPECT

sys.path.append(os.path.join(harness.SOURCE, "tests", "docs"))
import shown  # noqa: E402

COMMAND = "pvecm add 10.99.0.1 -keep-guests"
ADD = COMMAND.split()[1:]
JOURNAL = "/var/lib/pve-cluster/unfinished-join"
VM, CT = "nodes/node2/qemu-server/100.conf", "nodes/node2/lxc/101.conf"
LOCAL = "dir: local\n\tpath /var/lib/vz\n\tcontent iso,backup\n\n"
THIN = "lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent images,rootdir\n"
NAS = "cifs: nas\n\tserver nas.example\n\tshare guests\n\tcontent images\n"
FIREWALL = "[OPTIONS]\nenable: 1\n\n[group web]\nIN HTTP(ACCEPT)\n"
TAKEN = {
    VM: "scsi0: nas:100/vm-100-disk-0.qcow2\nparent: old\n\n[PENDING]\nmemory: 512\n\n[old]\n"
        "args: -fw_cfg name=opt/com.coreos/config,file=/etc/pve/ignition/100.ign\n",
    CT: "rootfs: local-lvm:vm-101-disk-0,size=8G\n",
    "firewall/100.fw": "[OPTIONS]\nenable: 1\n\n[RULES]\nGROUP web\n",
    "priv/storage/nas.pw": "password=made up\n",
    "nodes/node2/host.fw": "[OPTIONS]\nnftables: 1\n",
    "ignition/100.ign": "{}\n",
}
OWN = TAKEN | {"storage.cfg": LOCAL + THIN + "\n" + NAS, "firewall/cluster.fw": FIREWALL,
               "user.cfg": "user:guest@pve:1:0::::::\n", "jobs.cfg": "vzdump: nightly\n\tall 1\n"}
THEIRS = {"storage.cfg": "# ours\n" + LOCAL + THIN + "\tnodes node1\n", "firewall/cluster.fw": FIREWALL}
LATE = {"nodes/node2/lxc/102.conf": "late\n", "firewall/102.fw": "[OPTIONS]\n"}
MERGED = "# ours\n" + LOCAL + THIN + "\tnodes node1,node2\n\n" + NAS + "\tnodes node2\n"


class KeepGuests(ClusterTest):
    def prepare(self):
        lab = self.machines(2, networks=1)
        lab.form([1])
        self.put(1, THEIRS)
        self.fresh_node()
        return lab

    def fresh_node(self):
        self.lab[2].cfsd.start()
        self.lab.wait_writable([2])
        self.put(2, OWN)
        self.lab[2].shell("cd /etc/pve; chmod 600 ignition/100.ign; chmod 700 ignition")

    def start_again(self):
        """Both machines as prepare() has left them."""
        self.lab[2].pvecm("leave")
        self.lab[2].stop()
        self.lab.wait_writable([1])
        self.lab[2].shell("rm -r /var/lib/pve-cluster")
        self.lab[1].shell("cd /etc/pve; rm -rf nodes/node2 firewall ignition priv/storage")
        self.put(1, THEIRS)
        self.fresh_node()

    def put(self, node, files):
        commands = ["mkdir -p ./%s; printf %%s '%s' >%s" % (os.path.dirname(path), text, path)
                    for path, text in files.items()]
        self.lab[node].shell("\n".join(["cd /etc/pve", *commands]))

    def assert_files(self, node, files):
        self.assertEqual(self.lab[node].shell("cd /etc/pve; cat " + " ".join(files)), "".join(files.values()))

    def assert_joined(self):
        self.lab.wait_writable([1, 2])
        self.lab[1].shell("echo seen >/etc/pve/mark")  # node1 has applied all before this
        for node in 1, 2:
            self.assert_files(node, TAKEN | {"storage.cfg": MERGED})
        self.lab[2].shell("test ! -e %s; test ! -e /etc/pve/user.cfg; test ! -e /etc/pve/priv/lock/file-storage_cfg"
                          % JOURNAL)
        self.assertEqual(self.lab[1].shell("cd /etc/pve; stat -c %a ignition ignition/*; find -name '.joining*'"),
                         "700\n600\n")
        self.assertNotIn("The join of", self.lab[2].attempt("pvecm", "health")[1])

    def assert_unfinished(self):
        status, out, err = self.lab[2].attempt("pvecm", "health")
        self.assertEqual(status, 2, out + err)
        self.assertIn("repeat '%s'" % COMMAND, out)
        problem = json.loads(self.lab[2].attempt("pvecm", "explain", "-json")[1])["problems"][0]
        self.assertEqual(problem["cause"], "unfinished_join")

    def guests(self, node):
        return self.lab[node].shell("cd /etc/pve/nodes; ls */*/*.conf").split()

    def crash(self):
        self.lab[2].kill()
        self.lab[2].shell("umount -l /etc/pve || true")

    def start_what_it_has(self):
        lab = self.lab
        lab[2].start(*["totemd"] * (lab[2].attempt("test", "-e", CONF)[0] == 0), "cfsd")
        wait_for("cfsd", lambda: lab[2].status() or not lab[2].runs("cfsd"), 30)

    def go_on_without_the_other(self, node):
        wait_for("node%d to be alone"
                 % node, lambda: re.search(r"Nodes: +1\n", self.lab[node].attempt("pvecm", "status")[1]), 30)
        self.lab[node].pvecm("expected", "1", "-yes")
        self.lab.wait_writable([node], 60)

    def removed_during_a_power_cut(self):
        self.crash()
        self.go_on_without_the_other(1)
        self.lab[1].pvecm("delnode", "node2")
        self.start_what_it_has()

    def boot_without_a_database(self):
        self.kill_at(CONF + ".pvecm-new", "unlink,unlinkat")
        self.start_what_it_has()
        self.lab.wait_writable([2])

    def assert_as_before(self):
        self.lab.wait_writable([1, 2])
        self.assert_files(2, OWN)
        self.lab[2].shell("test ! -e %s; test ! -e %s" % (CONF, JOURNAL))
        self.assertNotIn("node2", self.lab[1].shell("cat /etc/pve/corosync.conf /etc/pve/storage.cfg"))

    def refused(self, *words):
        status, out, err = self.lab[2].attempt("pvecm", *words)
        self.assertEqual(status, 255, out + err)
        return err

    def kill_at(self, path, call):
        """Kills the join when it is about to make that system call on `path`."""
        status, out, err = self.lab[2].attempt("strace", "-o", "/dev/null", "-P", path, "-e",
                                               "inject=%s:signal=KILL" % call, "pvecm", *ADD)
        self.assertIn(status, (-9, 137), out + err)


class Joins(KeepGuests):
    def test_the_node_is_the_clusters_nfs_server(self):
        self.prepare()
        self.put(1, {"storage.cfg": "nfs: shared\n\tserver 10.99.0.2\n\texport /tank\n"})
        self.put(2, {"storage.cfg": OWN["storage.cfg"] + "\ndir: tank\n\tpath /tank\n"})
        self.assertIn("storage 'tank' is the cluster's storage 'shared' under another name", self.refused(*ADD))

    def test_uids_are_compared_and_used_ids_are_merged_under_their_lock(self):
        lab = self.prepare()
        ids, lock = "virtual-guest/used-guest-ids", "/etc/pve/priv/lock/file-virtual-guest_used-guest-ids"
        meta = "meta: ctime=1,rtime=2,uid=abcdefghijklmnopqrst\n"
        self.put(1, {ids: "102-105\n", "nodes/node1/lxc/105.conf": meta})
        self.put(2, {ids: "100-101\n200\n", "nodes/node2/lxc/200.conf": meta})
        self.assertIn("guest 200 has the same uid as the cluster's guest 105", self.refused(*ADD))
        self.put(2, {"nodes/node2/lxc/200.conf": "meta: ctime=1\n"})
        self.kill_at(lock, "mkdir")
        self.assert_files(1, {ids: "102-105\n"})
        self.put(1, {ids: "102-106\n"})
        lab[2].shell(COMMAND)
        self.assert_joined()
        self.assert_files(1, {ids: "100-106\n200\n"})
        lab[1].shell("test ! -e " + lock)

    def test_refusals_and_then_the_join_of_the_guide(self):
        lab = self.prepare()
        self.assertIn("To take them along, add -keep-guests", self.refused("add", "node1"))
        self.assertIn("-keep-guests", lab[2].succeed("pvecm", "add", "--help"))
        self.put(1, {"nodes/node1/qemu-server/101.conf": "", "firewall/cluster.fw": "",
                     "storage.cfg": "dir: nas\n\tpath /nas\n"})
        self.assertRegex(self.refused(*ADD, "-force"),
                         r"\* storage 'nas' means two things.*\n\* this node would lose its firewall.*\n"
                         r"\* guest 100 would lose its firewall.*\n"
                         r"\* guest 100 uses the firewall's group 'web'.*\n\* guest 101 has an id.*\nNothing was")
        lab[1].shell("rm /etc/pve/qemu-server/101.conf")
        self.put(1, THEIRS)
        self.assert_as_before()

        example = shown.read(shown.GUIDE).split("```sh\n$ " + COMMAND + "\n")[1].split("```")[0]
        printed = lab[2].shell(COMMAND)
        self.assertTrue(shown.Step(2, COMMAND, example).matches(printed), printed)
        self.assert_joined()


class Interruptions(KeepGuests):
    def test_both_sides_go_on_alone(self):
        lab = self.prepare()
        self.kill_at("/etc/pve/priv/lock/file-storage_cfg", "mkdir")
        self.removed_during_a_power_cut()
        self.go_on_without_the_other(2)
        self.assert_unfinished()
        lab[2].shell(COMMAND + " -force")
        self.assert_joined()

    def test_a_guest_made_on_the_empty_node(self):
        lab = self.prepare()
        self.boot_without_a_database()
        self.assert_unfinished()
        self.put(2, LATE | {VM: "its id looked free\n"})
        self.assertIn("guest 100 exists twice", self.refused(*ADD))
        lab[2].shell("rm /etc/pve/" + VM)
        lab[2].shell(COMMAND)
        self.assert_joined()
        self.assert_files(1, LATE)

    def test_guests_that_have_arrived_are_the_clusters(self):
        lab = self.prepare()
        self.put(2, {"nodes/node2/lxc/%d.conf" % number: "" for number in (97, 98, 99)})
        self.kill_at("/etc/pve/nodes/node2/qemu-server/.joining-100", "unlink,unlinkat")
        self.assert_unfinished()
        # The journal does not know yet that 99 has arrived.
        lab[1].shell("cd /etc/pve/nodes; mv node2/lxc/97.conf node1/lxc; rm node2/lxc/98.conf node2/lxc/99.conf")
        self.assertIn("moved or removed since: 97, 98, 99.", lab[2].shell(COMMAND))
        self.assert_joined()
        self.assertEqual(self.guests(1), ["node1/lxc/97.conf", "node2/lxc/101.conf", "node2/qemu-server/100.conf"])


@harness.long_only
class Troubles(KeepGuests):
    def test_the_preview_resolves_servers_and_sees_the_clusters_keys(self):
        lab = self.prepare()
        pbs = "\npbs: pbs\n\tserver backup.example\n"
        lab[2].shell("echo 192.0.2.7 nas.example >>/etc/hosts")
        self.put(2, {"storage.cfg": OWN["storage.cfg"] + pbs})
        self.put(1, {"storage.cfg": "cifs: shared\n\tserver 192.0.2.7\n\tshare guests\n" + pbs,
                     "priv/storage/pbs.enc": "made up"})
        self.assertRegex(self.refused(*ADD), r"'nas' is the cluster's storage 'shared'.*\n"
                                             r".*'pbs' has another encryption key.*\nNothing was changed")

    def test_a_journal_of_release_0_5_0(self):
        lab = self.prepare()
        self.kill_at("/etc/pve/" + CT, "renameat2")
        with open(os.path.join(harness.SOURCE, "tests", "data", "released", "unfinished-join-0.5.0")) as file:
            journal = file.read()
        lab[2].shell("cd /var/lib/pve-cluster/backup; mv before-join-* " + re.search(r"before-join-\d{10}", journal)[0])
        lab[2].write(JOURNAL, journal)
        self.assert_unfinished()
        self.put(1, {VM: "edited\n"})
        lab[2].shell(COMMAND)
        self.assert_files(2, TAKEN | {VM: "edited\n", "storage.cfg": MERGED})

    def test_removed_when_some_guests_have_arrived(self):
        lab = self.prepare()
        self.put(2, {"nodes/node2/lxc/99.conf": ""})
        self.kill_at("/etc/pve/" + CT, "renameat2")
        lab[2].shell("rm /etc/pve/lxc/99.conf; echo edited >/etc/pve/" + VM)
        self.removed_during_a_power_cut()
        self.go_on_without_the_other(2)
        self.put(2, LATE)
        lab[2].shell(COMMAND)
        lab[1].shell("echo seen >/etc/pve/mark")
        self.assert_files(1, TAKEN | LATE | {VM: "edited\n"})
        self.assertEqual(len(self.guests(1)), 3)

    def test_a_join_without_guests_finds_one_on_the_empty_node(self):
        lab = self.machines(2, networks=1)
        lab.form([1])
        lab[2].attempt("strace", "-o", "/dev/null", "-P", CONF + ".pvecm-new", "-e", "inject=unlink:signal=KILL",
                       "pvecm", "add", "node1")
        self.start_what_it_has()
        self.put(2, LATE)
        self.assertIn("repeat 'pvecm add node1'", lab[2].attempt("pvecm", "health")[1])
        self.assertIn("To take them along, add -keep-guests", self.refused("add", "node1"))
        lab[2].shell(COMMAND)
        self.assert_files(2, LATE)

    def test_leave_when_some_guests_have_arrived(self):
        lab = self.prepare()
        self.kill_at("/etc/pve/" + CT, "renameat2")
        self.put(2, LATE | {VM: "edited\n"})
        lab[2].pvecm("leave")
        self.assert_files(2, OWN | LATE | {VM: "edited\n"})
        lab[2].shell("test ! -e %s; test ! -e %s" % (CONF, JOURNAL))

    def test_killed_at_each_sync_while_it_gets_its_files_back(self):
        lab = self.prepare()
        for count in itertools.count(1):
            self.boot_without_a_database()
            self.put(2, LATE)
            self.assertTrue(killed_at(lab[2], "fsync", count, *ADD))
            print("killed at fsync %d" % count, flush=True)
            back = "before-undo" in lab[2].shell(
                "ls /var/lib/pve-cluster/backup") and lab[2].attempt("grep", "-q", "installed", JOURNAL)[0] == 0
            self.crash()
            self.start_what_it_has()
            self.assert_unfinished()
            lab[2].shell(COMMAND)
            self.assert_joined()
            self.assert_files(1, LATE)
            if back:
                break
            self.start_again()

    def test_under_proxmox_at_a_terminal(self):
        lab = self.prepare()
        lab[2].write(TOOLS + "/pvecm.distrib", stand_in(), "755")
        lab[2].write(TOOLS + "/systemctl", "#!/bin/sh\n", "755")
        self.put(2, {"ha/resources.cfg": "vm: 100\n"})
        lab[2].shell("cp /bin/sleep /run/pve-ha-lrm; /run/pve-ha-lrm 300 &>/dev/null & echo $! >/run/lrm.pid")
        self.assertIn("* HA runs on this node", self.refused(*ADD))
        lab[2].shell("kill $(cat /run/lrm.pid)")
        for answer, status, check in ("no", 255, self.assert_as_before), ("yes", 0, self.assert_joined):
            result = lab[2].attempt("python3", "-c", EXPECT, '[["Join cluster \'lab\'?", "%s"]]' % answer,
                                    "pvecm", *ADD, "-fingerprint", CERTIFICATE)
            self.assertEqual(result[0], status, result)
            check()
        self.assertEqual(lab[2].shell("cat /run/proxmox.log"), "updatecerts --force\n")

    def test_it_waits_for_the_storage_lock_and_an_id_taken_meanwhile_undoes_it(self):
        lab = self.prepare()
        lab[1].shell("mkdir /etc/pve/priv/lock/file-storage_cfg")
        joining = lab[2].popen("pvecm", *ADD)
        self.assertTrue(any("cfs lock 'file-storage_cfg'" in line for line in joining.stdout))
        lab[1].shell("cd /etc/pve; echo theirs >lxc/100.conf; rmdir priv/lock/file-storage_cfg")
        self.assertRegex(joining.communicate(timeout=120)[0], "(?s)guest 100 has an id.*are as they were")
        self.assert_as_before()
        lab[1].shell("cd /etc/pve; test ! -e firewall/100.fw; rm lxc/100.conf")
        lab[2].pvecm(*ADD)
        self.assert_joined()

    def test_an_id_taken_when_other_guests_have_arrived(self):
        lab = self.prepare()
        self.kill_at("/etc/pve/" + CT, "renameat2")
        lab[1].shell("cd /etc/pve; echo theirs >qemu-server/101.conf; echo edited >" + VM)
        self.assertRegex(self.refused(*ADD), r"now:\n\* guest 101 has an id.*\nThis node has joined")
        self.assert_unfinished()
        lab[1].shell("rm /etc/pve/qemu-server/101.conf")
        lab[2].pvecm("add", "node1")
        self.assert_files(2, TAKEN | {VM: "edited\n", "storage.cfg": MERGED})

    def test_leave_gives_an_interrupted_join_up(self):
        lab = self.prepare()
        self.kill_at("/etc/pve/priv/lock/file-storage_cfg", "mkdir")
        lab[2].pvecm("leave")
        self.assert_as_before()

    def test_a_guest_made_between_two_attempts(self):
        lab = self.prepare()
        self.kill_at("/var/lib/pve-cluster/cfs.db.mark", "unlink,unlinkat")
        lab[2].cfsd.start()
        lab.wait_writable([2])
        self.put(2, LATE)
        lab[2].pvecm(*ADD)
        self.assert_joined()
        self.assert_files(1, LATE)

    def test_killed_while_it_undoes_the_join(self):
        lab = self.prepare()
        self.kill_at("/etc/pve/priv/lock/file-storage_cfg", "mkdir")
        lab[1].shell("echo theirs >/etc/pve/lxc/100.conf")
        self.kill_at("/var/lib/pve-cluster/cfs.db", "unlink,unlinkat")
        lab[1].shell("rm /etc/pve/lxc/100.conf")
        lab[2].pvecm(*ADD)
        self.assert_joined()

    def test_the_last_guest_is_in_the_backlog_of_a_slow_disk(self):
        """Only a node that is a cluster has a backlog."""
        lab = self.prepare()
        lab[2].pvecm("create", "own", "-start")
        lab[2].shell(r"""sed 's/^quorum {/&\n  files_follow_quorum: yes\n  files_disk_wait: 0/' %s >/run/new.conf
                         pvecm config apply /run/new.conf; rm /etc/pve/%s""" % (CONF, CT))
        lab[2].stop("cfsd")
        lab[2].shell("%s setsid --fork cfsd -f </dev/null &>>/var/log/corosync/cfsd.log" % " ".join(SLOW_SYNCS))
        lab.wait_writable([2])
        lab[2].shell("echo 4000 >/run/sync_ms")
        joining = lab[2].popen("env", *SLOW_SYNCS[1:], "pvecm", *ADD, "-force")
        self.assertTrue(any("takes along" in line for line in joining.stdout))
        self.put(2, {"filler": "keeps the disk busy", CT: TAKEN[CT]})
        lab[2].shell("test -e /run/cfsd.backlog")
        said = joining.communicate(timeout=120)[0]
        self.assertEqual(joining.returncode, 0, said)
        self.assert_joined()

    def both_sides_lose_power_on_slow_disks(self, option=""):
        lab = self.prepare()
        lab[1].shell(r"""sed 's/^quorum {/&\n  files_follow_quorum: yes\n  %s/' %s >/run/new.conf
                         pvecm config apply /run/new.conf""" % (option, CONF))
        self.kill_at("/etc/pve/priv/lock/file-storage_cfg", "mkdir")
        for node in 1, 2:
            lab[node].stop("cfsd")
            lab[node].shell("%s setsid --fork cfsd -f </dev/null &>>/var/log/corosync/cfsd.log" % " ".join(SLOW_SYNCS))
        lab.wait_writable([1, 2])
        for node in 1, 2:
            lab[node].shell("echo 3000 >/run/sync_ms")
        lab[2].shell(COMMAND)
        for node in 1, 2:
            lab[node].kill()
            lab[node].shell("umount -l /etc/pve || true; rm -f /run/cfsd.backlog")
        for node in 1, 2:
            lab[node].start()
        self.assert_joined()

    def test_both_sides_lose_power_with_a_backlog(self):
        self.both_sides_lose_power_on_slow_disks("files_disk_wait: 0")

    def test_both_sides_lose_power_after_writes_that_waited(self):
        self.both_sides_lose_power_on_slow_disks()

    def kill_at_each(self, calls, sync_ms=0):
        """The node also loses power after every second kill."""
        lab = self.prepare()
        if sync_ms:
            pvecm = os.path.join(harness.BIN, "pvecm")
            lab[2].shell("rm %s/pvecm; echo %d >/run/sync_ms" % (TOOLS, sync_ms))
            lab[2].write(TOOLS + "/pvecm", '#!/bin/sh\n%s exec %s "$@"\n' % (" ".join(SLOW_SYNCS), pvecm), "755")
        for count in itertools.count(1):
            if not killed_at(lab[2], calls, count, *ADD):
                break
            print("killed at %s %d" % (calls, count), flush=True)
            if count % 2:
                self.crash()
                self.start_what_it_has()
            if lab[2].attempt("test", "-e", JOURNAL)[0] == 0:
                self.assert_unfinished()
            status, out, err = lab[2].attempt("pvecm", *ADD)
            self.assertTrue(status == 0 or "already in a cluster" in err, out + err)
            self.assert_joined()
            self.start_again()
        self.assert_joined()
        self.assertGreater(count, 4)

    def test_killed_at_each_sync(self):
        self.kill_at_each("fsync")

    def test_killed_at_each_file_of_the_cluster_on_a_slow_disk(self):
        self.kill_at_each("renameat2", sync_ms=200)


if __name__ == "__main__":
    unittest.main()
