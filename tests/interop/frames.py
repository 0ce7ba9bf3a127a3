#!/usr/bin/env python3
"""Frames that a member sends, read from the wire and held against what corosync 3.1 must be given.

    frames.py FILE SECONDS [ADDRESS...]

keeps in FILE what leaves eth0 of this machine by UDP. Each ADDRESS is that of a totemd: link-layer frames and
riders to it are left out, since no corosync gets them. Sent anywhere else, they are kept and are wrong.

Written from the description of the formats alone, without the codec of totem/core, so that both would
have to be wrong in the same way. Every check is one `need`: sizes to the byte, unused fields zero, and
nothing that is known to end a real corosync (docs/internals/protocol.md).
"""

import os
import socket
import struct
import sys
import time

# Of <linux/if_packet.h> and its kin, where Python has no names for them.
ETH_P_ALL, PACKET_OUTGOING, SOL_PACKET, PACKET_STATISTICS, SO_RCVBUFFORCE = 3, 4, 263, 6, 33
ORF, MULTICAST, MERGE, JOIN, COMMIT, HOLD_CANCEL = range(6)
FIRST_LINK_FRAME = 64
# totemd ends a join or merge_detect with this, a hash of 4 bytes and 4 bytes of flags.
# corosync checks only their minimum size.
MARK = b"QL\x01\0"
RIDERS = b"QR\x01\0"  # behind a token, in a ring without a corosync
ASSEMBLY_LIMIT = 1 << 20
SYNC_SERVICES = 128
CAPABILITIES = 32  # a service that no corosync has; it drops what our members tell each other
EVENTS = 33  # likewise: the sender's clock, then lines for pvecm explain
# Of the message (service, function), where it has one size.
SIZES = {(1, 0): 32, (1, 1): 288, (1, 2): 16, (1, 3): 32, (1, 4): 24, (2, 0): 168, (2, 1): 168,
         (2, 4): 1560, (2, 5): 1568, (5, 0): 32, (5, 1): 32, (5, 2): 280, (5, 3): 528,
         (CAPABILITIES, 0): 32, (CAPABILITIES, 1): 16}


class Wrong(Exception):
    pass


def empty_or_mark(tail):
    return not tail or (len(tail) in (8, 12) and tail.startswith(MARK))


def need(condition, what):
    if not condition:
        raise Wrong(what)


# ---- capture -----------------------------------------------------------------------------------


class Datagrams:
    """Payloads of UDP over IPv4 out of packets, also of those that left in parts."""

    def __init__(self):
        self.parts = {}

    def payload(self, packet):
        if packet[12:14] != b"\x08\x00" or packet[23] != 17:
            return None
        ip = packet[14:]
        start = (ip[0] & 15) * 4
        total, ident, place = struct.unpack(">HHH", ip[2:8])
        body = ip[start:total]
        if place & 0x3fff:
            parts = self.parts.setdefault((ip[16:20], ident), [])
            parts.append(((place & 0x1fff) * 8, body))
            if place & 0x2000:
                return None  # the last part leaves last
            body = b"".join(part for _, part in sorted(self.parts.pop((ip[16:20], ident))))
        return body[8:] if struct.unpack(">H", body[4:6])[0] == len(body) else None


def stays_among_ours(packet, payload, ours):
    return len(payload) > 3 and payload[3] >= FIRST_LINK_FRAME and socket.inet_ntoa(packet[30:34]) in ours


def without_riders_for_ours(packet, payload, ours):
    if len(payload) <= 57 or payload[3] != ORF or socket.inet_ntoa(packet[30:34]) not in ours:
        return payload
    size = 57 + 16 * struct.unpack_from("<I", payload, 53)[0]
    return payload[:size] if payload[size:].startswith(RIDERS) else payload


def capture(path, seconds, ours=()):
    door = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)  # hears nothing before it has room
    door.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 26)
    door.bind(("eth0", ETH_P_ALL))
    door.settimeout(0.1)
    datagrams, last, end = Datagrams(), None, time.monotonic() + seconds
    with open(path + ".part", "wb") as file:
        while time.monotonic() < end:
            try:
                packet, where = door.recvfrom(1 << 17)
            except socket.timeout:
                continue
            payload = datagrams.payload(packet) if where[2] == PACKET_OUTGOING else None
            if payload and stays_among_ours(packet, payload, ours):
                continue
            payload = payload and without_riders_for_ours(packet, payload, ours)
            if payload and payload != last:  # udpu: one copy for each member
                file.write(struct.pack("<I", len(payload)) + payload)
                last = payload
    _, lost = struct.unpack("II", door.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
    if lost:
        sys.exit("%s: %d packets were lost here" % (path, lost))  # nothing can be said of the rest
    os.rename(path + ".part", path)


def captured(path):
    with open(path, "rb") as file:
        data = file.read()
    at = 0
    while at + 4 <= len(data):
        size, = struct.unpack_from("<I", data, at)
        yield data[at + 4:at + 4 + size]
        at += 4 + size


# ---- what is in them ---------------------------------------------------------------------------


class Sender:
    """Frames of one member in the order in which it sent them."""

    def __init__(self, node, expected_votes):
        self.node, self.expected_votes = node, expected_votes
        self.rings = []         # on which it sent, the present one last
        self.seq = 0            # of its own last frame there
        self.high = None        # of the last token there; what is sent again is not above it
        self.fragment, self.pending = None, b""  # None: the head of what comes was not seen
        self.told = False       # its own votes, on this ring
        self.frames = self.messages = 0

    def frame(self, data):
        self.frames += 1
        need(len(data) >= 13, "a frame of %d bytes" % len(data))
        magic, version, kind, encapsulated, node, target = struct.unpack_from("<HBBBII", data)
        need((magic, version) == (0xC070, 3) and kind <= HOLD_CANCEL, "header")
        need(target == 0, "target_nodeid is not zero")
        need(encapsulated in (1, 2) if kind == MULTICAST else encapsulated == 0, "encapsulated")
        need(node == self.node or kind == MULTICAST or (kind == JOIN and node == 0), "nodeid")
        (self.orf, self.multicast, self.merge, self.join, self.commit, self.hold_cancel)[kind](data)

    def on_ring(self, ring):
        """Whoever went on to another ring is never heard on the old one (M9b)."""
        if self.rings and self.rings[-1] == ring:
            return
        need(ring not in self.rings, "a frame of a ring that was left")
        self.high = 0 if self.rings else None  # it may have sent there before it was heard
        self.rings.append(ring)
        self.seq, self.told, self.fragment = 0, False, None

    def orf(self, data):
        retransmit, count = struct.unpack_from("<ii", data, 49)
        need(0 <= count <= 30 and len(data) == 57 + 16 * count, "size of a token")
        need(retransmit in (0, 1), "retrans_flg")
        self.on_ring(data[29:41])
        if self.high is None:
            self.fragment = None
        self.high, = struct.unpack_from("<I", data, 13)

    def merge(self, data):
        need(empty_or_mark(data[29:]), "what follows a merge_detect")
        need(len(data) >= 29 and struct.unpack_from("<I", data, 13)[0] == self.node, "merge_detect")

    def hold_cancel(self, data):
        need(len(data) == 25, "hold_cancel")

    def join(self, data):
        sender, members, failed = struct.unpack_from("<III", data, 13)
        size = 33 + 4 * (members + failed)
        need(sender == self.node and len(data) >= size and empty_or_mark(data[size:]), "size of a join")
        ids = struct.unpack_from("<%dI" % (members + failed), data, 33)
        for some in (ids[:members], ids[members:]):
            need(len(set(some)) == len(some) and 0 not in some, "a node twice in a join")

    def commit(self, data):
        flag, index, count = struct.unpack_from("<Iii", data, 29)
        need(len(data) == 41 + 28 * count and 0 <= index <= count and flag == 0, "commit token")
        ids = struct.unpack_from("<%dI" % count, data, 41)
        need(list(ids) == sorted(set(ids)), "order of a commit token")

    def multicast(self, data, inner=False):
        need(len(data) >= 45, "size of a multicast")
        encapsulated, node = struct.unpack_from("<BI", data, 4)
        sender, seq = struct.unpack_from("<II", data, 13)
        zero, guarantee = struct.unpack_from("<Ii", data, 37)
        need(sender == node and zero == 0 and guarantee in (0, 1), "header of a multicast")
        if encapsulated == 1:
            need(not inner and data[45:49] == b"\x70\xc0\x03\x01", "what recovery sends")
            self.on_ring(data[25:37])
            return self.multicast(data[45:], True)
        packed = self.packed(data[45:])
        if not inner:
            self.on_ring(data[25:37])
            if node == self.node and seq > max(self.seq, self.high or 0):
                self.seq = seq
                self.assemble(*packed)
        return None

    # ---- messages --------------------------------------------------------------------------

    @staticmethod
    def packed(data):
        need(len(data) >= 8, "size of a packed frame")
        zero, fragment, continuation, count = struct.unpack_from("<IBBH", data)
        sizes = struct.unpack_from("<%dH" % count, data, 8) if len(data) >= 8 + 2 * count else ()
        need(zero == 0 and count and len(data) == 8 + 2 * count + sum(sizes), "a packed frame")
        parts, at = [], 8 + 2 * count
        for size in sizes:
            parts.append(data[at:at + size])
            at += size
        return fragment, continuation, parts

    def assemble(self, fragment, continuation, parts):
        """As a receiver that came now: it skips what it has no head of."""
        if continuation:
            known = continuation == self.fragment
            parts[0] = self.pending + parts[0]
            need(not known or len(parts[0]) <= ASSEMBLY_LIMIT + 65536, "a message over the limit")
            if not known and len(parts) > 1 or not known and not fragment:
                parts = parts[1:]
            elif not known:
                return
        self.fragment, self.pending = fragment, parts.pop() if fragment else b""
        for part in parts:
            self.messages += 1
            self.message(part)

    def message(self, data):
        if data.startswith(b"\x01\0\x04\0sync"):
            return self.sync(data[8:])
        need(data.startswith(b"\x01\0\x01\0a") and len(data) >= 21, "prefix of a message")
        data = data[5:]
        function, service, pad, size, pad2 = struct.unpack_from("<HHIiI", data)
        need(service <= 5 or service in (CAPABILITIES, EVENTS), "service %d" % service)
        need(size == len(data), "size %d of a message of %d bytes (%d.%d)" % (
            size, len(data), service, function))
        if (service, function) in SIZES:
            need(size == SIZES[service, function], "size of message %d.%d" % (service, function))
        elif service == 2:
            self.cpg(function, data)
        elif service == EVENTS:
            need(function == 0 and 24 < size <= 4096 and data[24:].isascii() and data.endswith(b"\n"), "events")
        else:
            need((service, function) == (0, 0), "message %d.%d" % (service, function))
            need(data[24] == 1 and not any(data[32:48]), "cmap message")
            need((data[312], size) in ((0, 328), (8, 336)), "configuration version")
        if (service, function) == (5, 0):
            self.votes(data)
        need((pad, pad2) == (0, 0), "header of a message")
        return None

    @staticmethod
    def cpg(function, data):
        need(function in (2, 3, 6), "cpg message %d" % function)
        if function == 2:
            need(len(data) > 24 and (len(data) - 24) % 144 == 0, "size of a join list")
            return
        part, = struct.unpack_from("<I", data, 152 if function == 3 else 160)
        need(len(data) == (184 if function == 3 else 200) + part, "size of a message to a group")
        need(struct.unpack_from("<I", data, 16)[0] <= 128, "name of a group")

    def votes(self, data):
        node, _, expected, flags = struct.unpack_from("<IIII", data, 16)
        need(node in (0, self.node) and flags < 256, "votes")
        need(node or self.told, "votes of a quorum device before the node's own")
        need(not node or expected == self.expected_votes, "expected votes %d" % expected)
        self.told = True

    @staticmethod
    def sync(data):
        kind, pad, size, pad2 = struct.unpack_from("<iIiI", data)
        need((pad, pad2) == (0, 0), "header of a sync message")
        need(size == len(data) == {0: 32, 1: 552}.get(kind), "sync message")
        need(not any(data[28:32]), "tail of a ring id")
        if kind == 1:
            count, zero = struct.unpack_from("<iI", data, 32)
            services = struct.unpack_from("<%di" % SYNC_SERVICES, data, 40)
            need(zero == 0 and 0 <= count <= SYNC_SERVICES, "number of services")
            need(all(0 <= s < 64 for s in services) and not any(services[count:]), "services")


if __name__ == "__main__":
    capture(sys.argv[1], float(sys.argv[2]), sys.argv[3:])
