"""Exhausts one guest's memory and processor, as Proxmox's virtual machines can, and times writes on another."""

import contextlib
import statistics

READS_PER_SECOND = 5  # a hard disk, slowed as much as emulation slows the processor
DROP_IN = "/run/systemd/system/cfsd.service.d/unprotected.conf"
UNPROTECTED = """[Service]
Slice=system.slice
CPUWeight=100
IOWeight=100
MemoryLow=0
MemorySwapMax=infinity
LimitMEMLOCK=0
CapabilityBoundingSet=~CAP_IPC_LOCK CAP_SYS_RESOURCE
"""

# Four processes spin. Sixteen sweep over 120 MiB more than the machine has available.
GUESTS = """
import mmap, os, re
size = (int(re.search(r"MemAvailable: +(\\d+)", open("/proc/meminfo").read())[1]) + 120 * 1024) * 1024 // 16
for number in range(20):
    if os.fork() == 0:
        memory = mmap.mmap(-1, size if number < 16 else 1, mmap.MAP_PRIVATE)
        while True:
            for offset in range(0, len(memory), 4096):
                memory[offset] = 1
os.wait()
"""

# Prints the seconds of each of six locked updates, as Proxmox makes them.
WRITER = """
import os, time
for _ in range(6):
    time.sleep(2)
    start, temporary = time.monotonic(), "/etc/pve/user.cfg.tmp.%d" % os.getpid()
    os.mkdir("/etc/pve/lock")
    with open(temporary, "x") as file:
        file.write("x" * 6000)
    os.rename(temporary, "/etc/pve/user.cfg")
    os.rmdir("/etc/pve/lock")
    print(time.monotonic() - start)
"""

USAGE = """cd /proc/$(systemctl show --value -p MainPID cfsd)
    awk '/^VmSwap/ {print $2}' status
    awk '{print $12}' stat"""


def lift_protection(guest):
    """Until restore_protection(), cfsd competes with the guests like any other service."""
    guest.run(f"install -D -m 644 /dev/stdin {DROP_IN}; systemctl daemon-reload; systemctl restart cfsd", UNPROTECTED)


def restore_protection(guest):
    """As an upgrade does it: systemd reads the new unit while the old cfsd runs."""
    guest.run(f"rm {DROP_IN}; systemctl daemon-reload; systemctl restart cfsd")


def limit_reads(guest, per_second):
    """Of the system's disk and the swap disk; 0 lifts the limit."""
    for drive in "root", "virtio0":
        guest.monitor(f"block_set_io_throttle {drive} 0 0 0 0 {per_second} 0")


@contextlib.contextmanager
def exhausted(guest):
    guest.run("""cat >/root/guests.py; mkswap -q /dev/vdb; swapon /dev/vdb
        systemd-run -q --unit guests --slice qemu.slice -p CPUWeight=100 python3 /root/guests.py
        until (($(awk '/vdb/ {print $4}' /proc/swaps) > 100000)); do sleep 2; systemctl -q is-active guests; done""",
              GUESTS)
    yield
    guest.run("systemctl -q is-active guests; systemctl stop guests; swapoff /dev/vdb")


def update_seconds(guest):
    return [float(word) for word in guest.run("python3", WRITER).split()]


def measure(sound, overloaded):
    """The seconds of updates on the sound guest, and what cfsd has suffered on the other."""
    calm = update_seconds(sound)
    _, faults_before = map(int, overloaded.run(USAGE).split())
    with exhausted(overloaded):
        limit_reads(overloaded, READS_PER_SECOND)  # only now that the memory is full, which saves minutes
        seconds = update_seconds(sound)
        limit_reads(overloaded, 0)
        swapped, faults = map(int, overloaded.run(USAGE).split())
    return {"calm mean": statistics.fmean(calm), "calm longest": max(calm), "mean": statistics.fmean(seconds),
            "longest": max(seconds), "swapped KiB": swapped, "major faults": faults - faults_before}
