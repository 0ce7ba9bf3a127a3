"""Puts the last node of a lab behind a long line, and fills that line's queue. Both end with the lab."""

import functools
import json
import os
import subprocess

import harness
from delay_line import port_name
from lab import Cluster
from timeline import filter_frames, in_switch

DELAY_LINE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "delay_line.py")
MBIT = 4
STREAMS = 4
PORT = 5001

SINK = """
import socket, sys, threading
def drain(connection):
    while connection.recv(65536):
        pass
server = socket.create_server(("", int(sys.argv[1])))
print("ready", flush=True)
while True:
    threading.Thread(target=drain, args=server.accept()[:1]).start()
"""

# CUBIC sends until the queue overflows. The host's default may be one that avoids queues.
SOURCE = """
import socket, sys
connection = socket.socket()
connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"cubic")
connection.connect((sys.argv[1], int(sys.argv[2])))
while True:
    connection.sendall(bytes(65536))
"""


def move_away(cluster: Cluster, round_trip_ms: float) -> None:
    """Delays UDP on all of the node's networks."""
    last = len(cluster.nodes())
    arguments = map(str, (last, round_trip_ms / 2, len(cluster.networks), last))
    line = subprocess.Popen(in_switch(cluster, "python3", DELAY_LINE, *arguments), stdout=subprocess.PIPE)
    cluster.children.append(line)
    assert line.stdout and line.stdout.readline() == b"ready\n"
    rule = "add rule bridge lab cut %s %s meta l4proto udp drop; "
    filter_frames(cluster, "".join(rule % (way, port_name(network, last))
                                   for network in cluster.networks for way in ("iifname", "oifname")))


def fill_queues(clusters: list[Cluster], queue_ms: int) -> None:
    """Node 1 sends to the node over TCP, on all networks. Returns once each queue has overflowed."""
    for cluster in clusters:
        last = len(cluster.nodes())
        sink = cluster[last].popen("python3", "-c", SINK, str(PORT))
        assert sink.stdout and sink.stdout.readline() == "ready\n"
        for network in cluster.networks:
            cluster.lab("network", str(network), "rate", str(last), str(MBIT), str(queue_ms))
            for _ in range(STREAMS):
                cluster.lab("start", "1", "tcp", "python3", "-c", SOURCE, cluster[last].address(network), str(PORT))
    for cluster in clusters:
        for network in cluster.networks:
            harness.wait_for("a full queue", functools.partial(drops, cluster, network), 60)


def drops(cluster: Cluster, network: int) -> int:
    command = in_switch(cluster, "tc", "-s", "-json", "qdisc", "show", "dev", port_name(network, len(cluster.nodes())))
    return int(json.loads(subprocess.check_output(command))[0]["drops"])
