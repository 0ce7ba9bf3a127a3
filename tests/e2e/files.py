"""cfsd on the machines of a cluster: started, stopped, watched; files written and read."""

import json
import os
import signal
import time

import harness
from harness import wait_for

CFSD = os.path.join(harness.BIN, "cfsd")
MOUNT = "/etc/pve"
STATE = "/var/lib/pve-cluster"
DATABASE = STATE + "/cfs.db"
BACKLOG = "/run/cfsd.backlog"
# With this environment its disk can be made to hang: see hang_disk().
SLOW_DISK = ["LD_PRELOAD=" + harness.library("slow_disk"), "SLOW_DISK=/var/lib/pve-cluster",
             "SLOW_DISK_SWITCH=/run/slow_disk"]
# With this one, each sync takes as many milliseconds as that file says.
SLOW_SYNCS = ["LD_PRELOAD=" + harness.library("slow_disk"), "SLOW_DISK_SYNC=/run/sync_ms"]

# Tells process PID to stop; prints after how many seconds it was gone.
STOPPER = """
import os, select, signal, sys, time
process = os.pidfd_open(int(sys.argv[1]))
start = time.monotonic()
signal.pidfd_send_signal(process, signal.SIGTERM)
if not select.select([process], [], [], 20)[0]:
    sys.exit('still there after 20 s')
print(time.monotonic() - start)
"""

# Writes COUNT files of SIZE bytes named PREFIX0.. one after the other, each synced; prints the longest in ms.
WRITER = """
import os, sys, time
longest = 0
for i in range(int(sys.argv[2])):
    start = time.monotonic()
    fd = os.open(sys.argv[1] + str(i), os.O_CREAT | os.O_WRONLY)
    os.write(fd, b'x' * int(sys.argv[3]))
    os.fsync(fd)
    os.close(fd)
    longest = max(longest, time.monotonic() - start)
print(round(longest * 1000))
"""

# Three threads change names and files below DIRECTORY and one looks at modes, until the file STOP is
# there. Prints how often what was done, how often it failed with which errno, and the modes seen.
WORKERS = """
import collections, errno, json, os, sys, threading, time
top, stop = sys.argv[1:]
done, seen, failed = collections.Counter(), collections.Counter(), collections.Counter()
def write(path, flags):
    fd = os.open(path, os.O_WRONLY | flags)
    os.write(fd, b'x' * 500)
    os.close(fd)
def replace(here):
    write(here + 'tmp', os.O_CREAT)
    os.rename(here + 'tmp', here + 'file')
def make(here):
    os.mkdir(here + 'dir')
    os.rmdir(here + 'dir')
def rewrite(here):
    write(here + 'again', os.O_CREAT | os.O_TRUNC)
    os.utime(here + 'again', (5, 5))
    os.unlink(here + 'again')
def look(here):
    time.sleep(0.0005)  # as closely as it matters, without a processor of its own
    for path in (top + '/kept', top):
        seen[oct(os.lstat(path).st_mode & 0o777)] += 1
def run(what):
    here = '%s/%s-' % (top, what.__name__)
    while not os.path.exists(stop):
        try:
            what(here)
            done[what.__name__] += 1
        except FileExistsError:
            os.rmdir(here + 'dir')
        except OSError as error:
            failed[what.__name__ + ' ' + errno.errorcode[error.errno]] += 1
os.mkdir(top)
write(top + '/kept', os.O_CREAT)
threads = [threading.Thread(target=run, args=(what,)) for what in (replace, make, rewrite, look)]
for thread in threads:
    thread.start()
print('working', flush=True)
for thread in threads:
    thread.join()
print(json.dumps({'done': done, 'failed': failed, 'modes': seen}))
"""


class FilesTest(harness.LabTest):
    """Tests of cfsd: `self.lab` is the cluster that ring() or machine() made."""

    def ring(self, daemons, **options):
        """A cluster of `daemons` with a writable filesystem on every node."""
        self.lab = self.cluster(daemons, **options)
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.lab.start()
        self.lab.wait_members(self.lab.nodes(), 15)
        for node in self.lab.nodes():
            self.start(node)
        self.wait_writable(self.lab.nodes())

    def wait_log(self, node, wanted):
        harness.wait_text("the log of cfsd %d" % node, lambda: self.log(node), wanted)

    def show_cfsd_logs(self, cluster):
        if not cluster.closed and harness.failed(self):
            for node in cluster.nodes():
                print("---- cfsd of node %d\n%s" % (node, self.log(node)[-5000:]))

    # ---- the daemon ------------------------------------------------------------------------

    def start(self, node, *words, env=(), mounted=True):
        before = self.log(node).count(" is mounted")
        self.lab.lab("start", str(node), "cfsd%d" % node, "env", *env,
                     self.lab.program(node, "cfsd"), "-f", *words)
        if mounted:
            wait_for("cfsd of node %d has mounted" % node,
                     lambda: self.log(node).count(" is mounted") > before, 20)

    def hang_disk(self, node, ms):
        self.lab.run(node, "sh", "-c", "echo %d >/run/slow_disk" % ms)

    def log(self, node):
        try:
            return self.lab.log_of("cfsd%d" % node)
        except FileNotFoundError:
            return ""

    def pid(self, node):
        text = self.lab.run(node, "pgrep", "-x", "cfsd", check=False).split()
        return text[0] if text else None

    def signal(self, node, number):
        self.lab.run(node, "kill", "-%d" % number, self.pid(node))

    def kill(self, node):
        self.signal(node, signal.SIGKILL)
        wait_for("death of cfsd of node %d" % node, lambda: self.pid(node) is None, 5)

    def stop(self, node):
        """Seconds from SIGTERM until the process is gone."""
        seconds = float(self.lab.run(node, "python3", "-c", STOPPER, self.pid(node)))
        wait_for("end of cfsd of node %d" % node, lambda: self.pid(node) is None, 10)
        return seconds

    def refused(self, node, *words):
        """Status and output of a cfsd that should end by itself."""
        done = self.lab.lab("run", str(node), CFSD, "-f", *words, check=False, timeout=20,
                            text=True, stdout=harness.subprocess.PIPE,
                            stderr=harness.subprocess.STDOUT)
        return done.returncode, done.stdout

    # ---- commands --------------------------------------------------------------------------

    def attempt(self, node, *words, typed=""):
        """Exit status and output of pvecm."""
        done = self.lab.lab("run", str(node), harness.PVECM, *words, check=False, timeout=60, text=True, input=typed,
                            errors="replace", stdout=harness.subprocess.PIPE, stderr=harness.subprocess.STDOUT)
        if os.environ.get("QUORATE_SHOW"):  # a transcript, as the guide has one
            print("node%d# pvecm %s\n%s" % (node, " ".join(words), done.stdout))
        return done.returncode, done.stdout

    def pvecm(self, node, *words, status=0, check=True, typed=""):
        """Its output. With `check`, it must exit with `status`."""
        code, output = self.attempt(node, *words, typed=typed)
        if check:
            self.assertEqual(code, status, output)
        return output

    def shell(self, node, script):
        return self.lab.run(node, "sh", "-ec", script)

    def in_mount(self, node, script):
        return self.lab.run(node, "sh", "-ec", "cd %s; %s" % (MOUNT, script), timeout=120)

    # ---- what it shows ---------------------------------------------------------------------

    def status(self, node):
        try:
            return json.loads(self.lab.run(node, "cat", MOUNT + "/.status"))
        except (AssertionError, ValueError):
            return {}

    def wait_status(self, nodes, seconds=15, **wanted):
        def reached():
            return all(self.status(n).get(k) == v for n in nodes for k, v in wanted.items())
        try:
            wait_for("nodes %s: %s" % (nodes, wanted), reached, seconds)
        except AssertionError as error:
            raise AssertionError("%s\n%s" % (error, {n: self.status(n) for n in nodes})) from None

    def wait_writable(self, nodes, seconds=20):
        self.wait_status(nodes, seconds, writable=True)

    def spread(self, writer, *readers):
        """Until the readers show all that `writer` shows. A write waits for a busy node for 100 ms only."""
        version = self.status(writer)["version"]
        for node in readers:
            wait_for("version %d on node %d" % (version, node),
                     lambda n=node: self.status(n).get("version", -1) >= version, 15)

    # ---- files -----------------------------------------------------------------------------

    def write(self, node, name, text):
        """Returns when write and close have; what the shell said is in the failure."""
        self.lab.run(node, "sh", "-c", 'printf %s "$2" >"$1"', "sh", MOUNT + "/" + name, text)

    def cannot_write(self, node, name="refused"):
        said = self.lab.run(node, "sh", "-c", "echo x >%s/%s && echo written" % (MOUNT, name),
                            check=False)
        self.assertNotIn("written", said)
        return said

    def read(self, node, name):
        return self.lab.run(node, "cat", MOUNT + "/" + name)

    def listing(self, node, name=""):
        return self.lab.run(node, "ls", MOUNT + "/" + name).split()

    def refuses_a_full_directory(self, node):
        """Three commands after which no node of a pmxcfs cluster could start again: the refused rename
        took the empty directory from memory and not from the database, and then it was made twice."""
        self.lab.run(node, "mkdir", MOUNT + "/first", MOUNT + "/full", MOUNT + "/empty")
        self.write(node, "first/x", "")
        self.lab.run(node, "mv", "-T", MOUNT + "/first", MOUNT + "/full")
        said = self.lab.run(node, "mv", "-T", MOUNT + "/empty", MOUNT + "/full", check=False)
        self.assertIn("Directory not empty", said)
        self.write(node, "full/x", "kept")  # readers get a new tree by it, with whatever is wrong in it
        said = self.lab.run(node, "mkdir", MOUNT + "/full", check=False)
        self.assertIn("File exists", said)

    def workers(self, node, name, meanwhile):
        """What WORKERS on `node` say about the time in which meanwhile() runs."""
        stop = "/run/%s.stop" % name
        child = self.lab.popen(node, "python3", "-c", WORKERS, MOUNT + "/" + name, stop)
        self.assertEqual(child.stdout.readline().strip(), "working")
        meanwhile()
        self.lab.run(node, "touch", stop)
        return json.loads(child.communicate(timeout=30)[0].splitlines()[-1])

    def longest_write(self, node, prefix, count, size=1000):
        """ms of the slowest of `count` new files, each synced."""
        return int(self.lab.run(node, "python3", "-c", WRITER, MOUNT + "/" + prefix, str(count),
                                str(size)))
