"""Plays a story of the twin test in two labs in step, one with corosync and one with totemd."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace

import harness
import twin_judge
from corosync_conf import Conf
from lab import Cluster

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "twin_client.py")
SETTLE_SECONDS = 45


@dataclass(frozen=True)
class File:
    """A corosync.conf in the form that pcs writes. Options are separated by commas."""
    transport: str
    nodes: tuple
    totem: str = ""
    quorum: str = ""
    links: int = 1
    votes: tuple = ()  # of the first nodes

    def text(self):
        """The oracle's recordings have its digest, so even the empty lines count."""
        crypto = "crypto_cipher: aes256\ncrypto_hash: sha256\n" * (self.transport == "knet")
        totem, quorum = (options.replace(", ", "\n") + "\n" for options in (self.totem, self.quorum))
        conf = Conf(self.transport, False, self.links, totem=crypto + totem, quorum=quorum, cluster_name="twin",
                    votes=dict(zip(self.nodes, self.votes)))
        return re.sub(r"(?m)^ +", "", conf.text(self.nodes))


class Scene:
    """Steps, each the name of a method of Lab and its arguments, and the rings that must then form without help.

    `ring` has quorum, and so has `rival`; `minority` has none. corosync must also log `logs`, and do what is
    `supposed`: see twin_judge.unmet."""

    def __init__(self, *steps, ring=(), rival=(), minority=(), allowed=None, logs="", **supposed):
        self.steps, self.allowed, self.logs, self.supposed = steps, allowed, logs, supposed
        self.rings = [(ring, True), (rival, True), (minority, False)]


class Story:
    """`fencing` is the process group of a client that fences. It runs on the nodes `fencing_on`, or on all."""

    def __init__(self, name, file, *scenes, fencing=None, fencing_on=None, spare_machines=0, networks=None):
        self.name, self.file, self.scenes = name, file, scenes
        self.machines = range(1, max(file.nodes) + spare_machines + 1)
        self.networks = networks or file.links
        self.groups = {node: [fencing] for node in fencing_on or self.machines if fencing}


class Lab(Cluster):
    def __init__(self, story, daemon):
        self.story, self.daemon, self.file = story, daemon, story.file
        self.clients = {node: twin_judge.Client(node) for node in story.machines}
        self.offsets = {}  # by node with a running client: how much of its output has been read
        super().__init__([daemon] * len(story.machines), networks=story.networks)

    def conf(self):
        return self.file.text()

    def start(self, node):
        if node not in self.offsets:
            self[node].spawn("client", sys.executable, "-S", CLIENT, *self.story.groups.get(node, []))
            self.offsets[node] = 0
        self[node].totemd.start()

    def crash(self, node):
        self[node].totemd.kill()

    def stop(self, node):
        self[node].totemd.stop()

    def net(self, command):
        self.lab(*command.split())

    def wait(self, seconds):
        """The length of a fault, or of a time in which nothing may happen."""
        time.sleep(seconds)

    def nft(self, *commands):
        subprocess.run(["nsenter", "-t", self.holder("switch"), "-n", "nft", "; ".join(commands)], check=True)

    def outage(self, command, seconds, times=1, gap=0):
        """The rules of `command` apply until an element of a set expires, so a busy host cannot prolong a fault."""
        self.nft("add set bridge lab fault { type mark; flags timeout; }",
                 *("add rule bridge lab %s meta mark != @fault accept" % chain for chain in ("cut", "loss")))
        self.net(command)
        for _ in range(times):
            self.nft("add element bridge lab fault { 0 timeout %dms }" % (1000 * seconds))
            self.wait(seconds + gap)
        self.net("heal")

    def pause(self, nodes, seconds):
        """Signals through /proc of each machine, since starting `kill` there takes an unknown time."""
        daemons = [os.open("/proc/%s/root/proc/%d" % (self.holder("node%d" % node), self[node].totemd.pid()),
                           os.O_RDONLY) for node in nodes]
        for daemon in daemons:
            signal.pidfd_send_signal(daemon, signal.SIGSTOP)
        self.wait(seconds)
        for daemon in daemons:
            signal.pidfd_send_signal(daemon, signal.SIGCONT)
            os.close(daemon)

    def edit(self, nodes, changes):
        self.file = replace(self.file, **changes)
        for node in nodes:
            self[node].configure()

    def command(self, node, words):
        self[node].tool(*words.split(), check=True)

    def service(self, machine, words):
        """Starts corosync-qnetd or corosync-qdevice."""
        program, *options = words.split()
        name = os.path.basename(program)
        self[machine].run("mkdir", "-p", "/run/" + name)
        self.lab("start", str(machine), name, *harness.PEER_ENV, os.path.join(harness.PEER, program), *options)

    def follow(self):
        for node, offset in self.offsets.items():
            with open(os.path.join(self.state, "log", "client%d.log" % node)) as output:
                output.seek(offset)
                for line in output.read().split("\n")[:-1]:
                    self.offsets[node] += len(line) + 1
                    self.clients[node].read(line)

    def begin(self):
        for client in self.clients.values():
            client.begin(harness.now())

    def settled(self, rings, since):
        self.follow()
        return all(self.clients[node].works(ring, quorate, since) for ring, quorate in rings for node in ring)

    def experiences(self):
        return {node: client.experience for node, client in self.clients.items()}

    def logs(self):
        return "".join("---- %s on node %d\n%s" % (self.daemon, node, self[node].totemd.log()) for node in self.offsets)


def in_step(labs, method, *arguments):
    def perform(lab):
        try:
            getattr(lab, method)(*arguments)
        except AssertionError as error:
            raise AssertionError("%s: %s" % (lab.daemon, error)) from None
    with ThreadPoolExecutor() as pool:
        list(pool.map(perform, labs))


class WrongStory(AssertionError):
    """corosync did not do what a scene supposes, so there is nothing to compare with."""


def settle(labs, rings):
    """Waits until the labs deliver on these rings, for at least a second. Returns those that never do."""
    since = harness.now() + 1
    while (stuck := [lab for lab in labs if not lab.settled(rings, since)]) and harness.now() < since + SETTLE_SECONDS:
        time.sleep(0.2)
    return stuck


def play_scene(scene, ours, theirs):
    """The differences that are not allowed. Raises AssertionError if the story cannot go on."""
    for step in [("begin",), *scene.steps]:
        in_step((ours, theirs), *step)
    stuck = settle((ours, theirs), scene.rings)
    unmet = list(twin_judge.unmet(theirs.experiences(), **scene.supposed))
    if scene.logs not in theirs.logs():
        unmet.append("no log has %r" % scene.logs)
    if theirs in stuck:
        unmet.append("it is stuck at %s" % theirs.clients)
    if unmet:
        raise WrongStory("corosync left the story: " + "; ".join(unmet))
    if stuck:
        raise AssertionError("totemd is stuck at %s" % ours.clients)
    return [difference for difference in twin_judge.differences(ours.experiences(), theirs.experiences())
            if not (scene.allowed and scene.allowed.covers(difference))]


def play(story, replays=2):
    """What is wrong, and the logs of all daemons.

    corosync has bad luck now and then, so a story that it leaves is replayed, unless totemd has fared worse so far."""
    wrong, replay = [], False
    with contextlib.ExitStack() as stack:
        labs = [stack.enter_context(contextlib.closing(Lab(story, daemon))) for daemon in (harness.OURS, harness.PEERS)]
        for number, scene in enumerate(story.scenes, 1):
            where = "scene %d (%s): " % (number, time.strftime("%T"))
            try:
                wrong += [where + str(difference) for difference in play_scene(scene, *labs)]
            except AssertionError as error:
                replay = isinstance(error, WrongStory) and replays > 0 and not wrong
                wrong.append(where + str(error))
                break
        if not replay:
            return wrong, "".join(lab.logs() for lab in labs)
    print("\nreplaying %s after %s" % (story.name, wrong[0]), flush=True)
    return play(story, replays - 1)
