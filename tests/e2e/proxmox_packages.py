"""A stand-in for Proxmox VE's package pve-cluster, with its paths, its unit and root's keys in /etc/pve.

Its pmxcfs holds the lock and shows the files of config.db. It replicates nothing, but joins pmxcfs's process group,
and writes to /run/pmxcfs.quorate whether it has quorum. Without quorum its files are read-only, and /etc/pve/local
lacks the write bit. proxmox-services has the stand-ins for HA and for the start of guests.
"""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterable

import harness
import pmxcfs_db
from lab import Cluster

PMXCFS = """#!/usr/bin/python3
import ctypes, fcntl, os, signal, sqlite3, struct, subprocess, threading, time
lock = open("/var/lib/pve-cluster/.pmxcfs.lockfile", "a")
fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
rows = {row[0]: row for row in sqlite3.connect("/var/lib/pve-cluster/config.db").execute(
    "SELECT inode, parent, type, name, data FROM tree WHERE inode > 0")}
def path(inode):
    return path(rows[inode][1]) + "/" + rows[inode][3] if inode else "/etc/pve"
os.makedirs("/etc/pve", exist_ok=True)
if os.listdir("/etc/pve"):
    raise SystemExit("fuse: mountpoint is not empty")
subprocess.check_call("mount -t tmpfs -o mode=755 pmxcfs /etc/pve".split())
for inode, _, kind, _, data in rows.values():
    os.makedirs(path(inode) if kind == 4 else os.path.dirname(path(inode)), exist_ok=True)
    if kind == 8:
        with open(path(inode), "wb") as file:
            file.write(data or b"")
def show_quorum(quorate):
    subprocess.check_call("mount -o remount,rw /etc/pve".split())
    os.chmod("/etc/pve/local", 0o755 if quorate else 0o555)
    while not quorate and subprocess.call("mount -o remount,ro /etc/pve".split()):
        time.sleep(0.01)
    with open("/run/pmxcfs.quorate", "w") as file:
        file.write("yes" if quorate else "no")
os.makedirs("/etc/pve/local", exist_ok=True)
alone = not os.path.exists("/etc/corosync/corosync.conf")
show_quorum(alone)
def follow_the_ring():
    shown = None
    cpg, quorum = ctypes.CDLL("libcpg.so.4"), ctypes.CDLL("libquorum.so.5")
    group, votes, value = ctypes.c_uint64(), ctypes.c_uint64(), ctypes.c_int()
    while True:
        if cpg.cpg_dispatch(group, 2) != 1:
            cpg.cpg_finalize(group)
            quorum.quorum_finalize(votes)
            if (quorum.quorum_initialize(ctypes.byref(votes), None, ctypes.byref(value)) != 1
                    or cpg.cpg_initialize(ctypes.byref(group), None) != 1
                    or cpg.cpg_join(group, struct.pack("I128s", 12, b"pve_dcdb_v1")) != 1):
                cpg.cpg_finalize(group)
        quorate = quorum.quorum_getquorate(votes, ctypes.byref(value)) == 1 and value.value
        if quorate != shown and not alone:
            show_quorum(shown := quorate)
        time.sleep(0.2)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
if os.fork() == 0:
    threading.Thread(target=follow_the_ring, daemon=True).start()
    signal.sigwait([signal.SIGTERM])
    subprocess.check_call(["umount", "--lazy", "/etc/pve"])
"""
UNIT = """[Unit]
Wants=corosync.service
Before=corosync.service
[Service]
Type=forking
ExecStart=/usr/bin/pmxcfs
[Install]
WantedBy=multi-user.target
"""
SERVICES = "watchdog-mux", "pve-ha-crm", "pve-ha-lrm", "pve-guests"
SERVICE = """[Unit]
After=pve-cluster.service corosync.service
[Service]
ExecStart=/usr/bin/proxmox-services %N
TimeoutStopSec=infinity
[Install]
WantedBy=multi-user.target
"""
CONTROL = """Package: pve-cluster
Version: %d
Architecture: all
Maintainer: root
Depends: corosync (>= 2.3.4), fuse
Description: stand-in
"""


def copy_package(lab: Cluster, node: int, version: int) -> str:
    """Puts that version of the package on the node, and returns its path there."""
    files = {"DEBIAN/control": CONTROL % version, "usr/bin/pmxcfs": PMXCFS, "usr/bin/pvecm": "#!/bin/sh\necho theirs\n",
             ("lib" if version < 9 else "usr/lib") + "/systemd/system/pve-cluster.service": UNIT}
    path = "/root/pve-cluster-%d.deb" % version
    with tempfile.TemporaryDirectory() as tree:
        os.chmod(tree, 0o755)
        for name, text in files.items():
            os.makedirs(os.path.dirname(os.path.join(tree, name)), exist_ok=True)
            with open(os.path.join(tree, name), "w") as file:
                file.write(text)
            os.chmod(file.name, 0o755 if "/bin/" in name else 0o644)
        subprocess.run(["dpkg-deb", "-Znone", "--build", tree, lab[node].machine.path(path)],
                       check=True, stdout=subprocess.DEVNULL)
    return path


def install(lab: Cluster, node: int, version: int, files: Iterable[tuple[str, bytes]] = ()) -> None:
    """Makes a node that has a ring daemon's package a Proxmox node, with these files, and starts pmxcfs."""
    keys = lab[node].read("/root/.ssh/authorized_keys").encode()
    with tempfile.TemporaryDirectory() as directory:
        pmxcfs_db.write(directory + "/config.db", [("priv/authorized_keys", keys), *files])
        shutil.copytree(directory, lab[node].machine.path("/var/lib/pve-cluster"), dirs_exist_ok=True)
    lab[node].shell("apt-get install -y %s; systemctl enable --now pve-cluster\n"
                    "ln -sf /etc/pve/priv/authorized_keys /root/.ssh/" % copy_package(lab, node, version))


def install_services(lab: Cluster, node: int) -> None:
    """Enables and starts HA with its watchdog, and the start of guests."""
    shutil.copy(os.path.join(harness.SOURCE, "tests", "e2e", "proxmox-services"), lab[node].machine.path("/usr/bin"))
    for name in SERVICES:
        lab[node].write("/etc/systemd/system/%s.service" % name, SERVICE)
    lab[node].shell("systemctl enable --now " + " ".join(SERVICES))
