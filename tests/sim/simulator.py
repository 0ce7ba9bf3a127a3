"""What the tests of totem-sim's commands share: a fixture that runs it in a scratch directory, and corosync.conf."""

import json
import os
import shlex
import subprocess
import tempfile
import unittest
from typing import Any, Iterable, NamedTuple

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.abspath(os.environ.get("QUORATE_BUILD", os.path.join(SOURCE, "build")))
PROGRAM = os.path.join(BUILD, "bin", "totem-sim")


def conf(names: Iterable[str], totem: str = "", quorum: str = "") -> str:
    """As Proxmox VE writes it, so with the transport knet."""
    nodes = "".join("  node {\n    name: %s\n    nodeid: %d\n    quorum_votes: 1\n    ring0_addr: 10.0.0.%d\n  }\n" %
                    (name, number, number) for number, name in enumerate(names, 1))
    return ("nodelist {\n%s}\nquorum {\n  provider: corosync_votequorum\n  %s\n}\ntotem {\n  cluster_name: test\n"
            "  interface {\n    linknumber: 0\n  }\n  link_mode: passive\n  secauth: on\n  version: 2\n  %s\n}\n" %
            (nodes, quorum, totem))


def with_device(net: str = "", device: str = "") -> str:
    return conf(["a", "b"], totem="transport: udpu", quorum="device {\nmodel: net\nvotes: 1\n%s\n"
                "net {\nhost: 10.0.0.9\n%s\n}\n}" % (device, net))


def preflight(names: list[str], round_trip: float = 0.2, loss: float = 0.0) -> dict[str, Any]:
    paths = [{"from": one, "to": other, "address": "10.0.0.%d" % number, "port": 5405, "loss_percent": loss,
              "round_trip_ms": round_trip, "mtu": 1500, "multicast_loss_percent": 0.0}
             for one in names for number, other in enumerate(names, 1) if one != other]
    return {"passed": True, "machines": names, "networks": [{"subnet": "10.0.0.0/24", "paths": paths}], "problems": []}


class Cost(NamedTuple):
    seconds: float  # of processor time
    megabytes: float  # resident, at most


def cost(command: str, program: str = PROGRAM) -> Cost:
    """Of one run, which must pass."""
    with subprocess.Popen([program, *shlex.split(command), "--jobs", "1"], stdout=subprocess.PIPE, text=True) as child:
        output = child.stdout.read() if child.stdout else ""
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    if child.returncode != 0:
        raise RuntimeError("totem-sim %s ended with status %d:\n%s" % (command, child.returncode, output))
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6)


class SimulatorTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = directory.name

    def write(self, name: str, text: str, encoding: str = "utf-8") -> None:
        with open(os.path.join(self.directory, name), "w", encoding=encoding) as file:
            file.write(text)

    def read(self, name: str) -> str:
        with open(os.path.join(self.directory, name)) as file:
            return file.read()

    def attempt(self, command: str, **options: Any) -> subprocess.CompletedProcess[str]:
        return subprocess.run([PROGRAM, *shlex.split(command)], cwd=self.directory, text=True, capture_output=True,
                              timeout=3600, **options)

    def text(self, command: str, status: int = 0, **options: Any) -> str:
        done = self.attempt(command, **options)
        self.assertEqual((done.returncode, done.stderr), (status, ""), done.stdout)
        return done.stdout

    def json(self, command: str, status: int = 0, **options: Any) -> Any:
        return json.loads(self.text(command + " --json", status, **options))

    def refused(self, command: str, error: str) -> None:
        done = self.attempt(command)
        self.assertEqual((done.returncode, done.stdout), (2, ""), command)
        self.assertIn(error, done.stderr)
