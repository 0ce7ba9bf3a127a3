"""The mount, the name, the addresses and the files of a host."""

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
def unmounted_while_in_use(t):
    t.lab.shell(1, "cd /etc/pve; setsid --fork sleep 600 &>/dev/null; umount -l /etc/pve")
    t.assertIn("/etc/pve is not writable", t.text(1))


@row({1: "mount/covered!", 2: "mount/covered"}, remedy=False)
def another_mount_on_top(t):
    t.lab.shell(1, "mount -t tmpfs tmpfs /etc/pve")
    return lambda: t.lab.shell(1, "umount /etc/pve")


@row({2: "mount/read-only", 1: "mount/read-only!"})
def mounted_read_only(t):
    t.lab.shell(1, "mount -i -o remount,ro /etc/pve")


@row({2: "mount/hung", 1: "mount/hung!"})
def the_thread_of_the_mount_hangs(t):
    tracer = t.lab.background(1, "python3", "-c", HOLD_MOUNT_THREAD)
    t.assertEqual(tracer.stdout.readline(), "held\n")
    t.lab.background(1, "stat", "-f", "/etc/pve")
    return lambda: t.lab.run(1, "touch", "/run/enough")


@row({1: "disk_space"}, remedy=False)
def a_member_has_no_room_for_clients(t):
    t.lab.shell(3, "mount -t tmpfs -o size=1m tmpfs /dev/shm; fallocate -l 1M /dev/shm/filler")
    t.assertIn("On node3, 0 of 1 MiB are free on the disk of /dev/shm", t.text(1))
    return lambda: t.lab.shell(3, "umount -l /dev/shm")


@row({1: "renamed/cfsd"}, count=1)
def the_host_is_renamed(t):
    t.lab.shell(1, "pvecm updatecerts; hostname other")
    t.assertEqual(t.expect(1, "renamed")["readings"], ["The host name is now other."])
    t.systemctl(1, "restart", "cfsd")
    t.assertIn("back to node1", t.expect(1, "renamed")["advice"])
    t.assertIn("pvecm rename other", t.text(1))
    t.lab.shell(1, "hostname node1")


def add_guest_with_history(t):
    t.lab.shell(1, "mount -o remount,size=256m /var/lib/pve-cluster")
    t.lab.shell(1, "pvecm updatecerts; echo guest >/etc/pve/lxc/100.conf")
    t.systemctl(1, "restart", "cfsd")
    t.wait_healthy()


@row({1: "file_missing/directory"}, count=1)
def the_nodes_directory_is_deleted(t):
    add_guest_with_history(t)
    t.lab.shell(1, "rm -r /etc/pve/nodes/node1")
    t.assertIn("node1: pvecm revert /etc/pve/nodes/node1", t.expect(1, "file_missing")["advice"])


@row({1: "file_missing"}, count=1)
def all_node_directories_are_deleted(t):
    add_guest_with_history(t)
    t.lab.run(1, "rm", "-r", "/etc/pve/nodes")
    t.assertIn("node1: pvecm revert /etc/pve/nodes", t.expect(1, "file_missing")["advice"])


@row({3: "file_missing/shared-config", 1: "file_missing/shared-config"})
def the_clusters_file_is_deleted(t):
    t.lab.run(2, "rm", SHARED_CONF)


@row({1: "unchecked/socket"}, count=1)
def the_control_socket_is_deleted(t):
    t.lab.run(1, "rm", "/run/cfsd.sock")


@row({1: "path_unusable"}, count=1, remedy=False)
def a_read_only_directory(t):
    t.lab.shell(1, "mount -o remount,bind,ro /etc/corosync")
    return lambda: t.lab.shell(1, "mount -o remount,bind,rw /etc/corosync")


@row({1: "path_unusable"}, count=1, remedy=False)
def ext4_has_aborted(t):
    t.lab.shell(1, "truncate -s 16M /run/ext4; mkfs.ext4 -q /run/ext4; mount -o loop /run/ext4 /var/lib/corosync;"
                "mount -o remount,abort /var/lib/corosync")
    return lambda: t.lab.shell(1, "umount -l /var/lib/corosync")


@row({3: "would_not_return/settings"})
def the_key_is_replaced(t):
    t.lab.write(3, KEY, "another key here " * 16, "400")


@row({3: "wrong_key/changed", 1: "wrong_key"}, edit="s/udpu/knet/")
def restarted_with_another_key_on_knet(t):
    the_key_is_replaced(t)
    t.systemctl(3, "restart", "totemd")
    t.assertIsNone(t.expect(3, "no_quorum")["remedy"])


@row({3: "interface_down/address", 1: "silent"}, remedy=False, edit="s/udpu/knet/")
def the_address_changed_on_knet(t):
    change = "ip address del 10.99.0.%d/24 dev eth0; ip address add 10.99.0.%d/24 dev eth0"
    t.lab.shell(3, change % (3, 33))
    t.expect(3, "no_quorum/own")
    t.assertNotRegex(t.text(3), "pvecm expected|Nothing is heard")
    return lambda: t.lab.shell(3, change % (33, 3))
