"""One writer that does what Proxmox's programs do, each piece of work after the last: a client of bench/files.

usage: proxmox_writer.py files|mount|pmxcfs SECONDS WORK...

change   one change: the renewal of a lock
replace  a file is written as NAME.tmp.PID and renamed, which is three changes
locked   a replace under a lock, which is five
guest    a new guest: its file, 0.1 s under the storage's lock, its file again, and a locked update; thirteen changes
stat     the attributes of a guest's file, by its path; the model has none

`files` works in the /etc/pve of cfsd, and `mount` in any, where it counts no operations.
`pmxcfs` is a model of it on the ring: for each change it sends one group message, and waits
for its delivery. It leaves out FUSE and the database, so the real pmxcfs is slower. Each work is repeated for SECONDS,
and at least twice. The output is JSON: for each work, the times in ms, and the token rotations and operations of all.
"""

import ctypes
import json
import os
import sys
import time
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "e2e"))
from proxmox_load import LOCKS, put  # noqa: E402
from timed_load import CPG_TYPE_AGREED, CS_OK, Deliver, GroupName, Vector  # noqa: E402

CS_DISPATCH_ONE, CS_ERR_TRY_AGAIN, CMAP_MAP_STATS = 1, 6, 1
GUEST = "/etc/pve/nodes/node1/qemu-server/99999.conf"
MARK = "/var/lib/pve-cluster/cfs.db.mark"
MARK_INDEX = slice(21, 29)  # the log index of the last stored operation; see cfs/store/mark_file.cc


def call(function: Callable[..., int], *arguments: object) -> None:
    while (status := function(*arguments)) == CS_ERR_TRY_AGAIN:
        time.sleep(0.001)
    if status != CS_OK:
        sys.exit("%s: error %d" % (function.__name__, status))


class Mount:
    def __init__(self) -> None:
        os.makedirs(LOCKS + "/bench", exist_ok=True)
        os.makedirs(os.path.dirname(GUEST), exist_ok=True)
        put(GUEST, "memory: 512")

    def change(self) -> None:
        os.utime(LOCKS + "/bench", (0, time.time()))

    def replace(self, size: int) -> None:
        put("/etc/pve/bench.cfg", str(time.time()).ljust(size))

    def lock(self) -> None:
        os.mkdir(LOCKS + "/bench_cfg")

    def unlock(self) -> None:
        os.rmdir(LOCKS + "/bench_cfg")

    def operations(self) -> int:
        return 0


class Files(Mount):
    def operations(self) -> int:
        """Of all nodes. While the disk is behind, the count is too."""
        with open(MARK, "rb") as mark:
            return int.from_bytes(mark.read()[MARK_INDEX], "little")


class Pmxcfs:
    def __init__(self) -> None:
        self.cpg, self.handle, self.delivered = ctypes.CDLL("libcpg.so.4"), ctypes.c_uint64(), 0
        self.callbacks = (Deliver * 2)(Deliver(self.deliver))
        call(self.cpg.cpg_initialize, ctypes.byref(self.handle), self.callbacks)
        call(self.cpg.cpg_join, self.handle, ctypes.byref(GroupName(5, b"model")))

    def deliver(self, *_: object) -> None:
        self.delivered += 1

    def change(self, size: int = 0) -> None:
        before, message = self.delivered, bytes(100 + size)
        call(self.cpg.cpg_mcast_joined, self.handle, CPG_TYPE_AGREED, ctypes.byref(Vector(message, len(message))), 1)
        while self.delivered == before:
            call(self.cpg.cpg_dispatch, self.handle, CS_DISPATCH_ONE)

    def replace(self, size: int) -> None:
        for each in 0, size, 0:
            self.change(each)

    lock = unlock = change

    def operations(self) -> int:
        return self.delivered


Writer = Mount | Pmxcfs


def locked(writer: Writer, size: int = 600) -> None:
    writer.lock()
    writer.replace(size)
    writer.unlock()


def guest(writer: Writer) -> None:
    writer.replace(20)
    writer.lock()
    time.sleep(0.1)
    writer.unlock()
    writer.replace(700)
    locked(writer, 6000)


WORK: dict[str, Callable[[Writer], object]] = {
    "change": lambda writer: writer.change(), "replace": lambda writer: writer.replace(600),
    "locked": locked, "guest": guest, "stat": lambda _: os.stat(GUEST)}


class Ring:
    def __init__(self) -> None:
        self.cmap, self.handle = ctypes.CDLL("libcmap.so.4"), ctypes.c_uint64()
        call(self.cmap.cmap_initialize_map, ctypes.byref(self.handle), CMAP_MAP_STATS)

    def rotations(self) -> int:
        count = ctypes.c_uint64()
        call(self.cmap.cmap_get_uint64, self.handle, b"stats.srp.orf_token_rx", ctypes.byref(count))
        return count.value


def measure(writer: Writer, ring: Ring, work: str, seconds: float) -> dict[str, object]:
    times: list[float] = []
    operations, rotations, end = writer.operations(), ring.rotations(), time.perf_counter() + seconds
    while (start := time.perf_counter()) < end or len(times) < 2:
        WORK[work](writer)
        times.append((time.perf_counter() - start) * 1000)
    return {"times": times, "rotations": ring.rotations() - rotations, "operations": writer.operations() - operations}


def main() -> None:
    kind, seconds, *works = sys.argv[1:]
    ring = Ring()
    writer: Writer = Files() if kind == "files" else Mount() if kind == "mount" else Pmxcfs()
    writer.change()  # so that the first one that counts follows another too
    print(json.dumps({work: measure(writer, ring, work, float(seconds)) for work in works}))


if __name__ == "__main__":
    main()
