#!/usr/bin/env python3
"""The Debian packages on machines that systemd has booted: their units, the exchange with corosync, upgrades and
purges."""

import re
import shutil
import subprocess
import unittest

import harness
import machines
import move_cluster
from booted_machines import apt
from corosync_conf import KNET, UDPU
from harness import wait_for
from lab import ClusterTest
from move_cluster import start_qnetd

ARBITER = 3
PACEMAKER = """
crm_attribute --name stonith-enabled --update false
cibadmin --create --scope resources --xml-text '<primitive id="job" class="systemd" type="job"/>'
"""
CLIENT = "[Unit]\nRequires={0}.service\nAfter={0}.service\n[Service]\nExecStart=sleep infinity\n"
# As Debian's unit, but ordered, so that it always ends before the ring daemon.
SBD = """[Unit]
PartOf=corosync.service
After=corosync.service
RefuseManualStart=true
RefuseManualStop=true
[Service]
ExecStart=sleep infinity
[Install]
RequiredBy=corosync.service
"""
NEWER_COROSYNC = '#!/bin/sh\n[ "$1" = -v ] || { echo "this build has no udpu"; exit 8; }\n'
# A dpkg that answers once from the saved status, as the real one does if a run of dpkg ends while it reads.
STALE_DPKG = """#!/bin/sh
echo >>/run/reads
! rm /run/stale || set -- --admindir=/root/saved "$@"
exec /usr/bin/dpkg "$@"
"""
# As pve-manager, which reloads pvestatd on this trigger.
INTERESTED_PACKAGE = r"""
mkdir -p /tmp/manager/DEBIAN; cd /tmp/manager/DEBIAN
printf '%s: %s\n' Package manager Version 1 Architecture all Maintainer root Description stand-in >control
echo interest-noawait pve-api-updates >triggers
printf '#!/bin/sh\necho "$@" $(systemctl is-active cfsd) >>/run/triggered\n' >postinst; chmod +x postinst
dpkg-deb -b /tmp/manager; dpkg -i /tmp/manager.deb
"""
# It has only the maintainer scripts of that release.
PACKAGE_0_1_0 = r"""
mkdir -p /tmp/old/DEBIAN; cd /tmp/old/DEBIAN; cp /root/preinst /root/postrm .
printf '%s: %s\n' Package quorate Version 0.1.0 Architecture all Maintainer root Description stand-in >control
dpkg-deb -b /tmp/old; dpkg -i /tmp/old.deb
"""
BROKEN_LINKS = r"""
grep -roP --include='*.md' '\]\((?!http)\K[^#)]+' /usr/share/doc/quorate | while IFS=: read -r page link; do
    [ -e "${page%/*}/$link" ] || echo "$page:$link"
done
"""
KEPT = """
sha256sum /etc/corosync/{corosync.conf,authkey} /etc/default/corosync
ls -d /var/lib/corosync/ringid_* /var/log/corosync
"""


def released_package():
    """The package of the last release, which is built at the first call."""
    return subprocess.check_output([harness.BUILD_RELEASED, "--package", harness.LAST_RELEASE], text=True).strip()


@harness.long_only
class OneMachine(ClusterTest):
    systemd = True

    def test_proxmox_is_told_to_reload_its_services_once_cfsd_runs(self):
        lab = self.machines(1, UDPU)
        lab[1].shell(INTERESTED_PACKAGE)
        lab.install()
        self.assertEqual(lab[1].shell("tail -n 1 /run/triggered").split(), ["triggered", "pve-api-updates", "active"])

    def test_the_installed_manual_has_the_limits_and_no_broken_link(self):
        lab = self.machines(1, UDPU)
        lab.install()
        self.assertIn("## Limits", lab[1].shell("cd /usr/share/doc/quorate; cat README.md"))
        self.assertEqual(lab[1].shell(BROKEN_LINKS).split(), [])

    def test_what_0_1_0_has_left_is_replaced_or_purged_without_harm(self):
        lab = self.machines(3, UDPU)
        for node in 2, 3:
            for script in "preinst", "postrm":
                shutil.copy("%s/tests/data/package_0.1.0/%s" % (harness.SOURCE, script),
                            lab[node].machine.path("/root"))
            lab[node].shell(PACKAGE_0_1_0)
        lab.install("quorate", [1, 2])
        self.assertEqual(*(lab[node].shell("dpkg-divert --list | sort") for node in (1, 2)))
        lab.install("quorate-totemd", [3])
        lab[3].shell("dpkg --purge quorate")
        self.assertEqual(lab[3].shell("dpkg-divert --list quorate; systemctl is-enabled corosync"), "enabled\n")

    def test_install_create_purge(self):
        lab = self.machines(1, UDPU)
        lab.install()
        run = lab[1].machine.run
        self.assertEqual(run("systemctl", "is-active", "pve-cluster"), "active")
        run("pvecm", "create", "example")
        self.assertEqual(run("systemctl", "is-active", "corosync", "totemd", "cfsd").split(), ["active"] * 3)
        harness.wait_text("the journal", lambda: run("journalctl", "-u", "corosync"), "Members[1]: 1")
        lab[1].shell("echo kept >/etc/pve/file")

        # Both names are one unit, so no other ring daemon can start at the next boot.
        run("systemctl", "disable", "corosync")
        run("systemctl", "enable", "totemd")
        self.assertEqual(run("systemctl", "is-enabled", "corosync"), "enabled")

        run("systemctl", "stop", "totemd")
        run("systemctl", "start", "--no-block", "quorum.target")
        harness.wait_text("the journal", lambda: run("journalctl", "-u", "wait-quorum"), "waiting: ")
        self.assertEqual(run("systemctl", "is-active", "quorum.target", check=False), "inactive")
        run("systemctl", "start", "totemd")
        lab[1].wait_unit("quorum.target")

        key = run("sha256sum", "/etc/corosync/authkey")
        run("dpkg", "--purge", "quorate")
        self.assertEqual(run("pgrep", "-x", "totemd|cfsd", check=False), "")
        self.assertEqual(run("sha256sum", "/etc/corosync/authkey"), key)
        self.assertEqual(run("sh", "-c", "dpkg-divert --list 'quorate*'; find /etc/systemd/system -xtype l"), "")
        run("rmdir", "/etc/pve")  # no longer immutable
        run("dpkg", "-i", "/root/quorate.deb")
        run("pvecm", "wait-quorum", "--timeout", "20")
        self.assertEqual(run("cat", "/etc/pve/file"), "kept")

    def test_what_scripts_expect_of_the_package_corosync(self):
        lab = self.machines(1, UDPU)
        lab.install("quorate-totemd")
        self.assertEqual(lab[1].run("sh", "-c", "ls -d /etc/pve /usr/bin/pvecm /usr/sbin/cfsd 2>/dev/null || true"), "")
        lab[1].write(machines.CONF, "invalid")
        lab[1].write("/etc/corosync/other.conf", lab.conf().replace("to_syslog: no", "to_syslog: yes"))
        lab[1].write("/etc/default/corosync", 'COROSYNC_OPTIONS="-c /etc/corosync/other.conf"\n')
        lab[1].shell("systemctl start totemd")
        lab.wait_members([1], 20)
        self.assertRegex(lab[1].succeed("corosync-blackbox"), r"(?s)frames in use.* s ago: installed")

        lab[1].write("/etc/booted-cmdline", "nocluster\n")
        lab[1].reboot()
        lab[1].wait_unit("multi-user.target")
        self.assertEqual((lab[1].unit("corosync"), lab[1].unit("corosync", "ConditionResult")), ("inactive", "no"))

    def test_only_what_ran_is_started_again(self):
        lab = self.machines(1, UDPU)
        lab.install("corosync")
        units = {"client": "corosync", "indirect": "client", "stopped": "corosync"}
        for name, required in units.items():
            lab[1].write("/etc/systemd/system/%s.service" % name, CLIENT.format(required))
        lab[1].write(machines.CONF, lab.conf())
        lab[1].write("/etc/systemd/system/sbd.service", SBD)
        lab[1].shell("systemctl enable sbd; systemctl disable corosync; systemctl restart corosync")
        for package in "quorate-totemd", "quorate", "corosync":
            lab[1].shell("systemctl start %s; systemctl stop stopped" % " ".join(units))
            if package == "corosync":
                lab.install(package)
            else:  # unlike apt, dpkg removes the other package after the new one is unpacked
                lab[1].shell("dpkg -i /root/%s.deb" % package)
                self.assertIn(machines.CONF, lab[1].shell("dpkg-divert --list"))
            lab[1].wait_unit("indirect")
            self.assertEqual(lab[1].unit("stopped"), "inactive", package)
            self.assertEqual(lab[1].unit("corosync", "UnitFileState"), "disabled", package)
            lab[1].wait_unit("quorate-resume", "inactive")
            self.assertEqual(lab[1].unit("sbd"), "active", package)
            self.assertNotIn("Failed with result", lab[1].shell("journalctl --sync; journalctl -u quorate-resume"))

    def test_a_stale_status_does_not_end_the_wait_for_a_ring_daemon(self):
        lab = self.machines(1, UDPU)
        lab[1].write("/usr/local/bin/dpkg", STALE_DPKG, "755")
        lab.install("quorate-totemd")
        lab[1].write(machines.CONF, lab.conf())
        lab[1].write("/etc/systemd/system/client.service", CLIENT.format("corosync"))
        lab[1].shell("systemctl start client; install -D -t /root/saved /var/lib/dpkg/status")
        apt(lab[1], "remove", "quorate-totemd")
        lab[1].shell("touch /run/stale; : >/run/reads")
        wait_for("further reads of the status", lambda: len(lab[1].shell("cat /run/reads")) >= 3, 20)
        lab.install("corosync")
        lab[1].wait_unit("client")

    def cluster_of_one(self):
        lab = self.machines(1, UDPU)
        lab.install()
        lab.form()
        return lab

    def test_the_old_names_and_many_restarts(self):
        lab = self.cluster_of_one()
        for ours, theirs in ("totemd", "corosync"), ("cfsd", "pmxcfs"):
            for command in "pgrep -x " + ours, "pidof " + ours, "pidof " + theirs, "pgrep -f bin/" + theirs:
                self.assertEqual(lab[1].succeed(*command.split()).strip(), lab[1].unit(ours, "MainPID"), command)
            for pattern in ours + " -f", "/usr/sbin/%s -f" % ours, theirs + " -f":
                self.assertEqual(lab[1].succeed("pgrep", "-f", pattern).strip(), lab[1].unit(ours, "MainPID"), pattern)
        for which in "-u pve-cluster", "-u cfsd", "-t cfsd":
            harness.wait_text("the journal", lambda: lab[1].shell("journalctl " + which), "/etc/pve is mounted")
        lab[1].shell("for k in $(seq 7); do systemctl restart pve-cluster; done")
        lab.wait_writable([1])
        # Only on Proxmox VE does it start the ring daemon.
        lab[1].shell("systemctl stop corosync; systemctl restart pve-cluster")
        self.assertEqual(lab[1].unit("corosync"), "inactive")

    def test_an_upgrade_fails_if_a_daemon_does_not_start(self):
        lab = self.cluster_of_one()

        def fails(command, text):
            status, out, err = lab[1].attempt(*command.split())
            self.assertNotEqual(status, 0)
            self.assertIn(text, out + err)
        totemd = lab[1].unit("corosync", "MainPID")
        lab[1].shell("mv %s /root/key" % machines.KEY)
        fails("dpkg -i /root/quorate.deb", "the old one goes on running")
        self.assertEqual(lab[1].unit("corosync", "MainPID"), totemd)
        lab[1].shell("mv /root/key %s; dpkg --configure -a" % machines.KEY)
        for unit, daemon in ("corosync", "totemd"), ("cfsd", "cfsd"):
            directory = "/etc/systemd/system/%s.service.d" % unit
            lab[1].shell("mkdir {0}; printf '[Service]\nExecStartPre=false\n' >{0}/bad.conf".format(directory))
            for command in "dpkg -i /root/quorate.deb", "dpkg --configure -a":
                fails(command, daemon + " does not start")
            lab[1].shell("rm -r %s; dpkg --configure -a" % directory)
            lab.wait_writable([1])

    def test_a_failed_unpack_leaves_both_daemons_running(self):
        lab = self.cluster_of_one()
        for package in "quorate", "quorate-totemd":
            lab[1].shell("head -c 300000 /root/%s.deb >/root/cut.deb" % package)
            status, out, _ = lab[1].attempt("dpkg", "-i", "/root/cut.deb")
            self.assertEqual((status, "Unpacking" in out), (1, True))
            lab.wait_writable([1])

    def test_the_log_file_is_rotated(self):
        lab = self.machines(1, UDPU)
        log = "/var/log/corosync/corosync.log"
        lab.install("logrotate")
        lab.install("quorate-totemd")
        lab[1].write(machines.CONF, lab.conf().replace("to_syslog: no", "to_logfile: yes\nlogfile: " + log))
        lab[1].shell("systemctl start corosync")
        harness.wait_text("the log", lambda: lab[1].shell("cat " + log), "Members[1]")
        lab[1].shell("logrotate --force /etc/logrotate.conf; grep -q Members %s.1; corosync-cfgtool -R" % log)
        harness.wait_text("the new log", lambda: lab[1].run("cat", log, check=False), "reload")
        for package in "corosync", "quorate-totemd":
            lab.install(package)
            self.assertEqual(lab[1].shell("grep -rl %s /etc/logrotate.d" % log), "/etc/logrotate.d/corosync\n")

    def test_a_file_that_totemd_refuses_fails_the_installation(self):
        lab = self.machines(1, UDPU)
        lab.install("corosync")
        lab[1].write(machines.CONF, lab.conf())
        lab[1].write("/etc/systemd/system/client.service", CLIENT.format("corosync"))
        for recovery in "apt-get install -y corosync", "dpkg --configure -a":
            lab[1].shell("systemctl reset-failed; systemctl restart corosync client")
            lab[1].write(machines.CONF, lab.conf().replace("udpu", "pigeon"))
            status, out, err = lab[1].attempt("apt-get", "install", "-y", "/root/quorate-totemd.deb")
            self.assertNotEqual(status, 0)
            self.assertRegex(out + err, "(?s)corosync.conf:4.*totemd does not start.*" + recovery.split()[-1])
            lab[1].write(machines.CONF, lab.conf())
            lab[1].shell(recovery)
            lab[1].wait_unit("client")
            lab[1].wait_unit("quorate-resume", "inactive")

    def test_apt_asks_the_corosync_that_is_to_be_installed(self):
        lab = self.machines(1, UDPU)
        lab.install("quorate-totemd")
        lab[1].shell("dpkg --purge libnozzle1{,t64} libknet1{,t64} 2>&1")  # they come in the same run as corosync
        lab[1].write(machines.CONF, lab.conf())
        lab[1].write("/root/newer", NEWER_COROSYNC, "755")
        lab[1].shell("dpkg-deb -R /srv/mirror/corosync.deb /tmp/p; cp /root/newer /tmp/p/usr/sbin/corosync\n"
                     "sed -i 's/^Version: .*/Version: 3.2/' /tmp/p/DEBIAN/control; dpkg-deb -Znone -b /tmp/p /root")
        for package, old, new, why in (("/root/corosync_3.2_*.deb", "", "", "this build has no udpu"),
                                       ("corosync", "version: 2", "version: 3", "can only parse version 2")):
            lab[1].write(machines.CONF, lab.conf().replace(old, new))
            status, _, err = lab[1].attempt("sh", "-c", "apt-get install -y " + package)
            self.assertNotEqual(status, 0)
            self.assertRegex(err, "is to be installed refuses corosync.conf: .*" + why)
            lab[1].shell("test -x /usr/sbin/totemd")

    def test_a_node_that_never_had_corosync_goes_back_to_it(self):
        lab = self.machines(1, UDPU)
        lab.settings.transport, lab.settings.secauth = "knet", True
        lab.install("quorate-totemd")
        lab[1].configure()
        lab[1].shell("systemctl start corosync; dpkg --purge libnozzle1{,t64} libknet1{,t64} 2>&1")
        self.assertNotIn("was not asked", lab[1].shell("quorate-move back --yes; cat /var/log/quorate-move.log"))
        self.assertTrue(lab[1].runs("corosync"))
        self.assertEqual(lab[1].shell("cat " + machines.CONF), lab.conf())

    def test_a_purge_in_the_same_run_of_apt(self):
        lab = self.machines(1, UDPU)
        lab.install("corosync")
        lab[1].write(machines.CONF, lab.conf())
        lab[1].shell("systemctl restart corosync; touch " + machines.KEY)
        lab.wait_members([1], 20)
        before = lab[1].shell(KEPT)
        for package in "/root/quorate.deb", "/root/quorate-totemd.deb", "corosync":
            self.assertIn("Purging", apt(lab[1], "install", "--purge", package))
            lab.wait_members([1], 20)
            self.assertEqual((lab[1].shell(KEPT), lab[1].unit("corosync", "UnitFileState")), (before, "enabled"))


@harness.long_only
class Cluster(ClusterTest):
    systemd = True

    def watch_quorum(self, node):
        """Gives a function that ends the watch, and fails if the node was ever without quorum."""
        child = self.lab[node].popen("sh", "-c", "echo $$; exec stdbuf -oL corosync-quorumtool -m")
        pid = child.stdout.readline().strip()
        self.assertIn("Yes", next(line for line in child.stdout if line.startswith("Quorate:")))

        def end():
            self.lab[node].run("kill", pid)
            seen = re.findall(r"^Quorate: +(\w+)", child.communicate(timeout=20)[0], re.M)
            self.assertEqual(set(seen), {"Yes"}, "quorum of node%d" % node)
        return end

    def wait_whole(self):
        lab = self.lab
        for node in 1, 2:
            try:
                wait_for("three votes on node%d" % node, lambda: re.search(
                    r"(?s)Total votes: +3.* A,V,NMW.* A,V,NMW", lab[node].tool("corosync-quorumtool", "-s")), 90)
            except AssertionError as error:
                journals = [lab[each].shell("journalctl -n 60 _PID=1 + _COMM=corosync-qdevic") for each in (1, 2)]
                self.fail("\n".join([str(error), lab[node].tool("corosync-quorumtool", "-s"), *journals]))
            wait_for("Pacemaker on node%d" % node, lambda: re.search(
                r"(?s)Online: \[ node1 node2 \].*job.*Started", lab[node].run("crm_mon", "-1", check=False)), 120)

    def exchange(self, package, daemon, command=None):
        lab = self.lab
        for node, other in (1, 2), (2, 1):
            end_watch = self.watch_quorum(other)
            if command:
                lab[node].succeed("sh", "-c", command, typed="y\n")
            else:
                lab.install(package, [node])
            self.wait_whole()
            end_watch()
            self.assertTrue(lab[node].runs(daemon))

    def purge(self, node, *packages):
        lab = self.lab
        before = lab[node].shell(KEPT), lab[node].unit("corosync", "MainPID")
        lab[node].shell("dpkg --purge " + " ".join(packages))
        self.assertEqual((lab[node].shell(KEPT), lab[node].unit("corosync", "MainPID")), before)
        lab[node].reboot()
        self.wait_whole()

    def test_from_corosync_and_back_under_pacemaker(self):
        """On an encrypted knet ring, which the two daemons share at each step."""
        lab = self.machines(3, KNET, networks=1, token=3000, quorum=move_cluster.DEVICE % ARBITER)
        start_qnetd(lab[ARBITER])
        lab.install("corosync corosync-qdevice pacemaker pacemaker-cli-utils")
        for node in 1, 2:
            lab[node].shell("systemctl stop corosync; rm -f /var/lib/pacemaker/cib/*")
            lab[node].configure(lab.conf().replace("to_syslog: no", "to_syslog: yes"))
            lab[node].write("/etc/systemd/system/job.service", "[Service]\nExecStart=sleep infinity\n")
            lab[node].shell("systemctl reset-failed; systemctl enable --now corosync corosync-qdevice pacemaker")
        wait_for("Pacemaker's configuration", lambda: lab[1].attempt("sh", "-ec", PACEMAKER)[0] == 0, 90)
        self.wait_whole()

        said = lab[1].shell("dpkg-deb -x /root/quorate-totemd.deb /tmp/q; /tmp/q/usr/sbin/quorate-move check")
        self.assertRegex(said, r"(?s)node1: enter Pacemaker's standby.*Passed: quorate-totemd")
        self.assertNotIn("Quorum needs", said)

        self.exchange("quorate-totemd", "totemd", "apt install /root/quorate-totemd.deb")
        self.assertIn("No problem", lab[1].succeed("totemctl", "explain"))
        self.assertRegex(lab[1].succeed("totemctl", "metrics"), r"(?m)^quorate_\w*quorate\S* 1$")
        self.purge(1, "corosync")
        self.exchange("quorate", "totemd")
        lab.wait_writable([1, 2])
        self.purge(2, "quorate-totemd")
        self.exchange("quorate-totemd", "totemd")
        self.exchange("corosync", "corosync")
        self.purge(1, "quorate", "quorate-totemd")

    def assert_device(self, nodes, votes):
        """The unit is enabled and runs just if the device `votes`, and all expected votes are there."""
        lab = self.lab
        lab.wait_members(nodes, 90)
        lab.wait_writable(nodes, 90)
        total = len(nodes) + votes
        for node in nodes:
            harness.wait_text("the votes of node%d" % node, lambda: lab[node].tool("corosync-quorumtool", "-s"),
                              re.compile(rf"(?s)Expected votes: +{total}\n.*Total votes: +{total}\n"), 90)
            self.assertEqual([lab[node].unit("corosync-qdevice", name) for name in ("UnitFileState", "ActiveState")],
                             ["enabled", "active"] if votes else ["disabled", "inactive"], "node%d" % node)

    def test_the_setup_of_a_device_whose_directory_was_deleted(self):
        lab = self.machines(3, UDPU)
        lab.install("corosync-qnetd", [3])
        lab.install("quorate", [1, 2])
        lab.install("corosync-qdevice", [1, 2])
        lab[1].pvecm("create", "lab", "-start", "-transport", "knet", *lab[1].links())
        lab[2].pvecm("add", lab[1].address(), *lab[2].links())
        setup = "pvecm", "qdevice", "setup", lab[3].address()
        lab[3].shell("systemctl restart corosync-qnetd; rm -r /etc/corosync/qnetd; sed -i '1i umask 077' /root/.bashrc")
        self.assertIn("still runs with an earlier certificate database", lab[1].attempt(*setup)[2])
        lab[3].shell("systemctl stop corosync-qnetd")
        self.assertRegex(lab[1].attempt(*setup)[2], "not running: start it there\n.* failed for the reason above")
        lab[3].shell("rm -r /etc/corosync/qnetd; systemctl start corosync-qnetd || true")
        self.assertEqual(lab[1].attempt(*setup, timeout=600)[0], 0)
        self.assert_device([1, 2], votes=True)
        self.assertEqual(lab[3].shell("find /etc/corosync/qnetd/nssdb -maxdepth 0 -perm /o=rwx,g=w"), "")

    def test_the_device_is_paused_and_resumed_across_reboots(self):
        lab = self.machines(4, UDPU, networks=2)
        lab.install("corosync-qnetd", [4])
        lab.install("quorate", [1, 2, 3])
        lab.install("corosync-qdevice", [1, 2, 3])
        lab[1].pvecm("create", "lab", "-start", "-transport", "knet", *lab[1].links())
        lab[2].pvecm("add", lab[1].address(), *lab[2].links())
        lab[1].pvecm("qdevice", "setup", lab[4].address())
        lab[4].shell("systemctl disable --now ssh")
        self.assert_device([1, 2], votes=True)

        for node, command, nodes, votes in ((3, ["add", lab[1].address(), *lab[3].links()], [1, 2, 3], False), (
                2, ["delnode", "node1"], [2, 3], False), (2, ["qdevice", "repair"], [2, 3], True)):
            lab[node].pvecm(*command)
            self.assert_device(nodes, votes)
            for each in nodes:
                lab[each].reboot(power_cut=each == 3)
            self.assert_device(nodes, votes)

        # Only the device lets node3 go on, with the certificates that it got while the device was paused.
        lab.partition([1, 2], [3, 4])
        lab.wait_members([3], 90)

    def test_upgrade_of_the_last_release(self):
        lab = self.machines(3, UDPU)
        for node in lab:
            shutil.copy(released_package(), node.machine.path("/root/old.deb"))
        lab.install("/root/old.deb")
        lab.form()
        lab[1].write("/etc/systemd/system/client.service", CLIENT.format("corosync"))
        lab[1].shell("systemctl start client")
        for node in lab:
            other = node % 3 + 1
            end_watch = self.watch_quorum(other)
            self.assertIn("1 upgraded", apt(node, "install", "/root/quorate.deb"))
            lab.wait_members(lab, 30)
            lab.wait_writable(lab)
            end_watch()
            lab[other].shell("echo %d >>/etc/pve/steps" % node)
            for unit in "corosync", "cfsd":
                program = node.run("readlink", "/proc/%s/exe" % node.unit(unit, "MainPID"))
                self.assertNotIn("deleted", program)
        self.assertEqual(lab[1].unit("client"), "active")
        wait_for("all writes", lambda: lab[3].shell("cat /etc/pve/steps") == "1\n2\n3\n", 10)

        apt(lab[3], "install", "--allow-downgrades", "/root/old.deb")
        lab.wait_writable(lab)


if __name__ == "__main__":
    unittest.main()
