"""Messages and file writes from every node of a cluster, for as long as a test needs them."""

import os

import files
import harness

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

# Prints how many files of DIRECTORY have the content that WRITER gives them.
READER = """
import os, sys
print(sum(open(sys.argv[1] + '/' + name).read() == '%07d\\n' % int(name) * 500
          for name in os.listdir(sys.argv[1])))
"""


class Traffic:
    """cpg_load ends at the first gap, repeat or wrong byte; its traces show the order that each node saw."""

    def __init__(self, test, cluster):
        self.test, self.cluster = test, cluster
        nodes = cluster.nodes()
        self.loads = [cluster.load(node, len(nodes), 10**9, 10**9, sizes=(200, 4000), deadline=900,
                                   rate=200, trace=self.trace_path(node)) for node in nodes]
        self.writers = [cluster.popen(node, "python3", "-c", WRITER, self.directory(node), "/run/stop")
                        for node in nodes]
        self.wait_progress()

    def trace_path(self, node):
        return os.path.join(self.cluster.state, "trace%d" % node)

    def directory(self, node):
        return "%s/from%d" % (files.MOUNT, node)

    def trace(self, node):
        if not os.path.exists(self.trace_path(node)):
            return []
        with open(self.trace_path(node)) as file:
            return file.read().split("\n")[:-1]

    def files_written(self, node):
        return len(self.cluster.run(node, "ls", self.directory(node), check=False).split())

    def wait_progress(self):
        """Until every node has received new messages of every node, and has written new files."""
        nodes = self.cluster.nodes()
        before = {node: (len(self.trace(node)), self.files_written(node)) for node in nodes}

        def moved():
            for child in self.loads + self.writers:
                self.test.assertIsNone(child.poll(), child.poll() is not None and child.stdout.read())
            return all({int(line.split()[0]) for line in self.trace(node)[messages:]} == set(nodes)
                       and self.files_written(node) > written + 1
                       for node, (messages, written) in before.items())
        harness.wait_for("new messages and files on every node", moved, 15)

    def finish(self):
        self.wait_progress()
        nodes = self.cluster.nodes()
        traces = [self.trace(node) for node in nodes]
        common = min(map(len, traces))
        for trace in traces[1:]:
            self.test.assertTrue(trace[:common] == traces[0][:common], "the nodes saw different orders")
        for node in nodes:
            self.cluster.run(node, "touch", "/run/stop")
            self.cluster.end(node, "cpg_load")
        for writer, written in zip(nodes, harness.finish(self.writers, 30)):
            for node in nodes:
                found = self.cluster.run(node, "python3", "-c", READER, self.directory(writer))
                self.test.assertEqual(found, written, "files of node %d on node %d" % (writer, node))
