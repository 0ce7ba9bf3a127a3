#!/usr/bin/env python3
"""Boot and shutdown under a real systemd: a guest's unit has /etc/pve from its start to its stop."""

import re
import shutil
import tarfile
import unittest

import booted_machines
import harness
from booted_machines import apt
from harness import wait_for
from lab import ClusterTest

# It notes what it reads. Its stop is slow, so that daemons which do not wait for it are gone by then.
GUEST = """
cat >/etc/systemd/system/guest.service <<'END'
[Unit]
Requires=quorum.target
After=quorum.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'echo start $$(cat /etc/pve/guest) >>/var/lib/guest'
ExecStop=/bin/sh -c 'sleep 1; touch /etc/pve/guest && echo stop $$(cat /etc/pve/guest) >>/var/lib/guest'
[Install]
WantedBy=multi-user.target
END
pvecm wait-quorum -timeout 30
echo 100 >/etc/pve/guest
systemctl enable --now guest
"""
SLOW_DISK = """
sed -e '/provider:/a files_follow_quorum: yes' -e '/provider:/a files_disk_wait: 0' \\
    /etc/pve/corosync.conf >/run/new.conf
pvecm config apply /run/new.conf
mkdir -p /run/systemd/system/cfsd.service.d
printf '[Service]\\nEnvironment=LD_PRELOAD=/var/lib/slow_disk.so SLOW_DISK_SYNC=/run/sync_ms' \\
    >/run/systemd/system/cfsd.service.d/slow.conf
systemctl daemon-reload
"""
DATABASE = "/var/lib/pve-cluster/cfs.db"


class OneMachine(unittest.TestCase):
    def setUp(self):
        self.machine = booted_machines.Machine()
        self.addCleanup(self.machine.close)
        self.machine.boot()
        self.addCleanup(self.show_journal)
        self.shell("pvecm create example -start -link0 10.99.0.1")
        self.shell(GUEST)

    def show_journal(self):
        if harness.failed(self):
            print(self.machine.run("journalctl", "--no-pager", "-n", "200", check=False), flush=True)

    def shell(self, script):
        return self.machine.run("sh", "-ec", script)

    def state(self, unit):
        return self.shell("systemctl show -P ActiveState " + unit)

    def wait_guest(self, *events):
        wait_for("the guest's %s" % (events,), lambda: self.shell("cat /var/lib/guest").splitlines() == [
            event + " 100" for event in events], 30)

    def test_a_guest_stops_before_the_daemons_and_a_stray_file_does_not_keep_it_down(self):
        self.shell("systemctl stop cfsd; chattr -i /etc/pve || true; echo x >/etc/pve/note; systemctl start cfsd")
        self.shell("pvecm wait-quorum -timeout 30; grep -qx x /var/lib/pve-cluster/backup/stray-files.*/note")
        self.machine.reboot()
        self.wait_guest("start", "stop", "start")

    def test_a_shutdown_waits_for_the_backlog_and_a_restart_does_not(self):
        shutil.copy(harness.library("slow_disk"), self.machine.path("/var/lib/slow_disk.so"))
        self.shell(SLOW_DISK)
        self.shell("echo 999999 >/run/sync_ms; systemctl restart cfsd; pvecm wait-quorum -timeout 20; "
                   "echo x >/etc/pve/late")
        self.shell("systemctl stop guest cfsd; test -e /run/cfsd.backlog")
        self.assertEqual(self.state("cfsd"), "inactive")
        self.shell("systemctl start cfsd")
        self.machine.reboot()
        self.assertEqual(self.shell("pvecm wait-quorum -timeout 30 >/dev/null 2>&1; cat /etc/pve/late"), "x")

    @harness.long_only
    def test_no_guest_starts_while_cfsd_has_failed(self):
        self.shell("systemctl stop guest")
        self.shell("systemctl stop cfsd; mv {0} {0}.good; rm {0}.mark; yes | head -c 9999 >{0}".format(DATABASE))
        self.shell("chattr -i /etc/pve || true; echo x >/etc/pve/note")
        self.machine.reboot()
        wait_for("cfsd to fail", lambda: self.state("cfsd") == "failed", 30)
        wait_for("quorum", lambda: "Quorate:          Yes" in self.shell("pvecm status || true"), 30)
        harness.wait_text("the journal", lambda: self.shell("journalctl -b -u wait-quorum"), "cfsd")
        self.assertEqual(self.shell("pvecm wait-quorum -timeout 1 2>/dev/null || echo $?"), "2")
        self.assertEqual([self.state(unit) for unit in ("quorum.target", "guest")], ["inactive"] * 2)
        self.shell("mv {0}.good {0}; systemctl reset-failed cfsd; systemctl start cfsd".format(DATABASE))
        self.wait_guest("start", "stop", "start")

    @harness.long_only
    def test_the_target_waits_again_when_it_is_started_again(self):
        self.shell("systemctl stop quorum.target; systemctl stop cfsd; systemctl start --no-block guest")
        wait_for("the wait", lambda: self.state("wait-quorum") == "activating", 10)
        self.assertEqual(self.state("guest"), "inactive")
        self.shell("systemctl start cfsd")
        self.wait_guest("start", "stop", "start")


@harness.long_only
class Packaged(ClusterTest):
    systemd = True

    def test_after_debians_corosync_until_the_package_is_removed(self):
        lab = self.machines(2, networks=1)
        lab.install("corosync")
        lab.install()
        lab[2].shell("rm /etc/corosync/corosync.conf")
        lab.form()
        lab[2].shell(GUEST)
        lab[2].reboot()
        wait_for("the guest", lambda: lab[2].read("/var/lib/guest") == "start 100\nstop 100\nstart 100\n", 60)

        # The advice about a crash shows the log, and so does a report.
        lab[2].shell("systemctl kill -s KILL totemd")
        lab[2].wait_unit("totemd", "failed")
        lab[2].shell("systemctl start totemd")
        advice = wait_for("advice", lambda: re.search(r"journalctl( -u \w+)+", lab[1].attempt("pvecm", "explain")[1]),
                          30)
        self.assertIn("Members[2]", lab[2].shell(advice.group()))
        lab[1].pvecm("report", "/root/report.tgz")
        with tarfile.open(lab[1].machine.path("/root/report.tgz")) as tar:
            files = {each.name.split("/", 1)[1]: tar.extractfile(each).read().decode() for each in tar}
        self.assertIn("Members[2]", files["node2/totemd.log"])
        self.assertIn("/etc/pve is mounted", files["node2/cfsd.log"])

        lab[1].shell("systemctl stop cfsd")
        self.assertIn("Operation not permitted", lab[1].attempt("touch", "/etc/pve/note")[2])
        lab[1].shell("systemctl start cfsd")
        apt(lab[1], "remove", "quorate")
        lab[1].shell("touch /etc/pve/note")


if __name__ == "__main__":
    unittest.main()
