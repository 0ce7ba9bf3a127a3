"""The calls that a scene of oracle_scenes.py can make on a node. Each is a function here, or a shell command after `$`.

Arguments are words, and paths are relative to /etc/pve."""

import contextlib
import ctypes
import errno
import fcntl
import hashlib
import mmap
import os
import pwd
import re
import shlex
import subprocess
import time

import proxmox_load
import pve2_client as pve2
from proxmox_load import HOST

MOUNT = "/etc/pve"


def brief(data):
    """Short data as text, and long data as its length and digest."""
    return repr(data)[2:-1] if len(data) <= 60 else "%d:%s" % (len(data), hashlib.sha256(data).hexdigest()[:8])


def expand(word):
    """`x*3` stands for xxx, and escapes are Python's."""
    word = re.sub(r"(\w)\*(\d+)", lambda match: match[1] * int(match[2]), word)
    return word.encode().decode("unicode_escape").encode("latin-1")


def at(path):
    return os.path.join(MOUNT, os.fsdecode(expand(path)))


def attempt(function, *arguments):
    """The result as text: what the function returns, "ok", or the name of the errno."""
    try:
        result = function(*arguments)
    except OSError as error:
        return errno.errorcode.get(error.errno, "errno %s" % error.errno)
    return "ok" if result is None else brief(result) if isinstance(result, bytes) else str(result)


def perform(call):
    if call.startswith("$ "):
        return "exit %d" % subprocess.run(["sh", "-ec", call[2:]], stdin=subprocess.DEVNULL, stdout=2).returncode
    name, *words = shlex.split(call)
    return attempt(globals()[name], *words)


def user(name, *call):
    """Makes the call as another user."""
    account, (reader, writer) = pwd.getpwnam(name), os.pipe()
    expand("loads the codec while Python's files can be read")
    if (child := os.fork()) == 0:
        try:
            os.setgroups([])
            os.setgid(account.pw_gid)
            os.setuid(account.pw_uid)
            os.write(writer, perform(shlex.join(call)).encode())
        finally:
            os._exit(0)
    os.close(writer)
    os.waitpid(child, 0)
    with open(reader) as result:
        return result.read()


# ---- files

@contextlib.contextmanager
def opened(path, flags):
    file = os.open(at(path), sum(getattr(os, "O_" + flag.upper()) for flag in flags.split(",")), 0o600)
    try:
        yield file
    finally:
        os.close(file)


def write(path, text, flags="creat,trunc", offset="0"):
    with opened(path, "wronly," + flags) as file:
        return os.pwrite(file, expand(text), int(offset))


def read(path):
    with open(at(path), "rb") as file:
        return file.read()


def put(path, text):
    proxmox_load.put(at(path), expand(text).decode())


def mkdir(*paths):
    for path in paths:
        os.mkdir(at(path))


def rmdir(path):
    os.rmdir(at(path))


def unlink(path):
    os.unlink(at(path))


def listdir(path):
    return " ".join(sorted(os.listdir(at(path))))


def rename(old, new, flag=""):
    flags = ["", "noreplace", "exchange"].index(flag)
    if ctypes.CDLL(None, use_errno=True).renameat2(0, os.fsencode(at(old)), 0, os.fsencode(at(new)), flags):
        raise OSError(ctypes.get_errno(), "rename")


def rename_leaf(old, new):
    """Leaves out a directory with content. Only cfsd renames one, so the trees would differ from then on."""
    return "left out" if os.path.isdir(at(old)) and os.listdir(at(old)) else rename(old, new)


def truncate(path, size):
    """Leaves out an empty file, since pmxcfs crashes when it reads one that was extended."""
    if os.path.isfile(at(path)) and not read(path):
        return "left out"
    return os.truncate(at(path), int(size))


def utime(path, seconds=None):
    os.utime(at(path), (0, int(seconds or time.time())))


def chmod(path, mode):
    os.chmod(at(path), int(mode, 8))


def chown(path, owner, group):
    os.chown(at(path), int(owner), int(group))


def make(kind, path):
    {"symlink": lambda new: os.symlink("user.cfg", new), "link": lambda new: os.link(at("user.cfg"), new),
     "fifo": os.mkfifo, "file": os.mknod}[kind](at(path))


def descriptor(action, path, flags="rdwr"):
    with opened(path, flags) as file:
        return {"close": lambda: None,
                "fsync": lambda: os.fsync(file),
                "flock": lambda: fcntl.flock(file, fcntl.LOCK_EX),
                "lockf": lambda: fcntl.lockf(file, fcntl.LOCK_EX),
                "seek-end": lambda: os.lseek(file, 0, os.SEEK_END),
                "allocate": lambda: os.posix_fallocate(file, 0, 20),
                "map": lambda: mmap.mmap(file, 0, mmap.MAP_PRIVATE).read(),
                "setxattr": lambda: os.setxattr(file, "user.note", b"x"),
                "listxattr": lambda: os.listxattr(file)}[action]()


def read_after(path, *call):
    """Reads through a descriptor that was opened before the call."""
    with opened(path, "rdonly") as file:
        return "%s, %s" % (perform(shlex.join(call)), attempt(os.read, file, 100))


def statvfs(field):
    return getattr(os.statvfs(MOUNT), "f_" + field)


# ---- pve2

def answer(connection, request):
    error, data = connection.ask(request)
    if error:
        raise OSError(error, "refused")
    return data


def send(request):
    with contextlib.closing(pve2.Connection()) as connection:
        return answer(connection, request) or None


def ask(name, *words):
    """A request of pve2_client.py."""
    return send(getattr(pve2, name)(*(int(word) if word.isdigit() else word for word in words)))


def request(number, payload=""):
    return send((int(number), expand(payload)))


def parts(*steps):
    """Requests on one connection: `+N` asks for part N, `PATH` for a file in parts, and `=PATH` for a whole one."""
    def perform_step(step):
        if step.startswith("="):
            return attempt(answer, connection, pve2.get_config(step[1:]))
        error, data = connection.ask(
            pve2.next_part(int(step)) if step.startswith("+") else pve2.in_parts(pve2.get_config(step)))
        flags, index, data = pve2.split_part(data)
        return "%s %d %d %s" % (errno.errorcode.get(error, "ok"), flags, index, brief(data))
    with contextlib.closing(pve2.Connection()) as connection:
        return ", ".join(map(perform_step, steps))


def fetch(number, payload=""):
    """As request(), but as a client that accepts parts."""
    with contextlib.closing(pve2.Connection()) as connection:
        error, data = pve2.fetch(connection.ask, (int(number), expand(payload)))
    return errno.errorcode[error] if error else data


def publish(key, value=""):
    return send(pve2.set_status(key, expand(value)))


# ---- Proxmox's services, in the manner of proxmox_load.py, but one round at a time

def services_start():
    mkdir("nodes/" + HOST, "nodes/%s/qemu-server" % HOST, "priv/lock/ha_agent_%s_lock" % HOST)
    put("local/lrm_status", "started")
    publish("kv/cpuflags-kvm", "flags of " + HOST)


def agent_round(text):
    utime("priv/lock/ha_agent_%s_lock" % HOST)
    put("local/lrm_status", text)


def status_round(text):
    publish("tasklist", text)
    publish("rrd/pve-node-9.0/" + HOST, "%s:0:%d%s\\0" % (text, time.time(), ":1" * 19))
    ask("log_message", "6", "root@pam", "pvedaemon", text)
