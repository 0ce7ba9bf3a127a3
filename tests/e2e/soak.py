#!/usr/bin/env python3
"""Five nodes on encrypted knet under Proxmox's load, through random faults of links, disks, daemons and power.

It takes 60 minutes, or $SOAK_MINUTES; $QUORATE_SEED repeats a run's faults. In each round, up to two nodes are sick,
and any disks are slow. Node 1 is never sick, so that its daemons run for long enough to show a leak."""

import collections
import os
import random
import signal
import statistics
import time
import unittest

import harness
from corosync_conf import KNET
from files import DATABASE, MOUNT
from lab import ClusterTest
from node import Daemon
from proxmox_lab import OPTION, add_guest
from slow_disk_lab import (FOR_EVER, SLOW, assert_all_writes_stay, counted, end_stall, kill_and_lose_backlog,
                           longest_gap, renewals, run_load, syncs_take, writes_go_on)

NODES = [1, 2, 3, 4, 5]
SAFE_GAP = 45  # HA's watchdog fires after 60 s
# Growth that is allowed beyond 5 %, in KiB or descriptors. Each daemon has two rings of 8 MiB for its clients'
# requests, whose pages count only once they are used. Under this load, cfsd fills one of them by 6 MB an hour.
SLACK = {"memory": 4096, "descriptors": 4, "/run": 256, "state": 4096}
# A daemon also grows by up to so many KiB in one step, after cfsd has connected to totemd anew. libqb takes 1 MiB from
# calloc for each end of the eight connections, and those pages count once calloc has to clear memory that was freed.
STEP = 8192
USAGE = """for daemon in totemd cfsd; do cd /proc/$(pgrep -ox $daemon)
    echo $daemon memory $(awk '/^RssAnon/ {print $2}' status); echo $daemon descriptors $(ls fd | wc -l); done
echo both /run $(du -skx /run | cut -f1)
echo both state $(du -skc /var/lib/pve-cluster /var/lib/corosync | tail -1 | cut -f1)"""
# Prints how often cfsd has the database open: more than once from its first scrub on.
SCRUB = "touch -c {0}; ls -l /proc/$(pgrep -ox cfsd)/fd 2>/dev/null | grep ' {0}$' | wc -l".format(DATABASE)


class Soak(ClusterTest):
    # Each fault yields while it lasts.

    def cut_off(self, node):
        self.lab.partition([node], [other for other in NODES if other != node])
        yield

    def one_way_cut(self, node):
        self.lab.lab("cut", *self.draw.sample([str(node), "1"], 2))
        yield

    def loss(self, node):
        self.lab.lab("loss", str(node), str(self.draw.choice([2, 10, 90])))
        yield

    def dead_link(self, node):
        network = str(self.draw.randrange(2))
        self.lab.lab("network", network, "link", str(node), "down")
        yield
        self.lab.lab("network", network, "link", str(node), "up")

    def cfsd_ends(self, node):
        self.draw.choice([Daemon.kill, Daemon.stop])(self.lab[node].cfsd)
        yield
        self.lab[node].mount()

    def totemd_ends(self, node):
        self.draw.choice([Daemon.kill, Daemon.stop])(self.lab[node].totemd)
        yield
        self.lab[node].totemd.start()

    def freeze(self, node):
        senders = self.draw.sample([self.lab[node].cfsd.signal, self.lab[node].totemd.signal], self.draw.randint(1, 2))
        for send in senders:
            send(signal.SIGSTOP)
        yield
        for send in senders:
            send(signal.SIGCONT)

    def power_cut(self, node):
        kill_and_lose_backlog(self.lab, node)
        yield
        self.lab[node].boot()

    def one_round(self):
        draw, began = self.draw, harness.now()
        kinds = [self.cut_off, self.one_way_cut, self.loss, self.dead_link, self.cfsd_ends, self.totemd_ends,
                 self.freeze, self.power_cut, self.power_cut]
        sick = {node: draw.choice(kinds) for node in draw.sample(NODES[1:], draw.randint(1, 2))}
        slow, ms = draw.sample(NODES, draw.randint(0, 5)), draw.choice([100, 3000, FOR_EVER])
        times, seconds = draw.choice([(1, 15), (1, 70), (4, 2), (4, 6)])
        print("%d times %d s of %s; syncs of %d ms on %s" % (
            times, seconds, {node: kind.__name__ for node, kind in sick.items()}, ms, slow), flush=True)
        syncs_take(self.lab, ms, *slow)
        for _ in range(times):
            time.sleep(draw.uniform(1, 4))
            faults = [kind(node) for node, kind in sick.items()]
            for fault in faults:
                next(fault)
            time.sleep(seconds)
            for fault in faults:
                next(fault, None)
            self.lab.heal()
        healed = harness.now()
        self.lab.wait_status(NODES, 60, writable=True, synced=NODES)
        for role in "agent", "statistics":
            harness.wait_for(role + " on all nodes", lambda: all(renewals(self.lab[node], role)[-1] > healed
                                                                 for node in NODES), 30)
        end_stall(self.lab, *slow)
        writes_go_on(self.lab, NODES)
        return longest_gap(self.lab, set(NODES) - set(sick), began)

    def check_and_remove_files(self):
        """Each file is checked on all nodes after every round, until it is three minutes old."""
        assert_all_writes_stay(self.lab, self.removed)
        for node in NODES:
            self.removed[node].update(self.lab[1].run("find", "%s/nodes/node%d/count" % (MOUNT, node),
                                                      "-ignore_readdir_race", "-type", "f",
                                                      "-mmin", "+3", "-printf", "%f\\n", "-delete").split())

    def scrub(self):
        """The first scrub takes memory and descriptors for good, and by itself comes only after an hour.

        cfsd also scrubs a database that another process has touched. It misses a touch during one of its writes."""
        for node in NODES:
            harness.wait_for("a scrub on node %d" % node, lambda: int(self.lab[node].run("sh", "-ec", SCRUB)) > 1, 60)

    def test_soak(self):
        self.draw, self.removed = random.Random(harness.seed()), collections.defaultdict(set)
        lab = self.configured(len(NODES), KNET, quorum=OPTION, **SLOW)
        for node in lab:
            node.cfsd.words = ["--history-mib", "1"]  # the history reaches its limit early in the run
        lab.bring_up()
        add_guest(lab, *lab)
        run_load(lab, "scheduler", "statistics")
        usage, gaps = collections.defaultdict(list), []
        end = harness.now() + 60 * float(os.environ.get("SOAK_MINUTES", "60"))
        while harness.now() < end:
            gaps.append(self.one_round())
            self.assertLess(gaps[-1], SAFE_GAP)
            self.scrub()
            self.check_and_remove_files()
            for node in NODES:
                for daemon, what, value in map(str.split,
                                               lab[node].run("sh", "-ec", "exec 2>/dev/null; " + USAGE).splitlines()):
                    usage[node, daemon, what].append(int(value))
            print("  gap %.1f s; node 1: %s" % (gaps[-1], ", ".join(
                "%s %s %d" % (*key[1:], values[-1]) for key, values in usage.items() if key[0] == 1)), flush=True)
        harness.record("soak", "%d rounds" % len(gaps), "longest gap %.1f s, %d files checked"
                       % (max(gaps), sum(len(counted(lab[node]) | self.removed[node]) for node in NODES)))
        third = max(len(gaps) // 3, 1)
        for (node, daemon, what), values in usage.items():
            before, last = max(values[:-third]), statistics.median(values[-third:])
            if node == 1:
                harness.record("soak", "%s %s" % (daemon, what),
                               "at most %d, and %d in the last third" % (before, last))
            steps = [new - old for old, new in zip(values[-third - 1:], values[-third:])]
            once = min(max([0, *steps]), STEP) if what == "memory" else 0
            self.assertLessEqual(last, before * 1.05 + SLACK[what] + once, (node, daemon, what, values))


if __name__ == "__main__":
    unittest.main()
