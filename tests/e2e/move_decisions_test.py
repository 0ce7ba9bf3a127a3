#!/usr/bin/env python3
"""What quorate-move decides about logins, HA, saved files and differences. Shell functions stand in for programs."""

import json
import pathlib
import subprocess
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
HOST = """
set -uo pipefail
. packaging/move/node.sh
for part in packaging/move/{node/*,!(node)}.sh; do . <(sed "s|/etc/pve|$1|g" "$part"); done
state=$1 work=$1 payload=$1 conf=$1/corosync.conf command=install package=quorate only_this=no without=() nodes=(n1)
bounded() { "$@" 2>/dev/null; }
runs() { [[ $1 == pve-ha-* ]]; }
stop_here() { echo "stopped: $*" && exit; }
"""
NODE = "node {\r\n ring1_addr: 10.1.0.%d\r\n name: n%d\r\n ring0_addr: 10.0.0.%d\r\n}\r\n"
LOGIN = """
cmap() { echo 0; }
getent() { shift; printf '%s STREAM\\n' "${@/n2/$dns}"; }
corosync-quorumtool() { echo "2 1 $member"; }
open_connection() { echo "$error" >"$work/ssh.log"; [[ " $open " == *" ${address[$1]} "* ]]; }
run_on() { echo "$far_end "; }
find_nodes; connect_all
echo "${problems[*]:-${address[n2]}}"
"""
# sshd with OpenSSH 10's default PerSourcePenalties, in simulated time. All logins come from one address.
PENALTIES = """
unset SECONDS; SECONDS=0 lockouts=0
sleep() { SECONDS=$((SECONDS + $1)); }
login_targets() { seq $targets; }
is_that_node() { true; }
open_connection() {
    ((owed_until >= SECONDS)) || owed_until=$SECONDS locked=0
    echo "Connection reset by peer" >"$work/ssh.log"
    ((!locked)) || return 1
    ((SECONDS < key_returns)) || return 0
    echo "Permission denied (publickey)." >"$work/ssh.log"
    (((owed_until += 5) - SECONDS <= 15)) || locked=1 lockouts=$((lockouts + 1))
    return 1
}
connect_patiently n2 >/dev/null
echo "status=$? lockouts=$lockouts seconds=$SECONDS remedy=${denied_at:+key}"
"""
HA = """
while IFS== read -r name value; do fact[n1.$name]=$value; done < <(service_facts)
files_are_writable() { true; }
everywhere() { echo "$*"; }
"""


class Decisions(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def shell(self, script):
        done = subprocess.run(["bash", "-O", "extglob", "-c", HOST + script, "test", self.root], cwd=SOURCE,
                              capture_output=True, text=True, timeout=900)
        self.assertEqual(done.stderr, "", done.stdout)
        return done.stdout.strip()

    def test_a_corosync_that_encrypts_by_default_needs_a_secauth_line(self):
        def problems(totem="", corosync="echo Built-in features: enforce_encryption pie", package="corosync"):
            self.write("corosync.conf", "totem {\r\n# secauth: on\r\n%s\r\n}\r\n" % totem)
            return self.shell('on() { %s; }; fact[n1.id]=1 fact[n1.package]=%s\n'
                              'remark "$(<"$work/note")"; check_default_encryption; echo "${problems[*]}" "${notes[@]}"'
                              % (corosync, package))

        self.write("note", "assuming 'secauth: off'")
        self.assertNotIn("secauth: off", problems())
        self.write("note", "")
        for totem in "", "crypto_hash: sha512":
            self.assertRegex(problems(totem), "^n1: this corosync encrypts.*Add 'secauth: on'")
        self.assertIn("corosync -v fails", problems(corosync="false"))
        self.assertEqual(problems(corosync="echo Built-in features: unencrypted udpu pie"), "")
        self.assertEqual(problems("secauth: on"), "")
        self.assertEqual(problems("crypto_cipher: aes128\ncrypto_hash: sha1"), "")
        self.assertEqual(problems(package="quorate"), "")

    def test_the_unit_of_a_kept_pmxcfs_runs_it_under_its_own_name_once_the_link_exists(self):
        self.write("lib/systemd/system/pve-cluster.service.distrib", "ExecStart=/usr/bin/pmxcfs\n")
        self.write("etc/systemd/system/other.service", "")
        keep = """. <(sed -E "s,([= ])(/etc/systemd|/lib/systemd|/usr/libexec),\\1$1\\2,g" packaging/debian/functions)
            keep_pmxcfs && grep ExecStart $pmxcfs_unit"""
        self.assertEqual(self.shell(keep), "ExecStart=@/usr/bin/pmxcfs.distrib /usr/bin/pmxcfs")
        link = "usr/libexec/quorate/proxmox/pmxcfs"
        self.write(link, "")
        for before in "", 'rm "$1"/etc/systemd/system/*; ':
            self.assertEqual(self.shell(before + keep), "ExecStart=@%s /usr/bin/pmxcfs" % (self.root / link))

    def login(self, settings):
        self.write("corosync.conf", NODE % (1, 1, 1) + NODE % (2, 2, 2))
        self.write(".members", '  "n2": { "id": 2, "online": 1, "ip": "192.0.2.2"}\n')
        return self.shell("dns=192.0.2.7 member=n2 open= far_end=10.0.0.2 "
                          "error='ssh: connect to host x port 22: Connection timed out' " + settings + LOGIN)

    def test_a_turn_that_the_shell_ends_is_not_taken_for_undone(self):
        said = self.shell("""turns=(n1) target=q.deb package=quorate version=1; bar[n1]=sound
            for name in note_soundness check_next_turn everywhere ha_during_turn; do eval "$name() { true; }"; done
            needed_nodes() { false; }; stop_here() { echo "$*"; exit; }
            step() { echo 'echo $unset' | bash -u 2>/dev/null; }
            take_turns""")
        self.assertRegex(said, "The turn of n1 broke off")

    def test_the_way_back_needs_all_nodes_awake(self):
        for line, refused in ("asleep: no", False), ("# asleep: yes", False), ("\tasleep:yes\r", True), \
                ("own_votes: 1", True):
            self.write("corosync.conf", "node {\n%s\n}\n" % line)
            self.assertEqual("totemctl wake" in self.shell('check_all_awake; echo "${problems[*]}"'), refused, line)

    def test_a_witness_is_found_in_an_untidy_file(self):
        for line, found in ("witness: no", ""), ("# witness: yes", ""), ("\twitness:yes\r", "n.2"), \
                ("witness : yes ", "n.2"), ("witness: yes\nwitness: no", ""):
            self.write("corosync.conf", NODE % (1, 1, 1) + "node{\n%s\nname: n.2\n}\n" % line + NODE % (3, 3, 3))
            self.assertEqual(self.shell('for name in n1 n.2 nx2 n3; do ! is_witness $name || echo $name; done'), found)

    def test_a_package_for_another_debian_is_refused_with_its_reason(self):
        self.write("apt", " quorate : Depends: libfmt9 but it is not installable\nE: Unable to correct problems\n"
                          "      [no choices]\n")
        node = 'scratch=$1 target=q.deb; new_totemd() { false; }; simulate_install() { ! cat "$work/apt"; }\n'
        for check in "ask_apt q.deb quorate", 'new_totemd_runs; echo "${problems[*]}"':
            self.assertRegex(self.shell(node + check), r": Depends: libfmt9 but it is not installable\. .*\+deb13")

    def test_a_cluster_older_than_0_13_0_is_refused(self):
        for package, version, refused in (("quorate", "0.12.0+deb12", True), ("quorate-totemd", "0.9.0", True),
                                          ("quorate", "0.13.0", False), ("quorate", "0.13.0+deb13", False),
                                          ("quorate", "1.0.0", False), ("corosync", "0.1", False), ("", "", False)):
            said = self.shell("""nodes=(n1 n2); fact[n1.package]=quorate fact[n1.version]=0.13.0 target= version=
                fact[n2.package]=%s fact[n2.version]=%s
                for name in ask_nodes check_configurations check_pve_cluster_runs; do eval "$name() { true; }"; done
                check_package; report""" % (package, version))
            self.assertEqual(said.splitlines()[:1], ["Problem: n2 has %s %s, which is too old. First upgrade every "
                                                     "node to 0.13.0." % (package, version)] * refused)

    def test_the_package_refuses_to_replace_an_older_release_in_a_cluster(self):
        for version, in_cluster, refused in (("0.12.0+deb12", True, True), ("0.9.0", True, True),
                                             ("0.12.0+deb12", False, False), ("0.13.0+deb12", True, False)):
            said = self.shell(""". packaging/debian/functions; DPKG_ROOT=$1
                rm -rf $1/etc; mkdir -p $1/etc/corosync; touch $1/etc/corosync/%s
                refuse_old_cluster %s 2>&1; echo $?""" % ("corosync.conf" if in_cluster else "authkey", version))
            self.assertEqual(said.splitlines(), ["This node has Quorate %s, which is too old. First upgrade every node "
                                                 "of the cluster to 0.13.0." % version, "1"] if refused else ["0"])

    def test_the_order_of_logins(self):
        order = ["192.0.2.2", "n2", "10.0.0.2", "10.1.0.2"]
        for first, target in enumerate(order):
            self.assertEqual(self.login("open='%s'" % " ".join(order[first:])), target)
        self.assertEqual(self.login("open='n2 10.1.0.2' far_end=10.0.0.9"), "10.1.0.2")
        self.assertEqual(self.login("open=10.0.0.2 dns=10.0.0.2 error='Host key verification failed.'"), "10.0.0.2")
        self.assertNotIn("10.0.0.2", self.login("dns=10.0.0.2"), "one timeout for each address")

    def test_ssh_gets_no_name_that_it_would_interpret(self):
        self.write("nodes/n%h/ssh_known_hosts", "key\n")
        said = self.shell("""timeout() { echo "$*" >>"$work/calls"; }; getent() { true; }
            node=n%h; ring_addresses[$node]='a;b 10.0.0.2'; connect "$node"; cat "$work/calls" """)
        self.assertRegex(said, r"^[^%;]* root@10.0.0.2 true$")

    def test_the_remedy_fits_the_failed_login(self):
        self.assertRegex(self.login(""), r"at 192.0.2.2 \(port 22: Connection timed out\), nor at n2 .*its firewall")
        self.assertNotRegex(self.login(""), "Start|--without|ssh-copy-id")
        self.assertIn("--without n2", self.login("member=n1"))
        self.assertIn("ssh-copy-id root@192.0.2.2", self.login("error='Permission denied (publickey).'"))

    def test_a_resumed_run_gets_past_the_penalties_of_sshd(self):
        def login(settings):
            return self.shell("targets=2 key_returns=6 owed_until=0 locked=0 " + settings + PENALTIES)
        self.assertIn("status=1 lockouts=0 seconds=0", login(""), "a first run does not wait")
        self.write("switching", "")
        for seconds in 1, 6, 15:
            for targets in 1, 2, 3, 4:
                self.assertIn("status=0 lockouts=0" if targets <= 2 else "status=0",
                              login("targets=%d key_returns=%d" % (targets, seconds)))
        self.assertIn("status=0", login("owed_until=20 locked=1"))
        self.assertRegex(login("key_returns=999"), "status=1 lockouts=0 .* remedy=key")

    def manager(self, guest, master="n1", path="ha/manager_status", **more):
        self.write("ha/resources.cfg", "vm: 100\n")
        self.write(path, json.dumps({"master_node": master, "service_status": {"vm:100": guest}, **more}))

    def test_ha_stops_only_after_its_recovery(self):
        running = {"node": "n1", "state": "started", "running": 1}
        stop = HA + "absent=(n3); sleep() { %s; }; stop_ha_everywhere"
        for guest, master, what in (({**running, "node": "n3"}, "n1", "vm:100"), (running, "n3", "its manager"),
                                    ({"node": "n3", "state": "fence"}, "n1", "vm:100"),
                                    ({"node": "n1", "state": "started"}, "n1", "vm:100")):
            self.manager(guest, master)
            self.assertRegex(self.shell(stop % "SECONDS=$((SECONDS + 400))"), r"\A.*\nstopped: .*%s.*\Z" % what)
            self.manager(running, path="next")
            self.assertRegex(self.shell(stop % "mv $work/next $work/ha/manager_status"),
                             "Waiting until HA has recovered %s.*\n.*finished.*\nStopping HA" % what)
        for state in "stopped", "freeze", "error":
            self.manager({"node": "n3", "state": state})
            self.assertRegex(self.shell(stop % "exit"), r"\AStopping HA")

    def test_a_long_wait_shows_its_time(self):
        """Each wait ends once the time has been shown."""
        script = "tick_seconds=0.1; %s >$work/out; echo $?; head -n 2 $work/out; rm $work/out"
        shown = "within 30 grep -qs so.far $work/out"
        self.assertRegex(self.shell(script % ("run_on() { %s; return 3; }; definitions() { :; }; "
                                              "log=- step_lock=-; step n2 work" % shown)),
                         r"\A3\nn2: still working, 0:\d\d so far")
        self.assertRegex(self.shell(script % ("is_recovering() { pending=vm:100; }; has_recovered() { %s; }; "
                                              "wait_for_recovery" % shown)),
                         r"\A0\nA node is off.*\nStill waiting for HA, 0:\d\d so far\Z")

    def test_disarmed_ha_is_left_alone(self):
        script = HA + 'check_ha_is_stopped; echo "${#problems[@]} $(ha_during_turn n1)"; stop_ha_everywhere'
        self.manager({"node": "n1", "state": "freeze"}, disarm={"mode": "freeze", "state": "disarmed"})
        self.assertEqual(self.shell(script), "0 leave")
        self.manager({"node": "n1", "state": "freeze"}, disarm={"mode": "freeze", "state": "disarming"})
        self.assertIn("1 restart\nStopping HA", self.shell(script))

    def test_a_stock_nodes_keys_are_not_offered(self):
        for name in ("authkey.pub priv/authkey.key pve-www.key pve-root-ca.pem priv/pve-root-ca.key storage.cfg "
                     "priv/pve-root-ca.srl nodes/n2/pve-ssl.key nodes/n2/pveproxy-ssl.key "
                     "priv/authorized_keys").split():
            self.write("saved/" + name, "own\n")
        self.write("priv/authorized_keys", "other\nown\n")
        self.write("saved-files", str(self.root / "saved"))
        self.assertEqual(self.shell("list_dropped_files").splitlines()[1:-1],
                         ["  missing: nodes/n2/pveproxy-ssl.key", "  missing: storage.cfg"])

    def test_the_check_gets_the_directories_that_the_file_names_but_no_logs(self):
        for path in "log/ring.log", "my logs/old.log", "state/ringid_1":
            self.write(path, "")
        self.write("corosync.conf", "logfile: {0}/log/ring.log\n\tlogfile :{0}/my logs/new.log \r\n"
                   "logfile: {0}/missing/a.log\nstate_dir: {0}/state\r\n".format(self.root))
        listed = self.shell("cmap() { :; }; ring_files | tar -t | sed -n \"s|^${1#/}/||p\"")
        self.assertCountEqual(listed.splitlines(), ["log/", "my logs/", "state/", "state/ringid_1"])

    def test_the_drop_in_is_named_only_under_pacemaker(self):
        table = subprocess.check_output([SOURCE / "packaging/list-differences"], text=True)
        self.write("share/quorate/differences", table)
        for pacemaker in "yes", "":
            said = self.shell("fact[n1.pacemaker]=%s; describe_differences; report" % pacemaker)
            self.assertEqual("/usr/share/quorate/process-name.conf" in said, bool(pacemaker))

    def test_the_forecast_is_told_what_runs_on_any_node(self):
        script = 'nodes=(n1 n2) fact=(%s); new_totemd() { echo "$*"; }; describe_failover'
        for facts, options in (("[n2.files]=pmxcfs [n2.proxmox]=yes", "--with-pmxcfs --with-ha "),
                               ("[n2.files]=cfsd [n2.proxmox]=yes", "--with-ha "),
                               ("[n2.fences]=yes", "--with-fencing "), ("", "")):
            self.assertEqual(self.shell(script % ("[n1.id]=7 " + facts)),
                             "--failover %s--root %s/root-n1 --node 7" % (options, self.root))
        self.assertEqual(self.shell(script % ""), "")

    def test_the_disk_wait_is_announced_to_those_who_get_it(self):
        table = subprocess.check_output([SOURCE / "packaging/list-differences"], text=True)
        self.write("share/quorate/differences", table)
        ids = "".join(line.split()[0] + " " for line in table.splitlines())

        def notes(conf="", more=""):
            self.write("corosync.conf", conf)
            return self.shell("fact=([n1.package]=quorate [n1.files]=cfsd [n1.proxmox]=yes [n1.differences]='%s')\n%s\n"
                              "describe_differences; report" % (ids.replace("slow-disks ", ""), more))
        self.assertRegex(notes(), r"\ANote: \[slow-disks\] .*quorum \{ files_disk_wait: 50 \}.*\Z")
        self.assertIn("[slow-disks]", notes(more="fact[n1.package]=corosync fact[n1.differences]="))
        self.assertIn("[slow-disks]", notes("files_follow_quorum: yes", "fact[n1.proxmox]="))
        for conf in "files_follow_quorum: no", "files_disk_wait: 0":
            self.assertEqual(notes(conf), "")
        for more in "fact[n1.proxmox]=", "package=quorate-totemd", "fact[n1.differences]='%s'" % ids:
            self.assertEqual(notes(more=more), "")


if __name__ == "__main__":
    unittest.main()
