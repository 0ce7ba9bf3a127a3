#!/usr/bin/env python3
"""pvecm notify: what its recipients get, and how many messages each trouble gives under systemd."""

import email
import email.policy
import json
import time
import unittest

import booted_machines
import changes
import harness
import health_lab
import machines
from harness import wait_for
from machines import CONF, KEY

HOOKS = "/etc/quorate/notify.d"
# Each stands in for a recipient, and keeps what it gets in a file of its own.
KEEP = "#!/bin/sh\nmkdir -p /var/log/%s; cat >/var/log/new.$$; mv /var/log/new.$$ /var/log/%s/$(date +%%s%%N)\n"
SENDMAIL = KEEP % ("mails", "mails") + 'test "$*" = "-i root"\n'
HOOK = KEEP % ("hooked", "hooked")
LOAD = "while sleep 0.1; do date >/etc/pve/$HOSTNAME.new && mv /etc/pve/$HOSTNAME.new /etc/pve/$HOSTNAME; done"


def received(lab, node, directory):
    names = lab.run(node, "sh", "-c", "ls -d /var/log/%s/* 2>/dev/null" % directory, check=False).split()
    return [lab.run(node, "cat", name) for name in names]


def mails(lab, node):
    return [email.message_from_bytes(text.encode(), policy=email.policy.default)
            for text in received(lab, node, "mails")]


def causes(findings):
    return {finding["cause"] for finding in findings}


class Recipients(health_lab.HealthTest):
    def without_sendmail(self, node=1):
        self.lab.shell(node, """mkdir -p /run/sbin/new /run/sbin/work %s
            mount -t overlay overlay -o lowerdir=/usr/sbin,upperdir=/run/sbin/new,workdir=/run/sbin/work /usr/sbin
            rm -f /usr/sbin/sendmail""" % HOOKS)

    def test_a_test_message(self):
        lab = self.start(1)
        self.without_sendmail()
        for verb in "on", "test":
            status, _, err = lab.attempt(1, "pvecm", "notify", verb)
            self.assertEqual((status, "There is no /usr/sbin/sendmail" in err), (255, True), err)
        lab.write(1, "/usr/sbin/sendmail", SENDMAIL, "755")
        for name, text, mode in (("keep", HOOK, "755"), ("keep~", HOOK, "755"), ("plain", HOOK, "644"),
                                 ("fails", "#!/bin/sh\nexit 3\n", "755"), ("windows", "#!/bin/sh\r\ntrue\r\n", "755")):
            lab.write(1, HOOKS + "/" + name, text, mode)
        status, _, err = lab.attempt(1, "pvecm", "notify", "test")
        self.assertEqual((status, "Windows line ends" in err, "No such file" in err), (255, True, False), err)
        finding = self.expect(1, "notify_failed")
        self.assertRegex(" ".join(finding["readings"]), "plain cannot be run.*fails failed with exit status 3")
        self.assertEqual([json.loads(text)["event"] for text in received(lab, 1, "hooked")], ["test"])
        lab.shell(1, "cd %s; rm plain fails windows" % HOOKS)
        self.run_remedy(1, finding)
        self.wait_healthy()

        name = "é=?x?q?y?= $(id)\nBcc: other"
        lab.run(1, "python3", "-c", "import socket, sys; socket.sethostname(sys.argv[1])", name)
        lab.succeed(1, "totemctl", "notify", "test")
        mail = mails(lab, 1)[-1]
        self.assertEqual((mail["To"], mail["Bcc"]), ("root", None))
        self.assertIn(name.replace("\n", "\\x0a") + "] TEST", mail["Subject"])

    @harness.long_only
    def test_another_node_sends_what_the_first_cannot(self):
        lab = self.start(3, edit="s/udpu/knet/; s/token: 1000/token: 3000/; s/cluster_name: .*/cluster_name: shop/")
        self.wait_healthy()
        for node, sendmail in (1, "#!/bin/sh\nexit 75\n"), (2, SENDMAIL):
            self.without_sendmail(node)
            lab.write(node, "/usr/sbin/sendmail", sendmail, "755")
            lab.write(node, HOOKS + "/keep", HOOK, "755")
            lab.background(node, "totemctl", "notify", "run")
        lab.stop_daemons(3, signal="KILL")
        wait_for("two mails", lambda: len(mails(lab, 2)) >= 2, 180)
        first, second = mails(lab, 2)
        self.assertRegex(first["Subject"], r"WARNING: Nothing is heard from node3.*\[cluster shop\]")
        self.assertIn("node1 could not deliver", second["Subject"])
        self.assertEqual([len(received(lab, node, "hooked")) for node in (1, 2)], [2, 0])

    @harness.long_only
    def test_a_hook_that_hangs_is_stopped_and_reported(self):
        lab = self.start(1)
        self.without_sendmail()
        lab.write(1, HOOKS + "/hangs", "#!/bin/sh\ntrap '' TERM; sleep 999 & wait\n", "755")
        lab.write(1, HOOKS + "/keep", HOOK, "755")
        lab.background(1, "totemctl", "notify", "run")
        lab.shell(1, "mount -i -o remount,ro /etc/pve")
        wait_for("two messages", lambda: len(received(lab, 1, "hooked")) == 2, 180)
        first, second = map(json.loads, received(lab, 1, "hooked"))
        self.assertEqual((first["severity"], causes(second["lasting"])), ("critical", {"mount"}))
        self.assertIn("hangs did not end within 30 s", second["text"])
        self.assertEqual(lab.run(1, "pgrep", "--older", "40", "-f", "^sleep 999", check=False), "")


class Booted(booted_machines.BootedMachines):
    """Copies of this host with the programs of the build, instead of a package."""

    def __init__(self, count, networks):
        self.booted = {}
        harness.Cluster.__init__(self, [harness.OURS] * count, networks=networks)
        try:
            for node in self.nodes():
                with open(self.pid_file(node)) as holder:
                    self.booted[node] = booted_machines.Machine(name="node%d" % node, network=int(holder.read()))
            for node, machine in self.booted.items():
                machine.boot()
                self.enter(node)
        except BaseException:
            self.close()
            raise


@harness.long_only
class UnderSystemd(machines.MachinesTest):
    def start(self, count, device=False):
        self.lab = lab = Booted(count + device, 2)
        self.addCleanup(lab.close)
        self.nodes, self.known = list(range(1, count + 1)), 0
        text = lab.conf().replace("udpu", "knet\n  secauth: on").replace("  token: 1000\n", "")
        if device:
            text = text.split("  node {\n    ring0_addr: 10.99.0.3")[0] + text[text.index("}\nquorum"):].replace(
                "votequorum", "votequorum\n  device {\n model: net\n votes: 1\n net {\n host: 10.99.0.3\n tls: off\n"
                " algorithm: ffsplit\n }\n }")
        for node in self.nodes:
            lab.write(node, CONF, text)
            lab.write(node, KEY, "quorate test key " * 16, "400")
            lab.shell(node, "rm -f /usr/sbin/sendmail; systemctl enable --now totemd cfsd")
            lab.write(node, "/usr/sbin/sendmail", SENDMAIL, "755")
            lab.write(node, HOOKS + "/keep", HOOK, "755")
        if device:
            self.start_device()
        for node in self.nodes:
            wait_for("health", lambda: not health_lab.ongoing(json.loads(
                lab.attempt(node, "pvecm", "explain", "-json")[1])), 60)
            self.assertIn("Notifications are on", lab.pvecm(node, "notify", "on"))
            lab.succeed(node, "systemd-run", "bash", "-c", LOAD.replace("$", "$$"))
        self.expect(0, 10)
        return lab

    def start_device(self):
        for node in self.lab.nodes():
            self.lab.run(node, "mkdir", machines.TOOLS)
        changes.install_device_programs(self.lab)
        for node, words in (3, "qnetd -f -s off"), (1, "qdevice -f"), (2, "qdevice -f"):
            unit = "corosync-" + words.split()[0]
            self.lab.write(node, "/etc/systemd/system/%s.service" % unit, "[Service]\nRuntimeDirectory=%s\nExecStart="
                           "/run/tools/corosync-%s\n[Install]\nWantedBy=multi-user.target\n" % (unit, words))
            self.lab.succeed(node, "systemctl", "enable", "--now", unit)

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
        lab.lab("heal")
        self.check_end("network_cut")
        lab.succeed(3, "systemctl", "kill", "-s", "KILL", "totemd")
        self.check("crash", sides=2)
        lab.succeed(3, "systemctl", "start", "totemd")
        self.check_end("crash")
        # The node that sends the messages.
        self.known -= len(received(lab, 1, "hooked"))
        lab.shell(1, "rm -r /var/log/hooked; systemctl kill -s KILL totemd cfsd quorate-notify;"
                  "systemctl stop cfsd quorate-notify")
        self.check("silent")
        self.assertIn("Nothing is heard from node1", self.messages()[-1]["subject"])
        lab.reboot(1, power_cut=True)
        self.check_end("silent")
        self.assertEqual(sum(len(mails(lab, node)) for node in self.nodes), 7)

    def test_a_lost_device(self):
        lab = self.start(2, device=True)
        lab.succeed(3, "systemctl", "stop", "corosync-qnetd")
        self.check("qdevice_no_vote")
        lab.succeed(3, "systemctl", "start", "corosync-qnetd")
        self.check_end("qdevice_no_vote")

    def test_a_cfsd_that_crashes_again_and_again(self):
        lab = self.start(1)
        for count in "123":
            lab.succeed(1, "systemctl", "kill", "-s", "KILL", "cfsd")
            wait_for("a restart", lambda: lab.unit(1, "cfsd", "NRestarts") == count, 30)
            lab.wait_writable([1])
        self.assertIn("systemd has restarted it 3 times", lab.pvecm(1, "explain"))
        wait_for("a message", lambda: any("cfsd_crashes" in causes(each["begun"]) for each in self.messages()), 120)

    def test_ten_minutes_under_load_with_a_clean_reboot(self):
        lab = self.start(3)
        self.expect(0, 600)
        harness.record("notify", "processor time", lab.unit(1, "quorate-notify", "CPUUsageNSec") + " ns in 10 minutes")
        lab.succeed(1, "systemctl", "stop", "quorate-notify", "cfsd", "totemd")
        self.expect(0, 40)
        lab.reboot(1)
        self.expect(0)
        self.assertEqual(lab.unit(1, "quorate-notify"), "active")
        lab.pvecm(1, "notify", "off")
        self.assertEqual([lab.unit(1, "quorate-notify", name) for name in ("ActiveState", "UnitFileState")],
                         ["inactive", "disabled"])


if __name__ == "__main__":
    unittest.main()
