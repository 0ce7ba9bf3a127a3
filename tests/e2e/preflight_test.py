#!/usr/bin/env python3
"""pvecm preflight on three machines. ssh uses network 0, and the faults are on network 1."""

import json
import subprocess
import unittest

import harness
import timeline
from corosync_conf import UDPU
from lab import ClusterTest
from scripts import DELAY

PEERS = ("10.99.0.2", "10.99.0.3")
SECOND = "10.99.1.0/24"


class Preflight(ClusterTest):
    def setUp(self):
        self.machines(3, UDPU, networks=2)

    def delay(self):
        timeline.drop(self.lab, "iifname net1port3 meta l4proto udp")
        child = subprocess.Popen(timeline.in_switch(self.lab, "python3", "-c", DELAY), stdout=subprocess.PIPE,
                                 text=True)
        self.lab.children.append(child)
        self.assertEqual(child.stdout.readline(), "ready\n")

    def preflight(self, *words, status=1):
        """The report, and (cause, from, to) of each problem."""
        code, out, err = self.lab[1].attempt("pvecm", "preflight", "--json", *PEERS, *words)
        self.assertEqual((code, err), (status, ""), out)
        report = json.loads(out)
        self.assertEqual(report["passed"], status == 0)
        self.assertLessEqual({problem["network"] for problem in report["problems"]}, {SECOND})
        return report, {(each["cause"], each["from"][-1] + each["to"][-1]) for each in report["problems"]}

    def test_a_clean_network_and_then_five_faults(self):
        out = self.lab[1].succeed("pvecm", "preflight", "10.99.0.1", *PEERS)
        self.assertRegex(out, r"(?s)^Network 10.99.0.0/24, UDP port 5405\n.*Network 10.99.1.0/24.*\nPassed: every")

        timeline.drop(self.lab, "iifname net1port1 oifname net1port2 udp dport 5405")
        timeline.drop(self.lab, "iifname net1port1 oifname net1port3 meta l4proto udp numgen inc mod 21 == 0")
        timeline.drop(self.lab, "iifname net1port2 oifname net1port3 ip length gt 1400")
        timeline.drop(self.lab, "iifname net1port2 oifname net1port1 ip daddr 224.0.0.0/4")
        self.delay()
        report, problems = self.preflight()
        self.assertEqual(problems, {("blocked", "12"), ("loss", "13"), ("mtu", "23"), ("no_multicast", "21"),
                                    ("latency", "13"), ("latency", "23")})
        paths = {path["from"][-1] + path["to"][-1]: path for path in report["networks"][1]["paths"]}
        self.assertAlmostEqual(paths["13"]["loss_percent"], 5, delta=1)
        self.assertGreaterEqual(paths["31"]["round_trip_ms"], 10)
        self.assertIsNone(paths["12"]["round_trip_ms"])
        self.assertEqual(paths["23"]["mtu"], 1400)

    def test_a_firewall_that_limits_datagrams(self):
        timeline.drop(self.lab, "iifname net1port1 oifname net1port3 ip daddr 10.99.1.3 meta l4proto udp "
                      "limit rate over 50/second")
        report, problems = self.preflight()
        self.assertEqual(problems - {("mtu", "13")}, {("loss", "13")})
        self.assertIn("a firewall that admits fewer than 500 datagrams a second", str(report["problems"]))

    @harness.long_only
    def test_a_stateful_firewall_does_not_hide_a_blocked_port(self):
        self.lab[2].shell("""nft 'add table ip f; add chain ip f in { type filter hook input priority 0; }
            add rule ip f in ct state established accept; add rule ip f in iifname eth1 udp dport 5405 drop'""")
        code, out, _ = self.lab[1].attempt("pvecm", "preflight", *PEERS)
        self.assertEqual(code, 1)
        self.assertIn("Problem on %s: UDP port 5405 is blocked from node1 to node2; the other direction" % SECOND, out)

    @harness.long_only
    def test_the_mtu_of_a_switch_port(self):
        self.lab.lab("network", "1", "mtu", "3", "1400")
        self.assertEqual(self.preflight()[1], {("mtu", pair) for pair in ("13", "23", "31", "32")})
        self.preflight("--mtu", "1400", status=0)

    @harness.long_only
    def test_only_transport_udp_needs_multicast(self):
        timeline.drop(self.lab, "iifname net1port1 ip daddr 224.0.0.0/4")
        self.assertEqual(self.preflight(status=0)[1], {("no_multicast", "12"), ("no_multicast", "13")})
        self.preflight("--transport", "udp")

    @harness.long_only
    def test_multicast_that_stops(self):
        self.preflight("--seconds", "2", status=0)
        timeline.drop(self.lab,
                      "iifname net1port1 oifname net1port2 ip daddr 239.0.0.0/8 numgen inc mod 100000 gt 1010")
        self.assertEqual(self.preflight("--long", "--seconds", "2")[1], {("multicast_stops", "12")})

    @harness.long_only
    def test_ipv6_and_the_progress_bar(self):
        out = self.lab[1].succeed("python3", "-c", "import pty, sys; pty.spawn(sys.argv[1:])",
                                  "pvecm", "preflight", *PEERS, "--network", "fd99:1::/64")
        self.assertRegex(out, r"(?s)Testing \[#+-+\] 50 %.*Network fd99:1::/64.*Passed: every")

    @harness.long_only
    def test_beside_a_running_cluster(self):
        self.lab.settings.transport, self.lab.settings.secauth = "udp", True
        for node in (1, 2, 3):
            self.lab[node].configure()
            self.lab[node].totemd.start()
        self.lab.wait_members([1, 2, 3], 15)
        before = [len(self.lab[node].totemd.log()) for node in (1, 2, 3)]
        retransmissions = self.retransmissions()
        out = self.lab[1].succeed("pvecm", "preflight", *PEERS)
        self.assertIn("Port 5405 is in use on node2, so port 5406 was tested there.", out)
        for node, seen in enumerate(before, 1):
            self.assertNotRegex(self.lab[node].totemd.log()[seen:], r"membership|[Ff]rame|Token")
        self.assertEqual(self.retransmissions(), retransmissions)

    def retransmissions(self):
        """The log has those of the ring's formation only a second later."""
        return [int(self.lab[node].succeed("totemctl", "cmap", "-m", "stats", "-g", "stats.srp.mcast_retx").split()[-1])
                for node in (1, 2, 3)]

    @harness.long_only
    def test_knet_works_with_any_mtu_and_the_real_one_is_shown(self):
        self.lab.settings.transport = "knet"
        self.lab[1].configure()
        timeline.drop(self.lab, "iifname net1port2 oifname net1port3 ip length gt 1400")
        report, problems = self.preflight(status=0)
        self.assertEqual(problems, set())
        self.assertEqual(sorted(path["mtu"] for path in report["networks"][1]["paths"]), [1400] + [1500] * 5)

    @harness.long_only
    def test_bad_input(self):
        for words, error in ((["10.99.0.1"], "name at least one machine other than this one"),
                             ([PEERS[0], "--network", "10.99.1.0"], "is not a subnet such as"),
                             ([PEERS[0], "--network", "10.98.0.0/16"], "node1 has no address in 10.98.0.0/16"),
                             ([], "not enough arguments")):
            code, out, err = self.lab[1].attempt("pvecm", "preflight", *words)
            self.assertEqual((code, out), (255, ""))
            self.assertIn(error, err)


if __name__ == "__main__":
    unittest.main()
