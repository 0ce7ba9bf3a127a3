"""Three machines as under Proxmox VE, with Quorate or with corosync and pmxcfs, on which a scene is played."""

import glob
import json
import os
import re
import select
import subprocess
import sys
import time
from pathlib import Path

import api_lab
import harness
import pve2_client
import twin_runner
from harness import wait_for
from oracle_facts import Observer

NODES = 1, 2, 3
PROBE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "oracle_probe.py")
FILE = twin_runner.File("knet", NODES, "config_version: 1", links=2)
ENV = ["env", "PATH=/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C"]
TOOLS = "corosync-quorumtool", "corosync-cfgtool", "corosync-cmapctl", "corosync-cpgtool"
DEADLINE = 120  # seconds; it only ends a hang
# cfsd knows Proxmox VE by the diverted pmxcfs.
PREPARE = """mkdir -p /run/bin /run/upper /run/work /var/lib/rrdcached
mount -t tmpfs tmpfs /var/lib/rrdcached
mount -t overlay overlay -o lowerdir=/usr/bin,upperdir=/run/upper,workdir=/run/work /usr/bin
touch /usr/bin/pmxcfs.distrib
while [ $# -gt 0 ]; do ln -s "$2" "/run/bin/$1"; shift 2; done"""


class Lab(twin_runner.Lab):
    """With `pmxcfs`, the path of that program, it runs the peer. `programs` is as in Cluster."""

    def __init__(self, pmxcfs=None, programs=()):
        super().__init__(twin_runner.Story("", FILE), harness.PEERS if pmxcfs else harness.OURS)
        self.pmxcfs, self.programs = pmxcfs, dict(programs)
        self.names = {"ring": self.daemon, "files": "pmxcfs" if pmxcfs else "cfsd"}
        self.prefix = ENV + (harness.PEER_ENV if pmxcfs else [])
        # Older releases do not protect the id, so beside one the nodes have a Proxmox VE without it.
        self.version = "9.1.6" if self.programs else "9.1.17"
        self.ids = []  # the cluster ids, in the order of their appearance
        self.probes, self.observers = {}, {node: Observer(node) for node in NODES}

    def conf(self):
        logging = "logging {\nto_logfile: yes\nlogfile: /var/log/corosync/corosync.log"
        return super().conf().replace("logging {", logging)

    def logs(self):
        return "".join("---- %s\n%s" % (os.path.basename(path), Path(path).read_text(errors="replace")[-4000:])
                       for path in sorted(glob.glob(self.state + "/log/*")))

    # ---- what a step can do, besides calls

    def prepare(self, node):
        if self.pmxcfs:
            links = {name: harness.PEER + "/usr/sbin/" + name for name in (*TOOLS, "corosync")}
            links["pmxcfs"] = self.pmxcfs
        else:
            links = {name: harness.client("totemctl") for name in TOOLS}
            links.update({name: self[node].program(name) for name in self.names.values()})
        self[node].run("sh", "-ec", PREPARE, "sh", *sum(links.items(), ()), timeout=DEADLINE)
        api_lab.install_package(self[node], "pve-cluster", self.version)
        self.probes[node] = self[node].popen(*self.prefix, sys.executable, "-BS", PROBE,
                                             "%s/log/probe%d.log" % (self.state, node), stdin=subprocess.PIPE)

    def launch(self, node, role, *options):
        """As its unit does, so only pmxcfs goes to the background."""
        name = self.names[role]
        self.lab("start", str(node), name + str(node), *self.prefix, name, *["-f"] * (name != "pmxcfs"),
                 *options, umask=0o022)
        ready = "$ corosync-cmapctl -g totem.version" if role == "ring" else "$ test -e /etc/pve/.version"
        self.until(node, ready + " >/dev/null 2>&1")

    def finish(self, node, role, signal):
        name = self.names[role]
        self[node].run("kill", "-" + signal, self[node].run("pgrep", "-xo", name).strip())

        def ended():
            if name == "pmxcfs":  # its stop can hang until a client connects
                self.lab("run", str(node), "timeout", "1", sys.executable, pve2_client.__file__, "0", "0",
                         check=False, input=b"", capture_output=True)
            return not self[node].run("pgrep", "-x", name, check=False)
        wait_for("the end of %s on node %d" % (name, node), ended, DEADLINE)

    def await_id(self, *nodes):
        for node in nodes if not self.programs else ():
            self.until(node, "$ test -s /etc/pve/cluster-id")

    def rrdcached(self, node):
        api_lab.start_rrdcached(self[node])

    def until(self, node, command):
        wait_for("%s on node %d" % (command, node), lambda: self.ask([node], "perform", command)[node] == "exit 0",
                 DEADLINE)

    # ---- playing

    def ask(self, nodes, *order):
        for node in nodes:
            print(json.dumps(order), file=self.probes[node].stdin, flush=True)
        answers = {}
        for node in nodes:
            output = self.probes[node].stdout
            line = select.select([output], [], [], DEADLINE)[0] and output.readline()
            assert line, "the probe of node %d does not answer %s" % (node, order)
            answers[node] = json.loads(line)
        return answers

    def settle(self, step):
        """Waits until the step's nodes have or lack quorum, and those in its ring have received all changes."""
        beat, states = "at %f" % harness.now(), {}

        def settled():
            states.update(self.ask(step.ring + step.read_only, "progress", beat))
            if any(state.get("quorate") != (node in step.ring) for node, state in states.items()):
                return False
            ring = [states[node] for node in step.ring]
            replicas = [state["status"] for state in ring if not self.pmxcfs]
            return all(set(state["heard"]) >= set(step.ring) for state in ring) and all(
                each["writable"] and (tuple(each["synced"]), each["version"]) == (step.ring, replicas[0]["version"])
                for each in replicas)
        try:
            wait_for("the cluster settles", settled, DEADLINE)
        except AssertionError as error:
            raise AssertionError("%s: %s" % (error, states)) from None

    def act(self, step):
        """Returns the results of the calls, as facts."""
        # An mtime counts seconds, so a change shows only in a later second. time(2) lags by a tick of the kernel.
        newest = max(observer.newest_time() for observer in self.observers.values())
        wait_for("the next second", lambda: time.time() > newest + 1.1, DEADLINE)
        results = {}
        for first, *rest in step.actions:
            if isinstance(first, str):
                getattr(self, first)(*rest)
                continue
            for call in rest:
                subject = "call %02d: %s" % (len(results) + 1, call)
                results[first, subject, "result"] = self.ask([first], "perform", call)[first]
        self.settle(step)
        return results

    def numbered(self, text):
        """A cluster's id is random, so only which ids are equal counts."""
        if not re.fullmatch(r"[a-z2-7]{20}\\n", text):
            return text
        self.ids += [] if text in self.ids else [text]
        return "id %d" % (self.ids.index(text) + 1)

    def play(self, step, final):
        """Returns the facts after the step. It observes the nodes again and again, until `final(facts)` is true."""
        results = self.act(step)
        while True:
            facts, reports = dict(results), self.ask(NODES, "observe")
            for node, report in reports.items():
                facts.update(self.observers[node].facts(report))
            facts = {key: self.numbered(text) for key, text in facts.items()}
            if final(facts):
                break
            time.sleep(0.7)
        for node, report in reports.items():
            self.observers[node].accept(report)
        return facts

    def files(self, nodes):
        """For each node, what is replicated of each entry."""
        return [{path: (fields["mode"], fields["names"] if "names" in fields else (fields["text"], fields["mtime"]))
                 for path, fields in report["mount"].items() if "size" in fields and fields["mode"][0] != "l"}
                for report in self.ask(nodes, "observe").values()]
