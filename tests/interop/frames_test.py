#!/usr/bin/env python3
"""The second reader of frames accepts those of real rings, and sees every wrong planted in them."""

import os
import struct
import unittest

import frames

DATA = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "data", "frames")


def real(kind):
    """Frames of corosync 3.1.7, with zeros where it sends what happened to be in its memory."""
    with open(os.path.join(DATA, kind + ".hex")) as file:
        lines = [bytes.fromhex(line) for line in file.read().splitlines() if line[0] != "#"]
    return [frame[:9] + bytes(4) + frame[13:] for frame in lines]


def sender_of(frame, expected_votes=3):
    return frames.Sender(struct.unpack_from("<I", frame, 5)[0], expected_votes)


def with_message(data, node=1, seq=1, ring=1, fragment=0, continuation=0, group=b"\x01\0\x01\0a"):
    """The frame in which `node` sends one message, or a part of it."""
    part = group + data
    packed = struct.pack("<IBBHH", 0, fragment, continuation, 1, len(part)) + part
    return (struct.pack("<HBBBII", 0xC070, 3, 1, 2, node, 0) +
            struct.pack("<IIiIQIi", node, seq, seq, 1, ring, 0, 0) + packed)


def votes(node, expected=3, service=5, size=32):
    return struct.pack("<HHIiIIIII", 0, service, 0, size, 0, node, 1, expected, 0)


class Frames(unittest.TestCase):
    def wrong(self, word, *sent, node=1):
        sender = frames.Sender(node, 3)
        for frame in sent[:-1]:
            sender.frame(frame)
        with self.assertRaisesRegex(frames.Wrong, word):
            sender.frame(sent[-1])

    def test_real_ones(self):
        for kind in ("orf_token", "data", "merge_detect", "join", "commit_token", "hold_cancel"):
            for frame in real(kind):
                sender_of(frame).frame(frame)

    def test_sizes(self):
        """No kind of frame may be a byte longer or shorter."""
        for kind in ("orf_token", "data", "merge_detect", "join", "commit_token", "hold_cancel"):
            for frame in real(kind):
                for other in (frame + b"\0", frame[:-1]):
                    with self.assertRaises((frames.Wrong, struct.error)):
                        sender_of(frame).frame(other)

    def test_only_joins_and_merge_detects_may_end_with_the_mark(self):
        for kind in ("orf_token", "data", "merge_detect", "join", "commit_token", "hold_cancel"):
            frame = real(kind)[0]
            mark = frames.MARK + b"hash"
            tails = [b"QL\x02\0hash", mark[:7], mark + b"\0", mark * 2]
            if kind in ("merge_detect", "join"):
                sender_of(frame).frame(frame + mark)
            else:
                tails.append(mark)
            for tail in tails:
                with self.assertRaises(frames.Wrong):
                    sender_of(frame).frame(frame + tail)

    def test_votes(self):
        sender = frames.Sender(1, 3)
        sender.frame(with_message(votes(1)))
        sender.frame(with_message(votes(0, 0), seq=2))
        self.assertEqual(sender.messages, 2)
        self.wrong("quorum device before", with_message(votes(0, 0)))
        self.wrong("expected votes", with_message(votes(1, 4)))
        self.wrong("service 64", with_message(votes(1, service=64)))
        self.wrong("size", with_message(votes(1, size=40)))

    def test_link_frames_are_left_out_only_on_their_way_to_a_totemd(self):
        packet = bytes(30) + bytes([10, 99, 0, 1])
        heartbeat, token = b"\x70\xc0\x03\x40", b"\x70\xc0\x03\x00"
        self.assertTrue(frames.stays_among_ours(packet, heartbeat, ["10.99.0.1"]))
        self.assertFalse(frames.stays_among_ours(packet, heartbeat, ["10.99.0.2"]))
        self.assertFalse(frames.stays_among_ours(packet, token, ["10.99.0.1"]))

    def test_riders_are_left_out_only_on_their_way_to_a_totemd(self):
        packet = bytes(30) + bytes([10, 99, 0, 1])
        token = struct.pack("<HBBBIIIIIIIQIIii", 0xC070, 3, 0, 0, 1, 0, 9, 0, 0, 0, 1, 1, 0, 0, 0, 1) + bytes(16)
        loaded = token + b"QR\x01\0rider"
        self.assertEqual(frames.without_riders_for_ours(packet, loaded, ["10.99.0.1"]), token)
        self.assertEqual(frames.without_riders_for_ours(packet, loaded, ["10.99.0.2"]), loaded)
        self.assertEqual(frames.without_riders_for_ours(packet, token + b"junk", ["10.99.0.1"]), token + b"junk")
        self.wrong("size of a token", loaded)

    def test_what_is_sent_again_when_the_capture_begins(self):
        """It may end in the head of a message whose rest was sent before, and newer ones follow."""
        head, rest = votes(1)[:20], b"x" * 50
        token = struct.pack("<HBBBIIIIIIIQIIii", 0xC070, 3, 0, 0, 1, 0, 9, 0, 0, 0, 1, 1, 0, 0, 0, 0)
        sender = frames.Sender(1, 3)
        sender.frame(with_message(head, seq=5, fragment=2))
        sender.frame(token)
        sender.frame(with_message(head, seq=5, fragment=2))
        sender.frame(with_message(rest, seq=10, continuation=2, group=b""))
        sender.frame(with_message(votes(1), seq=11))
        self.assertEqual(sender.messages, 1)

    def test_a_ring_that_was_left(self):
        old, new = with_message(votes(1)), with_message(votes(1), ring=5)
        self.wrong("was left", old, new, old)

    def test_a_message_over_the_limit(self):
        part = bytes(60000)
        chain = [with_message(part, seq=n + 1, fragment=n + 1, continuation=n) for n in range(20)]
        self.wrong("over the limit", *chain[:19])

    def test_a_node_twice(self):
        join = real("join")[1]
        twice = join[:17] + struct.pack("<I", 2) + join[21:37] + join[33:37]
        self.wrong("twice", twice, node=struct.unpack_from("<I", join, 5)[0])


if __name__ == "__main__":
    unittest.main()
