"""Booted machines on which quorate-trial is unpacked, beside Debian's corosync or without a cluster."""

import os
import re
import shutil

import booted_machines
import harness
import move_cluster
from harness import wait_for


def readme_commands() -> list[str]:
    with open(os.path.join(harness.SOURCE, "README.md")) as file:
        return file.read().split("## Try it beside your cluster")[1].split("```")[1].strip().splitlines()


UNPACK, START = readme_commands()
TRIAL = START.split()[0]
# All that a machine has, but for what systemd and logins keep of their own.
INVENTORY = r"""
find / /run /tmp /var/tmp /dev/shm -xdev 2>/dev/null | awk '/quorate-trial/ ||
    !/^\/(run\/(systemd|log|user|utmp|motd)|var\/log\/journal|dev\/shm\/qb-)|systemd-private-/'
find /dev/shm -mindepth 1 ! -user root
findmnt -rno TARGET | grep -v -e '^/run/user/' -e /boot_id
ps -eo args | grep -E 'quorate|totemd|cfsd|\.pl |^ssh|^tail ' | grep -v grep
systemctl list-units --all --plain --no-legend 'quorate*'
ss -Hlun 'sport > 15000 and sport < 16000'
"""
# In the switch: passes the UDP of network 1 on 20 ms late, and loses 2 % of it. Not every kernel has netem. It loses
# every 50th packet of each path and port, since random loss would take minutes to come near its mean.
BAD_LINK = """
import collections, contextlib, os, select, socket, time
with contextlib.suppress(PermissionError):
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
ports = {node: socket.socket(socket.AF_PACKET, socket.SOCK_RAW) for node in (1, 2, 3)}
for node, raw in ports.items():
    raw.bind(('net1port%d' % node, 3))
queue, seen = collections.deque(), collections.Counter()
print('ready', flush=True)
while True:
    for raw in select.select(ports.values(), [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]:
        frame, where = raw.recvfrom(2000)
        if where[2] != socket.PACKET_OUTGOING and frame[12:14] == b'\\x08\\x00' and frame[23] == 17:
            seen[frame[26:38]] += 1
            if seen[frame[26:38]] % 50 and frame[33] in ports:
                queue.append((time.monotonic() + 0.020, frame[:40] + bytes(2) + frame[42:]))  # without the checksum
    while queue and queue[0][0] <= time.monotonic():
        frame = queue.popleft()[1]
        ports[frame[33]].send(frame)
"""


class TrialTest(move_cluster.MoveTest):
    def beside_corosync(self, count=3, **options):
        self.cluster_of_corosync(count, **{"networks": 2, **options})
        return self.unpack_trial()

    def plain_machines(self, count):
        self.lab = self.booted(count, networks=2)
        for node in self.lab.nodes():
            self.lab.make_stock(node)
            self.lab.shell(node, "rm -rf /etc/corosync")
        return self.unpack_trial()

    def unpack_trial(self):
        shutil.copy(booted_machines.packages()["quorate"], self.lab.booted[1].path("/root"))
        self.lab.shell(1, UNPACK)
        for node in self.lab.nodes():  # Debian 13 keeps a unit's private files until the boot id changes
            self.lab.shell(node, "touch /etc/booted-new-id")
        self.take_stock()
        return self.lab

    def take_stock(self):
        self.stock = {node: self.inventory(node) for node in self.lab.nodes()}
        self.first_ring = self.live_ring()

    def inventory(self, node):
        return set(self.lab.attempt(node, "bash", typed=INVENTORY)[1].splitlines())

    def live_ring(self):
        return re.findall(r"Ring ID:.*|Total votes:.*", self.lab.attempt(1, "corosync-quorumtool", "-s")[1])

    def trial(self, words, status=0, typed=""):
        return self.move(TRIAL + " " + words, typed=typed, status=status)

    def pid(self, node, program):
        """Of one of the trial's programs."""
        return self.lab.succeed(node, "pgrep", "-f", "^(perl )?(/var/tmp/)?" + program).strip()

    def in_trial(self, node, script):
        """Runs the script as the trial's daemons see the machine, and with their rights."""
        return self.lab.attempt(node, "nsenter", "-t", self.pid(node, "supervisor"), "-U", "-m", "-i", "-r", "-w",
                                "sh", "-c", script + " 2>&1")[:2]

    def trial_journal(self, node):
        return self.lab.succeed(node, "journalctl", "-q", "-o", "cat", "-t", "quorate-trial")

    def drop_ports(self, node, ports):
        self.lab.shell(node, "nft 'add table inet t; add chain inet t in { type filter hook input priority 0; };"
                             "add rule inet t in udp dport %s drop'" % ports)

    def wait_report(self, pattern, names="", seconds=120):
        """Returns the exit status of the first report that matches."""
        def matching():
            status, out, _ = self.lab.attempt(1, TRIAL, "report", *names.split())
            self.last_report = out
            return re.search(pattern, out) and [status]
        try:
            return wait_for("a report with " + pattern, matching, seconds)[0]
        finally:
            if "QUORATE_SHOW" in os.environ or not re.search(pattern, self.last_report):
                print(self.last_report)

    def assert_nothing_remains(self, nodes=(), seconds=15):
        for node in nodes or self.lab.nodes():
            try:
                wait_for("a clean node", lambda: self.inventory(node) <= self.stock[node], seconds)
            except AssertionError:
                self.fail("node%d keeps %s" % (node, sorted(self.inventory(node) - self.stock[node])[:20]))

    def assert_live_cluster_undisturbed(self):
        self.assertEqual(len(self.first_ring), 2)
        self.assertEqual(self.live_ring(), self.first_ring)

    def show_logs(self, cluster):
        if harness.failed(self) and not cluster.closed:
            for node in cluster.nodes():
                print("---- node%d\n%s" % (node, cluster.run(
                    node, "journalctl", "-q", "-n", "40", "-u", "quorate-trial", "-u", "corosync", check=False)))
