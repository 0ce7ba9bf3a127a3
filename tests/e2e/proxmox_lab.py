"""A cluster as under Proxmox VE: encrypted knet, files_follow_quorum, a guest, and the writes of HA."""

import json

import admin_lab
import device_lab
from device_lab import DEVICE, QNETD
from files import MOUNT
from harness import OURS, wait_for

OPTION = "files_follow_quorum: yes\n"
KNET = {"transport": "knet", "secauth": True, "networks": 2}
GUEST = "nodes/node1/qemu-server/100.conf"
# It writes while it can. At each start it rewrites one more file, as a boot does.
HA = """d=/etc/pve/nodes/node$0
until mkdir -p $d /etc/pve/priv && date >/etc/pve/priv/authorized_keys; do sleep 1; done
while sleep 1; do date >$d/lrm_status.tmp.7 && mv $d/lrm_status.tmp.7 $d/lrm_status; done"""


class ProxmoxTest(admin_lab.AdminTest):
    def run_ha(self, *nodes):
        for node in nodes:
            self.lab.lab("start", str(node), "ha%d" % node, "flock", "-n", "/run/ha", "sh", "-c", HA, str(node))

    def add_guest(self, *nodes):
        self.shell(1, "mkdir -p %s/nodes/node1/qemu-server" % MOUNT)
        self.write(1, GUEST, "memory: 512")
        self.spread(1, *nodes)

    def begin(self, count, quorum=OPTION):
        self.ring([OURS] * count, quorum=quorum, **KNET)
        self.add_guest(*self.lab.nodes())

    def status_changes(self, node):
        version = self.status(node)["version"]
        wait_for("HA's status of node %d" % node, lambda: self.status(node)["version"] >= version + 6, 30)

    def problems(self, node):
        found = json.loads(self.attempt(node, "explain", "--json")[1])
        return {each["cause"]: json.dumps(each) for each in found["problems"] + found["warnings"]}

    def wait_regular(self, nodes):
        self.wait_status(nodes, 40, writable=True, synced=nodes, override=False)

    def work(self, node):
        self.shell(node, "mkdir %s/work; cd %s/work; for i in $(seq 100); do echo $i >$i; done" % (MOUNT, MOUNT))


class DeviceTest(device_lab.DevicePrograms, ProxmoxTest):
    def begin_with_device(self, count=2, algorithm="ffsplit"):
        arbiter = count + 1
        device = DEVICE.replace("ffsplit", algorithm).replace("votes: 1", "votes: %d" % (count - 1))
        self.lab = self.cluster([OURS] * count, quorum=OPTION + device.replace("0.3", "0.%d" % arbiter), strangers=1,
                                **KNET)
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.lab.run(arbiter, "mkdir", "-p", "/run/corosync-qnetd")
        self.background(self.lab, arbiter, "qnetd", QNETD, "-f", "-s", "off")
        self.boot(*self.lab.nodes())
        self.wait_regular(self.lab.nodes())
        for node in self.lab.nodes():
            wait_for("the device's vote", lambda: "A,V," in self.attempt(node, "status")[1], 40)
        self.add_guest(*self.lab.nodes())

    def boot(self, *nodes):
        super().boot(*nodes)
        for node in nodes:
            self.lab.run(node, "mkdir", "-p", "/run/corosync-qdevice")
            self.start_device(self.lab, node)

    def power_off(self, *nodes):
        super().power_off(*nodes)
        for node in nodes:
            self.lab.end(node, "corosync-qdevice")
