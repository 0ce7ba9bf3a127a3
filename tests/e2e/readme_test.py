"""The README's simulator commands, and the guide's first cluster on the machines of a lab, with what they print.

These machines have no systemd, so services are started by hand. guide_test.py follows the whole guide with the package.
"""

import os
import re
import subprocess
import sys
import unittest

import harness
from harness import wait_for
from lab import ClusterTest

sys.path.append(os.path.join(harness.SOURCE, "tests", "docs"))
import shown  # noqa: E402
from guide_steps import follow  # noqa: E402


class Readme(ClusterTest):
    def test_three_machines(self):
        lab = self.machines(3, networks=1)
        lab[1].cfsd.start()  # as the package does
        lab.wait_writable([1])
        steps = shown.steps(shown.sections(shown.read(shown.GUIDE))["A first cluster"])
        self.assertGreaterEqual(len(steps), 10)
        self.running = set(lab.nodes())
        for step in steps:
            if step.command.startswith("systemctl "):
                self.systemctl(step.node, *step.command.split()[1:])
            else:
                follow(self, lab, step)

    def test_without_root(self):
        with open(os.path.join(harness.SOURCE, "README.md")) as file:
            commands = re.findall(r"^build/bin/totem-sim (.*)$", file.read(), re.M)
        self.assertEqual([command.split()[0] for command in commands], ["run", "latency"])
        for command in commands:
            done = subprocess.run([os.path.join(harness.BIN, "totem-sim"), *command.split()], text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=900)
            self.assertEqual(0, done.returncode, done.stdout)

    def systemctl(self, node, what, *services):
        if what == "start":
            self.lab[node].start(*services)
            self.running.add(node)
        else:
            self.lab[node].stop(*services)
            self.running.discard(node)
        if len(self.running) == len(self.lab.nodes()):
            self.lab.wait_writable(self.lab)
        elif len(self.running) == 1:
            wait_for("the last node alone", lambda: [self.lab[n].status()["obstacle"]
                                                     for n in self.running] == ["no-quorum"], 20)


if __name__ == "__main__":
    unittest.main()
