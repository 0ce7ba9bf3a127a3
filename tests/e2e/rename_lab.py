"""A cluster in which node2 has guests and settings. Its machines take their names from /etc/hostname at boot."""

import json
import os
import stat
from collections.abc import Iterable
from typing import Any

import changes
import health_lab
import power_cuts
from harness import wait_for
from health_lab import kind_of, ongoing
from machines import CONF, SHARED_CONF

OLD, NEW = "node2", "alpha"
QNETD = 3  # the machine of a pair's quorum device
STEP_FILES = ("/etc/hostname", "/etc/hostname.pvecm-new", "/etc/hosts")
HOST_FILES = (*STEP_FILES, "/etc/hostname.pvecm-old")
KNET = r"s/udpu/knet/; s/token: 1000/token: 3000/; s/votequorum/&\n  files_follow_quorum: yes/"
# NAME stands for the node's name. Each "node2" is something else.
FILES = {
    "nodes/NAME/qemu-server/200.conf": "scsi0: node2:vm-200-disk-0\n",
    "nodes/NAME/lxc/201.conf": "hostname: node2\n",
    "nodes/NAME/host.fw": "[OPTIONS]\nenable: 1\n",
    "nodes/NAME/priv/own/key": "secret\n",
    "storage.cfg": "# node2\nzfspool: node2\n\tpool node2\n\tnodes  node2-b,NAME\n",
    "ha/rules.cfg": "node-affinity: home\n\tnodes NAME:2,node1:1\n\tresources vm:200\n",
}
MORE_FILES = {
    "ha/groups.cfg": "group: node2\n\tnodes node22,NAME:1\n",
    "multipath.cfg": "wwid: 3600a0980\n\talias node2\n\tnodes node1,NAME\n",
    "jobs.cfg": "vzdump: nightly\n\tnode NAME\n\tstorage node2\n",
    "vzdump.cron": "0 1 * * *           root vzdump 200 --node NAME --storage node2\n",
    "replication.cfg": "local: 200-0\n\ttarget node1\n\tsource NAME\n",
    "mapping/pci.cfg": "gpu\n\tmap id=8086:1234,node=NAME,path=0000:01:00\n",
    "mapping/usb.cfg": "key\r\n\tmap id=1234:5678,node=NAME\r\n",
    "mapping/directory.cfg": "share\n\tmap node=NAME,path=/srv/node2",
    "user.cfg": "acl:1:/nodes/NAME:anna@pve:PVEAdmin:\nacl:1:/storage/node2:anna@pve:PVEAdmin:\n",
}


class NamingPower(power_cuts.Power):
    """Its disks also have the files that name the host."""

    def disk(self, machine: int) -> dict[str, power_cuts.File]:
        files = super().disk(machine)
        for path in HOST_FILES:
            if os.path.exists(self.roots[machine] + path):
                files[path] = power_cuts.File(stat.S_IFREG | 0o644, 0, self.read(machine, path).encode())
        return files

    def load(self, disks: power_cuts.Disks) -> None:
        self.off(disks)
        for machine in disks:
            self.lab.run(machine, "rm", "-f", *HOST_FILES)
        super().load(disks)

    def boot(self, *machines: int) -> None:
        for machine in machines:
            self.lab.shell(machine, "hostname -F /etc/hostname; if compgen -G '/etc/corosync/qdevice/enabled-*'; "
                           "then touch %s; fi" % power_cuts.ENABLED)
        super().boot(*machines)


class EveryStepRecorder(power_cuts.Recorder):
    """Keeps a cut after each rename and removal by pvecm, except those of locks and of its own drafts."""

    def note(self, step: str) -> None:
        _, program, call, path = step.split(" ", 3)
        is_draft = "/priv/lock/" in path or "pvecm-" in path or path.startswith(("/run/", "/var/lib/"))
        if call != "sync" and (path in (*STEP_FILES, CONF) or program == "pvecm" and not is_draft):
            self.cuts[len(self.cuts)] = self.copy(step)


class RenameTest(health_lab.HealthTest):
    def build(self, count: int, device: bool = False, files: dict[str, str] = FILES) -> None:
        """A count of 1 is machine 2 in no cluster."""
        lab = self.start(count if count > 1 else 0, 2 if count == 1 else int(device), 2, KNET, daemons=())
        self.nodes = self.nodes or [2]
        self.running = self.nodes + [QNETD] * device
        self.files = files
        changes.install_device_programs(lab)
        for machine in self.running:
            lab.shell(machine, "mount -o remount,size=256m %s; hostname >/etc/hostname" % changes.DISK)
        self.power = NamingPower(lab)
        self.prepare_programs()
        self.power.boot(*self.running)
        lab.wait_writable(self.nodes, 90)
        for node in self.nodes:
            lab.pvecm(node, "updatecerts")
        if device:
            changes.start_arbiter(lab, QNETD)
            lab.pvecm(1, "qdevice", "setup", lab.address(QNETD))
        self.start_proxmox()
        for path, text in files.items():
            lab.succeed(2, "sh", "-ec", 'mkdir -p "${0%/*}"; cat >"$0"', "/etc/pve/" + path.replace("NAME", OLD),
                        typed=text.replace("NAME", OLD))
        self.wait_healthy()

    def prepare_programs(self) -> None:
        """For a test that runs other programs than this build's."""

    def start_proxmox(self) -> None:
        """What its services write at boot."""
        self.lab.shell(2, "cd /etc/pve/nodes; mkdir -p $(hostname)/{lxc,qemu-server}; cd $(hostname); "
                       "test -e pve-ssl.pem || hostname | tee pve-ssl.pem >lrm_status")

    def explain(self, node: int) -> health_lab.Json:
        """A node in no cluster has a list only while it has a problem."""
        _, out, err = self.lab.attempt(node, "pvecm", "explain", "-json", "-last", "0")
        if len(self.nodes) == 1 and "is this node part of a cluster?" in err:
            return {"problems": [], "warnings": []}
        return dict(json.loads(out))

    def findings(self, node: int) -> dict[str, Any]:
        return {kind_of(each): each for each in ongoing(self.explain(node))
                if each["cause"] not in health_lab.OF_THE_MACHINE}

    def wait_cluster(self) -> None:
        if len(self.nodes) > 1:
            self.lab.wait_members(self.nodes, 120)
        self.lab.wait_writable(self.nodes, 120)

    def reboot(self) -> None:
        self.systemctl(2, "stop", "corosync-qdevice", "totemd", "cfsd")
        self.power.cut(2)
        self.power.boot(2)
        self.wait_cluster()

    def guests(self, node: int) -> list[str]:
        """The paths of their files."""
        return sorted(self.lab.shell(node, "cd /etc/pve/nodes; find * -name '*.conf'").split())

    def assert_files(self, name: str, nodes: Iterable[int]) -> None:
        for node in nodes:
            wait_for("the guests on node%d" % node, lambda: self.guests(node) == [
                name + "/lxc/201.conf", name + "/qemu-server/200.conf"], 30)
            for path, text in self.files.items():
                with open(self.power.roots[node] + "/etc/pve/" + path.replace("NAME", name), newline="") as file:
                    self.assertEqual(file.read(), text.replace("NAME", name), path)
            listed = json.loads(self.power.read(node, "/etc/pve/.vmlist"))["ids"]
            self.assertEqual({vmid: guest["node"] for vmid, guest in listed.items()}, {"200": name, "201": name})

    def assert_named(self, name: str) -> None:
        """After the reboot, everything has that name, and nothing is wrong."""
        lab = self.lab
        self.assert_files(name, self.nodes)
        self.assertEqual(lab.shell(2, "hostname; ls /etc/pve/qemu-server/; getent hosts 10.99.0.2").split()[:4],
                         [name, "200.conf", "10.99.0.2", name])
        self.assertEqual(sorted(lab.shell(2, "ls /etc/pve/nodes").split()),
                         sorted(name if node == 2 else "node%d" % node for node in self.nodes))
        self.assertNotRegex(self.power.read(2, "/etc/pve/local/pve-ssl.pem"), "^(?!%s$)." % name)
        for node in self.nodes if len(self.nodes) > 1 else ():
            wait_for("one corosync.conf", lambda: self.power.read(node, CONF) == self.power.read(node, SHARED_CONF), 60)
            self.assertIn("    name: %s\n    nodeid: 2\n" % name, self.power.read(node, CONF))
            self.assertEqual(self.power.read_json(node, "/etc/pve/.members")["nodelist"][name]["id"], 2)
