"""HA's gaps, the model of corosync and pmxcfs, and generated stories. Needs no root."""

import unittest
from pathlib import Path

from commands_test import SimulatorTest, with_device

STORIES = sorted(Path(__file__).parent.glob("stories/*.toml"))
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


class Comparison(GapTest):
    def test_without_faults_both_write_every_ten_seconds(self):
        ha = self.play("")
        self.assertEqual({round(gap) for gap in column(ha, "longest_gap_s") + column(ha, "peer_longest_gap_s")}, {10})
        self.assertEqual(ha["comparison"]["result"], "same")

    def test_the_model_has_no_relays(self):
        ha = self.play(fault("cut", "between = [1, 2]"), "--compare --report page.html")
        self.assertLess(max(column(ha, "longest_gap_s")), 15)
        self.assertEqual(ha["comparison"]["result"], "better")
        self.assertIn("come from a model", self.read("page.html"))

    def test_the_model_rides_out_short_hangs_as_corosync_does(self):
        ha = self.play(fault("hang", "nodes = 2", 'for = "1.79s"', 'every = "3.38s"'))
        self.assertLess(max(column(ha, "peer_longest_gap_s")), 15)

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
        for story in STORIES:
            with self.subTest(story.name):
                self.write("story.toml", story.read_text())
                ha = self.json("run story.toml --compare")["runs"][0]["ha"]
                self.assertNotEqual(ha["comparison"]["result"], "failed", ha)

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
