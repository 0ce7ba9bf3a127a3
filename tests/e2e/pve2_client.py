"""A client of the pve2 service on Debian's libqb. It shares no code with the daemon.

As a program it runs on a node and relays requests for a test: `pve2_client.py UID GID [BUFFER_BYTES]`.
"""

import ctypes
import errno
import json
import os
import struct
import sys
from typing import Callable, List, Optional, Tuple

VERSION, CLUSTER_INFO, GUEST_LIST, SET_STATUS, GET_STATUS, GET_CONFIG, LOG_MESSAGE, GET_LOG = range(1, 9)
RRD_DUMP, GUEST_PROPERTY, VERIFY_TOKEN, GUEST_PROPERTIES = range(10, 14)
NEXT_PART, ACCEPTS_PARTS = 1 << 16, 1 << 30  # a request, and a bit in the id of any request
MORE_PARTS, LAST_PART = 2, 4
BUFFER_BYTES = 8192 * 128
TIMEOUT_MS = 20000

Request = Tuple[int, bytes]
Reply = Tuple[int, bytes]  # an errno or 0, and the data


def text(value: str) -> bytes:
    return value.encode() + b"\0"


def set_status(key: str, value: bytes) -> Request:
    return SET_STATUS, struct.pack("256s", key.encode()) + value


def get_status(key: str, node: str = "") -> Request:
    return GET_STATUS, struct.pack("256s256s", key.encode(), node.encode())


def get_config(path: str) -> Request:
    return GET_CONFIG, text(path)


def log_message(priority: int, user: str, tag: str, message: str) -> Request:
    return LOG_MESSAGE, bytes([priority, len(text(user)), len(text(tag))]) + text(user) + text(tag) + text(message)


def get_log(count: int = 0, user: str = "") -> Request:
    return GET_LOG, struct.pack("<4I", count, 0, 0, 0) + text(user)


def guest_property(guest: int, name: str) -> Request:
    return GUEST_PROPERTY, struct.pack("<I", guest) + text(name)


def verify_token(token: str) -> Request:
    return VERIFY_TOKEN, text(token)


def guest_properties(guest: int, *names: str) -> Request:
    return GUEST_PROPERTIES, struct.pack("<IB", guest, len(names)) + b"".join(map(text, names))


def in_parts(request: Request) -> Request:
    """As the clients of Proxmox VE 9.3 send it."""
    return request[0] | ACCEPTS_PARTS, request[1]


def next_part(index: int) -> Request:
    return in_parts((NEXT_PART, struct.pack("<I", index)))


def split_part(data: bytes) -> Tuple[int, int, bytes]:
    """The flags, the index and the data in a reply to in_parts()."""
    if not data:
        raise OSError(errno.EPROTO, "the reply is no part")
    flags, index = struct.unpack_from("<I4xI4x", data)
    return flags, index, data[16:]


def fetch(ask: Callable[[Request], Reply], request: Request) -> Reply:
    """The whole reply, from all its parts."""
    parts: List[bytes] = []
    while True:
        error, data = ask(next_part(len(parts)) if parts else in_parts(request))
        flags, index, data = split_part(data)
        if error:
            return error, data
        assert flags in (MORE_PARTS, LAST_PART) and index == len(parts), (flags, index)
        parts.append(data)
        if flags == LAST_PART:
            return 0, b"".join(parts)


class Connection:
    """Raises OSError when the service refuses it or disconnects it."""

    def __init__(self, buffer_bytes: int = BUFFER_BYTES) -> None:
        self.qb = ctypes.CDLL("libqb.so.100", use_errno=True)
        self.qb.qb_ipcc_connect.restype = ctypes.c_void_p
        self.qb.qb_ipcc_send.restype = self.qb.qb_ipcc_recv.restype = ctypes.c_ssize_t
        self.handle = ctypes.c_void_p(self.qb.qb_ipcc_connect(b"pve2", ctypes.c_size_t(buffer_bytes)))
        if not self.handle:
            raise OSError(ctypes.get_errno(), "cannot connect")
        self.buffer = ctypes.create_string_buffer(max(buffer_bytes, BUFFER_BYTES))

    def close(self) -> None:
        self.qb.qb_ipcc_disconnect(self.handle)

    def send(self, request: Request, claimed_size: Optional[int] = None) -> None:
        number, payload = request
        size = 16 + len(payload)
        message = struct.pack("<i4xi4x", number, size if claimed_size is None else claimed_size) + payload
        result = self.qb.qb_ipcc_send(self.handle, message, ctypes.c_size_t(size))
        if result < 0:
            raise OSError(-result, "cannot send")

    def ask(self, request: Request, claimed_size: Optional[int] = None) -> Reply:
        self.send(request, claimed_size)
        return self.receive(request[0])

    def receive(self, number: int) -> Reply:
        # libqb notices a disconnect only when a wait is over, so it waits in short steps.
        for _ in range(TIMEOUT_MS // 100):
            size = self.qb.qb_ipcc_recv(self.handle, self.buffer, ctypes.c_size_t(len(self.buffer)), 100)
            if size not in (-errno.ETIMEDOUT, -errno.EAGAIN):
                break
        if size < 0:
            raise OSError(-size, "no reply")
        answered, claimed, error = struct.unpack_from("<i4xi4xi4x", self.buffer)
        if answered & ACCEPTS_PARTS:
            raise OSError(errno.EPROTO, "the server takes the bit for parts as a part of the id")
        assert (answered, claimed) == (number & ~ACCEPTS_PARTS, size) and error <= 0, (answered, claimed, error)
        return -error, ctypes.string_at(ctypes.addressof(self.buffer) + 24, size - 24)


def relay(uid: int, gid: int, buffer_bytes: int = BUFFER_BYTES) -> None:
    """Each line in is an order, each line out its result; the first tells whether it could connect."""
    os.setgroups([])
    os.setgid(gid)
    os.setuid(uid)
    try:
        connection = Connection(buffer_bytes)
        print("{}", flush=True)
        for line in sys.stdin:
            order = json.loads(line)
            request = order["id"], bytes.fromhex(order["payload"])
            for _ in range(order["unread"]):
                connection.send(request)
            error, data = (0, b"") if order["unread"] else connection.ask(request, order["size"])
            print(json.dumps({"error": error, "data": data.hex()}), flush=True)
    except OSError as error:
        print(json.dumps({"failed": error.errno}), flush=True)


if __name__ == "__main__":
    relay(*map(int, sys.argv[1:]))
