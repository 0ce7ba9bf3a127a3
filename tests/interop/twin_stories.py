"""The stories of the twin test.

With the default token of 3 s, corosync's token times out after 3 s with two nodes, 3.65 s with three, 4.95 s with five
and 6.9 s with eight. It excludes a node after 2.2 times that. Fast exclusion takes 3.3 s at any size.
"""

from twin_judge import JOINED, MEMBER, QUORATE, QUORUM, Allowed
from twin_runner import File, Scene, Story

PACEMAKER, FENCER, SBD, DLM = "crmd", "stonith-ng", "sbd:cluster", "dlm:controld"
ONE, TWO, THREE, FOUR, FIVE, EIGHT = (tuple(range(1, count + 1)) for count in (1, 2, 3, 4, 5, 8))
RELOAD = ("command", 1, "corosync-cfgtool -R")
HEAL = ("net", "heal")
DEVICE = "device {, model: net, votes: 1, net {, host: 10.99.0.3, algorithm: ffsplit, tls: off, }, }"


def fast_exclusion(nodes, seconds):
    """These nodes may drop out once, and are back soon after a fault of so many seconds."""
    return Allowed("fast-exclusion", nodes, {QUORUM: 1, MEMBER: 1, QUORATE: seconds + 7, JOINED: seconds + 7})


def lease_wait(nodes, token=3):
    return Allowed("lease-wait", nodes, {QUORATE: 1.1 * token + 5})


def excluded_node(node, seconds):
    return Allowed("excluded-node", (node,), {QUORUM: 1, QUORATE: seconds + 7})


def wakes_excluded(node, ring, seconds):
    return Scene(("pause", [node], seconds), ring=ring, calm=without(ring, node), excludes=[node],
                 allowed=excluded_node(node, seconds))


def comes_late(node, ring, entry, *steps):
    """corosync has quorum after the steps. totemd may wait for the node, which starts later."""
    return Scene(*steps, ("wait", 8), ("start", node), ring=ring, quorate_within=8,
                 allowed=Allowed(entry, without(ring, node), {QUORATE: 20}))


def each(method, nodes):
    return [(method, node) for node in nodes]


def without(nodes, *absent):
    return tuple(node for node in nodes if node not in absent)


def edit(on, **changes):
    return ("edit", on, changes)


def boot(nodes, **more):
    return Scene(*each("start", nodes), ring=nodes, **more)


def unnoticed(nodes, *steps, **more):
    return Scene(*steps, ring=nodes, calm=nodes, **more)


def stall(nodes, seconds, **more):
    return unnoticed(nodes, ("outage", "blackout", seconds), delays=0.8 * seconds, **more)


def pause(nodes, paused, seconds, **more):
    return unnoticed(nodes, ("pause", paused, seconds), delays=0.8 * seconds, **more)


def flaps(command, down, up, times):
    return ("outage", command, down, times, up)


def dies(node, rest):
    return unnoticed(rest, ("crash", node), excludes=[node])


def stops(node, rest):
    return unnoticed(rest, ("stop", node), excludes=[node])


def joins(node, ring, **more):
    return Scene(("start", node), ring=ring, calm=without(ring, node), **more)


def restarts(node, ring, how="stop", **more):
    return Scene((how, node), ("start", node), ring=ring, calm=without(ring, node), excludes=[node], **more)


def edited(on, ring, **changes):
    """A new file on some nodes, which no daemon is told of."""
    return unnoticed(ring, edit(on, **changes))


def reloads(on, ring, **changes):
    return unnoticed(ring, edit(on, **changes), RELOAD, ("wait", 4), logs="Config reload requested")


STALLS = [
    Story("short_stalls_and_pauses", File("udpu", THREE), boot(THREE),
          stall(THREE, 1.5), pause(THREE, [1], 2), pause(THREE, THREE, 1.5)),
    Story("short_stalls_on_knet", File("knet", THREE), boot(THREE), stall(THREE, 1.8), pause(THREE, [3], 2)),
    Story("stall_and_pause_without_fencing", File("udpu", THREE), boot(THREE),
          stall(THREE, 4.5, allowed=fast_exclusion(THREE, 4.5)), pause(THREE, [3], 5, allowed=fast_exclusion([3], 5))),
    Story("stall_and_pause_under_dlm", File("knet", THREE), boot(THREE),
          stall(THREE, 4), pause(THREE, [2], 4), fencing=DLM),
    Story("stalls_around_the_token_under_sbd", File("udpu", THREE), boot(THREE),
          stall(THREE, 3), stall(THREE, 4), stall(THREE, 6), pause(THREE, [1], 6.5), fencing=SBD),
    Story("stall_of_eight_under_pacemaker", File("knet", EIGHT), boot(EIGHT),
          stall(EIGHT, 6), pause(EIGHT, [4, 5], 9), fencing=PACEMAKER),
    Story("stall_with_fencing_on_one_node", File("udpu", FIVE), boot(FIVE),
          stall(FIVE, 6), pause(FIVE, [2], 6), pause(FIVE, [4], 6), fencing=FENCER, fencing_on=[4]),
    Story("stall_of_two_nodes_under_sbd", File("knet", TWO, quorum="two_node: 1"), boot(TWO),
          stall(TWO, 3.5), pause(TWO, [2], 4), fencing=SBD),
    Story("stall_with_fast_exclusion_off", File("udpu", FOUR, "fast_exclusion: no"), boot(FOUR), stall(FOUR, 6)),
    Story("all_hosts_freeze", File("udpu", THREE), boot(THREE), pause(THREE, THREE, 10), fencing=DLM),
    Story("stall_and_pause_beyond_consensus", File("knet", THREE), boot(THREE),
          Scene(("outage", "blackout", 11), ring=THREE, excludes=THREE),
          wakes_excluded(3, THREE, 11), fencing=PACEMAKER),
    Story("long_pause_with_wait_for_all_and_a_node_off", File("udpu", FIVE, "token: 1000", "wait_for_all: 1"),
          boot(FIVE), stops(5, FOUR), wakes_excluded(4, FOUR, 9), wakes_excluded(1, FOUR, 9), fencing=PACEMAKER),
    Story("long_pause_of_a_needed_node_with_wait_for_all", File("udpu", THREE, quorum="wait_for_all: 1"), boot(THREE),
          stops(3, TWO), Scene(("pause", [2], 11), ring=TWO, excludes=[2], allowed=excluded_node(2, 11))),
    Story("long_pause_of_the_tie_breaker", File("udpu", FOUR, quorum="auto_tie_breaker: 1"), boot(FOUR),
          stops(4, THREE), stops(3, TWO),
          Scene(("pause", [1], 12), ("wait", 8), ("start", 3), ring=THREE, excludes=[1], quorate_within=20,
                allowed=Allowed("tie-breaker", TWO, {QUORUM: 1, QUORATE: 32}))),
    Story("long_pause_under_lowered_expected_votes", File("udpu", FOUR, "token: 1000", votes=(2, 1, 2, 2)),
          Scene(*each("start", TWO), minority=TWO), Scene(("command", 1, "corosync-quorumtool -e 3"), ring=TWO),
          wakes_excluded(2, TWO, 8), fencing=PACEMAKER),
    Story("stall_under_lowered_expected_votes", File("udpu", FIVE), Scene(*each("start", TWO), minority=TWO),
          Scene(("command", 1, "corosync-quorumtool -e 2"), ring=TWO),
          stall(TWO, 4.5, allowed=fast_exclusion(TWO, 4.5))),
    Story("stall_with_wait_for_all_and_a_dead_node", File("udpu", THREE, quorum="wait_for_all: 1"), boot(THREE),
          dies(3, TWO), stall(TWO, 4.5, allowed=fast_exclusion(TWO, 4.5)),
          pause(TWO, [2], 4.5, allowed=fast_exclusion(TWO, 4.5))),
    Story("node_dies_in_a_stall_with_wait_for_all", File("udpu", FIVE, quorum="wait_for_all: 1"), boot(FIVE),
          unnoticed(FOUR, ("net", "blackout"), ("crash", 5), ("wait", 4), HEAL, excludes=[5],
                    allowed=fast_exclusion(FOUR, 6))),
    Story("stall_after_a_restart_and_a_reload", File("udpu", THREE), boot(THREE), restarts(3, THREE), stall(THREE, 5),
          reloads(THREE, THREE, totem="token: 2800"), stall(THREE, 5), fencing=PACEMAKER),
]

NETWORKS = [
    Story("loss_everywhere", File("udpu", FIVE), boot(FIVE),
          unnoticed(FIVE, ("outage", "loss all 5", 12), logs="Retransmit List")),
    Story("lossy_node_on_knet", File("knet", THREE), boot(THREE),
          unnoticed(THREE, ("outage", "loss 3 4", 15), logs="Retransmit List")),
    Story("very_lossy_node_under_dlm", File("udpu", THREE, "token_retransmits_before_loss_const: 40"), boot(THREE),
          unnoticed(THREE, ("outage", "loss 3 50", 20), logs="Retransmit List"), fencing=DLM),
    Story("flapping_link", File("udpu", THREE), boot(THREE),
          unnoticed(THREE, flaps("partition 1,2 3", 1.5, 1, 7), delays=1)),
    Story("flapping_link_under_pacemaker", File("udpu", THREE), boot(THREE),
          unnoticed(THREE, flaps("partition 1,2 3", 4, 2, 4), delays=3), fencing=PACEMAKER),
    Story("flapping_switch", File("udpu", THREE), boot(THREE),
          unnoticed(THREE, flaps("blackout", 1.5, 1, 7), delays=1)),
    Story("stuttering_host_under_sbd", File("knet", THREE), boot(THREE),
          unnoticed(THREE, *[("pause", [3], 1.5), ("wait", 1)] * 7, delays=1), fencing=SBD),
    Story("one_of_two_links_flaps", File("knet", THREE, links=2), boot(THREE), unnoticed(THREE, ("wait", 4)),
          unnoticed(THREE, flaps("network 0 blackout", 4, 4, 2), ("outage", "network 1 blackout", 4),
                    logs="link: 0 is down")),
    Story("interface_goes_down", File("knet", THREE), boot(THREE),
          unnoticed(THREE, ("net", "link 3 down"), ("wait", 3), ("net", "link 3 up"), delays=2), fencing=DLM),
    Story("short_one_way_cut", File("udpu", THREE), boot(THREE),
          unnoticed(THREE, ("outage", "cut 1,2 3", 2), delays=1),
          unnoticed(THREE, ("outage", "cut 3 1,2", 2), delays=1)),
    Story("one_way_cut_under_dlm", File("udpu", FOUR), boot(FOUR),
          unnoticed(FOUR, ("outage", "cut 1,2,3 4", 5), delays=4), unnoticed(FOUR, ("outage", "cut 1 2", 5), delays=4),
          fencing=DLM),
    Story("partition_and_merge", File("knet", FIVE), boot(FIVE),
          unnoticed(THREE, ("net", "partition 1,2,3 4,5"), minority=(4, 5)), unnoticed(FIVE, HEAL)),
]

STARTS = [
    Story("start_while_another_node_is_off", File("udpu", FIVE, "token: 10000"), boot(FIVE), stops(5, FOUR),
          stops(4, THREE), joins(4, FOUR, allowed=lease_wait([4], 10))),
    Story("start_one_of_two_nodes", File("knet", TWO, "token: 10000", "two_node: 1, wait_for_all: 0"),
          boot(ONE), joins(2, TWO)),
    Story("cold_start_with_a_node_off", File("udpu", THREE, "token: 10000"),
          boot(TWO, allowed=lease_wait(TWO, 10)), joins(3, THREE)),
    Story("cold_start_with_a_node_off_under_pacemaker", File("udpu", THREE, "token: 10000"),
          Scene(("start", 1), minority=ONE), joins(2, TWO, allowed=lease_wait(TWO, 10)), fencing=PACEMAKER),
    Story("rolling_restart_with_a_node_off", File("knet", FIVE), boot(FIVE), stops(5, FOUR),
          *(restarts(node, FOUR, allowed=lease_wait([node])) for node in THREE), fencing=PACEMAKER),
    Story("quick_rolling_restart", File("udpu", THREE, "token: 10000"), boot(THREE),
          *(restarts(node, THREE) for node in THREE)),
    Story("node_stops_just_after_another_started", File("udpu", FIVE, "token: 10000"), boot(FIVE), stops(5, FOUR),
          stops(3, (1, 2, 4)), unnoticed((1, 2, 4), ("wait", 12)),
          Scene(("start", 3), ("wait", 3), ("stop", 4), ring=THREE, calm=TWO, allowed=lease_wait([3], 10))),
    Story("crash_loop", File("udpu", THREE), boot(THREE), *[restarts(3, THREE, "crash")] * 4),
    Story("node_is_fenced_and_returns", File("knet", THREE), boot(THREE), dies(1, (2, 3)), joins(1, THREE),
          unnoticed(TWO, ("command", 1, "corosync-cfgtool -k 3"), excludes=[3]), fencing=DLM),
]

CHANGES = [
    Story("reload_with_a_node_off", File("knet", THREE, "config_version: 1"), boot(THREE), stops(3, TWO),
          reloads(THREE, TWO, totem="config_version: 2, token: 10000"), joins(3, THREE),
          reloads(THREE, THREE, totem="config_version: 3, token: 2000")),
    Story("reload_with_a_differing_file", File("knet", THREE, "config_version: 1"), boot(THREE),
          reloads(TWO, THREE, totem="config_version: 2", quorum="wait_for_all: 1"), stall(THREE, 4), fencing=DLM),
    Story("restart_with_a_differing_file", File("knet", THREE, "config_version: 1"), boot(THREE),
          edited(TWO, THREE, totem="config_version: 2", quorum="wait_for_all: 1"),
          restarts(1, THREE), restarts(2, THREE), unnoticed(THREE, ("wait", 5)), fencing=PACEMAKER),
    Story("reload_while_a_node_is_cut_off", File("knet", THREE, "config_version: 1"), boot(THREE),
          unnoticed(TWO, ("net", "partition 1,2 3"), minority=[3]),
          reloads(TWO, TWO, totem="config_version: 2", quorum="wait_for_all: 1"),
          unnoticed(THREE, HEAL, ("wait", 5)), fencing=SBD),
    Story("reload_missed_on_udpu", File("udpu", THREE, "config_version: 1"), boot(THREE),
          unnoticed(TWO, ("net", "partition 1,2 3"), minority=[3]),
          reloads(TWO, TWO, totem="config_version: 2"), unnoticed(THREE, HEAL, ("wait", 5))),
    Story("ansible_rolls_out_a_version", File("udpu", THREE, "config_version: 1"), boot(THREE),
          *(scene for node in THREE
            for scene in (edited([node], THREE, totem="config_version: 2, token: 5000"), restarts(node, THREE)))),
    Story("files_differ_in_one_version", File("knet", THREE, "config_version: 1"), boot(THREE),
          edited([3], THREE, totem="config_version: 1, token: 5000"), restarts(3, THREE), dies(1, (2, 3))),
    Story("pcs_adds_and_removes_a_node", File("knet", THREE), boot(THREE), reloads(FOUR, THREE, nodes=FOUR),
          joins(4, FOUR), stops(4, THREE), reloads(THREE, THREE, nodes=THREE), stops(3, TWO),
          fencing=PACEMAKER, spare_machines=1),
    Story("pcs_grows_and_shrinks_two_nodes", File("knet", TWO, quorum="two_node: 1"), boot(TWO),
          reloads(THREE, TWO, nodes=THREE, quorum=""), joins(3, THREE), stops(3, TWO),
          reloads(TWO, TWO, nodes=TWO, quorum="two_node: 1"), dies(2, ONE), fencing=PACEMAKER, spare_machines=1),
    Story("pcs_removes_a_dead_node", File("udpu", FOUR), boot(FOUR), dies(4, THREE),
          reloads(THREE, THREE, nodes=THREE), dies(3, TWO)),
    Story("pcs_adds_a_link", File("knet", THREE), boot(THREE), reloads(THREE, THREE, links=2),
          unnoticed(THREE, ("outage", "network 0 blackout", 9), logs="link: 0 is down"), networks=2, fencing=PACEMAKER),
    Story("ansible_adds_a_node_by_restarts", File("udpu", FOUR), boot(FOUR), edited(FIVE, FOUR, nodes=FIVE),
          *(restarts(node, FOUR, allowed=lease_wait([node])) for node in FOUR), joins(5, FIVE), spare_machines=1),
    Story("ansible_starts_a_new_node_before_the_reload", File("knet", THREE, "config_version: 1"), boot(THREE),
          unnoticed(THREE, edit(FOUR, nodes=FOUR, totem="config_version: 2"), ("start", 4), minority=[4]),
          unnoticed(FOUR, RELOAD), spare_machines=1),
    Story("ansible_adds_a_node_to_two_by_restarts", File("knet", TWO, "config_version: 1", "two_node: 1"), boot(TWO),
          edited(THREE, TWO, nodes=THREE, totem="config_version: 2", quorum=""),
          restarts(1, TWO, allowed=lease_wait(ONE)),
          Scene(("stop", 2), ("start", 2), ring=TWO, allowed=lease_wait(TWO)), joins(3, THREE),
          fencing=PACEMAKER, spare_machines=1),
    Story("one_node_grows_to_two", File("knet", ONE), boot(ONE),
          Scene(edit(TWO, nodes=TWO, quorum="two_node: 1"), RELOAD, ("start", 2), ring=TWO),
          fencing=PACEMAKER, spare_machines=1),
    Story("two_node_is_switched_on_by_the_survivor", File("udpu", TWO), boot(TWO), Scene(("stop", 2), minority=ONE),
          comes_late(2, TWO, "two-node-reload", edit(TWO, quorum="two_node: 1"), RELOAD)),
    Story("pcs_removes_two_nodes_at_once", File("knet", FOUR, "config_version: 1", "auto_tie_breaker: 1"), boot(FOUR),
          stops(4, THREE), stops(3, TWO), Scene(edit(TWO, nodes=TWO, totem="config_version: 2"), RELOAD, ring=TWO),
          stops(2, ONE), fencing=SBD),
    Story("running_node_is_removed", File("udpu", FOUR, "config_version: 1"), boot(FOUR),
          unnoticed(THREE, edit(THREE, nodes=THREE, totem="config_version: 2"), RELOAD, minority=[4])),
    Story("new_node_list_reaches_one_node_late", File("udpu", FOUR, "config_version: 1"), boot(FOUR),
          reloads(THREE, FOUR, nodes=FIVE, totem="config_version: 2"), fencing=DLM),
]

QUORUM_OPTIONS = [
    Story("two_node", File("udpu", TWO, quorum="two_node: 1"), Scene(("start", 1), minority=ONE), joins(2, TWO),
          unnoticed(ONE, ("net", "partition 1 2"), rival=[2]), unnoticed(TWO, HEAL), dies(1, [2])),
    Story("wait_for_all_is_cancelled", File("udpu", THREE, quorum="wait_for_all: 1"),
          Scene(*each("start", TWO), minority=TWO),
          Scene(("command", 1, "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1"), ring=TWO), joins(3, THREE)),
    Story("auto_tie_breaker", File("knet", FOUR, quorum="auto_tie_breaker: 1"), boot(FOUR),
          unnoticed(TWO, ("net", "partition 1,2 3,4"), minority=(3, 4)), unnoticed(FOUR, HEAL)),
    Story("auto_tie_breaker_with_a_list", File("udpu", FOUR, quorum="auto_tie_breaker: 1, auto_tie_breaker_node: 4 1"),
          boot(FOUR), dies(1, (2, 3, 4)), dies(2, (3, 4)), stall((3, 4), 4.5, allowed=fast_exclusion((3, 4), 4.5))),
    Story("last_man_standing", File("udpu", FOUR, quorum="last_man_standing: 1, last_man_standing_window: 2000"),
          boot(FOUR), dies(4, THREE), unnoticed(THREE, ("wait", 3)), dies(3, TWO),
          stall(TWO, 4.5, allowed=fast_exclusion(TWO, 4.5))),
    Story("last_man_standing_starts_with_a_node_off", File("udpu", FIVE, quorum="last_man_standing: 1"),
          boot(FOUR, allowed=lease_wait(FOUR))),
    Story("allow_downscale", File("udpu", FOUR, quorum="allow_downscale: 1, expected_votes: 2"), boot(FOUR),
          stops(4, THREE), joins(4, FOUR)),
    Story("allow_downscale_starts_with_a_node_off", File("udpu", THREE, quorum="allow_downscale: 1"),
          comes_late(3, THREE, "downscale", *each("start", TWO))),
    Story("expected_votes_tracking", File("udpu", THREE, quorum="expected_votes_tracking: 1"), boot(THREE),
          stops(3, TWO), Scene(("stop", 2), minority=ONE), joins(2, TWO, allowed=lease_wait(TWO))),
    Story("unequal_votes", File("udpu", THREE, votes=(3,)), boot(THREE),
          unnoticed(ONE, ("net", "partition 1 2,3"), minority=(2, 3)), unnoticed(THREE, HEAL),
          reloads(THREE, THREE, votes=()), dies(1, (2, 3))),
    Story("reload_lowers_all_votes", File("udpu", THREE, votes=(3, 3, 3)), boot(THREE),
          Scene(edit(THREE, votes=()), RELOAD, ("wait", 2), ring=THREE), stops(3, TWO)),
    Story("lowered_expected_votes", File("udpu", THREE), boot(THREE), Scene(*each("crash", (2, 3)), minority=ONE),
          Scene(("command", 1, "corosync-quorumtool -e 1"), ring=ONE), pause(ONE, ONE, 5),
          joins(2, TWO, allowed=lease_wait([2]))),
    Story("quorum_device", File("knet", TWO, quorum=DEVICE), boot(TWO),
          unnoticed(TWO, ("service", 3, "usr/bin/corosync-qnetd -f -s off"),
                    *(("service", node, "usr/sbin/corosync-qdevice -f") for node in TWO), ("wait", 8)),
          stall(TWO, 1.5), pause(TWO, [2], 4.5, allowed=fast_exclusion([2], 4.5)), dies(1, [2]), spare_machines=1),
]

STORIES = STALLS + NETWORKS + STARTS + CHANGES + QUORUM_OPTIONS
# What ./check --all runs.
SAMPLE = ["stall_and_pause_under_dlm", "stall_under_lowered_expected_votes", "start_while_another_node_is_off",
          "start_one_of_two_nodes", "reload_with_a_differing_file"]
