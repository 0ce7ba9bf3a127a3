#!/usr/bin/env python3
"""A cluster of the last release is upgraded one node at a time, and keeps its quorum and its files."""

import json
import os
import unittest

import files
import harness
import proxmox_lab
import slow_disk_lab
from slow_disk_lab import FOR_EVER, FROM_MEMORY
from traffic import WRITER, assert_written

NODES = (1, 2, 3)
VERSIONED = "config_version: 1"  # only with that do the nodes compare their corosync.conf


class UpgradeTest(files.FilesTest):
    def old_cluster(self, released, nodes=NODES, **options):
        self.lab = self.cluster([harness.OURS] * len(nodes), secauth=True, **options)
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.lab.programs = dict.fromkeys(nodes, released)
        self.lab.start()
        self.lab.wait_members(nodes, 15)
        for node in nodes:
            self.start(node)
        self.wait_writable(nodes)
        self.kept = {}
        self.keep(1)

    def keep(self, node):
        name = "file%d" % len(self.kept)
        text = (name + " of node %d\n" % node) * 200
        self.lab.run(node, "sh", "-c", 'printf %s "$2" | dd of="$1" conv=fsync', "sh", files.MOUNT + "/" + name, text)
        self.kept[name] = text

    def replace(self, node, programs, cfsd, daemon=harness.OURS):
        """Restarts `node` with totemd of `programs` and cfsd of `cfsd`. The others write and watch their quorum."""
        nodes = self.lab.nodes()
        others = [other for other in nodes if other != node]
        seen = {other: len(self.lab.log(other)) for other in others}
        self.stop(node)
        self.lab.stop(node)
        self.lab.wait_members(others, 10)
        self.wait_writable(others)
        self.keep(others[0])
        self.lab.programs[node], self.lab.daemons[node] = programs, daemon
        self.lab.start(node)
        self.lab.wait_members(nodes, 15)
        self.start_cfsd(node, cfsd)
        self.wait_writable(nodes)
        for writer in nodes:
            self.keep(writer)
        for reader in nodes:
            self.assertEqual({name: self.read(reader, name) for name in self.kept}, self.kept)
        for other in others:
            self.assertNotIn("non-primary component", self.lab.log(other)[seen[other]:])

    def start_cfsd(self, node, programs):
        ring_programs, self.lab.programs[node] = self.lab.programs[node], programs
        self.start(node)
        self.lab.programs[node] = ring_programs

    def assert_nothing_saved(self):
        for node in self.lab.nodes():
            status = self.lab.run(node, os.path.join(harness.BIN, "pvecm"), "status", "--json")
            self.assertEqual(json.loads(status)["files"]["saved"], [])


@harness.long_only  # it builds the release first
class RollingUpgradeOfBothDaemons(UpgradeTest):
    def upgrade(self, order, **options):
        released = harness.released()
        self.old_cluster(released, sorted(order), **options)
        for node in order:
            self.replace(node, harness.BIN, harness.BIN)
        self.assert_nothing_saved()
        self.replace(order[0], released, released)  # the way back

    def test_from_the_last_node_over_udp(self):
        self.upgrade((3, 2, 1), transport="udp")

    def test_under_writes_while_the_first_link_dies(self):
        released = harness.released()
        self.old_cluster(released, transport="knet", networks=2, token=None)
        for node in NODES:
            writers = self.start_writers(node)
            self.replace(node, harness.BIN, harness.BIN)
            if node == 1:
                self.kill_first_link()
            self.finish_writers(writers)
        self.assert_nothing_saved()
        self.replace(2, released, released)

    def test_one_daemon_at_a_time(self):
        released = harness.released()
        self.old_cluster(released, transport="knet", networks=2, token=None, quorum="files_follow_quorum: yes")
        for node, totemd, cfsd in (1, released, harness.BIN), (2, harness.BIN, released), (3, harness.BIN, harness.BIN):
            writers = self.start_writers(node)
            self.replace(node, totemd, cfsd)
            self.finish_writers(writers)
        self.assert_nothing_saved()

    def test_back_to_corosync_under_writes_while_the_first_link_dies(self):
        self.old_cluster(harness.BIN, transport="knet", networks=2, token=None)
        for node in NODES:
            writers = self.start_writers(node)
            self.replace(node, harness.BIN, harness.BIN, harness.PEERS)
            if node == 1:
                self.kill_first_link()
            self.finish_writers(writers)
        self.assert_nothing_saved()

    def kill_first_link(self):
        """libknet needs ten seconds after a start before it notices a dead link in time."""
        def samples():
            text = self.lab.tool(2, "corosync-cmapctl", "-m", "stats", "-g", "stats.knet.node1.link0.rx_pong_packets")
            return int(text.split()[-1])
        first = samples()
        harness.wait_for("twelve more pings", lambda: samples() >= first + 12, 30)
        rings = [self.lab.rings_formed(node) for node in NODES]
        self.lab.lab("network", "0", "blackout")
        for node in NODES:
            self.lab.wait_log(node, "link: 0 is down")
            self.keep(node)
        self.assertEqual([self.lab.rings_formed(node) for node in NODES], rings)

    def start_writers(self, without):
        """Each ends with an error at its first failed write."""
        directory = "%s/during%d_%%d" % (files.MOUNT, without)
        return {(node, directory % node): self.lab.popen(node, "python3", "-c", WRITER, directory % node, "/run/stop")
                for node in NODES if node != without}

    def finish_writers(self, writers):
        for (node, directory), writer in writers.items():
            self.lab.run(node, "touch", "/run/stop")
            written, = harness.finish([writer], 30)
            self.lab.run(node, "rm", "/run/stop")
            for reader in NODES:
                assert_written(self, self.lab, reader, directory, int(written))

    def test_with_files_follow_quorum(self):
        self.upgrade((3, 1, 2), transport="knet", quorum="files_follow_quorum: yes")

    def test_with_two_node(self):
        self.upgrade((2, 1), quorum="two_node: 1")


@harness.long_only  # it builds the release first
class LoadedUpgradeTest(slow_disk_lab.SlowDiskTest):
    """From the last release and back. The programs of all nodes go on writing, also of the one that restarts."""

    def cluster(self, daemons, **options):
        lab = super().cluster(daemons, totem=VERSIONED, **options)
        lab.programs = dict.fromkeys(lab.nodes(), harness.released())
        return lab

    def restart_with(self, node, programs):
        """No step fails but those of that node while it is away. Then it writes beside the others."""
        nodes, began = self.lab.nodes(), harness.now()
        self.shut_down(node)
        self.writes_go_on([other for other in nodes if other != node])
        self.lab.programs[node] = programs
        self.boot(node)
        self.wait_regular(nodes)
        self.writes_go_on(nodes)
        self.away.append((node, began, harness.now()))
        self.writes_go_on(nodes, 4)
        self.assert_all_writes_stay()

    def failures(self, node):
        steps = [line.split() for line in self.lab.log_of("load%d" % node).splitlines()]
        return [(at, role, result) for at, role, result in steps
                if result != "ok" and not result.isdigit() and not any(
                    who == node and began - 0.01 <= float(at) <= ended for who, began, ended in self.away)]

    def there_and_back(self, sync_ms=0):
        nodes, self.away = self.lab.nodes(), []
        self.syncs_take(sync_ms, *nodes)
        self.run_load("statistics")
        for programs in harness.BIN, harness.released():
            for node in nodes:
                self.restart_with(node, programs)
        for node in nodes:
            self.assertEqual(self.failures(node), [], node)
            self.assertEqual(self.files_status(node)["saved"], [])
        self.assert_gaps(nodes, 45)


class UnderProxmoxLoad(LoadedUpgradeTest):
    def test_three_nodes(self):
        self.begin(3)
        self.there_and_back()


class WithBacklogs(LoadedUpgradeTest):
    def test_four_nodes(self):
        """Each cfsd starts from the backlog that the other release has left."""
        self.begin(4, FROM_MEMORY)
        self.there_and_back(FOR_EVER)


class WithWaitingWrites(LoadedUpgradeTest):
    """With the default files_disk_wait, only HA's writes are acknowledged from the backlogs, on either release."""

    def restart_with(self, node, programs):
        nodes, began = self.lab.nodes(), harness.now()
        others = [other for other in nodes if other != node]
        self.syncs_take(FOR_EVER, *nodes)
        self.only_ha_goes_on(nodes)
        self.shut_down(node)
        self.lab.programs[node] = programs
        self.boot(node)
        self.wait_regular(nodes)
        self.only_ha_goes_on(others)
        self.end_stall(*nodes)
        self.writes_go_on(nodes)
        self.away.append((node, began, harness.now()))
        self.stalled_on_the_release += [(other, began, harness.now()) for other in others
                                        if self.lab.programs[other] != harness.BIN]
        self.assert_all_writes_stay()

    def failures(self, node):
        """On 0.13.0, a write times out while the disks stall."""
        return [(at, role, result) for at, role, result in super().failures(node)
                if (role, result) != ("counter", "ETIMEDOUT") or not any(
                    who == node and began <= float(at) <= ended for who, began, ended in self.stalled_on_the_release)]

    def test_four_nodes(self):
        self.stalled_on_the_release = []
        self.begin(4)
        self.there_and_back()


class TwoNodesAndADevice(LoadedUpgradeTest, proxmox_lab.DeviceTest):
    def shut_down(self, node):
        """systemd first stops the units that require the ring daemon."""
        self.lab.run(node, "pkill", "-x", "corosync-qdevic")
        harness.wait_for("the end of corosync-qdevice",
                         lambda: not self.lab.run(node, "pgrep", "-x", "corosync-qdevic", check=False), 30)
        super().shut_down(node)

    def restart_with(self, node, programs):
        """Like quorate-move, it waits for all votes before the next turn."""
        super().restart_with(node, programs)
        harness.wait_for("the device's vote for both", lambda: self.attempt(node, "status")[1].count("A,V,") == 2, 40)

    def test_each_node_writes_alone_in_the_turn_of_the_other(self):
        self.begin_with_device()
        self.there_and_back()


if __name__ == "__main__":
    unittest.main()
