"""A cluster in which node2 has guests and settings. Its machines take their names from /etc/hostname at boot."""

import os
import stat

import power_cuts
from machines import CONF

OLD, NEW = "node2", "alpha"
QNETD = 3  # the machine of a pair's quorum device
STEP_FILES = ("/etc/hostname", "/etc/hostname.pvecm-new", "/etc/hosts")
HOST_FILES = (*STEP_FILES, "/etc/hostname.pvecm-old")
KNET = r"s/udpu/knet/; s/token: 1000/token: 3000/; s/votequorum/&\n  files_follow_quorum: yes/"
# NAME stands for the node's name. Each "node2" is something else.
FILES = {
    "nodes/NAME/qemu-server/200.conf": "scsi0: node2:vm-200-disk-0\n",
    "nodes/NAME/lxc/201.conf": "hostname: node2\n",
    "nodes/NAME/host.fw": "[OPTIONS]\nenable: 1\n",
    "nodes/NAME/priv/own/key": "secret\n",
    "storage.cfg": "# node2\nzfspool: node2\n\tpool node2\n\tnodes  node2-b,NAME\n",
    "ha/rules.cfg": "node-affinity: home\n\tnodes NAME:2,node1:1\n\tresources vm:200\n",
}
MORE_FILES = {
    "ha/groups.cfg": "group: node2\n\tnodes node22,NAME:1\n",
    "multipath.cfg": "wwid: 3600a0980\n\talias node2\n\tnodes node1,NAME\n",
    "jobs.cfg": "vzdump: nightly\n\tnode NAME\n\tstorage node2\n",
    "vzdump.cron": "0 1 * * *           root vzdump 200 --node NAME --storage node2\n",
    "replication.cfg": "local: 200-0\n\ttarget node1\n\tsource NAME\n",
    "mapping/pci.cfg": "gpu\n\tmap id=8086:1234,node=NAME,path=0000:01:00\n",
    "mapping/usb.cfg": "key\r\n\tmap id=1234:5678,node=NAME\r\n",
    "mapping/directory.cfg": "share\n\tmap node=NAME,path=/srv/node2",
    "user.cfg": "acl:1:/nodes/NAME:anna@pve:PVEAdmin:\nacl:1:/storage/node2:anna@pve:PVEAdmin:\n",
}


class NamingPower(power_cuts.Power):
    """Its disks also have the files that name the host."""

    def disk(self, machine: int) -> dict[str, power_cuts.File]:
        files = super().disk(machine)
        for path in HOST_FILES:
            if os.path.exists(self.roots[machine] + path):
                files[path] = power_cuts.File(stat.S_IFREG | 0o644, 0, self.read(machine, path).encode())
        return files

    def load(self, disks: power_cuts.Disks) -> None:
        self.off(disks)
        for machine in disks:
            self.lab[machine].run("rm", "-f", *HOST_FILES)
        super().load(disks)

    def boot(self, *machines: int) -> None:
        for machine in machines:
            self.lab[machine].shell("hostname -F /etc/hostname; if compgen -G '/etc/corosync/qdevice/enabled-*'; "
                                    "then touch %s; fi" % power_cuts.ENABLED)
        super().boot(*machines)


class EveryStepRecorder(power_cuts.Recorder):
    """Keeps a cut after each rename and removal by pvecm, except those of locks and of its own drafts."""

    def note(self, step: str) -> None:
        _, program, call, path = step.split(" ", 3)
        is_draft = "/priv/lock/" in path or "pvecm-" in path or path.startswith(("/run/", "/var/lib/"))
        if call != "sync" and (path in (*STEP_FILES, CONF) or program == "pvecm" and not is_draft):
            self.cuts[len(self.cuts)] = self.copy(step)
