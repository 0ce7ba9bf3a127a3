#!/usr/bin/env python3
"""busy_load.py ROLE[:COUNT]...: programs that write to /etc/pve without a pause, beside Proxmox's HA.

It prints as proxmox_load.py does. All but HA's services end after their step once /run/load.stop exists."""

import itertools
import multiprocessing
import os
import sys
import time

import proxmox_load
from proxmox_load import HOME, HOST, LOCKS, locked, put, step

STOP, RECOVER = "/run/load.stop", "/run/load.recover"
DEAD = "/etc/pve/nodes/dead/qemu-server"
ROUND = "/etc/pve/round" + os.environ.get("ROUND", "")


def repeat(role, work, pause):
    for number in itertools.takewhile(lambda _: not os.path.exists(STOP), itertools.count()):
        step(role, lambda: work(number))
        time.sleep(pause)
    step("ended", lambda: None)


def agent(_):
    proxmox_load.agent()


def recover():
    """As after a fence, all guests of that node move in one round."""
    os.unlink(RECOVER)
    os.mkdir(LOCKS + "/ha_agent_dead_lock")
    for name in sorted(os.listdir(DEAD)):
        step("recovery", lambda: os.rename(DEAD + "/" + name, HOME + "/qemu-server/" + name))
    os.rmdir(LOCKS + "/ha_agent_dead_lock")


def manager(_):
    def one_round():
        if os.path.exists(RECOVER):
            recover()
        locked("domain-ha", lambda: put("/etc/pve/ha/crm_commands", ""))
        put("/etc/pve/ha/manager_status", "x" * 3000)
    proxmox_load.service("manager", LOCKS + "/ha_manager_lock", one_round)


def guest(index):
    repeat("guest", lambda number: put("%s/qemu-server/%s%02d.conf" % (HOME, HOST[-1], index), str(number)), 0.2)


def key(index):
    repeat("key", lambda number: put("/etc/pve/priv/%s-%d.key" % (HOST, index), str(number)), 0.2)


def settings(index):
    repeat("settings", lambda number: put("%s/config%d" % (HOME, index), str(number)), 0.2)


def resources(_):
    repeat("resources", lambda number: locked("domain-ha", lambda: put("/etc/pve/ha/resources.cfg", str(number))), 1)


def storage(index):
    repeat("storage", lambda _: locked("storage-%d" % index, lambda: None), 0.5)


def creator(index):
    """Prints the name of each file that is acknowledged. The second program writes in place."""
    def create(number):
        name = "%s-%s-%d-%d" % (HOST, os.path.basename(ROUND), index, number)
        if index == 1:
            with open(ROUND + "/" + name, "w") as file:
                file.write(name + "\n")
        else:
            put(ROUND + "/" + name, name + "\n")
        return name
    repeat("created", create, 0.02)


def saver(index):
    """As creator, but it overwrites each file. Its close acknowledges that, or for the second program its fsync."""
    def save(number):
        name = "%s-%s-saved%d-%d" % (HOST, os.path.basename(ROUND), index, number)
        put(ROUND + "/" + name, "old\n")
        file = os.open(ROUND + "/" + name, os.O_WRONLY | os.O_TRUNC)
        try:
            os.write(file, name.encode() + b"\n")
            if index == 1:
                os.fsync(file)
                step("created", lambda: name)
        finally:
            os.close(file)
        return name
    repeat("created", save, 0.02)


def adder(_):
    """Prints each sum that is acknowledged."""
    def add():
        with open(ROUND + "/sum") as file:
            total = str(int(file.read()) + 1)
        put(ROUND + "/sum", total)
        return total
    repeat("sum", lambda _: locked(os.path.basename(ROUND), add), 0.02)


if __name__ == "__main__":
    proxmox_load.make_directories()
    for name, _, count in (word.partition(":") for word in sys.argv[1:]):
        for each in range(int(count or 1)):
            multiprocessing.Process(target=globals()[name], args=(each,)).start()
