"""delay_line.py MACHINES MILLISECONDS: in the lab's switch, passes each UDP packet on that much later.

It serves network 0 over IPv4, and the switch must drop those packets itself. Not every kernel has netem.
"""

import collections
import select
import socket
import sys
import time

ALL_PROTOCOLS = 3
SO_RCVBUFFORCE = 33


def main() -> None:
    delay = float(sys.argv[2]) / 1000
    ports = {}
    for machine in range(1, int(sys.argv[1]) + 1):
        ports[machine] = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS))
        ports[machine].setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
        ports[machine].bind(("port%d" % machine, ALL_PROTOCOLS))
    queue: collections.deque[tuple[float, bytes]] = collections.deque()
    print("ready", flush=True)
    while True:
        for port in select.select(ports.values(), [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]:
            frame, where = port.recvfrom(65536)
            if where[2] != socket.PACKET_OUTGOING and frame[12:14] == b"\x08\x00" and frame[23] == socket.IPPROTO_UDP:
                # Without the checksum, which the sender has left to its interface.
                queue.append((time.monotonic() + delay, frame[:40] + bytes(2) + frame[42:]))
        while queue and queue[0][0] <= time.monotonic():
            frame = queue.popleft()[1]
            ports[frame[33]].send(frame)  # the last byte of the destination address is the machine


if __name__ == "__main__":
    main()
