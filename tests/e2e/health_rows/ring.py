"""A ring daemon that has stopped, hangs or is of another kind."""

import harness
from harness import checks
from health_lab import give_slow_disk, systemctl
from health_rows.steps import signal
from health_rows.table import row
from machines import CONF, SHARED_CONF


@row({3: "clean_stop!", 1: "clean_stop", 2: "low_redundancy/quorum"}, sample=True)
def totemd_stopped(lab):
    systemctl(lab[3], "stop", "totemd")
    checks.assertIn("Reason:           totemd is not running\n", lab[3].attempt("pvecm", "status")[1])


def wait_recorded(lab, node):
    harness.wait_text("the records", lambda: lab[node].read("/var/lib/corosync/totemd_records", check=False),
                      "members=1,2,3")


@row({3: "crash!", 1: "silent"})
def totemd_killed(lab):
    wait_recorded(lab, 3)
    signal(lab, 3, "KILL", "corosync")


@row({3: "power_off!", 1: "silent"})
def power_failure(lab):
    wait_recorded(lab, 3)
    signal(lab, 3, "KILL", "corosync")
    lab[3].shell("cat /proc/sys/kernel/random/uuid >/run/id; mount --bind /run/id /proc/sys/kernel/random/boot_id")


@row({3: "totemd_down/invalid-config!", 1: "clean_stop"})
def totemd_cannot_start(lab):
    systemctl(lab[3], "stop", "totemd")
    lab[3].run("sed", "-i", "s/token: 1000/token: soon/", CONF)
    return lambda: lab[3].run("cp", SHARED_CONF, CONF)


@row({3: "totemd_hung!", 1: "silent"})
def totemd_frozen(lab):
    signal(lab, 3, "STOP", "corosync")


@row({1: "clean_stop/ordered", 2: "clean_stop/ordered"}, remedy=False, edit="s/secauth: on/secauth: off/")
def a_corosync_is_told_to_stop(lab):
    systemctl(lab[3], "stop", "totemd")
    lab.daemons[3] = harness.PEERS
    lab[3].totemd.start()
    lab.wait_members([1, 2, 3], 20)
    lab[2].succeed("corosync-cfgtool", "-k", "3")
    lab.wait_members([1, 2], 20)
    checks.assertNotIn("power", lab[1].attempt("pvecm", "explain", "-last", "1")[1])
    lab.daemons[3] = harness.OURS
    return lambda: systemctl(lab[3], "start", "totemd")


@row({3: "pause", 1: "pause"}, remedy=False)
def totemd_paused(lab):
    signal(lab, 3, "STOP", "corosync")
    lab.wait_members([1, 2], 20)
    signal(lab, 3, "CONT", "corosync")


@row({3: "slow_disk"}, remedy=False)
def ring_id_cannot_be_stored(lab):
    """A node that has booted makes all others store a new ring number."""
    give_slow_disk(lab[3], "totemd", "/var/lib/corosync")
    systemctl(lab[2], "stop", "totemd")
    lab[2].shell("rm /run/totemd.ringid_*")
    lab[3].write("/run/slow_disk", "600000\n")
    systemctl(lab[2], "start", "totemd")
    return lambda: lab[3].run("rm", "/run/slow_disk")


@row({3: "unchecked", 1: "mixed_releases/totemd"}, remedy=False, edit="s/secauth: on/secauth: off/")
def corosync_on_one_node(lab):
    systemctl(lab[3], "stop", "totemd")
    lab.daemons[3] = harness.PEERS
    lab[3].totemd.start()

    def upgrade():
        lab[3].totemd.stop()
        lab.daemons[3] = harness.OURS
        systemctl(lab[3], "start", "totemd")
    return upgrade
