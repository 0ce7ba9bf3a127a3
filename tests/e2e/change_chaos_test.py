#!/usr/bin/env python3
"""pvecm's changes among kills, cuts, full disks and overrides, on real daemons.

Each episode draws a few events. Then all faults end, and an administrator repeats the commands that did not finish
and runs those that the tools name. The result must be one writable cluster with one corosync.conf. Every acknowledged
file must be in it, among the saved changes, or on a node that was removed. A node whose writes have failed for 10 s
must list a problem, and the mended cluster none.

QUORATE_SECONDS=N: begin episodes for so long; seven minutes by default. QUORATE_SEED=N: the draws of an earlier run;
its times differ, so the outcome may.
"""

import dataclasses
import json
import os
import random
import re
import subprocess
import time
import unittest

import changes
import harness
import health_lab
from changes import sealed_cluster
from lab import ClusterTest
from machines import CONF, SHARED_CONF

SECONDS = int(os.environ.get("QUORATE_SECONDS", "420"))
MACHINES = [1, 2, 3, 4, 5]
ARBITER = 6
NETWORKS = 3
JOURNAL = "/var/lib/pve-cluster/unfinished-join"
# What a machine writes in local mode, before it joins or after it has left, is not the cluster's.
WRITER = """in_cluster() { grep -qs '"local": false' /etc/pve/.status; }
    for ((count = 0; ; count++)); do
        name=$HOSTNAME-$count
        in_cluster && echo $name 2>/dev/null >/etc/pve/chaos/$name && in_cluster && echo $name >>/run/acknowledged
        sleep 0.5
    done"""
# It looks twice, since the cluster may just have recovered.
WATCHER = """written() { cat /run/acknowledged 2>/dev/null | wc -l; }
    failing() { [[ $(written) == "$last" && -e /etc/corosync/corosync.conf ]]; }
    unexplained() { ! pvecm metrics | grep -q ^quorate_problem_ongoing && failing; }
    while sleep 1; do
        failing || { last=$(written) since=$SECONDS; }
        ((SECONDS - since > 10)) || continue
        echo >>/run/looked
        unexplained && sleep 1 && unexplained && pvecm explain >>/run/unexplained
    done"""
# How `pvecm status`, `pvecm explain` and totemd's log name a command, and the node for it if that is another.
ADVICE = [re.compile(pattern) for pattern in (
    r"run on node ?(?P<node>\d): (?P<command>pvecm config apply \S+|pvecm leave|scp \S+)",
    r"(?P<command>pvecm conflict keep \d+|pvecm config apply /[\w/.-]*\w|pvecm qdevice remove)",
)]


@dataclasses.dataclass
class Command:
    node: int
    words: list[str]
    # A pattern, and whether corosync.conf has it once the command has succeeded.
    effect: tuple[str, bool] | None = None
    child: "subprocess.Popen[str] | None" = None
    status: int | None = None
    said: str = ""

    def unfinished(self):
        return self.status in (-9, 137) or self.status != 0 and bool(re.search("[Rr]epeat |again to finish", self.said))


def within(seconds, condition):
    """The first true value of `condition`, or its last."""
    deadline = time.monotonic() + seconds
    while not (value := condition()) and time.monotonic() < deadline:
        time.sleep(0.5)
    return value


def listed(text):
    return sorted(int(node) for node in re.findall(r"^\s+name: node(\d)", text, re.M))


def networks_by_link(text):
    return {int(link): int(network) for link, network in re.findall(r"ring(\d)_addr: 10\.99\.(\d)", text)}


@harness.long_only
class Chaos(ClusterTest):
    def tell(self, text):
        print("%6.1f %s" % (time.monotonic() - self.began, text), flush=True)

    def read(self, node, path):
        status, out, _ = self.lab[node].attempt("cat", path)
        return out if status == 0 else ""

    def with_a_file(self):
        return [node for node in MACHINES if self.read(node, CONF)]

    # ---- faults --------------------------------------------------------------------------------

    def kill(self):
        node = self.random.choice(self.lab.listed)
        programs = self.random.choice((["cfsd"], ["totemd"], ["cfsd", "totemd"]))
        self.tell("kill %s on node%d" % (" and ".join(programs), node))
        for program in programs:
            self.lab[node].kill(program, wait=False)

    def cut(self):
        side = self.random.sample(self.lab.listed, self.random.randint(1, max(1, len(self.lab.listed) // 2)))
        self.tell("cut off %s" % side)
        groups = (side, [node for node in MACHINES if node not in side])
        self.lab.lab("heal", *(",".join(map(str, group)) for group in groups))
        return side

    def fill(self):
        node = self.random.choice(self.lab.listed)
        self.tell("fill the disk of node%d" % node)
        changes.fill_disk(self.lab[node])

    def override(self):
        side = self.cut()

        def votes_of_the_side():
            status = self.lab[side[0]].attempt("pvecm", "status")[1]
            found = re.search(r"(?s)Nodes: +(\d+).*Total votes: +(\d+)", status)
            return found and int(found.group(1)) <= len(side) and found.group(2)
        if votes := within(8, votes_of_the_side):
            self.overridden = self.ever_overridden = True
            self.wait_for_command(self.launch(Command(side[0], ["expected", votes, "-yes"]), 30))
        return side

    def rival_changes(self):
        """Both sides of a cut change the cluster."""
        side = self.override()
        for nodes in (side, [node for node in self.lab.listed if node not in side] or side):
            self.change(nodes)

    def mend(self):
        self.tell("mend everything")
        self.lab.heal()
        joining = [one.node for one in self.commands if one.words[0] == "add" and one.child.poll() is None]
        for node in MACHINES:
            changes.free_disk(self.lab[node])
            if node not in joining and self.read(node, CONF):
                for name in [name for name in ("totemd", "cfsd") if not self.lab[node].runs(name)]:
                    self.lab[node].start(name)

    def revive_devices(self):
        """corosync-qdevice ends with totemd, and systemd would start it again."""
        for node in self.with_a_file():
            if "model: net" in self.read(node, CONF) and not self.lab[node].runs("corosync-qdevic"):
                self.lab[node].attempt("sh", "-c", "mkdir -p /run/corosync-qdevice; corosync-qdevice >/dev/null 2>&1")

    # ---- changes: each gets a member and its corosync.conf, and may find nothing to do --------

    def join(self, node, host, text):
        links = [word for link, network in networks_by_link(text).items()
                 for word in ("-link%d" % link, self.lab[node].address(network))]
        return Command(node, ["add", "node%d" % host, "-nodeid", str(node), *links], ("name: node%d" % node, True))

    def add(self, node, text):
        busy = self.with_a_file() + [one.node for one in self.commands]
        spare = [machine for machine in MACHINES if machine not in busy]
        return spare and "model: net" not in text and self.join(self.random.choice(spare), node, text)

    def delnode(self, node, text):
        others = [other for other in listed(text) if other != node]
        if len(others) < 2:
            return None
        name = "node%d" % self.random.choice(others)
        return Command(node, ["delnode", name], ("name: " + name, False))

    def link(self, node, text):
        links = networks_by_link(text)
        free = [network for network in range(NETWORKS) if network not in links.values()]
        if 7 in links or not free:
            return None
        network = self.random.choice(free)
        addresses = ["node%d=%s" % (each, self.lab[each].address(network)) for each in listed(text)]
        link = self.random.choice(sorted(links))
        if self.random.random() < 0.5:
            return Command(node, ["link", "move", str(link), *addresses],
                           (r"ring%d_addr: 10\.99\.%d" % (link, network), True))
        if len(links) == 1:
            return Command(node, ["link", "add", str(1 - link), *addresses], ("ring%d_addr" % (1 - link), True))
        return Command(node, ["link", "remove", str(link)], ("ring%d_addr" % link, False))

    def apply(self, node, text):
        token = "token: %d" % self.random.randrange(2000, 3000)
        text = re.sub(r"token: \d+", token, text)
        if self.random.random() < 0.5 and "model: net" not in text:
            entry = r"(nodeid: %d\n)(\s+quorum_votes: \d+\n)?" % self.random.choice(listed(text))
            text = re.sub(entry, r"\1    quorum_votes: %d\n" % self.random.choice((1, 1, 2)), text)
        path = "/run/new-%d" % len(self.commands)
        self.lab[node].write(path, text)
        return Command(node, ["config", "apply", path], (token, True))

    def rotate_key(self, node, _):
        return Command(node, ["rotate-key"])

    def qdevice(self, node, text):
        if "model: net" in text:
            return Command(node, ["qdevice", "remove"], ("model: net", False))
        setup = Command(node, ["qdevice", "setup", self.lab[ARBITER].address()], ("model: net", True))
        return len(listed(text)) % 2 == 0 and setup

    def change(self, nodes=None):
        node = self.random.choice(nodes or self.lab.listed)
        text = self.read(node, CONF)
        kinds = [self.add, self.add, self.delnode, self.link, self.link, self.apply, self.rotate_key, self.qdevice]
        self.random.shuffle(kinds)
        command = next(filter(None, (kind(node, text) for kind in kinds)))
        self.launch(command, self.random.uniform(0.2, 4) if self.random.random() < 0.25 else 300)

    def launch(self, command, seconds=300):
        self.tell("node%d: pvecm %s%s" % (command.node, " ".join(command.words),
                                          ", killed after %.1f s" % seconds if seconds < 30 else ""))
        command.child = self.lab[command.node].popen("timeout", "--foreground", "-s", "KILL",
                                                     "%.1f" % seconds, "pvecm", *command.words)
        self.commands.append(command)
        return command

    def wait_for_command(self, command):
        if command.status is None:
            command.said = command.child.communicate(timeout=330)[0]
            command.status = command.child.returncode
            lines = [line for line in command.said.splitlines() if line and "trying to acquire" not in line]
            self.tell("node%d: pvecm %s: exit %d %s" % (command.node, " ".join(command.words[:3]), command.status,
                                                        lines[-3:] if command.status else ""))
            self.assertIn(command.status, (0, 1, 255, 137), command.said)
            self.succeeded += command.status == 0
        return command

    # ---- recovery ------------------------------------------------------------------------------

    def one_cluster(self):
        """The nodes of the cluster, if they all agree and can write, and no other machine can."""
        self.revive_devices()
        states = {node: self.lab[node].status() for node in self.with_a_file()}
        nodes = [node for node, state in states.items() if state.get("writable")]
        texts = {self.read(node, path) for node in nodes for path in (CONF, SHARED_CONF)}
        agreed = len(texts) == 1 and listed(texts.pop()) == nodes and all(
            states[node]["synced"] == nodes and not states[node]["override"] for node in nodes)
        return nodes if agreed else None

    def report(self, node):
        problems = self.lab[node].attempt("pvecm", "explain")[1].split("\nRecent changes")[0]
        rivals = re.findall("corosync.conf differs.*\n", self.lab[node].totemd.log()[self.log_sizes[node]:])
        text = "".join(self.lab[node].attempt("pvecm", "status")[1:]) + problems + "".join(rivals[-1:])
        # Here a node's id is at another address only after another machine has got it.
        return re.sub("If that entry means this machine.*", "", text)

    def reports(self):
        return {node: self.report(node) for node in self.with_a_file()}

    def advice(self):
        reports = {node: " ".join(report.split()) for node, report in self.reports().items()}
        for pattern in ADVICE:
            for node, report in reports.items():
                for found in pattern.finditer(report):
                    yield int(found.groupdict().get("node", node)), found["command"]

    def follow_advice(self, tried):
        """Runs named commands, each at most once, until one succeeds."""
        for node, command in self.advice():
            if (node, command) in tried:
                continue
            tried.add((node, command))
            words = command.split()[1:]
            if command.startswith("scp"):  # the lab has no sftp, and no systemd for the restart that follows
                self.tell("node%d: %s" % (node, command))
                self.lab[node].write(CONF, self.read(int(re.search(r"(\d):", command).group(1)), CONF))
                self.lab[node].stop("totemd")
                self.lab[node].totemd.start()
                return
            if words == ["leave"]:
                self.collect(node)
            if self.wait_for_command(self.launch(Command(node, words))).status == 0:
                return

    def repeat(self, command):
        again = Command(command.node, command.words, command.effect)
        if command.words[0] == "add":
            writable = [node for node in self.lab.listed if node.status().get("writable")]
            host = (writable or [int(command.words[1][-1])])[0]
            again = self.join(command.node, host, self.read(host, CONF))
        return self.wait_for_command(self.launch(again))

    def recover(self):
        self.mend()
        pending = [one for one in list(self.commands) if self.wait_for_command(one).unfinished()]
        self.mend()
        tried = set()
        for _ in range(6):
            nodes = within(25, self.one_cluster)
            if pending:
                pending = [again for one in pending if (again := self.repeat(one)).unfinished()
                           and not (nodes and again.node not in nodes and again.words[0] != "add")]
            elif nodes:
                return nodes
            if not nodes and not within(10, self.one_cluster):
                self.follow_advice(tried)
        return self.fail("no single writable cluster, or a command cannot be finished\n" + "".join(
            "==== node%d\n%s%s\n" % (node, report, self.read(node, CONF)) for node, report in self.reports().items()))

    # ---- checks --------------------------------------------------------------------------------

    def intact_files(self, node, directory):
        lines = self.lab[node].attempt("grep", "-rs", "", directory)[1].splitlines()
        return {content for path, _, content in (line.rpartition(":") for line in lines)
                if os.path.basename(path) == content}

    def saved_sets(self, node):
        status, out, _ = self.lab[node].attempt("pvecm", "conflict", "show", "-json")
        return [saved["id"] for saved in json.loads(out)["saved"]] if status == 0 else []

    def collect_saved(self, node):
        for saved in self.saved_sets(node):
            self.lab[node].attempt("pvecm", "conflict", "restore", "-set", saved, "-to", "/run/saved-" + saved)
            self.kept_elsewhere |= self.intact_files(node, "/run/saved-" + saved)

    def collect(self, node):
        """Notes the files of a node that is about to leave, which keeps them."""
        self.kept_elsewhere |= self.intact_files(node, "/etc/pve/chaos")
        self.collect_saved(node)

    def check_files(self):
        acknowledged = {name for node in MACHINES for name in self.read(node, "/run/acknowledged").split()}
        for node in set(self.with_a_file()) - set(self.lab.listed):
            self.collect(node)
        self.collect_saved(self.lab.listed[0])
        for node in self.lab.listed:
            node.shell("echo %d >/etc/pve/mark" % node)
            missing = acknowledged - self.intact_files(node, "/etc/pve/chaos")
            self.assertEqual(missing - self.kept_elsewhere, set(), "lost on node%d" % node)
            if not self.overridden:
                self.assertEqual(missing - self.excused, set(), "given up without an override, on node%d" % node)
        self.excused |= missing
        self.acknowledged = len(acknowledged)

    def check_last_change(self):
        """Commands overlap, and a later one may revert an earlier one. So only a change that ran alone is judged."""
        subjects = {(one.node, *one.words[:2]) for one in self.commands if one.words[0] != "expected"}
        last = self.commands[-1] if self.commands else None
        if len(subjects) == 1 and last.status == 0 and last.effect and not self.overridden:
            pattern, present = last.effect
            self.assertEqual(bool(re.search(pattern, self.read(self.lab.listed[0], CONF))), present, last)

    def listed_problems(self, node):
        """Without saved changes and the lock of a killed pvecm, which are still there, and without the warning that
        lasts for a day after an override."""
        self.revive_devices()
        said = json.loads(self.lab[node].attempt("pvecm", "explain", "-json", "-last", "0")[1])
        true = health_lab.OF_THE_MACHINE | {"saved_changes"}
        true |= {"override_kept"} if self.ever_overridden else set()
        true |= {"stale_lock"} if self.lab[node].run("ls", "/etc/pve/priv/lock", check=False) else set()
        return [finding for finding in health_lab.ongoing(said) if finding["cause"] not in true]

    def check_problems(self):
        for node in MACHINES:
            self.assertEqual(self.read(node, "/run/unexplained"), "", "writes failed on node%d" % node)
        for node in self.lab.listed:
            within(90, lambda: not self.listed_problems(node))
            self.assertEqual(self.listed_problems(node), [], "on node%d" % node)

    def discard_undone_changes(self):
        """A change under an override may lose. Its copy is then a problem until it is removed, as the advice says."""
        for node in self.lab.listed:
            if copies := node.shell("rm -fv %s.rival-*" % CONF):
                self.tell("node%d: %s" % (node, " ".join(copies.split())))

    def reset_removed_machines(self):
        for node in MACHINES:
            if node not in self.lab.listed and (self.read(node, CONF) or self.read(node, JOURNAL)):
                self.lab[node].pvecm("leave", "-yes")
            # They were collected, and would keep the machine from joining again.
            if node not in self.lab.listed and self.saved_sets(node):
                self.lab[node].pvecm("conflict", "dismiss", "-yes")

    def episode(self):
        self.commands = []
        self.log_sizes = {node: len(self.lab[node].totemd.log()) for node in MACHINES}
        self.overridden = False
        faults = [self.kill, self.cut, self.fill, self.override] * 3 + [self.mend]
        events = [self.random.choice(faults) for _ in range(self.random.randint(1, 3))]
        events += self.random.choice(([self.change], [self.change], [self.change] * 2, [self.rival_changes]))
        self.random.shuffle(events)
        for event in events:
            event()
            time.sleep(self.random.choice((0.3, 1.5, 6)) * self.random.uniform(0.5, 1.5))
        if self.random.random() < 0.6:
            within(15, lambda: all(one.child.poll() is not None for one in self.commands))
        self.lab.listed = [self.lab[node] for node in self.recover()]
        self.check_files()
        self.check_last_change()
        self.reset_removed_machines()
        if self.overridden:
            self.discard_undone_changes()
        self.check_problems()
        self.tell("one cluster of %s; %d files acknowledged\n" % (self.lab.listed, self.acknowledged))

    def test_changes_among_faults(self):
        self.random = random.Random(harness.seed())
        lab = sealed_cluster(self, 3, networks=NETWORKS, spare=3, token=2000)
        changes.install_device_programs(lab)
        changes.start_arbiter(lab[ARBITER])
        # As pvecm would have made them. Once a node has joined, health expects a directory for each.
        lab[1].run("mkdir", "-p", "/etc/pve/chaos", *("/etc/pve/nodes/node%d" % node for node in lab.listed))
        for node in MACHINES:
            lab[node].popen("bash", "-c", WRITER)
            lab[node].popen("bash", "-c", WATCHER)
        self.began = time.monotonic()
        self.kept_elsewhere, self.excused = set(), set()
        self.ever_overridden = False
        self.succeeded = episodes = 0
        while time.monotonic() - self.began < SECONDS:
            self.episode()
            episodes += 1
        self.assertGreater(self.acknowledged, 0)
        looks = sum(self.read(node, "/run/looked").count("\n") for node in MACHINES)
        harness.record("change_chaos", "problem list", "not empty at %d looks while writes failed" % looks)
        harness.record("change_chaos", "%d s" % SECONDS, "%d episodes, %d commands succeeded, %d files acknowledged, "
                       "%d of them saved aside" % (episodes, self.succeeded, self.acknowledged, len(self.excused)))


if __name__ == "__main__":
    unittest.main()
