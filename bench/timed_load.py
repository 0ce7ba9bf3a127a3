"""timed_load.py NODE NODES MESSAGES WRITES START WATCH: the simulator's default load on one real node.

MESSAGES and WRITES are the whole cluster's rates per second. The nodes take turns at random moments, from the monotonic
time START on, and also write as Proxmox's HA does. WATCH is `status` or `delay`. Each line of the output begins with
the time in milliseconds:

    NOW delivered SENT    a message of any node, which was sent at SENT
    NOW written BEGAN     a file of 1 KiB has been replaced as Proxmox does it
    NOW writable MEMBERS  with `status`: the files have become writable with so many members
    NOW crossed SENT      with `delay`: a UDP packet, which was sent at SENT, has reached the next node
"""

import contextlib
import ctypes
import itertools
import json
import multiprocessing
import os
import random
import socket
import sys
import threading
import time
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "e2e"))
import proxmox_load  # noqa: E402

HA_ROUND = 10
CLOSED_PORT = 9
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


def take_turns(node: int, nodes: int, rate: float, start: float, action: Callable[[], object]) -> None:
    """All nodes draw the same moments."""
    draw, moment = random.Random("%s %s" % (start, action.__name__)), start
    for turn in itertools.cycle(range(1, nodes + 1)):
        moment += draw.expovariate(rate)
        if turn == node:
            proxmox_load.rest(moment)
            action()


def run_ha(service: Callable[[], None], start: float) -> None:
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)  # its lines have another format
    proxmox_load.rest(start)
    service()


def write() -> None:
    """Only the main thread may call this, or the replace is three changes instead of one."""
    with contextlib.suppress(OSError):  # without quorum there is no latency to report
        began = now()
        proxmox_load.put("%s/load_%s" % (MOUNT, proxmox_load.HOST), "x" * 1024)
        say("written", began)


def watch_status() -> None:
    members = 0
    while True:
        time.sleep(0.02)
        with open(MOUNT + "/.status") as file:
            status = json.load(file)
        before, members = members, len(status["members"]) if status["writable"] else 0
        if members not in (0, before):
            say("writable", members)


def watch_delay(peer: int) -> None:
    """The peer's kernel refuses each packet by ICMP, which the delay line does not delay."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect(("10.99.0.%d" % peer, CLOSED_PORT))
        probe.settimeout(1)
        while True:
            time.sleep(1.1)  # the kernel refuses only one packet a second
            sent = now()
            try:
                probe.send(b"?")
                probe.recv(1)
            except ConnectionRefusedError:
                say("crossed", sent)
            except TimeoutError:
                pass  # lost while the delay line took over


def main() -> None:
    node, nodes = map(int, sys.argv[1:3])
    messages, writes, start = map(float, sys.argv[3:6])
    # The agents are spread over a round as in the simulator, and the first node is also the manager.
    for service, shift in [(proxmox_load.agent, (node - 1) / nodes)] + [(proxmox_load.manager, 1 / 7)] * (node == 1):
        multiprocessing.Process(target=run_ha, args=(service, start + HA_ROUND * shift), daemon=True).start()
    cpg = ctypes.CDLL("libcpg.so.4")
    handle = ctypes.c_uint64()
    deliver = Deliver(lambda _, group, node, pid, data, size: say("delivered", ctypes.string_at(data).decode()))
    callbacks = (Deliver * 2)(deliver)
    if cpg.cpg_initialize(ctypes.byref(handle), callbacks) != CS_OK or \
            cpg.cpg_join(handle, ctypes.byref(GroupName(5, b"timed"))) != CS_OK:
        sys.exit("cannot join a group")

    def send() -> None:
        cpg.cpg_mcast_joined(handle, CPG_TYPE_AGREED, ctypes.byref(Vector(now().encode().ljust(200, b"\0"), 200)), 1)

    watch = {"status": watch_status, "delay": lambda: watch_delay(node % nodes + 1)}[sys.argv[6]]
    for job in (watch, lambda: cpg.cpg_dispatch(handle, CS_DISPATCH_BLOCKING),
                lambda: take_turns(node, nodes, messages, start, send)):
        threading.Thread(target=job, daemon=True).start()
    take_turns(node, nodes, writes, start, write)


if __name__ == "__main__":
    main()
