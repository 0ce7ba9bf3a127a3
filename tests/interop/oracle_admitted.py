"""The differences from corosync and pmxcfs that oracle_test.py admits, each with the row of the manual that states it.

An entry permits a difference, but does not demand it at any one place. It must admit something in every run."""

import re
from typing import Callable, NamedTuple

MANUAL, FILES = "admin/migration.md", "internals/files.md"
PVE2, CMAP = "reference/pve2.md", "reference/ipc.md"


class Entry(NamedTuple):
    """`row` is the start of a table's row or a list's item on `page`. The other texts are regular expressions."""
    page: str
    row: str
    subject: str
    field: str
    change: str  # "RECORDED > OURS", with "-" for a fact that is absent
    step: str = ".*"
    when: Callable = lambda difference, facts: True


def own(field, pattern):
    """A condition on another field of the same subject, on Quorate."""
    return lambda each, facts: re.fullmatch(pattern, facts.get((each.node, each.subject, field), "-"))


def call(page, row, pattern, change, step=".*"):
    return Entry(page, row, r"call \d+: (%s)" % pattern, "result", change, step)


def was_renamed(each, facts):
    target = r"call \d+: rename\w* \S+ " + re.escape(each.subject.removeprefix("/etc/pve/"))
    return any(re.fullmatch(target, subject) and value == "ok" for (_, subject, _), value in facts.items())


def counts_sectors(each, facts):
    size = facts.get((each.node, each.subject, "size"))
    return size and each.seen == str((int(size) + 511) // 512)


def follows_token(each, facts):
    token = int(facts[each.node, "cmap runtime.config.totem", "token"])
    return int(each.seen) == token // (4 if each.field == "knet_ping_interval" else 2)


def on_node_2(each, facts):
    return each.node == 2


is_directory = own("mode", "d.*")
STORED = r"/etc/pve/(?!\.|(local|lxc|openvz|qemu-server)$).+"
MTIME, ACCESS = "atime|mtime", "mode|owner"
RANDOM, RESTARTED = r"random calls \d+", "node 2's filesystem returns .*|node 2 starts in local mode|it starts alone"
RETURNED = "node 2's filesystem returns to the cluster"
KEYS_SET = "set (?!totem.config_version).*|read-only keys|delete totem.token"

ADMITTED = [
    # lstat
    Entry(FILES, "`st_blocks`", STORED, "blocks", r"\d+ > \d+", when=counts_sectors),
    Entry(FILES, "a directory's link count", "/etc/pve.*", "nlink", r"2 > \d+", when=is_directory),
    Entry(FILES, "the inode number", STORED, "ino", "- > new", when=own("ctime", "new")),
    Entry(FILES, "a directory's mtime", STORED, MTIME, "- > new", when=own("names", "new")),
    # In these steps, a name can come and go again.
    Entry(FILES, "a directory's mtime", STORED, MTIME, ".*", RANDOM + "|a repair", is_directory),
    Entry(FILES, "a directory's mtime", "/etc/pve/priv/lock", MTIME, "- > new", ".* returns to the cluster"),
    Entry(FILES, "the mtime of a renamed entry", STORED, MTIME, r"new > (-|\d+)", when=was_renamed),
    Entry(FILES, "the ctime", STORED, "ctime", r"(-|\d+) > new", RANDOM),
    Entry(FILES, "the ctime", STORED, "ctime", r"(new|\d+) > -", when=is_directory),
    Entry(MANUAL, "`file-times`", STORED, "ctime", "- > new", RESTARTED, on_node_2),
    Entry(MANUAL, "`file-times`", STORED, MTIME, "- > new", RESTARTED,
          lambda *case: on_node_2(*case) and is_directory(*case)),
    Entry(FILES, "virtual files", r"/etc/pve/\.(status|limits)", ".*", "- > (0|1|0:33|-r.-r-----)"),

    # file calls
    call(FILES, "opening for writing", "descriptor close user.cfg", "ok > EACCES"),
    call(FILES, "symbolic links", "make (symlink|fifo) .*", "ENOSYS > EPERM"),
    call(FILES, "chmod and chown", "(chmod|chown) t.*", "EPERM > ok"),
    call(FILES, "chmod and chown", r"\$ .*; (cp -p|install) .*", "exit 1 > exit 0"),
    call(FILES, "offsets", "write .* 4294967296", "1 > EFBIG"),
    call(FILES, "a name of over 256 bytes", r"write t/n\*257 x", "1 > ENAMETOOLONG"),
    call(FILES, "a time before 1970", "utime t/f -1", "ok > EINVAL"),
    call(FILES, "setting the root's time", r"utime \. 5", "EACCES > ok"),
    call(FILES, "`RENAME_NOREPLACE`", "rename .* noreplace", "EINVAL > ok"),
    call(FILES, "renaming a directory with content", "rename t/d t/moved", "ENOTEMPTY > ok"),
    call(FILES, "releasing a lock", "rmdir priv/lock/b", "ok > EACCES"),
    call(MANUAL, "`mount-point`", r"\w+ stray.*|(chmod|chown) \. .*|\$ .* mv /etc/pve .*",
         "(1|ok) > (EPERM|ENOENT)|exit 0 > exit 1", "the others work after SIGTERM"),

    # The other two nodes have served all along, so the change made in local mode loses.
    Entry(MANUAL, "`two-histories`", "/etc/pve/repair", ".*", ".+ > -", RETURNED),
    Entry(MANUAL, "`two-histories`", "/etc/pve", "names", "new > -|- > new", RETURNED,
          lambda each, facts: (each.seen == "new") == (each.node == 2)),

    # pve2
    Entry(PVE2, "`online` in `.members`", r'\.members "node\d"', "line", r'(.*"online": )1(.*) > \1[0]\2',
          when=lambda each, facts: facts[each.node, "answers", "cmap"] != "ok"),
    Entry(PVE2, "The counter `clinfo`", r"\.members", "cached", "stale > -"),
    Entry(PVE2, "A node that has not published", r'\.members "node4"', "line", r'(.*)} > \1, "ip": "10.99.0.4"}'),
    Entry(PVE2, "A node that returns", r"\.rrd .*", "line", ".* > (TERM|KILL|apart):.*", ".* returns .*|the cut heals"),
    Entry(PVE2, "A node that returns", "status node2 kv/note", "text", "text > -", "the cut heals|all work again"),
    call(PVE2, "An empty path or key", "ask get_config ''|publish '' x|request 6 x", "(ENOENT|ok) > EINVAL"),
    call(PVE2, "A property", "ask guest_properties 100 name name", r'(.*),"name": "a"(.*) > \1\2'),
    call(PVE2, "A property", "ask guest_property 100 name", r"(.*)\\\\t(.*) > \1\\\\u0009\2|EIO > {\\n\\n}\\n"),
    call(PVE2, "A user without access", "user nobody (ask|publish) .*", "errno -1 > EACCES"),

    # cmap
    Entry(CMAP, "`runtime.totem.changed_settings`", "cmap runtime.totem", "changed_settings", "- > .+", KEYS_SET),
    Entry(CMAP, "`runtime.totem.in_force.KEY`", "cmap runtime.totem.in_force.totem.interface.0", ".*", "- > ",
          KEYS_SET),
    Entry(CMAP, "`runtime.votequorum.two_node`", "cmap runtime.votequorum|corosync-quorumtool -s", "two_node|Flags",
          r"1 > 0|2Node (.*) > \1", "set two_node|set the keys that are commands"),
    Entry(CMAP, "`runtime.sleep_supported`", "cmap runtime", "sleep_supported", "- > 1"),
    Entry(CMAP, "`runtime.seal.key_ids`", "cmap runtime.seal", "key_ids", r"- > \d+"),
    Entry(CMAP, "`runtime.members.N.config_stored_version`", r"cmap runtime.(members|config.totem.interface).\d",
          "config_stored_version|mcastport", r"- > \d+"),
    Entry(CMAP, "`totem.interface.N.bindnetaddr`", r"cmap totem.interface.\d", "bindnetaddr", "- > 10.99.*"),
    Entry(CMAP, "`runtime.config.totem.interface.N.knet_ping_*`", r"cmap runtime.config.totem.interface.\d",
          "knet_ping_(interval|timeout)", r"\d+ > \d+", when=follows_token),
    Entry(CMAP, "`runtime.votequorum.lowest_node_id`", "cmap runtime.votequorum", "(lowest|highest)_node_id",
          r"\d > 2", "node 2 is cut off|both sides work", on_node_2),
    Entry(CMAP, "`runtime.votequorum.atb_type`", "cmap runtime.votequorum", "atb_type|wait_for_all_status", "0 > -"),
    Entry(CMAP, "`runtime.blackbox.*`", "/var/lib/corosync/fdata.*", ACCESS, ".* > -"),

    # what the daemons create
    Entry(MANUAL, "`config-db`", "/var/lib/pve-cluster/config.db-(shm|wal)", ACCESS, ".* > -"),
    Entry(MANUAL, "`own-files`", "/var/lib/(corosync/totemd_|pve-cluster/).*|/run/cfsd.pid", ACCESS,
          "- > (0:0|.rw..-.---)"),
    Entry(MANUAL, "`own-files`", r"/etc/corosync/corosync.conf.(cfsd|totemd)-\w+", ACCESS, "- > (0:0|-rw-r--r--)"),
    Entry(MANUAL, "`own-files`", r"/var/lib/corosync/ringid_\d", "mode", "-rw------- > -rwx------"),
    Entry(MANUAL, "`own-files`", "/run/pve-cluster/cfs-restart-flag", ACCESS, "-r--r----- > -rw-r-----|0:33 > 0:0"),
]


def admitted(each, step, facts):
    """The first entry that admits this difference, or None. `facts` are Quorate's."""
    texts = each.field, each.subject, "%s > %s" % (each.recorded, each.seen), step
    return next((entry for entry in ADMITTED
                 if all(map(re.fullmatch, (entry.field, entry.subject, entry.change, entry.step), texts))
                 and entry.when(each, facts)), None)
