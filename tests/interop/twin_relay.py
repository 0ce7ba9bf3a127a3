"""twin_relay.py SCENARIO_TEXT ZERO: in the lab's switch, carries UDP on the paths that the scenario ever delays.

ZERO is the monotonic time at which the story begins. The switch must drop those packets itself. This does the work of
netem, which not every kernel has, by the rules of the simulator's links.
"""

import collections
import contextlib
import errno
import heapq
import itertools
import random
import select
import socket
import sys
import time

from twin_scenario import Scenario, port

ALL_PROTOCOLS, SO_RCVBUFFORCE, SOL_PACKET, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING = 3, 33, 263, 15, 23
IP = 10 + 14  # after the header that carries an unfinished checksum across, and that of Ethernet
QUEUE_SECONDS, QUEUE_BITS = 0.1, 16 * 1500 * 8  # a line queues whichever is more


class Lines:
    def __init__(self):
        self.busy_until = collections.Counter()  # by line
        self.last_arrival = collections.Counter()  # by path

    def arrival(self, now, path, quality, size):
        """None if the packet is lost."""
        if "bandwidth" in quality:
            start = max(now, self.busy_until[quality["line"]])
            if start - now > max(QUEUE_SECONDS, QUEUE_BITS / quality["bandwidth"]):
                return None
            now = self.busy_until[quality["line"]] = start + 8 * size / quality["bandwidth"]
        if random.random() < quality.get("loss", 0):
            return None
        now += quality.get("latency", 0) + quality.get("jitter", 0) * random.expovariate(1)
        self.last_arrival[path] = max(now, self.last_arrival[path])
        return self.last_arrival[path]


def attach(name):
    tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
    tap.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    tap.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
    tap.bind((name, ALL_PROTOCOLS))
    return tap


@contextlib.contextmanager
def unless_unplugged():
    try:
        yield
    except OSError as error:
        if error.errno not in (errno.ENETDOWN, errno.ENOBUFS):
            raise


def main():
    scenario, zero = Scenario(sys.argv[1]), float(sys.argv[2])
    paths, moments = scenario.delayed_paths(), scenario.moments()
    taps = {end: attach(port(*end)) for end in {(network, node) for network, *nodes in paths for node in nodes}}
    ends = {tap: end for end, tap in taps.items()}
    lines, qualities, queue, order = Lines(), {}, [], itertools.count()
    print("ready", flush=True)
    while True:
        readable = select.select(ends, [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]
        now = time.monotonic()
        while moments and zero + moments[0] <= now:
            qualities = scenario.qualities(moments.pop(0))
        for tap in readable:
            with unless_unplugged():
                frame = tap.recv(2048)
                path = (*ends[tap], frame[IP + 19])  # the last byte of the destination address is the machine
                if frame[IP - 2:IP] == b"\x08\x00" and frame[IP + 9] == socket.IPPROTO_UDP and path in paths:
                    if due := lines.arrival(now, path, qualities.get(path, {}), len(frame)):
                        heapq.heappush(queue, (due, next(order), taps[path[0], path[2]], frame))
        while queue and queue[0][0] <= now:
            _, _, tap, frame = heapq.heappop(queue)
            with unless_unplugged():
                tap.send(frame)


if __name__ == "__main__":
    main()
