#!/usr/bin/env python3
"""A program sees the same on Quorate as on corosync with the real pmxcfs, whose answers are in tests/data/oracle.

The README there says how to check or renew them. SCENES="cut reload" plays only these scenes.
QUORATE_TWINS=N: how many run at once."""

import contextlib
import os
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
from oracle_admitted import ADMITTED, admitted  # noqa: E402
from oracle_facts import RECORDINGS, differences, format_steps, recording  # noqa: E402
from oracle_lab import DEADLINE, Lab  # noqa: E402
from oracle_scenes import SCENES, START  # noqa: E402

CHOSEN = os.environ.get("SCENES", "").split() or list(SCENES)
# pmxcfs does not say when it has caught up, and caches some answers for 3 s.
QUIET_SECONDS = 4


def play(scene, player, **options):
    """{title: what `player(lab, step)` returns}"""
    with contextlib.closing(Lab(**options)) as lab:
        results = {}
        for step in START + SCENES[scene]:
            try:
                results[step.title] = player(lab, step)
            except AssertionError as error:
                raise AssertionError("%s\nin the step %r: %s" % (lab.logs(), step.title, error)) from None
        return results


def record(lab, step):
    """The facts, once they have stopped changing."""
    seen = []

    def quiet(facts):
        if not seen or facts != seen[-1][1]:
            seen.append((harness.now(), facts))
        assert seen[-1][0] < seen[0][0] + DEADLINE, "still changing: %s" % differences(seen[-2][1], facts)
        return harness.now() > seen[-1][0] + QUIET_SECONDS
    return lab.play(step, quiet)


class Comparison:
    """After each step, it waits for the recorded facts. So a busy machine makes it slower, but not wrong."""

    def __init__(self, recorded):
        self.recorded, self.used = recorded, set()
        self.wrong = {}  # each difference that is not admitted, and the step that showed it first

    def judge(self, title, facts):
        """Each new difference, and the first entry that admits it or None."""
        return {each: admitted(each, title, facts)
                for each in differences(self.recorded[title], facts) if each not in self.wrong}

    def __call__(self, lab, step):
        times = []

        def final(facts):
            times.append(harness.now())
            timeout = QUIET_SECONDS if self.wrong else DEADLINE  # a scene that has failed need not wait long again
            return all(self.judge(step.title, facts).values()) or times[-1] > times[0] + timeout
        verdicts = self.judge(step.title, lab.play(step, final))
        self.used.update(verdicts.values())
        self.wrong.update({each: step.title for each, entry in verdicts.items() if not entry})


class Scenes(unittest.TestCase):
    maxDiff = None

    def each_scene(self, check):
        """Returns whether all scenes were played and have passed."""
        with ThreadPoolExecutor(int(os.environ.get("QUORATE_TWINS", "3"))) as pool:
            runs = {scene: pool.submit(check, scene) for scene in CHOSEN}
        for scene, run in runs.items():
            with self.subTest(scene):
                run.result()
        return runs.keys() == SCENES.keys() and not any(run.exception() for run in runs.values())

    def test_quorate_answers_as_recorded(self):
        used = set()

        def check(scene):
            comparison = Comparison(recording(scene))
            play(scene, comparison)
            used.update(comparison.used)
            if comparison.wrong:
                self.fail("".join("\n%s: %s" % (title, each) for each, title in comparison.wrong.items()))
        if self.each_scene(check):
            self.assertEqual([entry for entry in ADMITTED if entry not in used], [], "these admit nothing")

    @harness.long_only
    @unittest.skipUnless(os.environ.get("PMXCFS"), "needs PMXCFS=PROGRAM")
    def test_pmxcfs_answers_as_recorded(self):
        program = str(Path(os.environ["PMXCFS"]).resolve(strict=True))

        def check(scene):
            steps = play(scene, record, pmxcfs=program)
            start = {step.title: steps.pop(step.title) for step in START}
            texts = {scene: format_steps(steps, start[START[-1].title]), "start": format_steps(start, {})}
            for name, text in texts.items():
                if os.environ.get("RENEW") == "1":
                    (RECORDINGS / (name + ".txt")).write_text(text, "utf-8")
                else:
                    self.assertEqual((RECORDINGS / (name + ".txt")).read_text("utf-8"), text)
        self.each_scene(check)

    def assert_files_stay_equal_beside_the_last_release(self, scene):
        def equal_files(lab, step):
            lab.act(step)
            for node in step.ring:  # cfsd writes this file by itself
                lab.until(node, "$ test -s /etc/pve/corosync.conf")
            first, *others = lab.files(step.ring)
            for other in others:
                self.assertEqual(first, other)
        old = harness.released()
        for node in 1, 2:  # the first makes most calls, and the second suffers the faults
            with self.subTest(old=node):
                play(scene, equal_files, programs={node: old})


for chosen in CHOSEN:
    def case(self, scene=chosen):
        self.assert_files_stay_equal_beside_the_last_release(scene)
    setattr(Scenes, "test_files_stay_equal_beside_the_release_in_" + chosen.replace("-", "_"), harness.long_only(case))


if __name__ == "__main__":
    unittest.main()
