"""Machines that a real systemd has booted (tests/e2e/booted).

A Machine is a copy of this host, with the build installed by cmake, or a clean Debian, which gets Quorate as a package.
"""

import functools
import glob
import os
import shutil
import signal
import subprocess
import tempfile
from typing import TYPE_CHECKING

import harness
from harness import wait_for

if TYPE_CHECKING:
    from lab import Cluster
    from node import Node

PACKAGING = os.path.join(harness.SOURCE, "packaging")
# Debian's packages that apt can install on a clean Debian. Its only mirror is the directory /srv/mirror.
OFFLINE = "corosync corosync-qdevice corosync-qnetd logrotate pacemaker pacemaker-cli-utils"
IMAGE = """
apt-get install -y --no-install-recommends {offline}
apt-get install -y --no-install-recommends --download-only fuse
dpkg-query -W -f='${{Package}}\\n' >/tmp/stock
apt-get satisfy -y --no-install-recommends '%s'
dpkg-query -W -f='${{Package}}\\n' | grep -vxFf /tmp/stock >/srv/only-for-quorate
dpkg --purge {offline}
mkdir /srv/mirror
cd /srv/mirror
mv /var/cache/apt/archives/*.deb .
for file in *.deb; do
    dpkg-deb --field $file
    mv $file ${{file%%%%_*}}.deb
    file=${{file%%%%_*}}.deb
    printf 'Filename: %%s\\nSize: %%s\\nSHA256: %%s\\n\\n' $file $(stat -c %%s $file) $(sha256sum <$file | cut -c1-64)
done >Packages
echo 'deb [trusted=yes] copy:/srv/mirror ./' >/etc/apt/sources.list
apt-get update
rm /usr/sbin/policy-rc.d /etc/ssh/ssh_host_* /etc/systemd/system/timers.target.wants/*
"""
SETUP = """
echo 'APT::Install-Recommends "false"; APT::Sandbox::User "root";' >/etc/apt/apt.conf.d/offline
mkdir -p -m 700 /root/.ssh
install -m 600 /tmp/root_key /root/.ssh/id_ed25519
ssh-keygen -y -f /root/.ssh/id_ed25519 | tee /root/.ssh/id_ed25519.pub >/root/.ssh/authorized_keys
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
printf 'KexAlgorithms curve25519-sha256\\n' >/etc/ssh/ssh_config.d/lab.conf
(echo 127.0.0.1 localhost; for k in 1 2 3 4 5 6 7 8 9; do echo 10.99.0.$k node$k; done) >/etc/hosts
systemctl reset-failed
systemctl restart ssh
"""


def name_of(pid: int) -> str:
    with open("/proc/%d/comm" % pid) as comm:
        return comm.read().strip()


class Machine:
    """A copy of this host, with the programs of this build if `install`, or a copy of `image`. With a `name`, it is in
    the network namespace of the process `network`."""

    def __init__(self, install: bool = True, image: str = "", name: str = "", network: int = 0) -> None:
        self.state = tempfile.mkdtemp(prefix="quorate-booted-")
        self.console = open(self.state + ".log", "w+")
        self.pid = 0
        command = [os.path.join(harness.SOURCE, "tests", "e2e", "booted"), self.state]
        command += ["--image", image] if image else [harness.BUILD if install else ""]
        if name:
            command = ["nsenter", "-t", str(network), "-n", *command, name]
        command = ["setpriv", "--pdeathsig", "TERM", *command]  # it ends with a test that a signal ends
        self.child = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=self.console, stderr=subprocess.STDOUT)

    def boot(self) -> None:
        """Waits for a new systemd, and until that can be asked. Units may still wait, as for quorum."""
        self.pid = wait_for("systemd", self.find_systemd, 120)
        wait_for("the end of the boot", lambda: self.run(
            "systemctl", "is-active", "basic.target", check=False) == "active", 60)

    def find_systemd(self) -> int:
        if self.child.poll() is not None:
            raise AssertionError("no machine:\n" + self.said())
        pid = self.child.pid
        try:
            while pid and name_of(pid) != "systemd":
                with open("/proc/%d/task/%d/children" % (pid, pid)) as children:
                    pid = int((children.read().split() or ["0"])[0])
        except (FileNotFoundError, ProcessLookupError):  # a command of those that prepare it
            pid = 0
        return 0 if pid == self.pid else pid

    def reboot(self, power_cut: bool = False) -> None:
        os.kill(self.pid, signal.SIGKILL if power_cut else signal.SIGRTMIN + 5)
        self.boot()

    def switch_off(self) -> None:
        """A power cut that lasts until switch_on()."""
        self.child.send_signal(signal.SIGSTOP)
        os.kill(self.pid, signal.SIGKILL)

    def switch_on(self) -> None:
        self.child.send_signal(signal.SIGCONT)

    def said(self) -> str:
        with open(self.console.name) as console:
            return console.read()

    def path(self, path: str) -> str:
        """Where this process finds a file of the machine. Absolute symbolic links lead out of it."""
        return "/proc/%d/root%s" % (self.pid, path)

    def run(self, *command: str, check: bool = True) -> str:
        done = subprocess.run(["nsenter", "-t", str(self.pid), "-a", "-r", "-w", *command], text=True,
                              timeout=60, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if check and done.returncode != 0:
            raise AssertionError("%s: exit %d\n%s" % (command, done.returncode, done.stdout))
        return done.stdout.strip()

    def shell(self, text: str, check: bool = True) -> str:
        return self.run("sh", "-c", text, check=check)

    def close(self) -> None:
        self.child.terminate()
        self.switch_on()
        self.child.wait(30)
        self.console.close()
        os.remove(self.console.name)
        shutil.rmtree(self.state)


@functools.cache
def packages() -> dict[str, str]:
    """By name, the paths of the packages in the directory $QUORATE_PACKAGES, or of new ones from this build."""
    if "QUORATE_PACKAGES" in os.environ:
        paths = glob.glob(os.path.join(os.environ["QUORATE_PACKAGES"], "quorate*.deb"))
    else:
        built = subprocess.check_output([os.path.join(PACKAGING, "build-deb"), "--from", harness.BUILD], text=True,
                                        env=dict(os.environ, DPKG_DEB_COMPRESSOR_TYPE="none"))
        paths = [line for line in built.splitlines() if line.startswith("/") and line.endswith(".deb")]
    return {os.path.basename(path).split("_")[0]: path for path in paths}


def suite() -> str:
    """The Debian release of the machines: $QUORATE_SUITE, or that of this host."""
    return os.environ.get("QUORATE_SUITE") or subprocess.check_output(
        ["sh", "-c", ". /etc/os-release && echo $VERSION_CODENAME"], text=True).strip()


@functools.cache
def image(offline: str) -> str:
    depends = subprocess.check_output(["dpkg-deb", "--field", packages()["quorate"], "Depends"], text=True).strip()
    script = IMAGE.format(offline=offline) % depends
    return subprocess.check_output(
        [os.path.join(PACKAGING, "debian-root"), suite(), "--then", script, "machine"], text=True).strip()


def boot_machines(lab: "Cluster", offline: str | None) -> None:
    root = "" if offline is None else image(offline)
    for node in lab:
        node.machine = Machine(image=root, name="node%d" % node, network=int(lab.holder("node%d" % node)))
    for node in lab:
        machine_of(node).boot()
        lab.enter(node)
    if root:
        equip_debian(lab)


def equip_debian(lab: "Cluster") -> None:
    """With our packages, and with keys for ssh."""
    key, known = os.path.join(lab.state, "root_key"), ""
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    for node in lab:
        for name, path in packages().items():
            shutil.copy(path, machine_of(node).path("/root/%s.deb" % name))
        shutil.copy(key, machine_of(node).path("/tmp/root_key"))
        node.shell(SETUP)
        known += "node%d,10.99.*.%d %s" % (node, node, node.read("/etc/ssh/ssh_host_ed25519_key.pub"))
    for node in lab:
        node.write("/root/.ssh/known_hosts", known)


def machine_of(node: "Node") -> Machine:
    assert node.machine, "node%d has no systemd" % node
    return node.machine


def switch_off(nodes: list["Node"]) -> None:
    for node in nodes:
        machine_of(node).switch_off()


def switch_on(nodes: list["Node"]) -> None:
    for node in nodes:
        machine_of(node).switch_on()
    for node in nodes:
        machine_of(node).boot()
        node.lab.enter(node)
    for node in nodes:
        wait_for("/etc/pve on node%d" % node, lambda: node.attempt("mountpoint", "-q", "/etc/pve")[0] == 0, 60)


def apt(node: "Node", *words: str) -> str:
    return node.succeed("env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-y",
                        "-o", "Dpkg::Options::=--force-confold", *words)


def make_stock(node: "Node") -> None:
    """Removes the packages that the machine has only because Quorate needs them."""
    node.shell("xargs dpkg --purge </srv/only-for-quorate")


def set_up_quorate(lab: "Cluster") -> None:
    """Installs the package, and starts its daemons with the lab's corosync.conf."""
    lab.install()
    for node in lab.listed:
        node.configure()
        node.run("systemctl", "restart", "corosync")
    lab.wait_members(lab.listed, 60)
    for node in lab.listed:
        node.run("systemctl", "restart", "cfsd", timeout=120)
    lab.wait_writable(lab.listed, 60)
