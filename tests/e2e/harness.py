"""The programs for a cluster of real daemons in the lab, and conditions to wait for.

Every wait has a deadline and says what it waited for; nothing sleeps and hopes. The daemon of each node
is ours or Debian's corosync, so the same test can run on either and on a mixture.

The programs are those of build/, or of $QUORATE_BUILD: with build-asan what a sanitizer says of any of them
fails the test.
"""

import os
import random
import re
import select
import signal
import subprocess
import time
import unittest

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.abspath(os.environ.get("QUORATE_BUILD", os.path.join(SOURCE, "build")))
LAB = os.path.join(SOURCE, "tests", "support", "lab")
BUILD_RELEASED = os.path.join(SOURCE, "tests", "support", "build-released")
LAST_RELEASE = "427ce71"  # 0.13.0
PEER = os.path.join(BUILD, "peer")
BIN = os.path.join(BUILD, "bin")
PVECM = os.path.join(BIN, "pvecm")
# Of a build with sanitizers: a library may be preloaded before theirs.
os.environ.setdefault("ASAN_OPTIONS", "verify_asan_link_order=0")
PEER_ENV = ["env", "LD_LIBRARY_PATH=" + os.path.join(PEER, "libs")]

# After KeyboardInterrupt, Python would wait for a test's threads. Each lab goes down when this process has ended.
if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
    signal.signal(signal.SIGINT, signal.SIG_DFL)

OURS = "totemd"
PEERS = "corosync"

# The full sizes of every test, as ./check --long wants them.
FULL = os.environ.get("QUORATE_FULL") == "1"
# Decorator for a case or a class that ./check leaves to ./check --long.
long_only = unittest.skipUnless(FULL, "only in ./check --long")
# (transport, secauth) of all rings that there are.
CELLS = [("udpu", False), ("udp", False), ("udpu", True), ("udp", True)]
# The assertions of unittest, for functions outside a test's class.
checks = unittest.TestCase()


def runs_alone(test):
    """Decorator for a case or a class that judges time: ./check --release runs nothing beside it."""
    test.runs_alone = True
    return test


def busy(test):
    """Decorator for a case or a class that computes more than it waits: ./check --release gives it a processor."""
    test.busy = True
    return test


def cell_name(transport, secauth):
    return transport + (" sealed" if secauth else "")


def client(name):
    """Path of one of the programs of tests/clients."""
    return os.path.join(BIN, name)


def library(name):
    """Path of one of the libraries to preload of tests/clients."""
    path = os.path.join(BUILD, "tests", "clients", "lib%s.so" % name)
    os.stat(path)  # the loader would go on without it, and the fault would never happen
    return path


def slow_syncs():
    """The environment in which each sync takes as many milliseconds as /run/sync_ms says."""
    return ["LD_PRELOAD=" + library("slow_disk"), "SLOW_DISK_SYNC=/run/sync_ms"]


def now():
    """Seconds of the clock whose milliseconds the programs print."""
    return time.monotonic()


def record(test, case, figures):
    """One row of the table that is printed at the end of a full run."""
    row = "%-14s %-28s %s" % (test, case, figures)
    print(row, flush=True)
    if "QUORATE_TABLE" in os.environ:
        with open(os.environ["QUORATE_TABLE"], "a") as table:
            table.write(row + "\n")


def wait_for(what, condition, seconds):
    """Polls `condition` until it gives something true; fails with `what` after `seconds`."""
    deadline = time.monotonic() + seconds
    while True:
        began = time.monotonic()
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise AssertionError("not within %s s: %s" % (seconds, what))
        # A condition that starts programs must leave the processors to what it waits for.
        # The long cases run side by side, so their polls must give way further.
        waited = began - (deadline - seconds)
        time.sleep(min(max(0.02, 4 * (time.monotonic() - began)), max(0.15, waited / 6), 2 if FULL else 0.5,
                       max(0.02, deadline - time.monotonic())))


def wait_text(where, read, wanted, seconds=15):
    """Until `read()` holds `wanted`, a text or a compiled pattern. Daemons log from a thread of its own,
    so a line may come later than what it tells of."""
    pattern = re.escape(wanted) if isinstance(wanted, str) else wanted
    wait_for("%r in %s" % (wanted, where), lambda: re.search(pattern, read()), seconds)


def unpack_peer():
    subprocess.run([os.path.join(SOURCE, "packaging", "unpack-peer"), PEER], check=True)


def released(commit=LAST_RELEASE, optimised=False):
    """The directory with the programs of a release, which are built at the first call. Only optimised ones are a
    baseline for measurements."""
    return subprocess.check_output([BUILD_RELEASED, *["--optimised"] * optimised, commit], text=True).strip()


def finish(children, seconds):
    """Waits for load programs; gives their outputs, fails as soon as one of them does."""
    said = {child: b"" for child in children}

    def listen(child):
        """Or it would wait at a full pipe: libcpg prints a line whenever it tries a part again."""
        while select.select([child.stdout], [], [], 0)[0] and (
                more := os.read(child.stdout.fileno(), 65536)):
            said[child] += more

    def over():
        codes = [child.poll() for child in children]
        for child in children:
            listen(child)
        return all(code is not None for code in codes) or any(codes)
    wait_for("end of the load programs", over, seconds)
    # Those that still run when one failed end with their machine.
    outputs = [child.communicate()[0] + said[child].decode()
               for child in children if child.returncode is not None]
    failed = [child.returncode for child in children if child.returncode]
    if failed:
        raise AssertionError("load programs: exit %s\n%s" % (failed, "\n".join(outputs)))
    return outputs


def orders(outputs):
    return {line for text in outputs for line in text.splitlines() if line.startswith("delivered")}


def seed():
    """QUORATE_SEED, or a new one; printed, so that a failure can be tried again."""
    value = int(os.environ.get("QUORATE_SEED", "0")) or random.SystemRandom().randrange(1, 10**9)
    print("QUORATE_SEED=%d" % value, flush=True)
    return value


def failed(test):
    """Whether `test`, which is being cleaned up, or a subtest of it has failed."""
    if not test._outcome:  # it only owns what the cases of a class share
        return False
    result = test._outcome.result
    return any(test in (each, getattr(each, "test_case", None))
               for each, _ in result.failures + result.errors)
