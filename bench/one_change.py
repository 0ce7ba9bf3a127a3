"""One writer that makes small durable changes, each after the last: the client of bench/files.

usage: one_change.py SECONDS file PATH | one_change.py SECONDS etcd ADDRESS:PORT

Overwrites a file, or puts a key, of 200 bytes. Prints the count, the median and the 99th percentile in ms.
"""

import os
import socket
import struct
import sys
import time
from collections.abc import Callable

VALUE = b"x" * 200
DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4


def frame(kind: int, flags: int, stream: int, body: bytes) -> bytes:
    return len(body).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + body


class Etcd:
    """gRPC's KV.Put, spoken directly: a client library or the JSON gateway would add their time to etcd's."""

    def __init__(self, address: str) -> None:
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b"") +
                            frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30)))
        fields = {":method": "POST", ":scheme": "http", ":path": "/etcdserverpb.KV/Put", ":authority": address,
                  "content-type": "application/grpc", "te": "trailers"}
        self.headers = b"".join(b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode())
                                for name, value in fields.items())
        request = b"\x0a\x03key\x12%c\x01%s" % (len(VALUE), VALUE)  # a varint of 128 to 255 has two bytes
        self.request = struct.pack(">BI", 0, len(request)) + request
        self.stream = -1

    def put(self) -> None:
        self.stream += 2
        self.socket.sendall(frame(HEADERS, END_HEADERS, self.stream, self.headers) +
                            frame(DATA, END_STREAM, self.stream, self.request))
        answered = False
        while True:
            head = self.input.read(9)
            kind, flags, _ = struct.unpack(">BBI", head[3:])
            body = self.input.read(int.from_bytes(head[:3], "big"))
            answered = answered or kind == DATA
            if kind in (SETTINGS, PING) and not flags & ACK:
                self.socket.sendall(frame(kind, ACK, 0, body if kind == PING else b""))
            elif kind in (RESET, GO_AWAY) or (kind == HEADERS and flags & END_STREAM):
                break
        if not answered:
            sys.exit("etcd refused the change: %r" % body)


def overwriter(path: str) -> Callable[[], object]:
    file = os.open(path, os.O_CREAT | os.O_WRONLY)
    return lambda: os.pwrite(file, VALUE, 0)


def main() -> None:
    seconds, kind, target = sys.argv[1:]
    change = Etcd(target).put if kind == "etcd" else overwriter(target)
    times = []
    end = time.perf_counter() + float(seconds)
    while (start := time.perf_counter()) < end:
        change()
        times.append((time.perf_counter() - start) * 1000)
    times.sort()
    print(len(times), times[len(times) // 2], times[len(times) * 99 // 100])


if __name__ == "__main__":
    main()
