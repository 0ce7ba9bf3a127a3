#!/usr/bin/env python3
"""An obedient administrator gets out of each outage by running what `explain` prints, word for word.

First a survivor must write again, or have quorum if there is no cfsd. Then all that was lost returns, and the cluster
must become healthy. Each row is a case with a lab of its own, so several can run at once. The rows are a
covering set of all outages: see covering().
"""

import collections
import itertools
import re
import shutil
import unittest

import changes
import harness
import health_lab
from health_lab import (expect_finding, explain, explanation, health_cluster, kind_of, ongoing,
                        systemctl, until, wait_healthy)
from lab import ClusterTest
from machines import CONF, SHARED_CONF, TOOLS

MOST_COMMANDS = 3  # on one node, in each half of a row
READING_TIME = 5  # seconds for which advice must stand before it is followed
DEVICE = "device {\nmodel: net\n%stimeout: 6000\nsync_timeout: 12000\nnet {\nhost: %s\nalgorithm: %s\ntls: off\n}\n}\n"

# The survivors have the highest ids, so they win no tie. The losses are:
#   off     the other nodes lose power.
#   cut     they are only cut off, and the administrator wrongly believes that they are off.
#   stale   the survivors lose power first, and the others later. Only the survivors boot.
# `device` is "lost" if it shares the fate of the other nodes.
Row = collections.namedtuple("Row", "tool count rule device survivors loss")
CLUSTERS = {"majority": (2, 3, 4, 5), "two_node": (2,), "ffsplit": (2, 4), "lms": (2, 3, 4, 5)}
SAMPLE = {Row("pvecm", 3, "lms", "lost", 2, "off"), Row("pvecm", 3, "majority", "", 1, "off"),
          Row("totemctl", 2, "ffsplit", "lost", 1, "off")}


def is_outage(row):
    if row.rule == "two_node":
        return row.loss == "stale"
    if row.device == "kept" and row.loss == "off":  # the device gives quorum, but a minority does not write
        return 2 * row.survivors < row.count and row.tool == "pvecm"
    if row.device == "kept" and row.loss == "stale" and row.tool == "totemctl":
        return 2 * row.survivors < row.count and row.rule == "ffsplit"
    return 2 * row.survivors <= row.count or (row.rule, row.device) == ("lms", "lost")


def rows():
    for rule, counts in CLUSTERS.items():
        devices = ("lost", "kept") if rule in ("ffsplit", "lms") else ("",)
        for tool, count, device, loss in itertools.product(("pvecm", "totemctl"), counts, devices,
                                                           ("off", "cut", "stale")):
            # A lone node, the most that are no majority, and all but one.
            for survivors in sorted({1, count // 2, count - 1}):
                yield Row(tool, count, rule, device, survivors, loss)


def aspects(row):
    """What the advice depends on: any two of these four facts, and the first three together."""
    facts = ("tool", row.tool), ("quorum", row.rule, row.device), ("loss", row.loss), (row.count, row.survivors)
    return {*itertools.combinations(facts, 2), facts[:3]}


def covering(outages):
    """The sample, and a few more of `outages` with which each of their aspects occurs."""
    chosen = sorted(SAMPLE)
    while missing := set().union(*map(aspects, outages)).difference(*map(aspects, chosen)):
        chosen.append(max(outages, key=lambda row: len(aspects(row) & missing)))
    return chosen


class Outages(ClusterTest):
    def build(self, row):
        self.row, self.written = row, []
        lab = health_cluster(self, row.count, spare=int(bool(row.device)), daemons=(), explainer=row.tool)
        self.arbiter = row.count + 1
        # Proxmox VE's setting would end the other outages of the files without a command.
        quorum = "files_follow_quorum: %s\n" % ("no" if row.device == "kept" else "yes")
        quorum += "two_node: 1\n" * (row.rule == "two_node")
        if row.device:
            changes.install_device_programs(lab)
            quorum += DEVICE % ("votes: 1\n" * (row.rule == "ffsplit"), lab[self.arbiter].address(), row.rule)
        for node in lab.listed:
            node.write(CONF,
                       changes.config_text(row.count, "knet", 3000).replace("votequorum\n", "votequorum\n" + quorum))
        if row.tool == "totemctl":  # the programs look for cfsd beside themselves
            copies = [shutil.copy(harness.client(name), lab.state) for name in ("totemd", "totemctl")]
            for node in lab.listed:
                node.shell("cd %s; rm cfsd pvecm; ln -sf %s ." % (TOOLS, " ".join(copies)))
        self.start_units(lab.nodes())
        wait_healthy(lab)

    def start_units(self, machines):
        if self.arbiter in machines:
            self.lab[self.arbiter].shell("mkdir -p /run/corosync-qnetd; corosync-qnetd -s off <&- &>/dev/null")
        nodes = [node for node in machines if node != self.arbiter]
        for node in nodes:
            systemctl(self.lab[node], "start", "totemd", *["cfsd"] * (self.lab.explainer == "pvecm"))
        for node in nodes:
            self.start_device(node)

    def start_device(self, node):
        """As systemd does after each start of totemd. It fails once the file has no device."""
        if self.row.device:
            until(self.lab[node], "totemd", lambda: self.lab[node].members())
            self.lab[node].attempt("systemctl", "start", "corosync-qdevice")

    def crash(self, machines):
        self.cut_off(machines)  # so that all go at the same moment
        for machine in machines:
            self.lab[machine].shell("""cd /run; kill -KILL $(awk 1 $(ls corosync.pid cfsd.pid corosync-q*/*.pid))
                                       rm -rf cfsd.backlog totemd.* corosync-q*""")
        self.lab.heal()

    def cut_off(self, machines):
        self.lab.lab("partition", *map(str, machines),
                     ",".join(str(other) for other in self.lab if other not in machines))

    def works(self, node):
        """Whether the node has quorum and, with cfsd, gets a write acknowledged."""
        if self.lab.explainer == "totemctl":
            return explain(self.lab[node])["quorate"]
        name = "note-%d-of-node%d" % (len(self.written), node)
        script = "cd /etc/pve; echo {0} >latest; echo {0} >{0}; sync {0}".format(name)
        if not self.lab[node].status().get("writable") or self.lab[node].attempt("sh", "-ec", script)[0]:
            return False
        self.written.append(name)
        return True

    def wait_apart(self, nodes):
        until(self.lab[nodes[-1]],
              "a ring of %s" % nodes, lambda: (self.lab[nodes[-1]].members() or [()])[-1] == tuple(nodes), 90)

    def advice(self, nodes, away):
        """The first remedy that can be followed, as (machine, command) for each step."""
        for node in nodes:
            for remedy in filter(None, map(health_lab.decided, ongoing(explain(self.lab[node])))):
                steps = [(step["node"] or self.arbiter, step["command"]) for step in remedy["steps"]]
                if_off = remedy["condition"].endswith("node is off")
                if (away or not if_off) and not any(machine in away + [self.arbiter] for machine, _ in steps):
                    self.assertTrue(if_off or not away, "no condition: %s" % remedy)
                    return steps
        return []

    def obey(self, nodes, away, goal):
        """Follows the advice of `nodes` until goal(). Returns the steps taken."""
        done, read, since = [], [], harness.now()

        def reached():
            nonlocal read, since
            if goal():
                return True
            steps = self.advice(nodes, away)
            if steps != read:
                read, since = steps, harness.now()
            elif harness.now() - since >= READING_TIME and not set(steps) & set(done):
                for node, command in steps:
                    while command:
                        done.append((node, command))
                        command = self.run_step(node, command, must_ask=bool(away) and self.row.loss == "cut")
            return False
        try:
            harness.wait_for("the end of the trouble, with no command run twice", reached, 300)
        except AssertionError as error:
            self.fail("%s\nafter %s\n%s" % (error, done, "\n".join(explanation(self.lab[node]) for node in nodes)))
        # Only a false answer leaves a corosync.conf among the saved changes, and it costs one command more.
        counts = collections.Counter(node for node, command in done
                                     if self.row.loss != "cut" or "conflict dismiss" not in command)
        self.assertLessEqual(max(counts.values(), default=0), MOST_COMMANDS, done)
        return done

    def run_step(self, node, command, must_ask):
        """Returns the command that this one names as the next, if any."""
        if must_ask and self.lab.explainer == "pvecm":  # corosync's tools never ask, so there the condition must do
            status, out, err = self.lab[node].attempt("bash", "-c", command, typed="no\n")
            self.assertTrue(status and "(yes/no)" in out + err, "%s has not asked: %s" % (command, out + err))
            self.assertFalse(self.works(node))
        status, out, err = self.lab[node].attempt("bash", "-c", command, typed="yes\n")
        # The corosync.conf of the side that lost cannot be restored.
        if re.findall(r"^skipped: (\S+)", out, re.M) == [SHARED_CONF]:
            return re.search("stays saved until: (.*)", out)[1]
        self.assertEqual(status, 0, out + err)
        if "systemctl restart" in command:
            self.start_device(node)
        return None

    def is_healthy(self):
        # These tell of what has happened, and only time ends them.
        reports = health_lab.OF_THE_MACHINE | {"long_gap"} | ({"override_kept"} if self.diverged else set())
        return all(finding["cause"] in reports or kind_of(finding).endswith("/repeated")
                   for node in self.lab.listed for finding in ongoing(explain(node)))

    @harness.long_only
    def test_a_majority_asks_before_it_leaves_the_device_to_another_node(self):
        self.build(Row("pvecm", 3, "lms", "kept", 2, "cut"))
        self.lab.partition([1], [2, 3])
        self.lab.wait_members([2, 3], 60)
        self.assertIn("If node1 is switched off", self.lab[3].attempt("pvecm", "qdevice", "remove")[2])
        self.assertIn("device {", self.lab[3].read(CONF))

    def play(self, row):
        self.build(row)
        others, survivors = self.lab.listed[:-row.survivors], self.lab.listed[-row.survivors:]
        away, last = others + [self.arbiter] * (row.device == "lost"), survivors[-1]
        until(self.lab[last], "a first write", lambda: self.works(last))
        if row.loss == "cut":
            self.lab.partition(away, survivors)
        else:
            self.crash(away if row.loss == "off" else survivors)
        self.diverged = False
        if row.loss != "off":
            self.wait_apart(others)
            until(self.lab[1],
                  "the comparison of the files", lambda: self.lab[1].status().get("obstacle") != "exchange")
            self.diverged = self.works(1)
        if row.loss == "stale":
            self.crash(away)
            self.start_units(survivors)
        self.wait_apart(survivors)
        way_out = self.obey([last], away, lambda: self.works(last))

        if row.loss == "cut":
            self.lab.heal()
        else:
            self.start_units(away)
        way_back = self.obey(self.lab.listed[::-1], [], self.is_healthy)
        harness.record("advice", self.id().split(".test_")[1], "out: %s back: %s" % (way_out, way_back))
        for node, name in itertools.product(self.lab.listed, self.written):
            until(self.lab[node], name, lambda: self.lab[node].attempt("cat", "/etc/pve/" + name)[1] == name + "\n")


class DroppedProvider(ClusterTest):
    DROP = "/^quorum {/,/^}/d; s/config_version: 1/config_version: 2/"
    LINE = "provider: corosync_votequorum"

    def restart_all(self, script):
        for node in self.lab.listed:
            node.run("sed", "-i", script, CONF)
            systemctl(node, "stop", "totemd")
        for node in self.lab.listed:
            systemctl(node, "start", "totemd")

    def check_advice(self):
        self.restart_all(self.DROP)
        self.assertIn(self.LINE, expect_finding(self.lab[1], "no_quorum_provider")["advice"])
        self.assertNotIn("has quorum", explanation(self.lab[1]))
        self.restart_all("s/config_version: 2/config_version: 3/; $a quorum {\\n%s\\n}" % self.LINE)
        wait_healthy(self.lab)

    def test_with_cfsd(self):
        lab = health_cluster(self, 2)
        lab[1].shell("sed '%s' %s >/run/new" % (self.DROP, CONF))
        for words in ["check"], ["apply"], ["apply", "-force"], ["apply", "-offline"]:
            status, out, err = lab[1].attempt("pvecm", "config", *words, "/run/new")
            self.assertEqual((status, self.LINE in out + err), (255, True), out + err)
        lab[1].shell("cp /run/new /etc/pve/corosync.conf")
        harness.wait_text("cfsd's log", lambda: lab[2].cfsd.log(), "drops the quorum provider", 45)
        self.assertIn(self.LINE, lab[2].read(CONF))
        self.check_advice()

    def test_without_cfsd(self):
        health_cluster(self, 2, daemons=("totemd",))[1].run("sed", "-i", self.DROP, CONF)
        expect_finding(self.lab[1], "no_quorum_provider/dropped")
        self.check_advice()

    def test_a_ring_that_never_had_one_is_healthy(self):
        health_cluster(self, 2, daemons=("totemd",), edit="/provider/d")
        wait_healthy(self.lab)


for each in covering(list(filter(is_outage, rows()))):
    def test(self, row=each):
        self.play(row)
    setattr(Outages, "test_" + "_".join(str(field) for field in each if field),
            test if each in SAMPLE else harness.long_only(test))

if __name__ == "__main__":
    unittest.main()
