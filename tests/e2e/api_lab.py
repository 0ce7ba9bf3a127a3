"""Clients of cfsd's pve2 service on the nodes of a cluster, and rrdcached beside it."""

import grp
import json
import os
import pwd
import subprocess

import files
import harness
import pve2_client as pve2
from harness import wait_for

ROOT = (0, 0)
WWW = (pwd.getpwnam("www-data").pw_uid, grp.getgrnam("www-data").gr_gid)
RRD = os.path.join(harness.BUILD, "rrd")
RRD_FILES = "/var/lib/rrdcached/db"


def start_rrdcached(lab, node):
    subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), RRD, "rrd"], check=True)
    lab.run(node, "mkdir", "-p", RRD_FILES)
    lab.lab("start", str(node), "rrdcached%d" % node, RRD + "/usr/bin/rrdcached", "-g", "-B", "-F",
            "-b", RRD_FILES, "-l", "unix:/run/rrdcached.sock", "-p", "/run/rrdcached.pid")
    wait_for("rrdcached", lambda: "rrdcached.sock" in lab.run(node, "ls", "/run"), 60)


def install_package(lab, node, name, version):
    """cfsd learns the version of Proxmox VE from dpkg's database. This becomes its only package."""
    lab.write(node, "/var/lib/dpkg/status",
              "Package: %s\nStatus: install ok installed\nVersion: %s\n" % (name, version))


class Client:
    """One connection on a node. A call sends a request and returns the reply."""

    def __init__(self, lab, node, user=ROOT, buffer_bytes=pve2.BUFFER_BYTES):
        self.child = lab.popen(node, "python3", pve2.__file__, *map(str, (*user, buffer_bytes)),
                               stdin=subprocess.PIPE)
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


class ApiTest(files.FilesTest):
    def connect(self, *words):
        client = Client(self.lab, *words)
        self.addCleanup(client.close)
        return client

    def wait_reply(self, client, request, reply):
        wait_for("the reply %r to %r" % (reply[1][:100] or reply[0], request[1].replace(b"\0", b"")),
                 lambda: client(request) == reply, 15)

    def start_rrdcached(self, node):
        start_rrdcached(self.lab, node)

    def rrdtool(self, node, *words):
        return self.lab.run(node, RRD + "/usr/bin/rrdtool", *words, check=False)

    def wait_rrd(self, node, name, sample_time, values):
        """Until rrdcached has this sample as the newest of that file."""
        def last():
            self.rrdtool(node, "flushcached", "-d", "unix:/run/rrdcached.sock", RRD_FILES + "/" + name)
            return self.rrdtool(node, "lastupdate", RRD_FILES + "/" + name)
        harness.wait_text("%s on node %d" % (name, node), last, "%s: %s\n" % (sample_time, values))

    def install_proxmox(self, node, version):
        install_package(self.lab, node, "pve-manager", version)

    def signal_rrdcached(self, node, number):
        self.lab.run(node, "kill", "-%d" % number, self.lab.run(node, "cat", "/run/rrdcached.pid").strip())
