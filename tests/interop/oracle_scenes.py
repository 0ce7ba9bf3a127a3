"""The scenes of oracle_test.py. Each has a cluster of its own, and follows START. A change needs a new recording.

The result of a call must not depend on a race. So a node relies on another node's change only in a later step.
A metric expires after five minutes and a lock after two, so a step relies on their age only just after a renewal."""

import random

ALL = 1, 2, 3


class Step:
    """An action is a node and its calls (oracle_calls.py), or a method of oracle_lab.Lab and its arguments.

    Afterwards the nodes of `ring` can write together, and those of `read_only` have a mount but no quorum."""

    def __init__(self, title, *actions, ring=ALL, read_only=()):
        self.title, self.actions, self.ring, self.read_only = title, actions, ring, read_only


def boot(*nodes):
    return [("launch", node, role) for role in ("ring", "files") for node in nodes]


def shut_down(*nodes):
    return [("finish", node, role, "TERM") for node in nodes for role in ("files", "ring")]


def work(text, nodes=ALL):
    return [(node, "agent_round " + text, "status_round " + text) for node in nodes]


GUEST = "nodes/node1/qemu-server/100.conf"
START = [
    Step("the daemons start", *(("prepare", node) for node in ALL), *boot(*ALL), ("await_id", *ALL)),
    Step("the first files", (1, "mkdir nodes priv priv/lock", "put user.cfg users", r"put priv/token.cfg 'a!b c\n'")),
    Step("Proxmox's services start", *((node, "services_start") for node in ALL), (1, r"put %s 'name: a\n'" % GUEST)),
]
WRITES = ("put user.cfg refused", "write user.cfg x append", "descriptor close user.cfg", "mkdir priv/lock/new",
          "unlink user.cfg", "rename user.cfg other", "utime user.cfg", "chmod user.cfg 640", "read user.cfg")


def proxmox_load():
    lock, moved = "priv/lock/file-user_cfg", GUEST.replace("node1", "node2")
    yield Step("rrdcached and HA's manager start", *(("rrdcached", node) for node in ALL),
               (1, "mkdir ha priv/lock/ha_manager_lock", "put ha/manager_status first"))
    yield Step("a lock is taken", (1, "mkdir " + lock))
    yield Step("another node wants the lock",
               (1, "utime " + lock), (2, "mkdir " + lock, "utime %s 0" % lock, "utime " + lock))
    yield Step("a change under the lock", (1, "put user.cfg x*6000", "rmdir " + lock))
    yield Step("guests are created", (2, r"put qemu-server/101.conf 'lock: create\n'", "put qemu-server/100.conf x"),
               (3, "mkdir local/lxc", r"put lxc/102.conf 'tags: a;b\n'", "write lxc/100.conf x"))
    yield Step("a snapshot", (1, r"put %s '#note\nname:  b \nlock: snapshot\n\n[old]\ntags: c\n'" % GUEST))
    yield Step("a guest migrates", (1, "rename %s %s" % (GUEST, moved)))
    yield Step("a guest is destroyed", (2, "unlink qemu-server/101.conf"))
    yield Step("a value is published", (3, "publish kv/note text"))
    yield Step("the value is removed", (3, "publish kv/note"))
    yield Step("a round of all services", *work("first"),
               (1, "utime priv/lock/ha_manager_lock", "put ha/manager_status second",
                r"publish rrd/pve-vm-9.0/100 '1:a:running:0:1700000000%s\0'" % (":1" * 17),
                r"publish rrd/pve-storage-9.0/node1/local '1700000000:2:1\0'"))
    yield Step("another round", *work("second"))


def requests():
    yield Step("files and tokens", (1, *("ask get_config " + path for path in (
        "/user.cfg", "nodes", "none", "''", "local/lrm_status", ".members", "nodes//node1/lrm_status", "user.cfg/",
        "nodes/../user.cfg", "./user.cfg", "priv/token.cfg")), "write empty ''", "ask get_config empty",
        *("ask verify_token " + token for token in ("'a!b c'", "'a!b'", "'a!b cd'", "''"))))
    odd = (r"name: a", r"name: a\r\n", r"name:a\n", r"name:\n", r" name: a\n", r"name : a\n", r"name: a\nname: b\n",
           r'name: "a" \\ b\n', r"name: a\tb\n", r"name: \xc3\xa4\n", r"[PENDING]\nname: a\n", r"oops\nname: a\n", "",
           r"name: a\nname: \n", r"name: a\nname:\n", r"name:\t \n", r"name: last\n")
    yield Step("properties of guests", (
        1, *("ask guest_property %d name" % number for number in (0, 99, 100, 999)),
        "ask guest_property 100 none", "ask guest_property 100 Name", "ask guest_properties 100",
        "ask guest_properties 100 Name", "ask guest_properties 100 name name",
        *(call for text in odd for call in ("put %s '%s'" % (GUEST, text), "ask guest_property 100 name"))))
    yield Step("status values", (1, "publish big x*32768", "publish big x*32769", "ask get_status big", "publish big",
               "publish none", "ask get_status none", "ask get_status nodeip node9", "publish '' x"))
    yield Step("the cluster log", (
        1, "ask log_message 3 a@pve tag 'a \"b\"\tc ä €'", "ask log_message 6 '' '' nameless",
        "ask log_message 6 a@pve tag ''", "ask get_log 5 nobody"))
    yield Step("malformed requests", (1, *("request %d x" % number for number in range(15))))
    yield Step("replies in parts", (
        1, "write large x*1048576", "parts large +1 +1", "parts large +2 +1", "parts large +0", "parts +1",
        "parts large =user.cfg +1", "parts large user.cfg +1", "parts large large +1", "parts =large",
        "parts none empty", "request 65536 xxxx", "fetch 65536", "fetch 9", "fetch 1 x", r"fetch 6 'large\0'",
        r"user www-data fetch 6 'large\0'", "user www-data parts priv/token.cfg", "unlink large"))
    for name in "www-data", "nobody":
        yield Step("as " + name, (1, *("user %s %s" % (name, call) for call in (
            "ask get_config user.cfg", "ask get_config priv/token.cfg", "ask get_config priv/none",
            "ask verify_token 'a!b c'", "ask guest_property 100 name", "ask get_status nodeip node2", "publish key x",
            "ask log_message 6 a b c", "read user.cfg", "read priv/token.cfg", "read .debug", "listdir nodes",
            "listdir priv", "write user.cfg x", "mkdir new", "chmod user.cfg 640", "utime user.cfg"))))


def scratch(title, *calls):
    """The calls may leave different files on the two stacks, so their directory is removed within the step."""
    return Step(title, (1, "mkdir t", "write t/f text", *calls),
                ("until", 1, "$ rm -rf /etc/pve/t"))  # pmxcfs keeps a hidden file until the kernel has released it


def rare_calls():
    yield scratch("kinds of files", *("make %s t/%s" % (kind, kind) for kind in ("symlink", "link", "fifo", "file")))
    yield scratch("descriptors", *("descriptor %s t/f" % action for action in (
        "fsync", "flock", "lockf", "seek-end", "map", "allocate", "setxattr", "listxattr")),
        "descriptor fsync t rdonly", "descriptor close t rdwr,tmpfile", "read_after t/f write t/f second",
        "read_after t/f put t/f third", "read_after t/f unlink t/f")
    yield scratch("modes and owners", "chmod t/f 640", "chmod t/f 644", "chmod t/f 600", "chmod t 755",
                  "chmod priv/token.cfg 600", "chown t/f 0 33", "chown t/f 0 0", "chown t/f 33 33")
    yield scratch("limits", "write t/f x*1048576", "write t/f x append", "truncate t/f 1048577",
                  "write t/f x creat 4294967296", "put t/large x*300000", "read t/large",
                  *("write t/n*%d x" % length for length in (255, 256, 257)), r"write 't/a\n\xff' x", "utime t/f -1",
                  *("statvfs " + field for field in ("bsize", "frsize", "blocks", "files", "namemax")))
    yield scratch("renames", "write t/g x", "rename t/f t/g noreplace", "rename t/f t/g exchange",
                  "rename t/g t/h noreplace", "mkdir t/d t/d/e", "rename t/d t/d/e/f", "rename t/d t/moved")
    yield scratch("common programs", *("$ cd /etc/pve/t; " + command for command in (
        "cp f copy", "cp -p /etc/passwd kept", "cp -a f same", "sed -i s/t/T/ f", "touch f new", "install f installed",
        "mv copy moved", "echo x >/run/x; mv /run/x .", "cp f /run/f; cmp f /run/f", "mkdir -p a/b; rm -r a",
        "tar cSf /run/t.tar f; tar xOf /run/t.tar | cmp - f", "tar xf /run/t.tar", "mountpoint -q ..", "df .",
        "findmnt -t fuse /etc/pve", "grep -q '^/dev/fuse /etc/pve ' /proc/mounts", "cp -a /etc/pve /run/copy",
        "cmp ../.vmlist /run/copy/.vmlist", "tar cf /run/all.tar /etc/pve/*")))
    yield Step("virtual files and links", (1, *(call % name for name in (".members", "openvz") for call in (
        "unlink %s", "rename %s other", "mkdir %s")), "write .members x", "write .members x append", "utime .members",
        "chmod .members 640", "write .debug 2", "write .debug 1", r"write .debug '1\n'", "utime . 5"))
    yield Step("special names", (
        1, r"write .debug '0\n'", "write 100.mount x", "write private x", "mkdir local/priv",
        "write local/priv/key x", "write qemu-server/0101.conf x", "write qemu-server/7.conf x",
        "mkdir qemu-server/103.conf", "mkdir priv/lock/a priv/lock/b"))
    yield Step("a guest gets another id", (1, "rename qemu-server/7.conf qemu-server/104.conf"))
    yield Step("a guest's file gets another suffix", (1, "rename qemu-server/104.conf qemu-server/104.old"))
    yield Step("locks", (1, "rename priv/lock/a priv/lock/c", "utime priv/lock/a 5", "write priv/lock/a/f x",
               "rmdir priv/lock/a", "utime priv/lock/b"), (2, "rmdir priv/lock/b"),
               (1, "$ rm -rf /etc/pve/priv/lock/b"))


def random_calls(seed=1, steps=12):
    draw = random.Random(seed)

    def path():
        return "r/" + draw.choice(["a", "b", "c", "d", "d/a", "d/b", "e", "e/a"])

    def call():
        text = "%s*%d" % (draw.choice("xyz"), draw.choice([1, 3, 8, 5000]))
        flags = draw.choice(["creat,trunc", "creat,excl", "creat,append", "trunc", "creat 2", "sync 9"])
        return draw.choice(["write {0} {2} {3}"] * 3 + ["rename_leaf {0} {1}"] * 3 + [
            "put {0} {2}", "read {0}", "listdir {0}", "unlink {0}", "mkdir {0}", "rmdir {0}", "truncate {0} {4}",
            "utime {0} {4}"]).format(path(), path(), text, flags, draw.randrange(12))
    yield Step("directories", (1, "mkdir r r/d r/e"))
    for number in range(1, steps + 1):
        yield Step("random calls %d" % number, (draw.choice(ALL), *(call() for _ in range(15))))


def files_restart():
    yield Step("a round of all services", *work("first"))
    for signal in "TERM", "KILL":
        yield Step("node 2's filesystem gets SIG" + signal, ("finish", 2, "files", signal), ring=(1, 3))
        yield Step("the others work after SIG" + signal, *work(signal, (1, 3)), (1, "put user.cfg " + signal),
                   (2, "read user.cfg", "write stray x", "unlink stray", "chmod . 755", "chown . 0 0",
                    "$ ls /etc/pve; mv /etc/pve /etc/pve.old; mv /etc/pve.old /etc/pve"), ring=(1, 3))
        yield Step("node 2's filesystem returns after SIG" + signal, ("launch", 2, "files"))
        yield Step("all work after SIG" + signal, *work("after-" + signal))


def ring_restart():
    apart = {"ring": (1, 3), "read_only": (2,)}
    yield Step("a round of all services", *work("first"))
    for signal in "TERM", "KILL":
        yield Step("node 2's ring daemon gets SIG" + signal, ("finish", 2, "ring", signal), **apart)
        yield Step("the others work after SIG" + signal, *work(signal, (1, 3)), (2, *WRITES), **apart)
        yield Step("node 2's ring daemon returns after SIG" + signal, ("launch", 2, "ring"))
        yield Step("all work after SIG" + signal, *work("after-" + signal))


def cut():
    apart = {"ring": (1, 3), "read_only": (2,)}
    yield Step("a round of all services", *work("first"), (2, "publish kv/note text"))
    yield Step("node 2 is cut off", ("net", "partition 1,3 2"), **apart)
    yield Step("both sides work", *work("apart"), (2, *WRITES, "publish kv/note"),
               (1, "put user.cfg apart", "rename %s %s" % (GUEST, GUEST.replace("node1", "node3"))), **apart)
    yield Step("the cut heals", ("net", "heal"))
    yield Step("all work again", *work("healed"))


def local_mode():
    rest = {"ring": (1, 3)}
    local = (("launch", 2, "files", "-l"), ("until", 2, "$ stat -c %A /etc/pve/local | grep -q w"))
    yield Step("node 2 shuts down", *shut_down(2), **rest)
    yield Step("node 2's filesystem returns without a ring", ("launch", 2, "files"), read_only=(2,), **rest)
    yield Step("it stops", ("finish", 2, "files", "TERM"), **rest)
    yield Step("node 2's filesystem returns in local mode", *local, **rest)
    yield Step("a repair", (2, "put repair text", "mkdir priv/lock/a", "utime priv/lock/a", "utime priv/lock/a 0",
                            "rmdir priv/lock/a", "publish kv/note local", "ask get_status kv/note"), **rest)
    yield Step("local mode ends", ("finish", 2, "files", "TERM"), **rest)
    yield Step("node 2's filesystem returns to the cluster", *boot(2))


def cluster_id():
    rest = {"ring": (1, 3)}
    changes = ("write cluster-id x", "write cluster-id x creat,excl", "make file cluster-id", "mkdir cluster-id",
               "rename user.cfg cluster-id", "put cluster-id x")
    in_place = ("descriptor close cluster-id", "truncate cluster-id 3", "utime cluster-id", "chmod cluster-id 640")
    writable = "until", 2, "$ stat -c %A /etc/pve/local | grep -q w"
    yield Step("the id is protected", (1, *changes, *in_place, "unlink cluster-id", "rename cluster-id other",
                                       "user www-data read cluster-id", "write nodes/cluster-id x"),
               (1, "$ rm -f /etc/pve/cluster-id.tmp.*"))
    yield Step("node 2 shuts down", *shut_down(2), **rest)
    yield Step("node 2 starts in local mode", ("launch", 2, "files", "-l"), writable, **rest)
    yield Step("it is separated", (2, *in_place, "rename cluster-id other", *changes[:5], "unlink corosync.conf",
                                   "$ rm /etc/corosync/*"), **rest)
    yield Step("local mode ends", ("finish", 2, "files", "TERM"), **rest)
    yield Step("it starts alone", ("launch", 2, "files"), writable, (2, "read cluster-id", "unlink cluster-id"), **rest)


def edit(version, script):
    """As Proxmox's manual says. The step goes on when all nodes have loaded the file."""
    return ((1, "$ cd /etc/pve; sed 's/config_version.*/config_version: %d/; %s' corosync.conf >corosync.conf.new"
             % (version, script), "rename corosync.conf.new corosync.conf"),
            *(("until", node, "$ corosync-cmapctl -g totem.config_version | grep -q '= %d'" % version) for node in ALL))


def reload():
    log, again = "/var/log/corosync/corosync.log", "$ corosync-cfgtool -R"
    node4 = r"node {\nname: node4\nnodeid: 4\nring0_addr: 10.99.0.4\nring1_addr: 10.99.1.4"
    yield Step("a reload of the same file", (1, again))
    yield Step("the log is moved away", (1, "$ mv %s %s.1" % (log, log), "$ corosync-cfgtool -L"))
    yield Step("a longer token", *edit(2, r"s/^totem {/&\ntoken: 5000/"), ("until", 1, "$ test -s " + log))
    yield Step("the log is truncated", (1, "$ : >" + log, again), ("until", 1, "$ test -s " + log),
               (1, "$ head -c1 %s | grep -q '[[:print:]]'" % log))
    yield Step("the default token", *edit(3, "/^token:/d"))
    yield Step("a new node", *edit(4, r"s/^nodeid: 3/&\n}\n%s/" % node4))


def totem(kind, **values):
    return ["totem.%s %s %s" % (name, kind, value) for name, value in values.items()]


# Keys share a step if their effects can be told apart. The values keep the ring whole while one node has them.
WRITABLE_KEYS = {
    "the token": totem("u32", token=6000),
    "its factors": totem("u32", token_coefficient=700, token_retransmits_before_loss_const=6),
    "the other timers": totem("u32", consensus=9000, token_retransmit=800, hold=300, token_warning=60, join=70,
                              send_join=5, merge=250, downcheck=1200, max_network_delay=60),
    "the counts": totem("u32", fail_recv_const=3000, seqno_unchanged_const=40, heartbeat_failures_allowed=0,
                        window_size=60, max_messages=20, miss_count_const=6),
    "the switches": totem("str", block_unlisted_ips="no", cancel_token_hold_on_retransmit="yes"),
    "knet's options": (totem("u32", knet_pmtud_interval=40, knet_mtu=1300, knet_compression_threshold=200)
                       + totem("i32", knet_compression_level=1) + totem("str", knet_compression_model="none")),
    "a link's options": ["totem.interface.0." + setting for setting in (
        "knet_ping_interval u32 700", "knet_ping_timeout u32 4000", "knet_link_priority u8 5")],
    "the log file": ["logging.logfile str /var/log/corosync/other.log"],
    "two_node": ["quorum.two_node u8 1"],
    "the keys that are commands": ["quorum.cancel_wait_for_all u8 1", *("runtime.%s str yes" % name for name in (
        "blackbox.dump_state", "blackbox.dump_flight_data", "force_gather"))],
    "two_node back": ["quorum.two_node u8 0"],  # or the node could wait for a fourth vote
    "the expected votes": ["quorum.expected_votes u32 4"],
    "the other keys": ["uidgid.uid.33 u8 1", "own.key str text", *("logging." + setting for setting in (
        "timestamp str on", "to_logfile str no", "debug str on"))],
}


def cmap_keys():
    for title, settings in WRITABLE_KEYS.items():
        yield Step("set " + title, (1, *("$ corosync-cmapctl -s " + setting for setting in settings)))
    yield Step("read-only keys", (1, *("$ corosync-cmapctl -s " + setting for setting in (
        "totem.cluster_name str x", "totem.crypto_hash str none", "totem.netmtu u32 1400", "quorum.wait_for_all u8 1",
        "nodelist.node.0.quorum_votes u32 2", "runtime.config.totem.token u32 9000", "system.sched_rr str no"))))
    yield Step("delete totem.token", (1, "$ corosync-cmapctl -d totem.token"))
    yield Step("a reload", (1, "$ corosync-cfgtool -R"))
    yield Step("set totem.config_version", (1, "$ corosync-cmapctl -s totem.config_version u64 2"))


# The long ones first.
SCENES = {scene.__name__: list(scene()) for scene in (
    ring_restart, cut, cmap_keys, local_mode, files_restart, proxmox_load, random_calls, rare_calls, reload, requests,
    cluster_id)}
