#!/usr/bin/env python3
"""Bash completion offers the tools and options of totemctl, and the names of the cluster's nodes."""

import os
import unittest

import harness
import machines
from lab import ClusterTest

# As bash calls the function, for the words that follow.
COMPLETE = '. "$0"; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); "_$1" "$1"; echo "${COMPREPLY[@]}"'
NODES = """totem {
  cluster_name: lab
}
nodelist {
  node {
    name: uno
  }
  node {
    nodeid: 2
    name: due.lan
  }
  node {
    name: $(echo a)
  }
}
"""


class Completion(ClusterTest):
    def test_what_is_offered(self):
        lab = self.machines(1, networks=1)
        lab[1].write(machines.CONF, NODES)
        for line, offered in {
            "pvecm delnode ": "due.lan uno", "pvecm delnode -yes u": "uno", "pvecm delnode uno ": "",
            "pvecm explain -without d": "due.lan", "pvecm conflict keep u": "uno",
            "pvecm sleep uno -keeper d": "due.lan",
            "pvecm link add 1 u": "uno=", "pvecm help delnode ": "", "pvecm status ": "", "pvecm health -j": "-json",
            "totemctl q": "quorum", "totemctl c": "cfg cmap cpg", "totemctl cfg -R": "-R", "totemctl cfg --j": "--json",
            "totemctl explain --w": "--without", "totemctl explain --without u": "uno", "totemctl wake d": "due.lan",
            "totemctl notify o": "off on", "totemctl health --": "--json",
        }.items():
            words = line.split(" ")
            script = os.path.join(harness.SOURCE, "packaging", "completion", words[0])
            said = lab[1].succeed("bash", "-c", COMPLETE, script, *words)
            self.assertEqual(" ".join(sorted(said.split())), offered, line)


if __name__ == "__main__":
    unittest.main()
