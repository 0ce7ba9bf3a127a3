#!/usr/bin/env python3
"""pvecm(8) has the commands and options of the built program."""

import re
import unittest

from pvecm_page import PAGE, help_text, page


class ManPage(unittest.TestCase):
    def setUp(self):
        self.text, self.printed = PAGE.read_text(), help_text()

    def test_it_is_up_to_date(self):
        self.assertEqual(self.text, page(self.text, self.printed), "run tests/docs/pvecm_page.py")

    def test_it_has_every_command(self):
        self.assertEqual(self.text.count("\n.SS "), len(re.findall(r"USAGE: pvecm \w", self.printed)))

    def test_a_new_option_reaches_it(self):
        printed = self.printed.replace("\nExample:", "\n  -new-one <integer> (1 - N)\n      .So many.\n\nExample:", 1)
        self.assertIn(".TP\n\\fB\\-new\\-one\\fR N\n\\&.So many.\n", page(self.text, printed))

    def test_the_details_of_an_unknown_command_are_not_dropped(self):
        with self.assertRaisesRegex(ValueError, "lacks: gone"):
            page(self.text.replace(".SS leave\n", ".SS gone\n"), self.printed)


if __name__ == "__main__":
    unittest.main()
