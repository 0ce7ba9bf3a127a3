#!/usr/bin/env python3
"""pvecm on the nodes of Proxmox VE, and behind the buttons of its web interface.

proxmox-pvecm stands in for Proxmox's own program.
"""

import json
import unittest

import booted_machines
import machines
import proxmox_packages
from harness import long_only
from machines import TOOLS
from proxmox_stand_in import CERTIFICATE, stand_in

PVEPROXY = """[Service]
ExecStartPre=-/usr/bin/pvecm updatecerts --silent
ExecStartPre=cp /etc/pve/local/pve-ssl.pem /run/%N.pem
ExecStart=sleep infinity
ExecReload=cp /etc/pve/local/pve-ssl.pem /run/%N.pem
"""
LATER_PVECM = """#!/bin/sh
case $* in
    'help ca' | 'help qdevice later') echo "USAGE: pvecm $2" ;;
    ca* | 'help ca rotate' | 'qdevice later '*) printf %s, "$@"; cat; exit 7 ;;
    *) echo "ERROR: unknown command '$2'" >&2; exit 255 ;;
esac
"""


class ProxmoxNodes(machines.MachinesTest):
    def proxmox(self, count):
        lab = self.machines(count)
        for node in lab.nodes():
            lab.write(node, TOOLS + "/pvecm.distrib", stand_in(), "755")
            lab.write(node, TOOLS + "/systemctl", '#!/bin/sh\necho "systemctl $*" >>/run/proxmox.log\n', "755")
        return lab

    def calls(self, lab, node):
        return lab.shell(node, "cat /run/proxmox.log; rm /run/proxmox.log").splitlines()

    def test_certificates_and_ssh_trust_are_made_by_proxmox(self):
        lab = self.proxmox(2)
        for command in "status", "nodes":
            self.assertEqual(lab.attempt(2, "pvecm", command)[0], 2)

        lab.shell(2, "touch /run/proxmox.fails")
        self.assertEqual(lab.attempt(2, "pvecm", "add", "node1", "-fingerprint", CERTIFICATE, "-ring0_addr",
                                     "10.99.0.2", "-link1", "priority=5,address=10.99.1.2", "-force")[0], 13)
        self.assertEqual(lab.attempt(2, "pvecm", "updatecerts", "-s", "--force", "0"),
                         (13, "", "no quorum - unable to update files\n"))
        self.assertEqual(self.calls(lab, 2), [
            "add node1 --fingerprint %s --link1 priority=5,address=10.99.1.2 --link0 10.99.0.2 --force" % CERTIFICATE,
            "updatecerts --silent"])
        lab.shell(2, "rm /run/proxmox.fails")

        status, _, err = lab.attempt(1, "pvecm", "create", "lab", "-start")
        self.assertEqual(status, 0, err)
        self.assertRegex(err, "corosync cannot run this cluster.*-transport knet.*quorate-move to-knet")
        self.assertEqual(self.calls(lab, 1), ["updatecerts"])
        self.assertEqual(json.loads(lab.pvecm(2, "add", "node1", "-json"))["nodeid"], 2)
        self.assertEqual(self.calls(lab, 2),
                         ["updatecerts --force", "systemctl try-reload-or-restart pvedaemon pveproxy"])
        self.assertEqual(lab.shell(2, "cat /etc/pve/local/pve-ssl.pem /etc/pve/priv/authorized_keys"),
                         "CA of node1\nroot@node1\nroot@node2\n")

        # Proxmox keeps the host keys in the nodes' directories only.
        lab.shell(2, "rm /etc/ssh/known_hosts")
        lab.pvecm(2, "rotate-key")
        self.assertIn("node1: included", lab.pvecm(2, "report", "/run/report.tar.gz"))
        status, out, err = lab.attempt(2, "pvecm", "preflight", "10.99.0.1")
        self.assertIn(status, (0, 1), err)  # a busy machine may fail the limit of the round trip
        self.assertIn("node1", out)

        # Without a migration network, it listens on the host name's address.
        tunnel = lab.background(1, "pvecm", "mtunnel", "-run-command", "--", "echo", "guest")
        self.assertEqual([tunnel.stdout.readline() for _ in range(2)], ["10.99.0.1\n", "60000\n"])
        self.assertEqual(lab.shell(2, "cat </dev/tcp/10.99.0.1/60000"), "guest\n")

        # Proxmox's scripts expect no question, but an answer that is given counts.
        lab.stop_daemons(2)
        lab.wait_members([1], 20, quorate=False)
        self.assertEqual(lab.attempt(1, "pvecm", "expected", "1", typed="no\n")[0], 255)
        self.assertEqual(lab.pvecm(1, "expected", "1"), "")
        lab.wait_writable([1])

    def test_the_file_with_a_stale_host_key_is_named(self):
        lab = self.proxmox(2)
        lab.form()
        stale = "/etc/pve/nodes/node2/ssh_known_hosts"
        lab.shell(1, "ssh-keygen -q -t ed25519 -N '' -f /run/old; echo node2 $(cat /run/old.pub) >" + stale)
        # The administrator has accepted the new key, under the address.
        lab.shell(1, "sed -i 's/^node?,//' /etc/ssh/known_hosts")
        status, _, err = lab.attempt(1, "pvecm", "preflight", "10.99.0.2")
        self.assertEqual(status, 255)
        self.assertIn("delete %s, which holds its old host key" % stale, err)
        lab.shell(1, "rm " + stale)
        status, _, err = lab.attempt(1, "pvecm", "preflight", "10.99.0.2")
        self.assertIn(status, (0, 1), err)  # a busy machine may fail the limit of the round trip

    def test_proxmox_runs_the_commands_that_only_it_knows(self):
        lab = self.proxmox(1)
        lab.write(1, TOOLS + "/pvecm.distrib", LATER_PVECM, "755")
        for command in "ca rotate", "ca", "help ca rotate", "qdevice later --force 1":
            self.assertEqual(lab.attempt(1, "pvecm", *command.split(), typed="input"),
                             (7, command.replace(" ", ",") + ",input", ""))
        for command, ours in (("stauts", "Did you mean:\n  status"), ("qdevice sxtup", "  qdevice repair"),
                              ("help stauts", "Did you mean"), ("qdevice", "incomplete"), ("c", "pvecm create")):
            status, out, err = lab.attempt(1, "pvecm", *command.split())
            self.assertEqual((status, out), (255, ""), command)
            self.assertIn(ours, err)

    def test_while_pmxcfs_is_in_charge_proxmox_runs_its_own_commands(self):
        lab = self.proxmox(1)
        lab.write(1, TOOLS + "/pvecm.distrib", '#!/bin/sh\nprintf "%s," "$@"; cat; exit 7\n', "755")
        lab.shell(1, "ln -s /dev/null /etc/systemd/system/cfsd.service")
        for command in ("mtunnel -migration_network 10.99.0.0/24 -get_migration_ip", "mtunnel -run-command -- cat -v",
                        "create lab", "add node2 --unknown", "addnode node2", "deln node2", "qdevice setup 10.99.0.9",
                        "qdevice remove", "updatecerts --force"):
            self.assertEqual(lab.attempt(1, "pvecm", *command.split(), typed="input"),
                             (7, command.replace(" ", ",") + ",input", ""))
        self.assertIn("pmxcfs still serves /etc/pve", lab.attempt(1, "pvecm", "leave")[2])

    @long_only
    def test_a_failure_to_make_the_certificate_leaves_the_node_joined(self):
        lab = self.proxmox(2)
        lab.form([1])
        lab.shell(2, "touch /run/proxmox.fails")
        status, _, err = lab.attempt(2, "pvecm", "add", "node1")
        self.assertEqual(status, 255)
        self.assertIn("This node has joined", err)
        lab.shell(2, "rm /run/proxmox.fails; " + err.split("run: ")[1] + "test -s /etc/pve/local/pve-ssl.pem")
        self.assertIn("Nodes:            2\n", lab.pvecm(2, "status"))


@long_only
class Buttons(booted_machines.BootedTest):
    def single_nodes(self, count):
        """Proxmox nodes that have moved to cfsd. Each has a CA of its own, and more history than the one before."""
        lab = self.booted(count)
        lab.install("quorate-totemd")
        for node in lab.nodes():
            files = [("pve-root-ca.pem", b"CA of node%d\n" % node)]
            files += [("own%d-%d" % (node, k), b"x") for k in range(50 * node)]
            proxmox_packages.install(lab, node, 9 if booted_machines.suite() == "trixie" else 8, files)
            lab.install("quorate", [node])
            lab.write(node, "/usr/bin/pvecm.distrib", stand_in(), "755")
            for unit in "pveproxy", "pvedaemon":
                lab.write(node, "/etc/systemd/system/%s.service" % unit, PVEPROXY)
            lab.shell(node, "quorate-move to-cfsd; systemctl daemon-reload; systemctl start pveproxy pvedaemon")
        return lab

    def test_create_cluster_and_join_cluster(self):
        lab = self.single_nodes(4)
        lab.shell(1, "pvecm.distrib create lab; timeout 60 pvecm wait-quorum")
        self.assertIn("Transport:        knet\n", lab.pvecm(1, "status"))
        self.assertIn("Fast exclusion is on", lab.log(1))
        lab.shell(2, "for k in $(seq 200); do echo $k >/etc/pve/own2-0; done; timeout 100 pvecm.distrib add node1")
        lab.pvecm(3, "add", "node2", "--fingerprint", CERTIFICATE)
        lab.pvecm(4, "add", "node3")
        lab.wait_members(lab.nodes(), 30)
        lab.wait_writable(lab.nodes())
        for node in lab.nodes():
            self.assertEqual(lab.shell(node, "cat /run/pveproxy.pem; ls /etc/pve | grep -o ^own. | uniq"),
                             "CA of node1\nown1\n")
            self.assertRegex(lab.shell(node, "stat -c %a " + machines.KEY), "[46]00")
        for node in (2, 3):  # Proxmox's join deletes config.db
            lab.shell(node, "grep -q own%d /var/lib/pve-cluster/backup/cfs.db.replaced.*" % node)
        self.assertEqual(json.loads(lab.pvecm(1, "status", "-json"))["files"]["saved"], [])
        lab.pvecm(4, "rotate-key")


if __name__ == "__main__":
    unittest.main()
