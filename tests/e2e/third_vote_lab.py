"""A cluster as under Proxmox VE, whose quorum device was set up once. From then on, ssh to qnetd fails the test.

The device is Debian's corosync-qdevice and corosync-qnetd, with TLS.
"""

import json
import re
import textwrap
from collections.abc import Callable, Sequence

import changes
import harness
from changes import assert_one_cluster
from corosync_conf import PROXMOX
from harness import checks, wait_for
from lab import Cluster, ClusterTest
from machines import CONF, KEY, SHARED_CONF
from node import Node
from proxmox_lab import LOAD
from sides_lab import form_cluster, kill_services, proxmox_machines, quorum_events, write_until_done

QDEVICE = "corosync-qdevic"  # the kernel keeps 15 characters of a program's name
CERTIFICATES = "/etc/corosync/qdevice/net/nssdb"
LONGEST_WAIT = 20  # seconds, of a write
NO_SSH = """add table inet wall; add counter inet wall ssh
    add chain inet wall in { type filter hook input priority 0; }
    add rule inet wall in tcp dport 22 counter name ssh reject with tcp reset"""


def list_as_the_web_interface_does(lab: Cluster, machine: int, member: int) -> None:
    """Proxmox's join edits the cluster's file, and gives the machine that file and the key. It ignores the device."""
    old = lab[member].read(SHARED_CONF)
    text = old.replace("nodelist {\n", "nodelist {\n" + textwrap.indent(PROXMOX.node(machine), "  "))
    text = re.sub(r"config_version: \d+", "config_version: %d" % (changes.version_of(old) + 1), text)
    lab[member].succeed("sh", "-ec", "mkdir -p /etc/pve/nodes/node%d/qemu-server; cat >$0.new; mv $0.new $0" % machine,
                        SHARED_CONF, typed=text)
    lab[machine].write(CONF, text)
    lab[machine].shell("scp -p %s:%s %s" % (lab[member].address(), KEY, KEY))


def cluster_with_device(test: ClusterTest, *options: str, count: int = 2, spare: int = 1) -> Cluster:
    """`count` nodes with these lines in the section quorum. The `spare` machines follow, and then qnetd's."""
    lab = proxmox_machines(test, count, *options, spare=spare + 1)
    lab.arbiter = count + spare + 1
    form_cluster(lab, *lab.listed)
    for node in lab.listed:
        node.pvecm("updatecerts")
    changes.install_device_programs(lab)
    changes.start_arbiter(lab[lab.arbiter])
    for machine in range(count + 1, lab.arbiter):
        lab[machine].spawn("quorum", harness.client("quorum_watch"))
    lab[1].pvecm("qdevice", "setup", lab[lab.arbiter].address())
    lab[lab.arbiter].run("nft", NO_SSH)
    test.addCleanup(assert_no_ssh_to_qnetd, lab)
    assert_device_votes(lab, lab.listed)
    return lab


def assert_no_ssh_to_qnetd(lab: Cluster) -> None:
    checks.assertIn("packets 0 ", lab[lab.arbiter].run("nft", "list counter inet wall ssh"), "ssh to qnetd")


def allow_ssh_to_qnetd(lab: Cluster) -> None:
    assert_no_ssh_to_qnetd(lab)
    lab[lab.arbiter].run("nft", "flush chain inet wall in")


def add_node(machine: Node, member: int, *words: str) -> str:
    """The machine's number becomes its node id."""
    return machine.pvecm("add", machine.lab[member].address(), "-nodeid", str(machine), *machine.links(),
                         *words, timeout=300)


def delnode(node: Node, member: int, *words: str) -> str:
    return node.lab[member].pvecm("delnode", "node%d" % node, *words, timeout=300)


def delnode_leaves_device_paused(node: Node, member: int, *words: str) -> None:
    checks.assertIn("The QDevice stays paused. To resume it, run: pvecm qdevice repair\n",
                    delnode(node, member, *words))


def lose_node(node: Node, rest: Sequence[int], end: Callable[..., None] = kill_services) -> None:
    """The node's daemons die, and the rest go on writing."""
    end(node.lab, node)
    node.lab.wait_members(rest, 90)
    write_until_done(node.lab[rest[0]], "without%d" % node)


# ---- what the machines show ----------------------------------------------------------------

def vote_counts(node: Node) -> tuple[int, ...]:
    """Those expected, those present and those needed, as Debian's corosync-quorumtool prints them."""
    text = node.tool("corosync-quorumtool", "-s")
    return tuple(map(int, re.findall(r"(?m)^(?:Expected votes|Total votes|Quorum): +(\d+)", text)))


def wait_votes(lab: Cluster, nodes: Sequence[int], expected: int, present: int) -> None:
    wanted = (expected, present, expected // 2 + 1)
    for node in nodes:
        try:
            wait_for("the votes %s on node%d" % (wanted, node), lambda: vote_counts(lab[node]) == wanted, 60)
        except AssertionError as error:
            checks.fail("%s\n%s" % (error, lab[node].tool("corosync-quorumtool", "-s")))


def clients_of_qnetd(lab: Cluster) -> list[int]:
    text = lab[lab.arbiter].succeed("corosync-qnetd-tool", "-l")
    return sorted(map(int, re.findall(r"Node ID (\d+):", text)))


def wait_clients_of_qnetd(lab: Cluster, nodes: Sequence[int]) -> None:
    wait_for("only %s at qnetd" % (nodes,), lambda: clients_of_qnetd(lab) == sorted(nodes), 60)


def explained(node: Node) -> str:
    """On one line."""
    return " ".join(node.attempt("pvecm", "explain", "-last", "0")[1].split())


def lasting_causes(node: Node) -> list[str]:
    """The causes of those that last."""
    said = json.loads(node.attempt("pvecm", "explain", "-json", "-last", "0")[1])
    return [each["cause"] for each in said["problems"] + said["warnings"] if not each["past"]]


def assert_device_votes(lab: Cluster, nodes: Sequence[int]) -> None:
    """The cluster has just `nodes`, and each has the device's vote."""
    assert_one_cluster(lab, nodes)
    wait_votes(lab, nodes, len(nodes) + 1, len(nodes) + 1)
    wait_clients_of_qnetd(lab, nodes)
    checks.assertRegex(lab[nodes[0]].read(SHARED_CONF), r"(?s)algorithm: ffsplit.*tls: on")


def assert_device_is_paused(lab: Cluster, nodes: Sequence[int]) -> None:
    """The cluster has just `nodes`. Each keeps the device's settings and certificates, and runs no daemon."""
    assert_one_cluster(lab, nodes)
    wait_votes(lab, nodes, len(nodes), len(nodes))
    for node in nodes:
        text = lab[node].read(CONF)
        checks.assertNotIn("model:", text)
        checks.assertIn("host: " + lab[lab.arbiter].address(), text)
        lab[node].shell("test -s %s/cert9.db" % CERTIFICATES)
        checks.assertFalse(lab[node].runs(QDEVICE), "corosync-qdevice on node%d" % node)
    wait_clients_of_qnetd(lab, [])


def watch_ha(node: Node) -> Callable[..., None]:
    """Starts the writes of Proxmox's HA, and five more a second.

    Returns a check that the node has kept quorum since, and that no write has failed or waited too long."""
    told = quorum_events(node)
    node.spawn("ha", "python3", "-B", LOAD, "agent", "manager", "counter")

    def times() -> list[float]:
        return [float(time) for time in re.findall(r"(?m)^(\S+) counter \d+$", node.log_of("ha"))]

    def check(longest_wait: int = LONGEST_WAIT, keeps_quorum: bool = True) -> None:
        count = len(times())
        wait_for("another write on node%d" % node, lambda: len(times()) > count, longest_wait)
        seen = times()
        longest = max(later - earlier for earlier, later in zip(seen, seen[1:]))
        harness.record("third_vote", node.lab.case, "longest wait %.1f s" % longest)
        checks.assertLessEqual(longest, longest_wait)
        if keeps_quorum:
            checks.assertNotRegex(quorum_events(node).removeprefix(told), "quorate no|gone")
            checks.assertEqual(re.findall(r"(?m)^\S+ (?:agent|counter) (?:E\w+|failed)$", node.log_of("ha")), [])
    wait_for("a write on node%d" % node, times, 60)
    return check
