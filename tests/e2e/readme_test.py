"""The commands of the README and of docs/admin/guide.md, run on the machines of a lab, with what they print.

A line `nodeN# COMMAND` of a console block runs on machine N; what follows until the next prompt is its
input, if it is a here-document, and else its output. Only what a lab has not is done in another way:
services are started by hand.
"""

import os
import re
import subprocess
import unittest

import harness
import machines
from harness import wait_for

PROMPT = re.compile(r"^(?:node(\d))# (.*)$")
LOG_TIME = re.compile(r"^[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d\.\d{3} ", re.M)
# What differs from one run to the next, and where a script's shell says more than a user's.
VARYING = re.compile(r"^(Date:|Ring ID:|bash:)(?: line \d+:)?.*?(: Permission denied)?$", re.M)


def console_blocks(*headings):
    """The console blocks in these sections of the guide, including their subsections."""
    with open(os.path.join(harness.SOURCE, "docs/admin/guide.md")) as file:
        sections = {text.split("\n", 1)[0]: text for text in file.read().split("\n## ")}
    return re.findall(r"^```console\n(.*?)^```$", "\n".join(sections[name] for name in headings), re.M | re.S)


def steps(block):
    """(node, command with its input, output) of each prompt."""
    found = []
    for line in block.splitlines():
        prompt = PROMPT.match(line)
        if prompt:
            found.append([int(prompt.group(1)), prompt.group(2), []])
        else:
            found[-1][2].append(line)
    for node, command, lines in found:
        here = re.search(r"<<(\w+)$", command)
        if here:
            end = lines.index(here.group(1)) + 1
            command = "\n".join([command, *lines[:end]])
            lines = lines[end:]
        yield node, command, lines


def without_varying(text):
    return [line.rstrip() for line in VARYING.sub(r"\1\2", LOG_TIME.sub("", text)).splitlines()]


class Readme(machines.MachinesTest):
    def test_three_machines(self):
        self.lab = self.machines(3)
        self.lab.start_daemons(1, ["cfsd"])  # as the package does
        self.lab.wait_writable([1])
        blocks = console_blocks("A first cluster")
        self.assertGreaterEqual(len(blocks), 3)
        self.running = set(self.lab.nodes())
        for block in blocks:
            for node, command, output in steps(block):
                self.step(node, command, output)

    def test_without_root(self):
        with open(os.path.join(harness.SOURCE, "README.md")) as file:
            command = re.search(r"^build/bin/(totem-sim .*)$", file.read(), re.M).group(1).split()
        done = subprocess.run([os.path.join(harness.BIN, command[0]), *command[1:]], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
        self.assertEqual(0, done.returncode, done.stdout)

    def step(self, node, command, output):
        words = command.split()
        if words[0] == "systemctl":
            self.systemctl(node, *words[1:])
        else:
            def printed():
                return without_varying("".join(self.lab.attempt(node, "bash", "-c", command)[1:]))
            wanted = without_varying("\n".join(output))
            if re.fullmatch(r"(cat|ls) [^<>]*", command):  # a write waits for a busy node for 100 ms only
                wait_for("%r from node%d# %s" % (wanted, node, command), lambda: printed() == wanted, 10)
            else:
                self.assertEqual(wanted, printed(), "what node%d# %s prints" % (node, command))

    def systemctl(self, node, what, *services):
        if what == "start":
            self.lab.start_daemons(node, services)
            self.running.add(node)
        else:
            self.lab.stop_daemons(node, services)
            self.running.discard(node)
        if len(self.running) == len(self.lab.nodes()):
            self.lab.wait_writable(self.lab.nodes())
        elif len(self.running) == 1:
            wait_for("the last node alone",
                     lambda: [self.lab.files_status(n)["obstacle"] for n in self.running] == ["no-quorum"], 20)


class Guide(machines.MachinesTest):
    @harness.long_only
    def test_create_add_remove_separate(self):
        lab = self.machines(2)
        lab.start_daemons(1, ["cfsd"])  # as the package does
        lab.wait_writable([1])
        blocks = console_blocks("Create a cluster", "Add a node", "Remove a node",
                                "Separate a node without reinstalling")
        self.assertGreaterEqual(len(blocks), 4)
        for node, command, output in [step for block in blocks for step in steps(block)]:
            wanted, said = (re.sub(r"-\d{10}'", "'", text) for text in ("\n".join(output), lab.shell(node, command)))
            self.assertEqual([line.rstrip() for line in said.splitlines()], wanted.splitlines(), command)

    def follow(self, lab, heading):
        """Runs the commands of a section that shows no output. Each must succeed."""
        for block in console_blocks(heading):
            for node, command, output in steps(block):
                self.assertEqual([], output)
                lab.shell(node, command)

    @harness.long_only
    def test_lost_quorum_and_a_dead_node(self):
        lab = self.machines(3)
        lab.form()
        lab.shell(3, "echo 'name: guest' >/etc/pve/qemu-server/100.conf")
        old_key = lab.shell(1, "sha256sum " + machines.KEY)
        for node in (2, 3):
            lab.stop_daemons(node, signal="KILL")
        wait_for("node1 alone", lambda: re.search(r"Total votes: +1\b", lab.attempt(1, "pvecm", "status")[1]), 20)

        self.follow(lab, "Quorum is lost")
        lab.start_daemons(2)
        lab.wait_writable([2, 1])
        self.assertEqual("alone\n", lab.shell(2, "cat /etc/pve/hello"))

        lab.shell(3, "umount -l /etc/pve; rm -r /etc/corosync/* /var/lib/corosync/* /var/lib/pve-cluster")
        self.follow(lab, "Replace a dead node")
        lab.wait_writable(lab.nodes())
        self.assertEqual("alone\nname: guest\n", lab.shell(3, "cd /etc/pve; cat hello nodes/node1/qemu-server/*"))
        self.assertRegex(lab.pvecm(3, "nodes"), r"3 +1 node3 \(local\)")
        self.assertNotEqual(old_key, lab.shell(3, "sha256sum " + machines.KEY))


if __name__ == "__main__":
    unittest.main()
