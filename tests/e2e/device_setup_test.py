#!/usr/bin/env python3
"""pvecm refuses a quorum device that would give no vote, or would cost another cluster its own."""

import re
import unittest

import changes
import harness
from changes import refused, sealed_cluster
from lab import ClusterTest
from machines import CONF, SHARED_CONF

ARBITER = 5
SETUP = "qdevice", "setup", "10.99.0.%d" % ARBITER
DEVICE = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.99.0.9\nalgorithm: ffsplit # of the pair\n}\n}\n"


class DeviceSetup(ClusterTest):
    def test_a_new_mistake_in_the_section_is_refused_and_an_old_one_is_named(self):
        lab = sealed_cluster(self, 2, quorum=DEVICE)
        old = lab[1].read(SHARED_CONF)
        self.assertRegex(lab[1].succeed("pvecm", "config", "check", CONF),
                         "(?s)Write 'algorithm: ffsplit', .*see the warnings")
        lab[1].write("/run/new.conf", old.replace("host: 10.99.0.9", "host: 10.99.0.9:5403\ntie_breaker: node2"))
        for words in ["check"], ["apply"], ["apply", "-offline"]:
            self.assertRegex(refused(lab[1], "config", *words, "/run/new.conf"),
                             "(?s)Write 'host: 10.99.0.9' and 'port: 5403'.*Write 'tie_breaker: 2'")
        self.assertEqual(lab[1].read(SHARED_CONF), old)

    @harness.long_only
    def test_a_second_cluster_of_the_same_name_is_refused(self):
        lab = sealed_cluster(self, 2, spare=3, transport="knet")
        changes.install_device_programs(lab)
        changes.start_arbiter(lab[ARBITER])
        lab[1].pvecm(*SETUP)
        text = lab[1].read(CONF)
        name = text.split("cluster_name:")[1].split()[0]
        lab[3].pvecm("create", name, "-start")
        lab[4].pvecm("add", "node3")
        lab[ARBITER].shell("tar -C /etc/corosync/qnetd -czf /run/in-use.tar.gz nssdb")
        lab[3].shell("scp node%d:/run/in-use.tar.gz /run" % ARBITER)
        state = "cat %s; ls /etc/corosync /etc/pve/priv/qnetd* /run/new.tar.gz 2>&1 || true" % SHARED_CONF
        before = lab[3].shell(state)

        def assert_refused(*words):
            self.assertIn("already serves a cluster called '%s'" % name, refused(lab[3], *SETUP, *words))
            self.assertRegex(lab[1].succeed("pvecm", "status"), r"Total votes: +3")

        for words in (), ("-force",), ("-archive", "/run/new.tar.gz"):
            assert_refused(*words)
            self.assertEqual(lab[3].shell(state), before)

        lab[ARBITER].stop("corosync-qnetd")
        lab[ARBITER].shell("corosync-qnetd -s req </dev/null >/dev/null 2>&1")
        for node in 1, 2:
            harness.wait_text("the status", lambda: lab[node].shell("corosync-qdevice-tool -s"), "\tConnected", 60)
            harness.wait_text("the status", lambda: lab[node].succeed("pvecm", "status"), re.compile("Total votes: +3"),
                              60)
        for words in (), ("-archive", "/run/in-use.tar.gz"):
            assert_refused(*words)

        # Its own nodes are no other cluster, also under another name of the host.
        lab[1].pvecm("qdevice", "setup", "node%d" % ARBITER, "-force")
        lab[3].write("/run/new.conf", lab[3].read(CONF).replace("cluster_name: " + name, "cluster_name: other"))
        lab[3].pvecm("config", "apply", "-offline", "/run/new.conf", "-yes")
        self.assertIn("The QDevice votes for all nodes.", lab[3].succeed("pvecm", *SETUP))
        self.assertRegex(lab[1].succeed("pvecm", "status"), r"Total votes: +3")


if __name__ == "__main__":
    unittest.main()
