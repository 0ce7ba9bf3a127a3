"""The machines on which a recipe is played. Units and tools have Proxmox's names on every stack."""

import dataclasses
import functools
import os
import re
import textwrap
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import changes
import corosync_conf
import harness
from lab import Cluster
from machines import CONF, SHARED_CONF
from recipe_judge import LONGEST_GAP, MIXED, PEER, RELEASE, Outcome, digits, longest_gap, sides_of

HERE = Path(__file__).resolve().parent
QNETD = "qnetd"  # stands for the last machine, in a layout with a device
TOOLS = "corosync-quorumtool", "corosync-cfgtool", "corosync-cmapctl"
DEADLINE = 180  # seconds; it only ends a hang
# A node counts as writing for this long after a write.
RECENT_SECONDS = 8
# One cluster of all nodes is final after this time, which is longer than cfsd takes to install a file and to reload.
HEALED_SECONDS = 20
DEVICE = """  device {
    model: net
    net {
      algorithm: %s
      host: %s
      tls: on
    }
%s  }
"""
# cfsd knows Proxmox VE by the diverted pmxcfs.
PROXMOX = """mkdir -p /run/upper /run/work /var/lib/rrdcached/db
mount -t overlay overlay -o lowerdir=/usr/bin,upperdir=/run/upper,workdir=/run/work /usr/bin
touch /usr/bin/pmxcfs.distrib"""
CERTIFY = """cd /etc/corosync; mkdir -p qnetd qdevice/net
corosync-qnetd-certutil -i
corosync-qdevice-net-certutil -i -c qnetd/nssdb/qnetd-cacert.crt
corosync-qdevice-net-certutil -r -n lab
corosync-qnetd-certutil -s -c qdevice/net/nssdb/qdevice-net-node.crq -n lab
corosync-qdevice-net-certutil -M -c qnetd/nssdb/cluster-lab.crt"""
PROXMOX_FILE = dataclasses.replace(corosync_conf.PROXMOX, log_to="debug: off\nto_syslog: no\ntimestamp: on")
ONCE = threading.Lock()
CERTIFICATES = {}  # archives by folder. All labs share them, since keys take long to make


@functools.cache
def programs_of(stack):
    return Path(harness.released() if stack == RELEASE else harness.BIN)


def real_pmxcfs():
    assert os.environ.get("PMXCFS"), "needs PMXCFS=PROGRAM"
    return Path(os.environ["PMXCFS"]).resolve(strict=True)


def within(seconds, condition):
    """Polls more rarely than harness.wait_for, since many labs run at once."""
    deadline = harness.now() + seconds
    while not condition():
        if harness.now() > deadline:
            return False
        time.sleep(1)
    return True


class Lab(Cluster):
    def __init__(self, layout, stack):
        super().__init__(layout.nodes + layout.spare + bool(layout.device), ssh=True, configured=False)
        self.layout, self.stack = layout, stack
        self.arbiter = self.nodes()[-1] if layout.device else None
        self.running = set()  # without the arbiter
        self.guests = {}  # by path: the text that must stay, or None if the guest must stay destroyed
        self.workers = ()
        self.watched, self.stopped = {}, set()  # since when a node has worked; those that have stopped meanwhile
        self.diary = ""

    def note(self, text):
        self.diary += "%s %s\n" % (time.strftime("%T"), text.rstrip())

    def machine(self, name):
        return self.arbiter if name == QNETD else name

    # ---- installing

    def conf(self):
        layout = self.layout
        quorum = "".join("%s\n" % line for line in layout.options)
        if layout.device:
            quorum += textwrap.dedent(DEVICE % (layout.device, self[self.arbiter].address(),
                                                "    votes: 1\n" * (layout.device != "lms")))
        text = dataclasses.replace(PROXMOX_FILE, quorum=quorum).text(range(1, layout.nodes + 1))
        return functools.reduce(lambda text, change: change(text), layout.changes, text)

    def install_programs(self, node, stock=False):
        links = {"systemctl": HERE / "recipe_systemctl", "pve-ha-lrm": HERE / "recipe_writer"}
        script = "cd /run/tools; rm -f totemd cfsd pvecm totemctl pmxcfs corosync %s\n" % " ".join(TOOLS)
        ring, files = "totemd", self.layout.files
        if stock or self.stack == PEER:
            ring, files = "corosync", files and "pmxcfs"
            for name in (ring, *TOOLS):
                script += "printf '#!/bin/sh\\n%s exec %s/usr/sbin/%s \"$@\"\\n' >%s; chmod +x %s\n" % (
                    harness.PEER_ENV[1], harness.PEER, name, name, name)
        else:
            with ONCE:
                folder = programs_of(RELEASE if self.stack == MIXED + str(node) else self.stack)
            links.update({name: folder / name for name in ("totemd", "cfsd", "pvecm", "totemctl")})
            links.update(dict.fromkeys(TOOLS, folder / "totemctl"), pmxcfs=folder / "cfsd", corosync=folder / "totemd")
        if files == "pmxcfs":
            links["pmxcfs"] = real_pmxcfs()
        script += "".join("ln -sf '%s' %s\n" % (target, name) for name, target in links.items())
        order = "cfsd-first" if files == "cfsd" else ""
        self[node].shell(script + "echo %s %s %s >/run/stack" % (ring, files or "", order))

    def install_certificates(self, machine):
        with ONCE:
            if not CERTIFICATES:
                self[self.arbiter].shell(CERTIFY)
                CERTIFICATES.update({each: self[self.arbiter].shell("tar -C /etc/corosync -c %s | base64" % each)
                                     for each in ("qnetd", "qdevice")})
        self[machine].succeed("sh", "-c", "base64 -d | tar -C /etc/corosync -x",
                              typed=CERTIFICATES["qnetd" if machine == self.arbiter else "qdevice"])

    def found_cluster(self):
        """All nodes run and write, and each has a guest."""
        members = range(1, self.layout.nodes + 1)
        for machine in self.nodes():
            self.install_programs(machine)
            self.writer_log(machine).touch()
            machine.shell("ln -s %s /var/log/corosync/pve-ha-lrm.log\n%s"
                          % (self.writer_log(machine), PROXMOX if self.layout.files else ""))
        if self.arbiter:
            changes.install_device_programs(self)
            for machine in (self.arbiter, *members):
                self.install_certificates(machine)
            self.power("boot", [QNETD])
        for node in members:
            self[node].configure()
        self.on_each(members, "systemctl start corosync")
        self.wait_members(members, DEADLINE)  # so that the nodes have one history, whatever their file allows
        self.power("boot", members)
        assert within(DEADLINE, self.is_whole), "the cluster does not form"
        if self.layout.files:
            self[1].shell("mkdir -p /etc/pve/priv; test -e {1} || cp {0} {1}".format(CONF, SHARED_CONF))
            self[1].shell("".join(self.new_guest(node) for node in members))

    # ---- acting

    def on_each(self, machines, script):
        """At the same time."""
        with ThreadPoolExecutor(len(machines)) as pool:
            for name, said in zip(machines, pool.map(
                    lambda each: self[self.machine(each)].shell("exec 2>&1\n" + script), machines)):
                if said:
                    self.note("    on %s: %s" % (name, said))

    def power(self, verb, machines):
        if verb == "boot":
            self.running |= set(machines) - {QNETD}
        else:
            self.running -= set(machines)
            self.end_watch(machines)
        self.on_each(machines, "systemctl " + verb)

    def wait_apart(self, nodes, others):
        def is_apart(node):
            table = self[node].attempt("corosync-quorumtool", "-l")[1]
            return not set(map(int, re.findall(r"^ +(\d+) ", table, re.M))) & set(others)
        for node in self.running & set(nodes):
            assert within(DEADLINE, lambda: is_apart(node)), "node%d still sees %s" % (node, others)

    def new_guest(self, node):
        """Returns the script that creates it."""
        number = 100 + len(self.guests)
        path = "/etc/pve/nodes/node%d/qemu-server/%d.conf" % (node, number)
        self.guests[path] = "name: guest%d" % number
        return "mkdir -p %s; echo %s >%s\n" % (os.path.dirname(path), self.guests[path], path)

    def destroyed_guest(self):
        """Returns the script that destroys the oldest."""
        path = next(path for path, text in self.guests.items() if text)
        self.guests[path] = None
        return "rm -f %s\n" % path

    # ---- observing

    def writer_log(self, node):
        return Path(self.state, "writer%d" % node)

    def writes(self, node):
        """{time: the nodes whose writes it saw then}"""
        lines = (list(map(int, line.split())) for line in self.writer_log(node).read_text().split("\n")[:-1])
        return {when: set(seen) for when, *seen in lines}

    def sides(self):
        since = time.time() - RECENT_SECONDS
        return sides_of({node: seen for node in self.running for when, seen in self.writes(node).items()
                         if when > since})

    def is_whole(self):
        return self.sides() == (digits(self.running),)

    def settle(self):
        """Returns the sides, once they have stopped changing."""
        sides, changed = None, None

        def settled():
            nonlocal sides, changed
            if sides != (sides := self.sides()):
                changed = harness.now()
                self.note("    writing: " + ("|".join(sides) or "none"))
            return harness.now() - changed > (HEALED_SECONDS if sides == (digits(self.running),) else LONGEST_GAP)
        assert within(2 * DEADLINE, settled), "the sides keep changing"
        return sides

    def end_watch(self, nodes):
        for node in self.watched.keys() & set(nodes):
            gap = longest_gap(self.writes(node), self.watched.pop(node), time.time())
            self.note("    the longest gap of node%d was %d s" % (node, gap))
            if gap >= LONGEST_GAP:
                self.stopped.add(node)

    def has_guests(self, node):
        found = self[node].attempt("grep", "-sH", "", "/dev/null", *self.guests)[1]
        return found.splitlines() == ["%s:%s" % each for each in self.guests.items() if each[1]]

    def outcome(self):
        self.heal()
        self.on_each(sorted(self.running), "systemctl start pve-ha-lrm")
        sides = self.settle()
        self.end_watch(self.running)
        writers = set(map(int, "".join(sides)))
        if len(sides) == 1:
            kept = all(map(self.has_guests, writers))
        else:
            kept = any(map(self.has_guests, self.running & set(self.workers) or self.running))
        return Outcome(sides, kept, digits(self.stopped), digits(self.running - writers))

    def logs(self):
        script = "tail -vn 600 /var/log/corosync/{corosync*,totemd,cfsd,pmxcfs}.log " + CONF
        advice = "; corosync-quorumtool -s; timeout 20 pvecm explain"
        return "".join("\n======== node%d\n%s" % (
            node, node.attempt("bash", "-c", script + advice * (node in self.running))[1]) for node in self.nodes())

    def assert_invariants(self):
        for node in self.nodes():
            said = node.run("grep", "-rsi", "broken invariant: ", "/var/log/corosync", check=False)
            assert not said, said
