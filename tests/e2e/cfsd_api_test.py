#!/usr/bin/env python3
"""The pve2 service of real daemons, as root and as www-data; status values, the cluster log and metrics."""

import json
import os
import re
import signal
import time
import unittest
from errno import EACCES, ECHRNG, EFBIG, EINVAL, EMSGSIZE, ENOENT, EPERM

import files
import harness
import pve2_client as pve2
from api_lab import (ROOT, RRD_FILES, WWW, Client, install_package, rrdtool, signal_rrdcached,
                     start_rrdcached, wait_reply, wait_rrd)
from corosync_conf import UDPU
from files import MOUNT, hang_disk
from harness import wait_for
from lab import ClusterTest

NOBODY = 65534
OK = (0, b"")
VERSION, MEMBERS, GUESTS, METRICS = ((number, b"") for number in (1, 2, 3, 10))

CONFIGS = {
    "nodes/node1/qemu-server/100.conf":
        '#a comment\nname:  vm100 \nlock: backup\ntags: a;b\n\n[snapshot]\nname: old\nparent: none\n',
    "nodes/node2/lxc/101.conf": 'hostname: ct101\ntags: "x\\y"',
    "storage.cfg": "dir: local\n",
    "empty.cfg": "",
    "priv/token.cfg": "root@pam!a 1111\nroot@pam!b 2222",
    "nodes/node1/priv/key": "secret",
}

MAKE_GUESTS = """
import os
os.makedirs('/etc/pve/nodes/node1/qemu-server')
for guest in range(100, 10100):
    with open('/etc/pve/nodes/node1/qemu-server/%d.conf' % guest, 'w') as file:
        file.write('name: vm%d\\n' % guest)
"""


class ThreeNodes(ClusterTest):
    def test_every_request(self):
        lab = self.cluster(3, UDPU)
        for name, content in CONFIGS.items():
            lab[1].run("mkdir", "-p", os.path.dirname(MOUNT + "/" + name))
            lab[1].write(name, content)
        self.root = {node: Client(node) for node in lab}
        self.www = {node: Client(node, WWW) for node in lab}
        for check in (self.check_access, self.check_status, self.check_log, self.check_metrics,
                      self.check_virtual_files, self.check_configs, self.check_guests, self.check_tokens,
                      self.check_malformed_requests, self.check_clients_that_do_not_read, self.check_rejoin):
            with self.subTest(check.__name__):
                check()

    def everybody(self):
        return [*self.root.values(), *self.www.values()]

    def check_access(self):
        for user in ((NOBODY, NOBODY), (0, NOBODY), (NOBODY, 0)):
            with self.assertRaises(OSError) as refusal:
                Client(self.lab[1], user)
            self.assertEqual(refusal.exception.errno, EACCES)
        for client in (*self.www.values(), Client(self.lab[1], (0, WWW[1]))):
            self.assertEqual(client(pve2.set_status("kv/a", b"x")), (EPERM, b""))
            self.assertEqual(client(pve2.log_message(6, "u", "t", "m")), (EPERM, b""))

    def check_status(self):
        def value(node):
            return bytes([node]) + b"\0\xff" * 16383 + b"\0"
        for node, client in self.root.items():
            self.assertEqual(client(pve2.set_status("tasklist", b"[]\0")), OK)
            self.assertEqual(client(pve2.set_status("kv/big", value(node))), OK)
            self.assertEqual(client(pve2.set_status("kv/big", value(node) + b"x")), (EFBIG, b""))
            self.assertEqual(self.www[node](pve2.get_status("kv/big")), (0, value(node)))
        for client in self.everybody():
            for node in self.root:
                wait_reply(client, pve2.get_status("kv/big", "node%d" % node), (0, value(node)))
            self.assertEqual(client(pve2.get_status("kv/none", "node1")), (ENOENT, b""))
            self.assertEqual(client(pve2.get_status("tasklist", "node9")), (ENOENT, b""))
        self.root[2](pve2.set_status("tasklist", b"[1]\0"))
        self.root[2](pve2.set_status("kv/big", b""))
        wait_reply(self.www[1], pve2.get_status("kv/big", "node2"), (ENOENT, b""))
        wait_reply(self.www[1], pve2.get_status("tasklist", "node2"), (0, b"[1]\0"))
        untouched = {"tasklist": 0, "kv/big": 0}
        self.assertEqual(self.www[1].json(VERSION)["kvstore"],
                         {"node1": untouched, "node2": {"tasklist": 1}, "node3": untouched})

    def check_log(self):
        for node in (3, 1, 2):
            message = 'task "%d" \u00e4\n\\ \U0001F600' % node
            self.assertEqual(self.root[node](pve2.log_message(5, "u%d@pam" % node, "pvedaemon", message)), OK)
        tasks = ['task "%d" \u00e4#010\\ ' % node for node in (2, 1, 3)]
        for client in self.everybody():
            wait_for("the whole log", lambda: client.messages() == tasks + ["starting cluster log"] * 3, 15)
            self.assertEqual(client(pve2.get_log()), self.root[1](pve2.get_log()))
            self.assertEqual(client.messages(2), tasks[:2])
        self.assertRegex(
            self.www[1](pve2.get_log(0, "u3@pam"))[1].decode(),
            r'\A\{\n"data": \[\n\{"uid": 2, "time": \d{10}, "pri": 5, "tag": "pvedaemon", "pid": [1-9]\d*, ' +
            re.escape(r'"node": "node3", "user": "u3@pam", "msg": "task \"3\" \u00e4#010\\ "}') + r'\n\]\n\}\n\Z')

    def check_metrics(self):
        self.assertEqual(self.www[1](METRICS), (0, b"\0"))
        start_rrdcached(self.lab[2])
        now = int(time.time())
        samples = {"pve-storage-9.0/node1/local": "%d:100:40" % now,
                   "pve2-node/node1": "123:0:%d:0.1:2:0.05:0.0:1000:500:0:0:100:50:10:20" % now}
        for key, data in samples.items():
            self.assertEqual(self.root[1](pve2.set_status("rrd/" + key, pve2.text(data))), OK)
        self.dump = "".join("%s:%s\n" % sample for sample in samples.items()).encode() + b"\0"
        for client in self.everybody():
            wait_reply(client, METRICS, (0, self.dump))
        wait_rrd(self.lab[2], "pve-storage-9.0/node1/local", now, "100 40")
        # Without Proxmox VE, a directory of version 9 decides.
        wait_rrd(self.lab[2], "pve-node-9.0/node1", now, "0.1 2 0.05 0.0 1000 500 0 0 100 50 10 20" + " U" * 7)

        def send(node, key, data):
            samples[key] = data
            self.assertEqual(self.root[node](pve2.set_status("rrd/" + key, pve2.text(data))), OK)
        # Node 2 runs Proxmox VE 8, and gets the files of that version, whichever version sends the sample.
        install_package(self.lab[2], "pve-manager", "8.4.1")
        send(2, "pve2-storage/node2/old", "%d:8:1" % now)
        send(1, "pve-storage-9.0/node1/new", "%d:9:1" % now)
        wait_rrd(self.lab[2], "pve2-storage/node1/new", now, "9 1")
        self.assertEqual(self.lab[2].run("ls", RRD_FILES + "/pve-storage-9.0/node1"), "local\n")
        self.assertIn("rra[9].rows = 70", rrdtool(self.lab[2], "info", RRD_FILES + "/pve2-storage/node1/new"))
        # It is upgraded. Its old file must end here, or the graphs would go on using it.
        install_package(self.lab[2], "pve-manager", "9.2.2")
        send(2, "pve2-storage/node2/old", "%d:8:2" % (now + 1))
        send(1, "pve2-node/node1", "123:0:%d:0.2:2:0.05:0.0:1000:500:0:0:100:50:10:20" % (now + 1))
        wait_rrd(self.lab[2], "pve-storage-9.0/node2/old", now + 1, "8 2")
        wait_rrd(self.lab[2], "pve2-storage/node2/old", now, "8 1")
        wait_rrd(self.lab[2], "pve-node-9.0/node1", now + 1, "0.2 2 0.05 0.0 1000 500 0 0 100 50 10 20" + " U" * 7)
        self.dump = "".join("%s:%s\n" % sample for sample in sorted(samples.items())).encode() + b"\0"
        for client in self.everybody():
            wait_reply(client, METRICS, (0, self.dump))
        info = rrdtool(self.lab[2], "info", RRD_FILES + "/pve-node-9.0/node1")
        for line in ("step = 60", 'ds[netin].type = "DERIVE"', "ds[arcsize].minimal_heartbeat = 120",
                     'rra[7].cf = "MAX"\nrra[7].rows = 570'):
            self.assertIn(line, info)
        self.assertEqual(self.lab[1].run("find", "/var/lib", "-maxdepth", "3", "-name", "pve-node-9.0"), "")

    def check_virtual_files(self):
        for node in self.root:
            for name, request in ((".version", VERSION), (".members", MEMBERS), (".vmlist", GUESTS),
                                  (".clusterlog", pve2.get_log()), (".rrd", METRICS)):
                content = self.lab[node].read(name).encode() + (b"\0" if name == ".rrd" else b"")
                self.assertEqual(self.root[node](request), (0, content), name)
                self.assertEqual(self.www[node](request), (0, content), name)
        members = self.www[2].json(MEMBERS)
        self.assertEqual(self.lab[2].read(".members"), (
            '{\n"nodename": "node2",\n"version": %d,\n'
            '"cluster": { "name": "lab", "version": 0, "nodes": 3, "quorate": 1 },\n"nodelist": {\n'
            '  "node1": { "id": 1, "online": 1, "ip": "10.99.0.1"},\n'
            '  "node2": { "id": 2, "online": 1, "ip": "10.99.0.2"},\n'
            '  "node3": { "id": 3, "online": 1, "ip": "10.99.0.3"}\n  }\n}\n') % members["version"])
        self.assertRegex(self.lab[2].read(".vmlist"), (
            r'\A\{\n"version": \d+,\n"ids": \{\n"100": \{ "node": "node1", "type": "qemu", "version": \d+ \},\n'
            r'"101": \{ "node": "node2", "type": "lxc", "version": \d+ \}\}\n\n\}\n\Z'))
        before = self.www[2].json(VERSION)
        self.assertEqual(list(before)[:4] + list(before)[-1:],
                         ["starttime", "clinfo", "vmlist", "corosync.conf", "kvstore"])
        self.lab[1].write("user.cfg", "x")
        self.lab.spread(1, 2)
        self.root[1](pve2.set_status("nodeip", b"10.99.0.101\0"))
        wait_for("the new address", lambda: self.www[2].json(MEMBERS)["nodelist"]["node1"]["ip"] == "10.99.0.101", 15)
        after = self.www[2].json(VERSION)
        self.assertEqual({key for key in after if after[key] != before[key]}, {"clinfo", "user.cfg"})

    def check_configs(self):
        for client in self.everybody():
            self.assertEqual(client(pve2.get_config("storage.cfg")), (0, b"dir: local\n"))
            self.assertEqual(client(pve2.get_config("/storage.cfg")), (0, b"dir: local\n"))
            self.assertEqual(client(pve2.get_config("empty.cfg")), OK)
            for path in ("none.cfg", "nodes", "./priv/token.cfg"):
                self.assertEqual(client(pve2.get_config(path)), (ENOENT, b""))
        for node in self.root:
            self.assertEqual(self.root[node](pve2.get_config("nodes/node1/priv/key")), (0, b"secret"))
            for path in ("priv/token.cfg", "//priv//token.cfg", "priv/none", "nodes/node1/priv/key"):
                self.assertEqual(self.www[node](pve2.get_config(path)), (EPERM, b""))
        key = "nodes/node1/pveproxy-ssl.key"
        self.assertEqual(self.lab[1].run("sh", "-ec", "cd %s; echo k >/run/key; chmod 600 /run/key; mv /run/key %s; "
                                         "chmod 400 %s; stat -c %%a %s" % (MOUNT, key, key, key)), "640\n")
        self.assertEqual(self.www[1](pve2.get_config(key)), (0, b"k\n"))
        self.lab[1].run("chmod", "600", MOUNT + "/empty.cfg")
        self.assertEqual(self.www[1](pve2.get_config("empty.cfg")), (EPERM, b""))

    def check_guests(self):
        for client in self.everybody():
            for guest in (0, 100):
                self.assertEqual(client(pve2.guest_property(guest, "lock")), (0, b'{\n"100":{"lock": "backup"}\n}\n'))
                self.assertEqual(client.json(pve2.guest_property(guest, "parent")), {})
            self.assertEqual(client(pve2.guest_properties(100, "name", "tags")),
                             (0, b'{\n"100":{"name": "vm100","tags": "a;b"}\n}\n'))
            self.assertEqual(client.json(pve2.guest_properties(0, "name", "tags")),
                             {"100": {"name": "vm100", "tags": "a;b"}, "101": {"tags": '"x\\y"'}})
            for request in (pve2.guest_property, pve2.guest_properties):
                self.assertEqual(client(request(99, "name")), (EINVAL, b""))
                self.assertEqual(client(request(102, "name")), (ENOENT, b""))

    def check_tokens(self):
        for client in self.everybody():
            for token, error in (("root@pam!a 1111", 0), ("root@pam!b 2222", 0), ("root@pam!a 111", ENOENT),
                                 ("root@pam!a 1111\nroot@pam!b 2222", EINVAL), ("root@pam!a 1111\0", EINVAL)):
                self.assertEqual(client(pve2.verify_token(token)), (error, b""), token)

    def check_malformed_requests(self):
        client = self.root[1]
        for number in (0, 9, 14, pve2.NEXT_PART, 2 ** 30 - 1):
            self.assertEqual(client((number, b"")), (ECHRNG, b""))
        for number in (1, 2, 3, 4, 5, 6, 7, 8, 10, 11, 12, 13):
            self.assertEqual(client((number, b"x")), (EINVAL, b""), number)
        with self.assertRaises(OSError):
            Client(self.lab[1], WWW)(VERSION, size=4)
        self.lab[1].run("truncate", "-s", "1M", MOUNT + "/large")
        self.assertEqual(client(pve2.get_config("large")), (EMSGSIZE, b""))
        self.assertEqual(Client(self.lab[1], ROOT, 2 << 20)(pve2.get_config("large")), (0, bytes(1 << 20)))

    def check_clients_that_do_not_read(self):
        self.lab[1].run("truncate", "-s", "900K", MOUNT + "/large")
        Client(self.lab[1], WWW)(pve2.get_config("large"), unread=3)
        self.assertEqual(self.www[1](pve2.get_config("storage.cfg"))[0], 0)
        Client(self.lab[1], WWW)(pve2.get_config("large"), unread=40)
        self.lab[1].cfsd.wait_log("of pve2 does not read: disconnected")
        self.assertEqual(self.www[1](pve2.get_config("storage.cfg"))[0], 0)

    def check_rejoin(self):
        log = self.root[1].messages()
        self.lab[3].cfsd.stop()
        self.lab[3].run("test", "-e", "/run/pve-cluster/cfs-restart-flag")
        wait_for("node 3 to leave", lambda: "10.99.0.3" not in self.lab[1].tool("corosync-cpgtool"), 15)
        self.assertEqual(self.www[1](pve2.get_status("tasklist", "node3")), (0, b"[]\0"))
        self.root[2](pve2.set_status("tasklist", b"[2]\0"))
        self.lab[3].mount()
        self.lab[3].run("test", "!", "-e", "/run/pve-cluster/cfs-restart-flag")
        owner = Client(self.lab[3])
        owner(pve2.set_status("kv/new", b"1"))
        wait_reply(self.www[1], pve2.get_status("kv/new", "node3"), (0, b"1"))
        self.assertEqual(self.www[1](pve2.get_status("tasklist", "node3")), (0, b"[]\0"))
        owner(pve2.set_status("tasklist", b""))
        wait_reply(self.www[1], pve2.get_status("tasklist", "node3"), (ENOENT, b""))
        back = Client(self.lab[3], WWW)
        wait_reply(back, pve2.get_status("tasklist", "node1"), (0, b"[]\0"))
        wait_reply(back, pve2.get_status("tasklist", "node2"), (0, b"[2]\0"))
        wait_reply(back, METRICS, (0, self.dump))
        wait_for("the whole log", lambda: back.messages() == ["starting cluster log"] + log, 15)

    def test_replies_in_parts(self):
        lab = self.cluster(1, UDPU)
        client, large = Client(lab[1]), pve2.get_config("large")
        content = bytes(range(256)) * 4096
        lab[1].run("python3", "-c", "open('/etc/pve/large', 'wb').write(bytes(range(256)) * 4096)")
        for each in client, Client(lab[1], WWW, 20000), Client(lab[1], ROOT, 2 << 20):
            self.assertEqual(pve2.fetch(each, large), (0, content))
            self.assertEqual(pve2.fetch(each, VERSION), each(VERSION))
            self.assertEqual(pve2.fetch(each, pve2.get_config("none")), (ENOENT, b""))
        samples = {"pve-vm-9.0/%d" % guest: "%d:%s" % (guest, "1" * 4000) for guest in range(100, 700)}
        for key, data in samples.items():
            self.assertEqual(pve2.fetch(client, pve2.set_status("rrd/" + key, pve2.text(data))), OK)
        dump = "".join("%s:%s\n" % sample for sample in samples.items()).encode() + b"\0"
        self.assertEqual(pve2.fetch(client, METRICS), (0, dump))
        self.assertEqual(client(METRICS), (EMSGSIZE, b""))

        # The rest is that of the file as it was, and any other request discards it.
        self.assertEqual(pve2.split_part(client(pve2.in_parts(large))[1]), (pve2.MORE_PARTS, 0, content[:-40]))
        lab[1].write("large", "short")
        self.assertEqual(pve2.split_part(client(pve2.next_part(1))[1]), (pve2.LAST_PART, 1, content[-40:]))
        client(pve2.in_parts(METRICS))
        client(VERSION)
        self.assertEqual(client(pve2.next_part(1))[0], EINVAL)

        self.assertNotIn("unknown_request", lab[1].pvecm("health", "--json", check=False))
        self.assertEqual(pve2.fetch(client, (14, b"")), (ECHRNG, b""))
        lab[1].cfsd.wait_log("pve2 call 14")
        self.assertIn("unknown_request", lab[1].pvecm("health", "--json", check=False))

    def test_a_new_node_does_not_inherit_the_values_of_its_id(self):
        lab = self.cluster(3, UDPU)
        one, three = Client(lab[1]), Client(lab[3])
        three(pve2.set_status("nodeip", pve2.text("192.0.2.3")))
        three(pve2.set_status("kv/flags", b"1"))
        Client(lab[2])(pve2.set_status("kv/flags", b"2"))
        wait_reply(one, pve2.get_status("kv/flags", "node3"), (0, b"1"))
        self.assertEqual(one.json(MEMBERS)["nodelist"]["node3"]["ip"], "192.0.2.3")
        lab[3].cfsd.stop()
        lab[3].totemd.stop()
        lab.wait_members([1, 2], 30)
        lab.wait_writable([1, 2], 20)
        lab[1].pvecm("delnode", "node3")
        lab[1].pvecm("addnode", "node4", "-nodeid", "3", "-link0", "10.99.0.4")
        wait_for("the new node", lambda: "node4" in one.json(MEMBERS)["nodelist"], 30)
        self.assertEqual(one.json(MEMBERS)["nodelist"]["node4"]["ip"], "10.99.0.4")
        self.assertEqual(one(pve2.get_status("kv/flags", "node4")), (ENOENT, b""))
        self.assertEqual(one.json(VERSION)["kvstore"]["node4"], {})
        wait_reply(one, pve2.get_status("kv/flags", "node2"), (0, b"2"))

    @harness.long_only
    def test_values_from_before_a_restart_make_room_for_new_ones(self):
        lab = self.cluster(2, UDPU)
        one, two = Client(lab[1]), Client(lab[2])
        count = 0
        while two(pve2.set_status("kv/%d" % count, b"1")) == OK:
            count += 1
        wait_reply(one, pve2.get_status("kv/%d" % (count - 1), "node2"), (0, b"1"))
        lab[2].cfsd.stop()
        lab[2].mount()
        Client(lab[2])(pve2.set_status("kv/new", b"1"))
        wait_reply(one, pve2.get_status("kv/new", "node2"), (0, b"1"))

    @harness.long_only
    def test_removals_cross_a_cut_to_the_last_release_and_values_survive_its_upgrade(self):
        lab = self.cluster(3, UDPU)
        lab[3].cfsd.stop()
        lab.programs[3] = harness.released()
        lab[3].mount()
        clients = {node: Client(lab[node]) for node in (1, 3)}

        def publish(key, data):
            for client in clients.values():
                self.assertEqual(client(pve2.set_status(key, data)), OK)

        def expect(key, reply):
            wait_reply(clients[1], pve2.get_status(key, "node3"), reply)
            wait_reply(clients[3], pve2.get_status(key, "node1"), reply)
        publish("kv/stays", b"1")
        publish("kv/goes", b"1")
        expect("kv/goes", (0, b"1"))
        lab.partition([1, 2], [3])
        lab.wait_members([3], 15, quorate=False)
        lab.wait_members([1, 2], 15)
        publish("kv/goes", b"")
        lab.heal()
        expect("kv/goes", (ENOENT, b""))
        expect("kv/stays", (0, b"1"))
        self.assertNotIn("ignoring a status message", lab[3].cfsd.log())
        lab[3].cfsd.stop()
        del lab.programs[3]
        lab[3].mount()
        clients[3] = Client(lab[3])
        publish("kv/new", b"1")
        expect("kv/new", (0, b"1"))
        expect("kv/stays", (0, b"1"))

    @harness.long_only
    def test_a_partition_needs_no_quorum_and_is_merged(self):
        lab = self.cluster(3, UDPU)
        one, three = Client(lab[1]), Client(lab[3])
        one(pve2.set_status("kv/old", b"1"))
        wait_reply(three, pve2.get_status("kv/old", "node1"), (0, b"1"))
        lab.partition([1, 2], [3])
        lab.wait_status([3], writable=False)
        lab.wait_members([3], 15, quorate=False)
        self.assertEqual(three(pve2.get_status("kv/old", "node1")), (0, b"1"))
        one(pve2.set_status("kv/old", b""))
        for client, word in ((one, "majority"), (three, "minority")):
            self.assertEqual(client(pve2.set_status("kv/side", word.encode())), OK)
            self.assertEqual(client(pve2.log_message(6, "admin", "test", word)), OK)
        lab.heal()
        wait_reply(one, pve2.get_status("kv/side", "node3"), (0, b"minority"))
        wait_reply(three, pve2.get_status("kv/side", "node1"), (0, b"majority"))
        self.assertEqual(three(pve2.get_status("kv/old", "node1")), (ENOENT, b""))
        for client in (one, three):
            wait_for("both entries", lambda: client.messages(0, "admin") == ["minority", "majority"], 15)

    @harness.long_only
    def test_beside_a_released_cfsd(self):
        lab = self.configured(3, UDPU)
        lab.start_ring()
        lab.programs[3] = harness.released()
        lab[1].mount()
        lab[2].mount()
        lab[3].mount()
        Client(lab[1])(pve2.set_status("kv/a", b"1"))
        wait_reply(Client(lab[2]), pve2.get_status("kv/a", "node1"), (0, b"1"))
        groups = lab[3].tool("corosync-cpgtool", "-n")
        self.assertIn("quorate_cfs_status", groups)
        self.assertNotIn("pve_kvstore", groups)
        self.assertIsNotNone(lab[3].cfsd.pid())


class OneNode(ClusterTest):
    def setUp(self):
        lab = self.configured(1, UDPU)
        lab[1].mount("-l", env=files.SLOW_DISK)
        self.client = Client(lab[1])

    def test_the_run_directory(self):
        self.assertEqual(self.lab[1].run("stat", "-c", "%U:%G %a", "/run/pve-cluster"), "root:www-data 750\n")

    def test_the_first_guest_of_version_9_comes_with_the_old_key(self):
        now = int(time.time())
        install_package(self.lab[1], "pve-manager", "9.2.2")
        start_rrdcached(self.lab[1])
        self.client(pve2.set_status("rrd/pve2.3-vm/100", pve2.text("5:vm:running:0:%d:0:1:2:3:4:5:6:7:8:9" % now)))
        wait_rrd(self.lab[1], "pve-vm-9.0/100", now, "0 1 2 3 4 5 6 7 8 9" + " U" * 7)
        self.assertEqual(self.lab[1].run("ls", RRD_FILES), "pve-vm-9.0\n")
        self.assertNotIn("unknown", self.lab[1].cfsd.log())

    def test_a_sample_from_the_future_is_logged_with_a_remedy(self):
        now = int(time.time())

        def send(name, *ages):
            for age in ages:
                self.client(pve2.set_status("rrd/pve2-storage/node1/" + name, pve2.text("%d:9:1" % (now - age))))
        start_rrdcached(self.lab[1])
        send("resent", 0, 290)
        send("local", -86400, 0)
        file = RRD_FILES + "/pve2-storage/node1/local"
        self.lab[1].cfsd.wait_log(file + " has a sample that is dated 86400 s ahead")
        self.assertIn("To start that graph anew, remove the file", self.lab[1].cfsd.log())
        self.lab[1].run("rm", file)
        send("local", -1)
        wait_rrd(self.lab[1], "pve2-storage/node1/local", now + 1, "9 1")

    def test_requests_of_a_newer_proxmox_are_logged_once_and_warned_of(self):
        for value in 1, 2:
            self.assertEqual(self.client(pve2.set_status("rrd/pve-storage-10.0/a/b", pve2.text("9:9:%d" % value))), OK)
            self.assertEqual(self.client((99, b"")), (ECHRNG, b""))
        self.lab[1].cfsd.wait_log("unknown pve2 call 99")
        explained = self.lab[1].run(os.path.join(harness.BIN, "totemctl"), "explain", "--json", check=False)
        warnings = json.loads(explained)["warnings"]
        self.assertEqual([each["cause"] for each in warnings], ["unknown_request"] * 2)
        for what, warning in zip(('metric format "pve-storage-10.0"', "pve2 call 99"), warnings):
            self.assertIn(what, warning["text"])
            self.assertEqual(self.lab[1].cfsd.log().count(what), 1)

    def test_local_mode_beside_a_stuck_disk_and_a_stuck_rrdcached(self):
        now = int(time.time())

        def sample(seconds):
            return pve2.set_status("rrd/pve2-storage/node1/local", pve2.text("%d:9:%d" % (now + seconds, seconds)))
        self.assertEqual(self.client(MEMBERS), (0, b'{\n"nodename": "node1",\n"version": 0\n}\n'))
        start_rrdcached(self.lab[1])
        self.client(sample(1))
        wait_rrd(self.lab[1], "pve2-storage/node1/local", now + 1, "9 1")
        signal_rrdcached(self.lab[1], signal.SIGSTOP)
        self.assertEqual(self.client(sample(2)), OK)
        self.lab[1].write("written", "x")
        hang_disk(self.lab[1], 20000)
        writer = self.lab[1].popen("touch", MOUNT + "/waits")
        self.lab[1].cfsd.wait_log("is the disk stuck?")
        self.assertEqual(self.client(pve2.set_status("kv/a", b"1")), OK)
        self.assertEqual(self.client(pve2.get_status("kv/a", "node1")), (0, b"1"))
        self.assertEqual(self.client.json(VERSION)["kvstore"], {"node1": {"kv/a": 0}})
        self.assertIn(":9:2\n", self.lab[1].read(".rrd"))
        hang_disk(self.lab[1], 0)
        writer.wait(15)
        self.lab[1].cfsd.stop()
        self.assertNotIn("not done in time", self.lab[1].cfsd.log())

    @harness.long_only
    def test_rrdcached_is_restarted(self):
        now = int(time.time())
        start_rrdcached(self.lab[1])
        for sample_time in (now + 1, now + 2):
            data = "5:vm100:running:0:%d:%s" % (sample_time, ":".join(map(str, range(17))))
            self.assertEqual(self.client(pve2.set_status("rrd/pve-vm-9.0/100", pve2.text(data))), OK)
            wait_rrd(self.lab[1], "pve-vm-9.0/100", sample_time, " ".join(map(str, range(17))))
            signal_rrdcached(self.lab[1], signal.SIGTERM)
            wait_for("the end of rrdcached", lambda: "rrdcached" not in self.lab[1].run("ls", "/run"), 10)
            start_rrdcached(self.lab[1])
        self.assertNotIn("cannot store metrics", self.lab[1].cfsd.log())

    @harness.long_only
    def test_a_second_cfsd_serves_its_files_without_the_service(self):
        self.lab[1].run("mkdir", "/run/other")
        self.lab[1].mount("-l", "--mount", "/run/other", "--database", "/run/other.db")
        self.lab[1].cfsd.wait_log("Proxmox's programs cannot use this cfsd")
        self.lab[1].run("touch", "/run/other/file")
        self.assertEqual(Client(self.lab[1])(pve2.get_config("file")), (ENOENT, b""))

    @harness.long_only
    def test_ten_thousand_guests(self):
        self.lab[1].run("python3", "-c", MAKE_GUESTS, timeout=300)
        listed = json.loads(self.lab[1].read(".vmlist"))
        self.assertEqual(list(listed["ids"]), [str(guest) for guest in range(100, 10100)])
        self.assertEqual(self.client.json(GUESTS), listed)
        self.assertEqual(self.client.json(pve2.guest_property(0, "name")),
                         {guest: {"name": "vm" + guest} for guest in listed["ids"]})
        self.lab[1].run("rm", MOUNT + "/qemu-server/5000.conf")
        self.assertEqual(set(listed["ids"]) - set(json.loads(self.lab[1].read(".vmlist"))["ids"]), {"5000"})


if __name__ == "__main__":
    unittest.main()
