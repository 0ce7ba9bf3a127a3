"""cfsd on the machines of a cluster: started, stopped, watched; files written and read."""

import json
import os

import harness
from harness import checks, wait_for
from machines import MOUNT

CFSD = os.path.join(harness.BIN, "cfsd")
STATE = "/var/lib/pve-cluster"
DATABASE = STATE + "/cfs.db"
BACKLOG = "/run/cfsd.backlog"
# With this environment its disk can be made to hang: see hang_disk().
SLOW_DISK = ["LD_PRELOAD=" + harness.library("slow_disk"), "SLOW_DISK=/var/lib/pve-cluster",
             "SLOW_DISK_SWITCH=/run/slow_disk"]
# With this one, each sync takes as many milliseconds as that file says.
SLOW_SYNCS = harness.slow_syncs()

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


def hang_disk(node, ms):
    node.run("sh", "-c", "echo %d >/run/slow_disk" % ms)


def seconds_to_stop(node):
    """Seconds from SIGTERM until the process is gone."""
    seconds = float(node.run("python3", "-c", STOPPER, str(node.cfsd.pid())))
    wait_for("end of cfsd of node %d" % node, lambda: node.cfsd.pid() is None, 10)
    return seconds


def refused_start(node, *words):
    """Status and output of a cfsd that should end by itself."""
    return node.outcome(CFSD, "-f", *words, timeout=20)


def refuses_a_full_directory(node):
    """Three commands after which no node of a pmxcfs cluster could start again: the refused rename
    took the empty directory from memory and not from the database, and then it was made twice."""
    node.run("mkdir", MOUNT + "/first", MOUNT + "/full", MOUNT + "/empty")
    node.write("first/x", "")
    node.run("mv", "-T", MOUNT + "/first", MOUNT + "/full")
    said = node.run("mv", "-T", MOUNT + "/empty", MOUNT + "/full", check=False)
    checks.assertIn("Directory not empty", said)
    node.write("full/x", "kept")  # readers get a new tree by it, with whatever is wrong in it
    said = node.run("mkdir", MOUNT + "/full", check=False)
    checks.assertIn("File exists", said)


def workers(node, name, meanwhile):
    """What WORKERS on `node` say about the time in which meanwhile() runs."""
    stop = "/run/%s.stop" % name
    child = node.popen("python3", "-c", WORKERS, MOUNT + "/" + name, stop)
    checks.assertEqual(child.stdout.readline().strip(), "working")
    meanwhile()
    node.run("touch", stop)
    return json.loads(child.communicate(timeout=30)[0].splitlines()[-1])


def longest_write(node, prefix, count, size=1000):
    """ms of the slowest of `count` new files, each synced."""
    return int(node.run("python3", "-c", WRITER, MOUNT + "/" + prefix, str(count), str(size)))
