"""The lab of every test of real daemons: ClusterTest makes a Cluster, which consists of Nodes."""

import contextlib
import dataclasses
import glob
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import booted_machines
import device_lab
import harness
import machines
from corosync_conf import KNET, Conf
from harness import LAB, OURS, PEER, PEER_ENV, wait_for
from machines import SHARED_CONF
from node import Node

# It spares what makes the machine a part of the lab. The test of /run/over keeps it from ever running on a host.
POWER_OFF = """test -d /run/over
    kill -KILL -1
    while pgrep -r D,R,S,T -x 'totemd|corosync|cfsd|corosync-q.*|sshd' >/dev/null; do sleep 0.02; done
    umount -l /etc/pve 2>/dev/null || true
    find /run /dev/shm -mindepth 1 -maxdepth 1 -regextype egrep ! -regex '/run/(over|tools|home|disk)' -exec rm -r {} +
    mkdir /run/lock /run/sshd
    cat /proc/sys/kernel/random/uuid >/run/over/boot_id
    mount --bind /run/over/boot_id /proc/sys/kernel/random/boot_id"""


def listed(nodes: Iterable[int]) -> str:
    return ",".join(map(str, nodes))


class Cluster:
    """Machines on a switch. On network K, node I is 10.99.K.I. Nothing runs yet.

    `daemons` is the number of nodes, or names the ring's daemon of each. `changes` are those to the fields of `conf`.
    `spare` more nodes are not in corosync.conf, and `strangers` more machines are no nodes at all.
    `env` has NAME=value words for both daemons, and `slow_disks` gives them syncs that Node.syncs_take can slow.
    With `ssh`, root can log in from each machine to each, and our programs are in PATH; pvecm starts daemons directly.
    With `systemd`, each is a clean Debian that has booted. It has /root/PACKAGE.deb for each of our packages, and
    apt can install those of `offline`. If that is None, each is a copy of this host with the build installed."""

    def __init__(self, daemons: int | Sequence[str], conf: Conf = KNET, *, spare: int = 0,
                 strangers: int = 0, configured: bool = True, ssh: bool = False, slow_disks: bool = False,
                 systemd: bool = False, offline: str | None = booted_machines.OFFLINE, env: Sequence[str] = (),
                 programs: dict[int, str] | None = None, **changes: Any) -> None:
        names = [OURS] * daemons if isinstance(daemons, int) else list(daemons)
        self.by_id: dict[int, Node] = {}
        self.daemons = dict(enumerate(names + [OURS] * spare, 1))
        self.listed = self.nodes()[:len(names)]  # all but the spare ones
        self.spare = self.nodes()[len(names):]
        self.settings = dataclasses.replace(conf, **changes)
        self.networks = list(range(self.settings.networks))  # those that conf() lists
        self.ssh, self.systemd = ssh or systemd, systemd
        self.case = ""  # the name of the test's method, without "test_"
        self.arbiter = 0  # the machine of corosync-qnetd
        self.programs = dict(programs or {})  # by node: the directory of its totemd and cfsd, if not BIN
        self.peer_command = PEER_ENV + [os.path.join(PEER, "usr/sbin/corosync")]
        self.hostile = False  # somebody sends malformed frames, and may be accused of it
        self.breaks_invariants = False  # the test gives a daemon a state that only a bug could
        self.explainer = "pvecm"  # the program that health_lab asks
        # Causes that a fault brings on and off faster than health_lab can read its views. They are not compared.
        self.side_effects: set[str] = set()
        self.off: set[int] = set()
        self.children: list[subprocess.Popen[Any]] = []
        self.closed = False
        self.state = tempfile.mkdtemp(prefix="quorate-lab-")
        self.env = dict(os.environ, QUORATE_LAB=self.state)
        # No cleanup runs when a signal ends the test. The guard is no descendant, so it outlives that signal.
        watched, self.guard = os.pipe()
        subprocess.run(["setsid", "--fork", LAB, "guard"], env=self.env, check=True,
                       stdin=watched, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(watched)
        try:
            harness.unpack_peer()
            self.lab("up", str(len(self.daemons) + strangers), str(self.settings.networks))
            if systemd:
                booted_machines.boot_machines(self, offline)
            elif ssh:
                machines.start_sshd(self)
            for node in self.listed if configured else ():
                node.configure()
            for node in self:
                node.totemd.env = [*env, *(harness.slow_syncs() if slow_disks else ())]
                node.cfsd.env = node.totemd.env + ["SLOW_DISK_FORGETS=1"] * slow_disks
        except BaseException:
            self.close()
            raise

    def __getitem__(self, number: int) -> Node:
        return self.by_id.setdefault(number, Node(self, number))

    def __iter__(self) -> Iterator[Node]:
        return iter(self.nodes())

    def nodes(self) -> list[Node]:
        return [self[number] for number in sorted(self.daemons)]

    def each(self, nodes: Iterable[int]) -> list[Node]:
        """These nodes, or without any, all that are not spare."""
        return [self[number] for number in nodes] or [node for node in self if node not in self.spare]

    def conf(self) -> str:
        return self.settings.text(self.each(()), self.networks)

    # ---- the lab -------------------------------------------------------------------------------

    def lab(self, *words: str, check: bool = True, **options: Any) -> "subprocess.CompletedProcess[Any]":
        """A command of tests/support/lab, which lists the faults of the network."""
        options.setdefault("start_new_session", words[0] not in ("up", "down"))
        return subprocess.run([LAB, *words], env=self.env, check=check, **options)

    def partition(self, *sides: Iterable[int]) -> None:
        self.lab("partition", *map(listed, sides))

    def heal(self, *sides: Iterable[int]) -> None:
        """Ends all faults of the network. The sides that are named stay apart."""
        self.lab("heal", *map(listed, sides))

    def holder(self, name: str) -> str:
        """The pid of the process that holds the namespaces of "switch", or of a machine such as "node1"."""
        with open(os.path.join(self.state, name + ".pid")) as file:
            return file.read().strip()

    def enter(self, number: int) -> None:
        """From now on, the node's commands run in what its systemd has booted."""
        with open(os.path.join(self.state, "node%d.pid" % number), "w") as file:
            file.write(str(booted_machines.machine_of(self[number]).pid))

    def log_of(self, name: str) -> str:
        """What a program that was started under `name` has written."""
        with open(os.path.join(self.state, "log", name + ".log"), errors="replace") as file:
            return file.read()

    def close(self) -> None:
        if self.closed:
            return
        for node in self.by_id.values():
            if node.machine:
                os.remove(os.path.join(self.state, "node%d.pid" % node))
                node.machine.close()
        for child in self.children:
            if child.poll() is None:
                child.kill()
            child.wait()
            for pipe in filter(None, (child.stdin, child.stdout)):
                with contextlib.suppress(BrokenPipeError):
                    pipe.close()
        self.lab("down", check=False)
        os.write(self.guard, b"closed\n")
        os.close(self.guard)
        self.closed = True
        said = self.sanitizers_said() or self.complaints()
        shutil.rmtree(self.state, ignore_errors=True)
        if said:
            raise AssertionError(said)

    def sanitizers_said(self) -> str:
        """Of any program that ran here: what was found in it."""
        for path in glob.glob(os.path.join(self.state, "log", "*.log")):
            with open(path, errors="replace") as file:
                text = file.read()
            if found := re.search(r"^.*(ERROR: \w+Sanitizer|: runtime error: )", text, re.M):
                return "%s:\n%s" % (os.path.basename(path), text[found.start():][:6000])
        return ""

    def complaints(self) -> str:
        """No correct member sends what another must refuse. A daemon goes on after a broken invariant, so the test
        may not have noticed one."""
        def logged(*words: str) -> str:
            return subprocess.run(["grep", *words, os.path.join(self.state, "log")], text=True,
                                  stdout=subprocess.PIPE).stdout
        if self.hostile:
            return ""
        return logged("-rhs", "Malformed frame") or (
            "" if self.breaks_invariants else logged("-rsi", "broken invariant: "))

    # ---- several nodes at once -----------------------------------------------------------------

    def start_ring(self, *nodes: int) -> None:
        """Starts totemd or corosync on these nodes or on all, and does not wait."""
        for node in self.each(nodes):
            node.totemd.start()

    def mount(self) -> None:
        """Starts cfsd on all nodes, and waits until they can write."""
        for node in self.listed:
            node.mount()
        self.wait_writable(self.listed, 20)

    def bring_up(self, seconds: float = 15) -> None:
        """Starts cfsd once the ring is complete, so that the nodes have one history whatever their file allows."""
        self.start_ring()
        self.wait_members(self.listed, seconds)
        self.mount()

    def boot(self, *numbers: int) -> None:
        """See Node.boot."""
        nodes = [self[number] for number in numbers]
        were_off, self.off = self.off.intersection(nodes), self.off.difference(nodes)
        if self.systemd:
            return booted_machines.switch_on(nodes)
        for node in nodes:
            if self.ssh and node in were_off:
                machines.restart_sshd(node)
            node.totemd.start()
        for node in nodes:
            node.mount()
        for node in nodes:
            if self.ssh:
                machines.start_device(node)
            elif self.arbiter:
                node.run("mkdir", "-p", "/run/corosync-qdevice")
                device_lab.start_device(node)

    def power_off(self, *numbers: int) -> None:
        """See Node.power_off."""
        nodes = [self[number] for number in numbers]
        self.off.update(nodes)
        if self.systemd:
            return booted_machines.switch_off(nodes)
        harness.finish([node.popen("bash", "-ec", POWER_OFF) for node in nodes], 60)

    def kill(self, *numbers: int) -> None:
        """See Node.kill. This also kills the daemon of the quorum device, and waits only at the end."""
        nodes = [self[number] for number in numbers]
        for node in nodes:
            node.kill(wait=False)
        for node in nodes:
            node.wait_gone("cfsd", 5)
            node.wait_gone(node.totemd.name, 5)
        for node in nodes if self.arbiter else ():
            node.kill("corosync-qdevice", wait=False)

    def form(self, nodes: Iterable[int] = (), name: str = "lab") -> None:
        """Makes a cluster of machines that have none, with pvecm create and pvecm add."""
        first, *others = self.each(nodes)
        first.pvecm("create", name, "-start", *first.links())
        for node in others:
            node.pvecm("add", first.address(), *node.links())

    def install(self, package: str = "quorate", nodes: Iterable[int] = ()) -> None:
        """On machines with systemd: one of our packages, or some of those that are `offline`."""
        words = ["/root/%s.deb" % package] if package in booted_machines.packages() else package.split()
        for node in self.each(nodes):
            booted_machines.apt(node, "install", *words)

    # ---- conditions ----------------------------------------------------------------------------

    def wait_members(self, nodes: Iterable[int], seconds: float, quorate: bool = True) -> None:
        """Until all of `nodes` see exactly each other on one ring."""
        ring = tuple(self[node] for node in sorted(nodes))

        def agreed() -> bool:
            seen = [node.members() for node in ring]
            if any(view is None for view in seen) or len({view[1] for view in seen}) != 1:
                return False
            return all(view[0] == quorate and view[2] == ring for view in seen)
        try:
            wait_for("nodes %s on one ring" % (ring,), agreed, seconds)
        except AssertionError as error:
            # A daemon that answers nobody has said something else.
            views = {node: node.members() or node.totemd.log()[-500:] for node in ring}
            raise AssertionError("%s\n%s" % (error, views)) from None

    def wait_status(self, nodes: Iterable[int], seconds: float = 15, **wanted: object) -> None:
        """Until /etc/pve/.status has these values on all of `nodes`."""
        asked = [self[node] for node in nodes]

        def has_them(status: dict[str, Any]) -> bool:
            return all(status.get(key) == value for key, value in wanted.items())
        try:
            wait_for("nodes %s: %s" % (asked, wanted), lambda: all(has_them(n.status()) for n in asked), seconds)
        except AssertionError as error:
            raise AssertionError("%s\n%s" % (error, {node: node.status() for node in asked})) from None

    def wait_writable(self, nodes: Iterable[int], seconds: float = 30) -> None:
        self.wait_status(nodes, seconds, writable=True)

    def wait_shared_conf(self, seconds: float = 10) -> None:
        wait_for("the cluster's corosync.conf", lambda: not self[1].attempt("test", "-e", SHARED_CONF)[0], seconds)

    def spread(self, writer: int, *readers: int) -> None:
        """Until the readers show all that `writer` shows. A write waits for a busy node for 100 ms only."""
        version = self[writer].status()["version"]
        for node in readers:
            wait_for("version %d on node%d" % (version, node),
                     lambda: self[node].status().get("version", -1) >= version, 15)


class ClusterTest(unittest.TestCase):
    """`lab` is the Cluster that the case has made last. It is removed when the case ends.

    The methods take the arguments of Cluster. Each does more than the one before it."""

    lab: Cluster
    systemd = False  # whether systemd boots the machines of this class

    def machines(self, count: int, conf: Conf = KNET, **options: Any) -> Cluster:
        """Machines with sshd and no cluster yet."""
        return self.configured(count, conf, ssh=True, configured=False, **options)

    def configured(self, daemons: int | Sequence[str], conf: Conf = KNET, **options: Any) -> Cluster:
        """Nodes with a corosync.conf, on which nothing runs."""
        options.setdefault("systemd", self.systemd)
        self.lab = Cluster(daemons, conf, **options)
        self.lab.case = self._testMethodName.removeprefix("test_")
        self.addCleanup(self.lab.close)
        self.addCleanup(self.show_logs, self.lab)
        return self.lab

    def ring(self, daemons: int | Sequence[str], conf: Conf = KNET, seconds: float = 15, **options: Any) -> Cluster:
        """A ring with quorum, which must form within `seconds`. cfsd does not run."""
        lab = self.configured(daemons, conf, **options)
        lab.start_ring()
        lab.wait_members(lab.listed, seconds)
        return lab

    def cluster(self, daemons: int | Sequence[str], conf: Conf = KNET, **options: Any) -> Cluster:
        """A cluster in which every node can write."""
        lab = self.configured(daemons, conf, configured=not self.systemd, **options)
        if self.systemd:
            booted_machines.set_up_quorate(lab)
        else:
            lab.bring_up()
        return lab

    def show_logs(self, lab: Cluster) -> None:
        for node in lab.nodes() if harness.failed(self) and not lab.closed else []:
            try:
                node.dump_state()
            except (OSError, AssertionError) as error:
                print("---- node%d: %s" % (node, error))
            for daemon, size in (node.totemd, 4000 if lab.ssh else 20000), (node.cfsd, 5000):
                print("---- %s of node%d\n%s" % (daemon.name, node, daemon.log()[-size:]))
