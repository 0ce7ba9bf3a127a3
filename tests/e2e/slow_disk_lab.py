"""A cluster as under Proxmox VE, with the load of its services and with disks that can be slowed."""

import json
import os
import re

import harness
import proxmox_lab
from files import BACKLOG, CFSD, MOUNT, SLOW_SYNCS, STATE
from harness import checks, wait_for
from proxmox_lab import LOAD, wait_regular

HERE = os.path.dirname(os.path.abspath(__file__))
# Options for a cluster with default timers, on which both daemons have syncs that can be slowed.
SLOW = {"token": None, "env": SLOW_SYNCS}
# With these, a kill of cfsd also loses the commit that waits for its sync, as a power cut does.
FORGETFUL = {"token": None, "slow_disks": True}
FOR_EVER = 1000000
# With these options a backlog counts as a disk for every write, and not only for HA's.
FROM_MEMORY = proxmox_lab.OPTION + "files_disk_wait: 0"
# Replaces or deletes the files of a JSON object. With a second argument, it first takes that lock.
CHANGER = """
import json, os, sys
from proxmox_load import LOCKS, put
for lock in sys.argv[2:]:
    os.mkdir(LOCKS + '/' + lock)
for path, text in json.loads(sys.argv[1]).items():
    os.unlink('/etc/pve/' + path) if text is None else put('/etc/pve/' + path, text)
"""


def changer(contents, *lock):
    return "env", "PYTHONPATH=" + HERE, "python3", "-c", CHANGER, json.dumps(contents), *lock


def syncs_take(lab, ms, *nodes):
    for node in nodes:
        lab[node].syncs_take(ms)


def has_backlog(node):
    return "cfsd.backlog" in node.listing("/run")


def end_stall(lab, *nodes):
    syncs_take(lab, 0, *nodes)
    wait_for("the disks", lambda: not any(has_backlog(lab[node]) for node in nodes), 30)


def stall_and_write_as_ha(lab, contents, *nodes):
    """The manager on node 1 changes these files in a stall, which leaves them in the backlogs. None deletes one."""
    lab[1].in_mount("mkdir -p priv/lock")
    lab.spread(1, *nodes)
    end_stall(lab, *nodes)  # with files_disk_wait: 0, even the cluster's first files may be only in memory yet
    syncs_take(lab, FOR_EVER, *nodes)
    lab[1].run(*changer(contents, "ha_manager_lock"))
    lab.spread(1, *nodes)


def kill_and_lose_backlog(lab, *nodes):
    lab.kill(*nodes)
    for node in nodes:
        lab[node].shell("rm -f /run/sync_ms " + BACKLOG)


def run_cfsd(node, *words):
    return node.run("sh", "-c", '"$@"; echo status $?', "sh", CFSD, *words)


def run_load(lab, *roles):
    for node in lab:
        node.spawn("load", "python3", LOAD, "agent", "counter", *roles, *["manager"] * (node == 1))
    writes_go_on(lab, lab.nodes())


def load_steps(node, role):
    return [(float(at), result) for at, result in re.findall(r"(\S+) %s (\S+)\n" % role, node.log_of("load"))]


def counted(node):
    return {result for _, result in load_steps(node, "counter") if result.isdigit()}


def writes_go_on(lab, nodes, seconds=0):
    """Until each of the nodes has written three more files, and for `seconds` at least."""
    before, end = {node: len(counted(lab[node])) for node in nodes}, harness.now() + seconds
    wait_for("writes", lambda: harness.now() >= end and all(len(counted(lab[n])) >= before[n] + 3 for n in nodes),
             seconds + 30)


def renewals(node, role):
    return [at for at, result in load_steps(node, role) if result == "ok"]


def ha_goes_on(lab, nodes, seconds=0):
    """Until HA on each of the nodes has written its status again, and for `seconds` at least."""
    end = harness.now() + seconds
    since = max(harness.now(), end - 10)
    wait_for("HA's status files", lambda: harness.now() >= end
             and all(max(renewals(lab[node], "round"), default=0) > since for node in nodes), seconds + 30)


def only_ha_goes_on(lab, nodes, seconds=0):
    """Without a quorum of disks, only a write that they had before can still be acknowledged."""
    before = {node: len(counted(lab[node])) for node in nodes}
    ha_goes_on(lab, nodes, seconds)
    for node in nodes:
        checks.assertLessEqual(len(counted(lab[node])), before[node] + 1, "node %d has not waited" % node)


def longest_gap(lab, nodes, since=0):
    """Between two renewals by the manager, or by the agent of one of the nodes."""
    gaps = []
    for node, role in [(node, "agent") for node in nodes] + [(1, "manager")]:
        times = renewals(lab[node], role) + [harness.now()]
        gaps.append(max(later - at for at, later in zip(times, times[1:]) if later > since))
    return max(gaps)


def assert_gaps(lab, nodes, limit):
    gap = longest_gap(lab, nodes)
    harness.record("slow disk", lab.case, "longest gap %.1f s" % gap)
    checks.assertLess(gap, limit)


def assert_no_failure(lab, role):
    checks.assertEqual({result for node in lab for _, result in load_steps(node, role)}, {"ok"})


def assert_all_writes_stay(lab, removed=None):
    """But for the names that are `removed`, by writer."""
    nodes = lab.nodes()
    wait_regular(lab, nodes)
    for writer in nodes:
        written = sorted(counted(writer) - (removed[writer] if removed else set()))
        lab.spread(writer, *nodes)
        folder = "nodes/node%d/count" % writer
        for node in nodes:
            checks.assertEqual(set(written) - set(node.listing(folder)), set())
            checks.assertEqual(node.run_on_files("cat", MOUNT + "/" + folder, written).split(), written)


def rides_out(lab, ms, nodes, seconds=70):
    """No quorum of disks exists without those of `nodes`. Half of the disks are enough too."""
    syncs_take(lab, ms, *nodes)
    waits = ms == FOR_EVER and 2 * len(nodes) > len(lab.nodes())
    (only_ha_goes_on if waits else writes_go_on)(lab, lab.nodes(), seconds)
    end_stall(lab, *nodes)
    writes_go_on(lab, lab.nodes())
    assert_gaps(lab, lab.nodes(), 15)
    assert_no_failure(lab, "round")
    assert_no_failure(lab, "scheduler")
    checks.assertEqual([result for node in lab for _, result in load_steps(node, "counter") if not result.isdigit()],
                       [])
    assert_all_writes_stay(lab)


def move_state_to(node, mount):
    node.cfsd.stop()
    node.shell("cp -a %s /run/state; %s %s; cp -a /run/state/. %s" % (STATE, mount, STATE, STATE))
    node.mount()
