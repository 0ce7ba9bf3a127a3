"""Runs quorate-move on nodes that are only directories, among the programs of move_stand_ins.sh.

Each node is a chroot with this host's /usr/bin and /usr/lib, read-only. The command runs on node1.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable

import move_scripts

NODES = ("node1", "node2", "node3")
UNSHARE = ["unshare", "--map-root-user", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
STAND_INS = pathlib.Path(__file__).with_name("move_stand_ins.sh")
PROXMOX = ("corosync", "pve-ha-crm", "pve-ha-lrm", "pveproxy")
CONF = "totem {\n  transport: %s\n  secauth: on\n}\nquorum {\n  %s\n}\n"
NODE = "node {\n  name: node%d\n  ring0_addr: 10.0.0.%d\n}\n"
KEY = "the first key"


def enter_namespaces() -> None:
    """Starts this program anew in namespaces of its own, or ends it as a skipped test."""
    if os.getpid() == 1:
        return
    tried = subprocess.run([*UNSHARE, "true"], capture_output=True, text=True)
    if tried.returncode:
        print("%s ... skipped 'no namespaces: %s'" % (pathlib.Path(sys.argv[0]).stem, tried.stderr.strip()))
        sys.exit(77)
    os.execvp("unshare", [*UNSHARE, sys.executable, "-B", *sys.argv])


def write(path: pathlib.Path, text: str = "") -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def control(package: str) -> str:
    return "Package: %s\nVersion: %s\nArchitecture: amd64\n" % tuple(package.split())


class Lab:
    """Its mounts on `directory` last as long as the namespaces."""

    def __init__(self, directory: pathlib.Path) -> None:
        subprocess.run(["mount", "-t", "tmpfs", "lab", directory], check=True)
        self.shared = directory / "lab"
        self.roots = {node: directory / ("node1" if node == "node1" else "node1/nodes/" + node) for node in NODES}
        self.nodes = NODES
        self.shared.mkdir()
        shutil.copy(shutil.which("chroot", path="/usr/sbin:/usr/bin") or "chroot", self.shared)
        shutil.copy(STAND_INS, self.shared)
        for root in self.roots.values():
            self.mount_host(root)
        self.make_packages()

    def mount_host(self, root: pathlib.Path) -> None:
        for path in "usr/bin", "usr/lib", "usr/lib64", "usr/libexec", "dev", "proc", "lab":
            source = self.shared if path == "lab" else pathlib.Path("/", path)
            (root / path).mkdir(parents=True)
            if source.exists():
                options = "rbind,ro" if path.startswith("usr") else "rbind"
                subprocess.run(["mount", "-o", options, source, root / path], check=True)
        for name in "bin", "lib64":
            (root / name).symlink_to("usr/" + name)
        # /lib is a directory, since pve-cluster has its unit there.
        write(root / "lib/systemd/system/pve-cluster.service.distrib", "ExecStart=/usr/bin/pmxcfs\n")
        for library in pathlib.Path("/usr/lib").glob("*-linux-*"):
            (root / "lib" / library.name).symlink_to(library)

    def make_packages(self, packaging: pathlib.Path = move_scripts.PACKAGING) -> None:
        shutil.rmtree(self.shared / "packages", ignore_errors=True)
        write(self.shared / "packages/corosync/usr/sbin/corosync", "#!/bin/sh\n")
        for name in "quorate", "quorate-totemd":
            usr = self.shared / "packages" / name / "usr"
            move_scripts.install(usr, packaging)
            write(usr / "sbin/totemd", '#!/bin/sh\n[ "$1" != --failover ] || echo "(totemd $*)"\n')
            write(usr / "share/quorate/control", control(name + " 1"))
            write(usr / "share/quorate/differences", "one\tcfsd\tA difference.\n")
            # The nodes take their steps one after the other, so that the order is always the same.
            for part in usr.glob("share/quorate/move/*.sh"):
                part.write_text(re.sub(r"(?m) &$", " & wait $!", part.read_text()))
        write(self.shared / "packages/quorate/usr/sbin/cfsd")

    def cluster(self, count: int = 2, package: str = "corosync 3.1", units: Iterable[str] = (*PROXMOX, "pve-cluster"),
                device: bool = True, transport: str = "knet") -> None:
        """Makes a new cluster. It is one of Proxmox VE if pveproxy runs."""
        self.nodes = NODES[:count]
        for path in [*self.shared.glob("node?"), *self.shared.glob("read-only")]:
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        conf = CONF % (transport, "model: net" if device else "")
        conf += "".join(NODE % (k, k) for k in range(1, count + 1))
        for node in self.nodes:
            root = self.roots[node]
            for path in "etc", "run", "tmp", "var", "usr/sbin", "usr/share":
                shutil.rmtree(root / path, ignore_errors=True)
            for path in "etc/systemd/system", "run/systemd/system", "tmp", "var/cache", "var/log", "usr/share":
                (root / path).mkdir(parents=True)
            shutil.copytree(self.shared / "packages" / package.split()[0] / "usr", root / "usr", dirs_exist_ok=True)
            (root / "usr/sbin/awk").symlink_to(os.path.realpath("/usr/bin/awk"))
            shutil.copy("/etc/ld.so.cache", root / "etc")
            write(root / "etc/hostname", node + "\n")
            write(root / "etc/corosync/corosync.conf", conf)
            write(root / "etc/corosync/authkey", KEY)
            write(self.shared / node / "package", package + "\n")
            for unit in units:
                write(self.shared / node / "units" / unit)
            if "pveproxy" in units:
                write(root / "etc/pve/ha/resources.cfg", "vm: 100\n")

    def make_witness(self, debian: int = 13, architecture: str = "amd64") -> None:
        """Of node3, in a cluster of cfsd."""
        for node in self.nodes:
            conf = self.roots[node] / "etc/corosync/corosync.conf"
            conf.write_text(conf.read_text().replace("name: node3\n", "name: node3\n  witness: yes\n"))
        for unit in self.shared.glob("node3/units/pve*"):
            unit.unlink()
        write(self.shared / "node3/witness")
        write(self.roots["node3"] / "etc/os-release", 'ID=debian\nVERSION_ID="%d"\n' % debian)
        write(self.roots["node3"] / "etc/architecture", architecture + "\n")

    def keep_pmxcfs(self) -> None:
        """As the package quorate does when it is installed beside pmxcfs."""
        for node in self.nodes:
            subprocess.run([self.shared / "chroot", self.roots[node], "/bin/sh", "-c",
                            ". /usr/share/quorate/functions && keep_pmxcfs"], env={"PATH": "/usr/bin"}, check=True)

    def switch_off(self, node: str) -> None:
        """A new cluster of cfsd then waits for that node."""
        for unit in (self.shared / node / "units").iterdir():
            unit.unlink()
        write(self.shared / node / "off")
        write(self.shared / "read-only")

    def move_without_node1(self) -> None:
        """The others have changed to cfsd and to another key, so node1 is alone."""
        for node in self.nodes[1:]:
            for name, key in ("authkey", "another"), ("authkey.cfsd", "another"), ("authkey.pmxcfs", KEY):
                write(self.roots[node] / "etc/corosync" / name, key)
            (self.shared / node / "units/pve-cluster").rename(self.shared / node / "units/cfsd")
        write(self.shared / "node1/alone")

    def run(self, command: str, fail: int = 0, event: str = "true", answer: str = "yes") -> list[str]:
        """What the command prints and calls, and how it leaves the nodes. `fail` and `event`: see lab_act."""
        write(self.shared / "calls", "0\n")
        write(self.shared / "transcript")
        for node in self.nodes:  # the last run keeps its locks for a moment
            (self.roots[node] / "run/quorate-move.lock").unlink(missing_ok=True)
        environment = {"BASH_ENV": "/lab/" + STAND_INS.name, "PATH": "/usr/sbin:/usr/bin", "LAB_FAIL": str(fail),
                       "LAB_EVENT": event}
        with open(self.shared / "transcript", "a") as transcript:
            status = subprocess.run([self.shared / "chroot", self.roots["node1"], *command.split()], env=environment,
                                    input=answer.encode() + b"\n", stdout=transcript, stderr=transcript,
                                    timeout=600, start_new_session=True).returncode
        text = (self.shared / "transcript").read_text()
        text = re.sub(r"(?m)^.*, \d+:\d\d so far\n", "", text)  # on a very busy machine
        text = re.sub(r"(?m)^.*: line \d+: +\d+ Killed .*\n", "", text)
        text = re.sub(r"quorate-move\.\d+", "quorate-move.PID", text)
        text = re.sub(r"(?m)^    node.*", lambda call: call[0].replace("/var/lib/quorate-move/", ""), text)
        return [*text.splitlines(), "=> exit status %d" % status, *map(self.describe, self.nodes)]

    def describe(self, node: str) -> str:
        root = self.roots[node]
        parts = [(self.shared / node / "package").read_text().strip()]
        parts.append("runs " + (" ".join(sorted(os.listdir(self.shared / node / "units"))) or "nothing"))
        state = root / "var/lib/quorate-move"
        if state.exists():
            parts.append("keeps " + (" ".join(sorted(os.listdir(state))) or "an empty directory"))
        keys = [path.name + ("=old" if path.read_bytes() == KEY.encode() else "=new")
                for path in sorted(root.glob("etc/corosync/authkey*"))]
        return "=> %s: %s" % (node, "; ".join(parts + [" ".join(keys)] * (keys != ["authkey=old"])))

    def files(self) -> dict[pathlib.Path, bytes]:
        """Of all nodes: configuration, state, programs, packages and running units."""
        tops = [self.roots[node] / top for node in self.nodes for top in ("etc", "var/lib", "var/cache", "usr/share")]
        return {path: path.read_bytes() if path.is_file() else b""
                for top in tops + [self.shared / node for node in self.nodes] for path in top.rglob("*")}

    def install_command(self, package: str) -> str:
        """Puts the package on node1, as a file and unpacked. The unpacked command hands over to that of the file."""
        root = self.roots["node1"]
        write(root / "tmp/new.deb", control(package))
        shutil.copytree(self.shared / "packages" / package.split()[0], root / "tmp/unpacked", dirs_exist_ok=True)
        return "/tmp/unpacked/usr/sbin/quorate-move install /tmp/new.deb"

    def functions_run_on_nodes(self) -> set[str]:
        return set((self.shared / "ran").read_text().split())
