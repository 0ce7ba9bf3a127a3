"""The guests' two switches, as bridges in the network namespace of tests/vms/run: one for ssh, one for the cluster."""

import contextlib
import json
import socket
import subprocess
import threading
import time

NODES = (1, 2, 3)
TEMPLATE = 4
VLAN = 50


def ip(*commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def port(node, nic):
    return f"vm{node}-eth{nic}"


def create():
    ip("link add admin up address 02:00:00:00:00:fe type bridge mcast_snooping 0",
       "address add 192.168.15.254/24 dev admin", "link add cluster up type bridge mcast_snooping 0")
    for node in (*NODES, TEMPLATE):
        for nic, bridge in enumerate(["admin", "cluster", "cluster"]):
            ip(f"tuntap add {port(node, nic)} mode tap", f"link set {port(node, nic)} up master {bridge}")


def remove():
    ip("link del admin", "link del cluster",
       *(f"link del {port(node, nic)}" for node in (*NODES, TEMPLATE) for nic in range(3)))


def cut(node):
    """The guest keeps its carrier."""
    ip(f"link set {port(node, 1)} nomaster")


def heal(node):
    ip(f"link set {port(node, 1)} master cluster")


def stall(seconds):
    ip("link set cluster down")
    time.sleep(seconds)
    ip("link set cluster up")


def snoop(membership_seconds):
    """Forwards a group only to the ports that have reported it within that time.

    A Linux bridge floods unless it knows of a querier, so its own is on. Those queries do not reach the VLAN."""
    ip("link set cluster type bridge mcast_snooping 1 mcast_query_response_interval 100 "
       f"mcast_membership_interval {100 * membership_seconds}", "link set cluster type bridge mcast_querier 1")


def subscribed_ports():
    tables = json.loads(subprocess.check_output(["bridge", "-json", "mdb", "show", "dev", "cluster"]))
    return {entry["port"] for table in tables for entry in table["mdb"] if entry["grp"].startswith("239.")}


@contextlib.contextmanager
def ignoring_igmp(name):
    """The switch learns no group on that port."""
    subprocess.run(["nft", "-f", "-"], text=True, check=True, input=f"""table netdev faults {{
        chain reports {{ type filter hook ingress device "{name}" priority 0; meta l4proto igmp drop; }}
    }}""")
    try:
        yield
    finally:
        subprocess.run(["nft", "delete table netdev faults"], check=True)


class Querier:
    """Sends an IGMP query into the VLAN every second, as a router would. It needs no VLAN support of the host."""

    QUERY = bytes.fromhex(
        f"01005e000001 0200000001fe 8100 {VLAN:04x} 0800"  # Ethernet, with a tag
        "46c0 0020 0000 0000 0102 2f0f 0a0a0afe e0000001 94040000"  # 10.10.10.254 to all hosts, with router alert
        "110a eef5 00000000")  # a general query of version 2, to be answered within 1 s

    def __init__(self):
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.query, daemon=True)
        self.thread.start()

    def query(self):
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as sender:
            while not self.stopped.wait(1):
                sender.sendto(self.QUERY, ("cluster", 0))

    def stop(self):
        self.stopped.set()
        self.thread.join()
