#include "totemctl/health/wording.h"

#include <algorithm>
#include <array>

namespace totemctl::health {

namespace {

using totem::diagnosis::Cause;

constexpr std::string_view kIfOff = "Only if you are sure that each missing node is off";
constexpr std::string_view kMoveNode =
    "Unless you are moving the cluster back to pmxcfs, install the package quorate on %n.";
constexpr std::string_view kCorrected = "When that is corrected";
constexpr std::string_view kFreeFiles =
    "Delete what does not belong there: 'du -a --apparent-size /etc/pve' shows the sizes.";
constexpr std::string_view kSpare = "Nodes that may still fail: %v, and %l with everything up.";

// clang-format off
constexpr auto kWordings = std::to_array<Wording>({
    {Cause::kCleanStop, "", "totemd on %n was stopped, and left the ring cleanly.",
     "If that was not planned, or it does not start again, "
     "look at 'journalctl -u corosync -u totemd' on %n."},
    {Cause::kCrash, "", "totemd on %n crashed or was killed. The machine kept running.",
     "On %n, look at 'journalctl -u corosync -u totemd', and at 'journalctl -k' for the OOM "
     "killer."},
    {Cause::kPowerOff, "",
     "%n lost power or was reset: the machine booted, and totemd had not been stopped.",
     "Look at the power supply, the BMC's event log and the watchdog of %n. 'journalctl -b -1' "
     "there shows whether totemd or the kernel had crashed before."},
    {Cause::kPause, "", "totemd on %n was paused: the process did not run.",
     "On %n, look for swapping, processor overload, or a snapshot or migration of the machine."},
    {Cause::kSlowDisk, "",
     "The disk under totemd's state directory on %n [is|was] too slow, stuck or full.",
     "On %n, look at 'journalctl -k', 'df /var/lib/corosync' and the load on that disk."},
    {Cause::kSlowDisk, "cfsd", "The disk under cfsd's database on %n is too slow or stuck.",
     "On %n, look at 'journalctl -k' and the load on the disk of /var/lib/pve-cluster.", "",
     "On %n, a commit has not finished after %V."},
    {Cause::kInterfaceDown, "", "A network interface of %n [is|went] down.",
     "On %n, look at 'ip link', the cable and the switch port."},
    {Cause::kInterfaceDown, "address", "%n has lost its address %d: no interface has it.",
     "On %n, look at 'ip address', and give it that address again. A new address must first be "
     "entered in corosync.conf."},
    {Cause::kNetworkCut, "",
     "The network between %n and %e [is|was] cut: totemd [runs|ran] on both sides, but no frames "
     "[pass|passed].",
     "Look at the cables, switches and firewalls between %n and %e."},
    {Cause::kNetworkCut, "network", "Network %d between %n and %e is cut. Another network works.",
     "Look at the cables, switches and firewalls of network %d."},
    {Cause::kOneWay, "",
     "Frames from %n [do|did] not reach %o, while the other direction [works|worked]: a one-way "
     "fault.",
     "Look for a firewall that drops totemd's UDP port (5405 by default) on the way into %o or "
     "out of %n, and for another machine with the address of %o."},
    {Cause::kLoss, "", "Frames between %n and %e [are|were] lost or late.",
     "Look at the error counters of %n ('ip -s link'), its cable, its load, and other traffic on "
     "that network."},
    {Cause::kMtu, "",
     "Full-size frames [do|did] not pass between %n and %e: the MTU [is|was] too small.",
     "Make the MTU of the interfaces and switch ports between %n and %e equal, or lower netmtu "
     "in corosync.conf."},
    {Cause::kLatency, "", "One network between %n and %e [is|was] much slower than the others.",
     "Look for other traffic on that network."},
    {Cause::kNoMulticast, "",
     "Multicast [does|did] not pass between %n and %e, although unicast [does|did].",
     "Look at IGMP snooping on the switches, and at the firewalls."},
    {Cause::kNetworkMissing, "", "The configuration of %n lacks a network that %o has.",
     "Compare corosync.conf on %n and %o, then run 'corosync-cfgtool -R'."},
    {Cause::kFlapping, "",
     "%n lost contact with all other nodes several times, and [waits|waited] before joining again.",
     "Look at the cable, the switch port and the load of %n."},
    {Cause::kWrongKey, "", "The key of %n [differs|differed] from that of %o.",
     "Compare 'sha256sum /etc/corosync/authkey', secauth and cluster_name on %n and %o."},
    {Cause::kDuplicateId, "", "Two machines [use|used] the node id of %n.",
     "Look for a clone of %n, and compare the nodelist in corosync.conf on both machines. Stop "
     "totemd on the wrong one."},
    {Cause::kStaleConfig, "", "corosync.conf on %n [is|was] out of date.",
     "With secauth, the node fetches the newer file within seconds. Otherwise '%t explain' on %n "
     "names the command.",
     "If it does not"},
    {Cause::kStaleConfig, "stopped", "",
     "The end of 'journalctl -u corosync -u totemd' names the command that copies the newer file."},
    {Cause::kRemoved, "", "%n was removed from the cluster, but still [runs|ran] totemd.",
     "It must not start guests, even if it has a quorum of its own."},
    {Cause::kRemoved, "majority",
     "The newer corosync.conf on %o [leaves|left] out %n, where the older file [has|had] a "
     "majority. These [are|were] two clusters.",
     "If the newer file is a mistake, stop corosync on %o, copy the older file there and start it "
     "again. Its writes are then kept or saved aside.",
     "Only if the removal was meant"},
    {Cause::kRemoved, "stopped", "%n was removed from the cluster."},
    {Cause::kRivalConfig, "",
     "corosync.conf on %n [differs|differed] from that on %o, and neither [replaces|replaced] "
     "the other.",
     "Do not lower the expected votes. "
     "To keep the file of %n instead, run 'systemctl stop corosync' on each node of the other "
     "ring, copy that file to those that it lists, and start them again.",
     "To keep the file of %o"},
    {Cause::kRivalConfig, "quorate",
     "%n and %o [are|were] in two clusters that both [have|had] quorum, with different "
     "corosync.conf.",
     "Keep the side that runs the guests. "
     "To keep the file of %n instead, run 'systemctl stop corosync' on each node of the other "
     "ring, copy that file to those that it lists, and start them again.",
     "To keep the file of %o"},
    {Cause::kRivalConfig, "members", "",
     "One of them may have been edited without a higher config_version. To keep the file of %n, "
     "run 'pvecm config apply /etc/corosync/corosync.conf' there.",
     "To keep the file of %o"},
    {Cause::kRivalConfig, "apart",
     "totemd runs on %n, but a different corosync.conf keeps it apart from %o. The network works.",
     "Do not lower the expected votes. If no command is named here within half a minute, '%t "
     "explain' on %n names it."},
    {Cause::kNoQuorumProvider, "",
     "%n [runs|ran] without a quorum provider, so every part of a split cluster is quorate.",
     "Write 'provider: corosync_votequorum' in the top-level section quorum of "
     "/etc/corosync/corosync.conf on every node, and restart totemd.",
     "The file has the line now. To load it"},
    {Cause::kSilent, "",
     "Nothing [is|was] heard from %n. From outside, a power failure, a crash, a frozen process "
     "and a network cut look the same.",
     "Look at the power and the network of %n, and run '%t explain' there. A node that comes "
     "back reports the cause itself."},
    {Cause::kIsolated, "", "%n lost %o at the same time, so its own network [is|was] probably cut.",
     "Look at the cable, the switch port and the firewall of %n."},
    {Cause::kNotReceiving, "",
     "%n [sends|sent] frames, but [does|did] not agree on a membership: it [seems|seemed] not to "
     "receive from all nodes.",
     "On %n, look at the firewall, the MTU and the disk under /var/lib/corosync."},
    {Cause::kUnresponsive, "",
     "%n [answers|answered] heartbeats, but [takes|took] no part in the ring: it [is|was] still "
     "joining, waiting for its disk, or unable to reach all members.",
     "Run '%t explain' on %n."},
    {Cause::kNoCluster, "", "This node is in no cluster, and cfsd is not running.",
     "Create or join a cluster."},
    {Cause::kRingDown, "", "totemd is not running on %n.",
     "If it does not start, 'journalctl -u corosync -u totemd' says why."},
    {Cause::kRingDown, "invalid-config",
     "totemd is not running on %n, and cannot start with its corosync.conf.",
     "'totemd -t' lists all errors of the file.",
     "When they are corrected", "%x"},
    {Cause::kRingDown, "failed", "totemd is not running on %n: it has failed with an error.", "",
     kCorrected, "%x"},
    {Cause::kRingDown, "cannot-start", "totemd is not running on %n, and cannot start.", "",
     kCorrected, "%x"},
    {Cause::kRingDown, "unit", "totemd is not running on %n, and its unit is %d."},
    {Cause::kRingHung, "refuses", "totemd runs on %n, but new clients cannot connect to it.",
     "It may be starting, or lack file descriptors or room in /dev/shm. Look at 'journalctl -u "
     "corosync -u totemd'.",
     "If it lasts for a minute", "%x"},
    {Cause::kRingHung, "no-room", "/dev/shm is full on %n, so totemd takes no new clients.",
     "Free space there, but keep the files qb-*. Until then, restart neither totemd nor cfsd."},
    {Cause::kRingHung, "",
     "totemd on %n does not answer: it is frozen, or waits for its disk or the quorum device.",
     "Look at 'journalctl -u corosync -u totemd'.",
     "If it lasts for a minute"},
    {Cause::kNoQuorum, "", "%n has no quorum.",
     "Mend what keeps the nodes apart, and quorum returns by itself."},
    {Cause::kNoQuorum, "missing", "", "Bring %o back, and quorum returns by itself.",
     "Only if you are sure that each missing node is off"},
    {Cause::kNoQuorum, "own", "",
     "The fault may be this node's own, so do not lower the expected votes. First mend its other "
     "problems and warnings."},
    {Cause::kNoQuorum, "votes",
     "%n has no quorum, although all nodes are present: too many votes are expected.",
     "Correct the expected votes."},
    {Cause::kNoQuorum, "suspended",
     "%n has suspended its quorum: contact with members has stalled.",
     "Wait. Quorum returns by itself when they answer again. If they do not, a new ring forms."},
    {Cause::kNoQuorum, "forming", "%n has enough votes, but no quorum yet.",
     "Wait. Quorum comes by itself when the ring has formed, and when the leases have run out that "
     "a member may have granted before its start."},
    {Cause::kDeviceDown, "",
     "corosync-qdevice is stopped or frozen on %n, so the quorum device does not vote there."},
    {Cause::kDeviceNoVote, "", "The quorum device gives %n no vote.",
     "On %n, 'corosync-qdevice-tool -s' shows whether it reaches qnetd (TCP port 5403 by "
     "default). In a split it votes for one side only.",
     "If qnetd is stopped"},
    {Cause::kOverride, "",
     "Expected votes are lowered on %n, so %o could have a quorum apart from it.",
     "Bring %o back, or remove each for good. Until then they must not run on their own.", "",
     "Expected votes: %v in force, %l configured."},
    {Cause::kVotesRaised, "",
     "%n expects more votes than corosync.conf gives, so it needs more for quorum.",
     "A node with an outdated file, or an administrator, has raised them.", "",
     "Expected votes: %v in force, %l configured."},
    {Cause::kVotesRaised, "configured",
     "expected_votes in corosync.conf on %n is higher than the votes of all nodes together.",
     "Remove that line, or correct it.", "", "Votes: %v expected, %l listed."},
    {Cause::kConfigUnused, "", "%n has not installed the cluster's corosync.conf.",
     "'journalctl -u cfsd' on %n says why.",
     "To go back to the installed file",
     "The host's file has version %v, and the cluster's has %l."},
    {Cause::kConfigUnused, "replaced",
     "The cluster's corosync.conf has replaced a file that was put on %n by hand.",
     "To use that file, give its copy a higher config_version than the cluster's, and install it "
     "on all nodes.",
     "To discard the copy"},
    {Cause::kConfigUnused, "damaged",
     "/etc/corosync/corosync.conf on %n has an error, so totemd would not start again.", "",
     "To replace it with the cluster's file", "%x"},
    {Cause::kConfigUnused, "rejected", "%n has rejected the cluster's corosync.conf.", "",
     "To go back to the installed file", "%x"},
    {Cause::kConfigUnused, "edited",
     "/etc/corosync/corosync.conf on %n is not the cluster's file. One of them was edited "
     "without a higher config_version, or outside /etc/pve.",
     "Compare it with /etc/pve/corosync.conf.",
     "To make the host's file the cluster's",
     "The host's file has version %v, and the cluster's has %l."},
    {Cause::kConfigUnused, "refused",
     "totemd on %n still runs an older corosync.conf than the installed one.",
     "'pvecm config check /etc/corosync/corosync.conf' says why, and whether a restart would "
     "load it.",
     "To go back",
     "It runs version %v, and version %l is installed."},
    {Cause::kConfigUnused, "not-reloaded",
     "totemd on %n still runs an older corosync.conf than the installed one.", "",
     "When all nodes have the new file",
     "It runs version %v, and version %l is installed."},
    {Cause::kConfigUnused, "member", "The newest corosync.conf is not in use on %n.",
     "'%t explain' on %n says why.", "", "%n runs version %v, and this node %l."},
    {Cause::kStaleLock, "",
     "A change of the cluster was interrupted or is stuck, and its lock blocks other changes.",
     "Repeat the command on the node where it ran. Other nodes can break the lock only when it is "
     "two minutes old.", "", "%x was last renewed %V ago."},
    {Cause::kFilesDown, "", "cfsd is not running on %n, so /etc/pve is not available there.",
     "If it does not start, 'systemctl status cfsd' and '%t explain' on %n say why."},
    {Cause::kFilesDown, "failed",
     "cfsd is not running on %n: it has failed with an error, so /etc/pve is not available there.",
     "", kCorrected, "%x"},
    {Cause::kFilesDown, "cannot-start", "cfsd is not running on %n, and cannot start.", "",
     kCorrected, "%x"},
    {Cause::kFilesDown, "unit", "cfsd is not running on %n, and its unit is %d."},
    {Cause::kFilesHung, "",
     "cfsd on %n does not answer: it is frozen, or its disk or network is too slow.",
     "Look at 'journalctl -u cfsd' on %n.",
     "If it lasts"},
    {Cause::kReadOnly, "", "/etc/pve is read-only on %n: %d.",
     "If it lasts, look at 'journalctl -u cfsd' on %n."},
    {Cause::kReadOnly, "foreign", "",
     "pmxcfs runs on %o, and too few nodes run a cfsd that has the cluster's files. Start cfsd "
     "where it is stopped, or finish the move on all nodes."},
    {Cause::kReadOnly, "stalled", "", "Look at the disk and at 'journalctl -u cfsd' on %o."},
    {Cause::kReadOnly, "insufficient", "", "It needs cfsd on %o.", kIfOff},
    {Cause::kReadOnly, "founding", "", "Start %o.", kIfOff},
    {Cause::kReadOnly, "empty-replica", "", "Start %o, which may have newer files.", kIfOff},
    {Cause::kReadOnly, "device-half", "", "Start %o, which may have newer files.", kIfOff},
    {Cause::kReadOnly, "earlier-votes", "", "It waits for %o, of the previous list.",
     "Only if you are sure that each removed or missing node is off"},
    {Cause::kReadOnly, "conflict", "",
     "Compare the sides with 'pvecm conflict show'. You may keep any node's files, and the "
     "others are saved.",
     "To keep those of the first side"},
    {Cause::kReadOnly, "voting", "",
     "The members run different files, or an override is beginning or ending. If that lasts for "
     "half a minute, '%t explain' names the command that ends it."},
    {Cause::kReadOnly, "unlisted", "", "After it has left, 'pvecm add' joins it again."},
    {Cause::kReadOnly, "newer", "", "Upgrade %n.",
     "After the upgrade"},
    {Cause::kReadOnly, "disk-full", "",
     "Free space on %n ('df -h /var/lib/pve-cluster'). cfsd then resumes by itself."},
    {Cause::kReadOnly, "store-failed", "",
     "On %n, look at 'journalctl -k' and 'journalctl -u cfsd'.",
     "When the disk is repaired"},
    {Cause::kCatchingUp, "", "cfsd on %n is catching up, and is read-only until it is done.",
     "If it lasts, look at the speed of the network and the disk of %n, and at 'journalctl -u "
     "cfsd' there.", "", "%n is %x."},
    {Cause::kCatchingUp, "silent",
     "cfsd on %n is not up to date, and does not answer: it is catching up over a slow line, or "
     "it is frozen.",
     "Look at the speed of the network of %n, and run '%t explain' there.",
     "Only if it does not answer there either"},
    {Cause::kLagging, "", "cfsd on %n lags behind, and writes no longer wait for it.",
     "Look at the load on the disk and the processors of %n."},
    {Cause::kLocalMode, "",
     "cfsd on %n runs in local mode, so its changes do not reach the cluster.", "",
     "When your repair is done"},
    {Cause::kWritesFail, "", "Writes to /etc/pve [are failing|failed a moment ago] on %n.",
     "'journalctl -u cfsd' on %n names the files and the error.", "",
     "Failed writes on %n: %v, the last %L ago."},
    {Cause::kWritesSlow, "", "Writes to /etc/pve [are|were] slow on %n.",
     "A write waits for the ring and for the disks of a quorum. Look at their load.", "",
     "A write on %n took at least %V."},
    {Cause::kSavedChanges, "",
     "Changes have left /etc/pve because another side's files were kept. They are saved on %n.",
     "'pvecm conflict show' lists them, and 'pvecm conflict dismiss' deletes them.",
     "To bring them all back"},
    {Cause::kSavedChanges, "foreign",
     "Changes that were made apart from the cluster are saved on %n, and /etc/pve lacks them.",
     "'pvecm conflict show' lists them, and 'pvecm conflict restore' brings them back.",
     "When you need them no more"},
    {Cause::kDiskSpace, "", "A disk of %n is nearly full.",
     "Free space on %n ('df -h').", "", "On %n, %v of %l MiB are free on %x."},
    {Cause::kMixedReleases, "", "The ring daemon of %n is corosync or an older totemd.",
     "Finish the upgrade: install the same release on all nodes, and restart totemd on %n."},
    {Cause::kMixedReleases, "cfsd", "cfsd on %n is of another release than this node's.",
     "Finish the upgrade: install the same release on all nodes, and restart cfsd."},
    {Cause::kMixedReleases, "restart",
     "The running cfsd on %n is of another release than the installed one."},
    {Cause::kUnchecked, "",
     "The network and the disk of %n were not checked: its ring daemon is corosync or an older "
     "totemd, which keeps no records.",
     "Upgrade %n, or run '%t explain' on a node with a current totemd."},
    {Cause::kUnchecked, "cfsd",
     "cfsd on %n was not checked: its answer may wait behind a transfer of files.",
     "Run '%t explain' on %n."},
    {Cause::kUnchecked, "socket",
     "cfsd runs on %n, but pvecm cannot ask it: /run/cfsd.sock was removed, or that cfsd is too "
     "old to have it."},
    {Cause::kUnchecked, "line",
     "cfsd on %n was not checked: no answer has come in time over this node's network.",
     "Run '%t explain' on %n."},
    {Cause::kPmxcfs, "", "pmxcfs runs on %n, and shares no files with cfsd.", kMoveNode, "Then"},
    {Cause::kPmxcfs, "denied",
     "pmxcfs runs on %n, while the cluster runs cfsd. It gets no quorum, so /etc/pve is read-only "
     "and out of date there.", kMoveNode, "Then"},
    {Cause::kPmxcfs, "stopped",
     "pmxcfs runs on %n, while the cluster runs cfsd. The ring daemon there was told to stop, so "
     "that pmxcfs has no quorum.", kMoveNode, "Then"},
    {Cause::kPmxcfs, "quorate",
     "pmxcfs on %n has quorum beside cfsd, and can start guests from old files. Its ring daemon "
     "cannot be stopped: quorum needs its vote, or it did not react.",
     "At once, run 'systemctl stop pve-ha-lrm pve-ha-crm' on %n, and start no guest there. "
     "Install the package quorate on %n.", "Then"},
    {Cause::kAlert, "", "", "", "", "On %n: %x"},
    {Cause::kMount, "", "cfsd runs on %n, but %d is not mounted there."},
    {Cause::kMount, "covered", "Another mount at %d hides the cluster's files on %n.",
     "'findmnt -R /etc/pve' shows it. Save what was written to it, and unmount it."},
    {Cause::kMount, "read-only", "%d is mounted read-only on %n."},
    {Cause::kMount, "hung", "cfsd runs on %n, but its mount at %d does not answer.", "",
     "If it lasts"},
    {Cause::kFilesFull, "", "/etc/pve is full, so writes fail on all nodes.", kFreeFiles, "",
     "%v of %l %x are used."},
    {Cause::kFilesFull, "nearly", "/etc/pve is nearly full.", kFreeFiles, "",
     "%v of %l %x are used."},
    {Cause::kFileMissing, "", "%d is missing on %n, which belongs to a cluster.",
     "totemd cannot start without it. Every other node has a copy."},
    {Cause::kFileMissing, "shared-config",
     "/etc/pve/corosync.conf is missing or empty, so the cluster cannot be changed."},
    {Cause::kFileMissing, "directory",
     "/etc/pve/nodes/%d is missing, so %n has no place for its guests.",
     "If it was deleted, 'pvecm log' lists its files, and 'pvecm revert' restores them.",
     "To make an empty one"},
    {Cause::kRenamed, "", "The host name of %n has changed, but its files belong to the name %d.",
     "Change it back to %d. To rename a node: 'pvecm leave', rename the host, 'pvecm add'.", "",
     "The host name is now %x."},
    {Cause::kRenamed, "cfsd", "cfsd on %n still uses the host name %d for /etc/pve/local."},
    {Cause::kPathUnusable, "", "%d cannot be written on %n.",
     "On %n, look at 'journalctl -k', and at 'findmnt -T' and 'lsattr -d' of that path.", "", "%x"},
    {Cause::kPathUnusable, "hung", "%d does not answer on %n: its disk or mount hangs.",
     "On %n, look at 'journalctl -k' and /proc/mounts."},
    {Cause::kSettingsChanged, "",
     "totemd on %n runs with other settings than when it last reached the other nodes.",
     "Undo the change in corosync.conf, authkey or /etc/hosts and restart totemd, or make it on "
     "all nodes.", "", "Changed %x."},
    {Cause::kWouldNotReturn, "", "%d on %n would fail at its next start.",
     "Correct that before a restart or reboot.", "", "%x"},
    {Cause::kWouldNotReturn, "hung", "%d on %n may hang at its next start: its check does.",
     "On %n, look at the name servers, the disks and 'systemctl status'."},
    {Cause::kWouldNotReturn, "unit", "%n would not come back after a reboot: the unit %d."},
    {Cause::kWouldNotReturn, "settings",
     "After a restart, totemd on %n would use other settings than the running cluster, and may "
     "not rejoin it.",
     "Undo the change in corosync.conf, authkey or /etc/hosts, or finish it on all nodes.", "",
     "Changed %x."},
    {Cause::kWouldNotReturn, "name",
     "After a reboot, %n would have the host name %d, and would not find its files.",
     "Correct /etc/hostname."},
    {Cause::kUnknownRequest, "", "cfsd on %n does not know the %d, which a client has used.",
     "If Proxmox VE was upgraded, upgrade Quorate too. This warning ends an hour after the last "
     "use."},
    {Cause::kLowRedundancy, "", "With %n away, one more failure costs quorum."},
    {Cause::kLowRedundancy, "writes",
     "Without an up-to-date cfsd on %n, one more failure makes /etc/pve read-only."},
    {Cause::kLowRedundancy, "fewer", "Without %n, the cluster survives fewer failures.", "", "",
     kSpare},
    {Cause::kLowRedundancy, "device",
     "Without the quorum device's vote, the cluster survives fewer failures.", "", "", kSpare},
    {Cause::kLowRedundancy, "votes",
     "With the votes that are in force, the cluster survives fewer failures.", "", "", kSpare},
    {Cause::kLastNetwork, "", "Only network %d is left between %n and %e."},
    {Cause::kTokenLost, "",
     "The ring was interrupted briefly, and formed again with the same members.",
     "If this repeats, look for loss with 'totemctl cfg -s', and run '%t explain' on the other "
     "nodes."},
    {Cause::kStarted, "", "totemd on %n started."},
    {Cause::kReconnected, "", "%n came into contact again."},
    {Cause::kRequested, "",
     "A new ring was requested, by an administrator or by a synchronization that took too long."},
    {Cause::kVotesChanged, "",
     "The votes changed: by 'pvecm expected', a new corosync.conf, or the quorum device.",
     "'totemctl quorum' shows the votes."},
});
// clang-format on

constexpr const Wording* find_wording(Cause cause, std::string_view variant) {
    for (const Wording& wording : kWordings) {
        if (wording.cause == cause && wording.variant == variant) {
            return &wording;
        }
    }
    return nullptr;
}

constexpr bool all_causes_are_worded() {
    for (int cause = 0; cause <= static_cast<int>(Cause::kVotesChanged); ++cause) {
        if (std::ranges::none_of(kWordings, [cause](const Wording& wording) {
                return static_cast<int>(wording.cause) == cause && wording.variant.empty();
            })) {
            return false;
        }
    }
    return true;
}
static_assert(all_causes_are_worded());

}  // namespace

Wording wording_of(const totem::diagnosis::Finding& finding) {
    const Wording general = *find_wording(finding.cause, "");
    const Wording* variant = find_wording(finding.cause, finding.variant);
    Wording wording = variant == nullptr ? general : *variant;
    wording.text = wording.text.empty() ? general.text : wording.text;
    return wording;
}

}  // namespace totemctl::health
