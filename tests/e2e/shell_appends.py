"""Shells that append numbered lines to shared files, and whether the files agree with their exit statuses."""

import collections
from typing import Dict, Iterable, List, Set

# NODE DIRECTORY LOG PAUSE: appends "NODE NUMBER" until LOG.stop exists, and logs each line with the exit status of its
# echo. It never creates DIRECTORY, so it fails while nothing is mounted.
SCRIPT = """
n=0
while [ ! -e "$3.stop" ]; do
    n=$((n + 1))
    { echo "$1 $n" >>"$2/lines$((n / 1000))"; } 2>/dev/null
    echo "$1 $n $?" >>"$3"
    sleep "$4"
done
"""


def read_log(text: str) -> Dict[str, bool]:
    """For each line that a shell tried to append, whether that succeeded. An unfinished last line is ignored."""
    entries = (entry.rpartition(" ") for entry in text.split("\n")[:-1])
    return {line: status == "0" for line, _, status in entries}


def lost(told: Dict[str, bool], found: Iterable[str]) -> Set[str]:
    return {line for line, succeeded in told.items() if succeeded} - set(found)


def violations(told: Dict[str, bool], lines: List[str], saved: Iterable[str] = ()) -> List[str]:
    """`lines` are those of the files, in order; `saved` those that can be restored."""
    said = ["%r was acknowledged and is lost" % line for line in sorted(lost(told, [*lines, *saved]))]
    said += ["nobody wrote %r" % line for line in lines if line not in told]
    said += ["%r is there %d times" % each for each in collections.Counter(lines).items() if each[1] > 1]
    last: Dict[str, int] = {}
    for line in filter(told.get, lines):
        node, number = line.split()
        if int(number) < last.get(node, 0):
            said.append("%r is out of order" % line)
        last[node] = int(number)
    return said
