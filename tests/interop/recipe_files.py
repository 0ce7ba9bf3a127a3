"""Recipes that work on /etc/pve and its database by hand."""

from recipe_lab import QNETD
from recipe_steps import (DATABASE, HOST, KEY, PAIR, SHARED, THREE, TWO, Row, boot, copy, cut, edit,
                          expected, local_mode, mend, off, pause, reboot, reinstall, replace, restart, scribble, sh,
                          shut_down, without_device, without_node, work, writable)

DELETE_GUESTS = sh(1, "rm /etc/pve/nodes/*/qemu-server/*.conf")
CERTIFICATES = "/etc/corosync/qdevice"


def empty(*nodes):
    return sh(nodes, "rm %s*" % DATABASE)


def separate(node):
    """As in Proxmox's manual, which then deletes the other nodes' folders."""
    return [local_mode(node), sh(node, "rm %s; rm -r /etc/corosync/*; systemctl restart pve-cluster" % SHARED),
            sh(node, "cd /etc/pve/nodes; rm -r $(ls | grep -vx node%d)" % node)]


def cluster_of_its_own(node, source, *changes, raise_version=0):
    """The node is reinstalled, and founds a cluster with the old name and key."""
    return [reinstall(node), copy(source, node), edit(node, HOST, *changes, raise_version=raise_version), boot(node),
            writable(node), sh(node, "test -e {1} || cp {0} {1}".format(HOST, SHARED))]


def former_disk(node, others, raise_version):
    """The node has the files of another cluster with a higher tree version, and gets this one's corosync.conf."""
    return [off(node), cut([node], others), work(*others),
            cluster_of_its_own(node, 1, *map(without_node, others), raise_version=raise_version),
            sh(node, "cd /etc/pve; mkdir -p nodes/old/qemu-server; echo name: old >nodes/old/qemu-server/900.conf"),
            scribble(node), shut_down(node), copy(1, node), mend(), boot(node)]


def only_locks(nodes, more=()):
    """HA is off. Node 1 takes locks, while the last node deletes its folder in local mode."""
    return [work(1, watch=False), sh(nodes, "systemctl stop pve-ha-lrm"), local_mode(nodes[-1]), pause(10),
            sh(1, "mkdir -p /etc/pve/priv/lock; cd /etc/pve/priv/lock; for i in $(seq 20); do mkdir $i; done"),
            sh(nodes[-1], "rm -r /etc/pve/nodes/node1"), list(more), restart(nodes[-1]), pause(20)]


NEW_VERSION = edit(1, SHARED, raise_version=3)
RECREATED = [NEW_VERSION, off(2), work(1), cut([2], [1, QNETD]),
             cluster_of_its_own(2, 1, without_node(1), without_device(), raise_version=-3)]
COPY_AND_BOOT = [shut_down(2), copy(1, 2, (HOST, KEY, CERTIFICATES)), mend(), boot(2)]

ROWS = [
    # Databases are deleted or restored.
    Row("two_databases_deleted_for_the_third", THREE,
        [work(3), shut_down(3), writable(1), DELETE_GUESTS, shut_down(1, 2), empty(1, 2), boot(3), boot(1, 2)],
        heals=True, mixed=(1, 3)),
    Row("database_restored_on_one_and_deleted_on_others", THREE,
        [work(1), shut_down(1), sh(1, "mkdir /var/lib/saved; cp %s* /var/lib/saved" % DATABASE), boot(1), writable(1),
         DELETE_GUESTS, shut_down(1, 2, 3), empty(1, 2, 3), sh(1, "cp /var/lib/saved/* /var/lib/pve-cluster"),
         boot(1), boot(2, 3)], heals=True),
    Row("one_database_deleted_beside_majority", THREE, [work(1, 2), shut_down(3), empty(3), boot(3)],
        heals=True, mixed=(1, 3)),

    # Local mode.
    Row("survivor_works_in_local_mode", THREE,
        [off(2, 3), local_mode(1), work(1), reboot(1), boot(2, 3)], heals=True),
    Row("pair_survivor_works_in_local_mode", PAIR,
        [off(2, QNETD), local_mode(1), work(1), reboot(1), boot(2, QNETD)], heals=True),
    Row("local_mode_with_lower_config_version", THREE,
        [off(3), NEW_VERSION, work(1), shut_down(1, 2), boot(3), local_mode(3), scribble(3), reboot(3), boot(1, 2)],
        heals=True, mixed=(1, 3)),
    Row("local_mode_lingers_beside_working_half", PAIR, [local_mode(2), work(1), scribble(2), reboot(2)], heals=True),
    Row("local_mode_lingers_beside_restarted_majority", THREE,
        [local_mode(3), work(1), scribble(3), shut_down(1, 2, 3), boot(1, 2, 3)], heals=True, mixed=(1, 3)),
    Row("local_mode_beside_majority_with_only_locks", THREE, only_locks([1, 2, 3]), heals=True, mixed=(1, 2, 3)),
    Row("local_mode_writes_more_than_majority_with_only_locks", THREE, only_locks([1, 2, 3], [scribble(3)]),
        heals=True, mixed=(1, 3)),
    Row("local_mode_beside_half_with_only_locks", PAIR, only_locks([1, 2]), heals=True),
    Row("survivor_leaves_local_mode_after_idle_nodes_boot", THREE,
        [sh([2, 3], "systemctl disable pve-ha-lrm"), off(2, 3), local_mode(1), work(1, watch=False), boot(2, 3),
         pause(15), restart(1), pause(20)], heals=True),
    Row("separated_node_gets_file_and_key", THREE,
        [work(1, 2), separate(3), scribble(3), copy(1, 3), restart(3)], heals=True, mixed=(1, 3)),
    Row("separated_node_of_two_gets_file_and_key", TWO,
        [work(1, watch=False), separate(2), scribble(2), copy(1, 2), restart(2)], heals=True),
    Row("separated_node_of_two_gets_both_files", TWO,
        [work(1, watch=False), separate(2), copy(1, 2), sh(2, "cp %s %s" % (HOST, SHARED)), restart(2)], heals=True),

    # corosync.conf is renamed or deleted.
    Row("cluster_renamed_in_shared_file", THREE,
        [work(1), edit(1, SHARED, replace("cluster_name: lab", "cluster_name: new")), reboot(1, 2, 3)],
        heals=True),
    Row("survivor_deletes_both_config_files", THREE,
        [off(2, 3), expected(1, 1), work(1), sh(1, "rm %s %s" % (SHARED, HOST)), reboot(1)],
        heals=True, mixed=()),

    # A host's file gets a typo, and keeps its version. In the end, the cluster needs that node's vote.
    *(Row("mistyped_%s_in_host_file" % name, THREE,
          [work(2), edit(1, HOST, typo, raise_version=0), reboot(1), writable(1), off(3)], heals=True, mixed=(2,))
      for name, typo in (("value", replace("secauth: on", "secauth: onn")),
                         ("address", replace(r"10\.99\.0\.1\n", "10.99.0..1\n")))),

    # Nodes are reinstalled.
    Row("stock_machine_replaces_first_of_pair", PAIR,
        [off(1), work(2), reinstall(1, stock=True), copy(2, 1), boot(1)],
        needs_pmxcfs=True, mixed=()),
    Row("stock_machine_replaces_first_of_two", TWO,
        [work(2, watch=False), off(1), reinstall(1, stock=True), copy(2, 1), boot(1)],
        needs_pmxcfs=True, differs="write-quorum", mixed=()),
    Row("recreated_cluster_gets_file_and_key", PAIR, [RECREATED, COPY_AND_BOOT], heals=True),
    Row("two_reinstalled_nodes_boot_first", THREE,
        [work(1), off(1, 2, 3), reinstall(2), reinstall(3), boot(2, 3), writable(2, 3), copy(1, [2, 3]),
         sh([2, 3], "cp %s %s" % (HOST, SHARED)), reboot(2, 3), pause(25), boot(1)], heals=True),
    Row("former_disk_with_higher_versions_meets_majority", THREE, former_disk(3, [1, 2], 5), mixed=(1, 3)),
    Row("former_disk_with_lower_config_version_meets_majority", THREE, [NEW_VERSION, former_disk(3, [1, 2], -3)],
        heals=True, mixed=(1, 3)),
    Row("former_disk_with_lower_config_version_meets_half", PAIR, [RECREATED, scribble(2), COPY_AND_BOOT],
        differs="two-histories"),
    Row("former_disk_without_guests_meets_half", PAIR,
        [off(2), work(1), cut([2], [1, QNETD]), cluster_of_its_own(2, 1, without_node(1), without_device()),
         scribble(2), COPY_AND_BOOT]),
]
