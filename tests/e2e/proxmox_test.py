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
from lab import ClusterTest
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


class ProxmoxNodes(ClusterTest):
    def proxmox(self, count):
        lab = self.machines(count, networks=1)
        for node in lab:
            node.write(TOOLS + "/pvecm.distrib", stand_in(), "755")
            node.write(TOOLS + "/systemctl", '#!/bin/sh\necho "systemctl $*" >>/run/proxmox.log\n', "755")
        return lab

    def calls(self, lab, node):
        return lab[node].shell("cat /run/proxmox.log; rm /run/proxmox.log").splitlines()

    def test_certificates_and_ssh_trust_are_made_by_proxmox(self):
        lab = self.proxmox(2)
        for command in "status", "nodes":
            self.assertEqual(lab[2].attempt("pvecm", command)[0], 2)

        lab[2].shell("touch /run/proxmox.fails")
        self.assertEqual(lab[2].attempt("pvecm", "add", "node1", "-fingerprint", CERTIFICATE, "-ring0_addr",
                                        "10.99.0.2", "-link1", "priority=5,address=10.99.1.2", "-force")[0], 13)
        self.assertEqual(lab[2].attempt("pvecm", "updatecerts", "-s", "--force", "0"),
                         (13, "", "no quorum - unable to update files\n"))
        self.assertEqual(self.calls(lab, 2), [
            "add node1 --fingerprint %s --link1 priority=5,address=10.99.1.2 --link0 10.99.0.2 --force" % CERTIFICATE,
            "updatecerts --silent"])
        lab[2].shell("rm /run/proxmox.fails")

        status, _, err = lab[1].attempt("pvecm", "create", "lab", "-start")
        self.assertEqual(status, 0, err)
        self.assertRegex(err, "corosync cannot run this cluster.*-transport knet.*quorate-move to-knet")
        self.assertEqual(self.calls(lab, 1), ["updatecerts"])
        self.assertEqual(json.loads(lab[2].succeed("pvecm", "add", "node1", "-json"))["nodeid"], 2)
        self.assertEqual(self.calls(lab, 2),
                         ["updatecerts --force", "systemctl try-reload-or-restart pvedaemon pveproxy"])
        self.assertEqual(lab[2].shell("cat /etc/pve/local/pve-ssl.pem /etc/pve/priv/authorized_keys"),
                         "CA of node1\nroot@node1\nroot@node2\n")

        # Proxmox keeps the host keys in the nodes' directories only.
        lab[2].shell("rm /etc/ssh/known_hosts")
        lab[2].pvecm("rotate-key")
        self.assertIn("node1: included", lab[2].succeed("pvecm", "report", "/run/report.tar.gz"))
        status, out, err = lab[2].attempt("pvecm", "preflight", "10.99.0.1")
        self.assertIn(status, (0, 1), err)  # a busy machine may fail the limit of the round trip
        self.assertIn("node1", out)

        # Without a migration network, it listens on the host name's address.
        tunnel = lab[1].popen("pvecm", "mtunnel", "-run-command", "--", "echo", "guest")
        self.assertEqual([tunnel.stdout.readline() for _ in range(2)], ["10.99.0.1\n", "60000\n"])
        self.assertEqual(lab[2].shell("cat </dev/tcp/10.99.0.1/60000"), "guest\n")

        # Proxmox's scripts expect no question, but an answer that is given counts.
        lab[2].stop()
        lab.wait_members([1], 20, quorate=False)
        self.assertEqual(lab[1].attempt("pvecm", "expected", "1", typed="no\n")[0], 255)
        self.assertEqual(lab[1].succeed("pvecm", "expected", "1"), "")
        lab.wait_writable([1])

    def test_the_file_with_a_stale_host_key_is_named(self):
        lab = self.proxmox(2)
        lab.form()
        stale = "/etc/pve/nodes/node2/ssh_known_hosts"
        lab[1].shell("ssh-keygen -q -t ed25519 -N '' -f /run/old; echo node2 $(cat /run/old.pub) >" + stale)
        # The administrator has accepted the new key, under the address.
        lab[1].shell("sed -i 's/^node?,//' /etc/ssh/known_hosts")
        status, _, err = lab[1].attempt("pvecm", "preflight", "10.99.0.2")
        self.assertEqual(status, 255)
        self.assertIn("delete %s, which holds its old host key" % stale, err)
        lab[1].shell("rm " + stale)
        status, _, err = lab[1].attempt("pvecm", "preflight", "10.99.0.2")
        self.assertIn(status, (0, 1), err)  # a busy machine may fail the limit of the round trip

    def test_proxmox_runs_the_commands_that_only_it_knows(self):
        lab = self.proxmox(1)
        lab[1].write(TOOLS + "/pvecm.distrib", LATER_PVECM, "755")
        for command in "ca rotate", "ca", "help ca rotate", "qdevice later --force 1":
            self.assertEqual(lab[1].attempt("pvecm", *command.split(), typed="input"),
                             (7, command.replace(" ", ",") + ",input", ""))
        for command, ours in (("stauts", "Did you mean:\n  status"), ("qdevice sxtup", "  qdevice repair"),
                              ("help stauts", "Did you mean"), ("qdevice", "incomplete"), ("c", "pvecm create")):
            status, out, err = lab[1].attempt("pvecm", *command.split())
            self.assertEqual((status, out), (255, ""), command)
            self.assertIn(ours, err)

    def test_while_pmxcfs_is_in_charge_proxmox_runs_its_own_commands(self):
        lab = self.proxmox(1)
        lab[1].write(TOOLS + "/pvecm.distrib", '#!/bin/sh\nprintf "%s," "$@"; cat; exit 7\n', "755")
        lab[1].shell("ln -s /dev/null /etc/systemd/system/cfsd.service")
        for command in ("mtunnel -migration_network 10.99.0.0/24 -get_migration_ip", "mtunnel -run-command -- cat -v",
                        "create lab", "add node2 --unknown", "addnode node2", "deln node2", "qdevice setup 10.99.0.9",
                        "qdevice remove", "updatecerts --force"):
            self.assertEqual(lab[1].attempt("pvecm", *command.split(), typed="input"),
                             (7, command.replace(" ", ",") + ",input", ""))
        self.assertIn("pmxcfs still serves /etc/pve", lab[1].attempt("pvecm", "leave")[2])

    @long_only
    def test_a_failure_to_make_the_certificate_leaves_the_node_joined(self):
        lab = self.proxmox(2)
        lab.form([1])
        lab[2].shell("touch /run/proxmox.fails")
        status, _, err = lab[2].attempt("pvecm", "add", "node1")
        self.assertEqual(status, 255)
        self.assertIn("This node has joined", err)
        lab[2].shell("rm /run/proxmox.fails; " + err.split("run: ")[1] + "test -s /etc/pve/local/pve-ssl.pem")
        self.assertIn("Nodes:            2\n", lab[2].succeed("pvecm", "status"))


@long_only
class Buttons(ClusterTest):
    systemd = True

    def single_nodes(self, count):
        """Proxmox nodes that have moved to cfsd. Each has a CA of its own, and more history than the one before."""
        lab = self.machines(count, networks=1)
        lab.install("quorate-totemd")
        for node in lab:
            files = [("pve-root-ca.pem", b"CA of node%d\n" % node)]
            files += [("own%d-%d" % (node, k), b"x") for k in range(50 * node)]
            proxmox_packages.install(lab, node, 9 if booted_machines.suite() == "trixie" else 8, files)
            lab.install("quorate", [node])
            node.write("/usr/bin/pvecm.distrib", stand_in(), "755")
            for unit in "pveproxy", "pvedaemon":
                node.write("/etc/systemd/system/%s.service" % unit, PVEPROXY)
            node.shell("quorate-move to-cfsd; systemctl daemon-reload; systemctl start pveproxy pvedaemon")
        return lab

    def test_create_cluster_and_join_cluster(self):
        lab = self.single_nodes(4)
        lab[1].shell("pvecm.distrib create lab; timeout 60 pvecm wait-quorum")
        self.assertIn("Transport:        knet\n", lab[1].succeed("pvecm", "status"))
        self.assertIn("Fast exclusion is on", lab[1].totemd.log())
        lab[2].shell("for k in $(seq 200); do echo $k >/etc/pve/own2-0; done; timeout 100 pvecm.distrib add node1")
        lab[3].pvecm("add", "node2", "--fingerprint", CERTIFICATE)
        lab[4].pvecm("add", "node3")
        lab.wait_members(lab, 30)
        lab.wait_writable(lab)
        for node in lab:
            self.assertEqual(node.shell("cat /run/pveproxy.pem; ls /etc/pve | grep -o ^own. | uniq"),
                             "CA of node1\nown1\n")
            self.assertRegex(node.shell("stat -c %a " + machines.KEY), "[46]00")
        for node in (2, 3):  # Proxmox's join deletes config.db
            lab[node].shell("grep -q own%d /var/lib/pve-cluster/backup/cfs.db.replaced.*" % node)
        self.assertEqual(json.loads(lab[1].succeed("pvecm", "status", "-json"))["files"]["saved"], [])
        lab[4].pvecm("rotate-key")


if __name__ == "__main__":
    unittest.main()
