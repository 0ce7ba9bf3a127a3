"""HA's gaps, the model of corosync and pmxcfs, and generated stories. Needs no root."""

import re
import unittest
from pathlib import Path

from simulator import SOURCE, SimulatorTest, conf, with_device

STORIES = sorted(Path(__file__).parent.glob("stories/*.toml"))
NEAR_THE_LIMIT = STORIES[0].with_name("reports_on_a_slow_ring.toml")
SLOW_DISKS = sorted(Path(__file__).parent.glob("slow_disks/*.toml"))
CLUSTER = 'nodes = 3\nlength = "100s"\n%s\n[totem]\ntransport = "knet"\n[workload]\nmessages = "0/s"\nwrites = "1/s"\n'


def fault(kind, *lines):
    return '[[fault]]\nkind = "%s"\nat = "12s"\n%s\n' % (kind, "\n".join(lines))


def column(ha, field):
    return [node[field] for node in ha["nodes"]]


class GapTest(SimulatorTest):
    def play(self, faults, options="--compare", top=""):
        self.write("story.toml", CLUSTER % top + faults)
        return self.json("run story.toml " + options)["runs"][0]["ha"]


class Watchdog(GapTest):
    def test_a_long_cut_resets_the_minority(self):
        command = "partition --nodes 3 --split 1,2/3 --for 90s --seeds 1"
        answer = self.json(command)
        self.assertIn("HA's watchdog of 60 s would reset node3.", answer["verdict"])
        self.assertEqual(answer["grade"], "warning")
        self.assertEqual([gap > 90 for gap in column(answer["ha"], "longest_gap_s")], [False, False, True])
        self.assertIn("would reset no node", self.text(command + " --watchdog 2min"))

    def test_a_reset_with_a_later_seed_reaches_the_verdict(self):
        self.play(fault("slow-disk", 'nodes = "all"', 'sync = "2s"'), "")
        gaps = [max(column(run["ha"], "longest_gap_s")) for run in self.json("run story.toml --seeds 8")["runs"]]
        answer = self.json("run story.toml --seeds 8 --watchdog %dms" % (max(gaps) * 1000))
        self.assertEqual(answer["grade"], "warning")

    def test_time_without_power_is_no_gap(self):
        ha = self.play(fault("power-off", "nodes = 3", 'for = "70s"'), "")
        self.assertLess(max(column(ha, "longest_gap_s")), 20)
        self.assertEqual(column(ha, "reset_at_s"), [None] * 3)

    def test_the_watchdog_does_not_run_after_a_boot_without_quorum(self):
        ha = self.play(fault("power-off", "nodes = [1, 2]") + fault("power-off", "nodes = 3", 'for = "5s"'), "")
        self.assertGreater(ha["nodes"][2]["longest_gap_s"], 80)
        self.assertEqual((column(ha, "reset_at_s"), column(ha, "stuck")), ([None] * 3, [False] * 3))

    def test_a_gap_that_outlasts_the_run_gets_no_all_clear(self):
        self.assertIn("would reset node2 if the state at the end lasts", self.text("plan --nodes 2", 1))
        row = self.json("latency --nodes 2 --latency 1ms --loss 0% --for 10s --compare")["rows"][0]
        self.assertEqual((column(row["ha"], "stuck"), column(row["ha"], "peer_stuck")), ([False, True],) * 2)

    def test_the_manager_waits_for_eight_changes_and_an_agent_for_four(self):
        ha = self.play(fault("slow-disk", 'nodes = "all"', 'sync = "2s"'), "")
        manager, agent, _ = column(ha, "longest_gap_s")
        self.assertGreater(agent, 12)
        self.assertAlmostEqual(manager / agent, 2, delta=0.3)

    def test_a_verdict_names_the_setting_that_it_assumes(self):
        self.write("story.toml", CLUSTER % "")
        for command in ("run story.toml", "partition --nodes 3 --split 1 --seeds 1", "plan --nodes 3",
                        "latency --nodes 3 --latency 1ms --loss 0% --for 5s"):
            self.assertIn("assumes files_follow_quorum: no", self.text(command))
        self.assertIn("assumes files_follow_quorum: yes", self.text("run story.toml --compare"))

    def test_a_node_cannot_write_while_its_write_waits_for_a_hung_cfsd(self):
        self.write("story.toml",
                   'nodes = 2\nlength = "40s"\nquorum.device = "ffsplit"\n' + fault("hang-cfsd", "nodes = 2"))
        run = self.json("run story.toml --compare")["runs"][0]
        slowest = run["service"]["writes"]["p99_ms"] / 1000
        self.assertGreater(slowest, 5)
        self.assertAlmostEqual(run["nodes"][0]["unwritable_s"], slowest, delta=0.1)

    def test_a_reset_that_costs_another_node_its_quorum_says_so(self):
        hang = fault("hang-cfsd", "nodes = 2")
        self.assertNotIn("reset_follows", self.play(hang)["nodes"][0])
        first = self.play(hang + fault("power-off", "nodes = 3"))["nodes"][0]
        self.assertEqual((first["reset_at_s"], first["reset_follows"], first["peer_reset_follows"]), (None, True, True))
        self.assertIn("would reset node2. That would cost node1 the quorum", self.text("run story.toml --compare"))

    def test_a_verdict_that_differs_between_seeds_says_so(self):
        for seconds, differs in ((20, False), (53, True), (75, False)):
            self.write("story.toml", CLUSTER % "" + fault("freeze", "nodes = 3", 'for = "%ds"' % seconds))
            self.assertEqual("differs between seeds" in self.text("run story.toml --seeds 4"), differs, seconds)
        self.assertIn("differs between seeds", self.text("partition --nodes 3 --split 3 --for 52s"))


class Plan(SimulatorTest):
    def test_fast_exclusion_stays_off_if_asked(self):
        command = "plan --nodes 5 --fast-exclusion no"
        answer = self.json(command)
        self.assertEqual((answer["set"]["fast_exclusion"], answer["recommended"]["fast_exclusion_ms"]), ("no", 0))
        self.assertIn("fast_exclusion: no", self.text(command))

    def test_a_watchdog_shorter_than_a_round_of_ha_gets_one_verdict(self):
        verdict = " ".join(self.json("plan --nodes 3 --watchdog 10s")["verdict"])
        self.assertRegex(verdict, "fits a watchdog of 10 s.*fed at least every 2.5 s")
        self.assertNotIn("would reset", verdict)

    def test_nothing_of_a_stock_file_with_two_links_is_ignored(self):
        self.write("corosync.conf", re.sub(r"ring0_addr: 10.0.0(.*)", r"\g<0>\nring1_addr: 10.0.1\1", conf("abc")))
        self.assertNotIn("Ignored", self.text("plan --config corosync.conf"))


class Comparison(GapTest):
    def test_without_faults_both_write_every_ten_seconds(self):
        ha = self.play("")
        self.assertEqual({round(gap) for gap in column(ha, "longest_gap_s") + column(ha, "peer_longest_gap_s")}, {10})
        self.assertEqual(ha["comparison"]["result"], "same")

    def test_the_text_names_neither_the_models_nodes_nor_its_times(self):
        ha = self.play(fault("freeze", "nodes = 3"))
        self.assertTrue(ha["nodes"][2]["peer_reset_at_s"])
        alone, compared = (self.text("run story.toml --files-follow-quorum yes" + option).split()
                           for option in ("", " --compare"))
        self.assertEqual(re.subn(r"On the model of [^,]*, HA would reset some node\. .*? real corosync\. ",
                                 "", " ".join(compared)), (" ".join(alone), 1))

    def test_the_text_says_how_often_the_model_was_right(self):
        page = Path(SOURCE, "docs/internals/predictions.md").read_text()
        stories = re.findall(r"(?m)^\| `\w+` \| \d[^|]*\| \d[^|]*\| (\d+)[^|]*\| (\d+)[^|]*\|$", page)
        right = sum((int(model) >= 60) == (int(real) >= 60) for model, real in stories)
        self.write("story.toml", 'nodes = 3\nlength = "15s"')
        self.assertRegex(" ".join(self.text("run story.toml --compare").split()),
                         r"pmxcfs, HA would reset no node\. .* in %d of %d stories" % (right, len(stories)))

    def test_the_model_has_no_relays(self):
        ha = self.play(fault("cut", "between = [1, 2]"), "--compare --report page.html")
        self.assertLess(max(column(ha, "longest_gap_s")), 15)
        self.assertEqual(ha["comparison"]["result"], "better")
        self.assertIn("come from a model", self.read("page.html"))

    def test_the_model_rides_out_short_hangs_as_corosync_does(self):
        ha = self.play(fault("hang", "nodes = 2", 'for = "1.79s"', 'every = "3.38s"'))
        self.assertLess(max(column(ha, "peer_longest_gap_s")), 15)

    def test_the_model_leaves_a_link_whose_pings_are_late_or_lost(self):
        for quality in ('latency = "3s"', 'loss = "90%"'):
            ha = self.play(fault("degrade", "network = 0", quality), top="networks = 2")
            self.assertLess(max(column(ha, "peer_longest_gap_s")), 25, quality)

    def test_a_stalled_disk_stops_the_model_only_at_a_checkpoint(self):
        self.write("story.toml",
                   CLUSTER % 'corosync = "all"\npmxcfs = true' + fault("disk-stall", 'nodes = "all"', 'for = "70s"'))
        gaps = [gap for run in self.json("run story.toml --seeds 4")["runs"]
                for gap in column(run["ha"], "longest_gap_s")]
        self.assertLess(min(gaps), 11)
        self.assertGreater(max(gaps), 40)

    def test_stalls_that_overlap_are_one(self):
        stall = fault("disk-stall", 'nodes = "all"', 'for = "30s"')
        gap = max(column(self.play(stall + stall.replace("12s", "40s"), ""), "longest_gap_s"))
        self.assertTrue(58 < gap < 76, gap)

    def test_a_hung_file_daemon_stops_only_its_own_node(self):
        ha = self.play(fault("hang-cfsd", "nodes = 2"))
        for field in ("reset_at_s", "peer_reset_at_s"):
            self.assertEqual([time is not None for time in column(ha, field)], [False, True, False])

    def test_a_reset_that_the_model_avoids_is_a_failure(self):
        faults = fault("kill-cfsd", "nodes = [1, 2]")
        self.assertEqual(self.play(faults + "[quorum]\nfiles_follow_quorum = false")["comparison"]["result"], "failed")
        self.assertLess(self.play(faults)["nodes"][2]["longest_gap_s"], 30)

    def test_writes_wait_while_the_network_stalls_again_and_again(self):
        ha = self.play(fault("network-down", 'for = "4s"', 'every = "10s"', 'until = "80s"'))
        self.assertEqual(ha["comparison"]["failed_writes"], 0)
        self.assertLess(max(column(ha, "longest_gap_s")), 30)

    def test_a_host_that_checks_its_quorum_whenever_it_wakes_gets_to_write(self):
        ha = self.play(fault("freeze", "nodes = 1", 'for = "9s"', 'every = "13s"'))
        self.assertLess(max(column(ha, "longest_gap_s")), 30)

    def test_a_node_that_loses_nearly_everything_does_not_stop_the_others(self):
        for loss in ("80%", "90%"):
            ha = self.play(fault("degrade", "between = [[3], [1, 2]]", 'loss = "%s"' % loss), "")
            self.assertLess(max(column(ha, "longest_gap_s")[:2]), 45, loss)

    def test_a_cluster_is_founded_on_a_long_line(self):
        self.assertIn("All nodes are one ring and can write",
                      self.text("partition --nodes 3 --split 1,2/3 --latency 300ms --seeds 1"))

    def test_stories_that_once_reset_a_node(self):
        self.assertTrue(STORIES)
        for story in sorted(set(STORIES) - {NEAR_THE_LIMIT}):
            with self.subTest(story.name):
                self.write("story.toml", story.read_text())
                ha = self.json("run story.toml --compare")["runs"][0]["ha"]
                self.assertNotEqual(ha["comparison"]["result"], "failed", ha)

    def test_reports_on_a_slow_ring(self):
        """Its longest gap is about 42 s, and passes 45 s in one seed of six, so one seed decides nothing."""
        self.write("story.toml", NEAR_THE_LIMIT.read_text())
        gaps = sorted(max(column(run["ha"], "longest_gap_s")) for run in self.json("run story.toml --seeds 9")["runs"])
        self.assertLess(gaps[4], 45, gaps)
        self.assertLess(gaps[-1], 60, gaps)

    def test_the_manager_beside_a_slow_member(self):
        self.write("story.toml", STORIES[0].with_name("slow_member.toml").read_text())
        self.assertLess(column(self.json("run story.toml")["runs"][0]["ha"], "longest_gap_s")[0], 45)

    def test_a_slow_disk_lengthens_no_gap(self):
        self.assertTrue(SLOW_DISKS)
        for story in SLOW_DISKS:
            with self.subTest(story.name):
                self.write("slow.toml", story.read_text())
                self.write("quick.toml",
                           re.sub(r'\[\[fault]]\nkind = "(slow-disk|disk-stall)"(\n.+)+', "", story.read_text()))
                slow, quick = (column(self.json("run " + name)["runs"][0]["ha"], "longest_gap_s")
                               for name in ("slow.toml", "quick.toml"))
                if "pmxcfs = true" not in story.read_text():
                    self.assertLess(max(slow), max(quick) + 3)
                else:  # pmxcfs itself waits, at a checkpoint
                    nodes = self.json("run slow.toml")["runs"][0]["nodes"]
                    self.assertLess(nodes[1]["without_quorum_s"], 3)
                    self.assertLess(max(slow), 45)

    def test_a_slow_disk_fails_no_write(self):
        for story in SLOW_DISKS:
            text = story.read_text()
            if "pmxcfs = true" not in text:
                with self.subTest(story.name):
                    self.write("slow.toml", text)
                    self.assertEqual(self.json("run slow.toml")["runs"][0]["service"]["failed_writes"], 0)

    def test_slow_disks_on_all_nodes_cause_no_series_of_overrides(self):
        self.play(fault("slow-disk", 'nodes = "all"', 'sync = "3.5s"'))
        for run in self.json("run story.toml --compare --seeds 10")["runs"]:
            self.assertLess(max(column(run["ha"], "longest_gap_s")), 45, run["seed"])

    def test_heartbeats_do_not_clog_narrow_links(self):
        self.write("story.toml", 'length = "120s"\nnodes = 3\nnetworks = 2\n'
                   '[totem]\ntransport = "knet"\nsecauth = true\n[workload]\nmessages = "2/s"\nwrites = "0.5/s"\n'
                   '[[fault]]\nkind = "degrade"\nat = "5s"\nfor = "100s"\nbandwidth = "256kbit"\n')
        self.assertLess(max(column(self.json("run story.toml")["runs"][0]["ha"], "longest_gap_s")), 20)

    def test_each_sync_of_a_slow_disk_takes_the_given_time(self):
        self.write("story.toml", CLUSTER % "" + fault("slow-disk", 'nodes = "all"', 'sync = "20ms"'))
        writes = self.json("run story.toml")["runs"][0]["service"]["writes"]
        self.assertAlmostEqual(writes["p50_ms"], 23.5, delta=1)  # with the write and the ring
        self.assertLess(writes["p99_ms"], 50)  # a write may wait for another's sync

    def test_a_host_that_freezes_again_and_again_is_not_reset(self):
        for top in ("", "pmxcfs = true"):
            ha = self.play(fault("freeze", "nodes = 3", 'for = "1.5s"', 'every = "3s"'), top=top)
            self.assertLess(max(column(ha, "longest_gap_s")), 35)


class Stories(GapTest):
    def test_a_fault_repeats_until_its_time(self):
        self.play(fault("hang", "nodes = 3", 'for = "1s"', 'every = "10s"', 'until = "42s"'), "")
        self.assertEqual(self.text("run story.toml --log").count("node3: frozen"), 3)

    def test_a_sample_has_no_failure_and_each_story_replays_from_its_file(self):
        for story in self.json("twins --nodes 3 --seeds 12")["stories"]:
            self.write("story.toml", self.text("twins --nodes 3 --print --seed %d" % story["seed"]))
            self.assertEqual(self.json("run story.toml --compare")["runs"][0]["ha"], story["ha"])

    def test_bad_input(self):
        for top, faults, error in (
                ("", fault("freeze", "nodes = 1", 'every = "5s"'), "needs a shorter time in for"),
                ("", fault("freeze", "nodes = 1", 'for = "1s"', 'every = "0"'), "needs a shorter time in for"),
                ("", fault("freeze", "nodes = 1", 'for = "1us"', 'every = "2us"'), "at most 1000 times"),
                ("", fault("freeze", "nodes = 1", 'until = "50s"'), "until needs every"),
                ("", fault("disk-full", "nodes = 1"), "has no disk"),
                ("", "ha = false", "--compare needs a workload with files and HA"),
                ("corosync = [4]", "", "corosync")):
            self.write("story.toml", CLUSTER % top + faults)
            self.refused("run story.toml --compare", error)
        self.refused("run --compare", "needs a written scenario")
        self.refused("twins --out missing", "no such directory")
        self.refused("twins --nodes 9", "--nodes")


class QuorumDevice(SimulatorTest):
    def test_the_headline_counts_a_short_overlap_of_quorum(self):
        self.write("device.conf", with_device())
        cases = self.json("partition --config device.conf --all --report page.html")["cases"]
        overlaps = sum(case["overlap_s"] > 0 for case in cases)
        self.assertGreater(overlaps, 0)
        self.assertRegex(self.read("page.html"), r">%d<\D*give two sides quorum for a while" % overlaps)

    def test_a_plan_that_gains_nothing_recommends_nothing(self):
        self.write("device.conf", with_device())
        text = self.text("plan --config device.conf")
        self.assertIn("Keep your settings.", text)
        self.assertNotIn("ecommended", text)


if __name__ == "__main__":
    unittest.main()
