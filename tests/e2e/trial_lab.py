"""Booted machines on which quorate-trial is unpacked, beside Debian's corosync or without a cluster."""

import os
import re
import shutil

import booted_machines
import harness
from booted_machines import make_stock
from harness import checks, wait_for
from move_cluster import cluster_of_corosync, run_move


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


def beside_corosync(test, count=3, **options):
    return Trial(test, cluster_of_corosync(test, count, **{"networks": 2, **options}))


def plain_machines(test, count):
    for node in test.machines(count):
        make_stock(node)
        node.shell("rm -rf /etc/corosync")
    return Trial(test, test.lab)


class Trial:
    def __init__(self, test, lab):
        self.lab = lab
        test.addCleanup(self.show_logs, test)
        shutil.copy(booted_machines.packages()["quorate"], self.lab[1].machine.path("/root"))
        self.lab[1].shell(UNPACK)
        for node in self.lab:  # Debian 13 keeps a unit's private files until the boot id changes
            node.shell("touch /etc/booted-new-id")
        self.take_stock()

    def take_stock(self):
        self.stock = {node: self.inventory(node) for node in self.lab}
        self.first_ring = self.live_ring()

    def inventory(self, node):
        return set(self.lab[node].attempt("bash", typed=INVENTORY)[1].splitlines())

    def live_ring(self):
        return re.findall(r"Ring ID:.*|Total votes:.*", self.lab[1].attempt("corosync-quorumtool", "-s")[1])

    def run(self, words, status=0, typed=""):
        return run_move(self.lab, TRIAL + " " + words, typed=typed, status=status)

    def pid(self, node, program):
        """Of one of the trial's programs."""
        return self.lab[node].succeed("pgrep", "-f", "^(perl )?(/var/tmp/)?" + program).strip()

    def in_trial(self, node, script):
        """Runs the script as the trial's daemons see the machine, and with their rights."""
        return self.lab[node].attempt("nsenter", "-t", self.pid(node, "supervisor"), "-U",
                                      "-m", "-i", "-r", "-w", "sh", "-c", script + " 2>&1")[:2]

    def trial_journal(self, node):
        return self.lab[node].succeed("journalctl", "-q", "-o", "cat", "-t", "quorate-trial")

    def drop_ports(self, node, ports):
        self.lab[node].shell("nft 'add table inet t; add chain inet t in { type filter hook input priority 0; };"
                             "add rule inet t in udp dport %s drop'" % ports)

    def wait_report(self, pattern, names="", seconds=120):
        """Returns the exit status of the first report that matches."""
        def matching():
            status, out, _ = self.lab[1].attempt(TRIAL, "report", *names.split())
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
                checks.fail("node%d keeps %s" % (node, sorted(self.inventory(node) - self.stock[node])[:20]))

    def assert_live_cluster_undisturbed(self):
        checks.assertEqual(len(self.first_ring), 2)
        checks.assertEqual(self.live_ring(), self.first_ring)

    def show_logs(self, test):
        for node in self.lab if harness.failed(test) and not self.lab.closed else ():
            print("---- node%d\n%s" % (node,
                                       node.run("journalctl", "-q", "-n", "40", "-u", "quorate-trial", check=False)))
