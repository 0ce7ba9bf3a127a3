#!/usr/bin/env python3
"""Each command that Proxmox's pvecm has too, in each way that people run it.

None may wait at a question that is not seen, or read the script that calls it.
"""

import os
import re
import select
import subprocess
import unittest
from typing import NamedTuple

import changes
import harness
import machines
from harness import long_only
from lab import ClusterTest
from machines import TOOLS, allow_password
from proxmox_stand_in import CERTIFICATE

UNPACKED = os.path.join(harness.BUILD, "ansible")
ANSIBLE = ("LC_ALL=C.UTF-8 PYTHONPATH={0}/usr/lib/python3/dist-packages /usr/bin/python3 {0}/usr/bin/ansible all "
           "-i $HOSTNAME, -e ansible_python_interpreter=/usr/bin/python3 ").format(UNPACKED)
PASSWORD = "made up"
ANSWERS = "printf '%s\\nyes\\n' | " % PASSWORD
# Without a terminal, ssh does not keep the order of stdout and stderr, so earlier text can follow a question.
PROMPT = re.compile(rb"\(yes/no\S* |password.*: \Z")


class Way(NamedTuple):
    command: str  # runs the script /run/job. Its input stays open, and is silent but for a user's answers
    user: bool = False  # sees the output, and answers


def in_window(command):
    return 'script -qec "stty rows 24 cols 80; %s" /dev/null' % command


TERMINAL = Way(in_window("bash /run/job"), user=True)
ONLY_STDERR = Way(in_window("bash /run/job >/run/out; cat /run/out"), user=True)
CRON = Way(": | env -i PATH=$PATH sh /run/job")
SCRIPT_FILE = Way("bash </run/job")
SSH_SCRIPT = Way("ssh $HOSTNAME bash -s </run/job")
SSH = Way("ssh $HOSTNAME bash /run/job")
SSH_T = Way(in_window("ssh -t $HOSTNAME bash /run/job"), user=True)
LIKE_ANSIBLE = Way("ssh -tt $HOSTNAME 'bash /run/job 2>&1 | cat'")
ANSIBLE_COMMAND = Way(ANSIBLE + "-a 'bash /run/job'")


class Row(NamedTuple):
    node: int
    command: str
    output: str = ""  # a pattern
    status: int = 0
    typed: tuple = ()  # by a user, who must get exactly that many questions
    costly: bool = False


# One story. Without its costly rows, it starts and ends with node1 as a cluster of one.
TABLE = [
    Row(1, "create lab -start", costly=True),
    Row(1, "help", "USAGE"),
    Row(1, "apiver", r"(?m:^1\s)"),
    Row(1, "keygen /run/key$$"),
    Row(1, "updatecerts"),
    Row(1, "nodes", r"node1 \(local\)"),
    Row(1, "mtunnel -get_migration_ip -migration_network 10.99.0.0/24", "ip: '10.99.0.1'"),
    Row(1, "addnode node3"),
    Row(1, "status", "Quorate: +No", 2),
    Row(1, "expected 1", "Missing: node3", typed=("yes",)),
    Row(1, "delnode node3", typed=("no",)),
    Row(2, "add stranger", "Host key verification failed", 255, ("", "no")),
    Row(2, "add node1", "successfully added", costly=True),
    Row(1, "qdevice setup stranger", "Host key verification failed", 255, ("no",), costly=True),
    Row(1, "qdevice setup 10.99.0.3 -force", costly=True),
    Row(1, "qdevice remove", "Removed Qdevice", costly=True),
]


def unpack_ansible():
    subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), UNPACKED, "ansible"], check=True)


class CallersTest(ClusterTest):
    def proxmox(self, count):
        """`stranger` is the last machine, under a name for which ssh knows no host key."""
        lab = self.machines(count, networks=1)
        for node in lab:
            node.shell("""install {0}/tests/e2e/proxmox-pvecm {1}/pvecm.distrib; ln -s /bin/true {1}/systemctl
                echo 10.99.0.{2} stranger >>/etc/hosts""".format(harness.SOURCE, TOOLS, count))
        return lab

    def call(self, way, row, before=""):
        """Runs `before` and the command as a script's first line. Only the second line prints the status."""
        self.lab[row.node].write("/run/job", "%spvecm %s\necho status=$?.\n" % (before, row.command))
        child = self.lab[row.node].popen("setsid", "--wait", "env", "PATH=" + machines.PATH, "HOME=/run/home",
                                         "SHELL=/bin/sh", "bash", "-c", way.command, stdin=subprocess.PIPE)
        answers = list(row.typed if way.user else ())
        place = "%spvecm %s, run by: %s\n" % (before, row.command, way.command)
        said, answered = b"", 0
        with child.stdin:
            while True:
                self.assertTrue(select.select([child.stdout], [], [], 90)[0], "it waits: %s%s" % (place, said))
                if not (more := os.read(child.stdout.fileno(), 65536)):
                    break
                said += more
                if answers and PROMPT.search(said, answered):
                    answered = len(said)
                    print(answers.pop(0), file=child.stdin, flush=True)
        self.assertIn("status=%d." % row.status, said.decode(), place)
        self.assertRegex(said.decode(), "(?s)" + row.output, place)
        self.assertEqual(answers, [], "not asked: %s%s" % (place, said))


class Table(CallersTest):
    def test_the_cheap_rows(self):
        self.proxmox(2).form([1])
        for way in TERMINAL, SSH_SCRIPT, LIKE_ANSIBLE:
            for row in TABLE:
                if not row.costly:
                    self.call(way, row)

    @long_only
    def test_all_rows_in_all_ways(self):
        unpack_ansible()
        for way in TERMINAL, ONLY_STDERR, CRON, SCRIPT_FILE, SSH_SCRIPT, SSH, SSH_T, ANSIBLE_COMMAND:
            lab = self.proxmox(3)
            changes.install_device_programs(lab)
            changes.start_arbiter(lab[3])
            for row in TABLE:
                self.call(way, row)
            lab.close()


class Questions(CallersTest):
    AGREED = Row(1, "expected 1 && pvecm status", "Quorate: +Yes", typed=("yes",))
    REFUSED = Row(1, "expected 1 2>&1 || pvecm status", "-yes.*Quorate: +No", 2)

    def setUp(self):
        self.proxmox(1).form([1])
        self.lab[1].pvecm("addnode", "node2", "-link0", "10.99.0.2")

    def lose_quorum(self):
        self.lab[1].stop()
        self.lab[1].start()
        self.lab.wait_members([1], 30, quorate=False)

    def test_expected_and_our_own_commands(self):
        for way in TERMINAL, CRON, SSH_SCRIPT, LIKE_ANSIBLE:
            self.call(way, self.REFUSED, "echo no | ")
        self.call(CRON, self.REFUSED, "echo no thanks | ")
        self.call(Way("echo no | " + LIKE_ANSIBLE.command), self.REFUSED)
        self.call(Way(in_window("bash /run/job >/run/out 2>&1; cat /run/out"), user=True),
                  self.REFUSED._replace(typed=("no",)))
        self.call(LIKE_ANSIBLE, Row(1, "delnode node2", "-yes", 255))
        self.call(ONLY_STDERR, self.AGREED)
        self.lose_quorum()
        self.call(TERMINAL, self.AGREED._replace(typed=()), "timeout 80 ")  # which runs it in the background
        self.lab[1].shell("pvecm wait-quorum; pvecm backup /run/backup; echo new >/etc/pve/note")
        self.call(LIKE_ANSIBLE, Row(1, "leave", "-yes", 255))
        for way in LIKE_ANSIBLE, SSH_SCRIPT:
            self.call(way, Row(1, "restore /run/backup", "-yes", 255))

        self.lose_quorum()
        self.lab[1].run("rm", TOOLS + "/pvecm.distrib")
        for way in CRON, SSH_SCRIPT, LIKE_ANSIBLE:
            self.call(way, self.REFUSED)
        self.call(SSH._replace(user=True), self.AGREED)

    @long_only
    def test_silence_ends_a_question_that_may_be_unseen(self):
        unpack_ansible()
        raw = Way(ANSIBLE + "-m raw -a 'bash /run/job'")
        self.call(Way("echo no | ssh -tt $HOSTNAME bash /run/job"), self.REFUSED)
        for way in raw, Way(ANSIBLE + "-m script -a /run/job"), Way("ANSIBLE_PIPELINING=1 " + ANSIBLE_COMMAND.command):
            self.call(way, self.AGREED)
            self.lose_quorum()
        self.lab[1].run("rm", TOOLS + "/pvecm.distrib")
        for way in raw, SSH, ANSIBLE_COMMAND:
            self.call(way, self.REFUSED)


class Passwords(CallersTest):
    """node1 is a cluster, and node2 has no key to log in there. Proxmox's add prints all that it gets."""

    def setUp(self):
        lab = self.proxmox(2)
        lab.form([1])
        lab[2].write(TOOLS + "/pvecm.distrib", '#!/bin/sh\n[ $1 != add ] || { echo "got $*:" $(cat).; exit 7; }', "755")
        lab[1].shell("mv /etc/ssh/root_key.pub /run")
        # From version 9.8 on, sshd locks out an address after a few failed logins.
        lab[1].shell("sed -i '/^SshdSessionPath/aPerSourcePenalties no' /etc/ssh/sshd_config")
        allow_password(lab[1], PASSWORD)

    def test_a_piped_password_goes_to_proxmox_only_if_the_key_fails(self):
        lab = self.lab
        for way in TERMINAL, SSH_SCRIPT, LIKE_ANSIBLE:
            for host in "node1", "stranger":
                self.call(way, Row(2, "add %s -force true" % host, "got add %s --force: made up yes" % host, 7),
                          ANSWERS)
        self.call(SCRIPT_FILE, Row(2, "add node1\nmade up\nYes", r": made up Yes\.", 7))
        self.call(LIKE_ANSIBLE, Row(2, "add node1 -fingerprint " + CERTIFICATE, r"AB: \.", 7))

        denied = Row(2, "add node1", "Permission denied", 255)
        fingerprint = lab[1].run("ssh-keygen", "-lf", "/etc/ssh/host_key.pub").split()[1]
        for option in "-keep-guests", "-json", "-use_ssh", "-fingerprint " + fingerprint:
            self.call(CRON, denied._replace(command="add node1 " + option), ANSWERS)
        self.call(CRON, denied, ANSWERS.replace("yes", "no"))
        self.call(CRON, denied, ANSWERS + "PATH=%s:/usr/bin " % harness.BIN)  # outside Proxmox VE
        lab[2].shell("echo stranger $(cat /etc/ssh/root_key.pub) >>/etc/ssh/known_hosts")
        self.call(CRON, Row(2, "add stranger", "HAS CHANGED", 255), ANSWERS)

        lab[1].shell("mv /run/root_key.pub /etc/ssh")
        self.call(LIKE_ANSIBLE, Row(2, "add node1 -keep-guests", "give -yes", 255))
        self.call(CRON, Row(2, "add node1", "successfully added"), ANSWERS)

    @long_only
    def test_a_late_password_and_an_unfinished_join(self):
        lab = self.lab
        self.call(CRON, Row(2, "add node1", "made up yes", 7), "(sleep 3; echo made up; echo yes) | ")
        lab[1].shell("cp /run/root_key.pub /etc/ssh")
        lab[2].shell("pvecm add node1 | sed '/^Request addition/q'; test -e /var/lib/pve-cluster/unfinished-join")
        lab[1].shell("rm /etc/ssh/root_key.pub")
        self.call(CRON, Row(2, "add node1", "Permission denied", 255), ANSWERS)

    @long_only
    def test_ssh_asks_a_user_who_logs_the_output_and_asks_sshpass(self):
        unpack_ansible()
        joined = Row(2, "add node1 && pvecm leave -yes", "successfully added", typed=(PASSWORD,))
        self.call(Way(in_window("bash /run/job >/run/out 2>&1; cat /run/out"), user=True), joined)
        for way in CRON, LIKE_ANSIBLE:
            self.call(way, joined, "%s/usr/bin/sshpass -p '%s' " % (UNPACKED, PASSWORD))


if __name__ == "__main__":
    unittest.main()
