#!/usr/bin/env python3
"""Plays a scenario file of totem-sim on Quorate and on Debian's corosync at once, and compares each node's longest
time between two renewals of a lock of HA. Needs root.
Exits with 1 if the story fails, and with 2 if it cannot be played."""

import argparse
import contextlib
import glob
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "e2e"))
import harness  # noqa: E402
import twin_judge  # noqa: E402
import twin_runner  # noqa: E402
from twin_scenario import Scenario, port  # noqa: E402

HA = [sys.executable, "-S", os.path.join(HERE, "twin_ha.py")]
DEVICE = "device {, model: net, votes: 1, net {, host: 10.99.%d.%d, algorithm: ffsplit, tls: off, }, }"
SYNC_TIME = "/var/lib/sync-time"
# By role of a process: the faults that end it, and those that pause it.
ENDED_BY = {"qdevice": {"power-off", "kill", "stop"}, "daemon": {"power-off", "kill", "stop"},
            "files": {"power-off", "kill-cfsd"}, "ha": {"power-off"}, "qnetd": {"device-down"}}
PAUSED_BY = {"qdevice": {"freeze"}, "daemon": {"freeze", "hang"}, "files": {"freeze", "hang-cfsd"}, "ha": {"freeze"},
             "qnetd": set()}


class Process:
    """A program on a machine, with its children. They are known by a variable in their environment."""

    def __init__(self, lab, machine, role, *command):
        self.lab, self.machine, self.role, self.command = lab, machine, role, command
        self.running = self.paused = False

    def signal(self, number):
        """Whether there was a process to get it."""
        found = False
        for path in glob.glob(self.lab.path(self.machine, "/proc/[0-9]*")):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), contextlib.ExitStack() as stack:
                if b"TWIN_ROLE=" + self.role.encode() in Path(path, "environ").read_bytes():
                    stack.callback(os.close, process := os.open(path, os.O_RDONLY))
                    signal.pidfd_send_signal(process, number)
                    found = True
        return found

    def expect(self, number):
        harness.wait_for("%s runs on machine %d" % (self.role, self.machine), lambda: self.signal(number), 5)

    def suffer(self, faults):
        kinds = {fault.kind for fault in faults if self.machine in fault.nodes or not fault.nodes}
        ended, paused = kinds & ENDED_BY[self.role], bool(kinds & PAUSED_BY[self.role])
        if self.running and ended:
            self.expect(signal.SIGTERM if ended == {"stop"} and not self.paused else signal.SIGKILL)
            self.running = self.paused = False
        elif self.running and paused != self.paused:
            self.expect(signal.SIGSTOP if paused else signal.SIGCONT)
            self.paused = paused
        elif not (self.running or ended or paused):
            harness.wait_for("the end of the last " + self.role, lambda: not self.signal(signal.SIGKILL), 10)
            self.lab.lab("start", str(self.machine), self.role + str(self.machine),
                         "env", "TWIN_ROLE=" + self.role, *self.command)
            self.running = True


class Lab(twin_runner.Lab):
    """The quorum device has a machine and a network of its own, after those of the scenario."""

    def __init__(self, scenario, daemon):
        links = len(scenario.networks)
        quorum = ["files_follow_quorum: " + ("yes" if scenario.files_follow_quorum else "no")]
        quorum += [DEVICE % (links, len(scenario.nodes) + 1)] * scenario.device
        totem = ["config_version: 1", *("%s: %s" % timer for timer in scenario.timers.items())]
        file = twin_runner.File(scenario.transport, scenario.nodes, ", ".join(totem), ", ".join(quorum), links)
        super().__init__(twin_runner.Story("", file, spare_machines=scenario.device, networks=links + scenario.device),
                         daemon)
        self.scenario, self.processes, self.rules, self.unplugged = scenario, [], [], set()
        self.files = "cfsd" if daemon == harness.OURS and not scenario.pmxcfs else "pmxcfs"
        self.zero = self.lateness = 0

    def path(self, machine, path):
        return "/proc/%s/root%s" % (self.holder("node%d" % machine), path)

    def in_switch(self, *command):
        return ["nsenter", "-t", self.holder("switch"), "-n", *command]

    def launch(self, *arguments):
        self.processes.append(Process(self, *arguments))
        self.processes[-1].suffer([])

    def launch_device(self, machine, role, command):
        """Restarts it like systemd: corosync-qdevice ends if its daemon does not answer."""
        self.launch(machine, role, *harness.PEER_ENV, "sh", "-c",
                    'mkdir -p /run/corosync-%s; while sleep 0.5; do "$0"/%s; done' % (role, command), harness.PEER)

    def launch_all(self):
        nodes = self.scenario.nodes
        disk = ["LD_PRELOAD=" + harness.library("slow_disk"), "SLOW_DISK_SYNC=" + SYNC_TIME]
        if self.scenario.device:
            self.launch_device(len(nodes) + 1, "qnetd", "usr/bin/corosync-qnetd -f -s off")
        for node in nodes:
            if self.scenario.device:
                self.launch_device(node, "qdevice", "usr/sbin/corosync-qdevice -f")
            ours = self.daemon == harness.OURS and node not in self.scenario.corosync
            self.launch(node, "daemon", *disk, *([self[node].program("totemd")] if ours else self.peer_command), "-f")
            cfsd = [*disk, self[node].program("cfsd"), "-f"]
            self.launch(node, "files", *(cfsd if self.files == "cfsd" else [*HA, "serve"]))
        self.wait_members(nodes, 60)
        votes = "Total votes: %d " % (len(nodes) + self.scenario.device)
        for node in nodes:
            harness.wait_text("the status of node %d"
                              % node, lambda: " ".join(self[node].tool("corosync-quorumtool", "-s").split()), votes, 60)
            self[node].run(*HA, "prepare", self.files, timeout=60)

    def set_links(self, moment):
        delayed = self.scenario.delayed_paths()
        drops = [(path, "ip protocol udp") for path in delayed]
        drops += [(path, "numgen random mod 10000 <= %d" % (share - 1))
                  for path, quality in self.scenario.qualities(moment).items()
                  if (share := round(10000 * quality.get("loss", 0)))]
        rules = ["add rule bridge lab cut iifname %s oifname %s %s drop" % (port(network, a), port(network, b), which)
                 for (network, a, b), which in drops]
        if rules != self.rules:
            self.nft("flush chain bridge lab cut", *rules)
        self.rules = rules

    def set_cables(self, faults):
        """A machine without power is unplugged too, or its kernel would tell the others that its programs are gone."""
        unplugged = {port(network, node) for fault in faults if fault.kind in ("interface-down", "power-off")
                     for network in (range(self.story.networks) if fault.kind == "power-off" else fault.networks)
                     for node in fault.nodes}
        for name in unplugged ^ self.unplugged:
            subprocess.run(self.in_switch("ip", "link", "set", name, "down" if name in unplugged else "up"), check=True)
        self.unplugged = unplugged

    def set_disks(self, faults):
        for node in self.scenario.nodes:
            seconds = max((fault.sync for fault in faults if node in fault.nodes), default=0)
            draft = Path(self.path(node, SYNC_TIME + ".new"))  # an empty file would end a stall
            draft.write_text("%d" % (1000 * seconds))
            draft.replace(self.path(node, SYNC_TIME))

    def empty_run(self, faults):
        """A machine without power loses what the daemons keep in /run."""
        for node in {node for fault in faults if fault.kind == "power-off" for node in fault.nodes}:
            for pattern in ("totemd.*", "cfsd.*"):
                for path in Path(self.path(node, "/run")).glob(pattern):
                    path.unlink(missing_ok=True)

    def play(self, zero):
        scenario, self.zero = self.scenario, zero
        if scenario.delayed_paths():
            relay = self.in_switch(sys.executable, "-S", os.path.join(HERE, "twin_relay.py"), scenario.text, str(zero))
            self.children.append(subprocess.Popen(relay, stdout=subprocess.PIPE))
            assert self.children[-1].stdout.readline(), "the relay did not start"
            self.set_links(-1)
        count = len(scenario.nodes)
        for index, node in enumerate(scenario.nodes):
            # The same moments as in the simulator. The first node is also the manager.
            turns = [index / count] + [1 / 7] * (index == 0)
            self.launch(node, "ha", *HA, "run", self.files, *(str(rate / count) for rate in scenario.rates),
                        *(str(zero + ((scenario.seed - 1) % 10000 * 6.181 + 10 * turn) % 10) for turn in turns))
        for moment in scenario.moments():
            self.wait(max(0, zero + moment - harness.now()))
            faults = scenario.active(moment)
            self.set_links(moment)
            self.set_cables(faults)
            self.set_disks(faults)
            for process in self.processes:
                process.suffer(faults)
            self.empty_run(faults)
            self.lateness = max(self.lateness, harness.now() - zero - moment)
        self.wait(max(0, zero + scenario.length - harness.now()))
        assert all(child.poll() is None for child in self.children), "the relay has ended"
        for process in self.processes:
            if process.running:
                process.expect(0)

    def times(self, node, event):
        lines = map(str.split, self[node].log_of("ha").splitlines())
        return [float(words[0]) - self.zero for words in lines if words[1:2] == [event]]

    def gap(self, node):
        length, off = self.scenario.length, self.scenario.without_power(node)
        closed = self.times(node, "manager-lost") + [start for start, _ in off]
        return max(twin_judge.longest_gap(self.times(node, "agent-renewed"), length, off),
                   twin_judge.managers_gap(self.times(node, "manager-renewed"), length, closed))


def play(scenario, logs=None):
    """Prints a table, and returns by node its longest gaps on Quorate and on corosync."""
    with contextlib.ExitStack() as stack:
        labs = [stack.enter_context(contextlib.closing(Lab(scenario, side))) for side in (harness.OURS, harness.PEERS)]
        for lab in labs if logs else ():
            stack.callback(shutil.copytree, Path(lab.state, "log"), Path(logs, lab.daemon), dirs_exist_ok=True)
        twin_runner.in_step(labs, "launch_all")
        zero = harness.now() + 3
        print("Time 0 is at %s, or %.3f on the monotonic clock." % (time.ctime(time.time() + 3), zero), flush=True)
        twin_runner.in_step(labs, "play", zero)
        gaps = {node: [lab.gap(node) for lab in labs] for node in scenario.nodes}
        for node, pair in gaps.items():
            print("node %d: longest gap %.1f s on Quorate, %.1f s on corosync; %d and %d failed writes: %s" % (
                node, *pair, *(len(lab.times(node, "failed")) for lab in labs), twin_judge.verdict([pair])))
        print("Faults began and ended at most %.2f s late." % max(lab.lateness for lab in labs))
        return gaps


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path)
    parser.add_argument("--logs", metavar="DIRECTORY", help="keep the logs of all programs there")
    arguments = parser.parse_args()
    try:
        scenario = Scenario(arguments.file.read_text(encoding="utf-8-sig"))
    except (OSError, ValueError) as error:
        parser.exit(2, "%s: %s\n" % (arguments.file, error))
    verdict = twin_judge.verdict(play(scenario, arguments.logs).values())
    print("%s: %s" % (arguments.file, verdict))
    return verdict == "fails"


if __name__ == "__main__":
    sys.exit(main())
