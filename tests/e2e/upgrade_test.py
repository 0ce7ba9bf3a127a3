#!/usr/bin/env python3
"""A cluster of the last release is upgraded one node at a time, and keeps its quorum and its files."""

import json
import os
import unittest

import files
import harness
from admin_lab import files_report, shut_down
from corosync_conf import UDPU
from lab import ClusterTest
from proxmox_lab import proxmox_cluster, proxmox_with_device, wait_regular
from slow_disk_lab import (FOR_EVER, FROM_MEMORY, SLOW, assert_all_writes_stay, assert_gaps,
                           end_stall, only_ha_goes_on, run_load, syncs_take, writes_go_on)
from traffic import WRITER, assert_written

NODES = (1, 2, 3)
VERSIONED = "config_version: 1"  # only with that do the nodes compare their corosync.conf


class UpgradeTest(ClusterTest):
    def old_cluster(self, released, nodes=NODES, **options):
        lab = self.configured([harness.OURS] * len(nodes), UDPU, secauth=True, **options)
        lab.programs = dict.fromkeys(nodes, released)
        lab.start_ring()
        lab.wait_members(nodes, 15)
        for node in nodes:
            lab[node].mount()
        lab.wait_writable(nodes, 20)
        self.kept = {}
        self.keep(1)

    def keep(self, node):
        name = "file%d" % len(self.kept)
        text = (name + " of node %d\n" % node) * 200
        self.lab[node].run("sh", "-c", 'printf %s "$2" | dd of="$1" conv=fsync', "sh", files.MOUNT + "/" + name, text)
        self.kept[name] = text

    def replace(self, node, programs, cfsd, daemon=harness.OURS):
        """Restarts `node` with totemd of `programs` and cfsd of `cfsd`. The others write and watch their quorum."""
        nodes = self.lab.nodes()
        others = [other for other in nodes if other != node]
        seen = {other: len(self.lab[other].totemd.log()) for other in others}
        self.lab[node].cfsd.stop()
        self.lab[node].totemd.stop()
        self.lab.wait_members(others, 10)
        self.lab.wait_writable(others, 20)
        self.keep(others[0])
        self.lab.programs[node], self.lab.daemons[node] = programs, daemon
        self.lab[node].totemd.start()
        self.lab.wait_members(nodes, 15)
        self.start_cfsd(node, cfsd)
        self.lab.wait_writable(nodes, 20)
        for writer in nodes:
            self.keep(writer)
        for reader in nodes:
            self.assertEqual({name: reader.read(name) for name in self.kept}, self.kept)
        for other in others:
            self.assertNotIn("non-primary component", self.lab[other].totemd.log()[seen[other]:])

    def start_cfsd(self, node, programs):
        ring_programs, self.lab.programs[node] = self.lab.programs[node], programs
        self.lab[node].mount()
        self.lab.programs[node] = ring_programs

    def assert_nothing_saved(self):
        for node in self.lab:
            status = node.run(os.path.join(harness.BIN, "pvecm"), "status", "--json")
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

    def test_the_release_overwrites_quickly_beside_upgraded_nodes(self):
        """It waits until the disks have the emptied file. If they held that back, each round would take a second."""
        self.old_cluster(harness.released(), quorum="files_follow_quorum: yes")
        for node in 2, 3:
            self.replace(node, harness.BIN, harness.BIN)
        began = harness.now()
        self.lab[1].in_mount("for round in $(seq 30); do echo $round >notes; done")
        self.assertLess(harness.now() - began, 15)
        self.assertEqual([node.read("notes") for node in self.lab], ["30\n"] * 3)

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
            text = self.lab[2].tool("corosync-cmapctl", "-m", "stats", "-g", "stats.knet.node1.link0.rx_pong_packets")
            return int(text.split()[-1])
        first = samples()
        harness.wait_for("twelve more pings", lambda: samples() >= first + 12, 30)
        rings = [self.lab[node].rings_formed() for node in NODES]
        self.lab.lab("network", "0", "blackout")
        for node in NODES:
            self.lab[node].totemd.wait_log("link: 0 is down")
            self.keep(node)
        self.assertEqual([self.lab[node].rings_formed() for node in NODES], rings)

    def start_writers(self, without):
        """Each ends with an error at its first failed write."""
        directory = "%s/during%d_%%d" % (files.MOUNT, without)
        return {(node, directory % node): self.lab[node].popen("python3", "-c", WRITER, directory % node, "/run/stop")
                for node in NODES if node != without}

    def finish_writers(self, writers):
        for (node, directory), writer in writers.items():
            self.lab[node].run("touch", "/run/stop")
            written, = harness.finish([writer], 30)
            self.lab[node].run("rm", "/run/stop")
            for reader in NODES:
                assert_written(self.lab, reader, directory, int(written))

    def test_with_files_follow_quorum(self):
        self.upgrade((3, 1, 2), transport="knet", quorum="files_follow_quorum: yes")

    def test_with_two_node(self):
        self.upgrade((2, 1), quorum="two_node: 1")


def old_release():
    """The options for a cluster of the last release."""
    return {"totem": VERSIONED, "programs": dict.fromkeys(range(1, 5), harness.released()), **SLOW}


@harness.long_only  # it builds the release first
class LoadedUpgradeTest(ClusterTest):
    """From the last release and back. The programs of all nodes go on writing, also of the one that restarts."""

    def shut_down(self, node):
        shut_down(node)

    def restart_with(self, node, programs):
        """No step fails but those of that node while it is away. Then it writes beside the others."""
        nodes, began = self.lab.nodes(), harness.now()
        self.shut_down(self.lab[node])
        writes_go_on(self.lab, [other for other in nodes if other != node])
        self.lab.programs[node] = programs
        self.lab[node].boot()
        wait_regular(self.lab, nodes)
        writes_go_on(self.lab, nodes)
        self.away.append((node, began, harness.now()))
        writes_go_on(self.lab, nodes, 4)
        assert_all_writes_stay(self.lab)

    def failures(self, node):
        steps = [line.split() for line in self.lab[node].log_of("load").splitlines()]
        return [(at, role, result) for at, role, result in steps
                if result != "ok" and not result.isdigit() and not any(
                    who == node and began - 0.01 <= float(at) <= ended for who, began, ended in self.away)]

    def there_and_back(self, sync_ms=0):
        nodes, self.away = self.lab.nodes(), []
        syncs_take(self.lab, sync_ms, *nodes)
        run_load(self.lab, "statistics")
        for programs in harness.BIN, harness.released():
            for node in nodes:
                self.restart_with(node, programs)
        for node in nodes:
            self.assertEqual(self.failures(node), [], node)
            self.assertEqual(files_report(self.lab[node])["saved"], [])
        assert_gaps(self.lab, nodes, 45)


class UnderProxmoxLoad(LoadedUpgradeTest):
    def test_three_nodes(self):
        proxmox_cluster(self, 3, **old_release())
        self.there_and_back()


class WithBacklogs(LoadedUpgradeTest):
    def test_four_nodes(self):
        """Each cfsd starts from the backlog that the other release has left."""
        proxmox_cluster(self, 4, FROM_MEMORY, **old_release())
        self.there_and_back(FOR_EVER)


class WithWaitingWrites(LoadedUpgradeTest):
    """With the default files_disk_wait, only HA's writes are acknowledged from the backlogs, on either release."""

    def restart_with(self, node, programs):
        nodes, began = self.lab.nodes(), harness.now()
        others = [other for other in nodes if other != node]
        syncs_take(self.lab, FOR_EVER, *nodes)
        only_ha_goes_on(self.lab, nodes)
        shut_down(self.lab[node])
        self.lab.programs[node] = programs
        self.lab[node].boot()
        wait_regular(self.lab, nodes)
        only_ha_goes_on(self.lab, others)
        end_stall(self.lab, *nodes)
        writes_go_on(self.lab, nodes)
        self.away.append((node, began, harness.now()))
        self.stalled_on_the_release += [(other, began, harness.now()) for other in others
                                        if self.lab.programs[other] != harness.BIN]
        assert_all_writes_stay(self.lab)

    def failures(self, node):
        """On 0.13.0, a write times out while the disks stall."""
        return [(at, role, result) for at, role, result in super().failures(node)
                if (role, result) != ("counter", "ETIMEDOUT") or not any(
                    who == node and began <= float(at) <= ended for who, began, ended in self.stalled_on_the_release)]

    def test_four_nodes(self):
        self.stalled_on_the_release = []
        proxmox_cluster(self, 4, **old_release())
        self.there_and_back()


class TwoNodesAndADevice(LoadedUpgradeTest):
    def shut_down(self, node):
        """systemd first stops the units that require the ring daemon."""
        node.stop("corosync-qdevice", wait=False)
        node.wait_gone("corosync-qdevice", 30)
        shut_down(node)

    def restart_with(self, node, programs):
        """Like quorate-move, it waits for all votes before the next turn."""
        super().restart_with(node, programs)
        harness.wait_for(
            "the device's vote for both", lambda: self.lab[node].pvecm("status", check=False).count("A,V,") == 2, 40)

    def test_each_node_writes_alone_in_the_turn_of_the_other(self):
        proxmox_with_device(self, **old_release())
        self.there_and_back()


if __name__ == "__main__":
    unittest.main()
