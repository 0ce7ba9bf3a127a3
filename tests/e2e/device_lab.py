"""Debian's corosync-qdevice and corosync-qnetd, without TLS, on the machines of a harness.Cluster."""

import os

import harness

ARBITER = 3  # the machine of qnetd; no node
DEVICE = """device {
  model: net
  votes: 1
  net {
    host: 10.99.0.%d
    algorithm: ffsplit
    tls: off
  }
}""" % ARBITER
QDEVICE = "usr/sbin/corosync-qdevice"
QNETD = "usr/bin/corosync-qnetd"


def start_device(node):
    node.spawn("qdevice", *harness.PEER_ENV, os.path.join(harness.PEER, QDEVICE), "-f", "-d")


def start_qnetd(machine):
    machine.lab.lab("start", str(machine), "qnetd", *harness.PEER_ENV, os.path.join(harness.PEER, QNETD),
                    "-f", "-s", "off")


class DevicePrograms:
    def background(self, cluster, machine, name, program, *words):
        cluster.lab("start", str(machine), name, *harness.PEER_ENV, os.path.join(harness.PEER, program), *words)

    def start_device(self, cluster, node):
        self.background(cluster, node, "qdevice%d" % node, QDEVICE, "-f", "-d")
