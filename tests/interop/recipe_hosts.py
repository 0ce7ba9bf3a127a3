"""Recipes that edit the hosts' own corosync.conf while the cluster works."""

from recipe_steps import (HOST, THREE, Layout, Row, edit, off, pause, reload, replace, settle, sh, votes, without_node,
                          work)

FIVE = [1, 2, 3, 4, 5]
RESTART_RING = "systemctl restart corosync"
IN_TURN = [[sh(node, RESTART_RING), pause(10)] for node in FIVE]
HAVE_NEW_VOTES = [settle(), sh(FIVE, "corosync-quorumtool -s | grep -E '^Total votes: +6 *$'")]
UNTIDY = [edit(node, HOST, replace(r"quorum \{\n", r"\g<0>%s# host %d\n" % (" " * node, node)), raise_version=0)
          for node in FIVE]

ROWS = [
    # Only one host's file is edited.
    Row("votes_raised_on_one_host", THREE,
        [work(1, 2, 3), edit(1, HOST, votes(1, 2)), reload(1), pause(50), sh(1, RESTART_RING)], heals=True),
    Row("dead_node_deleted_on_one_host", THREE,
        [off(3), work(1, 2), edit(1, HOST, without_node(3)), sh(1, RESTART_RING)], heals=True),

    # Each host's file is edited, and the ring daemons restart in turn.
    Row("votes_raised_on_each_of_five_hosts", Layout(5),
        [work(*FIVE), edit(FIVE, HOST, votes(1, 2)), IN_TURN, HAVE_NEW_VOTES], heals=True),
    Row("votes_raised_on_each_of_five_hosts_untidily", Layout(5),
        [work(*FIVE), edit(FIVE, HOST, votes(1, 2)), UNTIDY, IN_TURN, HAVE_NEW_VOTES], heals=True),
]
