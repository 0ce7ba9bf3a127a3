#!/usr/bin/env python3
"""stall_steps.py STEP ARGUMENT...: what programs do on a node while disks stall. Each step is a function below."""

import itertools
import os
import pty
import subprocess
import sys
import threading
import time

from proxmox_load import HOME, locked, put

GO = "/run/go"


def await_go():
    print("ready", flush=True)
    while not os.path.exists(GO):
        time.sleep(0.02)


def migrate(guest):
    """Proxmox's live migration of a replicated guest with local disks. Prints for how long the guest is paused."""
    path = "%s/qemu-server/%s.conf" % (HOME, guest)
    put(path, "lock: migrate\nmemory: 512\n")
    await_go()
    began = time.monotonic()
    put(path, "lock: migrate\nmemory: 512\nscsi0: copied\n")
    os.rename(path, "/etc/pve/nodes/node2/qemu-server/%s.conf" % guest)
    if guest.endswith("0"):
        locked("file-replication_cfg", lambda: put("/etc/pve/replication.cfg", guest))
    print("%.3f" % (time.monotonic() - began))


def edit_users(count):
    for number in range(int(count)):
        locked("file-user_cfg", lambda: put("/etc/pve/user.cfg", str(number)))
        os.listdir("/etc/pve")


def edit(editor, path):
    """Opens the file before the stall, and saves it with a new first line during it."""
    command, keys = {"nano": (["nano", path], "new\r\x13\x18"),
                     "vim": (["vim.tiny", "-N", path], "Onew\x1b:wq\r")}[editor]
    terminal, other_end = pty.openpty()
    child = subprocess.Popen(command, stdin=other_end, stdout=other_end, stderr=other_end, start_new_session=True,
                             env=dict(os.environ, TERM="vt100", HOME="/run"))
    screen = b""
    while b"old line" not in screen:
        screen += os.read(terminal, 65536)
    threading.Thread(target=lambda: all(iter(lambda: os.read(terminal, 65536), b"")), daemon=True).start()
    await_go()
    os.write(terminal, keys.encode())
    sys.exit(child.wait())


def watch(folder, *sizes):
    """Prints the longest time for which a file that exists now was missing or had none of these sizes."""
    names = [name for name in os.listdir(folder) if not name.startswith(".")]
    whole_at, longest = dict.fromkeys(names, time.monotonic()), 0
    print("ready", flush=True)
    while not os.path.exists("/run/watch.stop"):
        for name in names:
            path, now = folder + "/" + name, time.monotonic()
            if os.path.exists(path) and str(os.path.getsize(path)) in sizes:
                whole_at[name] = now
            longest = max(longest, now - whole_at[name])
        time.sleep(0.02)
    print("%.3f" % longest)


def overwrite(folder, count):
    """Starts a cp onto the next guest's file every 25 ms, with at most one for each file."""
    running = {}
    for number in itertools.count():
        name = number % int(count)
        if name in running:
            running[name].wait()
        running[name] = subprocess.Popen(["cp", "/run/new", "%s/%d.conf" % (folder, 200 + name)])
        if number == int(count):
            print("ready", flush=True)
        time.sleep(0.025)


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
