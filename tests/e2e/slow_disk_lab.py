"""A cluster as under Proxmox VE, with the load of its services and with disks that can be slowed."""

import json
import os
import re

import harness
import proxmox_lab
from files import BACKLOG, CFSD, MOUNT, SLOW_SYNCS, STATE
from harness import wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
LOAD = os.path.join(HERE, "proxmox_load.py")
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


class SlowDiskTest(proxmox_lab.ProxmoxTest):
    """Both daemons of each node have syncs that can be slowed."""

    forgets = False  # whether a kill of cfsd loses the commit that waits for its sync, as a power cut does

    def cluster(self, daemons, **options):
        lab = super().cluster(daemons, token=None, **options)
        lab.node_env = {node: SLOW_SYNCS for node in lab.nodes()}
        return lab

    def start(self, node, *words, **options):
        super().start(node, *words, env=SLOW_SYNCS + ["SLOW_DISK_FORGETS=1"] * self.forgets, **options)

    def syncs_take(self, ms, *nodes):
        for node in nodes:
            self.shell(node, "echo %d >/run/sync_ms.new; mv /run/sync_ms.new /run/sync_ms" % ms)

    def has_backlog(self, node):
        return "cfsd.backlog" in self.shell(node, "ls /run").split()

    def end_stall(self, *nodes):
        self.syncs_take(0, *nodes)
        wait_for("the disks", lambda: not any(map(self.has_backlog, nodes)), 30)

    def stall_and_write_as_ha(self, contents, *nodes):
        """The manager on node 1 changes these files in a stall, which leaves them in the backlogs. None deletes one."""
        self.in_mount(1, "mkdir -p priv/lock")
        self.spread(1, *nodes)
        self.end_stall(*nodes)  # with files_disk_wait: 0, even the cluster's first files may be only in memory yet
        self.syncs_take(FOR_EVER, *nodes)
        self.lab.run(1, *changer(contents, "ha_manager_lock"))
        self.spread(1, *nodes)

    def cut_power(self, *nodes):
        self.power_off(*nodes)
        for node in nodes:
            self.shell(node, "rm -f /run/sync_ms " + BACKLOG)

    def cut_power_at_once(self, *nodes):
        """The programs on the nodes end too."""
        killers = [self.lab.popen(node, "pkill", "-KILL", "-x", "cfsd|totemd|python3") for node in nodes]
        for killer in killers:
            killer.wait(30)
        self.cut_power(*nodes)
        for node in nodes:
            self.shell(node, "rm -rf /run/totemd.*")

    def cfsd(self, node, *words):
        return self.lab.run(node, "sh", "-c", '"$@"; echo status $?', "sh", CFSD, *words)

    def run_load(self, *roles):
        for node in self.lab.nodes():
            self.lab.lab("start", str(node), "load%d" % node, "python3", LOAD, "agent", "counter", *roles,
                         *["manager"] * (node == 1))
        self.writes_go_on(self.lab.nodes())

    def steps(self, node, role):
        return [(float(at), result)
                for at, result in re.findall(r"(\S+) %s (\S+)\n" % role, self.lab.log_of("load%d" % node))]

    def written(self, node):
        return {result for _, result in self.steps(node, "counter") if result.isdigit()}

    def writes_go_on(self, nodes, seconds=0):
        """Until each of the nodes has written three more files, and for `seconds` at least."""
        before, end = {node: len(self.written(node)) for node in nodes}, harness.now() + seconds
        wait_for("writes", lambda: harness.now() >= end and all(len(self.written(n)) >= before[n] + 3 for n in nodes),
                 seconds + 30)

    def renewals(self, node, role):
        return [at for at, result in self.steps(node, role) if result == "ok"]

    def ha_goes_on(self, nodes, seconds=0):
        """Until HA on each of the nodes has written its status again, and for `seconds` at least."""
        end = harness.now() + seconds
        since = max(harness.now(), end - 10)
        wait_for("HA's status files", lambda: harness.now() >= end and all(
            max(self.renewals(node, "round"), default=0) > since for node in nodes), seconds + 30)

    def only_ha_goes_on(self, nodes, seconds=0):
        """Without a quorum of disks, only a write that they had before can still be acknowledged."""
        before = {node: len(self.written(node)) for node in nodes}
        self.ha_goes_on(nodes, seconds)
        for node in nodes:
            self.assertLessEqual(len(self.written(node)), before[node] + 1, "node %d has not waited" % node)

    def longest_gap(self, nodes, since=0):
        """Between two renewals by the manager, or by the agent of one of the nodes."""
        gaps = []
        for node, role in [(node, "agent") for node in nodes] + [(1, "manager")]:
            times = self.renewals(node, role) + [harness.now()]
            gaps.append(max(later - at for at, later in zip(times, times[1:]) if later > since))
        return max(gaps)

    def assert_gaps(self, nodes, limit):
        gap = self.longest_gap(nodes)
        harness.record("slow disk", self._testMethodName[5:], "longest gap %.1f s" % gap)
        self.assertLess(gap, limit)

    def assert_no_failure(self, role):
        self.assertEqual({result for node in self.lab.nodes() for _, result in self.steps(node, role)}, {"ok"})

    def assert_all_writes_stay(self):
        nodes = self.lab.nodes()
        self.wait_regular(nodes)
        for writer in nodes:
            written = sorted(self.written(writer))
            self.spread(writer, *nodes)
            folder = "nodes/node%d/count" % writer
            for node in nodes:
                self.assertEqual(set(written) - set(self.listing(node, folder)), set())
                self.assertEqual(self.lab.run_on_files(node, "cat", MOUNT + "/" + folder, written).split(), written)

    def rides_out(self, ms, nodes, seconds=70):
        """No quorum of disks exists without those of `nodes`. Half of the disks are enough too."""
        self.syncs_take(ms, *nodes)
        waits = ms == FOR_EVER and 2 * len(nodes) > len(self.lab.nodes())
        (self.only_ha_goes_on if waits else self.writes_go_on)(self.lab.nodes(), seconds)
        self.end_stall(*nodes)
        self.writes_go_on(self.lab.nodes())
        self.assert_gaps(self.lab.nodes(), 15)
        self.assert_no_failure("round")
        self.assert_no_failure("scheduler")
        self.assertEqual([result for node in self.lab.nodes() for _, result in self.steps(node, "counter")
                          if not result.isdigit()], [])
        self.assert_all_writes_stay()

    def move_state_to(self, node, mount):
        self.stop(node)
        self.shell(node, "cp -a %s /run/state; %s %s; cp -a /run/state/. %s" % (STATE, mount, STATE, STATE))
        self.start(node)
