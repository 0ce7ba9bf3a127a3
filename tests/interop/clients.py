#!/usr/bin/env python3
"""clients.py shutdown-tracker no|yes|silent | qdevice NAME VOTE: a client of Debian's libraries that the
tools of administrators meet: one that is asked before the engine shuts down, or a quorum device.
Says "ready" once the engine knows it, and lives until it is ended.

clients.py zero-copy BYTES...: sends messages of so many bytes out of a buffer that it shares with the engine,
and prints what became of each.

clients.py zero-copy-buffers COUNT BYTES: allocates so many buffers, sends each, frees them, and prints how many
were sent.

clients.py votes-tracker: prints what it is told of votes.

clients.py member: joins a group and prints who leaves it, and why."""

import ctypes
import select
import sys

OK = 1
TRY_AGAIN = 6
ONE, ONE_NONBLOCKING = 1, 4
AGREED = 2
ANSWERS = {"no": 0, "yes": 1}


def checked(what, error):
    if error != OK:
        sys.exit("%s: error %d" % (what, error))


def shutdown_tracker(answer):
    cfg = ctypes.CDLL("libcfg.so.7")
    handle = ctypes.c_uint64()

    @ctypes.CFUNCTYPE(None, ctypes.c_uint64, ctypes.c_int)
    def asked(door, _flags):
        if answer in ANSWERS:
            cfg.corosync_cfg_replyto_shutdown(ctypes.c_uint64(door), ANSWERS[answer])

    callbacks = (ctypes.c_void_p * 1)(ctypes.cast(asked, ctypes.c_void_p))
    checked("initialize", cfg.corosync_cfg_initialize(ctypes.byref(handle), callbacks))
    checked("trackstart", cfg.corosync_cfg_trackstart(handle, ctypes.c_uint8(0)))
    door = ctypes.c_int()
    cfg.corosync_cfg_fd_get(handle, ctypes.byref(door))
    print("ready", flush=True)
    while select.select([door.value], [], []):
        if cfg.corosync_cfg_dispatch(handle, ONE_NONBLOCKING) not in (OK, TRY_AGAIN):
            return


class RingId(ctypes.Structure):
    _fields_ = [("node", ctypes.c_uint32), ("seq", ctypes.c_uint64)]


def qdevice(name, vote):
    votes = ctypes.CDLL("libvotequorum.so.8")
    handle, ring = ctypes.c_uint64(), RingId()

    @ctypes.CFUNCTYPE(None, ctypes.c_uint64, ctypes.c_uint64, RingId, ctypes.c_uint32, ctypes.c_void_p)
    def on_nodelist(_door, _context, now, _count, _nodes):
        ring.node, ring.seq = now.node, now.seq

    callbacks = (ctypes.c_void_p * 3)(None, None, ctypes.cast(on_nodelist, ctypes.c_void_p))
    checked("initialize", votes.votequorum_initialize(ctypes.byref(handle), callbacks))
    checked("register", votes.votequorum_qdevice_register(handle, name.encode()))
    checked("trackstart", votes.votequorum_trackstart(handle, ctypes.c_uint64(0), 3))
    door = ctypes.c_int()
    votes.votequorum_fd_get(handle, ctypes.byref(door))
    ready = False
    while True:
        while select.select([door.value], [], [], 0.5)[0]:
            checked("dispatch", votes.votequorum_dispatch(handle, ONE_NONBLOCKING))
        votes.votequorum_qdevice_poll(handle, name.encode(), int(vote), ring)
        if not ready:
            print("ready", flush=True)
        ready = True


class GroupName(ctypes.Structure):
    _fields_ = [("length", ctypes.c_uint32), ("value", ctypes.c_char * 128)]


def zero_copy(*sizes):
    cpg = ctypes.CDLL("libcpg.so.4")
    handle, buffer, group = ctypes.c_uint64(), ctypes.c_void_p(), GroupName(4, b"zero")
    delivered = []

    @ctypes.CFUNCTYPE(None, ctypes.c_uint64, ctypes.c_void_p, ctypes.c_uint32, ctypes.c_uint32, ctypes.c_void_p,
                      ctypes.c_size_t)
    def on_message(_door, _group, _node, _pid, message, size):
        delivered.append(ctypes.string_at(message, size))

    callbacks = (ctypes.c_void_p * 2)(ctypes.cast(on_message, ctypes.c_void_p), None)
    checked("initialize", cpg.cpg_initialize(ctypes.byref(handle), callbacks))
    checked("join", cpg.cpg_join(handle, ctypes.byref(group)))
    checked("alloc", cpg.cpg_zcb_alloc(handle, ctypes.c_size_t(max(map(int, sizes))), ctypes.byref(buffer)))
    for number, size in enumerate(map(int, sizes)):
        message = bytes([ord("a") + number]) * size
        ctypes.memmove(buffer, message, size)
        error = cpg.cpg_zcb_mcast_joined(handle, AGREED, buffer, ctypes.c_size_t(size))
        while error == OK and not delivered:
            checked("dispatch", cpg.cpg_dispatch(handle, ONE))
        print(size, error, delivered == [message], flush=True)
        delivered.clear()
    checked("free", cpg.cpg_zcb_free(handle, buffer))
    print("after the end", cpg.cpg_finalize(handle), flush=True)


def zero_copy_buffers(count, size):
    cpg = ctypes.CDLL("libcpg.so.4")
    handle, group, size = ctypes.c_uint64(), GroupName(4, b"zero"), ctypes.c_size_t(int(size))
    checked("initialize", cpg.cpg_initialize(ctypes.byref(handle), (ctypes.c_void_p * 2)()))
    checked("join", cpg.cpg_join(handle, ctypes.byref(group)))
    buffers = [ctypes.c_void_p() for _ in range(int(count))]
    for buffer in buffers:
        checked("alloc", cpg.cpg_zcb_alloc(handle, size, ctypes.byref(buffer)))
    sent = 0
    for buffer in buffers:
        error = TRY_AGAIN
        while error == TRY_AGAIN:
            error = cpg.cpg_zcb_mcast_joined(handle, AGREED, buffer, size)
        sent += error == OK
    for buffer in buffers:
        checked("free", cpg.cpg_zcb_free(handle, buffer))
    checked("finalize", cpg.cpg_finalize(handle))
    print("sent", sent, flush=True)


class Address(ctypes.Structure):
    _fields_ = [("node", ctypes.c_uint32), ("pid", ctypes.c_uint32), ("reason", ctypes.c_uint32)]


def member():
    cpg = ctypes.CDLL("libcpg.so.4")
    handle, group = ctypes.c_uint64(), GroupName(4, b"live")

    @ctypes.CFUNCTYPE(None, ctypes.c_uint64, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t,
                      ctypes.POINTER(Address), ctypes.c_size_t, ctypes.c_void_p, ctypes.c_size_t)
    def on_change(_door, _group, _members, count, left, left_count, _joined, _joined_count):
        for address in left[:left_count]:
            print("left", address.node, address.reason, flush=True)
        if not left_count:
            print("members", count, flush=True)

    callbacks = (ctypes.c_void_p * 2)(None, ctypes.cast(on_change, ctypes.c_void_p))
    checked("initialize", cpg.cpg_initialize(ctypes.byref(handle), callbacks))
    checked("join", cpg.cpg_join(handle, ctypes.byref(group)))
    while True:
        checked("dispatch", cpg.cpg_dispatch(handle, ONE))


def votes_tracker():
    votes = ctypes.CDLL("libvotequorum.so.8")
    handle = ctypes.c_uint64()

    @ctypes.CFUNCTYPE(None, ctypes.c_uint64, ctypes.c_uint64, ctypes.c_uint32)
    def on_expected(_door, context, expected):
        print("expected", context, expected, flush=True)

    callbacks = (ctypes.c_void_p * 3)(None, ctypes.cast(on_expected, ctypes.c_void_p), None)
    checked("initialize", votes.votequorum_initialize(ctypes.byref(handle), callbacks))
    checked("trackstart", votes.votequorum_trackstart(handle, ctypes.c_uint64(7), 3))
    print("ready", flush=True)
    while True:
        checked("dispatch", votes.votequorum_dispatch(handle, ONE))


if __name__ == "__main__":
    {"shutdown-tracker": shutdown_tracker, "qdevice": qdevice, "zero-copy": zero_copy,
     "zero-copy-buffers": zero_copy_buffers, "votes-tracker": votes_tracker, "member": member}[sys.argv[1]](*sys.argv[2:])
