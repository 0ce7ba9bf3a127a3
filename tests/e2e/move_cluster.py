"""Stock clusters of corosync on booted machines, for the tests of quorate-move."""

import os
import re
import shutil

import booted_machines
import harness
import machines
import proxmox_packages
from harness import wait_for

VERSION = 8 if booted_machines.suite() == "bookworm" else 9
KEY = "quorate test key " * 16
GUEST = "nodes/node%d/qemu-server/%d.conf"
FILES = [("storage.cfg", b"dir: local"), ("ha/resources.cfg", b"vm: 100\n")]
DEVICE = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.99.0.%d\nalgorithm: ffsplit\ntls: off\n}\n}"
JOBS = """
crm_attribute --name stonith-enabled --update false
crm_attribute --type rsc_defaults --name resource-stickiness --update 100
for k in 1 2 3; do
    cibadmin --create --allow-create --scope resources -X "<primitive id='job$k' class='systemd' type='job@$k'/>"
done
"""


def readme_commands(package: str = "quorate-totemd") -> list[str]:
    """The README's commands to unpack the package, to check the node and to install it."""
    with open(os.path.join(harness.SOURCE, "README.md")) as file:
        block = file.read().split("## Move your cluster")[1].split("```")[1]
    return [line.split("  #")[0].replace("quorate-totemd_", package + "_") for line in block.strip().splitlines()]


class MoveTest(booted_machines.BootedTest):
    def cluster_of_corosync(self, count, proxmox=(), quorum="", secauth=True, networks=1, device=False):
        """Each Proxmox node has one guest that starts at boot."""
        lab = self.lab = self.booted(count + device, networks)
        if device:
            self.start_arbiter(count + 1)
            quorum = DEVICE % (count + 1)
        lab.transport, lab.secauth, lab.quorum = "knet", secauth, quorum
        lab.token, lab.totem = 3000, "config_version: 1"
        self.conf = lab.conf().replace("to_syslog: no", "to_syslog: yes")
        files = [*FILES, ("corosync.conf", self.conf.encode())]
        files += [(GUEST % (node, 100 * node), b"onboot: 1\n") for node in proxmox]
        for node in lab.nodes():
            lab.make_stock(node)
            lab.install("corosync", [node])
            lab.write(node, machines.CONF, self.conf)
            lab.write(node, machines.KEY, KEY, "400")
            lab.shell(node, "systemctl restart corosync")
            if device:
                lab.install("corosync-qdevice", [node])
                lab.shell(node, "systemctl enable --now corosync-qdevice")
            if node in proxmox:
                proxmox_packages.install(lab, node, VERSION, files)
        lab.wait_members(lab.nodes(), 30)
        wait_for("all votes", lambda: re.search(r"Total votes: +%d" % (count + device),
                                                lab.tool(1, "corosync-quorumtool", "-s")), 60)
        self.wait_pmxcfs(proxmox, "yes")
        return lab

    def start_arbiter(self, machine):
        """That machine is no node."""
        lab = self.lab
        del lab.daemons[machine]
        lab.shell(machine, "mkdir -p /etc/corosync/qnetd/nssdb; touch /etc/corosync/qnetd/nssdb/cert9.db")
        lab.install("corosync-qnetd", [machine])
        lab.write(machine, "/etc/default/corosync-qnetd", 'COROSYNC_QNETD_OPTIONS="-s off"\n')
        lab.shell(machine, "systemctl reset-failed; systemctl restart corosync-qnetd")

    def proxmox_with_ha(self, count, **options):
        lab = self.cluster_of_corosync(count, range(1, count + 1), **options)
        for node in lab.nodes():
            proxmox_packages.install_services(lab, node)
        self.assert_ha_runs()
        return lab

    def pacemaker(self, count, **options):
        lab = self.cluster_of_corosync(count, **options)
        for node in lab.nodes():
            lab.write(node, "/etc/systemd/system/job@.service", "[Service]\nExecStart=sleep infinity\n")
            lab.shell(node, "rm -f /var/lib/pacemaker/cib/*")
            lab.install("pacemaker pacemaker-cli-utils", [node])
            lab.shell(node, "systemctl enable --now pacemaker")
        wait_for("Pacemaker's DC", lambda: "partition" in lab.run(1, "crm_mon", "-1", check=False), 90)
        lab.shell(1, JOBS)
        wait_for("the resources", lambda: lab.run(1, "crm_mon", "-1").count("Started") == 3, 60)
        return lab

    def unpack(self, package="quorate-totemd", node=1):
        """Does the README's first step, and returns its command that installs."""
        shutil.copy(booted_machines.packages()[package], self.lab.booted[node].path("/root"))
        unpack, _check, install = readme_commands(package)
        self.lab.shell(node, unpack)
        return install

    def move(self, command, node=1, typed="yes\n", status=0):
        """All that the command prints."""
        got, out, _ = self.lab.attempt(node, "bash", "-c", command + " 2>&1", typed=typed, timeout=1200)
        if "QUORATE_SHOW" in os.environ:
            print("node%d# %s\n%s" % (node, command, out), flush=True)
        self.assertEqual(got, status, out)
        return out

    def packages(self):
        query = "dpkg-query -W -f='${db:Status-Status} ${Package}\n' corosync 'quorate*' | sed -n 's/^installed //p'"
        return [self.lab.shell(node, query).strip() for node in self.lab.nodes()]

    def serving(self, nodes=()):
        """What is mounted on each node, asked over ssh, which needs root's key from there."""
        return [self.lab.succeed(1, "ssh", "node%d" % node, "findmnt -no FSTYPE /etc/pve").strip().replace(
            "tmpfs", "pmxcfs").replace("fuse.cfsd", "fuse").replace("fuse", "cfsd")
            for node in nodes or self.lab.nodes()]

    def wait_pmxcfs(self, nodes, quorate):
        for node in nodes:
            wait_for("pmxcfs on node%d, quorate: %s" % (node, quorate),
                     lambda: self.lab.run(node, "cat", "/run/pmxcfs.quorate", check=False) == quorate, 40)

    def events(self, node, kind):
        lines = self.lab.run(node, "cat", "/var/log/proxmox-events", check=False).splitlines()
        return [line for line in lines if line.startswith(kind)]

    def assert_ha_runs(self, nodes=()):
        """And that it has never been without a write while its watchdog was open."""
        for node in nodes or self.lab.nodes():
            wait_for("HA on node%d" % node, lambda: self.lab.run(node, "ls", "/run").count("watchdog.pve") == 2, 20)
            self.assertEqual(self.events(node, ("watchdog", "refused")), [], "node%d" % node)

    def assert_nothing_is_left(self):
        for node in self.lab.nodes():
            self.assertEqual(self.lab.shell(node, "dpkg --audit; find /var/lib /var/cache /run -maxdepth 1 -type d "
                                                  "-name 'quorate-move*' -printf '%p: ' -exec ls {} +"), "")
            self.assertNotRegex(self.lab.shell(node, "systemctl --failed; find /etc/systemd/system -xtype l"),
                                "cfsd|totemd|quorate")
