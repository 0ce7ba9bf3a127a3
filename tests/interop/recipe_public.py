"""Recipes from public manuals and threads on Proxmox VE, pcs and Ansible, chosen without regard to Quorate's rules.

The comment above a row names its source. The outage around the recipe is the row's own."""

from recipe_lab import QNETD
from recipe_steps import (DATABASE, HOST, KEY, PAIR, SHARED, THREE, TWO, Layout, Row, boot,
                          by_stack, copy, cut, delnode, edit, expected, local_mode, off, option,
                          pause, reboot, reinstall, reload, replace, restart, sh, shut_down,
                          step, with_node, without, without_device, without_node, work, writable)

ALL = 1, 2, 3
ONE_LINK = Layout(3, changes=(without("ring1_addr"), replace(r" *interface \{\s*linknumber: 1\s*\}\n", "")))
# pcs writes no config_version, and its clusters have no /etc/pve.
PCS_THREE = Layout(3, changes=(without("config_version"),), files="")
PCS_TWO = Layout(2, options=("two_node: 1",), changes=PCS_THREE.changes, files="")

NEW_SUBNET = replace(r"10\.99\.0\.", "10.98.0.")
ADD_NEW_ADDRESS = "ip addr add 10.98.0.${HOSTNAME#node}/24 dev eth0"
DELETE_OLD_ADDRESS = "ip addr del 10.99.0.${HOSTNAME#node}/24 dev eth0"
NEW_KEY = "head -c 256 /dev/urandom >" + KEY


def totem(lines):
    return replace(r"totem \{\n", r"\g<0>  %s\n" % lines)


def restart_in_turn(*nodes):
    return [[sh(node, "systemctl restart corosync"), pause(5)] for node in nodes]


def join(node):
    """The peer gets the steps of `pvecm add` by hand."""
    return by_stack(sh(node, "pvecm add node1 -use_ssh -link0 10.99.0.{0} -link1 10.99.1.{0}".format(node)),
                    [edit(1, SHARED, with_node(node)), sh(node, "systemctl stop pve-cluster; rm %s*" % DATABASE),
                     copy(1, node), restart(node)])


@step
def black_out(lab, network):
    lab.lab("network", str(network), "blackout")


@step
def move_guests(lab, source, target):
    for path in [path for path, text in lab.guests.items() if text and "/node%d/" % source in path]:
        moved = path.replace("/node%d/" % source, "/node%d/" % target)
        lab[target].succeed("mv", path, moved)
        lab.guests[moved], lab.guests[path] = lab.guests[path], None


ROWS = [
    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, "Separate After Cluster Creation"
    Row("ring_moved_to_new_subnet", ONE_LINK,
        [work(*ALL), sh(ALL, ADD_NEW_ADDRESS), edit(1, SHARED, NEW_SUBNET), restart_in_turn(*ALL), writable(*ALL),
         sh(ALL, DELETE_OLD_ADDRESS)], heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, "Adding Redundant Links To An Existing Cluster"
    Row("second_link_added_and_first_unplugged", ONE_LINK,
        [work(*ALL), edit(1, SHARED, replace(r"ring0_addr: 10\.99\.0\.(\d)\n", r"\g<0>    ring1_addr: 10.99.1.\1\n"),
                          totem("interface {\n    linknumber: 1\n  }")),
         sh(3, "ip link set eth0 down"), pause(10)], heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, "Write Configuration When Not Quorate"
    # The ring was moved to a network that carries nothing. The backup comes back as it is, with its old config_version.
    Row("bad_edit_reverted_from_backup", ONE_LINK,
        [black_out(1), sh(1, "cp {0} {0}.bak".format(SHARED)), edit(1, SHARED, replace(r"10\.99\.0\.", "10.99.1.")),
         restart_in_turn(*ALL), expected(1, 1), work(1, watch=False), sh(1, "cp {0}.bak {0}".format(SHARED)),
         sh(ALL, "cp %s.bak %s" % (SHARED, HOST)), restart_in_turn(*ALL)], heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, the end of "Write Configuration When Not Quorate"
    # The machines have moved to another subnet, so no address in the file exists any more.
    Row("addresses_corrected_in_each_host_file", ONE_LINK,
        [work(*ALL), shut_down(*ALL), sh(ALL, ADD_NEW_ADDRESS), sh(ALL, DELETE_OLD_ADDRESS), boot(*ALL),
         edit(ALL, HOST, NEW_SUBNET), restart_in_turn(*ALL), work(*ALL), sh(1, "cp %s %s" % (HOST, SHARED))],
        heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, "Separate a Node Without Reinstalling"
    # Node 2 is meant to write by itself, so it is off when the sides are counted.
    Row("node_of_two_separated_for_good", TWO,
        [local_mode(2), sh(2, "rm -r %s /etc/corosync/*; systemctl restart pve-cluster" % SHARED), expected(1, 1),
         delnode(1, 2), sh(2, "rm -rf /var/lib/corosync/*; echo alone >/etc/pve/notes"), work(1), reboot(1),
         shut_down(2)], heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, "Remove a Cluster Node"
    # The last step leaves a quorum only if the new node votes.
    Row("dead_node_removed_reinstalled_and_joined", THREE,
        [off(3), work(1, 2), move_guests(3, 1), delnode(1, 3), sh(1, "rm -r /etc/pve/nodes/node3"), reinstall(3),
         boot(3), join(3), writable(3), off(2)], heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, "Adding/Deleting Nodes After QDevice Setup"
    Row("third_node_replaces_dead_device", Layout(2, device="ffsplit", spare=1),
        [off(QNETD), work(1, 2),
         by_stack(sh(1, "pvecm qdevice remove -yes"),
                  [edit(1, SHARED, without_device()), sh((1, 2), "systemctl stop corosync-qdevice"), reload(1)]),
         boot(3), join(3), writable(3), off(2)], heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, "Tie Breaking"
    Row("tie_breaker_of_device_changed", PAIR,
        [work(2), edit(1, SHARED, replace(r"tls: on\n", r"\g<0>      tie_breaker: 2\n")),
         sh((1, 2), "systemctl stop corosync-qdevice"), sh((1, 2), "systemctl start corosync-qdevice"), pause(10),
         cut([1], [2]), writable(2), work(2)], heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pvecm.adoc, "Changing the Token Coefficient", and
    # https://blog.servarat.net/pve-cluster-quorum-recovery-a-field-manual/ for the restart of the node that lags
    Row("token_changed_while_node_is_off", THREE,
        [shut_down(3), work(1, 2), edit(1, SHARED, totem("token_coefficient: 125")), boot(3), pause(10),
         copy(1, 3, HOST), restart(3), writable(3), off(2)], heals=True),

    # https://github.com/proxmox/pve-docs/blob/master/pmxcfs.adoc, "Recovering/Moving Guests from Failed Nodes", and
    # https://it-world-invest.com/en/blog/quorum-loss-incident for the expected votes
    Row("guests_moved_to_only_node_that_boots", THREE,
        [pause(5), off(*ALL), boot(3), expected(3, 1), work(3), move_guests(2, 3), boot(1, 2)], heals=True),

    # https://github.com/Tontonjo/proxmox_toolbox/issues/19 and https://github.com/tis24dev/proxsave/issues/42
    # The backup lacks the key, which is fetched from the other node afterwards.
    Row("node_restored_from_backup_without_key", PAIR,
        [shut_down(1), sh(1, "tar -cPf /var/lib/backup.tar --exclude authkey /etc/corosync /var/lib/pve-cluster"),
         boot(1), writable(1, 2), off(1), work(2), reinstall(1), sh(1, "tar -xPf /var/lib/backup.tar"), boot(1),
         copy(2, 1, KEY), reboot(1), writable(1), off(QNETD)], heals=True),

    # https://github.com/ClusterLabs/pcs/blob/main/pcs/pcs.8.in, "cluster authkey corosync"
    Row("key_replaced_and_reloaded", PCS_THREE,
        [work(*ALL), sh(1, NEW_KEY), copy(1, (2, 3), KEY), reload(1), pause(5), reboot(3), writable(3), off(2)],
        heals=True),

    # https://github.com/ClusterLabs/pcs/blob/main/pcs/pcs.8.in, "quorum unblock"
    Row("wait_for_all_cancelled", PCS_TWO,
        [off(1, 2), boot(2), sh(2, "corosync-cmapctl -g runtime.votequorum.wait_for_all_status | grep '= 1'"),
         sh(2, "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1; corosync-quorumtool -s"), work(2), boot(1)],
        heals=True),

    # https://github.com/whamcloud/integrated-manager-for-lustre/issues/1548
    Row("port_changed_by_restarts", Layout(3, files=""),
        [work(*ALL), edit(1, HOST, replace(r"linknumber: (\d)\n", r"\g<0>    mcastport: 541\1\n")),
         copy(1, (2, 3), HOST), restart_in_turn(*ALL)], heals=True),

    # https://github.com/linux-system-roles/ha_cluster/blob/main/tasks/shell_pcs/cluster-start-and-reload.yml
    # The role runs without a dead node in its inventory. That node comes back later with the old file.
    Row("playbook_drops_dead_node", PCS_THREE,
        [off(3), edit((1, 2), HOST, without_node(3), option("two_node: 1")), sh((1, 2), "systemctl stop corosync"),
         sh((1, 2), "systemctl start corosync"), reload(1), work(1, 2), boot(3), pause(20), off(2)]),
]
