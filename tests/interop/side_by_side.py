"""Cases that each play one row of a table in labs of their own, and mostly wait."""

import os
import unittest
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Callable


class SideBySide(unittest.TestCase):
    """The cases that this run has chosen play in the background, and each awaits its own.

    So a case that is run by name plays alone. QUORATE_TWINS=N: how many play at once."""

    AT_ONCE = 6

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        cls.plays: dict[str, Callable[[], Any]] = {}
        cls.chosen: list[str] = []
        cls.started: dict[str, Future] = {}

    def __init__(self, method: str = "runTest") -> None:
        super().__init__(method)
        if method in getattr(self, "plays", ()) and not hasattr(getattr(self, method), "__unittest_skip__"):
            self.chosen.append(method)

    @classmethod
    def add(cls, name: str, play: Callable[[], Any], judge: Callable[[Any, Any], None], *marks: Callable) -> None:
        """Adds the case test_NAME, which calls judge(case, play()). `marks` are its decorators."""
        def case(self: SideBySide) -> None:
            if not cls.started:
                pool = ThreadPoolExecutor(int(os.environ.get("QUORATE_TWINS", cls.AT_ONCE)))
                cls.addClassCleanup(pool.shutdown, cancel_futures=True)
                cls.started = {method: pool.submit(cls.plays[method]) for method in dict.fromkeys(cls.chosen)}
            judge(self, cls.started["test_" + name].result())
        cls.plays["test_" + name] = play
        for mark in marks:
            case = mark(case)
        setattr(cls, "test_" + name, case)
