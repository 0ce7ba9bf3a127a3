#!/usr/bin/env python3
"""pvecm for those who come from Proxmox VE: on its nodes, and driven by scripts that were written for it.

proxmox-pvecm stands in for Proxmox's own program.
"""

import json
import sys
import unittest

import booted_machines
import harness
import machines
import proxmox_packages
from harness import long_only, wait_for
from machines import TOOLS
from proxmox_stand_in import CERTIFICATE, stand_in
from scripts import EXPECT

PASSWORD = ("Please enter superuser (root) password for 'node1':", "made up")
PVEPROXY = """[Service]
ExecStartPre=-/usr/bin/pvecm updatecerts --silent
ExecStartPre=cp /etc/pve/local/pve-ssl.pem /run/%N.pem
ExecStart=sleep infinity
ExecReload=cp /etc/pve/local/pve-ssl.pem /run/%N.pem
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


class Prompts(machines.MachinesTest):
    """node1 is a cluster. Root logs in there by password, and node2 does not know its host key."""

    def setUp(self):
        self.lab = lab = self.machines(2)
        lab.form([1])
        lab.shell(1, "sed -i '/^AuthorizedKeysFile/d' /etc/ssh/sshd_config")
        lab.allow_password(1, PASSWORD[1])
        lab.run(2, "rm", "/etc/ssh/known_hosts")
        self.fingerprint = lab.run(1, "ssh-keygen", "-lf", "/etc/ssh/host_key.pub").split()[1]

    def expect(self, steps, *command, status=0):
        got, out, err = self.lab.attempt(2, sys.executable, "-c", EXPECT, json.dumps(steps), *command, timeout=60)
        self.assertEqual(got, status, out + err)
        self.assertNotIn(PASSWORD[1], out)
        return out

    def add(self, steps, *options, status=0):
        return self.expect(steps, "pvecm", "add", "node1", *options, status=status)

    def passwords_seen(self):
        return self.lab.run(1, "cat", "/var/log/sshd.log").count(" password for root")

    def test_the_password_comes_first_and_no_host_key_goes_unchecked(self):
        self.assertIn("Host key verification failed", self.add([PASSWORD, ("fingerprint", "no")], status=255))
        self.assertIn("A certificate's fingerprint cannot", self.add([], "--fingerprint", CERTIFICATE, status=255))
        self.assertIn("does not have the fingerprint", self.add([], "--fingerprint", "SHA256:" + "A" * 43, status=255))
        self.add([(PASSWORD[0], "\3")], status=130)
        self.assertEqual(self.passwords_seen(), 0)
        self.assertIn("Check the password", self.add([(PASSWORD[0], "wrong")], "-fingerprint", self.fingerprint,
                                                     status=255))

        out = self.add([PASSWORD, ("fingerprint", "yes")])
        self.assertIn("key fingerprint is " + self.fingerprint, out)
        self.assertIn("Are you sure you want to continue connecting (yes/no)?", out)
        self.assertIn("Login succeeded.", out)
        self.assertEqual((out.count("password"), out.count("fingerprint")), (1, 1))

        self.lab.shell(1, "rm /etc/ssh/known_hosts")
        for node, other, cause in (1, 2, "Host key verification failed"), (2, 1, "Permission denied"):
            status, _, err = self.lab.attempt(node, "pvecm", "rotate-key")
            self.assertEqual(status, 255)
            self.assertRegex(err, r"\Acannot run pvecm on 'node%d': (?s:.*)%s(?s:.*)ssh-copy-id root@node%d\n\Z"
                             % (other, cause, other))

    @long_only
    def test_the_answers_may_take_longer_than_sshd_waits(self):
        self.lab.shell(1, "sed -i '1iLoginGraceTime 8\\nLogLevel VERBOSE' /etc/ssh/sshd_config; "
                          "kill -HUP $(pgrep -o -x sshd)")
        wait_for("sshd", lambda: self.lab.run(1, "grep", "-c", "listening on 0", "/var/log/sshd.log") == "3\n", 10)
        slow = EXPECT.replace("steps.pop(0)", "steps.pop(0); __import__('time').sleep(5)")
        self.lab.succeed(2, sys.executable, "-c", slow, json.dumps([PASSWORD, ("fingerprint", "yes")]),
                         "pvecm", "add", "node1")
        self.assertEqual(self.lab.run(1, "cat", "/var/log/sshd.log").count("Connection from"), 2)

    @long_only
    def test_a_known_or_given_host_key_and_the_remedy_for_rotate_key(self):
        self.assertIn("ssh-copy-id", self.lab.attempt(2, "pvecm", "add", "node1", "-fingerprint", self.fingerprint)[2])
        self.assertEqual(self.passwords_seen(), 0)
        # ssh names the host otherwise in its questions.
        self.lab.shell(2, "echo 'HostKeyAlias first' >>/etc/ssh/ssh_config")
        self.add([("root@first's password:", PASSWORD[1])], "--fingerprint", self.fingerprint)
        self.lab.shell(2, "sed -i /^HostKeyAlias/d /etc/ssh/ssh_config; pvecm leave")
        self.add([PASSWORD], "--fingerprint", self.fingerprint)
        self.expect([("(yes/no", "yes"), ("password:", PASSWORD[1])], "pvecm", "rotate-key")
        self.lab.pvecm(2, "leave")
        self.add([PASSWORD, ("fingerprint", "yes")])
        self.lab.pvecm(2, "leave")
        self.add([PASSWORD], "--fingerprint", CERTIFICATE)
        self.lab.shell(2, "ssh-keygen -q -t ed25519 -N '' -f /run/home/.ssh/id_ed25519; "
                          "sed -i /^IdentityFile/d /etc/ssh/ssh_config")
        remedy = self.lab.attempt(2, "pvecm", "rotate-key")[2].rsplit(": ", 1)[1].split()
        self.expect([("password:", PASSWORD[1])], "env", "HOME=/run/home", *remedy)
        self.lab.pvecm(2, "rotate-key")


class Links(machines.MachinesTest):
    def in_use(self, lab, transport):
        """The networks over which node1 sends to node2."""
        if transport == "knet":
            return int(lab.log(1).rsplit("host: 2 (passive) best link: ", 1)[1].split()[0]),
        links = json.loads(lab.succeed(1, "totemctl", "cfg", "-s", "--json"))["nodes"][1]["links"]
        return tuple(network for network, link in enumerate(links) if link["path"]["in_use"])

    def priorities(self, transport):
        lab = self.machines(2, networks=3)

        def uses(*networks):
            wait_for("the use of %s" % (networks,), lambda: self.in_use(lab, transport) == networks, 20)
        lab.pvecm(1, "create", "lab", "-start", "-transport", transport, "--link0", "10.99.0.1,priority=10",
                  "--link1", "priority=20,address=10.99.1.1")
        self.assertIn("networks 0 and 1 both use the address",
                      lab.attempt(2, "pvecm", "add", "node1", "--link0", "node2", "--link1", "10.99.0.2")[2])
        status, _, err = lab.attempt(2, "pvecm", "add", "node1", "--link0", "10.99.0.2,priority=10",
                                     "--link1", "10.99.1.2,priority=5")
        self.assertEqual((status, err), (0, "ignoring priority=5: link 1 has priority 20 on all nodes. "
                                            "To change it: pvecm link priority 1 5\n"))
        uses(1)
        before = lab.members(1)
        lab.pvecm(1, "link", "priority", "1", "5")
        uses(0)
        status, _, err = lab.attempt(1, "pvecm", "link", "add", "2", "node1=10.99.2.1,priority=30",
                                     "node2=10.99.2.2,priority=40")
        self.assertEqual(status, 255)
        self.assertIn("A link has one, for all nodes", err)
        self.assertIn("networks 1 and 2 both use the address",
                      lab.attempt(1, "pvecm", "link", "add", "2", "node1=10.99.2.1", "node2=10.99.1.2")[2])
        lab.pvecm(1, "link", "add", "2", "node1=10.99.2.1,priority=30", "node2=10.99.2.2")
        uses(2)
        if transport != "knet":  # libknet is slow to give up a link that is only seconds old
            lab.lab("network", "2", "blackout")
            uses(0)
        lab.shell(2, "echo written >/etc/pve/note")
        self.assertEqual(lab.members(1), before)
        return lab

    def test_udpu(self):
        self.priorities("udpu")

    @long_only
    def test_knet_also_with_corosync(self):
        lab = self.priorities("knet")
        lab.stop_daemons(2)
        lab.daemons[2] = harness.PEERS
        lab.start(2)
        lab.wait_members([1, 2], 30)
        wait_for("the use of network 2", lambda: self.in_use(lab, "knet") == (2,), 20)

    @long_only
    def test_corosync_can_run_the_file_again_once_the_second_network_is_gone(self):
        lab = self.machines(2, networks=2)
        lab.pvecm(1, "create", "lab")
        lab.shell(1, "sed -i 's/secauth: on/secauth: off/' /etc/corosync/corosync.conf")
        lab.start_daemons(1)
        lab.wait_writable([1])
        wait_for("the shared file", lambda: lab.attempt(1, "test", "-e", machines.SHARED_CONF)[0] == 0, 10)
        lab.pvecm(2, "add", "node1")
        lab.pvecm(1, "link", "add", "1", "node1=10.99.1.1", "node2=10.99.1.2", "-priority", "10")
        wait_for("the use of network 1", lambda: self.in_use(lab, "udpu") == (1,), 20)
        lab.pvecm(1, "link", "move", "0", "node1=10.99.0.1,priority=10")
        wait_for("the use of both networks", lambda: self.in_use(lab, "udpu") == (0, 1), 20)
        lab.pvecm(1, "link", "remove", "1")
        lab.stop_daemons(2)
        lab.daemons[2] = harness.PEERS
        lab.start(2)
        lab.wait_members([1, 2], 30)


if __name__ == "__main__":
    unittest.main()
