"""Copies the disks of all machines after each step of a command, and boots the machines from such a copy.

A copy has all that was written, synced or not. tests/vms cuts the power of real kernels.
"""

import dataclasses
import fcntl
import json
import os
import re
import socket
import stat
import subprocess
from collections.abc import Iterable
from typing import Any

import harness
from lab import Cluster
from machines import CONF, TOOLS

FOLDERS = ("/etc/corosync", "/var/lib/corosync", "/var/lib/pve-cluster")
WRITTEN = "/etc/pve/written"
# Two cuts count as one if they differ only in these: files that change all the time, drafts, notes and old copies.
NOISE = re.compile(r"/(cfs\.db|history\.db|totemd_records|ringid_|backup/partial|nssdb/|pvecm-input|\.held-)"
                   r"|/nssdb\.pvecm-new/(?!cert9\.db$)|-(new|old)$|\.(new|tmp|old)$|\.[A-Za-z0-9]{6}$")
# No write begins while this file is locked. A slow reader would otherwise never find the disks at rest.
COPYING = "/run/copying"
# The folder exists only while /etc/pve is mounted.
WRITER = """for ((name = 0; ; name++)); do
        flock %s true
        echo $name 2>/dev/null >%s/$name && echo $name >>/run/acknowledged; sleep 0.3
    done""" % (COPYING, WRITTEN)
POWER_OFF = """kill -KILL $(pgrep -x 'totemd|cfsd|pvecm.*|totemctl|corosync-q.*') 2>/dev/null || true
    while pgrep -x -r D,R,S,T 'totemd|cfsd|pvecm.*|totemctl|corosync-q.*' >/dev/null; do sleep 0.02; done
    umount -l /etc/pve 2>/dev/null || true
    rm -rf /run/{cfsd,totemd,corosync,pvecm,pve-cluster}* /dev/shm/* /var/log/corosync/*
    find %s -mindepth 1 -delete
    cat /proc/sys/kernel/random/uuid >/run/boot_id""" % " ".join(FOLDERS)
# pvecm enables the device's unit when it starts the daemon, and disables it when it deletes this folder.
# Each machine has a name of its own for the mark, since pvecm copies the folder to new nodes.
ENABLED = "/etc/corosync/qdevice/enabled-$(uname -n)"
# What the units do. Until the process of totemd has its name, it is called setsid and then env.
BOOT = """cd /var/log/corosync
    if [[ -d /etc/corosync/qnetd ]]; then systemctl start corosync-qnetd; exit; fi
    systemctl start cfsd
    if [[ -e %(conf)s ]]; then
        systemctl start totemd
        until [[ -e /run/corosync.pid ]] && totemctl cmap -g totem.version || ! pgrep -x 'setsid|env|totemd'; do
            sleep 0.05
        done
    fi
    if [[ -e %(enabled)s ]]; then systemctl start corosync-qdevice; fi
    if [[ -e %(conf)s ]]; then until totemctl wake --boot; do sleep 5; done >wake.log 2>&1; fi""" % {
    "conf": CONF, "enabled": ENABLED}


@dataclasses.dataclass(frozen=True)
class File:
    mode: int
    modified_ns: int
    content: bytes


Disks = dict[int, dict[str, File]]  # by machine and path


@dataclasses.dataclass
class Cut:
    after: str
    disks: Disks
    acknowledged: list[str]  # names in WRITTEN


class Power:
    """The power supply of `lab`, whose machines have health_lab's systemctl."""

    def __init__(self, lab: Cluster) -> None:
        self.lab = lab
        self.socket_path = os.path.join(lab.state, "steps")
        self.boots: dict[int, "subprocess.Popen[str]"] = {}
        self.roots: dict[int, str] = {}
        for machine in lab:
            self.roots[machine] = "/proc/%s/root" % lab.holder("node%d" % machine)
            machine.shell("cd %s; rm totemd cfsd pvecm; touch /run/boot_id; "
                          "mount --bind /run/boot_id /proc/sys/kernel/random/boot_id" % TOOLS)
            machine.run("sed", "-i", "1a touch " + ENABLED, TOOLS + "/corosync-qdevice")
            for program in "totemd", "cfsd", "pvecm":
                machine.write(TOOLS + "/" + program, '#!/bin/sh\nSTEP_SOCKET=%s LD_PRELOAD=%s exec %s "$@"\n' % (
                    self.socket_path, harness.library("stop_at_steps"), os.path.join(harness.BIN, program)), "755")

    def read(self, machine: int, path: str) -> str:
        """Empty if the file is missing. Unlike cat on that machine, this costs almost no processor time."""
        try:
            with open(self.roots[machine] + path, errors="replace") as file:
                return file.read()
        except OSError:
            return ""

    def read_json(self, machine: int, path: str) -> dict[str, Any]:
        return dict(json.loads(self.read(machine, path) or "{}"))

    def disk(self, machine: int) -> dict[str, File]:
        root, files = self.roots[machine], {}
        for top in FOLDERS:
            for folder, folders, names in os.walk(root + top):
                for path in (os.path.join(folder, name) for name in folders + names):
                    status = os.stat(path)
                    content = b""
                    if stat.S_ISREG(status.st_mode):
                        with open(path, "rb") as file:
                            content = file.read()
                    files[path[len(root):]] = File(status.st_mode, status.st_mtime_ns, content)
        return files

    def disks(self) -> Disks:
        """As of one instant, since they are read until nothing has changed between two readings."""
        last = None
        for _ in range(1000):
            try:
                present = {machine: self.disk(machine) for machine in self.lab}
            except FileNotFoundError:
                continue
            if present == last:
                return present
            last = present
        raise AssertionError("the disks never rest")

    def off(self, machines: Iterable[int]) -> None:
        """Their disks are empty afterwards."""
        for machine in machines:
            if boot := self.boots.pop(machine, None):
                self.lab[machine].run("bash", "-c", "kill -KILL -- -$(</run/boot.pid)", check=False)
                self.finish(boot)
            self.lab[machine].shell(POWER_OFF)

    def finish(self, child: "subprocess.Popen[str]") -> str:
        self.lab.children.remove(child)
        return child.communicate(timeout=60)[0]

    def load(self, disks: Disks) -> None:
        """Cuts the power of these machines, and gives them these disks."""
        self.off(disks)
        for machine, files in disks.items():
            for name, file in files.items():
                path = self.roots[machine] + name
                if stat.S_ISDIR(file.mode):
                    os.mkdir(path)
                else:
                    with open(path, "wb") as out:
                        out.write(file.content)
                os.chmod(path, stat.S_IMODE(file.mode))
                os.utime(path, ns=(file.modified_ns, file.modified_ns))

    def cut(self, *machines: int) -> None:
        self.load({machine: files for machine, files in self.disks().items() if machine in machines})

    def boot(self, *machines: int) -> None:
        for machine in machines:
            self.boots[machine] = self.start_group(machine, "boot", BOOT)

    def have_booted(self, machines: Iterable[int]) -> bool:
        return all(self.boots[machine].poll() is not None for machine in machines)

    def start_group(self, machine: int, name: str, script: str) -> "subprocess.Popen[str]":
        """The script gets a process group, whose id is in /run/NAME.pid."""
        child = self.lab[machine].popen("setsid", "bash", "-c",
                                        "echo $$ >/run/%s.pid; echo; exec &>/dev/null; %s" % (name, script))
        assert child.stdout
        child.stdout.readline()
        return child


class Recorder:
    """Runs one command while the node `writer` writes files, and keeps a cut after each of its steps."""

    def __init__(self, power: Power, writer: int) -> None:
        self.power, self.writer = power, writer
        self.cuts: dict[Any, Cut] = {}
        self.steps_in_tree = 0

    def written(self) -> list[str]:
        return self.power.read(self.writer, "/run/acknowledged").split()

    def copy(self, after: str) -> Cut:
        with open(self.power.roots[self.writer] + COPYING, "a") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            acknowledged = self.written()  # first, so that the disks must have all of them
            return Cut(after, self.power.disks(), acknowledged)

    def state(self, cut: Cut) -> Any:
        return self.steps_in_tree, frozenset(
            (machine, path, file.content) for machine, files in cut.disks.items()
            for path, file in files.items() if not NOISE.search(path))

    def note(self, step: str) -> None:
        _, program, call, path = step.split(" ", 3)
        in_tree = program == "pvecm" and call != "sync" and path.startswith("/etc/pve/")
        if in_tree or path.startswith(FOLDERS):
            self.steps_in_tree += in_tree
            cut = self.copy(step)
            self.cuts.setdefault(self.state(cut), cut)

    def serve(self, listener: socket.socket) -> bool:
        """False if no program has taken a step for a moment."""
        try:
            connection, _ = listener.accept()
        except TimeoutError:
            return False
        with connection:
            connection.settimeout(60)
            if step := connection.recv(8192):
                self.note(step.decode())
        return True

    def record(self, node: int, command: str) -> list[Cut]:
        """The last cut comes after the end of the command, which must succeed."""
        power, lab = self.power, self.power.lab
        lab[self.writer].shell("rm -f /run/acknowledged")
        writer = power.start_group(self.writer, "writer", WRITER)
        before = self.state(self.copy(""))
        deadline = harness.now() + 600
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(power.socket_path)
            listener.listen()
            listener.settimeout(0.2)
            child = lab[node].popen("bash", "-c", command)
            while child.poll() is None:
                self.serve(listener)
                assert harness.now() < deadline, "%s does not end" % command
            said = power.finish(child)
            assert child.returncode == 0, "%s: exit %d\n%s" % (command, child.returncode, said)
            # The daemons take their last steps, and files are written in the new state.
            count = len(self.written())
            while self.serve(listener) or len(self.copy("").acknowledged) < count + 3:
                assert harness.now() < deadline, "node%d cannot write after %s" % (self.writer, command)
            os.unlink(power.socket_path)
        last = self.copy("the end")
        lab[self.writer].shell("kill -KILL -- -$(</run/writer.pid)")
        power.finish(writer)
        return [cut for state, cut in self.cuts.items() if state not in (before, self.state(last))] + [last]
