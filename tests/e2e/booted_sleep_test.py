#!/usr/bin/env python3
"""Packaged clusters under systemd and HA's load go down to one node and back, with the manual's nightly timer."""

import os
import re
import shutil
import unittest

import harness
from harness import wait_for
from lab import ClusterTest
from machines import CONF

# As Proxmox's HA, it starts after quorum and stops before the daemons.
LOAD = """
cat >/etc/systemd/system/load.service <<'END'
[Unit]
Requires=quorum.target
After=quorum.target
[Service]
ExecStart=/usr/bin/python3 /root/proxmox_load.py agent scheduler counter %s
StandardOutput=append:/root/load.log
[Install]
WantedBy=multi-user.target
END
printf '#!/bin/sh\\ncat >>/root/mail\\n' >/usr/sbin/sendmail
chmod +x /usr/sbin/sendmail
pvecm notify on
systemctl enable --now load
"""
SUSPEND = """#!/bin/sh
systemctl kill -s STOP corosync cfsd
until rm /run/resume 2>/dev/null; do sleep 0.2; done
systemctl kill -s CONT corosync cfsd
"""


def nightly_service():
    """The unit as the manual has it. The test itself ends the machine."""
    with open(os.path.join(harness.SOURCE, "docs", "admin", "sleep.md")) as page:
        unit = re.search(r"# nightly-sleep.service\n(.*?)```", page.read(), re.S)[1]
    return unit.replace("pve1", "node1").replace("/bin/systemctl poweroff", "/bin/true")


@harness.long_only
class DownToOneAndBack(ClusterTest):
    systemd = True

    def form(self, count):
        lab = self.machines(count)
        lab.install()
        lab[1].pvecm("create", "lab", "-transport", "knet", "-start", *lab[1].links())
        lab[1].shell("sed '/provider:/a files_follow_quorum: yes' %s >/run/new; pvecm config apply /run/new" % CONF)
        for node in lab:
            if node != 1:
                node.pvecm("add", lab[1].address(), *node.links())
            for name in ("proxmox_load.py", "pve2_client.py"):
                shutil.copy(os.path.join(harness.SOURCE, "tests", "e2e", name), node.machine.path("/root"))
            node.write("/etc/systemd/system/nightly-sleep.service", nightly_service())
        for node in lab:
            node.shell(LOAD % ("manager" if node == 1 else ""))
        return lab

    def steps(self, node):
        return [line.split() for line in self.lab[node].read("/root/load.log", check=False).splitlines()]

    def wait_renewals(self, nodes, count=1):
        since = harness.now()
        for node in nodes:
            wait_for("HA's renewals on node%d" % node, lambda: count <= sum(
                step[1:] == ["agent", "ok"] and float(step[0]) > since for step in self.steps(node)), 30 + 10 * count)

    def switch_off(self, node):
        """The machine boots again at once, so it is kept from starting the cluster's units until switch_on()."""
        self.lab[node].shell("systemctl start nightly-sleep; touch /root/off")
        self.lab[node].reboot()

    def switch_on(self, node):
        self.lab[node].run("rm", "/root/off")
        self.lab[node].reboot()

    def play(self, count):
        lab = self.form(count)
        sleepers = lab.nodes()[1:]
        for node in sleepers:
            lab[node].shell("""for unit in corosync cfsd load wait-quorum quorate-notify quorate-wake; do
                mkdir -p /etc/systemd/system/$unit.service.d
                printf '[Unit]\\nConditionPathExists=!/root/off\\n' >/etc/systemd/system/$unit.service.d/off.conf
                done; systemctl daemon-reload""")
        self.wait_renewals(lab.nodes())
        for node in sleepers:
            self.switch_off(node)
        lab.wait_members([1], 20)
        self.wait_renewals([1], 10)  # longer than a problem waits for its mail
        self.assertRegex(lab[1].succeed("pvecm", "health"), "^OK: .* Keeper: node1")
        lab[1].reboot()
        lab.wait_members([1], 60)  # after a boot, the keeper waits 30 s for another node
        self.wait_renewals([1])
        for node in sleepers:
            self.switch_on(node)
        lab.wait_members(lab, 60)
        for node in lab:
            wait_for("own votes", lambda: not re.search("asleep|own_votes|votes: [^1]", node.read(CONF)), 60)
        self.wait_renewals(lab.nodes())
        written = [step for node in lab for step in self.steps(node)]
        self.assertEqual([step for step in written if step[2].startswith("E")], [])
        for node in lab:
            self.assertNotRegex(node.cfsd.log() + node.totemd.log(), "override|lowered")
            self.assertEqual(node.attempt("cat", "/root/mail")[1], "")
            names = {step[2] for step in self.steps(node) if step[1] == "counter"}
            self.assertLessEqual(names, set(lab[1].run("ls", "/etc/pve/nodes/node%d/count" % node).split()))
        harness.record("sleep", "%d nodes" % count, "%d steps of the load, none failed" % len(written))

    def test_a_sleeper_wakes_when_it_resumes(self):
        """A stand-in for systemd-suspend.service, with its dependencies, stops the daemons until /run/resume exists."""
        lab = self.machines(2, networks=1)
        lab.install()
        lab.form()
        lab[2].write("/root/suspend", SUSPEND, "755")
        for _ in range(2):
            lab[2].pvecm("sleep", "-yes")
            lab[2].shell("systemd-run --no-block -p Type=oneshot -p Requires=sleep.target -p After=sleep.target "
                         "/root/suspend")
            lab.wait_members([1], 30)
            self.assertIn("asleep", lab[1].read(CONF))
            lab[2].run("touch", "/run/resume")
            for node in lab:
                wait_for("own votes", lambda: not re.search("asleep|own_votes", node.read(CONF)), 90)

    def test_two_nodes(self):
        self.play(2)

    def test_three_nodes(self):
        self.play(3)


if __name__ == "__main__":
    unittest.main()
