"""A cluster as under Proxmox VE: encrypted knet, files_follow_quorum, a guest, and the writes of HA."""

import json
import os

import corosync_conf
from corosync_conf import KNET
from device_lab import start_qnetd
from files import MOUNT
from harness import wait_for

OPTION = "files_follow_quorum: yes\n"
GUEST = "nodes/node1/qemu-server/100.conf"
LOAD = os.path.join(os.path.dirname(os.path.abspath(__file__)), "proxmox_load.py")


def run_ha(lab, *nodes):
    for node in nodes:
        lab[node].spawn("ha", "flock", "-n", "/run/ha", "python3", "-B", LOAD, "restless")


def add_guest(lab, *nodes):
    lab[1].run("sh", "-ec", "mkdir -p %s/nodes/node1/qemu-server" % MOUNT)
    lab[1].write(GUEST, "memory: 512")
    lab.spread(1, *nodes)


def proxmox_cluster(test, count, quorum=OPTION, token=1000, **options):
    lab = test.cluster(count, KNET, token=token, quorum=quorum, **options)
    add_guest(lab, *lab)
    return lab


def status_changes(node):
    version = node.status()["version"]
    wait_for("HA's status of node %d" % node, lambda: node.status()["version"] >= version + 6, 30)


def problems_of(node):
    found = json.loads(node.pvecm("explain", "--json", check=False))
    return {each["cause"]: json.dumps(each) for each in found["problems"] + found["warnings"]}


def wait_regular(lab, nodes):
    lab.wait_status(nodes, 40, writable=True, synced=nodes, override=False)


def write_work(node):
    node.run("sh", "-ec", "mkdir %s/work; cd %s/work; for i in $(seq 100); do echo $i >$i; done" % (MOUNT, MOUNT))


def proxmox_with_device(test, count=2, algorithm="ffsplit", token=1000, **options):
    quorum = OPTION + corosync_conf.device(count + 1, algorithm, votes=count - 1)
    lab = test.configured(count, KNET, token=token, quorum=quorum, strangers=1, **options)
    lab.arbiter = count + 1
    lab[lab.arbiter].run("mkdir", "-p", "/run/corosync-qnetd")
    start_qnetd(lab[lab.arbiter])
    lab.boot(*lab)
    wait_regular(lab, lab.nodes())
    for node in lab:
        wait_for("the device's vote", lambda: "A,V," in node.pvecm("status", check=False), 40)
    add_guest(lab, *lab)
    return lab
