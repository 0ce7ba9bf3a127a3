"""What a row of the table of recipes is made of: a layout, steps, and changes to corosync.conf.

A row begins with a cluster that runs, and in which each node has a guest and writes every 2 s, as the unit pve-ha-lrm.
After its last step the network is made sound, and the nodes that run are judged."""

import functools
import re
import textwrap
import time
from dataclasses import dataclass

import sides_lab
from corosync_conf import PROXMOX
from machines import CONF, KEY, SHARED_CONF
from recipe_judge import LONGEST_GAP, PEER
from recipe_lab import DEADLINE, within

HOST, SHARED = CONF, SHARED_CONF
DATABASE = "/var/lib/pve-cluster/config.db"
# The writes of work(). That is more than pve-ha-lrm makes in any row, so time does not decide who has written more.
WRITES = 200


@dataclass(frozen=True)
class Layout:
    """Encrypted knet with two links, in a file as Proxmox VE writes it. Node N is nodeN, 10.99.0.N and 10.99.1.N."""
    nodes: int
    device: str = ""  # the algorithm of a quorum device, whose machine is QNETD
    options: tuple = ()  # lines of the section quorum
    changes: tuple = ()  # to the first file, as for edit()
    spare: int = 0  # further machines, which are empty and run nothing
    files: str = "cfsd"  # or "pmxcfs" under totemd too. With "" there is no /etc/pve, and quorum counts as writing


TWO, THREE, FOUR, PAIR = Layout(2), Layout(3), Layout(4), Layout(2, device="ffsplit")


@dataclass(frozen=True)
class Row:
    name: str
    layout: Layout
    steps: list  # of steps, and of such lists
    heals: bool = False  # whatever the others do, all three facts must be right here, and each running node must write
    known_fault: bool = False  # it is expected to be worse than the peer, or not to heal
    differs: str = ""  # the id under "What differs" in docs/admin/migration.md that lets it be worse than the peer
    mixed: tuple = (1, 2)  # each of these nodes runs the release in one further play
    needs_pmxcfs: bool = False  # on every stack


def perform(lab, steps):
    for each in steps if isinstance(steps, list) else [steps]:
        if isinstance(each, list):
            perform(lab, each)
        else:
            each(lab)


def step(function):
    """`function(lab, ...)` becomes `function(...)`, which returns a step."""
    @functools.wraps(function)
    def describe(*words, **options):
        def act(lab):
            lab.note(" ".join([function.__name__, *(str(word) for word in words if "<function" not in str(word))]))
            function(lab, *words, **options)
        return act
    return describe


def several(nodes):
    return list(nodes) if isinstance(nodes, (list, tuple)) else [nodes]


# ---- machines and cables

@step
def off(lab, *machines):
    """A power cut. Like the next two steps, it ends when the other nodes have noticed."""
    lab.power("power-cut", machines)
    lab.wait_apart(lab.running, machines)


@step
def shut_down(lab, *machines):
    lab.power("halt", machines)
    lab.wait_apart(lab.running, machines)


@step
def cut(lab, *sides):
    """A machine that is in no side reaches all."""
    lab.heal(*(map(lab.machine, side) for side in sides))
    for side in sides:
        lab.wait_apart(side, [node for other in sides if other != side for node in other])


@step
def mend(lab):
    lab.heal()


@step
def boot(lab, *machines):
    lab.power("boot", machines)


def reboot(*machines):
    return [shut_down(*machines), boot(*machines)]


def boot_late(late, others, seconds=20):
    """The switch ports between `late` and `others` come up that long after the boot."""
    return [cut(late, others), boot(*late), pause(seconds), mend()]


@step
def reinstall(lab, node, stock=False):
    """Empties a node that is off. A stock machine has corosync and pmxcfs on every stack."""
    lab[node].shell("find /etc/corosync /var/lib/corosync /var/lib/pve-cluster -mindepth 1 -delete")
    lab.install_programs(node, stock)


# ---- time

@step
def pause(lab, seconds):
    """For a time that is part of the story."""
    time.sleep(seconds)


@step
def settle(lab):
    """Until the sides that write have stopped changing."""
    lab.settle()


@step
def writable(lab, *nodes):
    """Until each has written again. If one cannot, the story goes on, and its outcome shows that."""
    began = time.time()
    if not within(LONGEST_GAP + 15, lambda: all(max(lab.writes(node), default=0) > began for node in nodes)):
        lab.note("    not writable")


# ---- work

def write_files(lab, node, script, count):
    script = "test -e /etc/pve/.version\n%sfor i in {1..%d}; do echo $i >/etc/pve/notes; done" % (script, count)
    if not within(LONGEST_GAP + 15, lambda: lab[node].attempt("bash", "-ec", script, timeout=DEADLINE)[0] == 0):
        lab.note("    not writable")


@step
def work(lab, *nodes, watch=True):
    """The first node creates a guest and destroys one, and that must stay. With `watch`, none of the nodes may stop
    writing from then on, until it is switched off."""
    lab.workers = nodes
    if lab.layout.files:
        write_files(lab, nodes[0], lab.new_guest(nodes[0]) + lab.destroyed_guest(), WRITES)
    else:
        writable(nodes[0])(lab)
    for node in nodes if watch else ():
        lab.watched.setdefault(node, time.time())


@step
def scribble(lab, node, count=3 * WRITES):
    """Writes that need not stay."""
    write_files(lab, node, "", count)


# ---- by hand

@step
def sh(lab, nodes, script):
    """A script that must succeed, on one node or on several at once. It finds systemctl, pmxcfs, corosync's tools and
    ssh. `systemctl stop pve-cluster` also ends a `pmxcfs -l`."""
    lab.on_each(several(nodes), script)


def by_stack(ours, peer):
    """For pvecm, which the peer lacks here."""
    return lambda lab: perform(lab, peer if lab.stack == PEER else ours)


def restart(*nodes):
    return sh(nodes, "systemctl restart corosync pve-cluster")


def reload(node):
    return sh(node, "corosync-cfgtool -R")


def local_mode(node):
    return sh(node, "systemctl stop pve-cluster corosync; pmxcfs -l &>>/var/log/corosync/pmxcfs.log")


def expected(node, number):
    return by_stack(sh(node, "pvecm expected %d -yes" % number), sh(node, "corosync-quorumtool -e %d" % number))


def delnode(node, removed):
    return by_stack([writable(node), sh(node, "pvecm delnode node%d -yes" % removed)],
                    [edit(node, SHARED, without_node(removed)), sh(node, "corosync-cfgtool -k %d || true" % removed)])


@step
def copy(lab, source, targets, paths=(HOST, KEY)):
    """Files or folders, also from or to a machine that is off."""
    archive = lab[source].shell("set -o pipefail; tar -cP %s | base64" % " ".join(several(paths)))
    for target in several(targets):
        lab[target].succeed("sh", "-c", "base64 -d | tar -xP", typed=archive)


@step
def edit(lab, nodes, path, *changes, raise_version=1):
    """Edits a copy of HOST or SHARED, and renames it. Each change is a function from text to text.
    After an edit of SHARED, the administrator gives the nodes some seconds to load it."""
    for node in several(nodes):
        text = lab[node].succeed("cat", path)
        for change in changes:
            text = change(text)
        text = re.sub(r"(?<=config_version: )\d+", lambda found: str(int(found[0]) + raise_version), text)
        assert within(LONGEST_GAP, lambda: lab[node].attempt("sh", "-ec", "cat >$0.new; mv $0.new $0",
                                                             path, typed=text)[0] == 0), path + " is read-only"
    if path == SHARED:
        time.sleep(sides_lab.WATCH_SECONDS)


def replace(pattern, replacement):
    def change(text):
        assert re.search(pattern, text), "no %r in\n%s" % (pattern, text)
        return re.sub(pattern, replacement, text)
    return change


def votes(node, number):
    return replace(r"(name: node%d\n[^}]*quorum_votes:) \d+" % node, r"\1 %d" % number)


def option(line):
    return replace(r"quorum \{\n", r"\g<0>  %s\n" % line)


def without(key):
    return replace(r" *\b%s:.*\n" % key, "")


def with_node(node):
    return replace(r"nodelist \{\n", r"\g<0>" + textwrap.indent(PROXMOX.node(node), "  "))


def without_node(node):
    return replace(r" *node \{[^}]*name: node%d\n[^}]*\}\n" % node, "")


def without_device():
    return replace(r" *device \{[^}]*\}[^}]*\}\n", "")
