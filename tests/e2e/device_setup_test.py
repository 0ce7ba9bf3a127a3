#!/usr/bin/env python3
"""pvecm refuses a quorum device that would give no vote, or would cost another cluster its own."""

import re
import unittest

import changes
import harness
from machines import CONF, SHARED_CONF

ARBITER = 5
SETUP = "qdevice", "setup", "10.99.0.%d" % ARBITER
DEVICE = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.99.0.9\nalgorithm: ffsplit # of the pair\n}\n}\n"


class DeviceSetup(changes.ChangeTest):
    def test_a_new_mistake_in_the_section_is_refused_and_an_old_one_is_named(self):
        lab = self.start(2, quorum=DEVICE)
        old = lab.run(1, "cat", SHARED_CONF)
        self.assertRegex(lab.pvecm(1, "config", "check", CONF), "(?s)Write 'algorithm: ffsplit', .*see the warnings")
        lab.write(1, "/run/new.conf", old.replace("host: 10.99.0.9", "host: 10.99.0.9:5403\ntie_breaker: node2"))
        for words in ["check"], ["apply"], ["apply", "-offline"]:
            self.assertRegex(self.refused(1, "config", *words, "/run/new.conf"),
                             "(?s)Write 'host: 10.99.0.9' and 'port: 5403'.*Write 'tie_breaker: 2'")
        self.assertEqual(lab.run(1, "cat", SHARED_CONF), old)

    @harness.long_only
    def test_a_second_cluster_of_the_same_name_is_refused(self):
        lab = self.start(2, spare=3, transport="knet")
        changes.install_device_programs(lab)
        changes.start_arbiter(lab, ARBITER)
        lab.pvecm(1, *SETUP)
        text = lab.run(1, "cat", CONF)
        name = text.split("cluster_name:")[1].split()[0]
        lab.pvecm(3, "create", name, "-start")
        lab.pvecm(4, "add", "node3")
        lab.shell(ARBITER, "tar -C /etc/corosync/qnetd -czf /run/in-use.tar.gz nssdb")
        lab.shell(3, "scp node%d:/run/in-use.tar.gz /run" % ARBITER)
        state = "cat %s; ls /etc/corosync /etc/pve/priv/qnetd* /run/new.tar.gz 2>&1 || true" % SHARED_CONF
        before = lab.shell(3, state)

        def assert_refused(*words):
            self.assertIn("already serves a cluster called '%s'" % name, self.refused(3, *SETUP, *words))
            self.assertRegex(lab.pvecm(1, "status"), r"Total votes: +3")

        for words in (), ("-force",), ("-archive", "/run/new.tar.gz"):
            assert_refused(*words)
            self.assertEqual(lab.shell(3, state), before)

        lab.stop_daemons(ARBITER, ["corosync-qnetd"])
        lab.shell(ARBITER, "corosync-qnetd -s req </dev/null >/dev/null 2>&1")
        for node in 1, 2:
            harness.wait_text("the status", lambda: lab.shell(node, "corosync-qdevice-tool -s"), "\tConnected", 60)
            harness.wait_text("the status", lambda: lab.pvecm(node, "status"), re.compile("Total votes: +3"), 60)
        for words in (), ("-archive", "/run/in-use.tar.gz"):
            assert_refused(*words)

        # Its own nodes are no other cluster, also under another name of the host.
        lab.pvecm(1, "qdevice", "setup", "node%d" % ARBITER, "-force")
        lab.write(3, "/run/new.conf", lab.run(3, "cat", CONF).replace("cluster_name: " + name, "cluster_name: other"))
        lab.pvecm(3, "config", "apply", "-offline", "/run/new.conf", "-yes")
        self.assertIn("The QDevice votes for all nodes.", lab.pvecm(3, *SETUP))
        self.assertRegex(lab.pvecm(1, "status"), r"Total votes: +3")


if __name__ == "__main__":
    unittest.main()
