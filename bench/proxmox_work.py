"""The table `work` of bench/files: Proxmox's work on cfsd and on a model of pmxcfs, by bench/proxmox_writer.py."""

import argparse
import collections
import json
import statistics
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness
import proxmox_load
import proxmox_writer
from lab import Cluster

WORK = tuple(proxmox_writer.WORK)
# What proxmox_writer.py has printed in one round, by "files" or "pmxcfs", and then by work.
Round = dict[str, dict[str, Any]]


def has_files(cluster: Cluster) -> bool:
    return bool(cluster.daemons[1] == harness.OURS)


def one_round(cluster: Cluster, options: argparse.Namespace) -> Round:
    return {kind: json.loads(cluster[options.on].run("python3", proxmox_writer.__file__, kind, str(options.seconds),
                                                     *options.work, timeout=600 + len(WORK) * options.seconds))
            for kind in (("files", "pmxcfs") if has_files(cluster) else ("pmxcfs",))}


def start_load(cluster: Cluster) -> None:
    for node in cluster:
        cluster.lab("start", str(node), "load", "python3", proxmox_load.__file__, "agent", "scheduler",
                    *["manager"] * (node == 1))


def show_load(system: str, cluster: Cluster) -> None:
    steps = collections.Counter(line.partition(" ")[2] for line in cluster.log_of("load").splitlines())
    print("HA and scheduler on %s: %s. A lock that timed out is ETIME.\n" % (
        system, ", ".join("%s %d" % each for each in sorted(steps.items()))))


def row(runs: list[Any], ours: list[Any], round_trip: int) -> list[str]:
    """`runs` and `ours` have the same work in each round, of one system and of this build."""
    medians = [statistics.median(run["times"]) for run in runs]
    ratios = [statistics.median(run["times"]) / median for run, median in zip(ours, medians)]
    times = [time for run in runs for time in run["times"]]
    return [*("%.2f (%.2f-%.2f)" % (statistics.median(each), min(each), max(each)) for each in (medians, ratios)),
            "%.2f" % (statistics.fmean(times) / round_trip) if round_trip else "-",
            *("%.2f" % (sum(run[name] for run in runs) / len(times)) for name in ("rotations", "operations"))]


def show(rounds: list[dict[str, Round]], nodes: int, options: argparse.Namespace) -> None:
    print("| nodes | work | system | p50 ms | this build's p50 / its | mean / round trip | rotations | operations |")
    print("| --- | --- | --- | --- | --- | --- | --- | --- |")
    for work in options.work:
        for kind, name in ("files", "cfsd of %s"), ("pmxcfs", "pmxcfs on %s"):
            for system in (system for system, kinds in rounds[0].items() if kind in kinds):
                ours = kind if "files" in rounds[0][system] else "files"
                cells = row([each[system][kind][work] for each in rounds],
                            [each["this"][ours][work] for each in rounds], 0 if options.queue else options.round_trip)
                print("| %d | %s | %s | %s |" % (nodes, work, name % system, " | ".join(cells)))
    print(flush=True)


def compare(clusters: dict[str, Cluster], options: argparse.Namespace) -> None:
    """Clusters with a distant node mostly wait, so they work at the same time. On a LAN they take turns."""
    loaded = {system: cluster for system, cluster in clusters.items() if options.queue and has_files(cluster)}
    for cluster in loaded.values():
        start_load(cluster)
    with ThreadPoolExecutor(len(clusters) if options.round_trip else 1) as pool:
        rounds = [dict(zip(clusters, pool.map(lambda cluster: one_round(cluster, options), clusters.values())))
                  for _ in range(options.rounds)]
    show(rounds, len(clusters["this"].nodes()), options)
    for system, cluster in loaded.items():
        show_load(system, cluster)
