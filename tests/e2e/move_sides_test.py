#!/usr/bin/env python3
"""quorate-move sends a node all that it needs, and nothing of the side that coordinates."""

import re
import unittest

import move_scripts

MOVE = move_scripts.PACKAGING / "move"
TOKEN = re.compile(r"""\\.|\$\(|[()"']|--[\w-]+ \w+|[\w$/.{=-]+""", re.S)
# Where a function is named that a node is to run. `within` runs a further one.
REQUEST = re.compile(r'(?:\b(?:on|step) "[^ ]+"|\beverywhere (?:on|step)|\bask_nodes) (?:within \d+ )?"?([\w$]+)')


def words(code):
    """The words of shell code that may name a function: those outside quotes, or in a $( ) within them."""
    within = []
    for token in TOKEN.findall(code):
        quote = within[-1] if within and within[-1] in "\"'" else ""
        if token == quote or (token == ")" and within and not quote):
            within.pop()
        elif (token == "$(" and quote != "'") or (token in ("(", '"', "'") and not quote):
            within.append(token)
        elif not quote:
            yield token
    assert not within, code


class Sides(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sent = move_scripts.sent_functions()
        cls.all = move_scripts.functions(move_scripts.shell("declare -f"))

    def test_calls_are_told_from_text(self):
        code = """a "b $(c 'd $(e)' "f" | g) h" $i && within 5 j --update k; case $l in m) n ;; esac"""
        self.assertEqual([word for word in words(code) if len(word) == 1 and word.isalpha()], list("acgjmn"))

    def test_only_the_nodes_side_is_sent(self):
        def defined(files):
            return {name for file in files for name in re.findall(r"(?m)^(\w+)\(\)", file.read_text())}
        self.assertEqual(self.sent.keys() - defined([move_scripts.PACKAGING / "debian/functions"]),
                         defined(MOVE.glob("node/*.sh")))
        self.assertEqual(self.sent.keys() & defined(MOVE.glob("*.sh")), set())

    def test_a_sent_function_calls_only_sent_ones(self):
        self.assertIn("stop_here", self.all.keys() - self.sent.keys())
        for name, body in self.sent.items():
            self.assertEqual(set(words(body)) & self.all.keys() - self.sent.keys(), set(), name + " calls these")

    def test_a_node_is_asked_only_for_sent_functions(self):
        asked = {name for body in self.all.values() for name in REQUEST.findall(body)}
        self.assertLess({"facts", "take_turn", "ask_apt", "is_as_sound_as", "switch_to_$1"}, asked)
        for daemon in "cfsd", "pmxcfs":
            self.assertEqual({name.replace("$1", daemon) for name in asked} - self.sent.keys(), set())

    def test_a_node_stops_at_a_variable_that_it_was_not_sent(self):
        said = move_scripts.shell("""on here eval 'echo $state $turn_unfinished; echo $work; echo on' || echo failed""")
        self.assertRegex(said, r"\A/var/lib/quorate-move 4\n.*work: unbound variable\nfailed\n\Z")

    def test_each_shared_variable_is_read(self):
        """shellcheck cannot tell, since it sees variables.sh alone."""
        declared = re.sub(r"#.*|declare( -\w)?|=\S*", "", (MOVE / "variables.sh").read_text().split("\n{\n")[1])
        read = set(re.findall(r"\$\{?[#!]?(\w+)", "".join(self.all.values())))
        self.assertEqual(set(re.findall(r"\w+", declared)) - read, set())


if __name__ == "__main__":
    unittest.main()
