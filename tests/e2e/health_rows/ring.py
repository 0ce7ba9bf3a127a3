"""A ring daemon that has stopped, hangs or is of another kind."""

import harness
from health_rows.steps import signal
from health_rows.table import row
from machines import CONF, SHARED_CONF


@row({3: "clean_stop!", 1: "clean_stop", 2: "low_redundancy/quorum"}, sample=True)
def totemd_stopped(t):
    t.systemctl(3, "stop", "totemd")
    t.assertIn("Reason:           totemd is not running\n", t.lab.attempt(3, "pvecm", "status")[1])


def wait_recorded(t, node):
    harness.wait_text("the records", lambda: t.lab.run(node, "cat", "/var/lib/corosync/totemd_records", check=False),
                      "members=1,2,3")


@row({3: "crash!", 1: "silent"})
def totemd_killed(t):
    wait_recorded(t, 3)
    signal(t, 3, "KILL", "corosync")


@row({3: "power_off!", 1: "silent"})
def power_failure(t):
    wait_recorded(t, 3)
    signal(t, 3, "KILL", "corosync")
    t.lab.shell(3, "cat /proc/sys/kernel/random/uuid >/run/id; mount --bind /run/id /proc/sys/kernel/random/boot_id")


@row({3: "totemd_down/invalid-config!", 1: "clean_stop"})
def totemd_cannot_start(t):
    t.systemctl(3, "stop", "totemd")
    t.lab.run(3, "sed", "-i", "s/token: 1000/token: soon/", CONF)
    return lambda: t.lab.run(3, "cp", SHARED_CONF, CONF)


@row({3: "totemd_hung!", 1: "silent"})
def totemd_frozen(t):
    signal(t, 3, "STOP", "corosync")


@row({1: "clean_stop/ordered", 2: "clean_stop/ordered"}, remedy=False, edit="s/secauth: on/secauth: off/")
def a_corosync_is_told_to_stop(t):
    t.systemctl(3, "stop", "totemd")
    t.lab.daemons[3] = harness.PEERS
    t.lab.start(3)
    t.lab.wait_members([1, 2, 3], 20)
    t.lab.succeed(2, "corosync-cfgtool", "-k", "3")
    t.lab.wait_members([1, 2], 20)
    t.assertNotIn("power", t.lab.attempt(1, "pvecm", "explain", "-last", "1")[1])
    t.lab.daemons[3] = harness.OURS
    return lambda: t.systemctl(3, "start", "totemd")


@row({3: "pause", 1: "pause"}, remedy=False)
def totemd_paused(t):
    signal(t, 3, "STOP", "corosync")
    t.lab.wait_members([1, 2], 20)
    signal(t, 3, "CONT", "corosync")


@row({3: "slow_disk"}, remedy=False)
def ring_id_cannot_be_stored(t):
    """A node that has booted makes all others store a new ring number."""
    t.slow_disk(3, "totemd", "/var/lib/corosync")
    t.systemctl(2, "stop", "totemd")
    t.lab.shell(2, "rm /run/totemd.ringid_*")
    t.lab.write(3, "/run/slow_disk", "600000\n")
    t.systemctl(2, "start", "totemd")
    return lambda: t.lab.run(3, "rm", "/run/slow_disk")


@row({3: "unchecked", 1: "mixed_releases/totemd"}, remedy=False, edit="s/secauth: on/secauth: off/")
def corosync_on_one_node(t):
    t.systemctl(3, "stop", "totemd")
    t.lab.daemons[3] = harness.PEERS
    t.lab.start(3)

    def upgrade():
        t.lab.stop(3)
        t.lab.daemons[3] = harness.OURS
        t.systemctl(3, "start", "totemd")
    return upgrade
