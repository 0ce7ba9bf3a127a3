"""The writers of chaos.py, slowed down, and on each node a client that counts under a lock."""

import os
import pathlib
import time
from collections.abc import Iterable

import chaos
import files
import harness
import lock_history
from harness import wait_for
from write_history import UNCERTAIN

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "lock_client.py")
DEADLINE = 120  # only ends a hang


class LockChaosTest(chaos.ChaosTest):
    writer_pause_us = 1_000_000
    shell_pause = 0.5

    def conf(self) -> str:
        """The corosync.conf of every node."""
        raise NotImplementedError

    def ring(self, daemons: list[str], **options: object) -> None:
        """Machines on two networks, with a key and the file of conf()."""
        self.lab = self.cluster(daemons, secauth=True, networks=2, **options)
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.nodes: list[int] = self.lab.nodes()
        for node in self.nodes:
            self.lab.write(node, "/etc/corosync/corosync.conf", self.conf())
            self.start(node, mounted=False)
        self.lab.start()
        self.start_helpers()
        self.wait_whole()

    def start_helpers(self) -> None:
        """Starts what the nodes need besides their two daemons, where it does not run."""

    def wait_whole(self) -> None:
        self.wait_status(self.nodes, DEADLINE, writable=True, synced=self.nodes, override=False)

    # ---- the clients ---------------------------------------------------------------------------

    def client_file(self, node: int, suffix: str = "") -> pathlib.Path:
        return pathlib.Path(self.lab.state, "log", "locks%d%s" % (node, suffix))

    def start_counting(self) -> None:
        self.lab.run(1, "mkdir", "-p", files.MOUNT + "/priv/lock")
        self.write(1, "counter", lock_history.INITIAL)
        self.clients = []
        for node in self.nodes:
            self.client_file(node).touch()
            self.clients.append(self.lab.popen(node, "python3", "-B", CLIENT, str(node), str(self.client_file(node)),
                                               str(self.seed)))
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
        self.tell("node %d keeps the lock" % node)
        self.client_file(node, ".held").unlink(missing_ok=True)
        self.client_file(node, ".hold").touch()
        wait_for("the lock on node %d" % node, self.client_file(node, ".held").exists, DEADLINE)

    def let_go(self) -> None:
        for node in self.nodes:
            self.client_file(node, ".hold").unlink(missing_ok=True)

    def pause(self, low: float, high: float) -> None:
        time.sleep(self.random.uniform(low, high))

    # ---- the verdict ---------------------------------------------------------------------------

    def judge_counter(self, name: str) -> lock_history.Judge:
        for node in self.nodes:
            self.client_file(node, ".stop").touch()
        wait_for("the clients' end", lambda: all(client.poll() is not None for client in self.clients), DEADLINE)
        for client in self.clients:
            self.assertEqual(client.returncode, 0, client.stdout.read())
        self.wait_whole()
        final = {}
        for node in self.nodes:
            self.write(node, "end%d" % node, "x")  # a node shows all that comes before its own write
            final[node] = self.read(node, "counter")
        logs = [lock_history.read_log(node, self.client_file(node).read_text()) for node in self.nodes]
        judge = lock_history.Judge(logs, final)
        violations = judge.violations()
        uncertain = [step for step in judge.steps if step.write and step.write.outcome == UNCERTAIN]
        harness.record("lock chaos", name, "%d steps acknowledged, %d uncertain of which %d happened, %d expired "
                       "locks, counter %s, %d violations" % (
                           len(judge.acknowledged), len(uncertain), len(judge.effective.intersection(uncertain)),
                           len(judge.expired), final[1].split("/")[0], len(violations)))
        self.assertFalse(violations, "\n".join(violations[:20]))
        return judge
