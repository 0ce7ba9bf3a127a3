#!/usr/bin/env python3
"""pvecm qdevice setup -archive: Debian's corosync-qnetd votes on a machine without sshd."""

import os
import re
import sys
import unittest

import changes
import harness
from harness import wait_for
from machines import SHARED_CONF, TOOLS

sys.path.append(os.path.join(harness.SOURCE, "tests", "docs"))
import shown  # noqa: E402

NAS = 3
ARCHIVE = "/run/qnetd.tar.gz"
SETUP = "pvecm qdevice setup 10.99.0.3 -archive qnetd.tar.gz"
UNPACK = ["tar -C /etc/corosync/qnetd -xzf qnetd.tar.gz", "systemctl restart corosync-qnetd"]
# As Debian's unit does, but TLS is required. The user needs a copy of the programs that it can read.
RESTART = """#!/bin/sh
pid=$(pgrep -x corosync-qnetd) && kill $pid
while pgrep -x corosync-qnetd >/dev/null; do sleep 0.05; done
install -d -o coroqnetd /run/corosync-qnetd
LD_LIBRARY_PATH=/run/peer/libs setsid --fork setpriv --reuid coroqnetd --regid coroqnetd --clear-groups \\
    /run/peer/corosync-qnetd -f -s ${TLS:-req} </dev/null >>/var/log/qnetd.log 2>&1
"""
# What Debian's package does when it is installed.
INSTALL = """
kill $(pgrep -x sshd)
sed -i /^coroqnetd:/d /etc/passwd /etc/group
echo coroqnetd:x:4711:4712::/:/bin/false >>/etc/passwd; echo coroqnetd:x:4712: >>/etc/group
mkdir -p /run/peer /etc/corosync/qnetd; cp -a {0}/libs {0}/usr/bin/corosync-qnetd /run/peer
corosync-qnetd-certutil -i -G 2>&1
cd /etc/corosync/qnetd/nssdb; chgrp coroqnetd . cert9.db key4.db
""".format(harness.PEER)
# On qnetd's port, it passes a client on to the next port. As some versions of qnetd, it overlooks an empty message.
RELAY = """
import select, socket, struct
server = socket.create_server(("", 5403))
print("ready", flush=True)
while True:
    with server.accept()[0] as client, socket.create_connection(("10.99.0.3", 5404)) as qnetd:
        other = {client: qnetd, qnetd: client}
        try:
            while data := (ready := select.select(other, [], [])[0][0]).recv(65536):
                if data.startswith(struct.pack("!HI", 2, 0)):
                    break
                other[ready].sendall(data)
        except ConnectionError:
            pass
"""


class Archive(changes.ChangeTest):
    def start_with_nas(self, spare=1):
        lab = self.start(2, spare=spare, transport="knet", quorum="  two_node: 1\n")
        changes.install_device_programs(lab)
        lab.write(NAS, TOOLS + "/systemctl", RESTART, "755")
        lab.shell(NAS, INSTALL)
        return lab

    def read_until(self, child, text):
        printed = ""
        while text not in printed:
            line = child.stdout.readline()
            self.assertTrue(line, "it ended without %r:\n%s" % (text, printed))
            printed += line
        return printed

    def begin(self, node, text, options=""):
        """Starts the setup, and returns it with its output up to `text`."""
        child = self.lab.background(node, "timeout", "120", "sh", "-c", "cd /run; echo $$; exec " + SETUP + options)
        return child, self.read_until(child, text)

    def copy(self, source, target, path=ARCHIVE):
        self.lab.lab("run", str(target), "tee", path, capture_output=True,
                     input=self.lab.lab("run", str(source), "cat", path, capture_output=True).stdout)

    def assert_votes(self, nodes):
        for node in nodes:
            self.assertRegex(self.lab.pvecm(node, "status"), r"Total votes: +3")
        clients = self.lab.shell(NAS, "corosync-qnetd-tool -lv")
        self.assertEqual(len(re.findall(r"TLS active:\s+Yes \(client certificate verified\)", clients)), len(nodes))

    def test_as_the_guide_shows_it(self):
        self.assertLessEqual({SETUP, *UNPACK}, set(shown.other_commands(shown.read(shown.GUIDE))))
        lab = self.start_with_nas()
        before = lab.run(1, "cat", SHARED_CONF)
        first, printed = self.begin(1, "TCP port 5403 does not answer")
        self.assertIn("".join("    %s\n" % command for command in UNPACK), printed)
        self.assertEqual(lab.shell(1, "stat -c '%a %U' " + ARCHIVE), "600 root\n")
        lab.shell(NAS, UNPACK[1])
        self.read_until(first, "runs with another certificate database")
        self.assertEqual(lab.shell(2, "cat %s; ls /etc/pve/priv/lock || true" % SHARED_CONF), before)
        lab.run(1, "kill", "-KILL", printed.split()[0])

        second, _ = self.begin(2, "waiting for")
        self.assertEqual(lab.shell(2, "sha256sum " + ARCHIVE), lab.shell(1, "sha256sum " + ARCHIVE))
        self.copy(1, NAS)
        lab.shell(NAS, "cd /run\n" + "\n".join(UNPACK))
        printed = second.communicate()[0]
        self.assertEqual(second.returncode, 0, printed)
        self.assertIn("The QDevice votes for all nodes.", printed)
        self.assert_votes([1, 2])
        self.assertEqual(lab.shell(NAS, "find /etc/corosync/qnetd/nssdb -perm /o=rwx"), "")

    def unpack_while_it_waits(self, options=""):
        child, printed = self.begin(1, "waiting for", options)
        self.assertNotIn("Reusing", printed)
        self.copy(1, NAS)
        self.lab.shell(NAS, "cd /run\n" + "\n".join(UNPACK))
        printed += child.stdout.read()
        self.assertEqual(child.wait(), 0, printed)

    def test_a_node_that_joins_later(self):
        """It takes the place of the node that has made the archive."""
        lab = self.start_with_nas(spare=2)
        self.unpack_while_it_waits()
        lab.pvecm(2, "qdevice", "remove")
        lab.pvecm(4, "add", "node2")
        lab.pvecm(1, "leave")
        self.assertIn("Reusing the certificate authority", lab.pvecm(4, "qdevice", "setup", "10.99.0.3"))
        self.assert_votes([2, 4])
        lab.stop_daemons(2, ["corosync-qdevic", "cfsd", "totemd"], "KILL")
        wait_for("quorum alone", lambda: (lab.members(4) or ())[::2] == (True, (3,)), 60)  # its id is 3
        lab.wait_writable([4])

    def test_a_leaked_archive_is_replaced(self):
        lab = self.start_with_nas()
        self.unpack_while_it_waits()
        authority = "certutil -L -d sql:/etc/corosync/%s/nssdb -n 'QNet CA' -a"
        leaked = lab.shell(NAS, authority % "qnetd")
        lab.pvecm(1, "qdevice", "remove")
        printed = lab.pvecm(1, "qdevice", "setup", "10.99.0.3", "-archive", "/run/second.tar.gz", "-force")
        self.assertIn("Reusing the certificate authority in '/etc/pve/priv/qnetd.tar.gz'", printed)

        lab.shell(1, re.search(r"rm -f .*", printed).group() + " " + ARCHIVE)
        self.unpack_while_it_waits(" -force")
        self.assert_votes([1, 2])
        for node, store in (1, "qdevice/net"), (2, "qdevice/net"), (NAS, "qnetd"):
            self.assertNotIn(leaked, lab.shell(node, authority % store))

    def test_the_archive_that_a_release_has_stored(self):
        lab = self.start_with_nas()
        with open(os.path.join(harness.SOURCE, "tests", "data", "released", "qnetd.tar.gz"), "rb") as file:
            lab.lab("run", str(NAS), "tee", ARCHIVE, capture_output=True, input=file.read())
        lab.shell(NAS, "cd /run\n" + "\n".join(UNPACK))
        wait_for("qnetd", lambda: lab.attempt(NAS, "corosync-qnetd-tool", "-s")[0] == 0, 30)
        lab.run(1, "mkdir", "-p", "/etc/pve/priv")
        self.copy(NAS, 1)
        lab.run(1, "cp", ARCHIVE, "/etc/pve/priv/qnetd.tar.gz")
        lab.pvecm(1, "qdevice", "setup", "10.99.0.3")
        self.assert_votes([1, 2])

    def test_a_qnetd_that_overlooks_an_empty_message(self):
        lab = self.start_with_nas()
        lab.shell(NAS, "TLS='req -p 5404' " + UNPACK[1])
        wait_for("qnetd", lambda: lab.attempt(NAS, "corosync-qnetd-tool", "-s")[0] == 0, 30)
        lab.background(NAS, sys.executable, "-c", RELAY).stdout.readline()
        child, printed = self.begin(1, "waiting for")
        lab.run(1, "kill", printed.split()[0])
        self.assertIn("runs with another certificate database", printed)

    def test_mistakes_and_interruptions(self):
        lab = self.start_with_nas()
        setup = ["qdevice", "setup", "10.99.0.3", "-archive"]
        self.assertIn("no directory '/run/no/such'", self.refused(1, *setup, "/run/no/such/x.tgz"))
        self.assertIn("a file outside /etc/pve", self.refused(1, *setup, "/etc/pve/q.tgz"))
        lab.write(1, "/run/certutil", "#!/bin/sh\nkill -INT $PVECM\n", "755")
        interrupted = lab.attempt(1, "sh", "-c", "PVECM=$$ PATH=/run:$PATH exec env --default-signal " + SETUP)
        self.assertIn(interrupted[0], (-2, 130), interrupted)
        self.assertEqual(lab.shell(1, "find /run -maxdepth 1 -name no -o -name 'pvecm-qnetd-*'"), "")

        # The signal comes when both nodes have their certificates.
        child = lab.background(1, "timeout", "120", "env", "--default-signal", "strace", "-o", "/dev/null", "-P",
                               SHARED_CONF + ".pvecm-new", "-e", "inject=close:signal=INT", "pvecm", *setup, ARCHIVE)
        self.read_until(child, "waiting for")
        self.copy(1, NAS)
        lab.shell(NAS, "cd /run\n" + "\n".join(UNPACK))
        self.assertIn("copy and import pk12 cert", child.communicate()[0])
        lab.pvecm(2, *setup, ARCHIVE)
        self.assert_votes([1, 2])
        self.assertRegex(self.refused(2, *setup, ARCHIVE), "^QDevice already configured! .* -force")
        self.assertIn("Reusing the certificate authority in '%s'" % ARCHIVE, lab.pvecm(2, *setup, ARCHIVE, "-force"))
        self.assert_votes([1, 2])

    @harness.long_only
    def test_a_failed_replacement_says_that_the_vote_is_gone(self):
        lab = self.start_with_nas()
        self.unpack_while_it_waits()
        lab.run(2, "mv", TOOLS + "/corosync-qdevice-net-certutil", "/run/tool")
        lab.write(2, TOOLS + "/corosync-qdevice-net-certutil", '#!/bin/sh\n[ $1 != -m ] && exec /run/tool "$@"', "755")
        said = self.refused(1, "qdevice", "setup", "10.99.0.3", "-archive", ARCHIVE, "-force")
        self.assertIn("The QDevice's vote is gone", said)
        lab.run(2, "mv", "/run/tool", TOOLS + "/corosync-qdevice-net-certutil")
        lab.shell(1, re.search("To finish the setup, run: (.*)", said)[1])
        self.assert_votes([1, 2])

    @harness.long_only
    def test_pk12util_takes_over_a_minute(self):
        lab = self.start_with_nas()
        self.unpack_while_it_waits()
        lab.run(2, "sed", "-i", "1a sleep 65", TOOLS + "/pk12util")
        done = lab.attempt(1, "pvecm", "qdevice", "setup", "10.99.0.3", "-archive", ARCHIVE, "-force", timeout=600)
        self.assertEqual(done[0], 0, done)
        self.assert_votes([1, 2])

    @harness.long_only
    def test_it_is_killed_after_each_step(self):
        lab = self.start_with_nas()
        self.unpack_while_it_waits()
        words = ["qdevice", "setup", "10.99.0.3", "-archive", ARCHIVE]
        for calls, count in ("link", 1), ("/^rename", 1), ("sendto", 3):
            lab.pvecm(1, "qdevice", "remove")
            lab.run(1, "rm", ARCHIVE)
            self.assertTrue(changes.killed_at(lab, 1, calls, count, *words), calls)
            lab.pvecm(1, *words)
            self.assert_votes([1, 2])

    @harness.long_only
    def test_a_qnetd_that_serves_another_cluster_keeps_its_database(self):
        lab = self.start_with_nas()
        lab.shell(NAS, "TLS=off " + UNPACK[1])
        child, printed = self.begin(1, "offers no TLS")
        lab.run(1, "kill", printed.split()[0])
        lab.shell(NAS, "cd /run; %s; %s" % (UNPACK[1], re.search(r"tar .* -czf .*", printed).group()))
        self.copy(NAS, 1, "/run/in-use.tar.gz")
        wait_for("qnetd", lambda: lab.attempt(NAS, "corosync-qnetd-tool", "-s")[0] == 0, 30)

        setup = ["qdevice", "setup", "10.99.0.3", "-archive"]
        lab.shell(1, "cd /run; echo notes >notes; cp in-use.tar.gz theirs; chown nobody theirs")
        self.assertIn("cannot use '/run/notes' as a tar archive", self.refused(1, *setup, "/run/notes"))
        self.assertEqual(lab.shell(1, "cat /run/notes"), "notes\n")
        self.assertIn("a file of root's", self.refused(1, *setup, "/run/theirs"))
        self.assertNotIn("waiting for", lab.pvecm(1, *setup, "/run/in-use.tar.gz"))
        self.assert_votes([1, 2])
        lab.shell(1, "cd /run; test $(stat -c %a in-use.tar.gz) = 600; cmp in-use.tar.gz /etc/pve/priv/qnetd.tar.gz")


if __name__ == "__main__":
    unittest.main()
