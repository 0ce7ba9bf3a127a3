#!/usr/bin/env python3
"""A node with a bad line harms only itself, and a stall of the whole network harms nobody (docs/admin/failover.md)."""

import contextlib
import json
import re
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

import twin_gaps
from twin_gaps import harness
from twin_scenario import Scenario

import timeline  # isort: skip (twin_gaps adds its folder to the path)

PROXMOX = """
totem = { transport = "knet", secauth = true, fast_exclusion = %s }
quorum.files_follow_quorum = true
workload = { messages = "1/s", writes = "6/min" }
"""
THREE = "nodes = 3\n"
TWO_AND_A_DEVICE = 'nodes = 2\nquorum.device = "ffsplit"\n'

# Makes one call of twin_ha.py again and again, and prints when and how each has ended.
CALLER = """
import sys, time
sys.path.insert(0, sys.argv[1])
import twin_ha
call = getattr(twin_ha.Pmxcfs(), sys.argv[2])
while True:
    try:
        call()
        twin_ha.report("yes")
    except PermissionError:
        twin_ha.report("no")
    time.sleep(0.05)
"""


@contextlib.contextmanager
def booted(text, seconds=60, fast="true"):
    scenario = Scenario('length = "%ds"' % seconds + PROXMOX % fast + text)
    with contextlib.closing(twin_gaps.Lab(scenario, harness.OURS)) as lab:
        lab.launch_all()
        yield lab


def departures(lab, node):
    return {int(left) for line in re.findall(r"was formed\..* left:([ \d]+)", lab[node].log_of("daemon"))
            for left in line.split()}


def flapping_line(latency, up, down=6, sides=([3], [1, 2])):
    line = 'between = %s, at = "%%ds"' % list(sides)
    faults = 'fault = [{kind = "degrade", %s, latency = "%dms"}, {kind = "cut", %s, for = "%gs", every = "%gs"}]'
    return "nodes = %d\n" % sum(map(len, sides)) + faults % (line % 0, latency, line % 3, down, up + down)


def distant_third_node(latency, *faults):
    line = '{kind = "degrade", between = [[3], [1, 2]], at = "0s", latency = "%gms"}' % latency
    return THREE + "fault = [%s]" % ", ".join([line, *faults])


class Restarts(unittest.TestCase):
    def play(self, seconds, fault):
        """Node 2 restarts. Returns the longest gap of the others, and whether they have quarantined it."""
        with booted(distant_third_node(40, '{nodes = 2, at = "3s", %s}' % fault), seconds) as lab:
            lab.play(harness.now() + 1)
            gap = max(lab.gap(1), lab.gap(3))
            harness.record("restarts", fault, "gap %.1f s" % gap)
            return gap, any("Node 2 is in quarantine" in lab[node].log_of("daemon") for node in (1, 3))

    def assert_loop_spares_the_others(self, fault):
        gap, quarantined = self.play(110 if harness.FULL else 45, fault)
        self.assertLessEqual(gap, 35)
        self.assertTrue(quarantined)

    def test_a_totemd_keeps_crashing(self):
        self.assert_loop_spares_the_others('kind = "kill", for = "2s", every = "2500ms"')

    @harness.long_only
    def test_a_totemd_keeps_leaving(self):
        self.assert_loop_spares_the_others('kind = "stop", for = "200ms", every = "900ms"')

    @harness.long_only
    def test_a_reboot_or_three_restarts_cause_no_quarantine(self):
        for fault in 'kind = "power-off", for = "20s"', 'kind = "stop", for = "1s", every = "3s", until = "10s"':
            with self.subTest(fault):
                self.assertFalse(self.play(35, fault)[1])


class FlappingLine(unittest.TestCase):
    def test_a_quarantined_node_is_explained_and_gets_another_try(self):
        cut = '{kind = "cut", between = [[3], [1, 2]], %s}'
        # On the longer line of the first 24 s, each return is long enough for a ring, but not for a write. After a
        # shorter one the others may simply go on without node 3. The later returns have room for HA's next attempt.
        longer = '{kind = "degrade", between = [[3], [1, 2]], at = "1s", for = "23s", latency = "80ms"}'
        story = distant_third_node(30, longer, cut % 'at = "3s", for = "5500ms", every = "7200ms", until = "24s"',
                                   cut % 'at = "24600ms", for = "15s", every = "24500ms"')
        with booted(story, 75) as lab, ThreadPoolExecutor() as pool:
            played = pool.submit(lab.play, harness.now() + 1)
            harness.wait_text("the log", lambda: lab.log_of("daemon2"), "Node 3 is in quarantine, out of the ring", 40)
            harness.wait_text("the explanation", lambda: " ".join(
                lab[2].run(lab[2].program("pvecm"), "explain", check=False).split()),
                              "node3 is in quarantine, out of the ring, because contact with it keeps breaking off", 10)
            self.assertIn('"flapping"', lab[2].run(lab[2].program("pvecm"), "explain", "-json", check=False))
            played.result()
            harness.record("another try", "node 3", "gap %.1f s" % lab.gap(3))
            self.assertLess(lab.gap(3), 60)
            self.assertLess(max(lab.gap(1), lab.gap(2)), 45)
            lab.wait_members([1, 2, 3], 30)

    @harness.long_only
    def test_it_gives_one_message_from_each_side_and_one_at_its_end(self):
        cut = '{kind = "cut", between = [[3], [1, 2]], at = "40s", for = "6s", every = "8s", until = "190s"}'
        with booted(distant_third_node(150, cut), 300) as lab:
            for node in 1, 2, 3:
                lab[node].run("sh", "-ec", "mkdir -p /etc/quorate/notify.d; touch /run/messages; "
                              "test ! -e /usr/sbin/sendmail || mount --bind /bin/true /usr/sbin/sendmail")
                lab[node].write("/etc/quorate/notify.d/keep", "#!/bin/sh\n(cat; echo ,) >>/run/messages\n", "755")
                lab[node].spawn("notify", lab[node].program("totemctl"), "notify", "run")
            lab.play(harness.now() + 1)
            subjects = [[re.match(r".*?] (\w+: \w+ \w+ \w+)", message["subject"])[1] for message in json.loads(
                "[%s 0]" % lab[node].read("/run/messages"))[:-1]] for node in (1, 2, 3)]
        self.assertEqual(subjects, [["WARNING: Round trips between", "WARNING: node3 is flapping",
                                     "ENDED: node3 is flapping"], [], ["CRITICAL: node3 is flapping"]])

    def assert_majority_goes_on(self, count, sick, latency, down, up):
        sound = [node for node in range(1, count + 1) if node not in sick]
        with booted(flapping_line(latency, up, down, (sick, sound)), 110) as lab:
            lab.play(harness.now() + 1)
            gap = max(map(lab.gap, sound))
            harness.record("flapping line", "%d of %d nodes, %d ms" % (len(sick), count, latency), "gap %.1f s" % gap)
            self.assertLessEqual(gap, 35)

    @harness.long_only
    def test_a_distant_node_stays_just_long_enough_for_a_ring(self):
        self.assert_majority_goes_on(3, [3], latency=300, down=6, up=8.5)

    @harness.long_only
    def test_every_second_node_of_seven_is_behind_it(self):
        self.assert_majority_goes_on(7, [2, 4, 6], latency=15, down=8, up=1.7)

    def assert_spares_the_others(self, seconds, latency, up, fast):
        with booted(flapping_line(latency, up), seconds, "true" if fast else "false") as lab:
            lab.play(harness.now() + 1)
            gap = max(lab.gap(1), lab.gap(2))
            rings = [set(ring.split()) for node in (1, 2) for ring in re.findall(
                r"Sync members\[\d\]:(.*)", lab[node].log_of("daemon").split("Members[3]", 1)[1])]
        harness.record("flapping line", "%d ms, up %g s, fast exclusion %s" % (latency, up, "yes" if fast else "no"),
                       "gap %.1f s" % gap)
        self.assertLess(gap, 45)
        self.assertEqual(set.intersection(*rings) - {"3"}, {"1", "2"})


def add_rhythms(title, seconds, *rhythms):
    """A case for each (latency in ms, seconds for which the line is up, fast exclusion)."""
    for latency, up, fast in rhythms:
        def case(self, rhythm=(latency, up, fast)):
            self.assert_spares_the_others(seconds, *rhythm)
        name = "test_%s_%d_ms_away_up_%d_ms_%s" % (title, latency, round(up * 1000), "fast" if fast else "slow")
        setattr(FlappingLine, name, harness.long_only(case))


add_rhythms("it_is_never_up_for_long_enough", 180, (80, 1.2, True), (80, 1.2, False), (40, 1.2, True), (40, 1.2, False))
add_rhythms("it_is_up_for_about_25_round_trips", 420, (40, 2.1, True), (40, 2.25, True), (40, 2.4, True),
            (80, 4.4, True), (40, 2.3, False), (40, 2.6, False))


class Firewall(unittest.TestCase):
    def longest_gap(self, networks, rate, nodes):
        with booted(THREE + "networks = %d" % networks, 120) as lab:
            lab[3].run("nft", "add table ip wall; add chain ip wall in { type filter hook input priority 0; }; "
                       "add rule ip wall in iifname != lo meta l4proto udp limit rate over %d/second drop" % rate)
            lab.play(harness.now() + 1)
            gap = max(map(lab.gap, nodes))
            harness.record("firewall", "%d datagrams a second" % rate, "gap %.1f s" % gap)
            return gap

    @harness.long_only
    def test_it_admits_50_datagrams_a_second(self):
        self.assertLess(self.longest_gap(2, 50, (1, 2, 3)), 15)

    @harness.long_only
    def test_too_low_a_limit_spares_the_other_nodes(self):
        self.assertLess(self.longest_gap(1, 20, (1, 2)), 45)


class UnderPmxcfs(unittest.TestCase):
    CALLS = ("check_quorum", "write_load")

    def begin(self, cluster):
        self.lab = self.enterContext(booted(cluster + "networks = 2\npmxcfs = true"))
        self.nodes = self.lab.scenario.nodes
        for node in self.nodes:
            for call in self.CALLS:
                self.lab[node].spawn(call, sys.executable, "-S", "-c", CALLER, twin_gaps.HERE, call)
        self.wait_writes(self.nodes, harness.now())

    def times(self, node, call, answer, since=0):
        return [float(line[0]) for line in timeline.lines(self.lab, call, node)
                if line[1:] == [answer] and float(line[0]) > since]

    def wait_writes(self, nodes, since, answer="yes"):
        harness.wait_for("the end of a write",
                         lambda: all(self.times(node, "write_load", answer, since) for node in nodes), 30)

    def assert_stalls_fail_nothing(self, cluster):
        self.begin(cluster)
        for _ in range(3 if harness.FULL else 1):
            timeline.stall(self.lab, 4000)
            began = harness.now()
            self.wait_writes(self.nodes, began + 6)
            self.assertGreater(self.times(1, "write_load", "yes", began + 1)[0], began + 3)
        for node in self.nodes:
            self.assertEqual([self.times(node, call, "no") for call in self.CALLS], [[], []])
            self.assertEqual(departures(self.lab, node), set())

    def test_a_stall_of_three_nodes(self):
        self.assert_stalls_fail_nothing(THREE)

    def test_a_stall_of_two_nodes_with_a_device(self):
        self.assert_stalls_fail_nothing(TWO_AND_A_DEVICE)

    def test_no_write_succeeds_on_a_node_that_is_cut_off(self):
        self.begin(THREE)
        for victim in self.nodes if harness.FULL else [3]:
            other = victim % 3 + 1
            cut = timeline.silence(self.lab, victim)
            self.wait_writes([victim], cut, "no")
            self.wait_writes([other], cut + 1)
            self.assertLess(self.times(other, "write_load", "yes", cut + 1)[0], cut + 5)
            self.assertEqual(self.times(victim, "write_load", "yes", cut + 1), [])
            self.assertIn(victim, departures(self.lab, other))
            self.lab.net("heal")
            self.wait_writes(self.nodes, harness.now())


class UnderCfsd(unittest.TestCase):
    @harness.long_only
    @harness.runs_alone
    def test_a_silent_node_of_two_with_a_device_is_excluded_within_4_seconds(self):
        with booted(TWO_AND_A_DEVICE + "networks = 2") as lab:
            cut = timeline.silence(lab, 2)
            harness.wait_for("its exclusion", lambda: departures(lab, 1), 20)
            seconds = harness.now() - cut
            harness.record("failover", "two nodes and a device", "%.2f s" % seconds)
            self.assertLess(seconds, 4)


if __name__ == "__main__":
    unittest.main()
