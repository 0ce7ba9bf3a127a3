"""The programs that twin_gaps.py runs on each node beside the daemons.

    twin_ha.py serve
        Stands in for pmxcfs: a write is a cpg message, and succeeds if it returns to a quorate sender.
        Like pmxcfs, it syncs no write. Unlike pmxcfs, it has no checkpoints either.
    twin_ha.py prepare cfsd|pmxcfs
        Ends when the node can write.
    twin_ha.py run cfsd|pmxcfs MESSAGES WRITES AGENT [MANAGER]
        Runs the services of Proxmox's HA from these monotonic times on, beside so many messages and writes a second.
        Each line of its output is the time and one event: SERVICE-renewed | SERVICE-lost | failed REASON
"""

import contextlib
import itertools
import os
import random
import select
import socket
import stat
import sys
import threading
import time
from ctypes import CFUNCTYPE, byref, c_size_t, c_uint32, c_uint64, c_void_p, string_at

from twin_client import AGREED, TRACK_CURRENT_AND_CHANGES, Session, accepted, call, cpg, pointers, quorum, report

HOST = socket.gethostname()
ADDRESS = "\0twin-pmxcfs"
ASK_QUORUM, YES, NO = b"?", b"y", b"n"
ROUND, RETRY = 10, 5
HOME, LOCKS, HA = "/etc/pve/nodes/%s/" % HOST, "/etc/pve/priv/lock/", "/etc/pve/ha/"
OUTPUT = threading.Lock()


def send(group, message):
    return accepted(cpg.cpg_mcast_joined(group, AGREED, pointers(message, len(message)), 1))


def reconnecting(work):
    while True:
        with contextlib.suppress(ConnectionError), contextlib.closing(Session()) as session:
            work(session)
        time.sleep(1)


def serve(session):
    quorate, unsent, waiting, numbers = False, [], {}, itertools.count(time.monotonic_ns())

    def answer(caller):
        with caller, contextlib.suppress(BrokenPipeError):
            caller.send(YES if quorate else NO)

    @CFUNCTYPE(None, c_uint64, c_uint32, c_uint64, c_uint32, c_void_p)
    def on_quorum(handle, state, ring, count, members):
        nonlocal quorate
        quorate = state

    @CFUNCTYPE(None, c_uint64, c_void_p, c_uint32, c_uint32, c_void_p, c_size_t)
    def on_message(handle, group, node, pid, data, size):
        if caller := waiting.pop(string_at(data, size), None):
            answer(caller)

    tracker = session.open(quorum, "quorum", pointers(on_quorum), byref(c_uint32()))
    call(quorum.quorum_trackstart, tracker, TRACK_CURRENT_AND_CHANGES)
    group = session.join("pve_dcdb_v1", pointers(on_message, None))
    with socket.create_server(ADDRESS, family=socket.AF_UNIX) as listener, contextlib.ExitStack() as callers:
        while True:
            readable = select.select([listener, *session.handles], [], [], 0.1 if unsent else None)[0]
            session.dispatch(0.001)
            if listener in readable:
                caller = callers.enter_context(listener.accept()[0])
                request = caller.recv(4096)
                if quorate and request != ASK_QUORUM:
                    unsent.append(b"%s %d %s" % (HOST.encode(), next(numbers), request))
                    waiting[unsent[-1]] = caller
                else:
                    answer(caller)
            while unsent and send(group, unsent[0]):
                del unsent[0]


class Pmxcfs:
    """Sends one message for each call by which Cfsd changes something."""

    def ask(self, *requests):
        for request in requests:
            with socket.socket(socket.AF_UNIX) as server:
                server.connect(ADDRESS)
                server.send(request)
                if server.recv(1) != YES:
                    raise PermissionError("no quorum")

    def prepare(self):
        self.ask(b"mkdir")

    def check_quorum(self):
        self.ask(ASK_QUORUM)

    def lock(self, name):
        self.ask(b"mkdir or utime")

    def unlock(self, name):
        self.ask(b"rmdir")

    def replace(self, path, size):
        self.ask(*filter(None, (b"create", bytes(size), b"rename")))

    def write_load(self):
        self.ask(bytes(1024))


class Cfsd:
    def write(self, path, size):
        with open(os.open(path, os.O_WRONLY | os.O_CREAT), "wb") as file:
            file.write(random.randbytes(size))

    def prepare(self):
        self.check_quorum()
        for directory in (HOME, LOCKS, HA):
            os.makedirs(directory, exist_ok=True)

    def check_quorum(self):
        if not os.lstat("/etc/pve/local").st_mode & stat.S_IWUSR:
            raise PermissionError("no quorum")

    def lock(self, name):
        if os.path.isdir(LOCKS + name):
            os.utime(LOCKS + name, (0, time.time()))
        else:
            os.mkdir(LOCKS + name)

    def unlock(self, name):
        os.rmdir(LOCKS + name)

    def replace(self, path, size):
        self.write(path + ".tmp.1", size)
        os.rename(path + ".tmp.1", path)

    def write_load(self):
        self.write(HOME + "load", 1024)


def log(*words):
    with OUTPUT:
        report(*words)


def succeeds(work, *arguments):
    try:
        work(*arguments)
    except OSError as error:
        log("failed", error)
        return False
    return True


def quorate(files):
    with contextlib.suppress(OSError):
        files.check_quorum()
        return True
    return False


def agent(files):
    files.replace(HOME + "lrm_status", 600)


def manager(files):
    files.lock("domain-ha")
    files.replace(HA + "crm_commands", 0)
    files.unlock("domain-ha")
    files.replace(HA + "manager_status", 3000)


def service(files, work, lock, due):
    """As sim/workload/ha_service.h describes it."""
    held = True
    while True:
        time.sleep(max(0, due - time.monotonic()))
        if held or quorate(files):
            give_up = time.monotonic() + RETRY
            while not (held := succeeds(files.lock, lock)) and time.monotonic() < give_up:
                time.sleep(1)
            log(work.__name__ + ("-renewed" if held else "-lost"))
        due = time.monotonic() + (ROUND if held else RETRY)
        if held and quorate(files):
            succeeds(work, files)


def run(files, messages, writes, agent_start, manager_start=None):
    def send_messages(session):
        group = session.join("load", pointers(None, None))
        while True:
            session.dispatch(random.expovariate(messages))
            send(group, bytes(200))

    def write_files():
        while True:
            time.sleep(random.expovariate(writes))
            with contextlib.suppress(OSError):
                files.write_load()

    if messages:
        threading.Thread(target=reconnecting, args=[send_messages], daemon=True).start()
    if writes:
        threading.Thread(target=write_files, daemon=True).start()
    if manager_start:
        threading.Thread(target=service, args=[files, manager, "ha_manager_lock", manager_start], daemon=True).start()
    service(files, agent, "ha_agent_%s_lock" % HOST, agent_start)


def main(command, daemon=None, *numbers):
    files = Cfsd() if daemon == "cfsd" else Pmxcfs()
    if command == "serve":
        reconnecting(serve)
    if command == "run":
        run(files, *map(float, numbers))
    while True:
        with contextlib.suppress(OSError):
            return files.prepare()
        time.sleep(0.2)


if __name__ == "__main__":
    main(*sys.argv[1:])
