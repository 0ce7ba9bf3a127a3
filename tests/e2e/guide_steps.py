"""Runs a step of the guide on a machine, and compares what it prints with what the guide shows."""

import re

from harness import wait_for

RENAMED = {4: 2}  # the prompt node4 is that of machine 2


def follow(test, lab, step, renamed=RENAMED):
    """Runs a step. It must print what is shown, and succeed unless that is about a missing quorum."""
    def run():
        status, out, _ = lab[renamed.get(step.node, step.node)].attempt(
            "bash", "-c", "exec 2>&1; " + step.command, typed="y\n" if step.command.startswith("apt ") else "")
        return status, re.sub(r"(?m)^bash: line \d+:", "bash:", out)

    if step.command.startswith("cat "):  # a write waits for a busy node for 100 ms only
        wait_for(repr(step), lambda: step.matches(run()[1]), 10)
        return
    status, printed = run()
    test.assertTrue(step.matches(printed), "%s printed:\n%s" % (step, printed))
    test.assertEqual(status != 0, bool(re.search("Permission denied|no quorum", step.output)), (step, printed))
