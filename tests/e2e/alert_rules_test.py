#!/usr/bin/env python3
"""promtool accepts the alert rules of packaging/prometheus, and their tests pass."""

import os
import subprocess
import unittest

import harness


class AlertRules(unittest.TestCase):
    def test_promtool(self):
        unpacked = os.path.join(harness.BUILD, "promtool")
        subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), unpacked, "promtool"], check=True)
        for words in ("check", "rules", "quorate.rules.yml"), ("test", "rules", "quorate.rules_test.yml"):
            done = subprocess.run([os.path.join(unpacked, "usr/bin/promtool"), *words], text=True, capture_output=True,
                                  cwd=os.path.join(harness.SOURCE, "packaging", "prometheus"))
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
