"""Beside the writers of chaos.py, on each node a client that counts under a lock."""

import os
import pathlib
import time
from collections.abc import Callable, Iterable

import chaos
import files
import harness
import lock_history
from harness import checks, wait_for
from node import Child
from write_history import UNCERTAIN

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "lock_client.py")
DEADLINE = 120  # only ends a hang


class Counter:
    def __init__(self, storm: chaos.Chaos) -> None:
        self.chaos, self.lab, self.nodes = storm, storm.lab, storm.lab.nodes()
        self.clients: list[Child] = []

    def client_file(self, node: int, suffix: str = "") -> pathlib.Path:
        return pathlib.Path(self.lab.state, "log", "locks%d%s" % (node, suffix))

    def start_counting(self) -> None:
        self.lab[1].run("mkdir", "-p", files.MOUNT + "/priv/lock")
        self.lab[1].write("counter", lock_history.INITIAL)
        for node in self.nodes:
            self.client_file(node).touch()
            self.clients.append(self.lab[node].popen("python3", "-B", CLIENT, str(node), str(self.client_file(node)),
                                                     str(self.chaos.seed)))
        self.counter_advances(self.nodes)

    def acknowledged_steps(self, node: int) -> int:
        lines = self.client_file(node).read_text().splitlines()
        return sum(line.startswith("write") and " acknowledged " in line for line in lines)

    def counter_advances(self, nodes: Iterable[int], seconds: float = DEADLINE) -> None:
        """Each node finishes two steps, so the second has begun after this call."""
        for node, before in {node: self.acknowledged_steps(node) for node in nodes}.items():
            wait_for("the counter to advance on node %d" % node,
                     lambda: self.acknowledged_steps(node) >= before + 2, seconds)

    def hold(self, node: int) -> None:
        """Returns when the node has the lock and has read the counter. It writes after let_go()."""
        self.chaos.tell("node %d keeps the lock" % node)
        self.client_file(node, ".held").unlink(missing_ok=True)
        self.client_file(node, ".hold").touch()
        wait_for("the lock on node %d" % node, self.client_file(node, ".held").exists, DEADLINE)

    def let_go(self) -> None:
        for node in self.nodes:
            self.client_file(node, ".hold").unlink(missing_ok=True)

    def pause(self, low: float, high: float) -> None:
        time.sleep(self.chaos.random.uniform(low, high))

    # ---- the verdict ---------------------------------------------------------------------------

    def judge_counter(self, name: str, wait_whole: Callable[[], None]) -> lock_history.Judge:
        for node in self.nodes:
            self.client_file(node, ".stop").touch()
        wait_for("the clients' end", lambda: all(client.poll() is not None for client in self.clients), DEADLINE)
        for client in self.clients:
            checks.assertEqual(client.returncode, 0, client.stdout.read())
        wait_whole()
        final = {}
        for node in self.nodes:
            self.lab[node].write("end%d" % node, "x")  # a node shows all that comes before its own write
            final[node] = self.lab[node].read("counter")
        logs = [lock_history.read_log(node, self.client_file(node).read_text()) for node in self.nodes]
        judge = lock_history.Judge(logs, final)
        violations = judge.violations()
        uncertain = [step for step in judge.steps if step.write and step.write.outcome == UNCERTAIN]
        harness.record("lock chaos", name, "%d steps acknowledged, %d uncertain of which %d happened, %d expired "
                       "locks, counter %s, %d violations" % (
                           len(judge.acknowledged), len(uncertain), len(judge.effective.intersection(uncertain)),
                           len(judge.expired), final[1].split("/")[0], len(violations)))
        checks.assertFalse(violations, "\n".join(violations[:20]))
        return judge
