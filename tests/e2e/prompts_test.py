#!/usr/bin/env python3
"""The prompts of pvecm, under expect scripts that were written for Proxmox's."""

import json
import sys
import unittest

from harness import long_only, wait_for
from lab import ClusterTest
from machines import allow_password
from proxmox_stand_in import CERTIFICATE
from scripts import EXPECT

PASSWORD = ("Please enter superuser (root) password for 'node1':", "made up")


class Prompts(ClusterTest):
    """node1 is a cluster. Root logs in there by password, and node2 does not know its host key."""

    def setUp(self):
        lab = self.machines(2, networks=1)
        lab.form([1])
        lab[1].shell("sed -i '/^AuthorizedKeysFile/d' /etc/ssh/sshd_config")
        allow_password(lab[1], PASSWORD[1])
        lab[2].run("rm", "/etc/ssh/known_hosts")
        self.fingerprint = lab[1].run("ssh-keygen", "-lf", "/etc/ssh/host_key.pub").split()[1]

    def expect(self, steps, *command, status=0):
        got, out, err = self.lab[2].attempt(sys.executable, "-c", EXPECT, json.dumps(steps), *command, timeout=60)
        self.assertEqual(got, status, out + err)
        self.assertNotIn(PASSWORD[1], out)
        return out

    def add(self, steps, *options, status=0):
        return self.expect(steps, "pvecm", "add", "node1", *options, status=status)

    def passwords_seen(self):
        return self.lab[1].read("/var/log/sshd.log").count(" password for root")

    def test_the_password_comes_first_and_no_host_key_goes_unchecked(self):
        self.assertIn("Host key verification failed", self.add([PASSWORD, ("fingerprint", "no")], status=255))
        self.assertIn("A certificate's fingerprint cannot", self.add([], "--fingerprint", CERTIFICATE, status=255))
        self.assertIn("does not have the fingerprint", self.add([], "--fingerprint", "SHA256:" + "A" * 43, status=255))
        self.add([(PASSWORD[0], "\3")], status=130)
        self.assertEqual(self.passwords_seen(), 0)
        self.assertIn("Check the password", self.add([(PASSWORD[0], "wrong")], "-fingerprint", self.fingerprint,
                                                     status=255))

        out = self.add([PASSWORD, ("fingerprint", "yes")])
        self.assertIn("key fingerprint is " + self.fingerprint, out)
        self.assertIn("Are you sure you want to continue connecting (yes/no)?", out)
        self.assertIn("Login succeeded.", out)
        self.assertEqual((out.count("password"), out.count("fingerprint")), (1, 1))

        self.lab[1].shell("rm /etc/ssh/known_hosts")
        for node, other, cause in (1, 2, "Host key verification failed"), (2, 1, "Permission denied"):
            status, _, err = self.lab[node].attempt("pvecm", "rotate-key")
            self.assertEqual(status, 255)
            self.assertRegex(err, r"\Acannot run pvecm on 'node%d': (?s:.*)%s(?s:.*)ssh-copy-id root@node%d\n\Z"
                             % (other, cause, other))

    @long_only
    def test_the_answers_may_take_longer_than_sshd_waits(self):
        self.lab[1].shell("sed -i '1iLoginGraceTime 8\\nLogLevel VERBOSE' /etc/ssh/sshd_config; "
                          "kill -HUP $(pgrep -o -x sshd)")
        wait_for("sshd", lambda: self.lab[1].run("grep", "-c", "listening on 0", "/var/log/sshd.log") == "3\n", 10)
        slow = EXPECT.replace("steps.pop(0)", "steps.pop(0); __import__('time').sleep(5)")
        self.lab[2].succeed(sys.executable, "-c", slow, json.dumps([PASSWORD, ("fingerprint", "yes")]),
                            "pvecm", "add", "node1")
        self.assertEqual(self.lab[1].read("/var/log/sshd.log").count("Connection from"), 2)

    @long_only
    def test_a_known_or_given_host_key_and_the_remedy_for_rotate_key(self):
        self.assertIn("ssh-copy-id", self.lab[2].attempt("pvecm", "add", "node1", "-fingerprint", self.fingerprint)[2])
        self.assertEqual(self.passwords_seen(), 0)
        # ssh names the host otherwise in its questions.
        self.lab[2].shell("echo 'HostKeyAlias first' >>/etc/ssh/ssh_config")
        self.add([("root@first's password:", PASSWORD[1])], "--fingerprint", self.fingerprint)
        self.lab[2].shell("sed -i /^HostKeyAlias/d /etc/ssh/ssh_config; pvecm leave")
        self.add([PASSWORD], "--fingerprint", self.fingerprint)
        self.expect([("(yes/no", "yes"), ("password:", PASSWORD[1])], "pvecm", "rotate-key")
        self.lab[2].pvecm("leave")
        self.add([PASSWORD, ("fingerprint", "yes")])
        self.lab[2].pvecm("leave")
        self.add([PASSWORD], "--fingerprint", CERTIFICATE)
        self.lab[2].shell("ssh-keygen -q -t ed25519 -N '' -f /run/home/.ssh/id_ed25519; "
                          "sed -i /^IdentityFile/d /etc/ssh/ssh_config")
        remedy = self.lab[2].attempt("pvecm", "rotate-key")[2].rsplit(": ", 1)[1].split()
        self.expect([("password:", PASSWORD[1])], "env", "HOME=/run/home", *remedy)
        self.lab[2].pvecm("rotate-key")


if __name__ == "__main__":
    unittest.main()
