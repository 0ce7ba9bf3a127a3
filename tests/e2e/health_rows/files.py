"""Replicas that are missing, slow or read-only, and their disks."""

import time

import changes
import harness
from harness import checks
from health_lab import expect_finding, explanation, give_slow_disk, systemctl
from health_rows.steps import isolate, kill_daemons, repeat, signal, start_units, write_alone
from health_rows.table import row
from machines import CONF, SHARED_CONF


def hang_disks(lab, nodes, milliseconds=600000, write="date >/etc/pve/file"):
    for node in nodes:
        give_slow_disk(lab[node], "cfsd", "/var/lib/pve-cluster")
    for node in nodes:
        lab[node].write("/run/slow_disk", "%d\n" % milliseconds)
    stop_writing = repeat(lab, 1, write)
    return lambda: [stop_writing(), *(lab[node].run("rm", "/run/slow_disk") for node in nodes)]


@row({3: "cfsd_down!", 1: "cfsd_down", 2: "low_redundancy/writes"}, sample=True)
def cfsd_stopped_beside_a_stray_file(lab):
    systemctl(lab[3], "stop", "cfsd")
    lab[3].shell("chattr -i /etc/pve || true; echo x >/etc/pve/note")
    status, _, err = lab[3].attempt("pvecm", "wait-quorum", "-timeout", "0")
    checks.assertEqual((status, "cfsd is not running" in err), (2, True), err)
    checks.assertEqual([lab[1].attempt("pvecm", "explain", "-without", name)[0] for name in ("node2", "3", "nix")],
                       [2, 0, 255])
    checks.assertEqual(lab[1].attempt("pvecm", "explain", "-without", "2", "-without", "3")[0], 255)


@row({3: "cfsd_hung!", 1: "cfsd_hung"})
def cfsd_frozen(lab):
    signal(lab, 3, "STOP", "cfsd")


@row({3: "cfsd_hung/repeated", 1: "cfsd_hung/repeated"}, remedy=False)
def cfsd_stalls_again_and_again(lab):
    for name, seconds in (("STOP", 6), ("CONT", 2)) * 3:
        signal(lab, 3, name, "cfsd")
        time.sleep(seconds)  # the fault itself


@row({1: "read_only/insufficient!"})
def two_cfsds_killed(lab):
    for node in 2, 3:
        signal(lab, node, "KILL", "cfsd")


@row({1: "read_only/empty-replica!", 2: "read_only/empty-replica!"}, healthy=[])
def a_new_database_makes_no_majority(lab):
    kill_daemons(lab, 1, 2, 3)
    lab[2].shell("rm -r /var/lib/pve-cluster/*")
    start_units(lab, 1, 2)


@row({1: "read_only/conflict!", 2: "read_only/conflict!"}, healthy=[])
def both_sides_wrote(lab):
    kill_daemons(lab, 3)
    isolate(lab, 2)
    for node in 1, 2:
        lab.wait_members([node], 20, quorate=False)
        write_alone(lab, node)
    lab.heal()


@row({1: "read_only/earlier-votes!", 2: "read_only/earlier-votes!"}, healthy=[], count=5)
def most_nodes_removed_at_once(lab):
    lab[1].shell(r"sed -z 's/  node {\n    name: node[345][^}]*}\n//g; s/config_version: 1/config_version: 2/'"
                 " %s >/run/new" % CONF)
    text = lab[1].read("/run/new")
    kill_daemons(lab, *lab.listed)
    for node in 1, 2:
        lab[node].write(CONF, text)
    start_units(lab, 1, 2)


@row({1: "read_only/foreign!", 3: "read_only/foreign!"}, remedy=False)
def pmxcfs_on_most_nodes(lab):
    lab.side_effects = {"pmxcfs"}
    for node in 2, 3:
        lab[node].popen(harness.client("cpg_member"), "pve_dcdb_v1")
    return lambda: [lab[node].kill("cpg_member", wait=False) for node in (2, 3)]


@row({3: "read_only/disk-full!", 1: "read_only/disk-full"}, remedy=False)
def a_full_disk(lab):
    changes.fill_disk(lab[3])
    checks.assertEqual(lab[1].attempt("pvecm", "explain", "-without", "node2")[0], 2)
    lab[1].shell("for k in {1..8}; do head -c 900000 /dev/urandom >/etc/pve/file$k; done")  # beyond the reserve
    return lambda: changes.free_disk(lab[3])


@row({1: "read_only/insufficient!"}, remedy=False)
def a_full_disk_while_a_node_is_off(lab):
    """An override would not help."""
    free = a_full_disk(lab)
    expect_finding(lab[3], "read_only/disk-full")
    kill_daemons(lab, 2)
    lab.wait_members([1, 3], 20)
    return lambda: [free(), start_units(lab, 2)]


@row({3: "disk_space", 1: "disk_space"}, remedy=False)
def a_nearly_full_disk(lab):
    changes.fill_disk(lab[3])
    lab[3].run("truncate", "-s", "-3M", changes.DISK + "/filler")
    return lambda: changes.free_disk(lab[3])


@row({3: "disk_space/inodes", 1: "disk_space/inodes"}, remedy=False)
def no_inodes_are_left(lab):
    lab[3].shell("cd %s; mount -o remount,nr_inodes=200 .; mkdir many; ! touch many/{1..200}" % changes.DISK)
    checks.assertNotRegex(explanation(lab[3]), r"\b0 of \d+ MiB")
    return lambda: lab[3].run("rm", "-r", changes.DISK + "/many")


@row({3: "catching_up!", 1: "catching_up"}, remedy=False)
def behind_on_a_slow_line(lab):
    lab.side_effects = {"loss", "unchecked", "writes_slow"}
    systemctl(lab[3], "stop", "cfsd")
    lab[1].shell("for i in $(seq 12); do head -c 1000000 /dev/urandom >/etc/pve/file$i; done")
    lab.lab("rate", "3", "2")
    systemctl(lab[3], "start", "cfsd")
    return lambda: lab.lab("rate", "3", "10000")


@row({1: "lagging"}, remedy=False)
def one_disk_is_slow(lab):
    give_slow_disk(lab[3], "cfsd", "/var/lib/pve-cluster")
    stops = [repeat(lab, 3, "echo 1000 >/run/slow_disk; sleep 0.95"), repeat(lab, 1, "date >/etc/pve/file")]
    return lambda: [stop() for stop in stops]


@row({3: "slow_disk/cfsd", 1: "slow_disk/cfsd"}, remedy=False)
def one_disk_hangs(lab):
    return hang_disks(lab, [3])


@row({1: "writes_slow", 2: "writes_slow"}, remedy=False)
def writes_wait_for_two_disks(lab):
    return hang_disks(lab, [2, 3])


@row({1: "slow_disk/writes", 2: "slow_disk/writes"}, remedy=False, edit=r"s/votequorum/&\n  files_follow_quorum: yes/")
def writes_wait_for_two_disks_with_backlogs(lab):
    return hang_disks(lab, [2, 3])


@row({1: "long_gap/disks"}, remedy=False, edit=r"s/votequorum/&\n  files_follow_quorum: yes/")
def only_ha_writes_for_half_a_minute(lab):
    lab.side_effects = {"writes_fail", "writes_slow"}
    lock = "/etc/pve/priv/lock/ha_agent_node1_lock"
    lab[1].shell("mkdir -p %s; date >/etc/pve/file" % lock)
    lift = hang_disks(lab, [2, 3], write="date >>/etc/pve/file")  # emptying a file would be answered from memory too
    repeat(lab, 1, "touch -c %s; sleep 11" % lock)  # the first write times out after 25 s, and the next waits on
    checks.assertIn("resets no node", expect_finding(lab[1], "long_gap/disks")["readings"][0])
    checks.assertNotIn("HA resets", explanation(lab[1]))
    return lift


@row({1: "writes_fail", 2: "writes_fail"}, remedy=False)
def writes_time_out(lab):
    return hang_disks(lab, [2, 3])


@row({3: "local_mode!", 1: "cfsd_down"})
def left_in_local_mode(lab):
    systemctl(lab[3], "stop", "cfsd")
    lab[3].succeed("pmxcfs", "-l")


@row({3: "local_mode/separated!", 1: "cfsd_down"}, remedy=False, healthy=[])
def half_separated_in_local_mode(lab):
    left_in_local_mode(lab)
    lab.wait_writable([3])
    lab[3].run("rm", SHARED_CONF)
    systemctl(lab[3], "restart", "cfsd")
    return lambda: lab[3].shell("pvecm leave -yes; pvecm add node1 -force")


@row({3: "saved_changes", 1: "saved_changes"})
def the_minority_wrote(lab):
    isolate(lab, 3)
    write_alone(lab, 3)
    lab.wait_writable([1])
    lab[1].shell("echo 1 >/etc/pve/file")
    lab.heal()
    return lambda: lab[3].succeed("pvecm", "conflict", "restore", "-all", typed="yes\n")
