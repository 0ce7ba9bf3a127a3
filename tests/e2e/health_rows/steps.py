"""Steps that the rows and other tests of health share."""

import subprocess

import changes
import timeline
from health_lab import systemctl, wait_healthy
from scripts import DELAY


def signal(lab, node, name, program):
    lab[node].shell("kill -%s $(cat /run/%s.pid)" % (name, program))


def kill_daemons(lab, *nodes):
    for node in nodes:
        lab[node].kill()


def start_units(lab, *nodes):
    for node in nodes:
        systemctl(lab[node], "start", "totemd", "cfsd")


def heal(lab):
    return lambda: lab.heal()


def isolate(lab, node):
    lab.partition([other for other in lab if other != node], [node])
    lab.wait_members([node], 20, quorate=False)


def write_alone(lab, node):
    lab[node].pvecm("expected", "1", "-yes")
    lab.wait_writable([node])
    lab[node].shell("echo %d >/etc/pve/file" % node)


def repeat(lab, node, script):
    """Runs `script` again and again. Returns the function that ends this."""
    lab[node].popen("bash", "-c", "until test -e /run/enough; do %s; sleep 0.1; done 2>/dev/null" % script)
    return lambda: lab[node].run("touch", "/run/enough")


def add_device(lab):
    changes.install_device_programs(lab)
    changes.start_arbiter(lab[3])
    lab[1].pvecm("qdevice", "setup", "10.99.0.3")
    wait_healthy(lab)


def delay_network_1(lab, seconds):
    relay = subprocess.Popen(timeline.in_switch(lab, "python3", "-c", DELAY.replace("0.010", seconds)),
                             stdout=subprocess.PIPE)
    lab.children.append(relay)
    relay.stdout.readline()
    timeline.drop(lab, "iifname net1port3 meta l4proto udp")
    return lambda: [lab.heal(), relay.kill()]
