"""A cluster for tests of the list of problems: reads each view of it, and runs its remedies as they are printed."""

import json
import os
import re
from typing import Any

import changes
import harness
import machines
from harness import wait_for
from machines import CONF, KEY, TOOLS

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


class HealthTest(machines.MachinesTest):
    tool = "pvecm"
    # Causes that the fault brings on and off faster than the views can be read. They are not compared.
    side_effects: set[str] = set()

    def start(self, count: int = 3, spare: int = 0, networks: int = 1, edit: str = "",
              daemons: tuple[str, ...] = ("totemd", "cfsd")) -> machines.Machines:
        """`edit` is a script for sed, which changes corosync.conf before the start."""
        self.lab = lab = self.machines(count + spare, networks)
        self.nodes = list(range(1, count + 1))
        text = changes.config_text(count, "udpu", 1000)
        text = re.sub(r"(?s)  interface \{.*?\}\n", "", text)
        if networks > 1:
            text = re.sub(r"ring0_addr: 10.99.0.(\d)", r"\g<0>\n    ring1_addr: 10.99.1.\1", text)
        for node in lab.nodes():
            changes.give_small_disk(lab, node)
            lab.write(node, TOOLS + "/systemctl", SYSTEMCTL, "755")
            lab.shell(node, "cd %s; ln -s totemctl corosync-cfgtool; ln -s totemctl corosync-quorumtool" % TOOLS)
        for node in self.nodes:
            lab.write(node, CONF, text)
            lab.run(node, "sed", "-i", edit, CONF)
            lab.write(node, KEY, "quorate test key " * 16, "400")
            self.systemctl(node, "start", *daemons)
        if daemons and "provider" not in edit:
            lab.wait_members(self.nodes, 30)
        if "cfsd" in daemons:
            lab.wait_writable(self.nodes)
            wait_for("the cluster's corosync.conf",
                     lambda: lab.attempt(1, "test", "-e", machines.SHARED_CONF)[0] == 0, 10)
        return lab

    def systemctl(self, node: int, verb: str, *units: str) -> None:
        for unit in units:
            self.lab.succeed(node, "systemctl", verb, unit)

    def slow_disk(self, node: int, program: str, directory: str) -> None:
        """From now on, its disk hangs for as many milliseconds as are written to /run/slow_disk."""
        self.lab.write(node, "/run/%s.env" % program, "LD_PRELOAD=%s SLOW_DISK=%s SLOW_DISK_SWITCH=/run/slow_disk"
                       % (harness.library("slow_disk"), directory))
        self.systemctl(node, "restart", program)
        self.wait_healthy()

    def explain(self, node: int) -> Json:
        return dict(json.loads(self.lab.attempt(node, self.tool, "explain", "--json", "--last", "0")[1]))

    def text(self, node: int) -> str:
        return self.lab.attempt(node, self.tool, "explain", "--last", "0")[1]

    def until(self, what: str, node: int, condition: Any, seconds: int = 45) -> Any:
        try:
            return wait_for("%s on node%d" % (what, node), condition, seconds)
        except AssertionError as error:
            raise AssertionError("%s\n%s" % (error, self.text(node))) from None

    def wait_healthy(self, nodes: list[int] | None = None) -> None:
        for node in nodes or self.nodes:
            self.until("no problem", node, lambda n=node: all(
                finding["cause"] in OF_THE_MACHINE for finding in ongoing(self.explain(n))), 90)

    def disagreement(self, node: int, said: Json) -> str:
        """Names the first view that does not show what `said`, the output of explain --json, does."""
        findings = [finding for finding in said["problems"] + said["warnings"]
                    if finding["cause"] not in self.side_effects]
        level = 2 if any(finding["severity"] == "critical" for finding in findings) else int(bool(findings))
        count = r"\d+" if self.side_effects else str(len(said["problems"]))
        status, line, _ = self.lab.attempt(node, self.tool, "health")
        pattern = r"%s: [^|\n]+ \| problems=%s warnings=%d\n" % (LEVELS[level], count, len(said["warnings"]))
        if status != level or not re.fullmatch(pattern, line):
            return "health: exit %d, %s" % (status, line)
        metrics = self.lab.succeed(node, self.tool, "metrics")
        series = {("warning" if finding["severity"] == "warning" else "problem", finding["cause"], str(each["id"]))
                  for finding in findings for each in finding["nodes"]}
        if {each for each in METRIC.findall(metrics) if each[1] not in self.side_effects} != series or not re.search(
                r"(?s)quorate_health %d\n.*quorate_problems %s\n" % (level, count), metrics):
            return "metrics: " + metrics
        texts = {"explain": self.text(node)}
        if self.tool == "pvecm" and said["text"] != "This node is in no cluster.":
            texts["status"] = self.lab.attempt(node, "pvecm", "status")[1]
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

    def expect(self, node: int, kind: str) -> Json:
        """Waits until the node lists `kind` and all views agree. They are read one after the other, so a state that
        changes takes several attempts."""
        last = [""]

        def agreed() -> Json | None:
            said = self.explain(node)
            found = [finding for finding in said["problems"] + said["warnings"] if is_kind(finding, kind)]
            last[0] = self.disagreement(node, said) if found else "it is not listed"
            return None if last[0] else found[0]
        try:
            finding = self.until(kind, node, agreed, 75)
        except AssertionError as error:
            raise AssertionError("%s\n%s" % (error, last[0])) from None
        if os.environ.get("EXPLAIN_SHOW"):
            print("---- %s on node%d\n%s" % (kind, node, self.text(node)), flush=True)
        return dict(finding)

    def run_remedy(self, node: int, finding: Json) -> None:
        """Runs the steps as `explain` on `node` prints them, and answers their questions with yes."""
        steps = [(step["host"], step["command"]) for step in steps_of(finding)]
        lines = re.sub(r"\. (?=[A-Z])", "\n", finding["advice"])
        self.assertEqual(PRINTED.findall(lines), steps)
        for host, command in steps[:len(finding["remedy"]["steps"])]:
            self.lab.succeed(node if host == "this node" else int(host[-1]), "bash", "-c", command, typed="yes\n")
