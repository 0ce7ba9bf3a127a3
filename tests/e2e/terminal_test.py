#!/usr/bin/env python3
"""pvecm status, its live view and link status in a real terminal of 80 columns."""

import re
import unittest

from corosync_conf import KNET
from harness import PVECM, wait_for
from lab import ClusterTest

RED = r"\x1b\[31m"


class Terminal(ClusterTest):
    def tmux(self, *words):
        return self.lab[1].run("env", "-u", "NO_COLOR", "SHELL=/bin/sh", "tmux", "-f", "/dev/null",
                               "-S", "/run/terminal-test", *words)

    def open(self, name, command, width=80):
        self.tmux("new-session", "-d", "-s", name, "-x", str(width), "-y", "24", command + "; exec sleep 600")
        self.addCleanup(self.tmux, "kill-session", "-t", name)

    def screen(self, name, pattern):
        """Once it shows the pattern: with its colours, and with the lines joined that the terminal has wrapped."""
        def capture():
            return self.tmux("capture-pane", "-peJ", "-t", name)
        try:
            return wait_for(pattern, lambda: re.search(pattern, capture()), 30).string
        finally:
            print(capture().rstrip())

    def test_a_bad_link_is_found(self):
        lab = self.ring(3, KNET, seconds=30)
        self.open("live", PVECM + " status -watch")
        self.assertNotRegex(self.screen("live", r"(\d +node[23] +member( +up \S+ ms){2} *\n){2}"), RED + r"\d")
        self.open("sound", PVECM + " status")
        self.screen("sound", r"Links: +link 0 up; link 1 up *\nFiles: .*\n.*Health: .*\n.*pvecm status -watch\s*$")
        self.assertNotRegex(lab[1].run(PVECM, "status"), "Links:|-watch")

        # As on a busy machine. With these problems, a narrow terminal has no room for the whole list and the table.
        for node in 1, 2:
            lab[node].run("sh", "-c", "kill -STOP $0; sleep 1.2; kill -CONT $0", str(lab[node].totemd.pid()))
        self.screen("live", "was paused")
        lab.lab("network", "1", "firewall", "1", "3")
        self.screen("live", RED + r"3 +node3 +member +up .* down")
        self.open("plain", "NO_COLOR=1 %s status -watch" % PVECM)
        plain = self.screen("plain", r"(?s)Problem: .*node3 +member +up .* down")
        self.assertNotIn("\x1b", plain)
        self.assertLessEqual(max(map(len, plain.splitlines())), 80)
        self.open("narrow", "NO_COLOR=1 %s status -watch" % PVECM, 36)
        narrow = self.screen("narrow", r"(?s)Problem: .*\d more in 'pvecm explain'.*Network 1 +down")
        self.assertLessEqual(max(map(len, narrow.splitlines())), 36)
        self.open("cut", PVECM + " status")
        self.screen("cut", RED + r"Links: +link 0 up; link 1 down to node3(?s:.*)Health: +WARNING")
        self.open("links", PVECM + " link status")
        self.screen("links", r"1 +node2 +up .*\n" + RED + r"1 +node3 +down(?s:.*)do not reach node3")

        for node in lab:
            node.write("/etc/corosync/corosync.conf", lab.conf().replace("nodeid: 3", "nodeid: 3\nasleep: yes"))
        lab[1].tool("corosync-cfgtool", "-R", check=True)
        lab[3].totemd.stop()
        self.assertNotRegex(self.screen("live", r"(?s)Asleep: node3.*\n3 +node3 +asleep"), RED + r"\d")


if __name__ == "__main__":
    unittest.main()
