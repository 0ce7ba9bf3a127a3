"""totem-sim says what it has played and checked, why HA would reset a node, and for which settings. Needs no root."""

import json
import os
import re
import unittest

from simulator import SOURCE, SimulatorTest, conf

SCENARIO = """
length = "{length}s"
{top}
totem = {{ transport = "knet" }}
workload = {{ {load} }}
fault = [{faults}]
"""
LIGHT = 'messages = "0.5/s", writes = "0.2/s"'
FAR = 'nodes = 3\nlink = [{ between = [[3], [1, 2]], rtt = "%dms" }]'
OUTAGE = 'kind = "network-down", at = "10s", for = "70s"'
# The line is never up long enough for a ring.
FLAPPING = 'kind = "cut", between = [[3], [1, 2]], at = "5s", for = "6s", every = "8s"'


def flat(text):
    return " ".join(text.split())


class RandomFaults(SimulatorTest):
    def promises(self, options):
        """Those that a run lists as checked, and those that it leaves out, each with its profile."""
        checked, left = re.search(r"(?s)were checked, and held:(.*)What this run left out(.*?)\n\n",
                                  self.text("run --nodes 3 " + options)).groups()
        return ([flat(each) for each in checked.split("\n  - ")[1:]],
                dict(re.fullmatch(r"(.*) \(([\w-]+).*\)", flat(each)).groups() for each in left.split("\n  - ")[1:]))

    def test_a_run_names_its_cluster_and_each_fault_of_its_log(self):
        text = self.text("run --nodes 3 --seconds 30 --faults full --log")
        self.assertIn("3 nodes ran totemd on 1 network", text)
        kinds = re.findall(r"(?m)^ +(\d+)  ([a-z-]+) ", text.split("The faults that were played")[1])
        self.assertEqual(sum(int(count) for count, _ in kinds), text.count("Fault begins: "))
        self.assertGreater(len(kinds), 2)
        self.assertIn("nothing about the filesystem was tested", text)

    def test_scripts_keep_their_lines_and_the_counters_need_a_flag(self):
        command = "run --nodes 3 --seconds 20"
        text = self.text(command)
        self.assertRegex(text, r"(?m)^seed 1 trace [0-9a-f]{16} rings \d+ deliveries \d+ events \d+ datagrams \d+$")
        self.assertRegex(text, r"(?m)^seeds 1, counted [01], violations 0, rings installed \d+, deliveries \d+$")
        self.assertEqual(len(re.findall(r"(?m)^seed", text)), 2)
        self.assertTrue(text.endswith("\npassed: no property was violated\n"))
        self.assertNotRegex(text, r"\w=\d")
        self.assertIn("gather reasons: 0=", self.text(command + " --counters"))

    def test_the_ids_of_properties_need_a_flag_or_several_seeds(self):
        self.write("seed.toml", "seed = 1\nnodes = 3\nseconds = 10")
        for command in "run --nodes 3 --seconds 10", "run --scenario seed.toml":
            self.assertNotRegex(self.text(command), r"L1|are counted")
            self.assertIn("L1", self.json(command)["properties"])
            for option in " --counters", " --floor L1=0", " --seeds 2":
                self.assertRegex(self.text(command + option), r"(?m)^L1 \(a ring forms\): checked \d+ of \d+ times")

    def test_each_promise_is_checked_or_names_a_profile_that_checks_it(self):
        with open(os.path.join(SOURCE, "docs/reference/properties.md")) as file:
            table = file.read().split("## What Quorate promises")[1].split("\n## ")[0].replace("`", "")
        promises = [re.sub(r"\[(.*?)]\(.*?\)", r"\1", row) for row in re.findall(r"(?m)^\| (.*?) \|", table)[2:]]
        checked, left = self.promises("--faults calm --seconds 10 --layer ring")
        self.assertCountEqual(checked + list(left), promises)
        self.assertEqual(len(checked), 3)
        for profile in sorted(set(left.values())):
            wanted = {promise for promise in left if left[promise] == profile}
            for seed in range(1, 21):
                wanted -= set(self.promises("--faults %s --seed %d" % (profile, seed))[0])
                if not wanted:
                    break
            self.assertEqual(wanted, set(), profile)

    def test_a_run_without_a_split_does_not_claim_that_one_side_kept_quorum(self):
        checked, left = self.promises("--faults calm --seconds 10")
        self.assertNotIn("split", " ".join(checked))
        self.assertIn("Only one side of a split", " ".join(left))

    def test_a_promise_that_could_not_have_failed_is_left_out(self):
        for options, promise in (("--faults files --seconds 10 --seed 731950003", "A sound majority writes"),
                                 ("--faults calm --seconds 10", "A sealed ring ignores"),
                                 ("--faults calm --seconds 10 --networks 2", "The loss of one of several networks")):
            self.assertIn(promise, " ".join(self.promises(options)[1]))

    def test_the_list_explains_every_profile(self):
        names = re.search(r"one of: (.*)", self.attempt("run --faults none").stderr).group(1).split(", ")
        text = self.text("run --faults list")
        self.assertCountEqual(re.findall(r"(?m)^  (\S+) +\w+ \w.*$", text.replace(",", "")), names)
        self.assertRegex(text, r"^Begin with these three profiles:\n  files .*\n.+\n.+\n\n")


class Settings(SimulatorTest):
    LATENCY = "latency --nodes 3 --round-trip 40ms --loss 0% --for 10s"

    def test_the_flag_sets_files_follow_quorum_for_every_question(self):
        self.write("corosync.conf", conf("abc", quorum="files_follow_quorum: no"))
        self.write("own.toml", 'config = "corosync.conf"\nlength = "2s"')
        for command in ("partition --config corosync.conf --split 1 --after 1s --for 5s --seeds 1", "run own.toml",
                        "partition --nodes 3 --all", "plan --nodes 3", "latency --nodes 3 --latency 1ms --for 1s"):
            for flag, value in ("", "no"), (" --files-follow-quorum yes", "yes"):
                answer = self.json(command + flag)
                self.assertEqual(answer["files_follow_quorum"], value == "yes", command)
                self.assertRegex(" ".join(answer["verdict"]), "files_follow_quorum: %s.* both writes and HA" % value)
        self.assertIn("files_follow_quorum = false", self.text("twins --print --files-follow-quorum no"))
        self.refused("plan --nodes 3 --files-follow-quorum on", "must be yes or no")
        self.refused("run --files-follow-quorum yes", "needs a written scenario")

    def test_it_changes_the_time_of_a_write_as_a_comparison_does(self):
        plain, flagged, compared, overruled = (
            self.json(self.LATENCY + options)["rows"][-1]["steady"]["writes"]["p50_ms"]
            for options in ("", " --files-follow-quorum yes", " --compare", " --compare --files-follow-quorum no"))
        self.assertGreater(plain, 2 * flagged)
        self.assertAlmostEqual(compared, flagged, delta=flagged / 20)
        self.assertAlmostEqual(overruled, plain, delta=plain / 20)

    def test_a_comparison_shows_the_models_write_beside_ours(self):
        row = self.json(self.LATENCY + " --compare")["rows"][-1]
        text = self.text(self.LATENCY + " --compare")
        shown = re.search(r"write p50 +on the model.*\n.*\n +40 ms +([\d.]+) ms +([\d.]+) ms", text).groups()
        for cell, field in zip(shown, ("steady", "peer_steady")):
            self.assertAlmostEqual(float(cell), row[field]["writes"]["p50_ms"], delta=0.6)
        self.assertIn("Proxmox VE's rule of 2 ms", text)

    def test_the_heading_does_not_say_that_a_side_notices_after_losing_quorum(self):
        command = "partition --nodes 5 --sites 2 --latency 8ms --after 1s --for 10s --seeds 1"
        small = self.json(command)["sides"][1]
        self.assertLess(small["loses_quorum_s"], small["notices_s"])
        text = self.text(command)
        self.assertIn("leaves old ring after", text)
        self.assertNotIn("notices", text)


class Resets(SimulatorTest):
    def scenario(self, *faults, top="nodes = 3", length=80, load=LIGHT):
        self.write("story.toml", SCENARIO.format(top=top, length=length, load=load,
                                                 faults=", ".join("{ %s }" % each for each in faults)))

    def reasons(self, options="--files-follow-quorum yes"):
        """By node id, of those that are reset."""
        ha = self.json("run story.toml " + options)["runs"][0]["ha"]
        found = {node["id"]: node["reason"] for node in ha["nodes"] if node["reset_at_s"]}
        for reason in found.values():
            self.assertAlmostEqual(sum(part["time_s"] for part in reason["parts"]), ha["watchdog_s"], delta=0.001)
        return found

    def causes(self, *options):
        return {node: reason["cause"] for node, reason in self.reasons(*options).items()}

    def test_a_reset_comes_first_and_the_all_clear_names_its_checks(self):
        self.scenario(OUTAGE)
        for options in "", " --seeds 2":
            verdict = self.json("run story.toml" + options)["verdict"]
            self.assertEqual(verdict[0], "HA's watchdog of 60 s would reset all nodes.")
            self.assertIn("The main cause for all nodes is no quorum", verdict[1])
            self.assertEqual(verdict[2], "Active faults: switch down, from 10 s on.")
            self.assertIn("safety checks of message order, membership, quorum and files found no", verdict[3])
        verdict = self.json("partition --nodes 3 --split 3 --after 1s --for 70s --seeds 1")["verdict"]
        self.assertRegex(" ".join(verdict), "^HA's watchdog of 60 s would reset node3. .* no quorum")

    def test_a_partition_counts_every_time_from_the_cut(self):
        command = "partition --nodes 3 --split 3 --after 25s --for 70s --seeds 1"
        reset = self.json(command)["ha"]["nodes"][2]["reset_at_s"]
        text = flat(self.text(command))
        shown = re.search(r"node3 [\d.]+ s ([\d.]+) s after the cut .* lock from ([\d.]+) s before the cut "
                          r"until its reset at ([\d.]+) s after the cut", text)
        self.assertTrue(shown, text)
        for cell, time in zip(shown.groups(), (reset - 25, 25 - (reset - 60), reset - 25)):
            self.assertAlmostEqual(float(cell), time, delta=0.1)
        self.assertIn(", from the cut on.", text)
        self.assertNotIn("into the run", text)

    def test_a_failed_expectation_is_worse_than_a_reset(self):
        self.scenario(OUTAGE, top='nodes = 3\nexpect = [{ that = "writable" }]')
        self.assertRegex(" ".join(self.json("run story.toml", 1)["verdict"]), "^Failed: .* would reset all nodes")

    def test_quarantine_shows_everywhere(self):
        self.scenario(FLAPPING, top=FAR % 600)
        self.assertEqual(self.causes(), {3: "quarantine"})
        command = "run story.toml --files-follow-quorum yes"
        text = self.text(command + " --log --report page.html")
        self.assertEqual(set(re.findall(r" s  (.*): in quarantine", text)), {"node3"})
        self.assertIn("The main cause for node3 is quarantine", text)
        self.assertEqual([node["quarantined_s"] > 0 for node in self.json(command)["runs"][0]["nodes"]],
                         [False, False, True])
        lanes = json.loads(re.search(r"<script id=data.*?>(.*?)</script>", self.read("page.html")).group(1))
        self.assertEqual([any(span["state"] == "quarantine" for span in lane["ring"])
                          for lane in lanes["timeline"]["lanes"]], [False, False, True])

    def test_no_quorum_names_the_ring_and_only_the_faults_of_its_time(self):
        self.scenario('kind = "hang", nodes = 1, at = "0s", for = "1s"',
                      'name = "line", kind = "partition", sides = [[4, 5]], at = "20s"',
                      'kind = "freeze", nodes = 1, at = "88s"', top="nodes = 5", length=90)
        reasons = self.reasons()
        self.assertEqual(set(reasons), {4, 5})
        self.assertEqual((reasons[4]["cause"], reasons[4]["parts"][0]["nodes"], reasons[4]["faults"]),
                         ("no-quorum", [4, 5], ["line (partition into node4, node5 / node1, node2, node3)"]))

    def test_rings_that_do_not_form(self):
        self.scenario('kind = "kill", nodes = 1, at = "5s", for = "1s", every = "1.5s"',
                      'kind = "kill", nodes = 2, at = "5.7s", for = "1s", every = "1.5s"', top=FAR % 300)
        self.assertEqual(self.causes(), {1: "totemd-down", 2: "totemd-down", 3: "no-ring"})
        # Each node is alone and without quorum, but no fault has cut it off.
        self.scenario('kind = "degrade", latency = "2s", at = "10s"')
        self.assertEqual(set(self.causes().values()), {"no-ring"})

    def test_long_timeouts_are_named(self):
        self.write("story.toml", """nodes = 3
            length = "80s"
            totem = { token = "30s", fast_exclusion = false }
            fault = [{ kind = "power-off", nodes = 3, at = "5s" }]""")
        self.assertRegex(flat(self.text("run story.toml")), "did not form: .* timeouts are long: .* token of 30.. s")
        self.scenario('kind = "degrade", latency = "2s", at = "10s"')
        self.assertNotIn("timeouts are long", flat(self.text("run story.toml")))

    def test_hosts_and_daemons_that_do_not_run(self):
        for kind, cause in (("freeze", "frozen"), ("hang", "totemd-hung"), ("stop", "totemd-down"),
                            ("hang-cfsd", "cfsd-hung"), ("kill-cfsd", "cfsd-down"), ("disk-full", "disk-full")):
            self.scenario('kind = "%s", nodes = 3, at = "10s"' % kind)
            self.assertEqual(self.causes(), {3: cause})

    def test_the_disks_or_daemons_of_other_nodes(self):
        for kind, cause in ("disk-stall", "slow-disk"), ("disk-full", "disk-full"), ("kill-cfsd", "cfsd-down"):
            self.scenario('kind = "%s", nodes = [1, 2], at = "10s"' % kind)
            main = self.reasons("--files-follow-quorum no")[3]["parts"][0]
            self.assertEqual((main["cause"], main["nodes"]), (cause, [1, 2]))

    def test_a_checkpoint_of_pmxcfs(self):
        self.scenario('kind = "disk-stall", nodes = "all", at = "1s"', top="nodes = 3\npmxcfs = true", length=100,
                      load='writes = "20/s"')
        self.assertEqual(set(self.causes().values()), {"slow-disk"})

    def test_catching_up(self):
        self.scenario('kind = "partition", sides = [[3]], at = "5s", for = "15s"',
                      'kind = "degrade", between = [[3], [1, 2]], bandwidth = "2Mbit", at = "19s"', length=40,
                      load='messages = "0/s", writes = "20/s", write_size = "8KiB", senders = [1, 2]')
        self.assertEqual(self.causes("--files-follow-quorum yes --watchdog 30s")[3], "catching-up")

    def test_a_run_that_ends_in_a_failover_warns_only_of_nodes_that_do_not_recover(self):
        for nodes, fault, stuck in ((3, 'kind = "power-off", nodes = 3', {}),
                                    (3, 'kind = "network-down", for = "3s"', {}),
                                    (3, 'kind = "partition", sides = [[3]]', {3: "no-quorum"}),
                                    (2, 'kind = "power-off", nodes = 2', {1: "no-quorum"})):
            self.scenario(fault + ', at = "28s"', top="nodes = %d" % nodes, length=30)
            answer = self.json("run story.toml")
            self.assertEqual({node["id"]: node["reason"]["cause"] for node in answer["runs"][0]["ha"]["nodes"]
                              if node["stuck"]}, stuck)
            self.assertEqual("HA's watchdog of 60 s would reset no node." in answer["verdict"], not stuck)


class Commands(SimulatorTest):
    def seed_file(self, cluster, *faults):
        self.write("seed.toml", "seconds = 60\ntimers = 'shipped'\nfast_exclusion_ms = 3000\n" + cluster
                   + "".join("\n[[fault]]\n" + fault.replace("; ", "\n") for fault in faults))

    def counts(self):
        """How often each command was carried out, and how often drawn."""
        commands = self.json("run seed.toml")["commands"]
        return {name: (count["carried_out"], count["drawn"]) for name, count in commands.items()}

    def test_a_node_sleeps_and_wakes_only_while_the_others_can_write(self):
        cluster = "nodes = 3\nlink_layer = [1, 2, 3]\nprofile = 'config-sleep-files'\n[quorum]"
        sleep = "kind = 'sleep'; at = '15s'; for = '10s'; nodes = [3]"
        self.seed_file(cluster, sleep)
        self.assertEqual(self.counts(), {"sleep": (1, 1), "wake": (1, 1)})
        self.seed_file(cluster, sleep, "kind = 'crash'; at = '5s'; for = '25s'; nodes = [1, 2]")
        self.assertEqual(self.counts(), {"sleep": (0, 1)})

    def test_the_device_is_counted_in_each_direction(self):
        device = "kind = 'set-device'; at = '%ds'; for = '8s'; nodes = [1]; device = '%s'"
        self.seed_file("nodes = 2\nlink_layer = [1, 2]\nprofile = 'config'\n[quorum]\ndevice_votes = 1",
                       device % (5, "present"), device % (15, "absent"), device % (25, "present"))
        self.assertEqual(self.counts(), {"add-device": (1, 2), "remove-device": (1, 1)})

    def test_a_key_counts_once_it_is_used(self):
        key = "kind = 'change-key'; at = '%ds'; for = '1s'; early = [1]"
        self.seed_file("nodes = 2\nlink_layer = [1, 2]\nprofile = 'sealed'\n[quorum]", key % 10, key % 20,
                       "kind = 'crash'; at = '18s'; for = '5s'; nodes = [1, 2]")
        self.assertEqual(self.counts(), {"change-key": (1, 2)})

    def test_a_run_fails_below_the_floor_of_a_command(self):
        reload = "kind = 'reload'; at = '10s'; nodes = %s"
        self.seed_file("nodes = 3\nlink_layer = [1, 2, 3]\nprofile = 'quorum'\n[quorum]", reload % [1], reload % [1, 2],
                       "kind = 'crash'; at = '5s'; for = '10s'; nodes = [1]")
        self.assertIn("\nreload: carried out 1 of 2 times (50 %)\n", self.text("run seed.toml --counters"))
        self.text("run seed.toml --floor reload=50")
        self.assertIn("(50 %), below its floor of 51 %", self.text("run seed.toml --floor reload=51", 1))
        self.assertIn("sleep has a floor, but was never drawn", str(self.json("run seed.toml --floor sleep=0", 1)))

    def test_each_command_has_a_floor_in_some_campaign(self):
        commands = re.search("the commands are (.*)", self.attempt("run --floor add-nod=5").stderr)[1].split(", ")
        self.assertIn("add-node", commands)
        with open(os.path.join(SOURCE, "tests/sim/campaigns.txt")) as file:
            floors = re.findall(r"([a-z-]+)=[1-9]", file.read())
        self.assertEqual(set(commands), set(floors))


if __name__ == "__main__":
    unittest.main()
