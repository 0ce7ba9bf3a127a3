"""Runs on a node for oracle_lab.py: makes calls, and reports all that a program can see there.

Each line of input is a JSON list with the name of a function and its arguments, and each line of output is a result.
What depends on a race is left out here: counters, pids, the order of lines, and the statistics in cmap."""

import contextlib
import errno
import glob
import json
import os
import re
import stat
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import cmap_keys  # noqa: E402
import oracle_calls as calls  # noqa: E402
import pve2_client as pve2  # noqa: E402
from oracle_calls import MOUNT, answer, attempt, brief, perform  # noqa: E402

NODES = "node1", "node2", "node3"
STATUS_KEYS = "nodeip", "tasklist", "kv/cpuflags-kvm", "kv/note"
VIRTUAL = {".members": (pve2.CLUSTER_INFO, b""), ".vmlist": (pve2.GUEST_LIST, b""), ".clusterlog": pve2.get_log(),
           ".rrd": (pve2.RRD_DUMP, b""), ".version": (pve2.VERSION, b"")}
HOST_FILES = ("/etc/corosync/*", "/var/lib/corosync/*", "/var/log/corosync/*", "/var/lib/pve-cluster/**",
              "/var/lib/rrdcached/db/*/**", "/run/pve-cluster/**", "/run/*.pid")
# map_test.py compares which of these keys exist.
UNSTEADY_KEYS = r"internal_configuration\.|resources\.|runtime\.services\.|.*\.join_count$"


def access(info):
    return {"mode": stat.filemode(info.st_mode), "owner": "%d:%d" % (info.st_uid, info.st_gid)}


def entries(path):
    info = os.lstat(path)
    fields = dict(access(info), nlink=info.st_nlink, ino=info.st_ino, atime=info.st_atime, mtime=info.st_mtime,
                  ctime=info.st_ctime)
    if not path.startswith(MOUNT + "/."):
        fields.update(size=info.st_size, blocks=info.st_blocks)
        if stat.S_ISDIR(info.st_mode):
            fields["names"] = sorted(os.listdir(path))
        else:
            fields["text"] = attempt(os.readlink if stat.S_ISLNK(info.st_mode) else calls.read, path)
    yield path, fields
    for name in fields.get("names", []):
        yield from entries(path + "/" + name)


def mount():
    os.lstat(MOUNT + "/.version")
    seen = dict(entries(MOUNT))
    seen[MOUNT + "/.debug"]["text"] = brief(calls.read(".debug"))
    with open("/proc/mounts") as mounts:
        rows = [line.split() for line in mounts if line.split()[1] == MOUNT]
    seen["/proc/mounts"] = {"source": rows[0][0], "type": rows[0][2], "count": len(rows)}
    return seen


def lines(data):
    """Scripts search these files line by line, so the layout of a line counts."""
    text = re.sub(r'("(?:version|uid|time|pid)": )\d+(?!\d|, "nodes")', r"\1N", data.decode(errors="replace"))
    text = re.sub(r":\d{10}:", ":TIME:", text).replace("}}", "}")
    return sorted({line.strip(" ,") for line in text.splitlines() if re.search(r"\w", line)})


def service():
    """`cached` has the counter by which Proxmox's programs cache an answer, and the answer. They read in this order."""
    with contextlib.closing(pve2.Connection()) as api:
        counters = json.loads(answer(api, VIRTUAL[".version"]))
        seen = {".version": {"keys": " ".join(sorted(counters))}}

        def cached(subject, counter, value):
            seen.setdefault(subject, {})["cached"] = [[counters["starttime"], counter], value]
        for name, request in VIRTUAL.items():
            data = answer(api, request)
            seen.setdefault(name, {})["as_in_mount"] = data.rstrip(b"\0") == calls.read(name)
            for line in lines(data) if name != ".version" else []:
                key, rest = (line, "shown") if name == ".clusterlog" else line.split(":", 1)
                seen[name + " " + key] = {"line": rest}
        cached(".members", counters["clinfo"], lines(answer(api, VIRTUAL[".members"])))
        guests = json.loads(answer(api, VIRTUAL[".vmlist"])).get("ids", {})
        cached(".vmlist", counters["vmlist"], guests)
        files = {path: counter for path, counter in counters.items() if re.search("[-./]", path)}
        for number, guest in guests.items():
            folder = guest["type"].replace("qemu", "qemu-server")
            files["nodes/%s/%s/%s.conf" % (guest["node"], folder, number)] = guest["version"]
        for path, counter in files.items():
            cached("config " + path, counter, text := attempt(answer, api, pve2.get_config(path)))
            seen["config " + path].update({} if text == "ENOENT" else {"text": text})
        for node in NODES:
            for key in STATUS_KEYS:
                subject, text = "status %s %s" % (node, key), attempt(answer, api, pve2.get_status(key, node))
                cached(subject, counters["kvstore"].get(node, {}).get(key), text)
                seen[subject].update({} if text == "ENOENT" else {"text": text})
        for number, values in json.loads(answer(api, pve2.guest_properties(0, "lock", "name", "tags"))).items():
            seen["guest " + number] = values
        return seen


def run(command):
    return subprocess.run(command.split(), capture_output=True, text=True, stdin=subprocess.DEVNULL)


def tools():
    done = {command: run(command) for command in
            ("corosync-quorumtool -s", "corosync-cfgtool -s", "corosync-cpgtool")}
    seen = {command: {"exit": result.returncode} for command, result in done.items()}
    seen["corosync-quorumtool -s"].update(re.findall(
        r"^(Nodes|Expected|Highest|Total|Quorum|Flags)(?: votes| expected)?: +(.*?) *$",
        done["corosync-quorumtool -s"].stdout, re.M))
    return seen


def cmap():
    done = run("corosync-cmapctl")
    if done.returncode:
        raise ConnectionRefusedError(errno.ECONNREFUSED, done.stderr)
    seen = {}
    for key, (_, value) in cmap_keys.parse(done.stdout).items():
        if not re.match(UNSTEADY_KEYS, key):
            section, _, name = key.rpartition(".")
            seen.setdefault("cmap " + section, {})[name] = value
    return seen


def host():
    seen = {}
    for path in (path.rstrip("/") for pattern in HOST_FILES for path in glob.glob(pattern, recursive=True)):
        with contextlib.suppress(FileNotFoundError):
            seen[re.sub("fdata-.*", "fdata-TIME", path)] = access(os.lstat(path))
    path = "/etc/corosync/corosync.conf"
    seen.setdefault(path, {})["text"] = attempt(calls.read, path)
    return seen


def observe():
    """By source: {subject: {field: value}}, or the name of an errno if the source does not answer."""
    seen = {}
    for source in mount, service, tools, cmap, host:
        try:
            seen[source.__name__] = source()
        except OSError as error:
            seen[source.__name__] = errno.errorcode[error.errno]
    return seen


def progress(beat):
    """Publishes `beat`. A node that has received it has also received all that this one has published before."""
    try:
        state = {"quorate": bool(os.lstat(MOUNT + "/local").st_mode & stat.S_IWUSR)}
        attempt(calls.publish, "beat", beat)
        state["heard"] = [int(node[-1]) for node in NODES if attempt(calls.ask, "get_status", "beat", node) == beat]
        if os.path.exists(MOUNT + "/.status"):
            state["status"] = json.loads(calls.read(".status"))
        return state
    except OSError as error:
        return {"error": str(error)}


if __name__ == "__main__":
    os.umask(0o022)
    os.dup2(os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_APPEND), 2)
    for order in sys.stdin:
        function, *arguments = json.loads(order)
        print(json.dumps({"perform": perform, "observe": observe, "progress": progress}[function](*arguments)),
              flush=True)
