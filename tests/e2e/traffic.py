"""Messages and file writes from every node of a cluster, for as long as a test needs them."""

import os

import files
import harness
from harness import checks

# Writes numbered files below DIRECTORY until the file STOP exists; prints how many. An error ends it.
WRITER = """
import os, sys, time
directory, stop = sys.argv[1:]
os.mkdir(directory)
count = 0
while not os.path.exists(stop):
    with open('%s/%d' % (directory, count), 'w') as file:
        file.write('%07d\\n' % count * 500)
        file.flush()
        os.fsync(file.fileno())
    count += 1
    time.sleep(0.05)
print(count)
"""


def assert_written(cluster, node, directory, count):
    """The directory has just that many files, with the content that WRITER gives them."""
    checks.assertEqual(len(cluster[node].run("ls", directory).split()), count, "%s on node %d" % (directory, node))
    found = cluster[node].run_on_files("cat", directory, range(count))
    checks.assertTrue(found == "".join("%07d\n" % number * 500 for number in range(count)),
                      "%s differs on node %d" % (directory, node))


class Traffic:
    """cpg_load ends at the first gap, repeat or wrong byte; its traces show the order that each node saw."""

    def __init__(self, cluster):
        self.cluster = cluster
        nodes = cluster.nodes()
        self.loads = [node.load(len(nodes), 10**9, 10**9, sizes=(200, 4000), deadline=900,
                                rate=200, trace=self.trace_path(node), own_share=True) for node in nodes]
        self.writers = [node.popen("python3", "-c", WRITER, self.directory(node), "/run/stop", own_share=True)
                        for node in nodes]

        def started():
            self.assert_running()
            return all(self.trace_bytes(node) and self.files_written(node) for node in nodes)
        harness.wait_for("the start of the programs", started, 120)
        self.wait_progress()

    def trace_path(self, node):
        return os.path.join(self.cluster.state, "trace%d" % node)

    def directory(self, node):
        return "%s/from%d" % (files.MOUNT, node)

    def trace_bytes(self, node):
        return os.path.getsize(self.trace_path(node)) if os.path.exists(self.trace_path(node)) else 0

    def trace(self, node, offset=0):
        """Its whole lines from there on."""
        if not os.path.exists(self.trace_path(node)):
            return []
        with open(self.trace_path(node)) as file:
            file.seek(offset)
            return file.read().split("\n")[bool(offset):-1]

    def files_written(self, node):
        return len(self.cluster[node].run("ls", self.directory(node), check=False).split())

    def assert_running(self):
        for child in self.loads + self.writers:
            checks.assertIsNone(child.poll(), child.poll() is not None and child.stdout.read())

    def wait_progress(self):
        """Until every node has received new messages of every node, and has written new files."""
        nodes = self.cluster.nodes()
        before = {node: (self.trace_bytes(node), self.files_written(node)) for node in nodes}

        def moved():
            self.assert_running()
            return all({int(line.split()[0]) for line in self.trace(node, offset)} == set(nodes)
                       and self.files_written(node) > written + 1
                       for node, (offset, written) in before.items())
        harness.wait_for("new messages and files on every node", moved, 15)

    def finish(self):
        self.wait_progress()
        nodes = self.cluster.nodes()
        traces = [self.trace(node) for node in nodes]
        common = min(map(len, traces))
        for trace in traces[1:]:
            checks.assertTrue(trace[:common] == traces[0][:common], "the nodes saw different orders")
        for node in nodes:
            node.run("touch", "/run/stop")
            node.kill("cpg_load", wait=False)
        for writer, written in zip(nodes, harness.finish(self.writers, 30)):
            for node in nodes:
                assert_written(self.cluster, node, self.directory(writer), int(written))
