#!/usr/bin/env python3
"""An obedient administrator finds maintenance half done or gone wrong, and runs what `explain` prints, word for word.

Each story is an edit by hand, as Proxmox's manual and forum describe it. It was stopped after node1, and then the other
nodes must keep working, or it was a mistake and has caused an outage. The advice must lead to a healthy cluster with
all files, and no command may leave a node with a file that totemd refuses. With EXPLAIN_SHOW=1 it is printed.
"""

import collections
import itertools
import os
import re
import unittest

import changes
import harness
import health_lab
from health_lab import (expect_finding, explain, explanation, health_cluster, kind_of, ongoing,
                        systemctl, until, wait_healthy)
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF

MOST_COMMANDS = 5
LONGEST_GAP = 20  # seconds for which the advice may keep a working node from writing
READING_TIME = 6  # seconds for which advice must stand before it is followed
NEW_ADDRESS = "10.99.0.11"
MOVE = "s/10.99.0.1$/%s/" % NEW_ADDRESS
MOVE_ALL = "s/ring0_addr: 10.99.0/ring0_addr: 10.99.1/"
MOVE_BACK = r"s/ring0_addr: 10.99../ring0_addr: 10.99.0/"
NEW_PORT = r"s/^totem {/&\n  interface {\n    linknumber: 0\n    mcastport: 5999\n  }/"
TYPO = "s/nodeid: 2/nodeid: two/"
DISCARDS = re.compile(r"pvecm (leave|delnode|conflict (keep|dismiss))|\.db\b")
# Prints the time whenever the files are writable. It starts only one program, since the machine may be busy.
WATCH = r"""while sleep 0.5; do
    read -rd '' status </etc/pve/.status; [[ $status =~ \"writable\":\ *true ]] && echo $EPOCHSECONDS
done 2>/dev/null >/run/writable"""

# `true` matches the conditions that hold, of those that ask about a fact. `readers` are the nodes on which the
# administrator looks first, each in a case of its own.
Story = collections.namedtuple("Story", "play links layouts readers true outage")
STORIES = []
SAMPLE = {"new_address_three_on_node1", "invalid_edit_right_after_a_valid_one_three_on_node1"}


def edit_command(script, path, version):
    """Without a `version`, the administrator forgets to raise it."""
    script += "; s/config_version:.*/config_version: %d/" % version if version else ""
    return "sed '{0}' {1} >{1}.new && mv {1}.new {1}".format(script, path)


def story(true="", links=1, layouts=("three", "pair"), readers=(1,), outage=False):
    def add(play):
        STORIES.append(Story(play, links, layouts, readers, true, outage))
        return play
    return add


@story("new addresses work", readers=(1, 2))
def new_address(t, version=9):
    t.edit(MOVE, version=version)
    t.reboot(t.change_address)
    t.assertNotRegex(explanation(t.lab[2]), "was stopped|may not rejoin|clone")


@story("new addresses work", readers=(1, 2))
def new_address_with_the_same_version(t):
    new_address(t, None)


@story(links=2)
def new_address_beside_a_second_link(t):
    t.edit(MOVE)
    t.reboot(t.change_address)


@story("new addresses work")
def new_address_only_in_the_hosts_file(t):
    t.lab[1].run("sed", "-i", MOVE + "; s/config_version:.*/config_version: 9/", CONF)
    t.reboot(t.change_address)
    until(t.lab[2], "word of node1", lambda: "totemd runs on node1" in explanation(t.lab[2]))


@story("has the new address|new addresses work")
def new_address_while_it_is_off(t):
    t.reboot(lambda: (t.edit(MOVE, t.others), t.change_address()))


@story("means this machine", layouts=("three",))
def new_address_known_only_to_the_others(t):
    def change():
        t.edit(MOVE, t.others)
        for node in t.others:
            systemctl(t.lab[node], "restart", "totemd")
    t.lab[1].run("ip", "address", "add", NEW_ADDRESS + "/24", "dev", "eth0")
    t.reboot(change)


@story()
def second_link_in_one_entry(t):
    t.edit(r"s/ring0_addr: 10.99.0.1$/&\n    ring1_addr: 10.99.1.1/", [])


@story("lacks an address")
def second_link_on_one_machine(t):
    for node in t.others:
        t.lab[node].run("ip", "address", "flush", "dev", "eth1")
    t.edit(r"s/ring0_addr: 10.99.0.\(.\)$/&\n    ring1_addr: 10.99.1.\1/", [1])
    t.reboot()


@story("new addresses work", readers=(1, 2))
def another_network(t):
    t.edit(MOVE_ALL)
    t.reboot()


@story(readers=(1, 2))
def another_network_that_does_not_work(t):
    t.lab.lab("network", "1", "blackout")
    another_network(t)


@story(layouts=("three",))
def dead_network_with_the_same_version(t):
    t.lab.lab("network", "1", "blackout")
    t.edit(MOVE_ALL, version=None)
    t.reboot()


@story("every node was restarted", outage=True)
def dead_network_on_all(t, version=9, nodes=None):
    t.lab.lab("network", "1", "blackout")
    t.edit(MOVE_ALL, version=version)
    t.restart(nodes or t.lab.listed)
    expect_finding(t.lab[1], "settings_changed/address")
    t.assertNotRegex(explanation(t.lab[1]), "scp |on another node")


@story("every node was restarted", layouts=("three",), outage=True)
def dead_network_on_all_with_the_same_version(t):
    dead_network_on_all(t, None)


@story(layouts=("three",), outage=True)
def dead_network_on_a_majority(t):
    dead_network_on_all(t, nodes=[1, 2])


@story(layouts=("three",), outage=True)
def dead_network_in_all_hosts_files(t):
    t.lab.lab("network", "1", "blackout")
    for node in t.lab.listed:
        node.shell(edit_command(MOVE_ALL, CONF, 9))
    t.restart(t.lab.listed)


@story("has no backup", layouts=("three",), outage=True)
def dead_network_after_two_edits(t):
    t.lab.lab("network", "1", "blackout")
    t.edit(MOVE_ALL, version=8)
    t.edit("s/token: 3000/token: 3100/")
    t.restart(t.lab.listed)


@story("every node was restarted", layouts=("three",), outage=True)
def addresses_that_no_machine_has(t):
    t.edit("s/ring0_addr: 10.99.0./&2/")
    t.restart(t.lab.listed)


@story("every node was restarted", layouts=("three",), outage=True)
def blocked_port_on_all(t):
    t.drop("udp dport 5999")
    t.edit(NEW_PORT)
    t.restart(t.lab.listed)


@story(outage=True)
def too_many_expected_votes(t, version=9):
    t.edit(r"s/votequorum/&\n  expected_votes: 7/", version=version)
    # Before cfsd's reload, each restarted node would take the old number from the quorate ring.
    t.lab.wait_members(t.lab.listed, 90, quorate=False)
    t.restart(t.lab.listed)
    t.lab.wait_members(t.lab.listed, 90, quorate=False)


@story(layouts=("three",), outage=True)
def too_many_expected_votes_with_the_same_version(t):
    too_many_expected_votes(t, None)


@story()
def new_key_not_loaded(t):
    t.make_key([1])


@story("is the new one", readers=(1, 2))
def new_key_on_one_node(t):
    t.make_key([1])
    t.reboot()


@story("is the new one")
def new_key_loaded_by_one_node(t):
    t.make_key(t.lab.listed)
    t.reboot()


@story("have the right key", layouts=("three",))
def new_key_while_it_is_off(t):
    t.reboot(lambda: (t.make_key(t.others), t.lab[2].succeed("corosync-cfgtool", "-R")))


@story("is the new one", links=2, layouts=("three",))
def no_ssh_on_link_0(t):
    t.admit_ssh_only_on_link_1(lambda node: "node.")
    new_key_on_one_node(t)


@story("have the right key", links=2, layouts=("three",))
def no_ssh_on_link_0_and_no_names(t):
    t.admit_ssh_only_on_link_1(lambda node: "node%d" % node)
    new_key_while_it_is_off(t)


@story(readers=(1, 2))
def power_cut_during_rotate_key(t):
    """The power fails when node1 has installed the key, and no other node has."""
    t.lab[2].shell("mv %s /run/key; touch %s; mount --bind /run/key %s" % ((KEY,) * 3))  # no rename replaces it
    t.assertIn("rotate-key again", t.lab[1].attempt("pvecm", "rotate-key")[2])
    t.lab[2].shell("umount %s; cp -p /run/key %s" % (KEY, KEY))
    t.reboot(signal="KILL")
    for node in 1, 2:
        until(t.lab[node], "the other key", lambda: "pvecm rotate-key" in explanation(t.lab[node]))
        t.assertNotIn("pmxcfs", explanation(t.lab[node]))


@story("was reinstalled", readers=(2,))
def reinstalled_node(t):
    t.reboot(lambda: t.wipe("/etc/corosync/*"), daemons=["cfsd"])


@story("was reinstalled")
def reinstalled_node_with_copied_files(t):
    t.reboot(lambda: t.wipe("/etc/corosync/qdevice"))


@story("has new certificates", layouts=("pair",))
def reinstalled_qnetd(t):
    systemctl(t.lab[t.arbiter], "stop", "corosync-qnetd")
    t.lab[t.arbiter].run("rm", "-r", "/etc/corosync/qnetd")
    changes.start_arbiter(t.lab[t.arbiter])


@story(layouts=("three",), readers=(1, 2))
def invalid_edit(t, version=9):
    t.edit(TYPO, [], version)


@story(layouts=("three",))
def invalid_edit_with_the_same_version(t):
    invalid_edit(t, None)


@story(layouts=("three",))
def invalid_edit_right_after_a_valid_one(t):
    """cfsd has installed the first edit after the second was made, so the host's file is the later one."""
    t.edit("s/token: 3000/token: 3100/")
    t.edit(TYPO, [])
    for node in t.lab.listed:
        node.run("touch", CONF)
    t.assertIn("nodeid", expect_finding(t.lab[1], "config_not_in_use/rejected")["readings"][0])


@story(layouts=("three",))
def both_files_are_invalid(t):
    t.lab[1].run("cp", CONF, "/run/good")
    t.edit(TYPO, [], None)
    t.lab[1].shell("echo 'garbage {' >>" + CONF)
    finding = expect_finding(t.lab[1], "config_not_in_use/damaged")
    t.assertIsNone(finding["remedy"])
    t.assertRegex(finding["advice"], "No command is offered that needs %s.*nodeid" % SHARED_CONF)
    t.lab[1].run("cp", "/run/good", CONF)


@story(layouts=("three",), readers=(1, 2))
def new_name_with_the_same_version_beside_a_new_database(t):
    """With this name the edited file has the higher digest, so it is the one to stay."""
    systemctl(t.lab[1], "stop", "cfsd")
    t.lab[1].shell("rm -r /var/lib/pve-cluster/*")
    t.edit("s/name: node1/name: alpha/", t.others, None)
    systemctl(t.lab[1], "start", "cfsd")


class Maintenance(ClusterTest):
    arbiter = 3  # of a pair

    def build(self, layout, links):
        self.has_device = layout == "pair"
        edit = r"s/udpu/knet/; s/token: 1000/token: 3000/; s/votequorum/&\n  files_follow_quorum: yes/"
        lab = health_cluster(self, 3 - self.has_device, int(self.has_device), 2,
                             edit + "; /ring1_addr/d" * (links == 1))
        self.others = lab.listed[1:]
        for node in lab.listed:
            node.pvecm("updatecerts")
        if self.has_device:
            changes.install_device_programs(lab)
            changes.start_arbiter(lab[self.arbiter])
            self.run_step(1, "pvecm qdevice setup " + lab[self.arbiter].address(), check=True)
        wait_healthy(lab)

    def edit(self, script, nodes=None, version=9):
        """Edits the cluster's file, and waits until `nodes`, by default all, have installed it."""
        nodes = self.lab.listed if nodes is None else nodes
        writer = (nodes or self.lab.listed)[0]
        self.lab.wait_writable([writer], 90)
        self.lab[writer].shell(edit_command(script, SHARED_CONF, version))
        text = self.lab[writer].read(SHARED_CONF)
        for node in nodes:
            until(self.lab[node], "the new file", lambda: self.lab[node].read(CONF) == text)

    def restart(self, nodes):
        for node in nodes:
            self.run_step(node, "systemctl restart totemd", check=True)

    def drop(self, match):
        """In the firewall of each node."""
        for node in self.lab.listed:
            node.run("nft", "add table inet wall; add chain inet wall in { type filter hook input "
                     "priority 0; }; add rule inet wall in %s drop" % match)

    def admit_ssh_only_on_link_1(self, known):
        """The host names are in that network too. /etc/hosts has those that known(node) matches."""
        self.drop("iifname eth0 tcp dport 22")
        for node in self.lab.listed:
            node.run("sed", "-i", "/ %s$/s/^10.99.0/10.99.1/; /^10.99.0/d" % known(node), "/etc/hosts")
            node.run("sed", "-i", "s/^hosts:.*/hosts: files/", "/etc/nsswitch.conf")
            systemctl(node, "restart", "cfsd")
        self.lab.wait_writable(self.lab.listed, 90)

    def change_address(self):
        self.lab[1].shell("ip address del 10.99.0.1/24 dev eth0; ip address add %s/24 dev eth0" % NEW_ADDRESS)
        for machine in self.lab:
            machine.run("sed", "-i", "s/^10.99.0.1 /%s /" % NEW_ADDRESS, "/etc/hosts")

    def make_key(self, nodes):
        for node in nodes:
            self.lab[node].write(KEY, "another test key " * 16, "400")

    def wipe(self, more):
        self.lab[1].shell("rm -rf /var/lib/corosync/* /var/lib/pve-cluster/* " + more)

    def reboot(self, meanwhile=lambda: None, signal="TERM", daemons=("totemd", "cfsd")):
        """Of node1."""
        self.lab[1].stop("corosync-qdevice", "cfsd", "totemd", by=signal)
        self.lab[1].shell("cd /run; rm -rf cfsd.backlog totemd.* corosync-q*")
        self.lab.wait_members(self.others, 90)
        meanwhile()
        systemctl(self.lab[1], "start", *daemons)
        if "totemd" in daemons:
            self.start_device(1)

    def start_device(self, node):
        """As systemd does after each start of totemd."""
        if self.has_device:
            until(self.lab[node], "totemd", lambda: self.lab[node].members())
            self.lab[node].attempt("systemctl", "restart", "corosync-qdevice")

    def offers(self, node):
        """What the node advises, in the printed order: each a condition, and (machine, command) for each step."""
        if self.lab[node].attempt("test", "-e", CONF)[0]:
            printed = re.findall(r"^(.*), run: (.*)$", self.lab[node].attempt("pvecm", "explain")[2], re.M)
            return [(condition, ((node, command.replace("MEMBER", "node2")),)) for condition, command in printed]
        found = []
        for finding in ongoing(explain(self.lab[node])):
            if lost := re.search(r"has lost its address (10.99.(\d).\d+)", finding["text"]):  # advice in words
                found.append(("It lacks an address", ((node, "ip address add %s/24 dev eth%s" % lost.groups()),)))
            if "Remove that line" in finding["advice"]:
                found.append(("", ((node, edit_command("/expected_votes/d", SHARED_CONF, 10)),)))
            if "write the old addresses into %s on each" % CONF in finding["advice"]:
                command = edit_command(MOVE_BACK, CONF, 10) + " && systemctl restart totemd"
                found.append(("It has no backup", tuple((each, command) for each in self.lab.listed)))
            for remedy in filter(None, (finding["remedy"], finding.get("otherwise"))):
                steps = tuple((step["node"] or self.arbiter, step["command"]) for step in remedy["steps"])
                found.append((remedy["condition"], steps))
                if remedy is finding["remedy"] or not remedy["condition"].startswith("Only if"):
                    self.assertNotRegex(str(steps), DISCARDS, explanation(self.lab[node]))
        return found

    def advice(self, nodes, true, tried):
        """The first steps that are new, and whose condition is none, a choice, or true."""
        patterns = ["^$", "^To ", true]
        if "10.99.0.1\n" in self.lab[2].read(CONF) and "10.99.0.1/" in self.lab[1].run("ip", "address"):
            patterns.append("file has the old address")
        for node in nodes:
            for condition, steps in self.offers(node):
                if steps not in tried and re.search("|".join(filter(None, patterns)), condition):
                    return steps
        return ()

    def run_step(self, node, command, check=False):
        """A command may fail, if further advice leads on."""
        status, out, err = self.lab[node].attempt("bash", "-c", command, typed="yes\n", timeout=600)
        if status or os.environ.get("EXPLAIN_SHOW"):
            print("node%d# %s\n%sexit %d" % (node, command, out + err, status), flush=True)
        self.assertFalse(check and status)
        if "systemctl restart totemd" in command:
            self.start_device(node)

    def able_to_start(self):
        """The nodes whose own corosync.conf passes the check of totemd."""
        return {node for node in self.lab.listed if node.attempt("totemd", "-t")[0] == 0}

    def is_healthy(self):
        # These tell of what has happened, and only time ends them.
        reports = health_lab.OF_THE_MACHINE | {"long_gap", "unsteady"}
        return all(node.status().get("synced") == self.lab.listed for node in self.lab.listed) and all(
            finding["cause"] in reports or kind_of(finding).endswith("/repeated")
            for node in self.lab.listed for finding in ongoing(explain(node)))

    def texts(self):
        return "".join("---- explain on node%d\n%s" % (node, explanation(node)) for node in self.lab.listed)

    def obey(self, nodes, true):
        """Follows the advice of `nodes` until the cluster has stayed healthy for a while. Returns the steps taken."""
        tried, read, since = [], None, harness.now()

        def reached():
            nonlocal read, since
            steps = "none needed" if self.is_healthy() else self.advice(nodes, true, tried)
            if steps != read:
                read, since = steps, harness.now()
            elif steps == "none needed":
                return harness.now() - since >= 2 * READING_TIME  # an unused file is reported after 10 s
            elif steps and harness.now() - since >= READING_TIME:
                if os.environ.get("EXPLAIN_SHOW"):
                    print(self.texts(), flush=True)
                tried.append(steps)
                self.assertLessEqual(sum(map(len, tried)), MOST_COMMANDS)
                for node, command in steps:
                    able = self.able_to_start()
                    self.run_step(node, command, check=command.startswith("sed"))  # no edit is refused
                    self.assertLessEqual(able, self.able_to_start(), "%s has installed an invalid file" % command)
            self.assertTrue(steps or harness.now() - since < 60, "no advice is left")
            return False
        try:
            harness.wait_for("a healthy cluster", reached, 900)
        except AssertionError as error:
            self.fail("%s\nafter %s\n%s" % (error, tried, self.texts()))
        return tried

    def longest_gap(self, node):
        times = [int(word) for word in self.lab[node].shell("cat /run/writable; date +%s").split()]
        self.assertGreater(len(times), 1)
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def play(self, story, layout, reader):
        self.build(layout, story.links)
        self.lab[1].shell("cd /etc/pve; echo before >before; sync before")
        story.play(self)
        working, names = ([], ["before"]) if story.outage else (self.others, ["before", "meanwhile"])
        if working:
            self.lab.wait_writable(working, 90)
            self.lab[2].shell("cd /etc/pve; echo meanwhile >meanwhile; sync meanwhile")
        for node in working:
            self.lab[node].popen("bash", "-c", WATCH)
        taken = self.obey(sorted(self.lab.listed, key=lambda node: node != reader), story.true)
        gap = max(map(self.longest_gap, working), default=0)
        harness.record("maintenance", self.id().split(".test_")[1], "gap %d s: %s" % (gap, taken))
        self.assertLessEqual(gap, LONGEST_GAP)
        for node, name in itertools.product(self.lab.listed, names):
            self.assertEqual(self.lab[node].read("/etc/pve/" + name), name + "\n")


for each in STORIES:
    for case in itertools.product([each], each.layouts, each.readers):
        def test(self, case=case):
            self.play(*case)
        name = "%s_%s_on_node%d" % (each.play.__name__, *case[1:])
        setattr(Maintenance, "test_" + name, test if name in SAMPLE else harness.long_only(test))

if __name__ == "__main__":
    unittest.main()
