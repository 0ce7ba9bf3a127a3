#!/usr/bin/env python3
"""pvecm qdevice setup -archive: Debian's corosync-qnetd votes on a machine without sshd."""

import os
import re
import sys
import unittest

import changes
import harness
from changes import refused, sealed_cluster
from harness import wait_for
from lab import ClusterTest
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


class Archive(ClusterTest):
    def start_with_nas(self, spare=1):
        lab = sealed_cluster(self, 2, spare=spare, transport="knet", quorum="two_node: 1\n")
        changes.install_device_programs(lab)
        lab[NAS].write(TOOLS + "/systemctl", RESTART, "755")
        lab[NAS].shell(INSTALL)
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
        child = self.lab[node].popen("timeout", "120", "sh", "-c", "cd /run; echo $$; exec " + SETUP + options)
        return child, self.read_until(child, text)

    def copy(self, source, target, path=ARCHIVE):
        self.lab.lab("run", str(target), "tee", path, capture_output=True,
                     input=self.lab.lab("run", str(source), "cat", path, capture_output=True).stdout)

    def assert_votes(self, nodes):
        for node in nodes:
            self.assertRegex(self.lab[node].succeed("pvecm", "status"), r"Total votes: +3")
        clients = self.lab[NAS].shell("corosync-qnetd-tool -lv")
        self.assertEqual(len(re.findall(r"TLS active:\s+Yes \(client certificate verified\)", clients)), len(nodes))

    def test_as_the_guide_shows_it(self):
        self.assertLessEqual({SETUP, *UNPACK}, set(shown.other_commands(shown.read(shown.GUIDE))))
        lab = self.start_with_nas()
        before = lab[1].read(SHARED_CONF)
        first, printed = self.begin(1, "TCP port 5403 does not answer")
        self.assertIn("".join("    %s\n" % command for command in UNPACK), printed)
        self.assertEqual(lab[1].shell("stat -c '%a %U' " + ARCHIVE), "600 root\n")
        lab[NAS].shell(UNPACK[1])
        self.read_until(first, "runs with another certificate database")
        self.assertEqual(lab[2].shell("cat %s; ls /etc/pve/priv/lock || true" % SHARED_CONF), before)
        lab[1].run("kill", "-KILL", printed.split()[0])

        second, _ = self.begin(2, "waiting for")
        self.assertEqual(lab[2].shell("sha256sum " + ARCHIVE), lab[1].shell("sha256sum " + ARCHIVE))
        self.copy(1, NAS)
        lab[NAS].shell("cd /run\n" + "\n".join(UNPACK))
        printed = second.communicate()[0]
        self.assertEqual(second.returncode, 0, printed)
        self.assertIn("The QDevice votes for all nodes.", printed)
        self.assert_votes([1, 2])
        self.assertEqual(lab[NAS].shell("find /etc/corosync/qnetd/nssdb -perm /o=rwx"), "")

    def unpack_while_it_waits(self, options=""):
        child, printed = self.begin(1, "waiting for", options)
        self.assertNotIn("Reusing", printed)
        self.copy(1, NAS)
        self.lab[NAS].shell("cd /run\n" + "\n".join(UNPACK))
        printed += child.stdout.read()
        self.assertEqual(child.wait(), 0, printed)

    def test_a_node_that_joins_later(self):
        """It takes the place of the node that has made the archive."""
        lab = self.start_with_nas(spare=2)
        self.unpack_while_it_waits()
        lab[2].pvecm("qdevice", "remove")
        lab[4].pvecm("add", "node2")
        lab[1].pvecm("leave")
        self.assertIn("Reusing the certificate authority", lab[4].succeed("pvecm", "qdevice", "setup", "10.99.0.3"))
        self.assert_votes([2, 4])
        lab[2].kill("corosync-qdevice", "cfsd", "totemd")
        wait_for("quorum alone", lambda: (lab[4].members() or ())[::2] == (True, (3,)), 60)  # its id is 3
        lab.wait_writable([4])

    def test_a_leaked_archive_is_replaced(self):
        lab = self.start_with_nas()
        self.unpack_while_it_waits()
        authority = "certutil -L -d sql:/etc/corosync/%s/nssdb -n 'QNet CA' -a"
        leaked = lab[NAS].shell(authority % "qnetd")
        lab[1].pvecm("qdevice", "remove")
        printed = lab[1].succeed("pvecm", "qdevice", "setup", "10.99.0.3", "-archive", "/run/second.tar.gz", "-force")
        self.assertIn("Reusing the certificate authority in '/etc/pve/priv/qnetd.tar.gz'", printed)

        lab[1].shell(re.search(r"rm -f .*", printed).group() + " " + ARCHIVE)
        self.unpack_while_it_waits(" -force")
        self.assert_votes([1, 2])
        for node, store in (1, "qdevice/net"), (2, "qdevice/net"), (NAS, "qnetd"):
            self.assertNotIn(leaked, lab[node].shell(authority % store))

    def test_the_archive_that_a_release_has_stored(self):
        lab = self.start_with_nas()
        with open(os.path.join(harness.SOURCE, "tests", "data", "released", "qnetd.tar.gz"), "rb") as file:
            lab.lab("run", str(NAS), "tee", ARCHIVE, capture_output=True, input=file.read())
        lab[NAS].shell("cd /run\n" + "\n".join(UNPACK))
        wait_for("qnetd", lambda: lab[NAS].attempt("corosync-qnetd-tool", "-s")[0] == 0, 30)
        lab[1].run("mkdir", "-p", "/etc/pve/priv")
        self.copy(NAS, 1)
        lab[1].run("cp", ARCHIVE, "/etc/pve/priv/qnetd.tar.gz")
        lab[1].pvecm("qdevice", "setup", "10.99.0.3")
        self.assert_votes([1, 2])

    def test_a_qnetd_that_overlooks_an_empty_message(self):
        lab = self.start_with_nas()
        lab[NAS].shell("TLS='req -p 5404' " + UNPACK[1])
        wait_for("qnetd", lambda: lab[NAS].attempt("corosync-qnetd-tool", "-s")[0] == 0, 30)
        lab[NAS].popen(sys.executable, "-c", RELAY).stdout.readline()
        child, printed = self.begin(1, "waiting for")
        lab[1].run("kill", printed.split()[0])
        self.assertIn("runs with another certificate database", printed)

    def test_mistakes_and_interruptions(self):
        lab = self.start_with_nas()
        setup = ["qdevice", "setup", "10.99.0.3", "-archive"]
        self.assertIn("no directory '/run/no/such'", refused(self.lab[1], *setup, "/run/no/such/x.tgz"))
        self.assertIn("a file outside /etc/pve", refused(self.lab[1], *setup, "/etc/pve/q.tgz"))
        lab[1].write("/run/certutil", "#!/bin/sh\nkill -INT $PVECM\n", "755")
        interrupted = lab[1].attempt("sh", "-c", "PVECM=$$ PATH=/run:$PATH exec env --default-signal " + SETUP)
        self.assertIn(interrupted[0], (-2, 130), interrupted)
        self.assertEqual(lab[1].shell("find /run -maxdepth 1 -name no -o -name 'pvecm-qnetd-*'"), "")

        # The signal comes when both nodes have their certificates.
        child = lab[1].popen("timeout", "120", "env", "--default-signal", "strace", "-o", "/dev/null", "-P",
                             SHARED_CONF + ".pvecm-new", "-e", "inject=close:signal=INT", "pvecm", *setup, ARCHIVE)
        self.read_until(child, "waiting for")
        self.copy(1, NAS)
        lab[NAS].shell("cd /run\n" + "\n".join(UNPACK))
        self.assertIn("copy and import pk12 cert", child.communicate()[0])
        lab[2].pvecm(*setup, ARCHIVE)
        self.assert_votes([1, 2])
        self.assertRegex(refused(self.lab[2], *setup, ARCHIVE), "^QDevice already configured! .* -force")
        self.assertIn("Reusing the certificate authority in '%s'" % ARCHIVE,
                      lab[2].succeed("pvecm", *setup, ARCHIVE, "-force"))
        self.assert_votes([1, 2])

    @harness.long_only
    def test_a_failed_replacement_says_that_the_vote_is_gone(self):
        lab = self.start_with_nas()
        self.unpack_while_it_waits()
        lab[2].run("mv", TOOLS + "/corosync-qdevice-net-certutil", "/run/tool")
        lab[2].write(TOOLS + "/corosync-qdevice-net-certutil", '#!/bin/sh\n[ $1 != -m ] && exec /run/tool "$@"', "755")
        said = refused(self.lab[1], "qdevice", "setup", "10.99.0.3", "-archive", ARCHIVE, "-force")
        self.assertIn("The QDevice's vote is gone", said)
        lab[2].run("mv", "/run/tool", TOOLS + "/corosync-qdevice-net-certutil")
        lab[1].shell(re.search("To finish the setup, run: (.*)", said)[1])
        self.assert_votes([1, 2])

    @harness.long_only
    def test_pk12util_takes_over_a_minute(self):
        lab = self.start_with_nas()
        self.unpack_while_it_waits()
        lab[2].run("sed", "-i", "1a sleep 65", TOOLS + "/pk12util")
        done = lab[1].attempt("pvecm", "qdevice", "setup", "10.99.0.3", "-archive", ARCHIVE, "-force", timeout=600)
        self.assertEqual(done[0], 0, done)
        self.assert_votes([1, 2])

    @harness.long_only
    def test_it_is_killed_after_each_step(self):
        lab = self.start_with_nas()
        self.unpack_while_it_waits()
        words = ["qdevice", "setup", "10.99.0.3", "-archive", ARCHIVE]
        for calls, count in ("link", 1), ("/^rename", 1), ("sendto", 3):
            lab[1].pvecm("qdevice", "remove")
            lab[1].run("rm", ARCHIVE)
            self.assertTrue(changes.killed_at(lab[1], calls, count, *words), calls)
            lab[1].pvecm(*words)
            self.assert_votes([1, 2])

    @harness.long_only
    def test_a_qnetd_that_serves_another_cluster_keeps_its_database(self):
        lab = self.start_with_nas()
        lab[NAS].shell("TLS=off " + UNPACK[1])
        child, printed = self.begin(1, "offers no TLS")
        lab[1].run("kill", printed.split()[0])
        lab[NAS].shell("cd /run; %s; %s" % (UNPACK[1], re.search(r"tar .* -czf .*", printed).group()))
        self.copy(NAS, 1, "/run/in-use.tar.gz")
        wait_for("qnetd", lambda: lab[NAS].attempt("corosync-qnetd-tool", "-s")[0] == 0, 30)

        setup = ["qdevice", "setup", "10.99.0.3", "-archive"]
        lab[1].shell("cd /run; echo notes >notes; cp in-use.tar.gz theirs; chown nobody theirs")
        self.assertIn("cannot use '/run/notes' as a tar archive", refused(self.lab[1], *setup, "/run/notes"))
        self.assertEqual(lab[1].shell("cat /run/notes"), "notes\n")
        self.assertIn("a file of root's", refused(self.lab[1], *setup, "/run/theirs"))
        self.assertNotIn("waiting for", lab[1].succeed("pvecm", *setup, "/run/in-use.tar.gz"))
        self.assert_votes([1, 2])
        lab[1].shell("cd /run; test $(stat -c %a in-use.tar.gz) = 600; cmp in-use.tar.gz /etc/pve/priv/qnetd.tar.gz")


if __name__ == "__main__":
    unittest.main()
