"""Steps that the rows and other tests of health share. `t` is the running health_lab.HealthTest."""

import subprocess

import changes
import timeline
from scripts import DELAY


def signal(t, node, name, program):
    t.lab.shell(node, "kill -%s $(cat /run/%s.pid)" % (name, program))


def power_off(t, *nodes):
    for node in nodes:
        t.lab.stop_daemons(node, signal="KILL")


def boot(t, *nodes):
    for node in nodes:
        t.systemctl(node, "start", "totemd", "cfsd")


def heal(t):
    return lambda: t.lab.lab("heal")


def isolate(t, node):
    t.lab.lab("partition", ",".join(str(other) for other in t.lab.nodes() if other != node), str(node))
    t.lab.wait_members([node], 20, quorate=False)


def write_alone(t, node):
    t.lab.pvecm(node, "expected", "1", "-yes")
    t.lab.wait_writable([node])
    t.lab.shell(node, "echo %d >/etc/pve/file" % node)


def repeat(t, node, script):
    """Runs `script` again and again. Returns the function that ends this."""
    t.lab.background(node, "bash", "-c", "until test -e /run/enough; do %s; sleep 0.1; done 2>/dev/null" % script)
    return lambda: t.lab.run(node, "touch", "/run/enough")


def add_device(t):
    changes.install_device_programs(t.lab)
    changes.start_arbiter(t.lab, 3)
    t.lab.pvecm(1, "qdevice", "setup", "10.99.0.3")
    t.wait_healthy()


def delay_network_1(t, seconds):
    relay = subprocess.Popen(timeline.in_switch(t.lab, "python3", "-c", DELAY.replace("0.010", seconds)),
                             stdout=subprocess.PIPE)
    t.lab.children.append(relay)
    relay.stdout.readline()
    timeline.drop(t.lab, "iifname net1port3 meta l4proto udp")
    return lambda: [t.lab.lab("heal"), relay.kill()]
