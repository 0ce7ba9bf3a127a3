"""bench/files --pmxcfs: the same calls on cfsd and on the real pmxcfs."""

import argparse
import json
import os
import shutil
import statistics
import subprocess
from collections.abc import Callable

import harness
import proxmox_writer
from lab import Cluster

Times = dict[str, float]  # in ms, by work
# Long enough for many checkpoints of the databases, and to get past the first hundred changes of each file, which
# cfsd's history stores one by one.
WARM_UP_SECONDS = 3
WRITERS_SECONDS = 10


def program(name: str) -> str:
    if not (path := shutil.which(name)):
        raise argparse.ArgumentTypeError("%s is not a program; on Proxmox VE, give /usr/bin/pmxcfs" % name)
    return os.path.abspath(path)


def objection(options: argparse.Namespace) -> str:
    """Why the options would give no fair comparison; empty if they do."""
    if not options.pmxcfs:
        if not options.work:
            return "--work none needs --pmxcfs; otherwise choose with --tables"
        return "--work stat needs --pmxcfs, since the model has no files" if "stat" in options.work else ""
    for name in "tables", "beside", "sync", "no_disk":
        if getattr(options, name):
            return "--pmxcfs has its own table, peer and disks, so leave out --" + name.replace("_", "-")
    if not os.path.isdir(options.disk) or subprocess.check_output(
            ["stat", "-fc", "%T", options.disk], text=True).strip() in ("tmpfs", "ramfs"):
        return "--disk: with --pmxcfs, give a directory on a real disk, which %s is not" % options.disk
    return ""


def start(cluster: Cluster, path: str) -> None:
    nodes = cluster.nodes()
    for node in nodes:
        # pmxcfs needs the address of its host name.
        node.write("/etc/hosts", "".join("%s node%d\n" % (each.address(), each) for each in nodes))
        node.spawn("pmxcfs", path, "-f")
    for node in nodes:
        harness.wait_for("pmxcfs of node %d has met all others" % node, lambda: node.run(
            "sh", "-c", "cd /etc/pve && test -e .members && echo >ready && cat .members",
            check=False).count('"online": 1') == len(nodes), 60)


def measure(cluster: Cluster, replace: Callable[[int, float], dict[str, float]], options: argparse.Namespace) -> Times:
    os.sync()  # what the previous cluster has left
    replace(max(options.writers), WARM_UP_SECONDS)  # also makes the directories, and fills the log of the database
    runs = json.loads(cluster[options.on].run("python3", proxmox_writer.__file__, "mount", str(options.seconds),
                                              *options.work, timeout=600 + len(options.work) * options.seconds))
    times = {work: statistics.median(run["times"]) for work, run in runs.items()}
    for writers in options.writers:
        times["replace, %d at once" % writers] = 1000 / replace(writers, WRITERS_SECONDS)["rate"]
    return times


def cells(rounds: list[list[Times]], work: str, digits: int) -> str:
    """The time of cfsd, that of pmxcfs, and their ratio. Each round has the times of the two in that order."""
    columns = zip(*((ours[work], peer[work], peer[work] / ours[work]) for ours, peer in rounds))
    return " | ".join("%.*f (%.*f-%.*f)" % (digits, statistics.median(each), digits, min(each), digits, max(each))
                      for each in columns)


def show(rounds: list[list[Times]], nodes: int) -> None:
    print("| nodes | work | cfsd, ms | pmxcfs, ms | speed of cfsd / pmxcfs |\n| --- | --- | --- | --- | --- |")
    for work in rounds[0][0]:
        print("| %d | %s | %s |" % (nodes, work, cells(rounds, work, 3)))
    print(flush=True)
