"""totem-sim partition, latency, plan and run, as an administrator calls them. Needs no root."""

import json
import os
import pty
import re
import signal
import subprocess
import time
import unittest

from simulator import BUILD, PROGRAM, SOURCE, SimulatorTest, conf, preflight, with_device

SCENARIO = """
title = "one node is cut off"
nodes = 3
length = "30s"
[[fault]]
kind = "partition"
at = "2s"
for = "15s"
sides = [[1, 2], [3]]
[[expect]]
that = "writable"
nodes = [1, 2]
after = "2s"
within = "%s"
"""


class Partition(SimulatorTest):
    def test_the_readme_shows_what_its_command_prints(self):
        with open(os.path.join(SOURCE, "README.md")) as file:
            command, shown = re.search(r"(?s)\$ build/bin/totem-sim (partition .*?)\n(.*?)```", file.read()).groups()
        # Any change to the protocol moves the times a little.
        printed, shown = (" ".join(re.sub(r"[\d.]+ m?s\b", "T", text).split()) for text in (self.text(command), shown))
        self.assertRegex(printed, "^%s$" % ".*".join(map(re.escape, shown.split("..."))))

    def test_the_times_follow_the_timeouts_of_the_file(self):
        self.write("corosync.conf", conf(["a", "b", "c", "d", "e"], totem="token: 1000\n  fast_exclusion: no"))
        answer = self.json("partition --config corosync.conf --split a,2/3-5 --for 12s --after 2s --seeds 2")
        self.assertEqual((answer["token_ms"], answer["consensus_ms"], answer["grade"]), (2950, 3540, "good"))
        small, large = answer["sides"]
        self.assertEqual([(side["nodes"], side["keeps_quorum"]) for side in (small, large)],
                         [([1, 2], False), ([3, 4, 5], True)])
        for side in (small, large):
            self.assertAlmostEqual(side["notices_s"], 2.7, delta=0.35)
            self.assertAlmostEqual(side["own_ring_s"] - side["notices_s"], 3.54, delta=0.1)
        self.assertAlmostEqual(small["loses_quorum_s"], small["own_ring_s"], delta=0.05)
        self.assertAlmostEqual(large["writable_s"], large["own_ring_s"], delta=0.1)
        self.assertAlmostEqual(small["unwritable_s"], 12 + answer["heal"]["writable_s"], delta=0.05)
        self.assertEqual((small["writable_s"], large["loses_quorum_s"], len(answer["other_seeds"])), (None, None, 1))

    def test_with_fast_exclusion_the_size_does_not_matter(self):
        for nodes in (3, 12):
            answer = self.json("partition --nodes %d --split 1 --for 5s --after 1s --seeds 1" % nodes)
            small, large = answer["sides"]
            self.assertEqual(answer["fast_exclusion_ms"], 3000)
            self.assertAlmostEqual(large["writable_s"], 3.15, delta=0.25)
            self.assertLess(small["loses_quorum_s"], large["own_ring_s"])

    def test_tuned_timeouts_switch_fast_exclusion_off(self):
        command = "partition --nodes 3 --split 1 --for 1s --after 1s --seeds 1 --consensus 5s"
        self.assertEqual(self.json(command)["fast_exclusion_ms"], 0)
        self.assertEqual(self.json(command + " --fast-exclusion yes")["fast_exclusion_ms"], 3000)
        self.refused(command + " --fast-exclusion maybe", "must be yes or no")

    def test_verdicts(self):
        self.write("two.conf", conf(["a", "b"], quorum="two_node: 1"))
        for options, status, verdict in (("--nodes 4 --sites 2", 0, "No side keeps quorum."),
                                         ("--nodes 3 --split 3 --for 1s", 0, "ends before the cluster has split."),
                                         ("--config two.conf --split a", 1, "Node 1 and node 2 have quorum at once")):
            self.assertIn(verdict, self.text("partition --after 1s --seeds 1 " + options, status))

    def test_all_finds_the_even_splits_and_the_only_switch(self):
        cases = self.json("partition --nodes 4 --all")["cases"]
        self.assertEqual(len(cases), 4 + 1 + 7)
        self.assertEqual({case["name"] for case in cases if len(case["quorate"]) != 1},
                         {"network 0 fails", "split 1,2/3,4", "split 1,3/2,4", "split 1,4/2,3"})

    def test_a_tie_breaker_and_a_second_network_leave_no_such_case(self):
        self.write("tie.conf", re.sub(r"ring0_addr: 10.0.0(.*)", r"\g<0>\n    ring1_addr: 10.0.1\1",
                                      conf(["a", "b", "c", "d"], quorum="auto_tie_breaker: 1")))
        cases = self.json("partition --config tie.conf --all")["cases"]
        self.assertEqual({len(case["quorate"]) for case in cases}, {1})
        self.assertEqual([case["writable_s"] for case in cases if case["name"] == "network 1 fails"], [0])

    def test_all_finds_two_sides_with_quorum(self):
        self.write("two.conf", conf(["a", "b"], quorum="two_node: 1"))
        self.assertRegex(self.text("partition --config two.conf --all", 1),
                         r"(?s)Two sides have quorum at once:.*split 1/2 +1 and 2.*needs fencing")


class Files(SimulatorTest):
    """What a corosync.conf asks for is simulated, or named as left out."""
    SPLIT = "partition --config corosync.conf --split 1 --after 1s --seeds 1"

    def test_the_tie_breaker_of_the_device_decides(self):
        for net, winner in (("", 1), ("tie_breaker: highest", 2), ("algorithm: lms\ntie_breaker: 2", 2)):
            self.write("corosync.conf", with_device(net))
            sides = self.json(self.SPLIT + " --for 6s")["sides"]
            self.assertEqual([side["nodes"] for side in sides if side["keeps_quorum"]], [[winner]], net)
        self.write("corosync.conf", with_device("tie_breaker: last"))
        self.refused(self.SPLIT, "tie_breaker must be lowest, highest or a node id")
        self.write("corosync.conf", with_device("algorithm: fsplit"))
        self.refused(self.SPLIT, "algorithm must be ffsplit, lms or 2nodelms")

    def test_what_is_left_out_is_named(self):
        text = with_device("algorithm: 2nodelms", "master_wins: 1\nheuristics {\nmode: on\nexec_ping: /bin/true\n}")
        self.write("corosync.conf", text.replace("version: 2", "version: 2\ntokn: 10000"))
        notes = " ".join(self.json(self.SPLIT + " --for 1s")["notes"])
        for words in ("unknown option 'totem.tokn' has no effect", "2nodelms is simulated as lms",
                      "quorum.device.heuristics.mode", "quorum.device.master_wins"):
            self.assertIn(words, notes)
        self.write("corosync.conf", conf(["a", "b"], totem="transport: udpu"))
        self.assertNotIn("Ignored", self.text(self.SPLIT + " --for 1s"))

    def test_a_node_that_loses_its_peer_and_the_device_keeps_quorum_for_a_while(self):
        self.write("corosync.conf", with_device())
        answer = self.json("partition --config corosync.conf --all")
        overlaps = {case["name"]: case["overlap_s"] for case in answer["cases"] if case["overlap_s"]}
        self.assertEqual(set(overlaps), {name + " loses the others and the device" for name in "ab"})
        self.assertAlmostEqual(max(overlaps.values()), 4, delta=0.5)
        self.assertEqual(answer["grade"], "warning")
        self.assertNotIn("never", " ".join(answer["verdict"]))

    def test_so_does_a_half(self):
        device = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.0.0.9\n}\n}"
        self.write("corosync.conf", conf(list("abcd"), totem="transport: udpu", quorum=device))
        cases = self.json("partition --config corosync.conf --all")["cases"]
        self.assertIn("a, b loses the others and the device", [case["name"] for case in cases if case["overlap_s"]])

    def test_a_pair_with_one_link_does_not_survive_the_network_of_its_device(self):
        self.write("corosync.conf", with_device())
        answer = self.json("partition --config corosync.conf --all")
        quorate = {case["name"]: case["quorate"] for case in answer["cases"]}
        self.assertEqual(quorate["network 0 fails"], [[1]])
        self.assertEqual(quorate["network 0 fails, and the device is on it"], [])
        self.assertEqual(answer["device_votes"], 1)

    def test_a_side_shows_the_vote_of_the_device(self):
        self.write("corosync.conf", with_device())
        command = "partition --config corosync.conf --split 1/2 --for 20s"
        sides = self.json(command)["sides"]
        self.assertEqual([(side["votes"], side["device_votes"]) for side in sides], [(1, 1), (1, 0)])
        text = self.text(command)
        self.assertRegex(text, r"kept +1 \+ 1 \(device\)")
        self.assertIn("with a quorum device of 1 vote", text)

    def test_a_file_without_a_provider_gets_no_all_clear(self):
        self.write("corosync.conf", conf(list("abc")).replace("provider:", "provder:"))
        for command in (self.SPLIT + " --for 8s", "partition --config corosync.conf --all"):
            self.assertIn("every side of a split has quorum", self.json(command, 1)["verdict"][0])

    def test_votes_that_are_never_there_are_named(self):
        self.write("corosync.conf", conf(list("abc"), quorum="expected_votes: 5\nwait_for_all: 1"))
        for command in (self.SPLIT + " --for 1s", "plan --config corosync.conf"):
            self.assertIn("expects more votes than its nodes have", self.json(command, 1)["verdict"][0])

    def test_two_nodes_that_both_wrote_keep_one_side(self):
        self.write("corosync.conf", conf(["a", "b"], totem="transport: udpu", quorum="two_node: 1"))
        verdict = " ".join(self.json(self.SPLIT + " --for 15s", 1)["verdict"])
        self.assertIn("acknowledged writes are undone and saved", verdict)

    def test_two_overrides_that_both_wrote_need_a_choice(self):
        self.write("both.toml", """
nodes = 3
length = '20s'
fault = [{kind = 'partition', at = '1s', for = '12s', sides = [1, 2, 3]},
         {kind = 'expected-votes', at = '10s', nodes = [1, 2], votes = 1}]
expect = {that = 'writable', after = '13s', within = '5s'}
""")
        self.assertRegex(self.text("run both.toml", 1), r"read-only\s\([^)]*histories\)")

    def test_a_plan_names_the_device_when_that_is_too_slow(self):
        self.write("corosync.conf", with_device())
        present = self.json("plan --config corosync.conf")["present"]
        self.assertAlmostEqual(present["failover_s"], 8, delta=0.5)
        self.assertGreaterEqual(present["mixed_failover_s"], present["failover_s"])
        verdict = self.json("plan --config corosync.conf --watchdog 15s", 1)["verdict"][-1]
        self.assertIn("Lower quorum.device.timeout", verdict)
        self.assertNotIn("links", verdict)

    def test_knet_heals_as_quickly_as_udpu(self):
        for totem in "transport: udpu", "":
            self.write("corosync.conf", conf(["a", "b", "c"], totem=totem))
            heal = self.json(self.SPLIT + " --for 8s")["heal"]["writable_s"]
            self.assertLess(heal, 1.3, totem)

    def test_a_dead_knet_link_is_a_short_pause_also_after_a_freeze(self):
        """As in tests/e2e/knet_links_test.py."""
        self.write("corosync.conf", re.sub(r"ring0_addr: 10.0.(.*)", r"\g<0>\nring1_addr: 10.1.\1", conf("abc")))
        self.write("links.toml", """
            config = "corosync.conf"
            length = "30s"
            workload.messages = "200/s"
            fault = [{kind = "freeze", at = "5s", for = "2s", nodes = ["c"]},
                     {kind = "network-down", at = "10s", network = 0}]
            expect = [{that = "no-membership-change"}, {that = "delivery-p99", after = "9s", at_most = "50ms"}]""")
        self.text("run links.toml")


class Latency(SimulatorTest):
    def test_a_narrow_backup_network_slows_nothing(self):
        self.write("backup.toml", """
            config = "corosync.conf"
            length = "12s"
            workload.messages = "2000/s"
            link = [{network = 1, bandwidth = "1Mbit"}]
            expect = [{that = "write-p99", at_most = "10ms"}]""")
        text = re.sub(r"ring0_addr: 10.0.(.*)", r"\g<0>\nring1_addr: 10.1.\1", conf("abc", totem="transport: udpu"))
        for priority, status in (1, 1), (20, 0):
            self.write("corosync.conf", text.replace("linknumber: 0", "knet_link_priority: %d" % priority))
            self.assertNotIn("priority", self.text("run backup.toml", status))

    def test_slower_links_cost_speed_but_no_stability(self):
        answer = self.json("latency --nodes 3 --round-trip 20ms --loss 0% --for 10s")
        rule, far = answer["rows"]
        self.assertEqual((rule["round_trip_ms"], far["round_trip_ms"]), (2, 20))
        # A message waits for the token, which needs three hops for a rotation, and then travels one hop.
        self.assertTrue(10 <= far["steady"]["delivery"]["p50_ms"] <= 41, far)
        self.assertGreater(far["steady"]["writes"]["p50_ms"], 4 * rule["steady"]["writes"]["p50_ms"])
        self.assertGreater(rule["messages_per_s"], 4 * far["messages_per_s"])
        self.assertAlmostEqual(far["failover_s"], 3.3, delta=0.5)
        self.assertIn("is not needed to hold the ring together", answer["verdict"][0])

    def test_a_replace_is_one_change_as_under_proxmox(self):
        three, one = (self.json("latency --nodes 3 --round-trip 2ms --loss 0% --for 11s" + option)["rows"][0]["steady"]
                      for option in ("", " --compare"))
        self.assertEqual((one["failed_writes"], three["failed_writes"]), (0, 0))
        self.assertEqual(one["writes"]["count"], three["writes"]["count"])
        self.assertLess(2 * one["writes"]["p50_ms"], three["writes"]["p50_ms"])

    def test_heavy_loss_breaks_the_ring_within_the_rule(self):
        self.assertIn("Keeping Proxmox VE's rule of 2 ms is not enough",
                      self.text("latency --nodes 3 --latency 1ms --loss 75% --token 150ms", 1))


class Plan(SimulatorTest):
    NAMES = ["a", "b", "c"]

    def test_default_timeouts_fit_a_lan(self):
        self.write("corosync.conf", conf(self.NAMES))
        answer = self.json("plan --config corosync.conf --preflight -", input=json.dumps(preflight(self.NAMES, 1.0)))
        self.assertEqual((answer["grade"], answer["present"]["fits_watchdog"]), ("good", True))
        self.assertAlmostEqual(answer["rotation_ms"], 1.5, delta=0.1)

    def test_the_recommendation_is_never_worse_on_both_counts(self):
        for options in ("3", "5", "3 --token 2550ms", "3 --pause 2300ms", "3 --pause 5s", "4 --loss 2%"):
            answer = self.json("plan --latency 1ms --nodes " + options)
            now, new = answer["present"], answer["recommended"]
            self.assertTrue(new["fast_exclusion_ms"] <= now["fast_exclusion_ms"] or
                            new["pause_survived_s"] > now["pause_survived_s"], options)

    def test_the_harmless_pause_is_that_of_the_manual(self):
        for nodes, status in (2, 1), (3, 0):
            present = self.json("plan --latency 1ms --nodes %d" % nodes, status)["present"]
            self.assertAlmostEqual(present["pause_survived_s"], 2.4, delta=0.01)

    def test_the_recommendation_mends_what_the_plan_finds(self):
        self.write("corosync.conf", conf(self.NAMES, totem="token: 30000\n  consensus: 36000"))
        self.write("links.json", json.dumps(preflight(self.NAMES, 10, 2.0), indent=2).replace("\n", "\r\n"), "utf-16")
        answer = self.json("plan --config corosync.conf --preflight links.json", 1)
        self.assertIn("would reset healthy nodes", answer["verdict"][0])
        self.assertEqual(answer["remove"], ["consensus"])
        lines = "\n".join("%s: %s" % each for each in answer["set"].items())
        self.write("corosync.conf", conf(self.NAMES, totem=lines))
        again = self.json("plan --config corosync.conf --preflight links.json")
        self.assertEqual((again["grade"], again["present"]), ("good", answer["recommended"]))

    def test_a_recommendation_that_is_not_enough_fails(self):
        answer = self.json("plan --nodes 3 --latency 2ms --pause 10s --watchdog 10s", 1)
        self.assertTrue(answer["present"]["fits_watchdog"])
        self.assertIn("not enough", answer["verdict"][-1])

    def test_two_nodes_have_no_failover(self):
        self.assertIn("read-only (no quorum)", self.text("plan --nodes 2 --latency 2ms", 1))
        # The second node could be spared, but not the first.
        self.write("tie.conf", conf(["a", "b"], quorum="auto_tie_breaker: 1"))
        self.assertIn("No timeouts fit a watchdog", self.text("plan --config tie.conf --latency 2ms", 1))

    def test_a_wrong_measurement_is_refused(self):
        self.write("corosync.conf", conf(self.NAMES))
        for text, error in (("", "is not the output of pvecm preflight --json"),
                            ("[" * 100000 + "]" * 100000, "machines must be a list"),
                            (json.dumps(preflight(self.NAMES, "1ms")), "networks[0].paths[0].round_trip_ms must be"),
                            (json.dumps(preflight(["x", "y"])), "its machines are x and y, but the nodes"),
                            (json.dumps(preflight(self.NAMES, None, 100)), "nothing arrives from a at b")):
            self.write("links.json", text)
            self.refused("plan --config corosync.conf --preflight links.json", "links.json: " + error)


class Output(SimulatorTest):
    def test_the_help_has_plain_values_and_the_options_for_developers_apart(self):
        for command in "partition", "latency", "plan", "twins", "run", "shrink":
            self.assertNotRegex(self.text(command + " --help"), r"\bU?INT\b|TEXT| in \[|Excludes")
        usual, others = self.text("run --help").split("For developers:")
        self.assertIn("--nodes N ", usual)
        self.assertIn("--hashes", others)

    def test_each_answer_names_the_transport(self):
        self.write("knet.conf", conf(["a", "b", "c"]))
        self.write("multicast.toml", SCENARIO % "10s" + '[totem]\ntransport = "udp"\n')
        for command, transport in (("partition --config knet.conf --split a --seeds 1", "knet, with secauth"),
                                   ("partition --nodes 2 --all", "udpu (unicast), without secauth"),
                                   ("latency --nodes 2,3 --round-trip 2ms --for 2s", "udpu (unicast)"),
                                   ("plan --config knet.conf", "knet"),
                                   ("run multicast.toml", "udp (multicast)")):
            self.assertIn("Transport: " + transport, " ".join(self.text(command).split()))

    def test_a_written_scenario_passes_or_fails_with_its_expectations(self):
        self.write("soon.toml", SCENARIO % "10s")
        self.write("late.toml", SCENARIO % "1s")
        self.assertRegex(self.text("run soon.toml"), r"(?s)new ring: node3, without quorum.*The expectation is met")
        runs = self.json("run --scenario late.toml --seed 5 --seeds 3", 1)["runs"]
        self.assertEqual([(run["seed"], run["passed"]) for run in runs], [(5, False), (6, False), (7, False)])
        self.refused("run soon.toml --nodes 7", "describes its own run")
        self.refused("shrink soon.toml", "this is a written scenario")

    def test_only_who_loses_quorum_is_listed(self):
        for sides, loser in (("[[1], [2, 3]]", "node1"), ("[[1, 2], [3]]", "node3")):
            self.write("cut.toml",
                       'nodes = 3\nlength = "6s"\n[[fault]]\nkind = "partition"\nat = "1s"\nsides = ' + sides)
            self.assertEqual(re.findall("quorum lost: (.*)", self.text("run cut.toml")), [loser])

    def test_only_who_cannot_write_is_listed(self):
        self.write("full.toml",
                   'nodes = 3\nlength = "9s"\n[[fault]]\nkind = "disk-full"\nat = "1s"\nnodes = 3')
        self.assertRegex(self.text("run full.toml"),
                         r"node1, node2 +never +(never|[\d.]+ ms)\n +node3 +never +[\d.]+ s")

    def test_writes_that_time_out_are_not_writable(self):
        self.write("slow.toml", 'nodes = 3\nlength = "30s"\n[[fault]]\nkind = "slow-disk"\nat = "5s"\n'
                   'nodes = [1, 2]\nsync = "30s"\n[[expect]]\nthat = "writable"')
        for node in self.json("run slow.toml", 1)["runs"][0]["nodes"]:
            self.assertGreater(node["unwritable_s"], 10)

    def test_a_short_file_that_is_no_seed_file_is_a_scenario(self):
        self.write("device.toml", 'nodes = 2\n[quorum]\ndevice = "ffsplit"')
        self.assertIn("quorum and files found no violation", self.text("run device.toml"))
        self.write("typo.toml", 'nodes = 3\nlenght = "20s"')
        self.refused("run typo.toml", "length")

    def test_quorum_is_listed_when_it_comes(self):
        self.write("expected.toml", SCENARIO % "10s" + '[[fault]]\nkind = "expected-votes"\nnodes = [3]\nvotes = 1\n'
                   'at = "14s"\n')
        self.assertRegex(self.attempt("run expected.toml").stdout,
                         r"(?s)new ring: node3, without quorum.*14\.\d\d s +quorum gained: node3")

    def test_the_number_of_processors_changes_nothing(self):
        for command in ("partition --nodes 3 --all --jitter 1ms --report page.html",
                        "latency --nodes 3 --latency 5ms --loss 1% --for 5s --report page.html",
                        "run --nodes 3 --seconds 20 --seeds 6 --hashes"):
            outputs = {(re.sub(r"\d+ events/s.*", "", self.text(command + jobs)), self.read("page.html"))
                       for jobs in (" --jobs 1", " --jobs 4")}
            self.assertEqual(len(outputs), 1, command)

    def test_random_faults_as_json(self):
        command = "run --nodes 3 --seconds 20 --seeds 2"
        answer = self.json(command)
        self.assertEqual((answer["passed"], answer["seeds"], answer["violations"]), (True, 2, []))
        self.assertIn("deliveries %d\n" % answer["deliveries"], self.text(command))

    def test_a_campaign_fails_below_a_floor(self):
        command = "run --nodes 3 --seconds 30 --seeds 4 --faults override-files --floor S3="
        self.assertGreater(self.json(command + "1")["properties"]["S3"]["excused"]["an override"], 0)
        self.assertRegex(self.text(command + "100", 1), r"S3 \(no lost write\): checked .* below its floor of 100 %")

    def test_a_campaign_names_what_it_would_ignore(self):
        self.assertIn("no files were tested", self.text("run --nodes 3 --seconds 20 --layer ring --faults files"))
        done = subprocess.run([PROGRAM, "run", "--floor", "Q4=90,Q4=1"], capture_output=True, text=True)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("only one floor", done.stderr)

    def test_a_terminal_gets_a_progress_line(self):
        ours, theirs = pty.openpty()
        with subprocess.Popen([PROGRAM, "run", "--seeds", "100000"], stdout=subprocess.DEVNULL, stderr=theirs) as child:
            os.close(theirs)
            try:
                self.assertRegex(os.read(ours, 200), rb"\rSimulating 100000 runs \[-+\] 0 %")
            finally:
                child.kill()
                os.close(ours)

    def test_a_leading_zero_makes_no_number_octal(self):
        for command in ("run --nodes 010 --networks 02 --seconds 010 --seed 010 --jobs 08",
                        "run --nodes 2 --networks 08 --seconds 10 --seeds 09",
                        "twins --nodes 08 --seed 010 --print",
                        "latency --nodes 02,09 --latency 1ms --loss 0% --for 1s --seed 09",
                        "partition --nodes 010 --split 010 --for 5s --after 1s --seeds 01"):
            with self.subTest(command):
                flag = "" if "--print" in command else " --json"
                found, wanted = (self.attempt(each + flag) for each in (command, re.sub(r"\b0(\d)", r"\1", command)))
                self.assertEqual((found.returncode, found.stdout, found.stderr), (0, wanted.stdout, ""))

    def test_random_faults_may_last_48_hours(self):
        self.refused("run --nodes 15 --seconds 172800", "15 nodes may last at most 163840 seconds")
        self.assertIn("172800", self.attempt("run --nodes 3 --seconds 172801").stderr)

    def test_bad_input(self):
        self.write("corosync.conf", conf(["a", "b", "c"]))
        self.write("broken.toml", "length = ")
        self.write("empty.toml", "# nothing\n")
        for command, error in (
                ("run empty.toml", "empty.toml: the file describes no run"),
                ("run --scenario empty.toml", "empty.toml: the file describes no run"),
                ("partiton --nodes 3", "unknown command partiton; the commands are partition"),
                ("", "a command is missing"),
                ("run broken.toml", "broken.toml:1"),
                ("run missing.toml", "missing.toml"),
                ("partition --split 1", "--config /etc/corosync/corosync.conf or --nodes"),
                ("partition --nodes 3", "say where the network splits"),
                ("partition --nodes 129 --all", "128"),
                ("partition --nodes 3 --split 1/4", 'there is no node or site "4"'),
                ("partition --nodes 3 --split 1,2/2,3", "node2 is named twice"),
                ("partition --nodes 3 --split 1,2,3", "all nodes are on one side"),
                ("partition --nodes 3 --split 1/", "a node is missing"),
                ("partition --nodes 3 --sites 1/2", "node3 is on no site"),
                ("partition --nodes 3 --split 1 --latency 8", "--latency 8: must be a time in us"),
                ("partition --nodes 3 --split 1 --for 49h", "at most"),
                ("partition --nodes 3 --split 1 --token 1ms --token-coefficient 0", "totemd would not start"),
                ("partition --config missing.conf --all", "missing.conf"),
                ("partition --config corosync.conf --all --report corosync.conf", "that is an input"),
                ("partition --nodes 3 --all --report missing/page.html", "there is no directory missing"),
                ("latency --loss 0,5%", "write decimals with a point"),
                ("latency --nodes 3,200", "128"),
                ("plan --nodes 3 --preflight links.json", "excludes"),
                ("run --report page.html", "needs a written scenario")):
            self.refused(command, error)


class Crashes(SimulatorTest):
    def crash_a_seed(self, options):
        """The output of a campaign whose first process gets a fatal signal."""
        command = [PROGRAM, "run", "--seeds", "8", "--jobs", "1", "--keep-going", *options.split()]
        with subprocess.Popen(command, cwd=self.directory, stdout=subprocess.PIPE, text=True) as campaign:
            workers = []
            while not workers:
                self.assertIsNone(campaign.poll(), "it has started no process")
                time.sleep(0.001)
                with open("/proc/%d/task/%d/children" % (campaign.pid, campaign.pid)) as file:
                    workers = file.read().split()
            os.kill(int(workers[0]), signal.SIGKILL)
            output = campaign.communicate(timeout=3600)[0]
        self.assertEqual(campaign.returncode, 1, output)
        return output

    def test_the_campaign_names_the_seed_and_goes_on(self):
        self.assertRegex(self.crash_a_seed("--nodes 3"), r"(?s)violation: crash  .* signal 9\nreplay: totem-sim run "
                         r"--nodes 3 --seed \d .*seeds 8, counted \d, violations 1, ")

    def test_the_same_with_a_seed_file_and_json(self):
        self.write("seed.toml", "nodes = 3\nseconds = 60\nprofile = 'calm'\n")
        answer = json.loads(self.crash_a_seed("--scenario seed.toml --json"))
        self.assertEqual((answer["seeds"], [each["property"] for each in answer["violations"]]), (8, ["crash"]))


class FreshSeeds(SimulatorTest):
    def test_only_the_output_of_a_campaign_that_fails_is_kept(self):
        self.write("campaigns", "# two\nno-such-profile 3 1\ncalm 3 2 --enforce --seconds 10 --floor S3=100\n")
        done = subprocess.run([os.path.join(SOURCE, ".ci", "fresh-seeds"), "failed", "2", "700", "campaigns"],
                              cwd=self.directory, env=dict(os.environ, QUORATE_BUILD=BUILD), text=True,
                              capture_output=True, timeout=3600)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"(?s)-- calm, 3 nodes\n.*700 to 703.*seeds 4, ")
        self.assertEqual(os.listdir(os.path.join(self.directory, "failed")), ["1-no-such-profile.log"])
        self.assertIn("--faults", self.read("failed/1-no-such-profile.log"))


if __name__ == "__main__":
    unittest.main()
