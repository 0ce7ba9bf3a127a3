"""Missing votes, overrides and the quorum device."""

import time

import changes
import health_lab
from harness import checks
from health_lab import expect_finding, explain, ongoing, systemctl, until
from health_rows.steps import add_device, kill_daemons, start_units, write_alone
from health_rows.table import row
from machines import CONF


@row({1: "no_quorum/missing!"}, healthy=[])
def two_nodes_are_off(lab):
    kill_daemons(lab, 2, 3)


@row({1: "override"}, remedy=False)
def expected_votes_lowered(lab):
    kill_daemons(lab, 2, 3)
    lab.wait_members([1], 20, quorate=False)
    write_alone(lab, 1)
    return lambda: start_units(lab, 2, 3)


@row({1: "votes_raised", 2: "low_redundancy/votes"})
def expected_votes_raised(lab):
    lab[3].pvecm("expected", "5")


@row({2: "votes_raised/node", 1: "votes_raised/node"})
def a_survivor_has_given_itself_a_vote(lab):
    kill_daemons(lab, 2, 3)
    lab.wait_members([1], 20, quorate=False)
    lab[1].succeed("corosync-quorumtool", "-v", "2")
    checks.assertIsNone(expect_finding(lab[1], "votes_raised/node")["remedy"], "a reload would cost quorum")
    start_units(lab, 2, 3)
    lab.wait_members(lab.listed, 30)
    checks.assertEqual(expect_finding(lab[3], "votes_raised/node")["readings"],
                       ["Votes of node1: 2 in force, 1 configured."])


@row({1: "votes_changed/node"})
def a_vote_was_taken_away(lab):
    lab[3].succeed("corosync-quorumtool", "-v", "0")


@row({1: "low_redundancy/fewer", 2: "low_redundancy/fewer"}, remedy=False, count=5)
def one_of_five_is_off(lab):
    kill_daemons(lab, 5)
    return lambda: start_units(lab, 5)


@row({1: "no_quorum_provider!", 2: "no_quorum_provider!"}, count=2, daemons=("totemd",),
     edit="s/provider: .*/two_node: 1/; /config_version/d")
def provider_added_without_a_restart(lab):
    for node in lab.listed:
        node.run("sed", "-i", "s/two_node: 1/&\\n provider: corosync_votequorum/", CONF)
    return lambda: systemctl(lab[2], "restart", "totemd")


@row({2: "qdevice_no_vote", 1: "low_redundancy/device"}, count=2, spare=1)
def qnetd_is_dead(lab):
    add_device(lab)
    systemctl(lab[3], "stop", "corosync-qnetd")


@row({1: "qdevice_no_vote/repeated"}, remedy=False, count=2, spare=1)
def the_device_comes_and_goes(lab):
    def votes():
        return "qdevice_no_vote" not in map(health_lab.kind_of, ongoing(explain(lab[1])))
    add_device(lab)
    for _ in range(3):
        systemctl(lab[3], "stop", "corosync-qnetd")
        until(lab[1], "the loss of the vote", lambda: not votes())
        time.sleep(2)  # the fault itself
        systemctl(lab[3], "start", "corosync-qnetd")
        until(lab[1], "the vote", votes)
        lab.wait_writable(lab.listed)
        time.sleep(2)  # and the time between two


@row({2: "qdevice_down", 1: "qdevice_down"}, count=2, spare=1)
def qdevice_is_stopped(lab):
    add_device(lab)
    systemctl(lab[2], "stop", "corosync-qdevice")


@row({2: "qdevice_down", 1: "qdevice_down/silent"}, count=2, spare=1)
def qdevice_is_frozen(lab):
    add_device(lab)
    lab[2].shell("kill -STOP $(cat /run/corosync-qdevice/corosync-qdevice.pid)")


@row({2: "qdevice_certificates"}, count=2, spare=1)
def the_certificates_are_deleted(lab):
    add_device(lab)
    checks.assertIn("node2 can be rebooted", lab[1].succeed("pvecm", "explain", "-without", "node2"))
    lab[2].shell("rm /etc/corosync/qdevice/net/nssdb/*")
    for node in lab.listed:
        status, said, _ = node.attempt("pvecm", "explain", "-without", "node2")
        checks.assertEqual(status, 2, said)
        checks.assertIn("node2 lacks the certificates", said)


@row({1: "qdevice_paused", 2: "qdevice_paused"}, count=2, spare=1)
def the_device_of_a_pair_is_paused(lab):
    add_device(lab)
    lab[1].shell("sed /model:/d %s >/run/paused.conf; pvecm config apply /run/paused.conf" % CONF)
    for node in lab.listed:
        systemctl(node, "stop", "corosync-qdevice")
    for words in ("status",), ("qdevice", "status"), ("config", "check", CONF):
        checks.assertRegex(lab[2].succeed("pvecm", *words), "is paused, .*'pvecm qdevice repair' resumes it")


@row({3: "qdevice_down/odd", 1: "qdevice_down/odd"}, spare=1)
def a_third_node_was_only_listed(lab):
    """As by Proxmox's web interface. The remedy pauses the device, which is no problem."""
    changes.install_device_programs(lab)
    changes.start_arbiter(lab[4])
    device = r"device {\n model: net\n votes: 1\n net {\n host: 10.99.0.4\n tls: off\n }\n }"
    lab[1].shell(r"sed 's/votequorum/&\n %s/' %s >/run/new.conf; pvecm config apply /run/new.conf" % (device, CONF))
    for node in 1, 2:
        systemctl(lab[node], "start", "corosync-qdevice")


@row({1: "no_quorum/missing!"}, healthy=[], count=2, spare=1)
def a_node_and_the_device_are_dead(lab):
    add_device(lab)
    systemctl(lab[3], "stop", "corosync-qnetd")
    expect_finding(lab[1], "qdevice_no_vote")
    kill_daemons(lab, 2)
