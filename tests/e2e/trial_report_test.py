#!/usr/bin/env python3
"""What quorate-trial and quorate-move check make of journals, and what the trial makes of arguments and options."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import move_scripts

START = 1800000000  # 2027-01-15 08:00 UTC


def node_lines(node, run=7):
    """Of a trial that has passed, and has watched for a day."""
    said = ["BEGIN 1.0 1,2,3 2 knet no", "SETUP 15405 15407 3000", "HOST %d 6.14 none zfs igc logs" % node,
            "WHOLE start"]
    for step in "killed", "frozen":
        said += ["STEP %s 3" % step, *["RESULT %s 3.%d" % (step, node)] * (node != 3), "WHOLE " + step]
    said += ["STEP alone 1", *["RESULT alone 0"] * (node == 1), "WHOLE alone", "WATCH 86400"]
    lines = ["%d @%d %s" % (START + k, run, text) for k, text in enumerate(said)]
    other = node % 3 + 1
    links = "0:9000:0:0.00:%d:0.21:0.%d:%d 1:9000:180:%d.00:%d:20:3%d.0:%d" % (
        other, node + 2, other, node + 2, other, node, other)
    return "\n".join([*lines, "%d @%d SUM 1000 0 0.%d 0.02 - %s" % (START + 86400, run, node, links),
                      "%d @%d END expired" % (START + 86400, run), "0 complete\n"])


# In place of totem-sim. It notes its arguments, and prints the fields of `plan --json` that the report reads.
SIMULATOR = r"""#!/bin/sh
echo "$*" >>asked
case "$*" in *--token*) failover=$FAILOVER ;; *) failover=3.2 ;; esac
printf '{\n"set": {\n"token": %s,\n"token_coefficient": 1850\n},\n"present": {\n"steady": {},\n"failover_s": %s,
"fits_watchdog": %s\n},\n"recommended": {\n"failover_s": 1.0,\n"fits_watchdog": true\n}\n}' $TOKEN $failover $FITS
"""


def event(text, seconds=65000):
    return "%d %s\n" % (START + seconds, text)


class Report(unittest.TestCase):
    def setUp(self):
        self.journals = {node: node_lines(node) for node in (1, 2, 3)}
        self.environment = {"TOKEN": "6400", "FAILOVER": "6.76", "FITS": "true"}

    def report(self, status):
        with tempfile.TemporaryDirectory() as directory:
            for node, text in self.journals.items():
                pathlib.Path(directory, str(node)).write_text(text)
            simulator, asked = pathlib.Path(directory, "totem-sim"), pathlib.Path(directory, "asked")
            simulator.write_text(SIMULATOR)
            simulator.chmod(0o755)
            asked.touch()
            done = subprocess.run(["perl", move_scripts.PACKAGING / "trial/report.pl", *map(str, self.journals)],
                                  cwd=directory, text=True, capture_output=True,
                                  env={"TZ": "UTC", "PATH": directory + ":/usr/bin:/bin", **self.environment})
            self.asked = asked.read_text().splitlines()
        self.assertEqual((done.returncode, done.stderr), (status, ""), done.stdout)
        return done.stdout

    def add(self, node, *lines):
        self.journals[node] = self.journals[node].replace("WATCH 86400\n", "WATCH 86400\n" + "".join(lines))

    def leave(self, node, seconds, shutdown=0):
        """`shutdown`: so many seconds later, systemd logs one."""
        self.journals[node] = self.journals[node].replace(str(START + 86400), str(START + seconds)).replace(
            "expired", "interrupted") + (event("shutdown", seconds + shutdown) if shutdown is not None else "")

    def drop_node_2(self, *why):
        self.add(1, event("corosync late"), event("@7 EVENT dropped 2"))
        woke = 65000 + sum(int(float(each)) for each in re.findall(r"paused (\S+)", " ".join(why)))
        self.add(2, *(event("@7 EVENT " + each, woke) for each in (*why, "inquorate", "dropped 1 3")))

    def test_a_pause_that_only_the_trial_minds(self):
        self.drop_node_2("paused 5.04 2")
        self.assertEqual(self.report(0), """Quorate 1.0, 3 nodes, 2 links on knet, 24 hours
Linux 6.14, no hypervisor, zfs, network driver igc
Acknowledged writes: 3,000. Lost: 0. Crashes: 0.
Node 3 killed: the others waited 3.2 s
Node 3 frozen: the others waited 3.2 s
Node 1 alone:  it did not write
Link 0: round trip 0.21 ms, at worst 0.5 ms (nodes 1, 3); loss 0 %, at worst 0 %
Link 1: round trip 20 ms, at worst 33 ms (nodes 1, 3); loss 2 %, at worst 5 % (nodes 1, 3)
Node 1: longest pause 0.1 s, longest wait for a write under 0.1 s
Node 2: longest pause 5.0 s, longest wait for a write under 0.1 s
Node 3: longest pause 0.3 s, longest wait for a write under 0.1 s

              corosync      trial
day 2 02:03   late token    dropped node 2, which had paused

The trial lost a node or its quorum 1 time when corosync did not. Raise token to 6400 or more in corosync.conf \
before you move, to outlast 5.1 s. With 6400, a dead node stops writes for about 6.8 s. \
The trial ran at normal priority.
Passed: no write was lost, no daemon crashed, and the drill went as it should.
""")
        question = "plan --json --jobs 1 --files-follow-quorum yes --pause 5.1s --nodes 3 --round-trip 20000us"
        self.assertEqual(self.asked, [question, question + " --token 6400ms"])

    def test_the_advice_is_for_the_real_configuration(self):
        self.drop_node_2("paused 5 2")
        self.environment["PLAN_OPTIONS"] = "--config corosync.conf"
        self.report(0)
        self.assertIn("--pause 5s --config corosync.conf --round-trip", self.asked[0])

    def test_a_pause_that_only_the_other_nodes_have_measured(self):
        self.drop_node_2()
        self.add(1, event("@7 EVENT paused 5.0 2"))
        self.assertRegex(self.report(0), r"(?s)Node 1: longest pause 0\.1.*Node 2: longest pause 5\.0.*"
                                         r"node 2, which had paused.*Raise token to 6400")

    def test_no_token_is_advised_that_cannot_help(self):
        for why, environment, said in (
                ((), {}, "No pause explains that, so leave token alone and check the links.\n"),
                (("paused 2.1 2",), {"TOKEN": "2700"}, "No pause explains that"),
                (("down 1:1 1:3", "silent 6 1"), {}, "check the links. Link 1 was down then.\n"),
                (("paused 50 2",), {"FITS": "false", "FAILOVER": "66"}, "for 66.0 s, which is too long for HA")):
            with self.subTest(said):
                self.setUp()
                self.environment.update(environment)
                self.drop_node_2(*why)
                report = self.report(0)
                self.assertIn(said, report)
                self.assertNotIn("Raise token", report)
                self.assertEqual(report.count("The trial lost"), 1)

    def test_an_outage_counts_as_a_pause_only_if_corosync_has_ridden_it_out(self):
        self.drop_node_2("silent 4.2 1")
        self.assertRegex(self.report(0), "Raise token to 6400 .* to outlast 4.2 s")
        self.journals = {node: text.replace("igc logs", "igc none") for node, text in self.journals.items()}
        self.assertNotIn("Raise token", self.report(0))

    def test_it_says_so_if_the_simulator_does_not_answer(self):
        self.drop_node_2("paused 5 2")
        self.environment["TOKEN"] = "none"
        self.assertIn("totem-sim did not answer here; 'totem-sim plan --pause 5s' names the value", self.report(0))

    def test_a_trial_that_the_last_release_has_begun(self):
        self.journals = {node: re.sub(r".* SETUP .*\n|(?<=SUM 1000 0).*", "", text)
                         for node, text in self.journals.items()}
        self.drop_node_2("paused")
        self.assertRegex(self.report(0), r"(?s)did not write\n\n.*had paused.*Raise token before you move")

    def test_a_link_that_is_down_and_probes_that_are_blocked(self):
        for node, down in (1, "1:3"), (2, "1:3"), (3, "1:1,1:2"):
            self.journals[node] = self.journals[node].replace(" - ", " %s " % down)
        self.journals[2] = self.journals[2].replace(":9000:180:", ":0:0:").replace(":9000:", ":0:")
        report = self.report(0)
        self.assertIn("Link 1 is down between nodes 1 and 3, 2 and 3. Check that network, and that no firewall drops "
                      "UDP port 15406.\n", report)
        self.assertRegex(report, r"Link 0: .*%\nLink 1: .*; but down for the ring\n")
        self.assertIn("No probe has reached node 2. To measure the links, admit UDP port 15407.\n", report)
        self.assertRegex(report, r"\nPassed, but link 1 is down\. Mend that before you move\. No write was lost.*\n\Z")
        self.journals[1] = self.journals[1].replace(" 1:3 ", " 0:2,1:3 ")
        self.assertIn("\nPassed, but links 0, 1 are down.", self.report(0))

    def test_an_orderly_reboot_ends_only_that_nodes_part(self):
        self.leave(3, 65000)
        self.assertRegex(self.report(0), r"02:03 +- +node 3 left\n\nNode 3 was rebooted or shut down on day 2 02:03, "
                                         r"which ended its part\.\nPassed")

    def test_a_reboot_excuses_no_drop_before_it_and_none_of_another_node(self):
        for node, seconds, rows in ((3, 65020, r"which had paused\n.* node 3 left\n"),
                                    (2, 65020, r"which had paused\n.* node 2 left\n"),
                                    (3, 64980, r"which had paused; node 3 left\n")):
            with self.subTest(rows):
                self.setUp()
                self.drop_node_2("paused 5 2")
                self.leave(node, seconds)
                self.assertRegex(self.report(0), rows + r"\n.*Raise token to 6400")

    def test_a_later_pause_explains_no_drop(self):
        self.drop_node_2()
        self.add(1, event("@7 EVENT paused 5 1", 65025))
        self.assertIn("No pause explains that", self.report(0))

    def test_any_other_way_to_leave_fails(self):
        for shutdown, end in (None, "END"), (3600, "END"), (0, "MUTED"):
            self.setUp()
            self.leave(3, 65000, shutdown)
            self.journals[3] = self.journals[3].replace("END", end)
            self.assertIn("Failed: Node 3 left the trial early, without an orderly reboot", self.report(1))

    def test_after_a_reboot_the_others_must_write_if_they_can_have_quorum(self):
        self.leave(3, 65000)
        self.add(1, event("@7 EVENT stalled", 65058))
        self.assertRegex(self.report(1), r"(?s)Node 1: [^\n]* over 60 s.*Failed: Node 1 could not write for 60 s")

    def test_the_node_with_the_second_vote_takes_the_quorum_along(self):
        for ids, status in ("2,1", 0), ("1,2", 1):
            self.journals = {node: node_lines(node).replace("1,2,3 2 knet no", ids + " 2 knet yes") for node in (1, 2)}
            self.leave(2, 65000)
            self.add(1, event("@7 EVENT stalled", 65058))
            self.assertIn("one node was alone" if status else "too few nodes were left", self.report(status))

    def test_a_reboot_during_the_drill(self):
        self.journals[3] = re.sub(r".*(WHOLE alone|WATCH).*\n", "", self.journals[3])
        self.leave(3, 20)
        self.assertRegex(self.report(1), r"day 1 08:00, which ended its part and the drill\. Start the trial again\.\n"
                                         r"Failed: The drill did not pass\.\n\Z")

    def test_no_advice_if_corosync_dropped_the_node_too(self):
        self.add(1, event("corosync dropped 2"), event("@7 EVENT dropped 2"))
        self.assertRegex(self.report(0), r"dropped node 2 +dropped node 2\n\nPassed")

    def test_no_advice_after_a_long_outage_that_corosync_shared(self):
        self.add(1, event("@7 EVENT dropped 2"), event("corosync dropped 2", 65005))
        self.add(2, event("@7 EVENT inquorate"), event("corosync inquorate", 65005), event("@7 EVENT stalled", 65056))
        self.assertRegex(self.report(1), r"trial\n.* dropped node 2 +dropped node 2; no write for 60 s on node 2\n\n"
                                         r"Failed: Node 2 could not write for 60 s.*\n\Z")

    def test_reboots_that_take_the_trials_quorum_are_not_blamed_on_its_timers(self):
        for node, seconds in (3, 60000), (2, 65000):
            self.leave(node, seconds)
        self.add(1, event("@7 EVENT dropped 3", 60003), event("@7 EVENT inquorate", 65003),
                 event("@7 EVENT dropped 2", 65008), event("@7 EVENT stalled", 65058))
        report = self.report(0)
        self.assertRegex(report, r"node 3 left\n.*node 2 left; no quorum on node 1")
        self.assertIn("From day 2 02:03 on, too few nodes were left for quorum", report)
        self.assertNotRegex(report, "token|HA resets|over 60 s")

    def test_an_id_that_stands_for_an_address_is_not_shown(self):
        self.add(1, event("corosync dropped 174260226"))
        self.assertRegex(self.report(0), r"02:03 +dropped a node +-\n")

    def test_what_corosync_logs_after_the_end_is_left_out(self):
        self.add(1, event("corosync dropped 2", 90000))
        self.assertIn("no dropped node", self.report(0))

    def test_a_long_table_keeps_the_drops(self):
        self.add(1, *(event("corosync late", 100 * k) for k in range(1, 101)), event("@7 EVENT dropped 2"))
        self.assertRegex(self.report(0), r"trial\n.*dropped node 2\nand 100 further moments\n")

    def test_each_fault_fails(self):
        for node, old, new, said in (
                (2, "SUM 1000 0", "SUM 1000 4", "Lost: 4"),
                (2, "END expired", "CRASH cfsd", "On node 2, cfsd crashed"),
                (2, "END expired", "END disk", "its disk was nearly full"),
                (2, "END expired", "END interrupted", "does not rejoin"),
                (2, "END expired", "SUM 1000 0", "Node 2 left the trial early"),
                (2, "@7 END expired", "@7 SUM 1000 0\n%d running" % (START + 90000), "has logged nothing"),
                (2, "@7", "@6", "Node 2 has no data"),
                (2, "BEGIN", "SUM 0 0", "Node 2 has no data"),
                (2, node_lines(2), "", "Node 2 has no data"),
                (2, "0 complete\n", "", "could not be read to its end"),
                (2, "igc logs", "igc silent", "corosync does not log"),
                (2, "WATCH 86400", "MUTED event", "too many events"),
                (2, "WATCH 86400", "EVENT stalled", "could not write for 60 s"),
                (2, "RESULT frozen 3.2", "SUM 1 0", "Node 3 frozen: the others were not seen to write"),
                (3, "WHOLE killed", "SUM 1 0", "node 3 did not write in a whole cluster"),
                (1, "RESULT alone 0", "RESULT alone 1", "IT WROTE"),
                (1, "RESULT alone 0", "SUM 1 0", "not seen to lose quorum")):
            with self.subTest(said):
                self.setUp()
                self.journals[node] = self.journals[node].replace(old, new)
                report = self.report(1)
                self.assertIn(said, report)
                self.assertNotIn("Passed", report)

    def test_no_journal_at_all_fails(self):
        self.journals = {1: "", 2: ""}
        self.assertIn("Failed", self.report(1))


PLAN = r"""
. %s/trial/plan.sh; conf=%s command=start
resolve() { :; }
address_of() { echo "$1"; }
choose_nodes; find_links; configuration
"""
LIVE = """\ufefftotem {
  cluster_name: live
  keyfile: /etc/corosync/other
  # token: 1
  token :\t%s
  interface: {
    knet_link_priority: 20
    mcastport: 5500
    linknumber: 2
  }
}
nodelist {
  node {
    ring2_addr: 192.0.2.7
    nodeid: 7
    name: seven
  }
  node {
    name: four
    nodeid: 4
    ring2_addr: 192.0.2.4
  }
}"""


class Configuration(unittest.TestCase):
    def made_from(self, live):
        with tempfile.NamedTemporaryFile("w", encoding="utf-8", newline="\r\n") as file:
            print(live, file=file, end="", flush=True)
            return move_scripts.shell(PLAN % (move_scripts.PACKAGING, file.name))

    def test_it_takes_timers_links_and_ids_and_nothing_that_could_join_the_live_ring(self):
        made = self.made_from(LIVE % 5000)
        self.assertIn("token: 5000\ninterface {\nlinknumber: 2\nmcastport: 15407\nknet_link_priority: 20\n}\n}", made)
        self.assertIn("nodeid: 4\nquorum_votes: 1\nring2_addr: 192.0.2.4\n", made)
        self.assertNotRegex(made, "live|keyfile|5500")

    def test_a_bad_value_is_left_for_totemd_to_refuse(self):
        self.assertIn("\ntoken: 5000 # longer\n", self.made_from(LIVE % "5000 # longer"))


class Arguments(unittest.TestCase):
    def test_each_bad_one_gets_status_2(self):
        usr = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        move_scripts.install(usr)
        shutil.copy(move_scripts.PACKAGING / "scripts/quorate-trial", usr / "sbin")
        shutil.copytree(move_scripts.PACKAGING / "trial", usr / "share/quorate/trial")
        for words, said in (("", "name one of"), ("begin", "name one of"), ("start --for", "--for needs"),
                            ("start --for 7", "--for needs"), ("start --for=31d", "--for needs"),
                            ("start --port 80", "--port needs"), ("start --port 65535", "--port needs"),
                            ("start --port 0065535", "--port needs"), ("start --for 031d", "--for needs"),
                            ("stop --for 08h", "goes only with start"), ("stop --port 09000", "goes only with start"),
                            ("stop --for 1h", "--for goes only with start"), ("start -x", "unknown option")):
            done = subprocess.run([usr / "sbin/quorate-trial", *words.split()], text=True, capture_output=True)
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(said, done.stderr.splitlines()[0])


# Stand-ins for a node's programs. Its journal is the file "journal", newest line first.
NODE = r"""
cd %s; work=. conf=corosync.conf nodes=(n1 n2) fact=([n1.id]=1); export TZ=UTC
timeout() { if [[ $1 == --signal=KILL ]]; then "${@:3}"; else command timeout "$@"; fi; }
date() { if [[ $1 == +%%s ]]; then echo %d; else command date "$@"; fi; }
on() { (cd "$1" && "${@:2}"); }
systemd-analyze() { cat journald.conf; }
corosync-cmapctl() { printf 'runtime.config.totem.%%s (u32) = %%s\n' token "$(<../token)" token_warning 75; }
journalctl() { if [[ $* == *--system* ]]; then tail -n 1 journal; else cat journal; [[ ! -e slow ]]; fi; }
describe_late_tokens; echo "problems: ${#problems[@]}"
"""


class LateTokens(unittest.TestCase):
    OLD = "%d.1 n systemd[1]: Started.\n" % (START - 40 * 86400)
    QUIET = {"token": "3650", "corosync.conf": "", "n1/journal": OLD, "n2/journal": OLD}

    def late(self, ago, ms=2737):
        return "%d.5 n corosync[9]:   [TOTEM ] Token has not been received in %d ms\n" % (START - ago, ms)

    def check(self, files):
        with tempfile.TemporaryDirectory() as directory:
            for name, text in (self.QUIET | files).items():
                pathlib.Path(directory, name).parent.mkdir(exist_ok=True)
                pathlib.Path(directory, name).write_text(text)
            said = move_scripts.shell(NODE % (directory, START))
        self.assertTrue(said.endswith("\n\nproblems: 0\n"), said)
        return said

    def test_lines_are_grouped_by_time(self):
        self.assertEqual(self.check({"n1/journal": self.late(3570, 6000) + self.late(3600) + self.OLD,
                                     "n2/journal": self.late(60) + self.late(3590) + self.late(86400)}), """\
Late tokens in corosync's journal of the last 30 days:
  n1: read for all 30 days
  n2: the journal reaches back only to 2027-01-14 08:00
  2027-01-14 08:00  at least 2.7 s late on n2
  2027-01-15 07:00  at least 6.0 s late on n1, n2
  2027-01-15 07:59  at least 2.7 s late on n2
At these moments, Quorate might have dropped a node. To find out, use quorate-trial.

problems: 0
""")

    def test_a_quiet_journal_says_something_only_in_a_small_cluster(self):
        self.assertIn("would probably have dropped no node", self.check({}))
        self.assertRegex(self.check({"token": "12100"}),
                         r"days\nThe journals cannot tell .* after 9\.1 s, .* after 3\.0 s")
        self.assertIn("no token was late", self.check({"token": "12100", "corosync.conf": "fast_exclusion: no"}))

    def test_it_says_what_it_could_not_read(self):
        for files, said in (({"n2/journal": ""}, "not read, since its journal is empty"),
                            ({"n2/corosync.conf": "\tto_syslog: no\r\n"}, "not read, since corosync.conf has"),
                            ({"n2/journald.conf": "MaxLevelStore=err"}, "not read, since MaxLevelStore"),
                            ({"n2/journal": self.late(60), "n2/slow": ""}, "the journal could be read in time")):
            self.assertIn("n2: " + said, self.check(files))
        self.assertNotIn("no token was late", self.check({"n1/journal": "", "n2/journal": ""}))

    def test_a_long_list_is_cut(self):
        said = self.check({"n1/journal": "".join(self.late(100 * k) for k in range(50))})
        self.assertEqual((said.count("late on"), "the last 20 of 50" in said), (20, True))


if __name__ == "__main__":
    unittest.main()
