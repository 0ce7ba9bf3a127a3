"""A cluster as under Proxmox VE, whose quorum device was set up once. From then on, ssh to qnetd fails the test.

The device is Debian's corosync-qdevice and corosync-qnetd, with TLS.
"""

import json
import os
import re
from collections.abc import Callable, Sequence

import changes
import harness
import sides_lab
from harness import wait_for
from machines import CONF, KEY, SHARED_CONF, Machines

QDEVICE = "corosync-qdevic"  # the kernel keeps 15 characters of a program's name
CERTIFICATES = "/etc/corosync/qdevice/net/nssdb"
LOAD = os.path.join(os.path.dirname(os.path.abspath(__file__)), "proxmox_load.py")
LONGEST_WAIT = 20  # seconds, of a write
NO_SSH = """add table inet wall; add counter inet wall ssh
    add chain inet wall in { type filter hook input priority 0; }
    add rule inet wall in tcp dport 22 counter name ssh reject with tcp reset"""


def list_as_the_web_interface_does(lab: Machines, machine: int, member: int) -> None:
    """Proxmox's join edits the cluster's file, and gives the machine that file and the key. It ignores the device."""
    old = lab.run(member, "cat", SHARED_CONF)
    text = old.replace("nodelist {\n", "nodelist {\n" + sides_lab.NODE.replace("{0}", str(machine)))
    text = re.sub(r"config_version: \d+", "config_version: %d" % (changes.version_of(old) + 1), text)
    lab.succeed(member, "sh", "-ec", "mkdir -p /etc/pve/nodes/node%d/qemu-server; cat >$0.new; mv $0.new $0" % machine,
                SHARED_CONF, typed=text)
    lab.write(machine, CONF, text)
    lab.shell(machine, "scp -p %s:%s %s" % (lab.address(member), KEY, KEY))


class ThirdVoteTest(sides_lab.SidesTest):
    def begin(self, *options: str, count: int = 2, spare: int = 1) -> None:
        """`count` nodes with these lines in the section quorum. The `spare` machines follow, and then qnetd's."""
        self.install(count, *options, spare=spare + 1)
        self.arbiter = count + spare + 1
        self.form(*self.nodes)
        for node in self.nodes:
            self.lab.pvecm(node, "updatecerts")
        changes.install_device_programs(self.lab)
        changes.start_arbiter(self.lab, self.arbiter)
        for machine in range(count + 1, self.arbiter):
            self.lab.lab("start", str(machine), "quorum%d" % machine, harness.client("quorum_watch"))
        self.lab.pvecm(1, "qdevice", "setup", self.lab.address(self.arbiter))
        self.lab.run(self.arbiter, "nft", NO_SSH)
        self.addCleanup(self.assert_no_ssh_to_qnetd)
        self.assert_device_votes(self.nodes)

    def assert_no_ssh_to_qnetd(self) -> None:
        self.assertIn("packets 0 ", self.lab.run(self.arbiter, "nft", "list counter inet wall ssh"), "ssh to qnetd")

    def allow_ssh_to_qnetd(self) -> None:
        self.assert_no_ssh_to_qnetd()
        self.lab.run(self.arbiter, "nft", "flush chain inet wall in")

    # ---- what the administrator does -----------------------------------------------------------

    def pvecm(self, node: int, *words: str) -> str:
        """Stdout and stderr of a command that must exit with 0. QUORATE_SHOW=1 prints them."""
        began = harness.now()
        status, out, err = self.lab.attempt(node, "pvecm", *words, timeout=300)
        said = "node%d# pvecm %s\n%s%sexit %d after %.1f s" % (node, " ".join(words), out, err, status,
                                                               harness.now() - began)
        if os.environ.get("QUORATE_SHOW"):
            print(said, flush=True)
        self.assertEqual(status, 0, said)
        return out + err

    def add(self, machine: int, member: int, *words: str) -> str:
        """The machine's number becomes its node id."""
        return self.pvecm(machine, "add", self.lab.address(member), "-nodeid", str(machine),
                          *self.lab.links(machine), *words)

    def delnode(self, node: int, member: int, *words: str) -> str:
        return self.pvecm(member, "delnode", "node%d" % node, *words)

    def delnode_leaves_device_paused(self, node: int, member: int, *words: str) -> None:
        self.assertIn("The QDevice stays paused. To resume it, run: pvecm qdevice repair\n",
                      self.delnode(node, member, *words))

    def lose(self, node: int, rest: Sequence[int]) -> None:
        """The node's power fails, and the rest go on writing."""
        self.power_off(node)
        self.lab.wait_members(rest, 90)
        self.write(rest[0], "without%d" % node)

    # ---- what the machines show ----------------------------------------------------------------

    def votes(self, node: int) -> tuple[int, ...]:
        """Those expected, those present and those needed, as Debian's corosync-quorumtool prints them."""
        text = self.lab.tool(node, "corosync-quorumtool", "-s")
        return tuple(map(int, re.findall(r"(?m)^(?:Expected votes|Total votes|Quorum): +(\d+)", text)))

    def wait_votes(self, nodes: Sequence[int], expected: int, present: int) -> None:
        wanted = (expected, present, expected // 2 + 1)
        for node in nodes:
            try:
                wait_for("the votes %s on node%d" % (wanted, node), lambda: self.votes(node) == wanted, 60)
            except AssertionError as error:
                self.fail("%s\n%s" % (error, self.lab.tool(node, "corosync-quorumtool", "-s")))

    def clients_of_qnetd(self) -> list[int]:
        text = self.lab.succeed(self.arbiter, "corosync-qnetd-tool", "-l")
        return sorted(map(int, re.findall(r"Node ID (\d+):", text)))

    def wait_clients_of_qnetd(self, nodes: Sequence[int]) -> None:
        wait_for("only %s at qnetd" % (nodes,), lambda: self.clients_of_qnetd() == sorted(nodes), 60)

    def explained(self, node: int) -> str:
        """On one line."""
        return " ".join(self.lab.attempt(node, "pvecm", "explain", "-last", "0")[1].split())

    def problems(self, node: int) -> list[str]:
        """The causes of those that last."""
        said = json.loads(self.lab.attempt(node, "pvecm", "explain", "-json", "-last", "0")[1])
        return [each["cause"] for each in said["problems"] + said["warnings"] if not each["past"]]

    def assert_device_votes(self, nodes: Sequence[int]) -> None:
        """The cluster has just `nodes`, and each has the device's vote."""
        self.assert_one_cluster(nodes)
        self.wait_votes(nodes, len(nodes) + 1, len(nodes) + 1)
        self.wait_clients_of_qnetd(nodes)
        self.assertRegex(self.lab.run(nodes[0], "cat", SHARED_CONF), r"(?s)algorithm: ffsplit.*tls: on")

    def assert_device_is_paused(self, nodes: Sequence[int]) -> None:
        """The cluster has just `nodes`. Each keeps the device's settings and certificates, and runs no daemon."""
        self.assert_one_cluster(nodes)
        self.wait_votes(nodes, len(nodes), len(nodes))
        for node in nodes:
            text = self.lab.run(node, "cat", CONF)
            self.assertNotIn("model:", text)
            self.assertIn("host: " + self.lab.address(self.arbiter), text)
            self.lab.shell(node, "test -s %s/cert9.db" % CERTIFICATES)
            self.assertFalse(self.lab.runs(node, QDEVICE), "corosync-qdevice on node%d" % node)
        self.wait_clients_of_qnetd([])

    def run_ha(self, node: int) -> Callable[..., None]:
        """Starts the writes of Proxmox's HA, and five more a second.

        Returns a check that the node has kept quorum since, and that no write has failed or waited too long."""
        name, told = "ha%d" % node, self.events(node)
        self.lab.lab("start", str(node), name, "python3", "-B", LOAD, "agent", "manager", "counter")

        def times() -> list[float]:
            return [float(time) for time in re.findall(r"(?m)^(\S+) counter \d+$", self.lab.log_of(name))]

        def check(longest_wait: int = LONGEST_WAIT, keeps_quorum: bool = True) -> None:
            count = len(times())
            wait_for("another write on node%d" % node, lambda: len(times()) > count, longest_wait)
            seen = times()
            longest = max(later - earlier for earlier, later in zip(seen, seen[1:]))
            harness.record("third_vote", self.id().split(".test_")[1], "longest wait %.1f s" % longest)
            self.assertLessEqual(longest, longest_wait)
            if keeps_quorum:
                self.assertNotRegex(self.events(node).removeprefix(told), "quorate no|gone")
                self.assertEqual(re.findall(r"(?m)^\S+ (?:agent|counter) (?:E\w+|failed)$", self.lab.log_of(name)), [])
        wait_for("a write on node%d" % node, times, 60)
        return check
