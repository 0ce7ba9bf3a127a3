"""Reads the scenario files of totem-sim that twin_gaps.py can play, and refuses all others.

Times are in seconds. A path is (network, sender, receiver).
"""

import itertools
import re
import tomllib

TIME = {"us": 1e-6, "ms": 1e-3, "s": 1, "min": 60, "h": 3600}
RATE = {"/s": 1, "/min": 1 / 60}
BITS = {prefix + unit: 1000 ** power
        for power, prefix in enumerate(("", "k", "M", "G")) for unit in ("bit", "bit/s", "bps")}
QUALITY = {"latency": TIME, "jitter": TIME, "loss": {"%": 0.01}, "bandwidth": BITS}
ENDS = ("between", "from", "to", "network")
KINDS = {"cut": ENDS, "degrade": (*ENDS, *QUALITY), "network-down": ("network",), "device-down": (),
         "interface-down": ("nodes", "network"), "slow-disk": ("nodes", "sync"), "disk-stall": ("nodes",),
         **dict.fromkeys(("freeze", "hang", "hang-cfsd", "power-off", "stop", "kill", "kill-cfsd"), ("nodes",))}


class Unplayable(ValueError):
    pass


class Table:
    def __init__(self, place, values, keys):
        self.place, self.values = place, values
        if not isinstance(values, dict):
            raise Unplayable(place + "expected a table")
        for key in values:
            if key not in keys:
                raise Unplayable("%scannot play the key %s, only %s" % (place, key, ", ".join(keys)))

    def refuse(self, key, wanted):
        raise Unplayable("%s%s must be %s, but is %s" % (self.place, key, wanted, self.values.get(key, "missing")))

    def table(self, key, *keys):
        return Table("[%s]: " % key, self.values.get(key, {}), keys)

    def choice(self, key, choices, default=None):
        value = self.values.get(key, default)
        if not isinstance(value, type(choices[0])) or value not in choices:
            self.refuse(key, "a number from %d to %d" % (choices[0], choices[-1]) if isinstance(choices, range)
                        else "one of " + ", ".join(map(str, choices)).lower())
        return value

    def flag(self, key):
        return self.choice(key, (True, False), False)

    def amount(self, key, units, default=None):
        if key not in self.values and default is not None:
            return default
        match = re.fullmatch(r"(\d+(?:\.\d+)?) ?(.+)", str(self.values.get(key)))
        if not match or match[2] not in units:
            self.refuse(key, "a number with one of the units " + ", ".join(units))
        return float(match[1]) * units[match[2]]

    def nodes(self, key, known, value):
        ids = known if value == "all" else value if isinstance(value, list) else [value]
        if any(node not in known for node in ids):
            self.refuse(key, "node ids from 1 to %d" % len(known))
        return set(ids)


class Fault:
    def __init__(self, place, values, scenario):
        self.kind = Table(place, values, values).choice("kind", list(KINDS))
        table = Table(place, values, ("kind", "name", "at", "for", "every", "until", *KINDS[self.kind]))
        self.spans = self.read_spans(table, scenario.length)
        self.networks = [table.choice("network", scenario.networks)] if "network" in values else scenario.networks
        self.nodes = table.nodes("nodes", scenario.nodes, values.get("nodes")) if "nodes" in KINDS[self.kind] else ()
        self.sync = table.amount("sync", TIME) if self.kind == "slow-disk" else 0
        if self.kind == "disk-stall":
            self.sync = scenario.length  # the end of the fault also ends the syncs that wait
        self.quality = {key: table.amount(key, units) for key, units in QUALITY.items() if key in values}
        self.lines = {}  # by path: a name for the line whose bandwidth it shares
        if self.kind in ("cut", "degrade", "network-down"):
            for senders, receivers in self.read_directions(table, scenario.nodes):
                for network, sender, receiver in itertools.product(self.networks, senders, receivers):
                    line = (place, network, sender if senders == receivers else min(senders))
                    self.lines[network, sender, receiver] = line

    @staticmethod
    def read_spans(table, length):
        at, lasts = table.amount("at", TIME), table.amount("for", TIME, length)
        every, until = table.amount("every", TIME, length), min(length, table.amount("until", TIME, length))
        if every < 0.1:
            table.refuse("every", "at least 100ms")
        starts = itertools.takewhile(lambda start: round(start - until, 6) < 0, itertools.count(at, every))
        return [(round(start, 6), round(start + lasts, 6)) for start in starts]

    @staticmethod
    def read_directions(table, nodes):
        if "between" in table.values:
            ends = table.values["between"]
            if not isinstance(ends, list) or len(ends) != 2:
                table.refuse("between", "two ends")
            return itertools.permutations(table.nodes("between", nodes, end) for end in ends)
        senders, receivers = (table.nodes(key, nodes, table.values.get(key, [])) for key in ("from", "to"))
        return [(senders or set(nodes) - receivers, receivers or set(nodes) - senders)]


class Scenario:
    def __init__(self, text):
        self.text = text
        top = Table("", tomllib.loads(text), ("title", "seed", "length", "nodes", "networks", "corosync", "pmxcfs",
                                              "totem", "quorum", "workload", "fault"))
        self.length = top.amount("length", TIME)
        self.seed = top.choice("seed", range(2 ** 63), 1)
        self.nodes = range(1, top.choice("nodes", range(2, 10)) + 1)
        self.networks = range(top.choice("networks", range(1, 9), 1))
        self.corosync = top.nodes("corosync", self.nodes, top.values.get("corosync", []))
        self.pmxcfs = top.flag("pmxcfs")
        totem = top.table("totem", "transport", "secauth", "token", "token_coefficient", "fast_exclusion")
        self.transport = totem.choice("transport", ("knet", "udpu"), "udpu")
        if totem.flag("secauth") != (self.transport == "knet"):
            totem.refuse("secauth", "true with knet and false with udpu")
        if self.transport != "knet" and len(self.networks) > 1:
            totem.refuse("transport", "knet for several networks")
        self.timers = {key: totem.choice(key, range(100001)) for key in totem.values if key.startswith("token")}
        if "fast_exclusion" in totem.values:
            self.timers["fast_exclusion"] = "yes" if totem.flag("fast_exclusion") else "no"
        quorum = top.table("quorum", "files_follow_quorum", "device")
        self.files_follow_quorum = quorum.flag("files_follow_quorum")
        self.device = quorum.choice("device", ("ffsplit", "none"), "none") != "none"
        workload = top.table("workload", "messages", "writes")
        self.rates = workload.amount("messages", RATE, 10), workload.amount("writes", RATE, 2)
        self.faults = [Fault("fault %d: " % number, values, self)
                       for number, values in enumerate(top.values.get("fault", []), 1)]

    def moments(self):
        """When a fault begins or ends."""
        return sorted({time for fault in self.faults for span in fault.spans for time in span if time < self.length})

    def active(self, time):
        return [fault for fault in self.faults if any(start <= time < end for start, end in fault.spans)]

    def without_power(self, node):
        return [span for fault in self.faults if fault.kind == "power-off" and node in fault.nodes
                for span in fault.spans]

    def delayed_paths(self):
        return {path for fault in self.faults if fault.quality.keys() - {"loss"} for path in fault.lines}

    def qualities(self, time):
        """By path that a fault touches: its values of QUALITY, and with a bandwidth its "line"."""
        paths = {}
        for fault in sorted(self.active(time), key=lambda fault: fault.kind != "degrade"):
            for path, line in fault.lines.items():
                paths.setdefault(path, {}).update(fault.quality if fault.kind == "degrade" else {"loss": 1})
                if "bandwidth" in fault.quality:
                    paths[path]["line"] = line
        return paths


def port(network, machine):
    """Its name in the lab's switch."""
    return "net%dport%d" % (network, machine) if network else "port%d" % machine
