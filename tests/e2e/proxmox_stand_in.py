"""The script proxmox-pvecm, which stands in for Proxmox's own program, and a fingerprint to give to it."""

import os

import harness

STAND_IN = os.path.join(harness.SOURCE, "tests", "e2e", "proxmox-pvecm")
CERTIFICATE = ":".join(["AB"] * 32)


def stand_in():
    with open(STAND_IN) as script:
        return script.read()
