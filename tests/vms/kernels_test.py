"""The package on real kernels: under GFS2, under Pacemaker with sbd, through power cuts, on a bond, overloaded, and
as a trial.

Start it with tests/vms/run. The ring has its default timers, except beside the trial.
"""

import functools
import os
import re
import sys
import time
import unittest

import overload
import switch
from guests import Guest, Writer, each, log, new_guests, new_shared_disk, power_off, wait_for

# Seconds. Fast exclusion would act after 3.3, and corosync's timers act after 8.
STALL = 4
WATCHDOG = 20

# As pcs writes it.
COROSYNC_CONF = """totem {
    version: 2
    cluster_name: test
    transport: knet
    crypto_cipher: aes256
    crypto_hash: sha256
}
quorum {
    provider: corosync_votequorum
}
logging {
    to_syslog: yes
}
nodelist {
%s}
""" % "".join(f"node {{\nname: vm{n}\nnodeid: {n}\nring0_addr: 10.10.10.{n}\n}}\n" for n in switch.NODES)

WHOLE = "[[ $(corosync-quorumtool -s) =~ Quorate:\\ +Yes.*Total\\ votes:\\ +3 ]]"


def on_guests(case):
    """Runs a case on a whole cluster. The cases of a class share their guests, until one fails."""
    @functools.wraps(case)
    def run(self):
        began = time.monotonic()
        try:
            self.prepare()
            case(self)
        except Exception:
            try:
                each([guest for guest in self.guests if guest.alive()], self.save_journal)
            finally:
                self.tearDownClass()
            raise
        finally:
            print(f"{time.monotonic() - began:.0f} s", end=", ", file=sys.stderr)
    return run


class Cluster(unittest.TestCase):
    """A subclass has `install`, which runs once on new guests, and `settle`, which runs before each case."""

    guests = None
    size = 3

    @classmethod
    def tearDownClass(cls):
        if cls.guests is not None:
            power_off(*cls.guests)
            switch.remove()
            cls.guests = None

    def start_guests(self):
        self.guests.extend(new_guests()[:self.size])
        each(self.guests, Guest.resume_template)

    def prepare(self):
        if self.guests is None:
            type(self).guests = []
            switch.create()
            self.start_guests()
            self.install()
        else:
            each([guest for guest in self.guests if not guest.alive()], Guest.boot)
        self.settle()
        self.earlier_log = dict(zip(self.guests, each(self.guests, Guest.ring_log)))

    def save_journal(self, guest):
        text = guest.attempt("journalctl -b -o short-precise; timeout 30 pvecm explain").stdout
        log(f"{self.id().partition('.')[2]}.{guest.name}.journal").write_text(text)

    def everywhere(self, script, stdin=""):
        return each(self.guests, lambda guest: guest.run(script, stdin))

    def wait_everywhere(self, script):
        for guest in self.guests:
            guest.wait_until(script)

    def assert_only_left(self, *victims):
        """Since the case began, the other guests have kept their quorum, and lost exactly these members."""
        others = [guest for guest in self.guests if guest not in victims]
        for guest, whole_log in zip(others, each(others, Guest.ring_log)):
            self.assertIn("within the primary component", self.earlier_log[guest])
            text = whole_log.removeprefix(self.earlier_log[guest])
            self.assertNotIn("non-primary component", text, guest.name)
            left = {int(node) for nodes in re.findall(r"Members.* left: ([\d ]+)", text) for node in nodes.split()}
            self.assertEqual(left, {victim.node for victim in victims}, f"{guest.name}:\n{text}")

    def assert_kept(self, writers):
        """Every running guest reads the same file, which has each acknowledged line once and in its order."""
        each(writers, Writer.stop)
        # A replica of /etc/pve may lag behind the others' writes, but not behind its own.
        path = writers[0].path
        texts = {guest.run(f"echo probe >{path}.probe; cat {path}") for guest in self.guests if guest.alive()}
        self.assertEqual(len(texts), 1, "the guests read different files")
        lines = texts.pop().splitlines()
        for writer in writers:
            self.assertEqual([line for line in lines if line in writer.acknowledged], writer.acknowledged)


class FencedCluster(Cluster):
    def install(self):
        self.everywhere("cat >/etc/corosync/corosync.conf", COROSYNC_CONF)
        self.everywhere("umask 077; cat >/etc/corosync/authkey", os.urandom(128).hex())

    def assert_fast_exclusion_is_off(self, client):
        for journal in each(self.guests, Guest.ring_log):
            self.assertRegex(journal, f"Fast exclusion is off because.*(?i:{client})")


class Gfs2(FencedCluster):
    """dlm_controld without Pacemaker. Its fence agent leaves a request, and the test acts as the power switch."""

    AGENT = """#!/bin/sh
        request=/run/fence/vm$(sed -n 's/^node=//p')
        touch $request
        while [ -e $request ]; do sleep 1; done
    """

    def install(self):
        super().install()
        self.guests[0].run("mkfs.gfs2 -q -O -K -j3 -J8 -p lock_dlm -t test:shared /dev/vdb")
        self.everywhere("""install /dev/stdin /root/fence
            mkdir -p /etc/dlm
            printf '%s\n' enable_startup_fencing=0 post_join_delay=1 'fence_all /root/fence' >/etc/dlm/dlm.conf
            sync
            systemctl start corosync""", self.AGENT)

    def settle(self):
        self.wait_everywhere(WHOLE)  # dlm cannot merge lockspaces that were joined apart
        self.everywhere("mkdir -p /run/fence; modprobe gfs2; systemctl start dlm")
        self.everywhere("mountpoint -q /mnt || mount -t gfs2 /dev/vdb /mnt")
        append = "flock 1; echo $line; sync /mnt/lines"  # on GFS2, O_APPEND alone is not atomic between nodes
        self.writers = [Writer(guest, "/mnt/lines", 2, append) for guest in self.guests]
        each(self.writers, Writer.wait_progress)

    def fence_requests(self):
        return [(guest, name) for guest in self.guests if guest.alive() for name in guest.run("ls /run/fence").split()]

    def fence_and_recover(self, victim):
        requests = wait_for("dlm asks for fencing", self.fence_requests)
        self.assertEqual([name for _, name in requests], [victim.name])
        power_off(victim)
        requests[0][0].run(f"rm /run/fence/{victim.name}")
        each([writer for writer in self.writers if writer.guest is not victim], Writer.wait_progress)
        self.assert_kept(self.writers)
        self.assert_only_left(victim)
        self.assertEqual(self.fence_requests(), [])

    @on_guests
    def test_brief_stalls(self):
        for stall in (switch.stall, self.guests[2].pause):
            stall(STALL)
            self.assert_only_left()
            each(self.writers, lambda writer: writer.wait_progress(5))  # outlasts the ring's timers
        self.assert_kept(self.writers)
        self.assert_only_left()
        self.assertEqual(self.fence_requests(), [])
        self.assert_fast_exclusion_is_off("dlm")

    @on_guests
    def test_cut(self):
        victim = self.guests[2]
        switch.cut(victim.node)
        victim.wait_until("[[ $(corosync-quorumtool -s) =~ Quorate:\\ +No ]]")
        self.fence_and_recover(victim)
        switch.heal(victim.node)

    @on_guests
    def test_dead_node(self):
        power_off(self.guests[0])
        self.fence_and_recover(self.guests[0])


class Sbd(FencedCluster):
    """Pacemaker with diskless sbd. A node without quorum resets itself. One resource prefers vm3."""

    # pacemakerd kills a daemon that takes 30 s to start. So the CIB needs no schema, and each daemon runs once
    # beforehand, which has qemu translate it.
    START = """systemctl -q is-active pacemaker && exit
        for name in based fenced execd attrd schedulerd controld; do /usr/lib*/pacemaker/pacemaker-$name --help; done
        systemctl start pacemaker"""
    CIB = f"""<cib admin_epoch="0" epoch="1" num_updates="0" validate-with="none"><configuration>
        <crm_config><cluster_property_set id="cib-bootstrap-options">
            <nvpair id="watchdog" name="stonith-watchdog-timeout" value="{2 * WATCHDOG}"/>
            <nvpair id="policy" name="no-quorum-policy" value="suicide"/>
            <nvpair id="startup" name="startup-fencing" value="false"/>
        </cluster_property_set></crm_config>
        <nodes/>
        <resources><primitive id="job" class="ocf" provider="pacemaker" type="Dummy">
            <instance_attributes id="options"><nvpair id="state" name="state" value="/run/job"/></instance_attributes>
        </primitive></resources>
        <constraints><rsc_location id="home" rsc="job" node="vm3" score="100"/></constraints>
    </configuration><status/></cib>"""

    def install(self):
        super().install()
        self.everywhere(f"""install -o hacluster -g haclient -m 600 /dev/stdin /var/lib/pacemaker/cib/cib.xml
            echo softdog >/etc/modules-load.d/softdog.conf
            modprobe softdog
            sed -i 's/^SBD_WATCHDOG_TIMEOUT=.*/SBD_WATCHDOG_TIMEOUT={WATCHDOG}/' /etc/default/sbd
            SYSTEMCTL_SKIP_SYSV=1 systemctl -q enable sbd
            systemctl start corosync""", self.CIB)

    def settle(self):
        self.wait_everywhere(WHOLE)
        self.everywhere(self.START)
        self.guests[2].wait_until("test -e /run/job")
        self.guests[0].wait_until("[[ $(crm_mon -1) == *'Online: [ vm1 vm2 vm3 ]'* ]]")
        self.assertEqual(self.job_hosts(self.guests), ["vm3"])
        self.everywhere("test $(</sys/class/watchdog/watchdog0/state) = active; sync")

    def job_hosts(self, guests):
        return [guest.name for guest in guests if guest.succeeds("test -e /run/job")]

    def assert_takeover(self):
        *others, victim = self.guests
        hosts = wait_for("another node starts the resource", lambda: self.job_hosts(others))
        self.assertFalse(victim.alive(), "the resource was started again while vm3 still ran")
        self.assertEqual(len(hosts), 1)
        self.assert_only_left(victim)

    @on_guests
    def test_brief_stalls(self):
        started = self.guests[2].run("stat -c %y /run/job")
        for count, stall in enumerate((switch.stall, self.guests[2].pause)):
            stall(STALL)
            time.sleep(WATCHDOG + 5)  # a watchdog that is no longer fed fires within this time
            self.assert_only_left()
            self.guests[0].run(f"attrd_updater --name stalls --update {count}")
            self.guests[2].wait_until(f"attrd_updater --name stalls --query --node vm1 | grep 'value=\"{count}\"'")
        self.assertEqual(self.job_hosts(self.guests), ["vm3"])
        self.assertEqual(self.guests[2].run("stat -c %y /run/job"), started, "the resource was restarted")
        self.assert_fast_exclusion_is_off("sbd|pacemaker")

    @on_guests
    def test_cut(self):
        switch.cut(3)
        self.assert_takeover()
        switch.heal(3)

    @on_guests
    def test_dead_node(self):
        power_off(self.guests[2])
        self.assert_takeover()


class FilesCluster(Cluster):
    """The whole stack, as pvecm makes it."""

    create_options = "-transport knet"

    def install(self):
        self.everywhere("systemctl -q enable --no-reload cfsd; sync; systemctl start cfsd")
        self.guests[0].run(f"pvecm create test -link0 10.10.10.1 {self.create_options}")
        for guest in self.guests[1:]:
            guest.run(f"pvecm add 192.168.15.1 -link0 10.10.10.{guest.node}")

    def settle(self):
        self.wait_everywhere(WHOLE + " && echo probe >/etc/pve/probe")


class PowerCuts(FilesCluster):
    @on_guests
    def test_all_nodes_during_writes(self):
        """A cut counts only if it has lost unsynced data, which the kernel may write at any time."""
        writers, counted = [], 0
        for count in range(5):
            self.everywhere("echo 0 >/proc/sys/vm/dirty_writeback_centisecs")  # no periodic writeback
            running = [Writer(guest, "/etc/pve/lines", 0.01) for guest in self.guests]
            writers += running
            each(running, lambda writer: writer.wait_progress(30))
            self.everywhere(f"echo text >/root/unsynced{count}")
            each(running, Writer.wait_progress)
            power_off(*self.guests)
            each(running, Writer.stop)
            each(self.guests, Guest.boot)
            counted += not all(guest.succeeds(f"grep -q text /root/unsynced{count}") for guest in self.guests)
            self.settle()
            self.assert_kept(writers)
            if counted == 2:
                break
        self.assertEqual(counted, 2, "too few cuts lost unsynced data, so they prove nothing")


class Bond(FilesCluster):
    """Multicast in a VLAN on an active-backup bond, through a switch with IGMP snooping."""

    create_options = "-transport udp"
    querier = None

    @classmethod
    def tearDownClass(cls):
        cls.set_querier(False)
        super().tearDownClass()

    @classmethod
    def set_querier(cls, running):
        if cls.querier:
            cls.querier.stop()
        cls.querier = switch.Querier() if running else None

    def install(self):
        switch.snoop(membership_seconds=10)
        self.set_querier(True)
        # udev would derive the bond's address from the machine id, which the guests share.
        each(self.guests, lambda guest: guest.run("modprobe bonding max_bonds=0; ip -batch -", f"""
            address flush dev eth1
            link set eth1 down
            link add bond0 address 02:00:00:00:ff:{guest.node:02} up type bond mode active-backup miimon 100
            link set eth1 master bond0
            link set eth2 master bond0
            link add link bond0 name ring up type vlan id {switch.VLAN}
            address add 10.10.10.{guest.node}/24 dev ring
        """))
        super().install()

    def settle(self):
        super().settle()
        self.wait_multicast_in_use()
        self.writers = [Writer(guest, "/etc/pve/lines", 4) for guest in self.guests]
        each(self.writers, Writer.wait_progress)

    def active_nic(self, guest):
        return int(guest.run("cat /sys/class/net/bond0/bonding/active_slave").removeprefix("eth"))

    def fail_over(self, guest):
        """Returns the switch's port that is now in use."""
        old = self.active_nic(guest)
        new = 3 - old
        guest.set_carrier(old, False)
        guest.wait_until(f"[[ $(</sys/class/net/bond0/bonding/active_slave) == eth{new} ]]")
        each(self.writers, Writer.wait_progress)
        guest.set_carrier(old, True)
        return switch.port(guest.node, new)

    def reports_no_multicast(self, guest):
        return "in.fault (str) = no_multicast" in guest.run("corosync-cmapctl -m stats stats.path.")

    def multicast_share(self):
        """Of the bytes that vm3's kernel receives while vm1 writes a large file."""
        writer, _, reader = self.guests

        def received():
            *lines, total = reader.run("cat /proc/net/netstat /sys/class/net/ring/statistics/rx_bytes").splitlines()
            counters = dict(zip(*(line.split() for line in lines if line.startswith("IpExt:"))))
            return int(counters["InMcastOctets"]), int(total)
        before = received()
        digest = writer.run("dd if=/dev/urandom of=/etc/pve/large bs=128K count=3; md5sum /etc/pve/large")
        wait_for("vm3 has the large file", lambda: reader.attempt("md5sum /etc/pve/large").stdout == digest)
        after = received()
        return (after[0] - before[0]) / (after[1] - before[1])

    def wait_multicast_in_use(self):
        wait_for("no node reports no_multicast", lambda: not any(each(self.guests, self.reports_no_multicast)))
        # With a unicast copy of each frame, the share would be below a half.
        wait_for("files travel by multicast alone", lambda: self.multicast_share() > 0.6)

    def assert_unicast_in_use(self, affected):
        each(self.writers, Writer.wait_progress)
        wait_for("no_multicast is reported", lambda: all(each(affected, self.reports_no_multicast)))
        self.assertLess(self.multicast_share(), 0.1)  # its own multicast still loops back

    def assert_unharmed(self):
        self.wait_multicast_in_use()
        each(self.writers, Writer.wait_progress)
        self.assert_kept(self.writers)
        self.assert_only_left()

    @on_guests
    def test_failover(self):
        ports = {self.fail_over(guest) for guest in self.guests}
        wait_for("the switch forwards the group to the new ports only", lambda: switch.subscribed_ports() == ports)
        self.assert_unharmed()

    @on_guests
    def test_failover_to_a_port_without_multicast(self):
        victim = self.guests[2]
        with switch.ignoring_igmp(switch.port(victim.node, 3 - self.active_nic(victim))):
            self.assertNotIn(self.fail_over(victim), switch.subscribed_ports())
            self.assert_unicast_in_use([victim])
        self.assert_unharmed()

    @on_guests
    def test_querier_stops(self):
        self.set_querier(False)
        wait_for("the switch forgets the group", lambda: not switch.subscribed_ports())
        self.assert_unicast_in_use(self.guests)
        self.set_querier(True)
        self.assert_unharmed()


class Overload(Cluster):
    """Of two nodes, the first is the tie-break node, so each write needs it. It swaps, and its processor is busy."""

    size = 2

    def install(self):
        conf = re.sub(r"node {\nname: vm3[^}]*}\n", "", COROSYNC_CONF)
        conf = conf.replace("quorum {", "quorum {\nfiles_follow_quorum: yes")
        self.everywhere("cat >/etc/corosync/corosync.conf", conf)
        self.everywhere("umask 077; cat >/etc/corosync/authkey", os.urandom(128).hex())
        self.everywhere("systemctl start corosync cfsd")

    def settle(self):
        self.wait_everywhere("echo probe >/etc/pve/probe; tr -d ' \\n' </etc/pve/.status | grep -F '\"synced\":[1,2]'")

    def measure(self, name):
        self.settle()
        figures = overload.measure(sound=self.guests[1], overloaded=self.guests[0])
        print(f"\n{name}:", "; ".join(f"{what} {value:.4g}" for what, value in figures.items()), file=sys.stderr)
        return figures

    @on_guests
    def test_cfsd_is_not_swapped(self):
        """The first run shows that the overload reaches an unprotected cfsd. Times are only printed."""
        overload.lift_protection(self.guests[0])
        old = self.measure("unprotected")
        unprotected = self.guests[0].run("systemctl show --value -p MainPID cfsd").strip()
        overload.restore_protection(self.guests[0])
        new = self.measure("protected")
        self.assertGreater(old["major faults"], 10)  # its pages may all be back by now
        self.assertEqual(new["swapped KiB"], 0)
        self.assertLess(new["major faults"], old["major faults"] / 10)
        self.guests[0].run("grep -x 5000 /sys/fs/cgroup/cfsd.service/cpu.weight")
        warned = re.findall(r"(\S+): .* may delay writes", self.guests[0].run("journalctl -u cfsd"))
        self.assertEqual(warned, [f"cfsd[{unprotected}]"])
        self.assert_only_left()


class Trial(FencedCluster):
    """quorate-trial under AppArmor with Debian's profiles, beside the installed ring daemon."""

    START = "quorate-trial start --yes --for 1h vm1 vm2"

    def start_guests(self):
        """The template runs without AppArmor."""
        new_shared_disk()
        self.guests.extend(Guest(node, "base.img", "raw") for node in (1, 2))
        each(self.guests, lambda guest: guest.boot(security="capability,apparmor"))

    def install(self):
        """Emulation starts programs so slowly that a guest with two ring daemons stalls for seconds."""
        super().install()
        self.everywhere("sed -i 's/^totem {/&\\ntoken: 8000/' /etc/corosync/corosync.conf")

    def settle(self):
        self.everywhere("systemctl restart corosync; grep -q enforce /sys/kernel/security/apparmor/profiles")
        self.wait_everywhere("[[ $(corosync-quorumtool -s) =~ Quorate:\\ +Yes ]]")

    @on_guests
    def test_refusal_drill_and_limits(self):
        first, second = self.guests
        second.run("sysctl user.max_user_namespaces=0")
        self.assertIn("vm2: it forbids user namespaces", first.attempt(self.START).stdout)
        second.run("sysctl user.max_user_namespaces=1000")

        said = first.run(self.START)
        print("\n" + said, file=sys.stderr)
        self.assertRegex(said, r"under qemu, ext4, network driver virtio_net(?s:.*)Passed")
        group = "/sys/fs/cgroup/system.slice/quorate-trial.service"
        self.assertEqual(second.run(f"cat {group}/memory.max"), f"{384 << 20}\n")
        # From the unit's control group, the trial's addresses can be reached, and no others.
        send = f"echo $$ >{group}/cgroup.procs; echo >/dev/udp/%s/9"
        second.run(send % "10.10.10.1")
        self.assertIn("not permitted", second.attempt(send % "192.168.15.1").stderr)

        first.run("quorate-trial stop vm1 vm2")
        remains = "find /run /tmp /var/tmp -name '*quorate-trial*'; ! pgrep -f '^(perl )?/var/tmp/'"
        self.assertEqual(self.everywhere(remains), ["", ""])
        self.assert_only_left()


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        names = [case.id().partition(".")[2]
                 for suite in unittest.defaultTestLoader.loadTestsFromName("__main__") for case in suite]
        print("\n".join(sorted({*names, *(name.partition(".")[0] for name in names)})))
    elif "QUORATE_VMS" in os.environ:
        unittest.main()
    else:
        sys.exit("start these tests with tests/vms/run")
