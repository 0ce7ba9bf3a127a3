#!/usr/bin/env python3
"""proxmox_load.py ROLE...: uses /etc/pve in the rhythm of Proxmox's programs, a process for each role.

Prints "TIME ROLE RESULT" for each step; TIME is monotonic, and RESULT is "ok" or the error. The role `counter` prints
the name of each file that it has written, in place of "ok"."""

import contextlib
import errno
import itertools
import multiprocessing
import os
import socket
import sys
import time

import pve2_client as pve2

HOST = socket.gethostname()
HOME, LOCKS = "/etc/pve/nodes/" + HOST, "/etc/pve/priv/lock"


def step(role, work):
    try:
        result, done = work() or "ok", True
    except OSError as error:
        result, done = errno.errorcode.get(error.errno, "failed"), False
    os.write(1, ("%.2f %s %s\n" % (time.monotonic(), role, result)).encode())
    return done


def quorate():
    with contextlib.suppress(OSError):
        return os.lstat("/etc/pve/local").st_mode & 0o200


def rest(until):
    time.sleep(max(0, until - time.monotonic()))


def put(path, text):
    """As Proxmox's file_set_contents. FUSE names the calling thread, which has the pid only if it is the first."""
    temporary, flags = "%s.tmp.%d" % (path, os.getpid()), os.O_WRONLY | os.O_CREAT | os.O_EXCL
    try:
        try:
            file = os.open(temporary, flags, 0o644)
        except FileExistsError:
            os.unlink(temporary)
            file = os.open(temporary, flags, 0o644)
        try:
            os.write(file, text.encode())
        finally:
            os.close(file)
        os.rename(temporary, path)
    except OSError:
        with contextlib.suppress(OSError):
            os.unlink(temporary)
        raise


def locked(name, work):
    """A lock has ten seconds to be taken."""
    path, end = LOCKS + "/" + name, time.monotonic() + 10
    while time.monotonic() < end:
        try:
            os.mkdir(path)
        except FileExistsError:
            with contextlib.suppress(OSError):
                os.utime(path, (0, 0))
            time.sleep(1)
            continue
        try:
            if time.monotonic() < end:
                return work()
        finally:
            os.rmdir(path)
    raise OSError(errno.ETIME, "lock timeout")


def service(role, lock, one_round):
    """HA feeds its watchdog after each renewal. Only a service that has lost its lock asks for quorum first."""
    def renew():
        return os.utime(lock, (0, time.time())) if os.path.isdir(lock) else os.mkdir(lock)
    held = False
    while True:
        end = time.monotonic() + 5
        trying = held or quorate()
        while trying and not (held := step(role, renew)) and time.monotonic() < end:
            time.sleep(1)
        then = time.monotonic() + (10 if held else 5)
        if held:
            step("round", one_round)
        rest(then)


def agent():
    service("agent", "%s/ha_agent_%s_lock" % (LOCKS, HOST), lambda: put(HOME + "/lrm_status", "x" * 600))


def manager():
    def one_round():
        locked("domain-ha", lambda: put("/etc/pve/ha/crm_commands", ""))
        put("/etc/pve/ha/manager_status", "x" * 3000)
    service("manager", LOCKS + "/ha_manager_lock", one_round)


def scheduler():
    """All nodes ask for one lock at the same moment, three times as often as on Proxmox VE."""
    while True:
        rest(20 * (1 + time.monotonic() // 20))
        step("scheduler", lambda: locked("file-jobs_cfg", lambda: None))


def guests():
    def create(path):
        put(path, "lock: create")
        locked("storage-shared", lambda: time.sleep(0.1))
        put(path, "x" * 700)
        locked("file-user_cfg", lambda: put("/etc/pve/user.cfg", "x" * 6000))
    for number in range(40):
        step("guests", lambda: create("%s/qemu-server/%s%02d.conf" % (HOME, HOST[-1], number)))


def statistics():
    """As pvestatd and the API's workers, five times as often, and with a new connection each time."""
    def one_round():
        with contextlib.closing(pve2.Connection()) as api:
            for request in (pve2.set_status("kv/tasklist", os.urandom(2000)),
                            pve2.set_status("rrd/pve2-node/" + HOST, pve2.text("1:%d" % time.time() + ":1" * 12)),
                            pve2.log_message(6, "root@pam", "pvedaemon", "task %f" % time.time()), pve2.get_log(),
                            (pve2.VERSION, b""), (pve2.CLUSTER_INFO, b""), (pve2.GUEST_LIST, b""),
                            (pve2.RRD_DUMP, b"")):
                if error := api.ask(request)[0]:
                    raise OSError(error, "refused")
    while True:
        step("statistics", one_round)
        time.sleep(2)


def counter():
    for number in itertools.count(time.monotonic_ns() // 10**6):
        step("counter", lambda: put("%s/count/%d" % (HOME, number), "%d\n" % number) or str(number))
        time.sleep(0.2)


def restless():
    """Only the agent's status, but each second, and while it can. It first rewrites one more file, as a boot does."""
    def boot():
        for path in HOME, "/etc/pve/priv":
            os.makedirs(path, exist_ok=True)
        with open("/etc/pve/priv/authorized_keys", "w") as file:
            print(time.ctime(), file=file)
    while not step("boot", boot):
        time.sleep(1)
    while True:
        time.sleep(1)
        step("restless", lambda: put(HOME + "/lrm_status", time.ctime() + "\n"))


def make_directories():
    for path in LOCKS, "/etc/pve/ha", HOME + "/qemu-server", HOME + "/count":
        os.makedirs(path, exist_ok=True)


if __name__ == "__main__":
    if sys.argv[1:] == ["restless"]:  # it makes none of the other roles' directories
        restless()
    while not (quorate() and step("start", make_directories)):
        time.sleep(0.2)
    for name in sys.argv[1:]:
        multiprocessing.Process(target=globals()[name]).start()
