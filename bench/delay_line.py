"""delay_line.py MACHINES MILLISECONDS [NETWORKS MACHINE]: in the lab's switch, passes UDP packets on that much later.

It serves all packets of network 0, or on so many NETWORKS those to and from MACHINE. It knows only IPv4 unicast, and
the switch must drop those packets itself. Not every kernel has netem.
"""

import collections
import errno
import itertools
import select
import socket
import sys
import time

ALL_PROTOCOLS = 3
SO_SNDBUFFORCE, SO_RCVBUFFORCE = 32, 33
# The offsets in a frame of the last bytes of its addresses, which are 10.99.NETWORK.MACHINE.
SENDER, NETWORK, RECEIVER = 29, 32, 33


def port_name(network: int, machine: int) -> str:
    return "net%dport%d" % (network, machine) if network else "port%d" % machine


def open_port(network: int, machine: int) -> socket.socket:
    port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS))
    for option in SO_SNDBUFFORCE, SO_RCVBUFFORCE:
        port.setsockopt(socket.SOL_SOCKET, option, 1 << 24)
    port.bind((port_name(network, machine), ALL_PROTOCOLS))
    return port


def main() -> None:
    delay = float(sys.argv[2]) / 1000
    networks, distant = map(int, sys.argv[3:] or (1, 0))
    ports = {place: open_port(*place) for place in itertools.product(range(networks), range(1, int(sys.argv[1]) + 1))}
    queue: collections.deque[tuple[float, bytes]] = collections.deque()
    print("ready", flush=True)
    while True:
        for port in select.select(ports.values(), [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]:
            frame, where = port.recvfrom(65536)
            udp = where[2] != socket.PACKET_OUTGOING and frame[12:14] == b"\x08\x00" and frame[23] == socket.IPPROTO_UDP
            if udp and distant in (0, frame[SENDER], frame[RECEIVER]):
                # Without the checksum, which the sender has left to its interface. A later fragment has none.
                offset = int.from_bytes(frame[20:22], "big") & 0x1fff
                queue.append((time.monotonic() + delay, frame if offset else frame[:40] + bytes(2) + frame[42:]))
        while queue and queue[0][0] <= time.monotonic():
            frame = queue.popleft()[1]
            try:
                ports[frame[NETWORK], frame[RECEIVER]].send(frame)
            except OSError as error:
                if error.errno != errno.ENOBUFS:  # a full queue drops the packet
                    raise


if __name__ == "__main__":
    main()
