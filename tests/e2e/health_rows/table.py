"""What a row is, and the list to which the decorator `row` adds it."""

import dataclasses
from collections.abc import Callable


@dataclasses.dataclass
class Row:
    """`plant` causes the fault, and may return a function that lifts it. That runs before the remedy."""
    plant: Callable
    # What each node lists: a cause or cause/variant, with "!" if it is critical there. The first node's remedy is run.
    seen: dict[int, str]
    cluster: dict  # arguments of health_lab.health_cluster
    remedy: bool  # a command is printed
    healthy: list[int] | None  # nodes that have no problem in the end; by default all
    sample: bool


ROWS = []
# An edit of corosync.conf that no node may have after the remedy.
MISTAKE = "token: 1234"


def row(seen, remedy=True, healthy=None, sample=False, **cluster):
    def add(plant):
        ROWS.append(Row(plant, seen, cluster, remedy, healthy, sample))
        return plant
    return add
