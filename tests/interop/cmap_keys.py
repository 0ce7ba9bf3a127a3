"""Reads the keys that corosync-cmapctl prints, and lists those that only corosync has."""

import re

# What corosync has and totemd has not, and why.
ABSENT = [
    ("its load test and its watchdog are services that totemd lacks",
     r"internal_configuration\.service\.[47]\.|runtime\.services\.(pload|wd)\.|resources\.watchdog_timeout$"),
]


def parse(text):
    """{key: (type, value)} of what corosync-cmapctl prints; of a connection only the service is kept."""
    text = re.sub(r"^(stats\.ipcs\.service\d+)\.\d+\.0x\w+", r"\1", text, flags=re.M)
    return {key: (kind, value) for key, kind, value in re.findall(r"^(\S+) \((\w+)\) = (.*)$", text, re.M)}
