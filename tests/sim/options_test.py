"""totem-sim's --device, the lists of latency, the token that plan names, and the progress line. Needs no root."""

import contextlib
import json
import os
import pty
import re
import select
import shlex
import subprocess
import unittest

from simulator import PROGRAM, SimulatorTest, conf, preflight, with_device

FFSPLIT = "device {\nmodel: net\nvotes: 1\nnet {\nalgorithm: ffsplit\nhost: 10.0.0.9\ntls: on\n}\n}"
LMS = "device {\nmodel: net\nnet {\nalgorithm: lms\nhost: 10.0.0.9\ntls: on\n}\n}"
PAUSED = FFSPLIT.replace("model: net\n", "")


def imagined(nodes, quorum=""):
    """The cluster of --nodes, as a file."""
    names = ["node%d" % (number + 1) for number in range(nodes)]
    return conf(names, "transport: udpu", quorum).replace("  link_mode: passive\n  secauth: on\n", "")


class Device(SimulatorTest):
    """tests/e2e/device_settings_test.py compares the option with the file that the real pvecm writes."""

    def test_a_pair_agrees_with_its_file(self):
        self.write("corosync.conf", imagined(2, FFSPLIT))
        for command in ("partition --all", "partition --sites 2 --latency 5ms --seeds 2 --compare", "plan",
                        "latency --latency 1ms --loss 0% --for 2s"):
            self.assertEqual(self.json(command + " --nodes 2 --device"), self.json(command + " --config corosync.conf"))
        self.assertEqual(self.text("partition --nodes 2 --device --all"),
                         self.text("partition --config corosync.conf --all"))

    def test_an_odd_number_gets_lms_and_is_told_so(self):
        self.write("corosync.conf", imagined(3, LMS))
        ours = self.json("partition --nodes 3 --device --all")
        self.assertIn("needs -force", ours["notes"].pop())
        self.assertEqual(ours, self.json("partition --config corosync.conf --all"))
        self.assertEqual(ours["device_votes"], 2)

    def test_all_waits_for_a_last_node_that_writes_without_a_majority(self):
        self.write("corosync.conf", imagined(3).replace("quorum_votes: 1", "quorum_votes: 3", 1))
        for cluster, least in ("--nodes 3 --device", 10), ("--config corosync.conf", 3):
            answer = self.json("partition --all --files-follow-quorum yes " + cluster)
            waits = [case["writable_s"] for case in answer["cases"] if case["quorate"] == [[1]]]
            self.assertNotIn(None, waits)
            self.assertGreater(max(waits), least)

    def test_a_file_is_edited_as_by_pvecm(self):
        command = "partition --config corosync.conf --split 1 --after 1s --seeds 1"
        for before, after in (("two_node: 1", FFSPLIT), ("expected_votes: 2", "expected_votes: 3\n" + FFSPLIT),
                              (PAUSED.replace("tls: on", "tie_breaker: 2"),
                               FFSPLIT.replace("tls: on", "tie_breaker: 2"))):
            self.write("corosync.conf", imagined(2, after))
            expected = self.json(command)
            self.write("corosync.conf", imagined(2, before))
            self.assertEqual(self.json(command + " --device"), expected, before)
            self.assertEqual(self.read("corosync.conf"), imagined(2, before))

    def test_notes_name_the_lines_of_the_users_file(self):
        text = imagined(2).replace("version: 2", "version: 2\ntokn: 1")
        notes = self.json("plan --config /dev/stdin --device", input=text)["notes"]
        self.assertRegex(notes[0], "^Line %d: " % (text.splitlines().index("tokn: 1") + 1))

    def test_what_pvecm_would_not_do_is_refused(self):
        for text, error in ((with_device(), "has a quorum device already, which is simulated without"),
                            (imagined(3, PAUSED), "stays paused"),
                            (imagined(4, "auto_tie_breaker: 1"), "not compatible with auto_tie_breaker")):
            self.write("corosync.conf", text)
            for command in "partition --all", "latency", "plan":
                self.refused(command + " --config corosync.conf --device", error)

    def test_measured_links_and_further_networks(self):
        self.write("links.json", json.dumps(preflight(["a", "b"])))
        for options in "--preflight links.json", "--nodes 2 --networks 2":
            answer = self.json("plan --device --report page.html " + options)
            self.assertEqual((answer["device_votes"], answer["present"]["fits_watchdog"]), (1, True))
            self.assertIn("a quorum device of 1 vote", self.read("page.html"))

    def test_a_split_may_place_the_device(self):
        command = "partition --nodes 2 --device --after 3s --seeds 2 --split "
        for split, winners in ("1/2", [[1]]), ("1/2,device", [[2]]), ("device,1", [[1]]), ("1/device/2", []):
            answer = self.json(command + split)
            for run in answer, *answer["other_seeds"]:
                self.assertEqual([side["nodes"] for side in run["sides"] if side["keeps_quorum"]], winners, split)
                self.assertIsNotNone(run["heal"]["writable_s"], split)
        self.assertIn("Every side reaches the quorum device", self.text(command + "1/2"))
        self.assertRegex(" ".join(self.text(command + "1/2,device").split()),
                         "separates the quorum device from node1.*The side that loses still reports quorum")
        self.refused(command + "1,device/2,device", "the device is named twice")
        self.refused(command + "1,2/device", "all nodes are on one side")
        self.refused("partition --nodes 2 --split 1,device", "the cluster has no quorum device; add --device")

    def test_a_site_may_be_called_device(self):
        answer = self.json("partition --nodes 3 --sites device=1/rest=2,3 --split device --after 1s --seeds 1")
        self.assertEqual([side["nodes"] for side in answer["sides"]], [[1], [2, 3]])


class Lists(SimulatorTest):
    SWEEP = "latency --latency 1ms --loss 0% --for 2s "

    def test_each_combination_is_the_row_of_its_single_values(self):
        rows = self.json(self.SWEEP + "--nodes 3 --token 3s,1s,1000ms --jitter 0ms,2ms")["rows"]
        self.assertEqual([(row["totem_token_ms"], row["jitter_ms"]) for row in rows],
                         [(1000, 0), (1000, 2), (3000, 0), (3000, 2)])
        for row in rows:
            alone = self.json(self.SWEEP + "--nodes 3 --token %(totem_token_ms)dms --jitter %(jitter_ms)dms" % row)
            self.assertEqual(alone["rows"], [row])
        self.assertLess(2 * rows[0]["failover_s"], rows[2]["failover_s"])
        self.assertLess(2 * rows[0]["steady"]["writes"]["p50_ms"], rows[1]["steady"]["writes"]["p50_ms"])

    def test_headings_and_charts_name_only_what_varies(self):
        text = self.text(self.SWEEP + "--nodes 3 --token 1s,3s --jitter 0ms,2ms --compare --report page.html")
        for words in "3 nodes, totem.token 1 s, no jitter and no loss", "3 nodes, totem.token 3 s, 2 ms jitter and no":
            self.assertIn(words, text)
            self.assertIn('"name":"' + words, self.read("page.html"))
        self.assertIn("3 nodes and no loss:\n", self.text(self.SWEEP + "--nodes 3 --token 1s --jitter 2ms"))

    def test_the_verdict_names_the_token_that_is_enough(self):
        answer = self.json(self.SWEEP + "--nodes 3 --jitter 100ms --token 150ms,3s,5s", 1)
        self.assertIn("A totem.token of 3 s holds the ring together in every row, and one of 150 ms does not.",
                      answer["verdict"])
        answer = self.json(self.SWEEP + "--nodes 3 --jitter 100ms --token 150ms,160ms", 1)
        self.assertIn("Even a totem.token of 160 ms does not hold the ring together in every row.", answer["verdict"])

    def test_each_size_has_its_own_device(self):
        answer = self.json(self.SWEEP + "--nodes 2,3,4 --device")
        self.assertEqual([row["device_votes"] for row in answer["rows"]], [1, 2, 1])
        self.assertEqual({row["totem_token_ms"] for row in answer["rows"]}, {3000})
        self.assertEqual(sum("needs -force" in note for note in answer["notes"]), 1)
        self.assertEqual([row["nodes"] for row in self.json(self.SWEEP + "--device")["rows"]], [2, 4, 8])

    def test_bad_lists(self):
        def many(count, form):
            return ",".join(form % (number + 1) for number in range(count))

        self.refused("latency --token %s --jitter %s" % (many(6, "%ds"), many(6, "%dms")), "at most 1000 combinations")
        self.refused("latency --token {0} --jitter {0} --latency {0}".format(many(10000, "%dms")), "at most 1000")
        self.refused("latency --jitter 0,5ms", "write decimals with a point")
        self.refused("latency --token 1s,", "--token")
        self.refused("latency --token 1s,0s", "must be more than 0")
        self.refused("latency --jitter 1ms,20s", "at most 10 s")
        self.refused("plan --nodes 3 --token 1s,2s", "--token 1s,2s")


class Pause(SimulatorTest):
    def keeps_the_node(self, nodes, pause, settings):
        """For each of several runs: whether a freeze of node 1 costs no member and no quorum."""
        self.write("corosync.conf", imagined(nodes).replace(
            "version: 2", "version: 2\n" + "\n".join("%s: %s" % each for each in settings.items())))
        self.write("freeze.toml", 'config = "corosync.conf"\nlength = "%ds"\n[[fault]]\nkind = "freeze"\nnodes = 1\n'
                   'at = "2s"\nfor = "%ds"\n' % (pause + 8, pause))
        runs = (self.text("run freeze.toml --seed %d" % seed) for seed in range(1, 4))
        return [not re.search(r"new ring: (?!all nodes)|quorum lost", text) for text in runs]

    def test_the_token_keeps_the_node_and_half_of_it_does_not(self):
        for nodes, pause in (2, 5), (3, 2), (3, 5), (3, 20), (8, 5):
            settings = json.loads(self.attempt("plan --json --nodes %d --pause %ds" % (nodes, pause)).stdout)["set"]
            self.assertEqual(self.keeps_the_node(nodes, pause, settings), [True] * 3, (nodes, pause))
            settings["token"] //= 2
            self.assertEqual(self.keeps_the_node(nodes, pause, settings), [False] * 3, (nodes, pause))


class Progress(SimulatorTest):
    LINE = re.compile(rb"\rSimulating (?:\d+ runs )?\[[#-]+\] (\d+) %\x1b\[K")
    ERASED = b"\r\x1b[K"

    @contextlib.contextmanager
    def on_terminal(self, command):
        """Yields a function that reads what the terminal shows next. Standard output goes to the file `out`."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)

        def read():
            self.assertTrue(select.select([ours], [], [], 600)[0], command)
            try:
                return os.read(ours, 4096)
            except OSError:  # the program has ended
                return b""

        with open(os.path.join(self.directory, "out"), "w") as out, subprocess.Popen(
                [PROGRAM, *shlex.split(command)], cwd=self.directory, stdout=out, stderr=theirs) as child:
            os.close(theirs)
            try:
                yield read
            finally:
                child.kill()

    def test_it_moves_within_the_first_run(self):
        self.write("long.toml", 'nodes = 5\nlength = "3600s"\n')
        self.write("seed.toml", 'seed = 1\nnodes = 5\nseconds = 1000\nprofile = "calm"\n')
        for command, runs in (("run --faults calm --seconds 1000", 1), ("run --faults calm --seconds 1000 --log", 1),
                              ("run --faults calm --seconds 1000 --seeds 2 --jobs 1 --json", 2),
                              ("run seed.toml", 1), ("run seed.toml --seeds 2 --jobs 1", 2),
                              ("run long.toml", 1), ("run long.toml --log", 1), ("run long.toml --compare", 2),
                              ("partition --nodes 5 --split 1 --after 3000s --seeds 1", 1),
                              ("latency --nodes 5 --latency 1ms --loss 0% --for 3000s --jobs 1", 1),
                              ("plan --nodes 32 --jobs 1", 2)):
            with self.subTest(command), self.on_terminal(command) as read:
                shown, percents = b"", []
                while len(set(percents)) < 2:
                    more = read()
                    self.assertTrue(more, shown)
                    shown += more
                    percents = [int(found) for found in self.LINE.findall(shown)]
                self.assertLess(percents[0], percents[-1])
                self.assertLess(percents[0], 100 // runs)

    def test_it_is_erased_and_changes_no_output(self):
        self.write("long.toml", 'nodes = 5\nlength = "600s"\n')
        for command in "run --seconds 200 --log", "run --seconds 100 --seeds 3 --hashes", "run long.toml --json":
            with self.subTest(command), self.on_terminal(command) as read:
                shown = b"".join(iter(read, b""))
                self.assertTrue(self.LINE.match(shown) and shown.endswith(self.ERASED), shown)
                self.assertEqual(self.LINE.sub(b"", shown).replace(self.ERASED, b""), b"")
                self.assertEqual(self.read("out"), self.text(command))


if __name__ == "__main__":
    unittest.main()
