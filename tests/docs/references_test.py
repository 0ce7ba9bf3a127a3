#!/usr/bin/env python3
"""The docs name only pages, headings, paths and property ids that exist, and a planted fault is found."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from references import Repository

ROOT = Path(__file__).resolve().parents[2]

# A small repository that uses every kind of reference correctly.
GOOD = {
    "README.md": "# Top\n\n[guide](docs/guide.md#first-steps-with-ringconf), [folder](docs/), [here](#top),\n"
                 "[web](https://example.org/elsewhere.md#nothing), docs/guide.md, ./check, /etc/totem/other.\n",
    "check": "cat $here/docs/guide.md ../README.md\n",
    "docs/internals/glossary.md": "<!-- outside pages -->\n| `wire.md` 5 | [guide](../guide.md) |\n<!-- end -->\n",
    "docs/reference/properties.md": "| id | name | property |\n| E4 | atomicity | Same set. |\n"
                                    "| E2.1 | self | Included. |\n| E3b | sent | Sent. |\n",
    "docs/guide.md": "# First steps, with `ring.conf`\n\nE4, E2.1 and E3b. See properties.md, `totem/core/node.h`,\n"
                     "`totem/core/node`, `totem/core/{node,codec}.h`, `node.h`, `core/co*.h`, read/write, -O2.\n"
                     "| <a id=\"row\"></a>a [row](#row) |\n"
                     "## Twice\n## Twice\n[second](#twice-1), `array[1](x)`\n```\n# not a heading\n```\n",
    "packaging/man/totemd.8": "See \\fIdocs/guide.md\\fR.\n",
    "totem/core/node.h": "// E4; wire.md 5, docs/guide.md; paper size A4.\n",
    "totem/core/codec.h": "",
    "build/gone.md": "[generated](nowhere.md)\n",
}

# The file, the line that is appended to it, and the problem that must be reported there.
PLANTED = [
    ("README.md", "[x](docs/gone.md)", "broken link: docs/gone.md"),
    ("README.md", "[x](guide.md)", "broken link: guide.md"),
    ("README.md", "[x](docs/gone.md \"title\")", "broken link: docs/gone.md"),
    ("README.md", "[x]: docs/gone.md", "broken link: docs/gone.md"),
    ("README.md", "[x](docs/guide.md#gone)", "no such heading: docs/guide.md#gone"),
    ("README.md", "[x](docs/guide.md#not-a-heading)", "no such heading: docs/guide.md#not-a-heading"),
    ("README.md", "[gone.md](docs/guide.md)", "no such page: gone.md"),
    ("README.md", "Run `./gone`.", "no such path: gone"),
    ("README.md", "As E9 says.", "property E9 is not defined in docs/reference/properties.md"),
    ("docs/guide.md", "[x](#twice-2)", "no such heading: #twice-2"),
    ("docs/guide.md", "See gone.md.", "no such page: gone.md"),
    ("docs/guide.md", "See `docs/gone.md`.", "no such page: docs/gone.md"),
    ("docs/guide.md", "See reference/properties.md#gone.", "no such heading: reference/properties.md#gone"),
    ("docs/guide.md", "See wire.md 5.", "no such page: wire.md"),
    ("docs/guide.md", "In `totem/daemon`.", "no such path: totem/daemon"),
    ("docs/guide.md", "In totem/core/gone.h.", "no such path: totem/core/gone.h"),
    ("docs/guide.md", "In `totem/core/gone.h`.", "no such path: totem/core/gone.h"),
    ("docs/guide.md", "In `totem/core/{node,gone}.h`.", "no such path: totem/core/gone.h"),
    ("docs/guide.md", "In `gone/node.h`.", "no such file: gone/node.h"),
    ("docs/guide.md", "In `ode.h`.", "no such file: ode.h"),
    ("docs/guide.md", "It holds (E2.2).", "property E2.2 is not defined in docs/reference/properties.md"),
    ("docs/guide.md", "It holds (E4b).", "property E4b is not defined in docs/reference/properties.md"),
    ("docs/guide.md", "Row D2.", "property D2 is not defined in docs/reference/properties.md"),
    ("docs/internals/glossary.md", "See `wire.md`.", "no such page: wire.md"),
    ("docs/reference/properties.md", "| E5 | | |", "property E5 is not defined in docs/reference/properties.md"),
    ("packaging/man/totemd.8", "See \\fIgone.md\\fR.", "no such page: gone.md"),
    ("totem/core/node.h", "// See docs/gone.md.", "no such page: docs/gone.md"),
    ("totem/core/node.h", "// Checks E7.1.", "property E7.1 is not defined in docs/reference/properties.md"),
]


def problems_of(files):
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            path = Path(folder, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        return Repository(Path(folder)).problems()


class References(unittest.TestCase):
    def test_this_repository(self):
        repository = Repository(ROOT)
        self.assertLessEqual({"E4", "E2.1", "S3"}, repository.properties)
        problems = repository.problems()
        self.assertFalse(problems, "\n" + "\n".join(problems))

    def test_the_index_links_to_every_page(self):
        index = (ROOT / "docs/README.md").read_text(encoding="utf-8")
        pages = [page.relative_to(ROOT / "docs").as_posix() for page in ROOT.glob("docs/*/*.md")]
        self.assertIn("admin/guide.md", pages)
        self.assertEqual([], [page for page in pages if f"]({page})" not in index])

    def test_the_packages_get_the_readme_and_all_that_is_linked(self):
        listed = subprocess.check_output([ROOT / "packaging/list-docs"], text=True).split()
        self.assertLessEqual({"README.md", "docs/report.png", "docs/admin/guide.md", "SECURITY.md"}, set(listed))
        linked = {os.path.normpath(Path(page).parent / link) for page in listed if page.endswith(".md")
                  for link in re.findall(r"\]\((?!http)([^#)]+)", (ROOT / page).read_text(encoding="utf-8"))}
        self.assertEqual(linked - set(listed) - set(map(os.path.dirname, listed)), set())
        self.assertEqual([name for name in listed if not (ROOT / name).is_file()], [])

    def test_correct_references_pass(self):
        self.assertEqual([], problems_of(GOOD))

    def test_each_planted_fault_is_reported_at_its_line(self):
        for name, fault, problem in PLANTED:
            with self.subTest(file=name, fault=fault):
                line = GOOD[name].count("\n") + 1
                self.assertEqual([f"{name}:{line}: {problem}"], problems_of({**GOOD, name: GOOD[name] + fault + "\n"}))


if __name__ == "__main__":
    unittest.main()
