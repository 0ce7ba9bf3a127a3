"""Writes the corosync.conf of every lab."""

import textwrap
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

# The order of sections and options. Tests edit a file by its text, so each relies on one. "more" is free text.
PLAIN = ("totem version cluster_name config_version transport token secauth ip_version "
         "nodelist ring quorum_votes name nodeid quorum provider more system logging").split()
BY_HAND = ("totem version cluster_name config_version transport secauth token ip_version "
           "quorum more provider system nodelist name nodeid quorum_votes ring logging").split()
AS_PROXMOX = ("logging nodelist name nodeid quorum_votes ring quorum system totem cluster_name config_version "
              "more provider ip_version secauth token transport version").split()
TO_STDERR = "to_stderr: yes\nto_syslog: no\ntimestamp: hires"
KEY_TEXT = "quorate test key " * 16


def section(name: str, *parts: str) -> str:
    lines = "".join(line + "\n" for part in parts for line in part.splitlines())
    return "%s {\n%s}\n" % (name, textwrap.indent(lines, "  "))


def device(machine: int, algorithm: str = "ffsplit", votes: int = 1) -> str:
    """For Conf.quorum: a quorum device without TLS, whose qnetd runs on that machine."""
    net = section("net", "host: 10.99.0.%d" % machine, "algorithm: " + algorithm, "tls: off")
    return section("device", "model: net", "votes: %d" % votes, net).strip()


@dataclass
class Conf:
    """The defaults are the usual user's: encrypted knet, two links, and the timers of a file that sets none."""

    transport: str | None = "knet"
    secauth: bool | str = True  # False leaves the option out, and a text is its value
    networks: int = 2
    token: int | None = None  # ms
    totem: str = ""  # more lines for that section, like the next two
    quorum: str = ""
    logging: str = ""
    log_to: str = TO_STDERR  # the first lines of the section logging
    cluster_name: str = "lab"
    config_version: int | None = None
    votes: int | dict[int, int] | None = None  # of all nodes, or by node
    ipv6: bool = False
    realtime: bool = False
    order: Sequence[str] = tuple(PLAIN)
    comment: str = ""
    between: str = ""  # two sections

    def address(self, node: int, network: int = 0) -> str:
        if self.ipv6:
            return "fd99:%s:%d" % ("%d:" % network if network else "", node)
        return "10.99.%d.%d" % (network, node)

    def ordered(self, **parts: str) -> list[str]:
        return [parts[name] for name in sorted(parts, key=self.order.index)]

    def options(self, more: str = "", ring: str = "", **values: object) -> list[str]:
        lines = {name: "%s: %s" % (name, value) for name, value in values.items() if value is not None}
        return self.ordered(more=more, ring=ring, **lines)

    def node(self, node: int, networks: Iterable[int] | None = None) -> str:
        """Its entry in the nodelist."""
        ring = "".join("ring%d_addr: %s\n" % (k, self.address(node, k))
                       for k in (range(self.networks) if networks is None else networks))
        votes = self.votes.get(node) if isinstance(self.votes, dict) else self.votes
        return section("node", *self.options(ring=ring, name="node%d" % node, nodeid=node, quorum_votes=votes))

    def text(self, nodes: Iterable[int], networks: Sequence[int] | None = None) -> str:
        totem = self.options(self.totem, version=2, cluster_name=self.cluster_name, config_version=self.config_version,
                             transport=self.transport, token=self.token, secauth="on" if self.secauth is True
                             else self.secauth or None, ip_version="ipv6" if self.ipv6 else None)
        return self.comment + self.between.join(self.ordered(
            totem=section("totem", *totem),
            nodelist=section("nodelist", *(self.node(node, networks) for node in nodes)),
            quorum=section("quorum", *self.options(self.quorum, provider="corosync_votequorum")),
            system=section("system", "sched_rr: " + ("yes" if self.realtime else "no")),
            logging=section("logging", self.log_to, self.logging) if self.log_to else ""))


KNET = Conf()
# One link without encryption, and a short token.
UDPU = Conf("udpu", secauth=False, networks=1, token=1000)
# As Proxmox VE writes it.
PROXMOX = Conf(order=AS_PROXMOX, config_version=1, votes=1, between="\n", log_to="debug: off\nto_syslog: yes",
               totem=section("interface", "linknumber: 0") + section("interface", "linknumber: 1")
               + "ip_version: ipv4-6\nlink_mode: passive")
