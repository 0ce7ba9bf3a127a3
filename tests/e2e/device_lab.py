"""Debian's corosync-qdevice and corosync-qnetd, without TLS, on the machines of a lab."""

import os

import corosync_conf
import harness

ARBITER = 3  # the machine of qnetd; no node
DEVICE = corosync_conf.device(ARBITER)
QDEVICE = "usr/sbin/corosync-qdevice"
QNETD = "usr/bin/corosync-qnetd"


def start_device(node):
    node.spawn("qdevice", *harness.PEER_ENV, os.path.join(harness.PEER, QDEVICE), "-f", "-d")


def start_qnetd(machine):
    machine.lab.lab("start", str(machine), "qnetd", *harness.PEER_ENV, os.path.join(harness.PEER, QNETD),
                    "-f", "-s", "off")
