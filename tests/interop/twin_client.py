"""twin_client.py [GROUP]: the client that watches one node of the twin test, through Debian's libcpg and libquorum.

It sends four numbered messages a second, and reconnects when its daemon goes away. It also joins GROUP, to stand in
for a client that fences. Each line of its output is the monotonic time and one event:

    connected | gone | quorate 0|1 | members NODE... | left NODE | message SENDER NUMBER
"""

import ctypes
import itertools
import os
import select
import sys
import time
from ctypes import CFUNCTYPE, POINTER, byref, c_size_t, c_uint32, c_uint64, c_void_p

OK, TRY_AGAIN = 1, 6
DISPATCH_ALL, AGREED, TRACK_CURRENT_AND_CHANGES = 2, 2, 3
INTERVAL = 0.25
cpg = ctypes.CDLL("libcpg.so.4")
quorum = ctypes.CDLL("libquorum.so.5")
ADDRESSES = (POINTER(c_uint32 * 3), c_size_t)  # node, pid and reason; their count


class Name(ctypes.Structure):
    _fields_ = [("length", c_uint32), ("value", ctypes.c_char * 128)]


def report(*words):
    os.write(1, ("%.3f %s\n" % (time.monotonic(), " ".join(map(str, words)))).encode())


@CFUNCTYPE(None, c_uint64, c_void_p, c_uint32, c_uint32, c_void_p, c_size_t)
def on_message(handle, group, node, pid, data, size):
    report("message", node, int(ctypes.string_at(data, size)))


@CFUNCTYPE(None, c_uint64, c_void_p, *ADDRESSES * 3)
def on_members(handle, group, members, member_count, left, left_count, joined, joined_count):
    for address in left[:left_count]:
        report("left", address[0])
    report("members", *sorted(address[0] for address in members[:member_count]))


@CFUNCTYPE(None, c_uint64, c_uint32, c_uint64, c_uint32, c_void_p)
def on_quorum(handle, quorate, ring, count, members):
    report("quorate", quorate)


def pointers(*values):
    return (c_void_p * len(values))(*(ctypes.cast(value, c_void_p) for value in values))


def accepted(status):
    if status not in (OK, TRY_AGAIN):
        raise ConnectionError(status)
    return status == OK


def call(function, *arguments):
    while not accepted(function(*arguments)):
        time.sleep(0.1)


class Session:
    def __init__(self):
        self.handles = {}  # by descriptor: the handle, and its functions to dispatch and to finalize

    def open(self, library, prefix, *arguments):
        handle, descriptor = c_uint64(), ctypes.c_int()
        call(library[prefix + "_initialize"], byref(handle), *arguments)
        call(library[prefix + "_fd_get"], handle, byref(descriptor))
        self.handles[descriptor.value] = handle, library[prefix + "_dispatch"], library[prefix + "_finalize"]
        return handle

    def join(self, group, callbacks):
        handle = self.open(cpg, "cpg", callbacks)
        call(cpg.cpg_join, handle, byref(Name(len(group) + 1, group.encode())))
        return handle

    def dispatch(self, seconds):
        deadline = time.monotonic() + seconds
        while (rest := deadline - time.monotonic()) > 0:
            for descriptor in select.select(list(self.handles), [], [], rest)[0]:
                handle, dispatch, _ = self.handles[descriptor]
                accepted(dispatch(handle, DISPATCH_ALL))

    def close(self):
        for handle, _, finalize in self.handles.values():
            finalize(handle)


def watch(session, groups):
    for group in groups:
        session.join(group, pointers(None, None))
    tracker = session.open(quorum, "quorum", pointers(on_quorum), byref(c_uint32()))
    call(quorum.quorum_trackstart, tracker, TRACK_CURRENT_AND_CHANGES)
    sender = session.join("twin", pointers(on_message, on_members))
    report("connected")
    try:
        for number in itertools.count():
            text = (b"%d" % number).ljust(3000 if number % 4 == 0 else 50)  # some need several frames
            sent = False
            while not sent:
                session.dispatch(INTERVAL)
                sent = accepted(cpg.cpg_mcast_joined(sender, AGREED, pointers(text, len(text)), 1))
    finally:
        report("gone")


def main():
    while True:
        session = Session()
        try:
            watch(session, sys.argv[1:])
        except ConnectionError:
            session.close()
            time.sleep(0.2)


if __name__ == "__main__":
    main()
