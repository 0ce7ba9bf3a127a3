"""Missing votes, overrides and the quorum device."""

import time

import changes
import health_lab
from health_lab import ongoing
from health_rows.steps import add_device, boot, power_off, write_alone
from health_rows.table import row
from machines import CONF


@row({1: "no_quorum/missing!"}, healthy=[])
def two_nodes_are_off(t):
    power_off(t, 2, 3)


@row({1: "override"}, remedy=False)
def expected_votes_lowered(t):
    power_off(t, 2, 3)
    t.lab.wait_members([1], 20, quorate=False)
    write_alone(t, 1)
    return lambda: boot(t, 2, 3)


@row({1: "votes_raised", 2: "low_redundancy/votes"})
def expected_votes_raised(t):
    t.lab.pvecm(3, "expected", "5")


@row({2: "votes_raised/node", 1: "votes_raised/node"})
def a_survivor_has_given_itself_a_vote(t):
    power_off(t, 2, 3)
    t.lab.wait_members([1], 20, quorate=False)
    t.lab.succeed(1, "corosync-quorumtool", "-v", "2")
    t.assertIsNone(t.expect(1, "votes_raised/node")["remedy"], "a reload would cost quorum")
    boot(t, 2, 3)
    t.lab.wait_members(t.nodes, 30)
    t.assertEqual(t.expect(3, "votes_raised/node")["readings"], ["Votes of node1: 2 in force, 1 configured."])


@row({1: "votes_changed/node"})
def a_vote_was_taken_away(t):
    t.lab.succeed(3, "corosync-quorumtool", "-v", "0")


@row({1: "low_redundancy/fewer", 2: "low_redundancy/fewer"}, remedy=False, count=5)
def one_of_five_is_off(t):
    power_off(t, 5)
    return lambda: boot(t, 5)


@row({1: "no_quorum_provider!", 2: "no_quorum_provider!"}, count=2, daemons=("totemd",),
     edit="s/provider: .*/two_node: 1/; /config_version/d")
def provider_added_without_a_restart(t):
    for node in t.nodes:
        t.lab.run(node, "sed", "-i", "s/two_node: 1/&\\n provider: corosync_votequorum/", CONF)
    return lambda: t.systemctl(2, "restart", "totemd")


@row({2: "qdevice_no_vote", 1: "low_redundancy/device"}, count=2, spare=1)
def qnetd_is_dead(t):
    add_device(t)
    t.systemctl(3, "stop", "corosync-qnetd")


@row({1: "qdevice_no_vote/repeated"}, remedy=False, count=2, spare=1)
def the_device_comes_and_goes(t):
    def votes():
        return "qdevice_no_vote" not in map(health_lab.kind_of, ongoing(t.explain(1)))
    add_device(t)
    for _ in range(3):
        t.systemctl(3, "stop", "corosync-qnetd")
        t.until("the loss of the vote", 1, lambda: not votes())
        time.sleep(2)  # the fault itself
        t.systemctl(3, "start", "corosync-qnetd")
        t.until("the vote", 1, votes)
        t.lab.wait_writable(t.nodes)
        time.sleep(2)  # and the time between two


@row({2: "qdevice_down", 1: "qdevice_down"}, count=2, spare=1)
def qdevice_is_stopped(t):
    add_device(t)
    t.systemctl(2, "stop", "corosync-qdevice")


@row({2: "qdevice_down", 1: "qdevice_down/silent"}, count=2, spare=1)
def qdevice_is_frozen(t):
    add_device(t)
    t.lab.shell(2, "kill -STOP $(cat /run/corosync-qdevice/corosync-qdevice.pid)")


@row({2: "qdevice_certificates"}, count=2, spare=1)
def the_certificates_are_deleted(t):
    add_device(t)
    t.assertIn("node2 can be rebooted", t.lab.pvecm(1, "explain", "-without", "node2"))
    t.lab.shell(2, "rm /etc/corosync/qdevice/net/nssdb/*")
    for node in t.nodes:
        status, said, _ = t.lab.attempt(node, "pvecm", "explain", "-without", "node2")
        t.assertEqual(status, 2, said)
        t.assertIn("node2 lacks the certificates", said)


@row({1: "qdevice_paused", 2: "qdevice_paused"}, count=2, spare=1)
def the_device_of_a_pair_is_paused(t):
    add_device(t)
    t.lab.shell(1, "sed /model:/d %s >/run/paused.conf; pvecm config apply /run/paused.conf" % CONF)
    for node in t.nodes:
        t.systemctl(node, "stop", "corosync-qdevice")
    for words in ("status",), ("qdevice", "status"), ("config", "check", CONF):
        t.assertRegex(t.lab.pvecm(2, *words), "is paused, .*'pvecm qdevice repair' resumes it")


@row({3: "qdevice_down/odd", 1: "qdevice_down/odd"}, spare=1)
def a_third_node_was_only_listed(t):
    """As by Proxmox's web interface. The remedy pauses the device, which is no problem."""
    changes.install_device_programs(t.lab)
    changes.start_arbiter(t.lab, 4)
    device = r"device {\n model: net\n votes: 1\n net {\n host: 10.99.0.4\n tls: off\n }\n }"
    t.lab.shell(1, r"sed 's/votequorum/&\n %s/' %s >/run/new.conf; pvecm config apply /run/new.conf" % (device, CONF))
    for node in 1, 2:
        t.systemctl(node, "start", "corosync-qdevice")


@row({1: "no_quorum/missing!"}, healthy=[], count=2, spare=1)
def a_node_and_the_device_are_dead(t):
    add_device(t)
    t.systemctl(3, "stop", "corosync-qnetd")
    t.expect(1, "qdevice_no_vote")
    power_off(t, 2)
