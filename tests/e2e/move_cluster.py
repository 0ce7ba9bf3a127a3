"""Stock clusters of corosync on booted machines, for the tests of quorate-move."""

import os
import re
import shutil

import booted_machines
import harness
import machines
import proxmox_packages
from booted_machines import make_stock
from corosync_conf import KEY_TEXT, KNET, TO_STDERR
from harness import checks, wait_for

VERSION = 8 if booted_machines.suite() == "bookworm" else 9
KEY = KEY_TEXT
GUEST = "nodes/node%d/qemu-server/%d.conf"
FILES = [("storage.cfg", b"dir: local"), ("ha/resources.cfg", b"vm: 100\n")]
DEVICE = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.99.0.%d\nalgorithm: ffsplit\ntls: off\n}\n}"
JOBS = """
crm_attribute --name stonith-enabled --update false
crm_attribute --type rsc_defaults --name resource-stickiness --update 100
for k in 1 2 3; do
    cibadmin --create --allow-create --scope resources -X "<primitive id='job$k' class='systemd' type='job@$k'/>"
done
"""


def readme_commands(package: str = "quorate-totemd") -> list[str]:
    """The README's commands to unpack the package, to check the node and to install it."""
    with open(os.path.join(harness.SOURCE, "README.md")) as file:
        block = file.read().split("## Move your cluster")[1].split("```")[1]
    return [line.split("  #")[0].replace("quorate-totemd_", package + "_") for line in block.strip().splitlines()]


def cluster_of_corosync(test, count, proxmox=(), quorum="", secauth=True, networks=1, device=False, spare=0):
    """Each Proxmox node has one guest that starts at boot."""
    lab = test.machines(count + device, KNET, networks=networks, secauth=secauth, token=3000, spare=spare,
                        totem="config_version: 1", quorum=DEVICE % (count + 1) if device else quorum,
                        log_to=TO_STDERR.replace("log: no", "log: yes"))
    if device:
        start_qnetd(lab[count + 1])
    files = [*FILES, ("corosync.conf", lab.conf().encode())]
    files += [(GUEST % (node, 100 * node), b"onboot: 1\n") for node in proxmox]
    for node in lab.each(()):
        make_stock(node)
        lab.install("corosync", [node])
        node.write(machines.CONF, lab.conf())
        node.write(machines.KEY, KEY, "400")  # also without secauth
        node.shell("systemctl restart corosync")
        if device:
            lab.install("corosync-qdevice", [node])
            node.shell("systemctl enable --now corosync-qdevice")
        if node in proxmox:
            proxmox_packages.install(lab, node, VERSION, files)
    lab.wait_members(lab.each(()), 30)
    wait_for("all votes", lambda: re.search(r"Total votes: +%d" % (count + device),
                                            lab[1].tool("corosync-quorumtool", "-s")), 60)
    wait_pmxcfs(lab, proxmox, "yes")
    return lab


def start_qnetd(machine):
    """That machine is no node."""
    lab = machine.lab
    del lab.daemons[machine]
    machine.shell("mkdir -p /etc/corosync/qnetd/nssdb; touch /etc/corosync/qnetd/nssdb/cert9.db")
    lab.install("corosync-qnetd", [machine])
    machine.write("/etc/default/corosync-qnetd", 'COROSYNC_QNETD_OPTIONS="-s off"\n')
    machine.shell("systemctl reset-failed; systemctl restart corosync-qnetd")


def proxmox_with_ha(test, count, **options):
    lab = cluster_of_corosync(test, count, range(1, count + 1), **options)
    for node in lab.each(()):
        proxmox_packages.install_services(lab, node)
    assert_ha_runs(lab, lab.each(()))
    return lab


def pacemaker_cluster(test, count, **options):
    lab = cluster_of_corosync(test, count, **options)
    for node in lab:
        node.write("/etc/systemd/system/job@.service", "[Service]\nExecStart=sleep infinity\n")
        node.shell("rm -f /var/lib/pacemaker/cib/*")
        lab.install("pacemaker pacemaker-cli-utils", [node])
        node.shell("systemctl enable --now pacemaker")
    wait_for("Pacemaker's DC", lambda: "partition" in lab[1].run("crm_mon", "-1", check=False), 90)
    lab[1].shell(JOBS)
    wait_for("the resources", lambda: lab[1].run("crm_mon", "-1").count("Started") == 3, 60)
    return lab


def unpack_package(lab, package="quorate-totemd", node=1):
    """Does the README's first step, and returns its command that installs."""
    shutil.copy(booted_machines.packages()[package], lab[node].machine.path("/root"))
    unpack, _check, install = readme_commands(package)
    lab[node].shell(unpack)
    return install


def run_move(lab, command, node=1, typed="yes\n", status=0):
    """All that the command prints."""
    got, out, _ = lab[node].attempt("bash", "-c", command + " 2>&1", typed=typed, timeout=1200)
    if "QUORATE_SHOW" in os.environ:
        print("node%d# %s\n%s" % (node, command, out), flush=True)
    checks.assertEqual(got, status, out)
    return out


def installed_packages(lab):
    query = "dpkg-query -W -f='${db:Status-Status} ${Package}\n' corosync 'quorate*' | sed -n 's/^installed //p'"
    return [node.shell(query).strip() for node in lab]


def serving(lab, nodes=()):
    """What is mounted on each node, asked over ssh, which needs root's key from there."""
    return [lab[1].succeed("ssh", "node%d" % node, "findmnt -no FSTYPE /etc/pve").strip().replace(
        "tmpfs", "pmxcfs").replace("fuse.cfsd", "fuse").replace("fuse", "cfsd") for node in nodes or lab.nodes()]


def wait_pmxcfs(lab, nodes, quorate):
    for node in nodes:
        wait_for("pmxcfs on node%d, quorate: %s"
                 % (node, quorate), lambda: lab[node].read("/run/pmxcfs.quorate", check=False) == quorate, 40)


def proxmox_events(node, kind):
    lines = node.read("/var/log/proxmox-events", check=False).splitlines()
    return [line for line in lines if line.startswith(kind)]


def assert_ha_runs(lab, nodes=()):
    """And that it has never been without a write while its watchdog was open."""
    for node in nodes or lab.nodes():
        wait_for("HA on node%d" % node, lambda: lab[node].run("ls", "/run").count("watchdog.pve") == 2, 20)
        checks.assertEqual(proxmox_events(lab[node], ("watchdog", "refused")), [], "node%d" % node)


def assert_nothing_is_left(lab):
    for node in lab:
        checks.assertEqual(node.shell("dpkg --audit; find /var/lib /var/cache /run -maxdepth 1 -type d "
                                      "-name 'quorate-move*' -printf '%p: ' -exec ls {} +"), "")
        checks.assertNotRegex(node.shell("systemctl --failed; find /etc/systemd/system -xtype l"),
                              "cfsd|totemd|quorate")
