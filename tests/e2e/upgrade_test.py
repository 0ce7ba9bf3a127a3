#!/usr/bin/env python3
"""A cluster of a release is upgraded one node at a time, and keeps its quorum and its files."""

import json
import os
import re
import unittest

import files
import harness
import proxmox_lab
import slow_disk_lab
from slow_disk_lab import FOR_EVER, FROM_MEMORY
from traffic import READER, WRITER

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
class RollingUpgrade(UpgradeTest):
    """From release 0641bc7."""

    def replace_cfsd(self, node):
        """Old and new replicas may be read-only together. No node loses or invents a file."""
        self.stop(node)
        self.start_cfsd(node, harness.BIN)
        self.wait_status([node], members=list(NODES))
        for writer in NODES:
            try:
                self.keep(writer)
            except AssertionError as error:
                self.assertRegex(str(error), "Permission denied|timed out|I/O error")

    def upgrade_cfsd(self):
        for node in NODES:
            self.replace_cfsd(node)
        self.wait_status(NODES, 30, writable=True, synced=list(NODES))
        self.keep(1)
        for reader in NODES:
            self.assertEqual({name: self.read(reader, name) for name in self.kept}, self.kept)
        self.assert_nothing_saved()
        self.stop(2)
        self.assertIn("made by a later version", self.lab.run(
            2, os.path.join(harness.released("0641bc7"), "cfsd"), "-f", check=False))

    def test_over_udpu(self):
        released = harness.released("0641bc7")
        self.old_cluster(released, transport="udpu")
        for node in NODES:
            self.replace(node, harness.BIN, released)
        for node in NODES:
            self.lab.wait_log(node, re.compile(r"Path to node \d on network 0 is up"))
        # The way back. Closing the cluster fails the test if any node has logged a malformed frame.
        self.replace(2, released, released)
        self.upgrade_cfsd()


@harness.long_only  # it builds the release first
class RollingUpgradeOfBothDaemons(UpgradeTest):
    """From release 94bb336, whose replicas write together with the current ones."""

    def upgrade(self, order, release="94bb336", **options):
        released = harness.released(release)
        self.old_cluster(released, sorted(order), **options)
        for node in order:
            self.replace(node, harness.BIN, harness.BIN)
        self.assert_nothing_saved()
        self.replace(order[0], released, released)  # the way back

    def test_from_the_last_node_over_udp(self):
        self.upgrade((3, 2, 1), transport="udp")

    def test_from_78ee305(self):
        self.upgrade((2, 1, 3), "78ee305", transport="knet")

    def test_from_09b9eb4_under_writes_while_the_first_link_dies(self):
        released = harness.released("09b9eb4")
        self.old_cluster(released, transport="knet", networks=2, token=None)
        for node in NODES:
            writers = self.start_writers(node)
            self.replace(node, harness.BIN, harness.BIN)
            if node == 1:
                self.kill_first_link()
            self.finish_writers(writers)
        self.assert_nothing_saved()
        self.replace(2, released, released)

    def test_from_5a0012a_under_writes(self):
        released = harness.released("5a0012a")
        self.old_cluster(released, transport="knet", networks=2, token=None, quorum="files_follow_quorum: yes")
        for node in NODES:
            writers = self.start_writers(node)
            self.replace(node, harness.BIN, harness.BIN)
            self.finish_writers(writers)
        self.assert_nothing_saved()
        self.replace(2, released, released)

    def test_from_905b27dc_one_daemon_at_a_time(self):
        """Only the current totemd takes announcements, and only the current cfsd makes them."""
        released = harness.released("905b27dc")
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
                self.assertEqual(self.lab.run(reader, "python3", "-c", READER, directory), written)

    def test_from_09b9eb4_with_files_follow_quorum(self):
        """That release ignores the option."""
        self.upgrade((3, 1, 2), "09b9eb4", transport="knet", quorum="files_follow_quorum: yes")

    def test_with_two_node(self):
        """Node 2 comes first: of the old replicas, only the tie-break node writes alone."""
        self.upgrade((2, 1), quorum="two_node: 1")


@harness.long_only  # it builds the release first
class LoadedUpgradeTest(slow_disk_lab.SlowDiskTest):
    """From RELEASE and back. The programs of all nodes go on writing, also of the one that restarts."""

    RELEASE, TOTEM = None, ""

    def cluster(self, daemons, **options):
        lab = super().cluster(daemons, totem=self.TOTEM, **options)
        lab.programs = dict.fromkeys(lab.nodes(), harness.released(self.RELEASE))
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
        for programs in harness.BIN, harness.released(self.RELEASE):
            for node in nodes:
                self.restart_with(node, programs)
        for node in nodes:
            self.assertEqual(self.failures(node), [], node)
            self.assertEqual(self.files_status(node)["saved"], [])
        self.assert_gaps(nodes, 45)


class UnderProxmoxLoad(LoadedUpgradeTest):
    RELEASE = "a1b94d6"

    def test_three_nodes(self):
        self.begin(3)
        self.there_and_back()


class UnderProxmoxLoadFrom905b27dc(UnderProxmoxLoad):
    RELEASE = "905b27dc"


class UnderProxmoxLoadFrom98900dc7(UnderProxmoxLoad):
    RELEASE = "98900dc7"


class UnderProxmoxLoadFrom07e6ad37(UnderProxmoxLoad):
    RELEASE = "07e6ad37"


class UnderProxmoxLoadFrom9979f30b(UnderProxmoxLoad):
    RELEASE, TOTEM = "9979f30b", VERSIONED


class UnderProxmoxLoadFrom90a3821c(UnderProxmoxLoad):
    RELEASE, TOTEM = "90a3821c", VERSIONED


class UnderProxmoxLoadFrom7c5cba97(UnderProxmoxLoad):
    RELEASE, TOTEM = "7c5cba97", VERSIONED


class WithBacklogs(LoadedUpgradeTest):
    """From the first release with a backlog. All later ones have the same format."""

    RELEASE = "a1b94d6"

    def test_four_nodes(self):
        """Each cfsd starts from the backlog that the other release has left."""
        self.begin(4, FROM_MEMORY)
        self.there_and_back(FOR_EVER)


class WithBacklogsFrom9979f30b(WithBacklogs):
    RELEASE, TOTEM = "9979f30b", VERSIONED


class WithBacklogsFrom90a3821c(WithBacklogs):
    RELEASE, TOTEM = "90a3821c", VERSIONED


class WithBacklogsFrom7c5cba97(WithBacklogs):
    RELEASE, TOTEM = "7c5cba97", VERSIONED


class WithWaitingWritesFrom7c5cba97(LoadedUpgradeTest):
    """With the default files_disk_wait, a backlog counts as a disk only while a member runs that release."""

    RELEASE, TOTEM = "7c5cba97", VERSIONED

    def all_current(self, nodes):
        return all(self.lab.programs[node] == harness.BIN for node in nodes)

    def writes_go_on(self, nodes, seconds=0):
        if self.all_current(nodes):
            self.waited_from = self.waited_from or self.left
            self.only_ha_goes_on(nodes, seconds)
        else:
            super().writes_go_on(nodes, seconds)
            if self.waited_from and not self.waited_until:
                self.waited_until = harness.now()

    def shut_down(self, node):
        self.left = harness.now()
        super().shut_down(node)

    def assert_all_writes_stay(self):
        """A write that waits holds up the listing of its directory, so the next turn checks the files."""
        if not self.all_current(self.lab.nodes()):
            super().assert_all_writes_stay()

    def failures(self, node):
        return [(at, role, result) for at, role, result in super().failures(node)
                if (role, result) != ("counter", "ETIMEDOUT") or not self.waited_from < float(at) < self.waited_until]

    def test_four_nodes(self):
        self.waited_from = self.waited_until = None
        self.begin(4)
        self.there_and_back(FOR_EVER)


class TwoNodesAndADeviceFrom7aa95a39(LoadedUpgradeTest, proxmox_lab.DeviceTest):
    RELEASE, TOTEM = "7aa95a39", VERSIONED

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


class TwoNodesAndADeviceFrom9979f30b(TwoNodesAndADeviceFrom7aa95a39):
    RELEASE = "9979f30b"


class TwoNodesAndADeviceFrom90a3821c(TwoNodesAndADeviceFrom7aa95a39):
    RELEASE = "90a3821c"


class TwoNodesAndADeviceFrom7c5cba97(TwoNodesAndADeviceFrom7aa95a39):
    RELEASE = "7c5cba97"


if __name__ == "__main__":
    unittest.main()
