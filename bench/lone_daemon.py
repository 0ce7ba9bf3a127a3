"""cfsd and the real pmxcfs, each alone in local mode on a machine of its own, with the same guests."""

import contextlib
import os
import tempfile
from collections.abc import Iterator

import harness
import pmxcfs_db
from corosync_conf import UDPU
from lab import Cluster

GUEST = "nodes/node1/qemu-server/%d.conf"
CONFIG = """agent: 1
boot: order=scsi0;net0
cores: 4
cpu: x86-64-v2-AES
ide2: none,media=cdrom
memory: 8192
meta: creation-qemu=9.0.2,ctime=1730000000
name: vm{0}
net0: virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1
numa: 0
ostype: l26
scsi0: local-lvm:vm-{0}-disk-0,iothread=1,size=32G
scsihw: virtio-scsi-single
smbios1: uuid=3f1c2a9e-7d54-4b1e-9a36-0c8e5d2f7b41
sockets: 1
tags: production;web
vmgenid: 9b7e4c10-52a8-4f6d-b3e1-6a2d8c0f5e97
"""


def start(lab: Cluster, program: str, folder: str, guests: int) -> None:
    pmxcfs_db.write(folder + "/config.db",
                    [(GUEST % guest, CONFIG.format(guest).encode()) for guest in range(100, 100 + guests)])
    lab[1].run("mount", "--mkdir", "--bind", folder, "/var/lib/pve-cluster")
    lab.lab("start", "1", "files", program, "-f", "-l")
    harness.wait_for("the files", lambda: lab[1].run("sh", "-c", "echo >/etc/pve/nodes/ready && echo ok",
                                                     check=False) == "ok\n", 60)


@contextlib.contextmanager
def both(pmxcfs: str, guests: int) -> Iterator[list[Cluster]]:
    """The machine of cfsd, and that of pmxcfs."""
    with contextlib.ExitStack() as stack:
        labs = []
        for program in os.path.join(harness.BIN, "cfsd"), pmxcfs:
            folder = stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))
            labs.append(stack.enter_context(contextlib.closing(Cluster(1, UDPU))))
            start(labs[-1], program, folder, guests)
        yield labs
