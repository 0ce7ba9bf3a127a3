"""Plays a story of twin_draws.py on corosync and on totemd in step, and compares which sides have quorum."""

import contextlib
import os
import time
from dataclasses import dataclass, field

import harness
import twin_runner
from twin_draws import WINDOW_SECONDS
from twin_judge import MEMBER

CONF = "/etc/corosync/corosync.conf"
# Nodes with different files may stay apart for good, so the story goes on after this time.
RING_SECONDS = 20
# How long nothing may change before the next step: longer than last_man_standing and a lease wait.
QUIET_SECONDS = WINDOW_SECONDS + 1
# How long two sides must last to count.
KEEP_SECONDS = 10
OUTDATED = "Received config version"

TWO_SIDES = "two sides only on totemd"


class Lab(twin_runner.Lab):
    def __init__(self, draw, daemon):
        story = twin_runner.Story(str(draw.number), draw.settings.file(draw.transport))
        self.written = {story.file.text(): draw.settings}  # by the text of each file so far
        self.running, self.sides = set(), [story.machines]
        self.outdated = dict.fromkeys(story.machines, 0)  # how often corosync has ended for its config_version
        self.refused = False  # the last command
        super().__init__(story, daemon)

    def switch_on(self, *nodes):
        for node in nodes:
            self.start(node)
            self.running.add(node)

    def shut_down(self, node):
        self.running.remove(node)
        self[node].totemd.stop()

    def crash(self, node):
        self.running.remove(node)
        self[node].totemd.kill()

    def cut(self, *sides):
        self.sides = sides
        self.partition(*sides)

    def ask(self, node, words):
        """A command that the daemon may refuse."""
        program, *options = words.split()
        self.refused = self.lab("run", str(node), *harness.PEER_ENV, os.path.join(harness.PEER, "usr/sbin", program),
                                *options, check=False, capture_output=True, timeout=60).returncode != 0

    def put_file(self, node, settings):
        text = settings.file(self.file.transport).text()
        self.written[text] = settings
        self[node].write(CONF + ".new", text)
        self[node].run("mv", CONF + ".new", CONF)

    def settings_of(self, node):
        """Of the file on its disk, which totemd may have fetched."""
        return self.written[self[node].read(CONF)]

    def edit_own_file(self, node, changes):
        self.put_file(node, self.settings_of(node).edited(changes))
        self.ask(node, "corosync-cfgtool -R")

    def edit_shared_file(self, node, changes):
        """On all running nodes that this one reaches."""
        settings = self.newest(node).edited(changes)
        for each in self.group(node):
            self.put_file(each, settings)
        self.ask(node, "corosync-cfgtool -R")

    def group(self, node):
        return next(tuple(sorted(self.running & set(side))) for side in self.sides if node in side)

    def newest(self, node):
        return max(map(self.settings_of, (node, *self.group(node))), key=lambda each: each.version)

    def restart_outdated(self):
        """corosync ends where totemd fetches the newer file, so its administrator copies that."""
        for node in self.running if self.daemon == harness.PEERS else ():
            if (count := self[node].totemd.log().count(OUTDATED)) > self.outdated[node] and not self[node].totemd.pid():
                self.outdated[node] = count
                self.put_file(node, self.newest(node))
                self.start(node)

    def views(self):
        self.follow()
        return {node: (self.clients[node].members, self.clients[node].quorate) for node in sorted(self.running)}

    def apart(self):
        """The nodes whose ring is not all that they reach."""
        return [node for node, (members, _) in self.views().items() if members != self.group(node)]

    def quorate_rings(self):
        return sorted({members for members, quorate in self.views().values() if quorate and members})

    def has_two_sides(self):
        rings = self.quorate_rings()
        return any(not set(one) & set(other) for one in rings for other in rings)

    def lost_by_accident(self):
        """Whether a node has lost, in this step, a member that runs and that it reaches."""
        return any(self.clients[node].experience.losses[MEMBER, other] and not self.outdated[other]
                   for node in self.running for other in self.group(node) if not self.outdated[node])

    def ended(self):
        return [node for node in sorted(self.running) if not self.clients[node].connected
                and not self[node].totemd.pid()]


def settle(labs):
    """Waits for the rings, and until the views have stayed the same for a while."""
    began = changed = harness.now()
    views = None
    while harness.now() < began + 3 * RING_SECONDS:
        for lab in labs:
            lab.restart_outdated()
        if views != (views := [lab.views() for lab in labs]):
            changed = harness.now()
        if harness.now() - changed > (RING_SECONDS if any(lab.apart() for lab in labs) else QUIET_SECONDS):
            return
        time.sleep(0.2)


def compare(ours, theirs):
    """The differences after a step."""
    deadline = harness.now() + KEEP_SECONDS
    while ours.has_two_sides() and not theirs.has_two_sides():
        if harness.now() > deadline:
            return {TWO_SIDES}
        time.sleep(0.2)
    mine, twin = ours.quorate_rings(), theirs.quorate_rings()
    found = {"two sides on both": ours.has_two_sides(),
             "two sides only on corosync": theirs.has_two_sides() and not ours.has_two_sides(),
             "quorum only on corosync": twin and not mine,
             "quorum only on totemd": mine and not twin,
             "another side on each": len(mine) == len(twin) == 1 and not set(mine[0]) & set(twin[0])}
    for lab, other in (ours, theirs), (theirs, ours):
        found["nodes stay apart on " + lab.daemon] = lab.apart()
        found["only %s refuses a command" % lab.daemon] = lab.refused and not other.refused
    return {name for name, seen in found.items() if seen}


@dataclass
class Outcome:
    diary: str
    differences: set = field(default_factory=set)
    error: str = ""  # why the draw fails
    disturbed: bool = False  # a ring broke by itself, as on a busy machine, so the two labs had different stories
    logs: str = ""


def play_step(step, labs, outcome):
    outcome.diary += "%s %s\n" % (time.strftime("%T"), step)
    for lab in labs:
        lab.refused = False
        lab.begin()
    twin_runner.in_step(labs, *step)
    settle(labs)
    differences = compare(*labs)
    outcome.differences |= differences
    outcome.disturbed |= any(lab.lost_by_accident() for lab in labs)
    outcome.diary += "    quorum on totemd %s, on corosync %s %s\n" % (
        *(lab.quorate_rings() for lab in labs), "; ".join(sorted(differences)))
    for lab in labs:
        if lab.ended():
            raise AssertionError("%s has ended on %s" % (lab.daemon, lab.ended()))
    if TWO_SIDES in differences:
        raise AssertionError(TWO_SIDES)


def play_once(draw):
    outcome = Outcome("%s\n" % draw)
    try:
        with contextlib.ExitStack() as stack:
            labs = [stack.enter_context(contextlib.closing(Lab(draw, daemon)))
                    for daemon in (harness.OURS, harness.PEERS)]
            stack.callback(lambda: setattr(outcome, "logs", "".join(lab.logs() for lab in labs)))
            for step in draw.steps:
                play_step(step, labs, outcome)
    except AssertionError as error:  # also from a lab that closes, for a broken invariant
        outcome.error = str(error)
    return outcome


def play(draw, replays=2):
    outcome = play_once(draw)
    if outcome.disturbed and outcome.error == TWO_SIDES and replays:
        print("\na ring broke by itself; replaying " + outcome.diary, flush=True)
        return play(draw, replays - 1)
    return outcome
