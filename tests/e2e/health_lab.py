"""A cluster for tests of the list of problems: reads each view of it, and runs its remedies as they are printed."""

import dataclasses
import json
import os
import re
from collections.abc import Callable
from typing import Any

import changes
import harness
from harness import checks, wait_for
from lab import Cluster, ClusterTest
from machines import CONF, TOOLS
from node import Node

Json = dict[str, Any]

# The lab has no systemd. A daemon's environment is in /run/NAME.env, as in an EnvironmentFile.
SYSTEMCTL = r"""#!/bin/bash
verb=$1 unit=${*: -1}
[[ $verb == reset-failed ]] && exit
[[ $unit == corosync ]] && unit=totemd
pid_file=/run/${unit/totemd/corosync}.pid
[[ $unit == corosync-q* ]] && pid_file=/run/$unit/$unit.pid
alive() { pid=$(cat $pid_file 2>/dev/null) && grep -qs 'State:.[^Z]' /proc/$pid/status; }
if [[ $verb != start ]] && alive; then
    kill $pid; kill -CONT $pid
    while grep -qs 'State:.[^Z]' /proc/$pid/status; do sleep 0.05; done
fi
if [[ $verb == *start ]] && ! alive; then
    mkdir -p ${pid_file%/*}
    [[ $unit == corosync-q* ]] && exec $unit </dev/null >/dev/null 2>&1
    setsid --fork env $(cat /run/$unit.env 2>/dev/null) $unit -f </dev/null >>/var/log/corosync/$unit.log 2>&1
fi
exit 0
"""
PRINTED = re.compile(r"(?:run|Run) on (?P<host>\S+|this node|node \d): (?P<command>.*)$", re.M)
METRIC = re.compile(r'^quorate_(?P<list>problem|warning)\{cause="(?P<cause>\w+)",node_id="(?P<node>\d+)"', re.M)
LEVELS = ("OK", "WARNING", "CRITICAL")
# A busy test machine really has these.
OF_THE_MACHINE = {"pause", "slow_disk", "writes_slow", "lagging", "disk_space", "slow_round_trip", "slow_rotation"}


def kind_of(finding: Json) -> str:
    return "/".join(filter(None, (finding["cause"], finding["variant"])))


def is_kind(finding: Json, kind: str) -> bool:
    return kind in (finding["cause"], kind_of(finding))


def steps_of(finding: Json) -> list[Json]:
    """Those of the remedy, and then those of the second choice."""
    return [step for choice in ("remedy", "otherwise") if finding[choice] for step in finding[choice]["steps"]]


def decided(finding: Json) -> Json | None:
    """Its remedy. For saved changes that only lists them, so this has what an administrator then chooses."""
    remedy: Json | None = finding["remedy"]
    if remedy is None or finding["cause"] != "saved_changes":
        return remedy
    command = "pvecm conflict " + ("dismiss" if finding["variant"] == "foreign" else "restore -all")
    return {**remedy, "steps": [{**step, "command": command} for step in remedy["steps"]]}


def commands_in(view: str, findings: list[Json]) -> set[str]:
    """`status` leaves out each choice that names qnetd's host."""
    choices = [finding[key]["steps"] for finding in findings for key in ("remedy", "otherwise") if finding[key]]
    return {step["command"] for steps in choices for step in steps
            if view != "status" or not re.search("corosync-qnetd|qdevice setup", str(steps))}


def ongoing(said: Json) -> list[Json]:
    return [finding for finding in said["problems"] + said["warnings"] if not finding["past"]]


def health_cluster(test: ClusterTest, count: int = 3, spare: int = 0, networks: int = 1, edit: str = "",
                   daemons: tuple[str, ...] = ("totemd", "cfsd"), explainer: str = "pvecm") -> Cluster:
    """`edit` is a script for sed, which changes corosync.conf before the start."""
    lab = test.machines(count, spare=spare, networks=networks)
    lab.explainer = explainer
    text = dataclasses.replace(changes.by_hand("udpu", 1000), totem="", networks=min(networks, 2)).text(lab.listed)
    for node in lab:
        changes.give_small_disk(node)
        node.write(TOOLS + "/systemctl", SYSTEMCTL, "755")
        node.shell("cd %s; ln -s totemctl corosync-cfgtool; ln -s totemctl corosync-quorumtool" % TOOLS)
    for node in lab.listed:
        node.configure(text)
        node.run("sed", "-i", edit, CONF)
        systemctl(node, "start", *daemons)
    if daemons and "provider" not in edit:
        lab.wait_members(lab.listed, 30)
    if "cfsd" in daemons:
        lab.wait_writable(lab.listed)
        lab.wait_shared_conf()
    return lab


def systemctl(node: Node, verb: str, *units: str) -> None:
    for unit in units:
        node.succeed("systemctl", verb, unit)


def give_slow_disk(node: Node, program: str, directory: str) -> None:
    """From now on, its disk hangs for as many milliseconds as are written to /run/slow_disk."""
    node.write("/run/%s.env" % program, "LD_PRELOAD=%s SLOW_DISK=%s SLOW_DISK_SWITCH=/run/slow_disk"
               % (harness.library("slow_disk"), directory))
    systemctl(node, "restart", program)
    wait_healthy(node.lab)


def explain(node: Node) -> Json:
    return dict(json.loads(node.attempt(node.lab.explainer, "explain", "--json", "--last", "0")[1]))


def explanation(node: Node) -> str:
    return node.attempt(node.lab.explainer, "explain", "--last", "0")[1]


def until(node: Node, what: str, condition: Any, seconds: int = 45) -> Any:
    try:
        return wait_for("%s on node%d" % (what, node), condition, seconds)
    except AssertionError as error:
        raise AssertionError("%s\n%s" % (error, explanation(node))) from None


def wait_healthy(lab: Cluster, nodes: list[int] | None = None, ask: Callable[[Node], Json] = explain) -> None:
    for node in lab.each(nodes or lab.listed):
        until(node, "no problem", lambda: all(each["cause"] in OF_THE_MACHINE for each in ongoing(ask(node))), 90)


def disagreement(node: Node, said: Json) -> str:
    """Names the first view that does not show what `said`, the output of explain --json, does."""
    findings = [finding for finding in said["problems"] + said["warnings"]
                if finding["cause"] not in node.lab.side_effects]
    level = 2 if any(finding["severity"] == "critical" for finding in findings) else int(bool(findings))
    count = r"\d+" if node.lab.side_effects else str(len(said["problems"]))
    status, line, _ = node.attempt(node.lab.explainer, "health")
    pattern = r"%s: [^|\n]+ \| problems=%s warnings=%d\n" % (LEVELS[level], count, len(said["warnings"]))
    if status != level or not re.fullmatch(pattern, line):
        return "health: exit %d, %s" % (status, line)
    metrics = node.succeed(node.lab.explainer, "metrics")
    series = {("warning" if finding["severity"] == "warning" else "problem", finding["cause"], str(each["id"]))
              for finding in findings for each in finding["nodes"]}
    if {each for each in METRIC.findall(metrics) if each[1] not in node.lab.side_effects} != series or not re.search(
            r"(?s)quorate_health %d\n.*quorate_problems %s\n" % (level, count), metrics):
        return "metrics: " + metrics
    texts = {"explain": explanation(node)}
    if node.lab.explainer == "pvecm" and said["text"] != "This node is in no cluster.":
        texts["status"] = node.attempt("pvecm", "status")[1]
    for name, text in texts.items():
        # status has blocks of its own for this node's files.
        shown = [finding for finding in findings if name == "explain" or (
            finding["cause"] != "saved_changes" and finding["advice"] != said["files"]["advice"])]
        commands = commands_in(name, said["problems"] + said["warnings"])  # a side effect can have one too
        if {found["command"] for found in PRINTED.finditer(text)} != commands or not all(
                finding["text"] in text for finding in shown):
            return "%s: %s" % (name, text)
    if ("No problem is known" in texts["explain"]) != (not said["problems"]):
        return "explain: " + texts["explain"]
    return ""


def expect_finding(node: Node, kind: str) -> Json:
    """Waits until the node lists `kind` and all views agree. They are read one after the other, so a state that
    changes takes several attempts."""
    last = [""]

    def agreed() -> Json | None:
        said = explain(node)
        found = [finding for finding in said["problems"] + said["warnings"] if is_kind(finding, kind)]
        last[0] = disagreement(node, said) if found else "it is not listed"
        return None if last[0] else found[0]
    try:
        finding = until(node, kind, agreed, 75)
    except AssertionError as error:
        raise AssertionError("%s\n%s" % (error, last[0])) from None
    if os.environ.get("EXPLAIN_SHOW"):
        print("---- %s on node%d\n%s" % (kind, node, explanation(node)), flush=True)
    return dict(finding)


def run_remedy(node: Node, finding: Json) -> None:
    """Runs the steps as `explain` on `node` prints them, and answers their questions with yes."""
    steps = [(step["host"], step["command"]) for step in steps_of(finding)]
    lines = re.sub(r"\. (?=[A-Z])", "\n", finding["advice"])
    checks.assertEqual(PRINTED.findall(lines), steps)
    for host, command in steps[:len(finding["remedy"]["steps"])]:
        node.lab[node if host == "this node" else int(host[-1])].succeed("bash", "-c", command, typed="yes\n")
