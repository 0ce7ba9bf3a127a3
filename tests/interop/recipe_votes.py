"""Recipes that change votes by hand."""

from recipe_lab import QNETD
from recipe_steps import (FOUR, HOST, PAIR, SHARED, THREE, TWO, Layout, Row, boot, boot_late,
                          by_stack, copy, cut, delnode, edit, expected, mend, off, option,
                          pause, reboot, reinstall, reload, replace, restart, scribble, settle,
                          sh, shut_down, step, votes, with_node, without, without_device, without_node, work, writable)


def rescues(name, layout, others, rescue, ways=("later", "together", "first", "port_late"), **marks):
    """All but node 1 are down. It is rescued and works, and the others return in each of these ways."""
    nodes = [each for each in others if each != QNETD]
    returns = {"later": boot(*others),
               "together": [shut_down(1), boot(1, *others)],
               "first": [shut_down(1), boot(*others), writable(*nodes), boot(1)],
               "port_late": [cut([1], others), boot(*others), writable(*nodes), mend()]}
    return [Row("%s_others_%s" % (name, way), layout, [off(*others), rescue, work(1), returns[way]], **marks)
            for way in ways]


RAISE_VOTES = [edit(1, HOST, votes(1, 3)), restart(1)]
TAKE_BACK = [edit(1, HOST, votes(1, 1)), restart(1)]
DELETE_DEVICE = [edit(1, HOST, without_device()), restart(1), expected(1, 1)]
MISTAKEN_VOTES = [cut([1], [2, 3]), work(2, 3), RAISE_VOTES, writable(1)]
UNDER_PMXCFS = Layout(3, files="pmxcfs")
NO_VERSION = (without("config_version"),)


def remove_device(node):
    """On a node without quorum."""
    return by_stack(sh(node, "pvecm qdevice remove -yes"),
                    [sh(node, "systemctl stop corosync-qdevice; rm -r /etc/corosync/qdevice"),
                     edit(node, HOST, without_device()), restart(node), expected(node, 1),
                     edit(node, SHARED, without_device())])


def roll_out(nodes, *changes):
    return [edit(nodes, HOST, *changes), [[restart(node), pause(10)] for node in nodes]]


def restart_in_turn(*nodes):
    return [[sh(node, "systemctl stop corosync-qdevice"), restart(node), pause(10), writable(node)] for node in nodes]


@step
def if_warned(lab, node, remedy):
    """The administrator acts only if `pvecm explain` says that the node's own file was replaced."""
    if "has replaced a file" in lab[node].attempt("sh", "-c", "pvecm explain")[1]:
        remedy(lab)


def boot_first(first, others):
    """`others` are shut down, and boot 10 s after `first` have outdone them in writes."""
    return [shut_down(*others), boot(*first), scribble(first[0]), pause(10), boot(*others)]


def heavy_node_dies(give_votes, take_votes):
    """Node 1 is a majority alone, writes much while the others are off, and dies. They go on without its votes."""
    return [give_votes, shut_down(2, 3), scribble(1), off(1), boot(2, 3), pause(10), expected(2, 2), take_votes,
            work(2, 3)]


BY_HAND = heavy_node_dies([edit(1, SHARED, votes(1, 2)), edit(1, SHARED, votes(1, 3))], edit(2, SHARED, votes(1, 1)))
SLEEP = by_stack(sh(1, "pvecm sleep node3 -yes; pvecm sleep node2 -yes"), edit(1, SHARED, votes(1, 4)))
KEEPER = heavy_node_dies(SLEEP, edit(2, SHARED, votes(1, 1)))
SECOND_VOTE = [edit(1, SHARED, votes(1, 2)), off(1), expected(2, 1), edit(2, SHARED, votes(1, 1), votes(2, 2)),
               work(2)]
VOTE_FOR_DEVICE = edit([1, 2], HOST, without_device(), votes(1, 2))

ROWS = [
    # The only survivor is rescued.
    *rescues("votes_raised", THREE, [2, 3], RAISE_VOTES, heals=True),
    *rescues("pair_votes_raised", PAIR, [2, QNETD], RAISE_VOTES, heals=True),
    *rescues("device_deleted", PAIR, [2, QNETD], DELETE_DEVICE, heals=True),
    *rescues("under_pmxcfs_votes_raised", UNDER_PMXCFS, [2, 3], RAISE_VOTES, ["later", "port_late"],
             needs_pmxcfs=True, heals=True),
    *rescues("expected_one", THREE, [2, 3], expected(1, 1), ["later"], heals=True),
    *rescues("device_removed", PAIR, [2, QNETD], remove_device(1), ["together", "port_late"], heals=True),
    *rescues("absent_votes_set_to_zero", THREE, [2, 3], [edit(1, HOST, votes(2, 0), votes(3, 0)), restart(1)],
             ["later"], differs="write-quorum"),
    Row("raised_votes_taken_back_before_others_return", THREE,
        [off(2, 3), RAISE_VOTES, work(1, watch=False), TAKE_BACK, boot(2, 3)], heals=True),
    Row("raised_votes_of_two_taken_back", TWO, [off(2), RAISE_VOTES, work(1, watch=False), TAKE_BACK, boot(2)],
        heals=True),
    Row("deletion_of_device_taken_back", PAIR,
        [off(2, QNETD), DELETE_DEVICE, work(1), copy(2, 1, HOST), edit(1, HOST, raise_version=2), reboot(1),
         boot(2, QNETD)], heals=True),
    Row("both_nodes_raise_their_votes", TWO,
        [cut([1], [2]), RAISE_VOTES, work(1), edit(2, HOST, votes(2, 3)), restart(2), writable(2)], heals=True),

    # A node that is only cut off is rescued by mistake.
    Row("cut_off_node_raises_votes", THREE, MISTAKEN_VOTES, heals=True),
    Row("cut_off_node_raises_votes_and_writes_more", THREE, [MISTAKEN_VOTES, scribble(1)], heals=True),
    Row("cut_off_node_raises_votes_majority_reboots", THREE, [MISTAKEN_VOTES, reboot(2, 3), work(2, 3)], heals=True),
    Row("cut_off_node_raises_votes_majority_reboots_node_dies", THREE,
        [MISTAKEN_VOTES, reboot(2, 3), work(2, 3), mend(), settle(), off(1)]),
    Row("cut_off_node_raises_votes_and_later_dies", THREE, [MISTAKEN_VOTES, mend(), settle(), off(1)], heals=True),
    Row("votes_of_cut_off_node_taken_back", THREE, [MISTAKEN_VOTES, TAKE_BACK], heals=True),
    Row("under_pmxcfs_cut_off_node_raises_votes", UNDER_PMXCFS, MISTAKEN_VOTES,
        needs_pmxcfs=True, heals=True),
    Row("cut_off_node_deletes_device", PAIR, [cut([1], [2, QNETD]), work(2), DELETE_DEVICE, writable(1)], heals=True),
    Row("cut_off_node_removes_device", PAIR, [cut([2], [1, QNETD]), work(1), remove_device(2), writable(2)],
        heals=True),
    Row("cut_off_node_removes_device_and_later_dies", PAIR,
        [cut([2], [1, QNETD]), work(1), remove_device(2), writable(2), mend(), settle(), off(2)], heals=True),

    # A node has missed the removal of the device, and gets its vote when it returns.
    Row("half_misses_votes_and_removal_of_device", PAIR,
        [off(2), edit(1, SHARED, votes(1, 2)),
         by_stack(sh(1, "pvecm qdevice remove -yes"),
                  [edit(1, SHARED, without_device()), sh(1, "systemctl stop corosync-qdevice"), reload(1)]),
         work(1), cut([2], [1]), boot(2), writable(2)], heals=True, mixed=(2,)),
    Row("half_misses_removal_of_device_and_of_itself_by_hand", PAIR,
        [off(2), remove_device(1), edit(1, HOST, without_node(2)), restart(1), work(1), boot(2), pause(20)],
        mixed=(2,)),

    # Each host's file is edited, and the nodes restart in turn. In the end, node 1 needs its new votes.
    Row("votes_raised_on_each_host", THREE,
        [work(1, 2, 3), edit([1, 2, 3], HOST, votes(1, 3)), restart_in_turn(1, 2, 3), settle(), off(2, 3)], heals=True),
    Row("pair_device_deleted_on_each_host", PAIR,
        [work(1, 2), VOTE_FOR_DEVICE, restart_in_turn(1, 2), settle(), off(2)], heals=True),
    Row("pair_device_deleted_on_each_host_untidily", PAIR,
        [work(1, 2), VOTE_FOR_DEVICE, edit(2, HOST, replace(r"quorum \{\n", r"\g<0>\n"), raise_version=0),
         restart_in_turn(1, 2), settle(), off(2)], heals=True),
    Row("two_hosts_get_different_edits_of_one_version", THREE,
        [work(3), edit(1, HOST, votes(1, 3)), edit(2, HOST, votes(2, 2)), restart_in_turn(1), restart(2), pause(20),
         off(2)], heals=True),
    Row("replaced_votes_are_raised_again", THREE,
        [off(2, 3), RAISE_VOTES, work(1), shut_down(1), boot(2, 3), writable(2, 3), boot(1), settle(),
         if_warned(1, edit(1, SHARED, votes(1, 3), raise_version=2)), off(2, 3)], heals=True),

    # A node joins as by the web interface, which knows nothing of the device. On the peer, node 2 keeps its old file,
    # and disturbs the ring until it is switched off.
    Row("node_joins_half_of_pair", Layout(2, device="ffsplit", spare=1),
        [cut([2], [1, 3]), work(1), edit(1, SHARED, with_node(3)), copy(1, 3), boot(3), mend(), pause(60),
         by_stack([], off(2))], heals=True),
    # A former pair has three nodes, so its device is paused. Node 3 is installed again, and joins in that way.
    Row("third_node_beside_paused_device_is_replaced", Layout(3, device="ffsplit", changes=(without("model"),)),
        [off(3), delnode(1, 3), reinstall(3), edit(1, SHARED, with_node(3)), copy(1, 3), boot(3), writable(3),
         work(2, 3), shut_down(1)], heals=True),

    # Expected votes and reloads.
    Row("expected_votes_written_while_node_is_away", FOUR,
        [off(4), edit(1, SHARED, option("expected_votes: 3")), work(1, 2), off(3)], heals=True),
    Row("reload_of_unchanged_expected_votes", Layout(2, options=("expected_votes: 1",)),
        [work(1), off(2), reload(1)], heals=True),
    Row("votes_edited_without_new_version", THREE,
        [off(3), edit(1, SHARED, votes(1, 2), raise_version=0), work(1), boot(3), settle(), off(2)],
        heals=True, mixed=(1, 3)),
    Row("pair_votes_edited_without_new_version", PAIR,
        [off(2), work(1, watch=False), edit(1, SHARED, votes(1, 2), raise_version=0), boot(2)], heals=True),

    # Clusters without /etc/pve shrink, as under Ansible and pcs.
    Row("third_node_retired_by_restarts", Layout(3, changes=NO_VERSION, files=""),
        [work(1, 2), shut_down(3), roll_out([1, 2], without_node(3), option("two_node: 1"))], heals=True),
    Row("fourth_node_retired_by_restarts", Layout(4, changes=NO_VERSION, files=""),
        [shut_down(4), roll_out([1, 2, 3], without_node(4)), work(1, 2), off(3)], heals=True),
    Row("survivor_swaps_device_for_two_node", Layout(2, device="ffsplit", changes=NO_VERSION, files=""),
        [off(2), work(1), sh(1, "systemctl stop corosync-qdevice"),
         edit(1, HOST, without_device(), option("two_node: 1")), reload(1)], heals=True, mixed=(2,)),
    Row("two_node_shrinks_to_one", Layout(2, options=("two_node: 1",), changes=NO_VERSION, files=""),
        [work(1), shut_down(2), edit(1, HOST, without_node(2), without("two_node")), reload(1)],
        heals=True, mixed=(2,)),

    # A node returns whose votes the others have taken away.
    Row("dead_heavy_node_returns", THREE, [BY_HAND, boot(1)]),
    Row("dead_heavy_node_returns_port_late", THREE, [BY_HAND, boot_late([1], [2, 3])]),
    Row("dead_heavy_node_returns_first", THREE, [BY_HAND, boot_first([1], [2, 3])]),
    Row("dead_heavy_node_of_two_returns_port_late", TWO, [SECOND_VOTE, boot_late([1], [2], seconds=5)]),
    Row("dead_heavy_node_of_two_returns_first", TWO, [SECOND_VOTE, boot_first([1], [2])]),
    Row("dead_keeper_returns", THREE, [KEEPER, boot(1)]),
    Row("dead_keeper_returns_port_late", THREE, [KEEPER, boot_late([1], [2, 3])]),
    Row("dead_keeper_returns_first", THREE, [KEEPER, boot_first([1], [2, 3])]),
    Row("removed_node_of_two_boots_first", TWO,
        [off(2), expected(1, 1), delnode(1, 2), work(1), shut_down(1), boot(2), pause(15), boot(1)]),
    Row("removed_node_boots_before_stale_node", THREE,
        [off(2, 3), expected(1, 1), delnode(1, 3), expected(1, 1), work(1), boot(3), pause(15), boot(2)]),
    Row("removed_node_of_pair_boots_first", PAIR,
        [off(2, QNETD), remove_device(1), delnode(1, 2), work(1), shut_down(1), boot(2, QNETD), writable(2), boot(1)]),
]
