"""timed_load.py NODE MESSAGES WRITES: the simulator's default load on one real node, at random moments.

MESSAGES and WRITES are rates per second. Each line of the output begins with the time in milliseconds:

    NOW delivered SENT    a message of any node, which was sent at SENT
    NOW written BEGAN     a file of 1 KiB has been replaced, in three changes
    NOW writable MEMBERS  the files have become writable with so many members
"""

import ctypes
import json
import os
import random
import sys
import threading
import time
from collections.abc import Callable

MOUNT = "/etc/pve"
CS_OK, CS_DISPATCH_BLOCKING, CPG_TYPE_AGREED = 1, 3, 2
Deliver = ctypes.CFUNCTYPE(None, ctypes.c_uint64, ctypes.c_void_p, ctypes.c_uint32, ctypes.c_uint32, ctypes.c_void_p,
                           ctypes.c_size_t)


class GroupName(ctypes.Structure):
    _fields_ = [("length", ctypes.c_uint32), ("value", ctypes.c_char * 128)]


class Vector(ctypes.Structure):
    _fields_ = [("base", ctypes.c_char_p), ("length", ctypes.c_size_t)]


def now() -> str:
    return "%.3f" % (1000 * time.monotonic())


def say(*words: object) -> None:
    os.write(1, (" ".join(map(str, [now(), *words])) + "\n").encode())


def at_random(rate: float, action: Callable[[], object]) -> None:
    def repeat() -> None:
        while True:
            time.sleep(random.expovariate(rate))
            action()
    threading.Thread(target=repeat, daemon=True).start()


def write(node: str) -> None:
    try:
        path, began = "%s/load%s" % (MOUNT, node), now()
        with open(path + ".new", "wb") as file:
            file.write(bytes(1024))
        os.rename(path + ".new", path)
        say("written", began)
    except OSError:
        pass  # not mounted yet, or without quorum: there is no latency to report


def watch_status() -> None:
    members = 0
    while True:
        time.sleep(0.02)
        if os.path.ismount(MOUNT):
            with open(MOUNT + "/.status") as file:
                status = json.load(file)
            before, members = members, len(status["members"]) if status["writable"] else 0
            if members not in (0, before):
                say("writable", members)


def main() -> None:
    cpg = ctypes.CDLL("libcpg.so.4")
    handle = ctypes.c_uint64()
    deliver = Deliver(lambda _, group, node, pid, data, size: say("delivered", ctypes.string_at(data).decode()))
    callbacks = (Deliver * 2)(deliver)
    if cpg.cpg_initialize(ctypes.byref(handle), callbacks) != CS_OK or \
            cpg.cpg_join(handle, ctypes.byref(GroupName(5, b"timed"))) != CS_OK:
        sys.exit("cannot join a group")
    at_random(float(sys.argv[2]), lambda: cpg.cpg_mcast_joined(
        handle, CPG_TYPE_AGREED, ctypes.byref(Vector(now().encode().ljust(200, b"\0"), 200)), 1))
    at_random(float(sys.argv[3]), lambda: write(sys.argv[1]))
    threading.Thread(target=watch_status, daemon=True).start()
    cpg.cpg_dispatch(handle, CS_DISPATCH_BLOCKING)


if __name__ == "__main__":
    main()
