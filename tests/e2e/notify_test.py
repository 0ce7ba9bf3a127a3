#!/usr/bin/env python3
"""pvecm notify: what its recipients get, and how many messages each trouble gives under systemd."""

import email
import email.policy
import json
import time
import unittest

import changes
import harness
import health_lab
import machines
from corosync_conf import KNET
from device_lab import DEVICE
from harness import wait_for
from health_lab import expect_finding, health_cluster, run_remedy, wait_healthy
from lab import ClusterTest

HOOKS = "/etc/quorate/notify.d"
# Each stands in for a recipient, and keeps what it gets in a file of its own.
KEEP = "#!/bin/sh\nmkdir -p /var/log/%s; cat >/var/log/new.$$; mv /var/log/new.$$ /var/log/%s/$(date +%%s%%N)\n"
SENDMAIL = KEEP % ("mails", "mails") + 'test "$*" = "-i root"\n'
HOOK = KEEP % ("hooked", "hooked")
LOAD = "while sleep 0.1; do date >/etc/pve/$HOSTNAME.new && mv /etc/pve/$HOSTNAME.new /etc/pve/$HOSTNAME; done"


def received(lab, node, directory):
    names = lab[node].run("sh", "-c", "ls -d /var/log/%s/* 2>/dev/null" % directory, check=False).split()
    return [lab[node].run("cat", name) for name in names]


def mails(lab, node):
    return [email.message_from_bytes(text.encode(), policy=email.policy.default)
            for text in received(lab, node, "mails")]


def causes(findings):
    return {finding["cause"] for finding in findings}


class Recipients(ClusterTest):
    def without_sendmail(self, node=1):
        self.lab[node].shell("""mkdir -p /run/sbin/new /run/sbin/work %s
            mount -t overlay overlay -o lowerdir=/usr/sbin,upperdir=/run/sbin/new,workdir=/run/sbin/work /usr/sbin
            rm -f /usr/sbin/sendmail""" % HOOKS)

    def test_a_test_message(self):
        lab = health_cluster(self, 1)
        self.without_sendmail()
        for verb in "on", "test":
            status, _, err = lab[1].attempt("pvecm", "notify", verb)
            self.assertEqual((status, "There is no /usr/sbin/sendmail" in err), (255, True), err)
        lab[1].write("/usr/sbin/sendmail", SENDMAIL, "755")
        for name, text, mode in (("keep", HOOK, "755"), ("keep~", HOOK, "755"), ("plain", HOOK, "644"),
                                 ("fails", "#!/bin/sh\nexit 3\n", "755"), ("windows", "#!/bin/sh\r\ntrue\r\n", "755")):
            lab[1].write(HOOKS + "/" + name, text, mode)
        status, _, err = lab[1].attempt("pvecm", "notify", "test")
        self.assertEqual((status, "Windows line ends" in err, "No such file" in err), (255, True, False), err)
        finding = expect_finding(lab[1], "notify_failed")
        self.assertRegex(" ".join(finding["readings"]), "plain cannot be run.*fails failed with exit status 3")
        self.assertEqual([json.loads(text)["event"] for text in received(lab, 1, "hooked")], ["test"])
        lab[1].shell("cd %s; rm plain fails windows" % HOOKS)
        run_remedy(lab[1], finding)
        wait_healthy(lab)

        name = "é=?x?q?y?= $(id)\nBcc: other"
        lab[1].run("python3", "-c", "import socket, sys; socket.sethostname(sys.argv[1])", name)
        lab[1].succeed("totemctl", "notify", "test")
        mail = mails(lab, 1)[-1]
        self.assertEqual((mail["To"], mail["Bcc"]), ("root", None))
        self.assertIn(name.replace("\n", "\\x0a") + "] TEST", mail["Subject"])

    @harness.long_only
    def test_another_node_sends_what_the_first_cannot(self):
        lab = health_cluster(self, 3,
                             edit="s/udpu/knet/; s/token: 1000/token: 3000/; s/cluster_name: .*/cluster_name: shop/")
        wait_healthy(lab)
        for node, sendmail in (1, "#!/bin/sh\nexit 75\n"), (2, SENDMAIL):
            self.without_sendmail(node)
            lab[node].write("/usr/sbin/sendmail", sendmail, "755")
            lab[node].write(HOOKS + "/keep", HOOK, "755")
            lab[node].popen("totemctl", "notify", "run")
        lab[3].kill()
        wait_for("two mails", lambda: len(mails(lab, 2)) >= 2, 180)
        first, second = mails(lab, 2)
        self.assertRegex(first["Subject"], r"WARNING: Nothing is heard from node3.*\[cluster shop\]")
        self.assertIn("node1 could not deliver", second["Subject"])
        self.assertEqual([len(received(lab, node, "hooked")) for node in (1, 2)], [2, 0])

    @harness.long_only
    def test_a_hook_that_hangs_is_stopped_and_reported(self):
        lab = health_cluster(self, 1)
        self.without_sendmail()
        lab[1].write(HOOKS + "/hangs", "#!/bin/sh\ntrap '' TERM; sleep 999 & wait\n", "755")
        lab[1].write(HOOKS + "/keep", HOOK, "755")
        lab[1].popen("totemctl", "notify", "run")
        lab[1].shell("mount -i -o remount,ro /etc/pve")
        wait_for("two messages", lambda: len(received(lab, 1, "hooked")) == 2, 180)
        first, second = map(json.loads, received(lab, 1, "hooked"))
        self.assertEqual((first["severity"], causes(second["lasting"])), ("critical", {"mount"}))
        self.assertIn("hangs did not end within 30 s", second["text"])
        self.assertEqual(lab[1].run("pgrep", "--older", "40", "-f", "^sleep 999", check=False), "")


@harness.long_only
class UnderSystemd(ClusterTest):
    def start(self, count, device=False):
        lab = self.configured(count, KNET, systemd=True, offline=None, spare=int(device), quorum=DEVICE * device)
        self.nodes, self.known = lab.listed, 0
        for node in self.nodes:
            lab[node].shell("rm -f /usr/sbin/sendmail; systemctl enable --now totemd cfsd")
            lab[node].write("/usr/sbin/sendmail", SENDMAIL, "755")
            lab[node].write(HOOKS + "/keep", HOOK, "755")
        if device:
            self.start_device()
        for node in self.nodes:
            wait_for("health", lambda: not health_lab.ongoing(json.loads(
                lab[node].attempt("pvecm", "explain", "-json")[1])), 60)
            self.assertIn("Notifications are on", lab[node].succeed("pvecm", "notify", "on"))
            lab[node].succeed("systemd-run", "bash", "-c", LOAD.replace("$", "$$"))
        self.expect(0, 10)
        return lab

    def start_device(self):
        for node in self.lab:
            node.run("mkdir", machines.TOOLS)
        changes.install_device_programs(self.lab)
        for node, words in (3, "qnetd -f -s off"), (1, "qdevice -f"), (2, "qdevice -f"):
            unit = "corosync-" + words.split()[0]
            self.lab[node].write("/etc/systemd/system/%s.service" % unit, "[Service]\nRuntimeDirectory=%s\nExecStart="
                                 "/run/tools/corosync-%s\n[Install]\nWantedBy=multi-user.target\n" % (unit, words))
            self.lab[node].succeed("systemctl", "enable", "--now", unit)

    def messages(self):
        return sorted((json.loads(text) for node in self.nodes for text in received(self.lab, node, "hooked")),
                      key=lambda message: message["time_ms"])

    def expect(self, count, seconds=60):
        """The messages of the next `seconds`. That no further one comes cannot be waited for otherwise."""
        began = time.time()
        time.sleep(seconds)
        new = self.messages()[self.known:]
        self.known += len(new)
        for message in new:
            harness.record("notify", "after %.0f s" % (message["time_ms"] / 1000 - began), message["subject"])
        self.assertEqual(len(new), count, "\n".join(message["text"] for message in new))
        return new

    def check(self, cause, sides=1):
        begun = self.expect(sides)
        self.assertEqual(len({message["host"] for message in begun}), sides)
        self.begun = [finding for message in begun for finding in message["begun"]]
        self.assertIn(cause, causes(self.begun))

    def check_end(self, cause):
        message, = self.expect(1)
        self.assertEqual((message["event"], message["lasting"]), ("end", []))
        self.assertIn(cause, causes(message["ended"]))
        self.assertCountEqual([each["text"] for each in message["ended"]], {each["text"] for each in self.begun})
        self.assertRegex(message["text"], r"Seen for [4-9]\d s")

    def test_a_cut_link_a_dead_totemd_and_a_dead_node(self):
        lab = self.start(3)
        lab.lab("network", "1", "partition", "1,2", "3")
        self.check("network_cut")
        self.assertIn("On node3, network 1 uses the interface eth1.", self.begun[0]["details"])
        lab.heal()
        self.check_end("network_cut")
        lab[3].succeed("systemctl", "kill", "-s", "KILL", "totemd")
        self.check("crash", sides=2)
        lab[3].succeed("systemctl", "start", "totemd")
        self.check_end("crash")
        # The node that sends the messages.
        self.known -= len(received(lab, 1, "hooked"))
        lab[1].shell("rm -r /var/log/hooked; systemctl kill -s KILL totemd cfsd quorate-notify;"
                     "systemctl stop cfsd quorate-notify")
        self.check("silent")
        self.assertIn("Nothing is heard from node1", self.messages()[-1]["subject"])
        lab[1].reboot(power_cut=True)
        self.check_end("silent")
        self.assertEqual(sum(len(mails(lab, node)) for node in self.nodes), 7)

    def test_a_lost_device(self):
        lab = self.start(2, device=True)
        lab[3].succeed("systemctl", "stop", "corosync-qnetd")
        self.check("qdevice_no_vote")
        lab[3].succeed("systemctl", "start", "corosync-qnetd")
        self.check_end("qdevice_no_vote")

    def test_a_cfsd_that_crashes_again_and_again(self):
        lab = self.start(1)
        for count in "123":
            lab[1].succeed("systemctl", "kill", "-s", "KILL", "cfsd")
            wait_for("a restart", lambda: lab[1].unit("cfsd", "NRestarts") == count, 30)
            lab.wait_writable([1])
        self.assertIn("systemd has restarted it 3 times", lab[1].succeed("pvecm", "explain"))
        wait_for("a message", lambda: any("cfsd_crashes" in causes(each["begun"]) for each in self.messages()), 120)

    def test_ten_minutes_under_load_with_a_clean_reboot(self):
        lab = self.start(3)
        self.expect(0, 600)
        harness.record("notify", "processor time", lab[1].unit("quorate-notify", "CPUUsageNSec") + " ns in 10 minutes")
        lab[1].succeed("systemctl", "stop", "quorate-notify", "cfsd", "totemd")
        self.expect(0, 40)
        lab[1].reboot()
        self.expect(0)
        self.assertEqual(lab[1].unit("quorate-notify"), "active")
        lab[1].pvecm("notify", "off")
        self.assertEqual([lab[1].unit("quorate-notify", name) for name in ("ActiveState", "UnitFileState")],
                         ["inactive", "disabled"])


if __name__ == "__main__":
    unittest.main()
