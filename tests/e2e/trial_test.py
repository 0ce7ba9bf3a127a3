#!/usr/bin/env python3
"""quorate-trial from the unpacked package, on booted machines. QUORATE_SHOW=1 prints what it says."""

import os
import re
import shutil
import subprocess
import time
import unittest

import harness
import machines
import timeline
from harness import wait_for
from lab import ClusterTest
from move_cluster import KEY, run_move
from trial_lab import BAD_LINK, START, TRIAL, beside_corosync, plain_machines

DRILL = (r"Node 3 killed: the others waited \d+\.\d s\nNode 3 frozen: the others waited \d+\.\d s\n"
         r"Node 1 alone:  it did not write\n")
# What HA does on a node. It prints one word for each round.
HA_WRITES = r"""
my $host = shift; my ($lock, $file) = ("/etc/pve/priv/lock/ha_agent_${host}_lock", "/etc/pve/nodes/$host/lrm_status");
mkdir "/etc/pve/$_" for 'nodes', "nodes/$host", 'priv', 'priv/lock', "priv/lock/ha_agent_${host}_lock"; $| = 1;
while (1) {
    my $f;
    print utime(0, time, $lock) && open($f, '>', "$file.tmp") && syswrite($f, time . 'x' x 600) && close($f) &&
        rename("$file.tmp", $file) ? "ok\n" : "failed: $!\n";
    sleep 1;
}
"""
# Node 1 starts between the arrival of node 2's first round on a quick link 0 and on a slow link 1.
LATE_START = r"""
mount -t tmpfs none /var/tmp; mkdir -p /var/tmp/etc/corosync; ip link set lo up
printf 'nodeid: %s\nring0_addr: 127.0.0.%s\nring1_addr: 127.0.1.%s\n' 1 1 1 2 2 2 >/var/tmp/etc/corosync/corosync.conf
probe() { perl -e 'print pack "NnNdd", 7, 2, shift, 0, 0' "$2" >"/dev/udp/127.0.$1.1/15407"; }
coproc perl "$0" 7 1 15407
read -r <&"${COPROC[0]}"
probe 1 1
read -r <&"${COPROC[0]}"
for round in {2..60}; do probe 0 "$round"; probe 1 "$round"; done
grep -m1 '^figures [^ ]* 0:[1-9]' <&"${COPROC[0]}"
"""


@harness.long_only
class Prober(unittest.TestCase):
    def test_probes_from_before_its_start_are_not_lost(self):
        prober = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../packaging/trial/prober.pl")
        said = subprocess.check_output(["unshare", "-mnpf", "--kill-child", "bash", "-ec", LATE_START, prober],
                                       text=True, timeout=60)
        self.assertRegex(said, r" 0:\d+:0:.* 1:\d+:0:")


@harness.long_only
class FirstTrial(ClusterTest):
    systemd = True

    def test_the_readme(self):
        self.trial = beside_corosync(self)
        self.assertIn("nothing was changed", run_move(self.lab, START, typed="no\n", status=1))
        self.trial.assert_nothing_remains()

        began = time.monotonic()
        said = run_move(self.lab, START)
        self.assertLess(time.monotonic() - began, 300)
        self.assertRegex(said, r"(?s)UDP port 15405-15406.*240 kbit/s.*Go on\?.*Passed.*has been removed")
        self.trial.assert_nothing_remains()
        self.trial.assert_live_cluster_undisturbed()

        report = self.trial.run("report")
        self.assertIn(report, said)
        self.assertRegex(report, r"\AQuorate \S+, 3 nodes, 2 links on knet, .*\nLinux \d+\.\d+, .*\n"
                                 r"Acknowledged writes: [1-9][\d,]+\. Lost: 0\. Crashes: 0\.\n" + DRILL +
                                 r"(Link [01]: round trip .*; loss 0 %.*\n){2}(Node \d: longest pause .*\n){3}\n")
        self.assertNotIn("is down", report)
        self.assertNotRegex(report, r"node\d|10\.99|\blab\b|" + KEY[:12])

        self.lab[2].shell("journalctl --rotate; journalctl --vacuum-time=1us; rm -f /{run,var}/log/journal/*/*@*")
        self.assertIn("Failed: Node 2 has no data", self.trial.run("report", status=1))

    def test_plain_machines(self):
        """A pair on IPv6 and IPv4, of which one has a library that the other lacks."""
        self.trial = plain_machines(self, 3)
        self.assertIn("Name them", self.trial.run("start", status=1))
        library = self.lab[1].shell("cd /tmp; apt-get download -qq 'libsodium2?'; ls /tmp/libsodium*.deb").strip()
        self.lab[1].shell("dpkg -i " + library)
        self.lab[1].shell("sed -i 's/^10.99.0.1 /127.0.1.1 /' /etc/hosts")
        self.trial.take_stock()
        said = self.trial.run("start --yes node1,fd99:1::1 node2,fd99:1::2")
        self.assertIn("node 1 is node1 (10.99.0.1, fd99:1::1)", said)
        self.assertRegex(said, r"2 nodes, 2 links(?s:.*)Node 2 alone:  it did not write\nOne node had a second vote")
        self.assertRegex(said, r"Link 0: round trip .*\nLink 1: round trip ")
        self.trial.assert_nothing_remains()

    def test_a_pair_with_a_device(self):
        self.trial = beside_corosync(self, 2, device=True)
        self.assertRegex(self.trial.run("start --yes"),
                         r"a dead node stops writes: on corosync .*12\.0 s, on totemd .*12\.0 s")
        self.trial.assert_nothing_remains()
        self.trial.assert_live_cluster_undisturbed()

    def test_other_transports_and_an_untidy_file(self):
        self.trial = beside_corosync(self, networks=1, secauth=False)
        for transport in "udpu", "udp":
            conf = self.lab.conf().replace("transport: knet", "transport:\t%s \n# token: 1" % transport)
            for node in self.lab:
                node.write(machines.CONF, conf.replace("\n", "\r\n").rstrip())
            self.assertRegex(self.trial.run("start --yes"),
                             "(?s)3 nodes, 1 link on %s, .*Link 0: round trip" % transport)
        self.trial.assert_nothing_remains()
        self.trial.assert_live_cluster_undisturbed()

    def test_a_routed_mesh_with_its_addresses_on_lo(self):
        """ssh reaches a node only by its name."""
        self.trial = plain_machines(self, 2)
        listed = "".join("node {\nname: node%d\nnodeid: %d\nring0_addr: 10.98.0.%d\n}\n" % (k, k, k) for k in (1, 2))
        for node, other in (1, 2), (2, 1):
            self.lab[node].shell("mkdir /etc/corosync; ip address add 10.98.0.%d/32 dev lo;"
                                 "ip route add 10.98.0.%d via 10.99.1.%d" % (node, other, other))
            self.lab[node].write(machines.CONF, "totem {\nversion: 2\n}\nnodelist {\n%s}\n" % listed)
        self.assertRegex(self.trial.run("start --yes"),
                         r"(?s)node 2 is node2 \(10\.98\.0\.2\).*Link 0: round trip.*Passed")


@harness.long_only
class Figures(ClusterTest):
    systemd = True

    def freeze(self, node):
        """Waits until it has written again, and ends the trial. Returns the report."""
        self.lab[node].shell("systemctl kill -s STOP quorate-trial; sleep 5; systemctl kill -s CONT quorate-trial")
        count = self.trial.in_trial(node, "ls etc/pve/nodes/node%d" % node)
        wait_for("a write", lambda: self.trial.in_trial(node, "ls etc/pve/nodes/node%d" % node) != count, 60)
        self.trial.run("stop")
        return self.trial.run("report")

    @harness.runs_alone
    def test_the_token_that_the_report_names_keeps_a_frozen_node(self):
        self.trial = beside_corosync(self)
        self.trial.run("start --yes --for 1h")
        report = self.freeze(1)
        self.assertIn("dropped node 1, which had paused", report)
        self.assertAlmostEqual(float(re.search(r"Node 1: longest pause (\S+) s", report)[1]), 5.1, delta=0.25)
        token, failover = re.search(r"Raise token to (\d+) .* stops writes for about (\S+) s", report).groups()
        self.assertLessEqual(int(token), 2 * 4500)  # a node is excluded after 1.1 tokens, so 4500 would not do
        least, most = re.findall(r"not scheduled for (\d+) to (\d+) ms", self.trial.trial_journal(1))[-1]
        self.assertTrue(4850 < int(least) and 5000 <= int(most) < 5350, (least, most))

        self.lab[1].write(machines.CONF, self.lab.conf().replace("token: 3000", "token: " + token))
        self.trial.run("start --yes --for 1h")
        report = self.freeze(1)
        self.assertRegex(report, r" - +node 1 paused\n\nPassed")
        self.assertAlmostEqual(float(re.search(r"killed: the others waited (\S+) s", report)[1]), float(failover),
                               delta=float(failover) / 4)

    def test_delay_and_loss_on_one_link(self):
        self.trial = beside_corosync(self)
        relay = subprocess.Popen(timeline.in_switch(self.lab, "python3", "-c", BAD_LINK), stdout=subprocess.PIPE,
                                 text=True)
        self.lab.children.append(relay)
        self.assertEqual(relay.stdout.readline(), "ready\n")
        timeline.drop(self.lab, "iifname { net1port1, net1port2, net1port3 } meta l4proto udp")
        said = self.trial.run("start --yes")
        sound, bad = ((float(trip), float(loss)) for trip, loss in re.findall(
            r"Link [01]: round trip (\S+) ms.*; loss (\S+) %", said))
        harness.record("trial", "20 ms each way, 2 % loss", "round trip %g ms, loss %g %%" % bad)
        self.assertAlmostEqual(bad[0], 40, delta=10)
        self.assertAlmostEqual(bad[1], 2, delta=0.5)
        self.assertTrue(sound[0] < 2 and sound[1] == 0, sound)

    def test_a_blocked_second_link_is_no_reason_for_a_higher_token(self):
        self.trial = beside_corosync(self)
        self.trial.drop_ports(3, "15406")
        down = "Link 1 is down between nodes 1 and 3, 2 and 3. .* UDP port 15406"
        self.assertRegex(self.trial.run("start --yes --for 1h"), r"Link 1: .* but down for the ring\n(?s:.*)" + down)
        for way in "iifname", "oifname":
            timeline.drop(self.lab, way + " port3 meta l4proto udp")
        self.trial.wait_report(r"dropped node 3(?s:.*)leave token alone.* Link 1 was down then\.\n" + down)
        self.lab.heal()
        self.trial.run("stop")
        self.assertNotIn("Raise token", self.trial.run("report"))


@harness.long_only
class Hazards(ClusterTest):
    """One trial, which has started while node 3's corosync was stopped, and node 1 had a filesystem mounted."""

    systemd = True

    @classmethod
    def setUpClass(cls):
        owner = cls()
        cls.addClassCleanup(owner.doCleanups)
        cls.trial = beside_corosync(owner)
        cls.lab = owner.lab
        cls.lab[3].shell("systemctl stop corosync")
        cls.lab[1].shell("mount --make-rshared /; mount --mkdir -t tmpfs backups /usr/local/backups")
        cls.trial.run("start --yes --for 1h")

    def test_it_does_not_take_the_place_of_a_stopped_corosync(self):
        self.lab.wait_members([1, 2], 5)
        status, files = self.trial.in_trial(3, "cat etc/corosync/corosync.conf; base64 -w0 etc/corosync/authkey")
        self.assertEqual(re.findall(r"mcastport: (\d+)", files), ["15405", "15406"])
        self.assertNotIn("cluster_name: lab", files)
        self.assertNotIn(self.lab[3].succeed("base64", "-w0", machines.KEY), files)
        self.assertNotEqual(self.trial.in_trial(3, "ls /etc/corosync")[0], 0)
        self.lab[3].shell("systemctl start corosync")
        self.lab.wait_members([1, 2, 3], 60)

    def test_a_frozen_mount_hangs_nothing_on_the_host(self):
        cfsd = self.trial.pid(2, "cfsd")
        self.assertIn(" /var/tmp/etc/pve ", self.lab[2].succeed("cat", "/proc/%s/mountinfo" % cfsd))
        self.lab[2].shell("""kill -STOP {0}; trap 'kill -CONT {0}' EXIT
            timeout -s KILL 30 sh -ec 'df -a; find /var /run /tmp; tar -c /var/tmp | wc -c'""".format(cfsd))

    def test_an_unmounted_filesystem_is_released(self):
        mounts = "cat /proc/%s/mountinfo" % self.trial.pid(1, "cfsd")
        self.assertIn("backups", self.lab[1].shell(mounts))
        self.lab[1].shell("umount /usr/local/backups")
        self.assertNotIn("backups", self.lab[1].shell(mounts))

    def test_it_has_no_priority_and_locks_no_memory(self):
        for program in "totemd", "cfsd":
            pid = self.trial.pid(1, program)
            self.assertEqual(set(self.lab[1].shell("ps -Lo cls=,ni= -p " + pid).split()), {"TS", "0"})
            self.assertNotIn("realtime", self.lab[1].shell("ionice -p $(ls /proc/%s/task)" % pid))
            self.assertRegex(self.lab[1].shell("cat /proc/%s/status" % pid), r"(?s)Uid:\s+6\d{4}\s.*VmLck:\s+0 kB")

    def test_killed_daemons_leave_nothing_in_shared_memory(self):
        """The drill has killed those of node 3."""
        self.assertIn("qb-", self.trial.in_trial(3, "ls /dev/shm")[1])
        self.assertEqual(self.lab[3].shell("find /dev/shm -mindepth 1 ! -user root"), "")

    def test_it_does_not_log_as_corosync(self):
        self.assertIn("A new membership", self.trial.trial_journal(1))
        names = self.lab[1].shell("journalctl -o export _SYSTEMD_UNIT=quorate-trial.service | grep -a ^SYSLOG_ID")
        self.assertEqual(set(names.split()), {"SYSLOG_IDENTIFIER=quorate-trial"})

    def test_totemctl_does_not_reach_the_live_corosync(self):
        root = "/proc/%s/root/var/tmp" % self.trial.pid(1, "supervisor")
        self.lab[1].shell("cp /root/trial/usr/sbin/totemctl " + root)
        ask = "LD_LIBRARY_PATH={0}/lib {0}/totemctl cmap -g totem.cluster_name"
        self.assertIn("= lab", self.lab[1].shell(ask.format(root)))
        status, said = self.trial.in_trial(1, ask.format("/var/tmp"))
        self.assertNotIn(status, (0, 126, 127), said)
        self.assertNotIn("= lab", said)

    def test_memory_files_and_log_lines_are_bounded(self):
        self.assertRegex(self.lab[2].shell("cat /proc/%s/limits" % self.trial.pid(2, "cfsd")),
                         r"Max file size +\d+ +%d .*\nMax data size +\d+ +%d " % (128 << 20, 256 << 20))
        self.assertIn("No space", self.trial.in_trial(2, "(fallocate -l 65M /dev/shm/big; rm /dev/shm/big)")[1])
        self.lab[2].shell("seq 50000 >/proc/%s/fd/2" % self.trial.pid(2, "cfsd"))
        wait_for("the limit", lambda: "MUTED log" in self.trial.trial_journal(2), 30)
        self.assertLess(self.trial.trial_journal(2).count("\n"), 700)

    def test_a_second_trial_is_refused_and_leaves_the_first_alone(self):
        self.assertIn("node1, node2, node3: a trial runs there already", self.trial.run("start --yes", status=1))
        self.assertEqual({node.unit("quorate-trial") for node in self.lab}, {"active"})


@harness.long_only
class Endings(ClusterTest):
    systemd = True

    def start_until(self, moment, answer="echo yes"):
        """Leaves the command running on node 1, as the unit "user"."""
        self.lab[1].shell("systemd-run -G -u user bash -c 'exec %s start --for 7d < <(%s) &>/root/trial/said'"
                          % (TRIAL, answer))
        self.trial.stock[1].add("/root/trial/said")
        wait_for(moment, lambda: moment in self.lab[1].read("/root/trial/said", check=False), 200)

    def test_a_pause_a_lost_write_and_stop(self):
        self.trial = beside_corosync(self)
        self.trial.run("start --yes --for 7d")
        totemd = self.trial.pid(1, "totemd")  # the others have just logged the drill's pause, and would keep quiet
        self.lab[1].shell("kill -STOP " + totemd)
        wait_for("the drop", lambda: "EVENT dropped 1" in self.trial.trial_journal(2), 60)
        self.lab[1].shell("kill -CONT " + totemd)
        self.assertEqual(
            self.trial.wait_report(r" (-|late token) +dropped node 1, which had paused(?s:.*)Raise token to"), 0)
        wait_for("an undone rename", lambda: self.trial.in_trial(
            1, "mv etc/pve/nodes/node3/count.* etc/pve/nodes/node3/count.1")[0] == 0, 60)
        self.assertEqual(self.trial.wait_report(r"Lost: [1-9]"), 1)
        self.trial.run("stop")
        self.trial.assert_nothing_remains()
        self.assertEqual(re.findall("Failed.*", self.trial.run("report", status=1)),
                         ["Failed: Acknowledged writes were lost."])
        self.trial.assert_live_cluster_undisturbed()

    def test_a_crash_and_a_trial_that_grows(self):
        self.trial = beside_corosync(self)
        self.trial.run("start --yes --for 1h")
        self.lab[2].shell("kill -ABRT " + self.trial.pid(2, "totemd"))
        self.assertEqual(self.trial.wait_report(r"Crashes: 1(?s:.*)Failed: On node 2, totemd crashed"), 1)
        self.assertEqual(self.trial.in_trial(3, "for k in 1 2 3; do fallocate -l 100M var/$k; done"), (0, ""))
        self.trial.wait_report("Node 3 ended the trial, since its disk")
        self.trial.assert_nothing_remains([2, 3])
        self.trial.run("stop")
        self.trial.assert_nothing_remains()
        self.trial.assert_live_cluster_undisturbed()

    def test_expiry(self):
        self.trial = beside_corosync(self)
        self.assertIn("goes on watching", self.trial.run("start --yes --for 40s"))
        self.trial.assert_nothing_remains(seconds=120)
        self.assertNotRegex(self.trial.run("report"), "so far|dropped node \\d|no quorum")

        self.trial.run("start --yes --for 30s")
        self.lab[3].shell("systemctl kill -s STOP quorate-trial")
        self.trial.assert_nothing_remains(seconds=360)
        self.assertIn("Node 3 left the trial early", self.trial.run("report", status=1))
        self.trial.assert_live_cluster_undisturbed()

    def test_a_killed_command(self):
        self.trial = beside_corosync(self)
        for how, moment in ("KILL", "Go on?"), ("KILL", "is frozen"), ("INT", "is killed"), ("HUP", "is killed"):
            answer = "sleep 600" if moment == "Go on?" else "echo yes"
            self.start_until(moment, answer)
            self.lab[1].shell("kill -%s $(systemctl show --value -p MainPID user); rm /root/trial/said" % how)
            self.trial.assert_nothing_remains(seconds=90)
            self.lab[1].wait_unit("user", "inactive")
        self.assertIn("The drill did not pass", self.trial.run("report", status=1))
        self.trial.assert_live_cluster_undisturbed()

    def test_reboots(self):
        self.trial = beside_corosync(self)
        self.trial.run("start --yes --for 7d")
        self.lab[3].shell("journalctl --sync")
        self.lab[3].reboot(power_cut=True)
        self.lab[2].reboot()
        self.lab.wait_members(self.lab, 60)
        self.trial.assert_nothing_remains([2, 3])
        self.assertEqual(self.trial.wait_report(r"Node 2 was rebooted(?s:.*)Node 3 left the trial early.*not rejoin"),
                         1)
        self.assertNotRegex(self.trial.last_report, "Raise token|Failed: Node 2")
        self.trial.run("stop")
        self.trial.assert_nothing_remains()

    def test_orderly_reboots_in_turn(self):
        """The first is of the node that reports."""
        self.trial = beside_corosync(self)
        self.trial.run("start --yes --for 7d")
        self.lab[1].reboot()
        self.lab.wait_members(self.lab, 60)
        self.assertEqual(self.trial.wait_report(r"so far(?s:.*)Node 1 was rebooted or shut down on day \d \d\d:\d\d"),
                         0)
        self.assertNotIn("EVENT dropped", self.trial.trial_journal(2))  # it has said goodbye, so nobody has waited
        self.assertNotIn("too few", self.trial.last_report)
        self.lab[2].reboot()
        self.lab.wait_members(self.lab, 60)
        self.assertEqual(self.trial.wait_report(r"Node 2 was rebooted.*\nFrom day .* too few nodes were left"), 0)
        self.assertNotIn("token", self.trial.last_report.replace("late token", ""))
        self.lab[3].shell("systemctl stop quorate-trial")
        self.assertEqual(re.findall("Failed: Node . left", self.trial.run("report", status=1)), ["Failed: Node 3 left"])
        self.trial.assert_nothing_remains()

        self.start_until("is frozen")
        self.lab[1].reboot()
        self.trial.assert_nothing_remains(seconds=300)
        self.assertRegex(self.trial.run("report", status=1),
                         r"Node 1 was rebooted .* and the drill\. Start the trial again")

    def test_a_pair_loses_the_node_with_the_second_vote(self):
        self.trial = beside_corosync(self, 2, device=True)
        said = self.trial.run("start --yes --for 7d")
        first = int(re.search(r"node \d is node(\d)", said)[1])
        self.lab[first].reboot()
        self.assertEqual(self.trial.wait_report(r"node %d left; no quorum .*; no write for 60 s" % first, seconds=180),
                         0)
        self.assertNotRegex(self.trial.last_report, "Raise token|HA resets")
        self.trial.run("stop")
        self.trial.assert_nothing_remains()

    def test_power_cuts_during_the_drill(self):
        """Of the frozen node, and then of the one that leads the drill."""
        self.trial = beside_corosync(self)
        self.start_until("is frozen")
        self.lab[3].reboot(power_cut=True)
        self.lab[1].wait_unit("user", "inactive", 300)
        said = self.lab[1].shell("cat /root/trial/said; rm /root/trial/said")
        self.assertRegex(said, r"(?s)Failed: The drill did not pass.*The trial has been removed")
        self.assertNotIn("Broken pipe", said)
        self.trial.assert_nothing_remains()

        self.start_until("is alone")
        self.lab[1].reboot(power_cut=True)
        self.trial.assert_nothing_remains(seconds=300)
        self.assertIn("Node 1 left the trial early", self.trial.run("report", status=1))


@harness.long_only
class Refusals(ClusterTest):
    systemd = True

    def test_each_obstacle(self):
        self.trial = beside_corosync(self)
        drop_in = "/run/systemd/system/service.d"
        journal = "/run/systemd/journald.conf.d"
        for make, undo, why in (
                ("mount -t tmpfs -o size=1G tmpfs /var/tmp", "umount /var/tmp", "/var/tmp has less than 2 GiB free"),
                ("mount -t tmpfs -o noexec tmpfs /var/tmp", "umount /var/tmp", "it runs no programs from /var/tmp"),
                ("chmod 600 /dev/fuse", "chmod 666 /dev/fuse", "only root may open /dev/fuse"),
                (r"mkdir -p %s; printf '[Service]\nRestrictNamespaces=~user' >%s/no.conf" % (drop_in, drop_in),
                 "rm -r " + drop_in, "it forbids user namespaces"),
                (r"mkdir %s; printf '[Journal]\nStorage=none' >%s/no.conf; systemctl restart systemd-journald"
                 % (journal, journal), "rm -r %s; systemctl restart systemd-journald" % journal,
                 "its journal does not keep"),
                ("systemd-run -G -u other --socket-property=ListenDatagram=15406 true",
                 "systemctl stop other.socket", "UDP port 15406 is in use"),
                (r"systemctl stop corosync; sed -i 's/^totem {/&\ninterface {\nmcastport: 15400\n}/' " + machines.CONF,
                 "sed -i s/15400/5405/ " + machines.CONF, "port 15405 is too near to corosync's port 15400"),
                ("systemctl stop ssh", "systemctl start ssh", "root cannot log in")):
            with self.subTest(why):
                self.lab[2].shell(make + "; systemctl daemon-reload")
                said = self.trial.run("start --yes", status=1)
                self.lab[2].shell(undo + "; systemctl daemon-reload")
                self.assertRegex(said, r"\AProblem: node2: %s.*\nFailed: nothing was changed.*\n\Z" % why)
                self.assertNotIn("--without", said)
                self.trial.assert_nothing_remains()
        self.assertIn("node1, node2, node3: port 5410 is too near", self.trial.run("start --yes --port 5410", status=1))

        self.trial.drop_ports(3, "15405-15406")
        self.assertRegex(self.trial.run("start --yes", status=1), "no cluster formed.*UDP port 15405-15406")
        self.trial.assert_nothing_remains()


@harness.long_only
class Journal(ClusterTest):
    systemd = True

    def test_the_check_lists_a_late_token_and_gives_up_on_a_stuck_node(self):
        self.trial = beside_corosync(self)
        self.lab[3].shell("systemctl kill -s STOP corosync")
        wait_for("a late token", lambda: "Token has not been" in self.lab[1].totemd.log(), 30)
        self.lab[3].shell("systemctl kill -s CONT corosync")
        self.lab.wait_members(self.lab, 60)
        self.assertRegex(run_move(self.lab, "/root/trial/usr/sbin/quorate-move check"),
                         r"node3: the journal reaches back only to .*\n  .*  at least \d+\.\d s late on .*node1.*\n"
                         r"At these moments, Quorate might have dropped a node.*\n\nPassed")

        for node, program in (2, "journalctl"), (3, "systemd-analyze"):
            self.lab[node].write("/usr/sbin/" + program, "#!/bin/sh\nexec sleep 3600\n", "755")
        self.assertRegex(run_move(self.lab, "/root/trial/usr/sbin/quorate-move check"),
                         r"node2: not read, .* does not answer\n  node3: not read, .* within 20 s\n(?s:.*)Passed")


@harness.long_only
@unittest.skipUnless(os.environ.get("PMXCFS"), "needs PMXCFS=PROGRAM")
class BesidePmxcfs(ClusterTest):
    """The trial watches for QUORATE_MINUTES."""

    systemd = True

    def start_pmxcfs(self, node):
        """It brings along the libraries of this host that the machine lacks."""
        lab, machine, program = self.lab, self.lab[node].machine, os.environ["PMXCFS"]
        own = lab[node].shell("mkdir -p /opt/pmxcfs /etc/pve; ldconfig -p")
        for name, path in re.findall(r"(\S+) => (/\S+)", subprocess.check_output(["ldd", program], text=True)):
            if name + " (" not in own:
                shutil.copy(path, machine.path("/opt/pmxcfs/" + name))
        shutil.copy(program, machine.path("/opt/pmxcfs/pmxcfs"))
        lab[node].shell("systemd-run -u pmxcfs -E LD_LIBRARY_PATH=/opt/pmxcfs /opt/pmxcfs/pmxcfs -f")

    def watch(self, count, **options):
        self.trial = beside_corosync(self, count, **options)
        for node in self.lab:
            self.start_pmxcfs(node)
            node.write("/root/ha.pl", HA_WRITES)
        for node in self.lab:
            ready = """[ $(grep -c '"online": 1' /etc/pve/.members) = %d ] && touch /etc/pve/probe""" % count
            wait_for("pmxcfs", lambda: node.attempt("sh", "-c", ready)[0] == 0, 90)
            node.shell("systemd-run -u ha -p StandardOutput=file:/root/rounds perl /root/ha.pl node%d" % node)
            wait_for("HA's writes", lambda: "ok" in node.read("/root/rounds", check=False), 30)
        self.trial.take_stock()
        minutes = int(os.environ.get("QUORATE_MINUTES", "2"))
        self.trial.run("start --yes --for %dm" % minutes)
        for node in self.lab:
            node.wait_unit("quorate-trial", "inactive", 60 * minutes + 120)
        self.trial.run("report")
        self.trial.assert_live_cluster_undisturbed()
        rounds = [line for node in self.lab for line in node.read("/root/rounds").splitlines()]
        harness.record("trial", "%d nodes, %d minutes" % (count, minutes), "%d rounds of HA on pmxcfs" % len(rounds))
        self.assertEqual(set(rounds), {"ok"})
        self.assertGreater(len(rounds), 30 * minutes * count)
        for node in self.lab:  # pmxcfs's own database comes and goes
            self.trial.stock[node] |= {path for path in self.trial.inventory(node)
                                       if path.startswith("/var/lib/pve-cluster/")}
        self.trial.assert_nothing_remains()

    def test_three_nodes(self):
        self.watch(3)

    def test_a_pair_with_a_device(self):
        self.watch(2, device=True)


if __name__ == "__main__":
    unittest.main()
