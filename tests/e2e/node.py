"""One machine of a lab, and its two daemons. Each verb means the same on every kind of machine."""

import json
import os
import re
import signal
import subprocess
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

import harness
from corosync_conf import KEY_TEXT
from harness import OURS, PEER, PEER_ENV, wait_for
from machines import CONF, KEY, MOUNT, PATH

if TYPE_CHECKING:
    from booted_machines import Machine
    from lab import Cluster

Child = subprocess.Popen[str]


class Daemon:
    """totemd or cfsd on one node. If corosync takes totemd's place there, this is corosync."""

    def __init__(self, node: "Node", role: str) -> None:
        self.node, self.role = node, role
        self.env: list[str] = []  # NAME=value words for each start
        self.words: list[str] = []  # options for each start
        self.unit = "corosync" if role == OURS else role
        self.log_name = "daemon" if role == OURS else role

    @property
    def name(self) -> str:
        return self.node.lab.daemons.get(self.node, OURS) if self.role == OURS else self.role

    def start(self, *words: str, env: Iterable[str] = ()) -> None:
        """Does not wait for it."""
        node, env, words = self.node, [*self.env, *env], (*self.words, *words)
        if self.name != self.role:
            node.spawn(self.log_name, *node.lab.peer_command, "-f", *words)
        elif node.machine:
            assert not words and not env, "systemd starts it as its unit says"
            node.run("systemctl", "start", "--no-block", self.unit)
        elif node.lab.ssh:  # as pvecm starts it
            node.run("bash", "-c", 'setsid --fork "$@" </dev/null >>/var/log/corosync/$0.log 2>&1', self.role,
                     *(["env", *env] if env else []), self.role, "-f", *words)
        else:
            node.spawn(self.log_name, "env", *env, node.program(self.role), "-f", *words)

    def pid(self) -> int | None:
        """As its machine sees it."""
        return next(iter(self.node.pids(self.name)), None)

    def signal(self, number: int) -> None:
        """It must be running, as for stop() and kill()."""
        self.node.run("kill", "-%d" % number, str(self.pid()))

    def stop(self, seconds: float = 10) -> None:
        self.signal(signal.SIGTERM)
        self.node.wait_gone(self.name, seconds)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        self.node.wait_gone(self.name, 5)

    def log(self) -> str:
        if self.node.machine:
            return self.node.run("journalctl", "--no-pager", "-u", self.unit, check=False)
        if self.node.lab.ssh and self.name == self.role:
            return self.node.run("cat", "/var/log/corosync/%s.log" % self.role, check=False)
        try:
            return self.node.log_of(self.log_name)
        except FileNotFoundError:
            return ""

    def wait_log(self, wanted: str | re.Pattern[str], seconds: float = 15) -> None:
        harness.wait_text("the log of %s on node%d" % (self.name, self.node), self.log, wanted, seconds)

    def memory_kb(self) -> tuple[int, ...]:
        """What it holds, and has held at most."""
        text = self.node.run("cat", "/proc/%s/status" % self.pid())
        return tuple(int(re.findall(r"(?m)^%s:\s+(\d+) kB" % name, text)[0]) for name in ("VmRSS", "VmHWM"))

    def memory(self) -> tuple[int, ...]:
        """The same in megabytes."""
        return tuple(kb // 1024 for kb in self.memory_kb())


class Node(int):
    """A node is also its id, so it compares equal to what the daemons print. lab[2] is the node with id 2."""

    def __new__(cls, _lab: "Cluster", number: int) -> "Node":
        return super().__new__(cls, number)

    def __init__(self, lab: "Cluster", _number: int) -> None:
        self.lab = lab
        self.totemd, self.cfsd = Daemon(self, OURS), Daemon(self, "cfsd")
        self.machine: "Machine | None" = None  # if systemd has booted it

    def address(self, network: int = 0) -> str:
        return self.lab.settings.address(self, network)

    def links(self) -> list[str]:
        """The options of pvecm that give its address on every network."""
        return [word for k in self.lab.networks for word in ("-link%d" % k, self.address(k))]

    def program(self, name: str) -> str:
        return os.path.join(self.lab.programs.get(self, harness.BIN), name)

    # ---- power and daemons ---------------------------------------------------------------------

    def boot(self) -> None:
        """Starts its daemons, and that of its quorum device. Returns when /etc/pve is mounted."""
        self.lab.boot(self)

    def power_off(self) -> None:
        """Ends all programs at once. /run is lost, and so is a commit that waits for its sync (see syncs_take)."""
        self.lab.power_off(self)

    def reboot(self, power_cut: bool = False) -> None:
        """Of a machine with systemd. Units may still wait afterwards, as for quorum."""
        assert self.machine, "node%d has no systemd" % self
        self.machine.reboot(power_cut)
        self.lab.enter(self)

    def daemon(self, name: str) -> Daemon:
        """Also another program or unit that is started and logs like these two."""
        return {"totemd": self.totemd, "cfsd": self.cfsd}.get(name) or Daemon(self, name)

    def start(self, *daemons: str) -> None:
        """Starts these daemons or both, and waits for neither."""
        for name in daemons or ("totemd", "cfsd"):
            self.daemon(name).start()

    def mount(self, *words: str, env: Iterable[str] = ()) -> None:
        """Starts cfsd, and waits until it has mounted /etc/pve."""
        before = self.cfsd.log().count(" is mounted")
        self.cfsd.start(*words, env=env)
        wait_for("cfsd of node%d has mounted" % self, lambda: self.cfsd.log().count(" is mounted") > before, 20)

    def stop(self, *programs: str, by: str = "TERM", wait: bool = True) -> None:
        """Ends those that run of these programs, one after the other. Without any: cfsd, and then totemd."""
        for program in programs or ("cfsd", self.totemd.name):
            self.run("pkill", "-" + by, "-x", program[:15], check=False)
            if wait:
                self.wait_gone(program)

    def kill(self, *programs: str, wait: bool = True) -> None:
        """The same with SIGKILL. Unlike power_off(), it loses nothing that the kernel has."""
        self.stop(*programs, by="KILL", wait=wait)

    def pids(self, program: str) -> list[int]:
        return [int(word) for word in self.run("pgrep", "-x", program[:15], check=False).split()]

    def runs(self, program: str) -> bool:
        return bool(self.pids(program))

    def wait_gone(self, program: str, seconds: float = 15) -> None:
        wait_for("the end of %s on node%d" % (program, self), lambda: not self.runs(program), seconds)

    def syncs_take(self, ms: int) -> None:
        """From now on, and also those that are under way. It needs a lab with `slow_disks`."""
        assert any("SLOW_DISK_SYNC" in word for word in self.cfsd.env), "the lab has no slow_disks"
        self.shell("echo %d >/run/sync_ms.new; mv /run/sync_ms.new /run/sync_ms" % ms)

    def unit(self, unit: str, name: str = "ActiveState") -> str:
        """A property of one of systemd's units."""
        return self.succeed("systemctl", "show", "--value", "-p", name, unit).strip()

    def wait_unit(self, unit: str, state: str = "active", seconds: int = 60) -> None:
        wait_for("%s %s on node%d" % (unit, state, self), lambda: self.unit(unit) == state, seconds)

    # ---- commands ------------------------------------------------------------------------------

    def entered(self, *command: str) -> list[str]:
        """The command line on this host that runs `command` as root on the node."""
        login = ["env", "PATH=" + PATH, "HOME=/root"] if self.lab.ssh else []
        return ["nsenter", "-t", self.lab.holder("node%d" % self), "-n", "-m", "-p", "-u", "-i", "--", *login, *command]

    def attempt(self, *command: str, typed: str = "", timeout: float = 120,
                stderr: int = subprocess.PIPE) -> tuple[int, str, str]:
        """Exit status, stdout and stderr of a command that has no terminal."""
        # Linux shares the processors among sessions. Each daemon has one, and all tests of a run have one together.
        done = subprocess.run(self.entered(*command), check=False, errors="replace", input=typed, timeout=timeout,
                              stdout=subprocess.PIPE, stderr=stderr, env=self.lab.env, start_new_session=True)
        return done.returncode, done.stdout, done.stderr or ""

    def succeed(self, *command: str, typed: str = "") -> str:
        """Stdout of a command that must exit with 0."""
        status, out, err = self.attempt(*command, typed=typed)
        if status != 0:
            raise AssertionError("%s on node%d: exit %d\n%s%s" % (command, self, status, out, err))
        return out

    def shell(self, script: str) -> str:
        return self.succeed("bash", "-ec", script)

    def outcome(self, *command: str, typed: str = "", timeout: float = 120) -> tuple[int, str]:
        """Exit status, and all that it prints."""
        return self.attempt(*command, typed=typed, timeout=timeout, stderr=subprocess.STDOUT)[:2]

    def run(self, *command: str, status: int = 0, check: bool = True, typed: str = "", timeout: float = 30) -> str:
        """All that it prints. With `check`, it must exit with `status`."""
        code, said = self.outcome(*command, typed=typed, timeout=timeout)
        if check and code != status:
            raise AssertionError("%s on node%d: exit %d\n%s" % (command, self, code, said))
        return said

    def pvecm(self, *words: str, status: int = 0, check: bool = True, typed: str = "", timeout: float = 120) -> str:
        """As run(). QUORATE_SHOW=1 prints a transcript."""
        said = self.run("pvecm" if self.lab.ssh else harness.PVECM, *words, status=status, check=check, typed=typed,
                        timeout=timeout)
        if os.environ.get("QUORATE_SHOW"):
            print("node%d# pvecm %s\n%s" % (self, " ".join(words), said), flush=True)
        return said

    def tool(self, name: str, *words: str, check: bool = False) -> str:
        """Output of one of Debian's unmodified tools. With systemd, of the one that is installed."""
        command = [name] if self.machine else [*PEER_ENV, os.path.join(PEER, "usr/sbin", name)]
        return self.run(*command, *words, check=check)

    def popen(self, *command: str, stdin: int = subprocess.DEVNULL, own_share: bool = False) -> Child:
        """All that it prints is the child's stdout. With `own_share`, it gets as much of a busy machine as a daemon."""
        child = subprocess.Popen(self.entered(*command), text=True, stdin=stdin, start_new_session=own_share,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=self.lab.env)
        self.lab.children.append(child)
        return child

    def spawn(self, name: str, *command: str) -> None:
        """Leaves it running in the background. log_of(name) has its output."""
        self.lab.lab("start", str(self), "%s%d" % (name, self), *command)

    def log_of(self, name: str) -> str:
        return self.lab.log_of("%s%d" % (name, self))

    def load(self, members: int, send: int, expect: int, sizes: tuple[int, int] = (64, 64), deadline: float = 60,
             trace: str | None = None, rate: float = 0, senders: Iterable[int] = (), own_share: bool = False) -> Child:
        """Starts tests/clients/cpg_load. harness.finish() waits for it."""
        command = [harness.client("cpg_load"), "--members", str(members), "--send", str(send),
                   "--expect", str(expect), "--size", str(sizes[0]), str(sizes[1]),
                   "--deadline", str(deadline), "--seed", str(self), "--rate", str(rate)]
        command += ["--from", ",".join(map(str, senders))] if senders else []
        return self.popen(*command, *(["--trace", trace] if trace else []), own_share=own_share)

    # ---- files ---------------------------------------------------------------------------------

    def write(self, path: str, text: str, mode: str | None = None) -> None:
        """A relative path is below /etc/pve. It returns when write and close have."""
        if path.startswith("/"):
            self.run("sh", "-c", 'cat >"$0" && chmod $1 "$0"', path, mode or "644", typed=text)
        else:
            assert mode is None, "the modes below /etc/pve are fixed"
            self.run("sh", "-c", 'printf %s "$2" >"$1"', "sh", MOUNT + "/" + path, text)

    def read(self, path: str, check: bool = True) -> str:
        """Without `check`, a failure gives cat's error."""
        return self.run("cat", os.path.join(MOUNT, path), check=check)

    def listing(self, path: str = "") -> list[str]:
        return self.run("ls", os.path.join(MOUNT, path)).split()

    def cannot_write(self, name: str = "refused") -> str:
        """Asserts that, and returns the shell's error."""
        said = self.run("sh", "-c", "echo x >%s/%s && echo written" % (MOUNT, name), check=False)
        harness.checks.assertNotIn("written", said)
        return said

    def in_mount(self, script: str) -> str:
        return self.run("sh", "-ec", "cd %s; %s" % (MOUNT, script), timeout=120)

    def run_on_files(self, command: str, directory: str, names: Iterable[object]) -> str:
        """The output for all these files. Each hundred has its own deadline, so that their number does not matter."""
        paths = ["%s/%s" % (directory, name) for name in names]
        return "".join(self.run(command, *paths[at:at + 100]) for at in range(0, len(paths), 100))

    def configure(self, text: str | None = None) -> None:
        """Gives it the lab's corosync.conf or this one, and the key if the lab is encrypted."""
        self.write(CONF, self.lab.conf() if text is None else text)
        if self.lab.settings.secauth:
            self.write(KEY, KEY_TEXT, "400")

    # ---- what it shows -------------------------------------------------------------------------

    def status(self) -> dict[str, Any]:
        """/etc/pve/.status; empty while it is not mounted."""
        try:
            return dict(json.loads(self.read(".status", check=False)))
        except ValueError:
            return {}

    def members(self) -> Any:
        """(quorate, ring id, member ids) as corosync-quorumtool prints them; None when it cannot.
        The quorum device, which stands there as node 0, is no member."""
        text = self.tool("corosync-quorumtool", "-s")
        quorate = re.search(r"^Quorate:\s+(\w+)", text, re.M)
        ring = re.search(r"^Ring ID:\s+(\S+)", text, re.M)
        if not quorate or not ring:
            return None
        table = text.split("Membership information")[-1]
        ids = tuple(int(line.split()[0]) for line in table.splitlines() if re.match(r"^\s+[1-9]\d*\s+\d+\s", line))
        return quorate.group(1) == "Yes", ring.group(1), ids

    def rings_formed(self) -> int:
        """How many memberships it has logged, up to its present one."""
        self.totemd.wait_log("A new membership (%s)" % self.members()[1])
        return self.totemd.log().count("A new membership")

    def dump_state(self) -> None:
        """Makes totemd, if it lives, write what it has counted into its log."""
        if self.totemd.name == OURS and self.totemd.pid():
            seen = self.totemd.log().count("frames in use")
            self.totemd.signal(signal.SIGUSR2)
            wait_for("the state of node%d" % self, lambda: self.totemd.log().count("frames in use") > seen, 2)
