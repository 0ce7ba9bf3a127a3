"""Machines as an administrator finds them: our programs in PATH, sshd running, and no cluster yet.

They are the nodes of a lab (tests/support/lab), so each has its own /etc, /var/lib, /run and host name, and
none has systemd: pvecm starts the daemons directly.
"""

import json
import os
import subprocess
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

import harness
from harness import wait_for

if TYPE_CHECKING:
    from lab import Cluster
    from node import Node

SSH = os.path.join(harness.BUILD, "sshd")
SETUP = os.path.join(harness.SOURCE, "tests", "support", "lab-ssh")
# On each machine, the first directory of PATH. A test may put programs of its own there.
TOOLS = "/run/tools"
PATH = TOOLS + ":/usr/sbin:/usr/bin:/sbin:/bin"
CONF = "/etc/corosync/corosync.conf"
SHARED_CONF = "/etc/pve/corosync.conf"
KEY = "/etc/corosync/authkey"


def start_sshd(lab: "Cluster") -> None:
    """Root can then log in from each machine to each without a prompt."""
    subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), SSH, "sshd"], check=True)
    programs = [os.path.join(harness.BIN, name) for name in ("totemd", "cfsd", "pvecm", "totemctl")]
    os.symlink(programs[1], os.path.join(lab.state, "pmxcfs"))
    programs.append(os.path.join(lab.state, "pmxcfs"))
    subprocess.run([SETUP, SSH, *programs], check=True, env=lab.env)


def restart_sshd(node: "Node") -> None:
    node.run("env", "LD_LIBRARY_PATH=%s/libs" % SSH, SSH + "/usr/sbin/sshd", "-E", "/var/log/sshd.log")
    wait_for("sshd on node%d" % node, lambda: node.run("ss", "-Hltn", "sport = 22"), 10)


def start_device(node: "Node") -> None:
    """corosync-qdevice, if pvecm has set one up there."""
    node.shell("""test -d /etc/corosync/qdevice || exit 0
        mkdir -p /run/corosync-qdevice
        setsid --fork corosync-qdevice -f </dev/null >>/var/log/corosync/qdevice.log 2>&1""")


class Machines(harness.Cluster):
    """node1 to nodeCOUNT; on network K, node I is 10.99.K.I. Root can log in from each to each without a prompt."""

    def __init__(self, count: int, networks: int = 1) -> None:
        super().__init__([harness.OURS] * count, networks=networks)
        try:
            subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), SSH, "sshd"], check=True)
            programs = [os.path.join(harness.BIN, name) for name in ("totemd", "cfsd", "pvecm", "totemctl")]
            os.symlink(programs[1], os.path.join(self.state, "pmxcfs"))
            programs.append(os.path.join(self.state, "pmxcfs"))
            subprocess.run([SETUP, SSH, *programs], check=True, env=dict(os.environ, QUORATE_LAB=self.state))
        except BaseException:
            self.close()
            raise

    def write_files(self, node: int) -> None:
        """A new machine has no configuration and no key."""

    def attempt(self, node: int, *command: str, typed: str = "", timeout: int = 120) -> tuple[int, str, str]:
        """Exit status, stdout and stderr of a command that has no terminal."""
        done = self.lab("run", str(node), "env", "PATH=" + PATH, "HOME=/root", *command, check=False, text=True,
                        errors="replace", input=typed, timeout=timeout, capture_output=True, start_new_session=True)
        return done.returncode, done.stdout, done.stderr

    def succeed(self, node: int, *command: str, typed: str = "") -> str:
        """Stdout of a command that must exit with 0."""
        status, out, err = self.attempt(node, *command, typed=typed)
        if status != 0:
            raise AssertionError("%s on node%d: exit %d\n%s%s" % (command, node, status, out, err))
        return out

    def shell(self, node: int, script: str) -> str:
        return self.succeed(node, "bash", "-ec", script)

    def pvecm(self, node: int, *words: str, typed: str = "") -> str:
        return self.succeed(node, "pvecm", *words, typed=typed)

    def background(self, node: int, *command: str) -> "subprocess.Popen[str]":
        """The command's stdout and stderr are the child's stdout."""
        child: subprocess.Popen[str] = self.popen(node, "env", "PATH=" + PATH, "HOME=/root", *command,
                                                  stdin=subprocess.DEVNULL)
        return child

    def links(self, node: int) -> list[str]:
        """The options that give the node's address on every network."""
        return [word for k in self.networks for word in ("-link%d" % k, self.address(node, k))]

    def form(self, nodes: Iterable[int] = (), name: str = "lab") -> None:
        """Makes a cluster of `nodes`, or of all machines, with pvecm create and pvecm add."""
        first, *others = list(nodes) or self.nodes()
        self.pvecm(first, "create", name, "-start", *self.links(first))
        for node in others:
            self.pvecm(node, "add", self.address(first), *self.links(node))

    def allow_password(self, node: int, password: str) -> None:
        """Lets root log in there with this password too."""
        self.succeed(node, "bash", "-ec", """
            sed -i "s|^root:[^:]*:|root:$(perl -e 'print crypt(shift, q($6$salt))' "$0"):|" /etc/shadow
            sed -i 's/^PasswordAuthentication no/PasswordAuthentication yes/' /etc/ssh/sshd_config
            kill -HUP $(pgrep -o -x sshd)""", password)
        wait_for("sshd", lambda: self.run(node, "grep", "-c", "listening on 0", "/var/log/sshd.log") == "2\n", 10)

    def start_daemons(self, node: int, programs: Iterable[str] = ("totemd", "cfsd")) -> None:
        """Starts them as a boot would, without waiting for them."""
        for program in programs:
            self.shell(node, "setsid --fork %s -f </dev/null >>/var/log/corosync/%s.log 2>&1" % (program, program))

    def stop_daemons(self, node: int, programs: Iterable[str] = ("cfsd", "totemd"), signal: str = "TERM") -> None:
        """With signal="KILL", this is a power failure."""
        for program in programs:
            for pid in self.run(node, "pgrep", "-x", program, check=False).split():
                self.run(node, "kill", "-" + signal, pid, check=False)
            wait_for("the end of %s on node%d" % (program, node), lambda: not self.runs(node, program), 15)

    def runs(self, node: int, program: str) -> bool:
        return bool(self.run(node, "pgrep", "-x", program, check=False))

    def daemon_log(self, node: int, program: str) -> str:
        return str(self.run(node, "cat", "/var/log/corosync/%s.log" % program, check=False))

    def log(self, node: int) -> str:
        return self.daemon_log(node, "totemd")

    def files_status(self, node: int) -> dict[str, Any]:
        """/etc/pve/.status; empty while it is not mounted."""
        try:
            return dict(json.loads(self.run(node, "cat", "/etc/pve/.status", check=False)))
        except ValueError:
            return {}

    def wait_writable(self, nodes: Iterable[int], seconds: int = 30) -> None:
        for node in nodes:
            wait_for("writable files on node%d" % node, lambda: self.files_status(node).get("writable"), seconds)


class MachinesTest(harness.LabTest):
    def machines(self, count: int, networks: int = 1) -> Machines:
        """New machines, which are removed when the test ends."""
        lab = Machines(count, networks)
        self.addCleanup(lab.close)
        self.addCleanup(self.show_logs, lab)
        return lab

    def show_logs(self, cluster: Machines) -> None:
        if harness.failed(self) and not cluster.closed:
            for node in cluster.nodes():
                for program in ("totemd", "cfsd"):
                    print("---- %s of node%d\n%s" % (program, node, cluster.daemon_log(node, program)[-4000:]))
