"""Replicas that are missing, slow or read-only, and their disks."""

import time

import changes
import harness
from health_rows.steps import boot, isolate, power_off, repeat, signal, write_alone
from health_rows.table import row
from machines import CONF, SHARED_CONF


def hang_disks(t, nodes, milliseconds=600000, write="date >/etc/pve/file"):
    for node in nodes:
        t.slow_disk(node, "cfsd", "/var/lib/pve-cluster")
    for node in nodes:
        t.lab.write(node, "/run/slow_disk", "%d\n" % milliseconds)
    stop_writing = repeat(t, 1, write)
    return lambda: [stop_writing(), *(t.lab.run(node, "rm", "/run/slow_disk") for node in nodes)]


@row({3: "cfsd_down!", 1: "cfsd_down", 2: "low_redundancy/writes"}, sample=True)
def cfsd_stopped_beside_a_stray_file(t):
    t.systemctl(3, "stop", "cfsd")
    t.lab.shell(3, "chattr -i /etc/pve || true; echo x >/etc/pve/note")
    status, _, err = t.lab.attempt(3, "pvecm", "wait-quorum", "-timeout", "0")
    t.assertEqual((status, "cfsd is not running" in err), (2, True), err)
    t.assertEqual([t.lab.attempt(1, "pvecm", "explain", "-without", name)[0] for name in ("node2", "3", "nix")],
                  [2, 0, 255])
    t.assertEqual(t.lab.attempt(1, "pvecm", "explain", "-without", "2", "-without", "3")[0], 255)


@row({3: "cfsd_hung!", 1: "cfsd_hung"})
def cfsd_frozen(t):
    signal(t, 3, "STOP", "cfsd")


@row({3: "cfsd_hung/repeated", 1: "cfsd_hung/repeated"}, remedy=False)
def cfsd_stalls_again_and_again(t):
    for name, seconds in (("STOP", 6), ("CONT", 2)) * 3:
        signal(t, 3, name, "cfsd")
        time.sleep(seconds)  # the fault itself


@row({1: "read_only/insufficient!"})
def two_cfsds_killed(t):
    for node in 2, 3:
        signal(t, node, "KILL", "cfsd")


@row({1: "read_only/empty-replica!", 2: "read_only/empty-replica!"}, healthy=[])
def a_new_database_makes_no_majority(t):
    power_off(t, 1, 2, 3)
    t.lab.shell(2, "rm -r /var/lib/pve-cluster/*")
    boot(t, 1, 2)


@row({1: "read_only/conflict!", 2: "read_only/conflict!"}, healthy=[])
def both_sides_wrote(t):
    power_off(t, 3)
    isolate(t, 2)
    for node in 1, 2:
        t.lab.wait_members([node], 20, quorate=False)
        write_alone(t, node)
    t.lab.lab("heal")


@row({1: "read_only/earlier-votes!", 2: "read_only/earlier-votes!"}, healthy=[], count=5)
def most_nodes_removed_at_once(t):
    t.lab.shell(1, r"sed -z 's/  node {\n    name: node[345][^}]*}\n//g; s/config_version: 1/config_version: 2/'"
                " %s >/run/new" % CONF)
    text = t.lab.run(1, "cat", "/run/new")
    power_off(t, *t.nodes)
    for node in 1, 2:
        t.lab.write(node, CONF, text)
    boot(t, 1, 2)


@row({1: "read_only/foreign!", 3: "read_only/foreign!"}, remedy=False)
def pmxcfs_on_most_nodes(t):
    t.side_effects = {"pmxcfs"}
    for node in 2, 3:
        t.lab.popen(node, harness.client("cpg_member"), "pve_dcdb_v1")
    return lambda: [t.lab.end(node, "cpg_member") for node in (2, 3)]


@row({3: "read_only/disk-full!", 1: "read_only/disk-full"}, remedy=False)
def a_full_disk(t):
    changes.fill_disk(t.lab, 3)
    t.assertEqual(t.lab.attempt(1, "pvecm", "explain", "-without", "node2")[0], 2)
    t.lab.shell(1, "for k in {1..8}; do head -c 900000 /dev/urandom >/etc/pve/file$k; done")  # beyond the reserve
    return lambda: changes.free_disk(t.lab, 3)


@row({1: "read_only/insufficient!"}, remedy=False)
def a_full_disk_while_a_node_is_off(t):
    """An override would not help."""
    free = a_full_disk(t)
    t.expect(3, "read_only/disk-full")
    power_off(t, 2)
    t.lab.wait_members([1, 3], 20)
    return lambda: [free(), boot(t, 2)]


@row({3: "disk_space", 1: "disk_space"}, remedy=False)
def a_nearly_full_disk(t):
    changes.fill_disk(t.lab, 3)
    t.lab.run(3, "truncate", "-s", "-3M", changes.DISK + "/filler")
    return lambda: changes.free_disk(t.lab, 3)


@row({3: "disk_space/inodes", 1: "disk_space/inodes"}, remedy=False)
def no_inodes_are_left(t):
    t.lab.shell(3, "cd %s; mount -o remount,nr_inodes=200 .; mkdir many; ! touch many/{1..200}" % changes.DISK)
    t.assertNotRegex(t.text(3), r"\b0 of \d+ MiB")
    return lambda: t.lab.run(3, "rm", "-r", changes.DISK + "/many")


@row({3: "catching_up!", 1: "catching_up"}, remedy=False)
def behind_on_a_slow_line(t):
    t.side_effects = {"loss", "unchecked", "writes_slow"}
    t.systemctl(3, "stop", "cfsd")
    t.lab.shell(1, "for i in $(seq 12); do head -c 1000000 /dev/urandom >/etc/pve/file$i; done")
    t.lab.lab("rate", "3", "2")
    t.systemctl(3, "start", "cfsd")
    return lambda: t.lab.lab("rate", "3", "10000")


@row({1: "lagging"}, remedy=False)
def one_disk_is_slow(t):
    t.slow_disk(3, "cfsd", "/var/lib/pve-cluster")
    stops = [repeat(t, 3, "echo 1000 >/run/slow_disk; sleep 0.95"), repeat(t, 1, "date >/etc/pve/file")]
    return lambda: [stop() for stop in stops]


@row({3: "slow_disk/cfsd", 1: "slow_disk/cfsd"}, remedy=False)
def one_disk_hangs(t):
    return hang_disks(t, [3])


@row({1: "writes_slow", 2: "writes_slow"}, remedy=False)
def writes_wait_for_two_disks(t):
    return hang_disks(t, [2, 3])


@row({1: "slow_disk/writes", 2: "slow_disk/writes"}, remedy=False, edit=r"s/votequorum/&\n  files_follow_quorum: yes/")
def writes_wait_for_two_disks_with_backlogs(t):
    return hang_disks(t, [2, 3])


@row({1: "long_gap/disks"}, remedy=False, edit=r"s/votequorum/&\n  files_follow_quorum: yes/")
def only_ha_writes_for_half_a_minute(t):
    t.side_effects = {"writes_fail", "writes_slow"}
    lock = "/etc/pve/priv/lock/ha_agent_node1_lock"
    t.lab.shell(1, "mkdir -p %s; date >/etc/pve/file" % lock)
    lift = hang_disks(t, [2, 3], write="date >>/etc/pve/file")  # emptying a file would be answered from memory too
    repeat(t, 1, "touch -c %s; sleep 11" % lock)  # the first write times out after 25 s, and the next waits on
    t.assertIn("resets no node", t.expect(1, "long_gap/disks")["readings"][0])
    t.assertNotIn("HA resets", t.text(1))
    return lift


@row({1: "writes_fail", 2: "writes_fail"}, remedy=False)
def writes_time_out(t):
    return hang_disks(t, [2, 3])


@row({3: "local_mode!", 1: "cfsd_down"})
def left_in_local_mode(t):
    t.systemctl(3, "stop", "cfsd")
    t.lab.succeed(3, "pmxcfs", "-l")


@row({3: "local_mode/separated!", 1: "cfsd_down"}, remedy=False, healthy=[])
def half_separated_in_local_mode(t):
    left_in_local_mode(t)
    t.lab.wait_writable([3])
    t.lab.run(3, "rm", SHARED_CONF)
    t.systemctl(3, "restart", "cfsd")
    return lambda: t.lab.shell(3, "pvecm leave -yes; pvecm add node1 -force")


@row({3: "saved_changes", 1: "saved_changes"})
def the_minority_wrote(t):
    isolate(t, 3)
    write_alone(t, 3)
    t.lab.wait_writable([1])
    t.lab.shell(1, "echo 1 >/etc/pve/file")
    t.lab.lab("heal")
    return lambda: t.lab.succeed(3, "pvecm", "conflict", "restore", "-all", typed="yes\n")
