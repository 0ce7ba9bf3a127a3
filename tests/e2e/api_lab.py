"""Clients of cfsd's pve2 service on the nodes of a cluster, and rrdcached beside it."""

import grp
import json
import os
import pwd
import subprocess

import harness
import pve2_client as pve2
from harness import wait_for

ROOT = (0, 0)
WWW = (pwd.getpwnam("www-data").pw_uid, grp.getgrnam("www-data").gr_gid)
RRD = os.path.join(harness.BUILD, "rrd")
RRD_FILES = "/var/lib/rrdcached/db"


def start_rrdcached(node):
    subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), RRD, "rrd"], check=True)
    node.run("mkdir", "-p", RRD_FILES)
    node.spawn("rrdcached", RRD + "/usr/bin/rrdcached", "-g", "-B", "-F", "-b", RRD_FILES,
               "-l", "unix:/run/rrdcached.sock", "-p", "/run/rrdcached.pid")
    wait_for("rrdcached", lambda: "rrdcached.sock" in node.run("ls", "/run"), 60)


def install_package(node, name, version):
    """cfsd learns the version of Proxmox VE from dpkg's database. This becomes its only package."""
    node.write("/var/lib/dpkg/status", "Package: %s\nStatus: install ok installed\nVersion: %s\n" % (name, version))


class Client:
    """One connection on a node. A call sends a request and returns the reply."""

    def __init__(self, node, user=ROOT, buffer_bytes=pve2.BUFFER_BYTES):
        self.child = node.popen("python3", pve2.__file__, *map(str, (*user, buffer_bytes)), stdin=subprocess.PIPE)
        self.result()

    def result(self):
        line = self.child.stdout.readline()
        assert line.startswith("{"), line + self.child.stdout.read()
        result = json.loads(line)
        if "failed" in result:
            self.close()
            raise OSError(result["failed"], os.strerror(result["failed"]))
        return result

    def __call__(self, request, size=None, unread=0):
        order = {"id": request[0], "payload": request[1].hex(), "size": size, "unread": unread}
        print(json.dumps(order), file=self.child.stdin, flush=True)
        result = self.result()
        return result["error"], bytes.fromhex(result["data"])

    def json(self, request):
        error, data = self(request)
        assert error == 0, os.strerror(error)
        return json.loads(data)

    def messages(self, *words):
        return [entry["msg"] for entry in self.json(pve2.get_log(*words))["data"]]

    def close(self):
        self.child.stdin.close()


def wait_reply(client, request, reply):
    wait_for("the reply %r to %r" % (reply[1][:100] or reply[0], request[1].replace(b"\0", b"")),
             lambda: client(request) == reply, 15)


def rrdtool(node, *words):
    return node.run(RRD + "/usr/bin/rrdtool", *words, check=False)


def wait_rrd(node, name, sample_time, values):
    """Until rrdcached has this sample as the newest of that file."""
    def last():
        rrdtool(node, "flushcached", "-d", "unix:/run/rrdcached.sock", RRD_FILES + "/" + name)
        return rrdtool(node, "lastupdate", RRD_FILES + "/" + name)
    harness.wait_text("%s on node %d" % (name, node), last, "%s: %s\n" % (sample_time, values))


def signal_rrdcached(node, number):
    node.run("kill", "-%d" % number, node.read("/run/rrdcached.pid").strip())
