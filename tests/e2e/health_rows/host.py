"""The mount, the name, the addresses and the files of a host."""

from harness import checks
from health_lab import expect_finding, explanation, systemctl, wait_healthy
from health_rows.table import row
from machines import KEY, SHARED_CONF

# Stops one thread of cfsd, as a debugger does, while the others run on.
HOLD_MOUNT_THREAD = """
import ctypes, os, pathlib, time
SEIZE, INTERRUPT = 0x4206, 0x4207
threads = pathlib.Path("/proc", open("/run/cfsd.pid").read().strip(), "task")
thread, = [int(each.name) for each in threads.iterdir() if (each / "comm").read_text() == "cfsd-mount\\n"]
assert [ctypes.CDLL(None).ptrace(request, thread, None, None) for request in (SEIZE, INTERRUPT)] == [0, 0]
print("held", flush=True)
while not os.path.exists("/run/enough"):
    time.sleep(0.1)
"""


@row({1: "mount/detached!", 2: "mount/detached"}, sample=True)
def unmounted_while_in_use(lab):
    lab[1].shell("cd /etc/pve; setsid --fork sleep 600 &>/dev/null; umount -l /etc/pve")
    checks.assertIn("/etc/pve is not writable", explanation(lab[1]))


@row({1: "mount/covered!", 2: "mount/covered"}, remedy=False)
def another_mount_on_top(lab):
    lab[1].shell("mount -t tmpfs tmpfs /etc/pve")
    return lambda: lab[1].shell("umount /etc/pve")


@row({2: "mount/read-only", 1: "mount/read-only!"})
def mounted_read_only(lab):
    lab[1].shell("mount -i -o remount,ro /etc/pve")


@row({2: "mount/hung", 1: "mount/hung!"})
def the_thread_of_the_mount_hangs(lab):
    tracer = lab[1].popen("python3", "-c", HOLD_MOUNT_THREAD)
    checks.assertEqual(tracer.stdout.readline(), "held\n")
    lab[1].popen("stat", "-f", "/etc/pve")
    return lambda: lab[1].run("touch", "/run/enough")


@row({1: "disk_space"}, remedy=False)
def a_member_has_no_room_for_clients(lab):
    lab[3].shell("mount -t tmpfs -o size=1m tmpfs /dev/shm; fallocate -l 1M /dev/shm/filler")
    checks.assertIn("On node3, 0 of 1 MiB are free on the disk of /dev/shm", explanation(lab[1]))
    return lambda: lab[3].shell("umount -l /dev/shm")


@row({1: "renamed/cfsd"}, count=1)
def the_host_is_renamed(lab):
    lab[1].shell("pvecm updatecerts; hostname other")
    checks.assertEqual(expect_finding(lab[1], "renamed")["readings"], ["The host name is now other."])
    systemctl(lab[1], "restart", "cfsd")
    checks.assertIn("back to node1", expect_finding(lab[1], "renamed")["advice"])
    checks.assertIn("pvecm rename other", explanation(lab[1]))
    lab[1].shell("hostname node1")


def add_guest_with_history(lab):
    lab[1].shell("mount -o remount,size=256m /var/lib/pve-cluster")
    lab[1].shell("pvecm updatecerts; echo guest >/etc/pve/lxc/100.conf")
    systemctl(lab[1], "restart", "cfsd")
    wait_healthy(lab)


@row({1: "file_missing/directory"}, count=1)
def the_nodes_directory_is_deleted(lab):
    add_guest_with_history(lab)
    lab[1].shell("rm -r /etc/pve/nodes/node1")
    checks.assertIn("node1: pvecm revert /etc/pve/nodes/node1", expect_finding(lab[1], "file_missing")["advice"])


@row({1: "file_missing"}, count=1)
def all_node_directories_are_deleted(lab):
    add_guest_with_history(lab)
    lab[1].run("rm", "-r", "/etc/pve/nodes")
    checks.assertIn("node1: pvecm revert /etc/pve/nodes", expect_finding(lab[1], "file_missing")["advice"])


@row({3: "file_missing/shared-config", 1: "file_missing/shared-config"})
def the_clusters_file_is_deleted(lab):
    lab[2].run("rm", SHARED_CONF)


@row({1: "unchecked/socket"}, count=1)
def the_control_socket_is_deleted(lab):
    lab[1].run("rm", "/run/cfsd.sock")


@row({1: "path_unusable"}, count=1, remedy=False)
def a_read_only_directory(lab):
    lab[1].shell("mount -o remount,bind,ro /etc/corosync")
    return lambda: lab[1].shell("mount -o remount,bind,rw /etc/corosync")


@row({1: "path_unusable"}, count=1, remedy=False)
def ext4_has_aborted(lab):
    lab[1].shell("truncate -s 16M /run/ext4; mkfs.ext4 -q /run/ext4; mount -o loop /run/ext4 /var/lib/corosync;"
                 "mount -o remount,abort /var/lib/corosync")
    return lambda: lab[1].shell("umount -l /var/lib/corosync")


@row({3: "would_not_return/settings"})
def the_key_is_replaced(lab):
    lab[3].write(KEY, "another key here " * 16, "400")


@row({3: "wrong_key/changed", 1: "wrong_key"}, edit="s/udpu/knet/")
def restarted_with_another_key_on_knet(lab):
    the_key_is_replaced(lab)
    systemctl(lab[3], "restart", "totemd")
    checks.assertIsNone(expect_finding(lab[3], "no_quorum")["remedy"])


@row({3: "interface_down/address", 1: "silent"}, remedy=False, edit="s/udpu/knet/")
def the_address_changed_on_knet(lab):
    change = "ip address del 10.99.0.%d/24 dev eth0; ip address add 10.99.0.%d/24 dev eth0"
    lab[3].shell(change % (3, 33))
    expect_finding(lab[3], "no_quorum/own")
    checks.assertNotRegex(explanation(lab[3]), "pvecm expected|Nothing is heard")
    return lambda: lab[3].shell(change % (33, 3))
