"""Guests in qemu, on the image that tests/vms/run has made.

Guest N is vmN. Its eth0 (192.168.15.N) is for ssh. Its eth1 (10.10.10.N) and its spare eth2 lead to the cluster's
switch. /dev/vdb is one disk that all share. A guest that resets itself stays off.
"""

import os
import shlex
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import switch

# Seconds. Emulation is slow, so a deadline only tells a hang from progress.
DEADLINE = 400

# Runs in the template. A copy learns its number from its disk's serial number.
BECOME_NODE = f"""
    while node=$(</sys/block/vda/serial); ((node == {switch.TEMPLATE})); do sleep 0.5; done
    echo vm$node >/proc/sys/kernel/hostname
    printf '%s\\n' "address flush dev eth"{{0,1}} \\
        "link set eth"{{"0 address 02:00:00:00:00","1 address 02:00:00:00:01","2 address 02:00:00:00:02"}}:0$node \\
        "address add 10.10.10.$node/24 dev eth1" "address add 192.168.15.$node/24 dev eth0" | ip -batch -
"""


def work(name):
    return Path(os.environ["QUORATE_VMS"], name)


def log(name):
    return Path(os.environ["QUORATE_VM_LOGS"], name)


def wait_for(what, condition):
    deadline = time.monotonic() + DEADLINE
    while True:
        began = time.monotonic()
        if value := condition():
            return value
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {DEADLINE} s: {what}")
        time.sleep(min(1 + 2 * (time.monotonic() - began), 8))  # polling must leave the guest time to work


def each(guests, action):
    """Calls `action` for all guests at once."""
    with ThreadPoolExecutor() as pool:
        return list(pool.map(action, guests))


def power_off(*guests):
    """All at once. This loses their page caches, but not what has reached their disks."""
    processes = [process for guest in guests for process in (guest.qemu, guest.connection) if process]
    for process in processes:
        process.kill()
    for process in processes:
        process.wait()
        process.stdin.close()


def new_shared_disk():
    with work("shared.img").open("wb") as disk:
        disk.truncate(256 << 20)


def new_guests():
    """Three guests, to be resumed from the snapshot of one template. That is far cheaper than three boots."""
    new_shared_disk()
    if not work("template.qcow2").exists():
        template = Guest(switch.TEMPLATE, "base.img", "raw")
        try:
            template.boot()
            template.run(f"sync; bash -c {shlex.quote(BECOME_NODE)} &>/dev/console &")
            template.monitor(f'migrate "exec:cat >{work("template.memory")}"\nquit')
            template.qemu.wait(DEADLINE)
        finally:
            power_off(template)
        template.disk.rename(work("template.qcow2"))
    return [Guest(node, "template.qcow2", "qcow2") for node in switch.NODES]


class Guest:
    def __init__(self, node, image, image_format):
        self.node, self.name = node, f"vm{node}"
        self.qemu = self.connection = None
        self.disk, self.socket = work(f"{self.name}.qcow2"), work(f"{self.name}.ssh")
        subprocess.run(["qemu-img", "create", "-q", "-fqcow2", "-F", image_format, "-b", work(image), self.disk],
                       check=True)

    def alive(self):
        return self.qemu is not None and self.qemu.poll() is None

    def boot(self, security="capability"):
        self.start(security=security)
        self.run("systemctl start multi-user.target")

    def resume_template(self):
        self.start("-incoming", f"exec:cat {work('template.memory')}")
        self.run(f"date --set @{time.time()}")

    def start(self, *qemu_options, security="capability"):
        power_off(self)
        # With random addresses, qemu would translate each program again at every start.
        options = ("console=ttyS0 quiet mitigations=off cryptomgr.notests no_timer_check tsc=reliable norandmaps "
                   f"panic=-1 init_on_alloc=0 lsm={security} audit=0 net.ifnames=0 node={self.node} "
                   f"systemd.hostname={self.name} systemd.machine_id={self.node:032}")
        command = ["qemu-system-x86_64", "-nodefaults", "-display", "none", "-no-reboot", "-accel", "tcg", "-m", "768",
                   "-kernel", work("kernel"), "-initrd", work("initrd"), "-append", options,
                   "-drive", f"file={self.disk},if=none,id=root,cache=unsafe",
                   "-device", f"virtio-blk-pci,drive=root,serial={self.node}",
                   "-drive", f"file={work('shared.img')},if=virtio,cache=unsafe,format=raw,file.locking=off",
                   "-chardev", f"file,id=console,path={log(self.name + '.console')},append=on",
                   "-serial", "chardev:console", "-monitor", "stdio", "-device", "virtio-rng-pci",
                   "-device", "vmgenid", *qemu_options]  # vmgenid gives each copy its own random numbers
        for nic in range(3):
            mac = f"02:00:00:00:{nic:02}:{self.node:02}"
            command += ["-netdev", f"tap,id=net{nic},ifname={switch.port(self.node, nic)},script=no,downscript=no",
                        "-device", f"virtio-net-pci,id=eth{nic},netdev=net{nic},mac={mac},romfile="]
        self.qemu = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0,
                                     start_new_session=True)
        self.socket.unlink(missing_ok=True)
        wait_for(f"{self.name} accepts ssh", self.connected)

    def connected(self):
        """All commands share one connection, since a key exchange takes seconds."""
        assert self.alive(), f"{self.name} stopped while it booted; see {log(self.name + '.console')}"
        if self.connection is None or self.connection.poll() is not None:
            if self.connection:
                self.connection.stdin.close()
            self.connection = subprocess.Popen(self.ssh("-MNq"), stdin=subprocess.PIPE)
        return self.socket.exists()

    def ssh(self, *words):
        return ["ssh", "-F", "none", "-S", self.socket, "-i", work("id_ed25519"), "-oBatchMode=yes",
                f"-oUserKnownHostsFile={work('ssh_known_hosts')}", f"root@192.168.15.{self.node}", *words]

    def attempt(self, script, stdin=""):
        assert self.alive(), f"{self.name} is off; see {log(self.name + '.console')}"
        return subprocess.run(self.ssh("set -e\n" + script), input=stdin, capture_output=True, text=True,
                              errors="replace", timeout=DEADLINE)

    def run(self, script, stdin=""):
        done = self.attempt(script, stdin)
        assert done.returncode == 0, f"{self.name}: status {done.returncode} of {script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def succeeds(self, script):
        return self.attempt(script).returncode == 0

    def wait_until(self, script):
        wait_for(f"{self.name}: {script}", lambda: self.succeeds(script))

    def ring_log(self):
        return self.run("journalctl -b -o cat -t corosync -t totemd")

    def pause(self, seconds):
        """Its clock runs on."""
        self.qemu.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        self.qemu.send_signal(signal.SIGCONT)

    def monitor(self, command):
        self.qemu.stdin.write(f"{command}\n".encode())

    def set_carrier(self, nic, present):
        self.monitor(f"set_link eth{nic} {'on' if present else 'off'}")


class Writer:
    """Appends unique lines to a file of a guest, until a write fails. The host keeps the acknowledged ones."""

    def __init__(self, guest, path, interval, command="echo $line"):
        self.guest, self.path, self.acknowledged = guest, path, []
        script = f"""set -e
            while read -t {interval} || (($? > 128)); do
                line={guest.name}.{time.monotonic_ns()}.$((++count))
                {{ {command}; }} >>{path}
                echo $line
            done"""
        self.process = subprocess.Popen(guest.ssh(script), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self.collect, daemon=True)
        self.reader.start()

    def collect(self):
        with self.process.stdout as lines:
            for line in lines:
                self.acknowledged.append(line.strip())

    def wait_progress(self, lines=2):
        wanted = len(self.acknowledged) + lines

        def reached():
            assert self.process.poll() is None, f"{self.guest.name}: a write to {self.path} failed"
            return len(self.acknowledged) >= wanted
        wait_for(f"{self.guest.name} writes to {self.path}", reached)

    def stop(self):
        if self.process.stdin.closed:
            return
        self.process.stdin.close()
        status = self.process.wait(DEADLINE)
        self.reader.join()
        assert status == 0 or not self.guest.alive(), f"{self.guest.name}: a write to {self.path} failed"
