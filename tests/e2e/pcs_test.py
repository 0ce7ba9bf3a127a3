#!/usr/bin/env python3
"""Debian's unmodified pcs and crmsh manage a cluster under systemd: first on corosync, and then on the package
quorate-totemd, with the same steps and the same expectations."""

import re
import subprocess
import unittest

import booted_machines
import harness
from booted_machines import apt
from harness import wait_for
from lab import ClusterTest

STACK = "corosync-qdevice pacemaker pacemaker-cli-utils pcs crmsh"
PASSWORD = "only-in-this-lab"
# Debian starts a cluster of one at the installation.
PREPARE = """
echo hacluster:%s | chpasswd
pcs cluster destroy
printf '[Service]\\nExecStart=sleep infinity\\n' >/etc/systemd/system/job.service
systemctl daemon-reload
systemctl reset-failed
systemctl start pcsd
""" % PASSWORD


def drop_in_commands():
    """As quorate-move prints them."""
    table = subprocess.check_output([booted_machines.PACKAGING + "/list-differences"], text=True)
    return re.search(r"(?m)^kill-by-name\t.*`(mkdir .*?)`", table).group(1)


class Steps:
    """node1 and node2 are the cluster. node3 is first a third node, and then the quorum device."""

    def said(self, command, node=1):
        status, out, err = self.lab[node].attempt("bash", "-ec", command, timeout=600)
        self.assertEqual(status, 0, "%s on node%d:\n%s%s" % (command, node, out, err))
        return out + err

    def expect(self, command, pattern, nodes=(1,)):
        def matches():
            answers.append(self.lab[node].attempt("bash", "-ec", command))
            return answers[-1][0] == 0 and re.search(pattern, answers[-1][1], re.S)
        for node in nodes:
            answers = []
            try:
                wait_for("%r from %s on node%d" % (pattern, command, node), matches, 180)
            except AssertionError as error:
                self.fail("%s\nexit %d\n%s%s" % (error, *answers[-1]))

    def expect_online(self, *nodes):
        names = " ".join("node%d" % node for node in nodes)
        self.expect("crm_mon -1", r"partition with quorum.*Online: \[ %s \].*job.*Started" % names, nodes)

    def expect_votes(self, votes, flags, nodes=(1, 2)):
        self.expect("pcs quorum status", r"Expected votes: +%d\n.*Total votes: +%d\n.*Flags: +%s *\n" %
                    (votes, votes, flags), nodes)

    def daemons(self):
        return [self.lab[node].unit("corosync", "MainPID") for node in (1, 2)]

    def install(self):
        lab = self.machines(3, networks=2, offline=booted_machines.OFFLINE + " pcs crmsh")
        for node in lab:
            lab.install(self.package, [node])
            self.said("DEBIAN_FRONTEND=noninteractive apt-get install -y " + STACK, node)
            self.said(PREPARE, node)
            self.assertEqual(self.said("dpkg -S /usr/sbin/corosync", node).split(":")[0], self.package)

    def set_up_cluster(self):
        self.said("pcs host auth node1 node2 node3 -u hacluster -p " + PASSWORD)
        self.said("pcs cluster setup lab node1 addr=10.99.0.1 node2 addr=10.99.0.2 --start --enable --wait=300")
        self.said("pcs property set stonith-enabled=false; pcs resource create job systemd:job")
        self.expect_online(1, 2)

    def show_status(self):
        self.expect("pcs status --full", r"Cluster name: lab\n.*Stack: corosync.*corosync: active/enabled")
        self.expect("pcs status corosync", r"\n +1 +1 node1 \(local\)\n +2 +1 node2\n")
        self.expect("pcs status nodes corosync", r"Online: node1 node2\n Offline:\s*$")
        self.expect_votes(2, "2Node Quorate WaitForAll")

    def add_and_remove_a_node(self):
        self.said("pcs cluster node add node3 addr=10.99.0.3 --start --wait=300")
        self.expect_online(1, 2, 3)
        self.expect_votes(3, "Quorate", (1, 2, 3))
        status, _, err = self.lab[1].attempt("pcs", "cluster", "stop", "node2", "node3")
        self.assertEqual(status, 1)
        self.assertIn("will cause a loss of the quorum", err)
        self.said("pcs cluster node remove node3")
        self.expect_online(1, 2)
        self.expect_votes(2, "2Node Quorate WaitForAll")
        self.assertEqual(self.lab[3].unit("corosync"), "inactive")

    def expect_links(self, *links):
        rows = "".join(r" +LINK: %d [^\n]* enabled connected[^\n]*\n%s" % (link, self.health) for link in links)
        self.expect("corosync-cfgtool -n", r" reachable\n%s\s*$" % rows, (1, 2))

    def add_and_remove_a_link(self):
        self.said("pcs cluster link add node1=10.99.1.1 node2=10.99.1.2 options linknumber=1 link_priority=5")
        self.expect_links(0, 1)
        self.said("pcs cluster link remove 0")
        self.expect_links(1)
        self.said("pcs cluster link add node1=10.99.0.1 node2=10.99.0.2 options linknumber=0")
        self.expect_links(0, 1)
        self.said("pcs cluster link remove 1")
        self.expect_links(0)

    def change_the_token_and_the_key(self):
        self.said("pcs cluster config update totem token=5000")
        self.expect("corosync-cmapctl -g runtime.config.totem.token", "= 5000\n", (1, 2))
        self.said("pcs cluster authkey corosync")
        self.expect_links(0)

    def add_and_remove_a_device(self):
        self.lab.install("corosync-qnetd", [3])
        self.said("pcs qdevice start net", 3)
        self.said("pcs quorum device add model net host=node3 algorithm=ffsplit")
        self.expect_votes(3, "Quorate Qdevice")
        self.expect("pcs quorum device status", r"State:\s+Connected")
        self.said("pcs quorum device remove")
        self.expect_votes(2, "2Node Quorate WaitForAll")

    def use_crmsh(self):
        self.expect("crm status", r"partition with quorum.*Online: \[ node1 node2 \]")
        self.expect("crm cluster status", r"Name: lab\n.*corosync +active.*nodeid: +2:\s+connected")
        self.expect("crm corosync status quorum", r"Quorate: +Yes")
        self.said("crm cluster stop", 2)
        self.assertEqual(self.lab[2].unit("corosync"), "inactive")
        self.expect("pcs status nodes corosync", r"Online: node1\n Offline: node2")
        self.expect_online(1)
        self.said("crm cluster start", 2)
        self.expect_online(1, 2)

    def kill_with_the_drop_in(self):
        """Under corosync the link leads nowhere, as before a move."""
        self.said(drop_in_commands(), 2)
        self.said("pcs cluster stop --force; pcs cluster start", 2)
        self.expect_online(1, 2)
        self.check_names()
        self.said("pcs cluster kill", 2)
        self.expect("journalctl -u corosync", "code=killed, status=9/KILL", [2])
        self.said("systemctl stop pacemaker; pcs cluster start", 2)
        self.expect_online(1, 2)

    def check_names(self):
        crash_test = "from crmsh.crash_test import utils; print(utils.get_process_status('corosync')[1])"
        for command in "pgrep -x corosync", "pidof corosync", 'python3 -c "%s"' % crash_test:
            self.assertEqual(self.said(command, 2).strip(), self.daemons()[1], command)

    def stop_cluster(self):
        self.said("pcs cluster stop --all")
        self.assertEqual([self.lab[node].unit("corosync") for node in (1, 2)], ["inactive"] * 2)

    def test_the_life_of_a_cluster(self):
        self.install()
        self.set_up_cluster()
        self.show_status()
        before = self.daemons()
        self.add_and_remove_a_node()
        self.add_and_remove_a_link()
        self.change_the_token_and_the_key()
        self.add_and_remove_a_device()
        self.assertEqual(self.daemons(), before)
        self.use_crmsh()
        self.kill_with_the_drop_in()
        self.stop_cluster()


@harness.long_only
class OnCorosync(Steps, ClusterTest):
    systemd = True
    package = "corosync"
    health = ""


@harness.long_only
class OnTotemd(Steps, ClusterTest):
    systemd = True
    package = "quorate-totemd"
    health = r"( +up since [^\n]*\n)?"  # see "Differences of the tools" in docs/reference/ipc.md

    def test_the_life_of_a_cluster(self):
        super().test_the_life_of_a_cluster()
        self.purge_the_drop_in()

    def purge_the_drop_in(self):
        apt(self.lab[2], "install", "--purge", "corosync")
        self.assertEqual(self.said("ls /etc/systemd/system/corosync.service.d", 2), "")
        self.assertEqual(self.lab[2].unit("corosync", "NeedDaemonReload"), "no")

    def check_names(self):
        super().check_names()
        plain, renamed = self.daemons()
        self.assertEqual(self.said("pgrep -x totemd").strip(), plain)
        for command in "pidof totemd", "pgrep -f '/usr/sbin/[t]otemd -f'":
            self.assertEqual(self.said(command, 2).strip(), renamed, command)
        self.expect("totemctl explain", "No problem", [2])
        self.assertIn("frames in use", self.said("corosync-blackbox", 2))
        self.assertRegex(self.said("quorate-move check", 2),
                         r"(?s)\[kill-by-name\].*gains nothing.*under Pacemaker.*\nPassed")


if __name__ == "__main__":
    unittest.main()
