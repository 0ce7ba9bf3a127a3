"""Machines as an administrator finds them: our programs in PATH, sshd running, and no cluster yet.

They are the nodes of a lab (tests/support/lab), so each has its own /etc, /var/lib, /run and host name, and
none has systemd: pvecm starts the daemons directly.
"""

import os
import subprocess
from typing import TYPE_CHECKING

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
MOUNT = "/etc/pve"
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


def allow_password(node: "Node", password: str) -> None:
    """Lets root log in there with this password too."""
    node.succeed("bash", "-ec", """
        sed -i "s|^root:[^:]*:|root:$(perl -e 'print crypt(shift, q($6$salt))' "$0"):|" /etc/shadow
        sed -i 's/^PasswordAuthentication no/PasswordAuthentication yes/' /etc/ssh/sshd_config
        kill -HUP $(pgrep -o -x sshd)""", password)
    wait_for("sshd", lambda: node.run("grep", "-c", "listening on 0", "/var/log/sshd.log") == "2\n", 10)
