// `pvecm rename` up to its question, the move of the node's files, and the listing of `delnode`.
#include <gtest/gtest.h>

#include "pvecm/rename/node_files.h"
#include "tests/pvecm/fakes.h"

namespace pvecm_test::rename_test {

using namespace std::string_literals;

// The node uno, with the guest 100, in a cluster with due and tre.
struct Rename : testing::Test {
    Rename() {
        program.cluster.map["runtime.sleep_supported"] = "1";
        configure("");
        put("pve/.status", R"({"writable": true})");
        put("pve/.members", "{}");
        put("pve/nodes/uno/qemu-server/100.conf", "memory: 512\n[old]\nlock: snapshot\n");
        put("root/etc/hostname", "uno\n");
        put("root/etc/hosts", "10.0.0.1 uno\n");
        put("lock", "");
    }

    void put(const std::string& path, const std::string& text) const {
        write_file(program.directory / path, text);
    }
    void configure(const std::string& quorum, const std::string& own = "ring0_addr: 10.0.0.1") {
        const std::string text =
            "totem {\n version: 2\n cluster_name: c\n config_version: 4\n transport: udpu\n}\n"
            "quorum {\n provider: corosync_votequorum\n" +
            quorum + "\n}\nnodelist {\n node {\n name: uno\n nodeid: 1\n" + own +
            "\n }\n node {\n name: due\n nodeid: 2\n ring0_addr: 10.0.0.2\n }\n"
            " node {\n name: tre\n nodeid: 3\n ring0_addr: 10.0.0.3\n }\n}\n";
        put("pve/corosync.conf", text);
        write_file(program.config.path(), text);
    }
    [[nodiscard]] std::map<std::string, std::string> contents() const {
        std::map<std::string, std::string> all;
        for (const std::string& path : program.directory.files()) {
            all[path] = read_file(program.directory / path);
        }
        return all;
    }
    // What the command prints on stderr. It must fail, and change nothing.
    std::string refusal(const std::vector<std::string>& words = {"rename", "new"}) {
        const auto before = contents();
        EXPECT_EQ(program.run(words), pvecm::kFailed);
        EXPECT_EQ(contents(), before);
        return program.err;
    }
    bool only_lacks_consent(const std::vector<std::string>& words = {"rename", "new"}) {
        return refusal(words) == "nothing was changed: give -yes to agree\n";
    }
    static bool says(const std::string& text, const std::string& words) {
        return text.contains(words);
    }

    Program program;
};

TEST_F(Rename, ShowsItsEditsBeforeItAsks) {
    put("pve/storage.cfg", "dir: a\n\tnodes due,uno\n\ndir: b\n\tnodes new\n");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    EXPECT_PRED2(says, program.out,
                 "storage.cfg:2: nodes due,uno (in a)\nThese lines have the new");
    EXPECT_PRED2(says, program.out, "storage.cfg:5: nodes new (in b)");
    EXPECT_PRED2(says, program.out, "100.");
    EXPECT_PRED2(says, program.out, "host.fw");
    EXPECT_FALSE(says(program.out, "Warning")) << program.out;
}

TEST_F(Rename, WarnsOfANameThatWillNotResolveAndOfLostQuorum) {
    put("root/etc/hosts", "");
    program.cluster.view = view_of({1, 2}, 3, 9);
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    EXPECT_PRED2(says, program.out, "new does not resolve");
    EXPECT_PRED2(says, program.out, "no quorum while this one reboots");
}

TEST_F(Rename, RefusesBadNames) {
    EXPECT_PRED2(says, refusal({"rename", "new.lan"}), "node name");
    EXPECT_PRED2(says, refusal({"rename", std::string(64, 'a')}), "at most 63");
    EXPECT_PRED2(says, refusal({"rename", "10"}), "stands for an address");
    EXPECT_PRED2(says, refusal({"rename", "DUE"}), "Another node is named due. Choose");
    EXPECT_PRED2(says, refusal({"rename", "new", "-from", "Tre"}), "run the command there");
    EXPECT_PRED2(says, refusal({"rename", "new", "-from", "typo"}), "named uno, not typo");
    EXPECT_PRED2(says, refusal({"rename", "new", "-from", "new"}), "the old name");
    put("root/etc/hosts", "10.0.0.1 uno\n10.0.0.9 New\n");
    EXPECT_PRED2(says, refusal(), "gives new the address 10.0.0.9");
}

TEST_F(Rename, ItsOwnNameIsNoError) {
    EXPECT_EQ(program.run({"rename", "uno"}), pvecm::kDone);
    EXPECT_PRED2(says, program.out, "already named uno");
}

TEST_F(Rename, NeedsWritableFilesWithoutAnOverrideAndOnlyTotemd) {
    put("pve/.status", R"({"writable": false, "obstacle": "no-quorum"})");
    program.cluster.view = view_of({1}, 1, 9);
    program.cluster.map["runtime.sleep_supported"] = "0";
    EXPECT_PRED2(says, refusal(), "is not writable: no-quorum");
    EXPECT_PRED2(says, program.err, "expected votes are lowered");
    EXPECT_PRED2(says, program.err, "runs corosync");
}

TEST_F(Rename, AMemberMayBeOffOnlyUnderAPlainMajority) {
    configure("device {\n model: net\n votes: 1\n net {\n host: 10.0.0.9\n }\n}");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    program.cluster.view = view_of({1, 2}, 3, 9);
    EXPECT_PRED2(says, refusal(), "Start or remove pve3");
    configure("");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    program.cluster.view.sums.flags |= totemctl::kAutoTieBreaker;
    EXPECT_PRED2(says, refusal(), "Start or remove pve3");
}

TEST_F(Rename, TakesFilesUnderTheNewNameOnlyIfToldTo) {
    put("pve/nodes/new/pve-ssl.pem", "");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    put("pve/nodes/new/config", "");
    EXPECT_PRED2(says, refusal(), "run: pvecm rename new -from uno");
    EXPECT_TRUE(only_lacks_consent({"rename", "new", "-from", "uno"})) << program.err;
    put("root/etc/hostname.pvecm-new", "new\n");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    EXPECT_PRED2(says, refusal({"rename", "other"}), "First run: pvecm rename new");
    put("pve/nodes/uno/config", "");
    EXPECT_PRED2(says, refusal(), ": config. Remove one copy");
}

TEST_F(Rename, LeavesNothingUnderAThirdName) {
    program.host.name = "third";
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    put("pve/nodes/third/lxc/101.conf", "");
    EXPECT_PRED2(says, refusal(), "one name: pvecm rename third -from uno");
}

TEST_F(Rename, IsFinishedWhenOnlyItsOwnNoteHasTheOldName) {
    put("pve/nodes/old/lxc/101.conf", "");
    put("root/etc/hostname.pvecm-old", "old\n");
    EXPECT_EQ(program.run({"rename", "uno"}), pvecm::kDone);
    put("root/etc/hostname.pvecm-new", "uno\n");
    EXPECT_TRUE(only_lacks_consent({"rename", "uno"})) << program.err;
    EXPECT_PRED2(says, program.out, "This renames old to uno.");
    program.host.name = "third";
    EXPECT_TRUE(only_lacks_consent({"rename", "uno", "-from", "old"})) << program.err;
}

TEST_F(Rename, NamesTheNodeTwiceInNoMappingAndInNoGuestsReplication) {
    put("pve/storage.cfg", "dir: a\n\tnodes new,uno\n");
    put("pve/mapping/usb.cfg", "key-a\n\tmap node=uno\n\nkey-b\n\tmap node=new\n");
    put("pve/replication.cfg", "local: 7-0\n\ttarget uno\n\nlocal: 8-0\n\ttarget new\n");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    put("pve/mapping/usb.cfg", "key\n\tmap node=uno\n\tmap node=new\n");
    put("pve/replication.cfg", "local: 7-0\n\ttarget uno\n\nlocal: 7-1\n\ttarget new\n");
    EXPECT_PRED2(says, refusal(), "usb.cfg:3: map node=new (in key)");
    EXPECT_PRED2(says, program.err, "replication.cfg:5: target new (in 7-1)");
}

TEST_F(Rename, RefusesRunningGuestsButNotTheirTraces) {
    put("root/run/qemu-server/100.pid", "77\n");
    put("root/proc/77/cmdline", "sleep\0"s);
    put("root/proc/net/unix", "0: 2 0 0 1 1 5 /var/lib/lxc/101/other\n");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    put("root/proc/77/cmdline", "/usr/bin/kvm\0-pidfile\0/var/run/qemu-server/100.pid\0"s);
    put("root/proc/net/unix", "0: 2 0 0 1 1 5 @/var/lib/lxc/101/command\n");
    EXPECT_PRED2(says, refusal(), "run on this node: 100, 101.");
}

TEST_F(Rename, RefusesLockedGuestsAndCeph) {
    std::filesystem::create_directories(program.directory / "var/ceph/osd");
    put("pve/nodes/due/lxc/102.conf", "lock: backup\n");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    put("pve/nodes/uno/lxc/101.conf", "#lock: no\nlock: backup\r\n");
    put("var/ceph/osd/ceph-0/type", "");
    EXPECT_PRED2(says, refusal(), "locked: 101 (backup).");
    EXPECT_PRED2(says, program.err, "ceph/osd/ceph-0.");
}

TEST_F(Rename, HaMustIgnoreEveryGuest) {
    const auto with_status = [this](const std::string& more) {
        put("pve/ha/manager_status", R"({"service_status": {"ct:7": {}})" + more + '}');
        return refusal();
    };
    put("pve/ha/resources.cfg", "ct: 7\n\tstate stopped\n\nvm: 8\n\tstate ignored\n");
    EXPECT_PRED2(says, refusal(), "HA manages these guests: ct:7. ");
    EXPECT_PRED2(says, program.err, "\n    ha-manager crm-command disarm-ha ignore\n");
    EXPECT_PRED2(says, with_status(R"(, "disarm": {"mode": "freeze", "state": "disarmed"})"),
                 "arm-ha\n    ha-manager crm-command disarm-ha ignore");
    EXPECT_PRED2(says, with_status(R"(, "disarm": {"mode": "ignore", "state": "disarming"})"),
                 "still disarming");
    with_status(R"(, "disarm": {"mode": "ignore", "state": "disarmed"})");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    put("pve/ha/resources.cfg", "ct: 7\n\tstate ignored\n");
    EXPECT_PRED2(says, with_status(""), "has not yet seen");
    put("pve/ha/manager_status", R"({"service_status": {}})");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    put("pve/ha/manager_status", "{");
    EXPECT_PRED2(says, refusal(), "no JSON object");
}

TEST_F(Rename, RefusesANodeInMaintenanceEvenIfHaIsDisarmed) {
    const std::string disarmed = R"({"disarm": {"mode": "ignore", "state": "disarmed"}, )";
    const std::string way_out = "\n    ha-manager crm-command node-maintenance disable uno\n";
    for (const char* mode : {R"("node_request": {"uno": {"maintenance": 1}}})",
                             R"("service_status": {"vm:1": {"maintenance_node": "uno"}}})",
                             R"("node_status": {"uno": "maintenance"}})"}) {
        put("pve/ha/manager_status", disarmed + mode);
        EXPECT_PRED2(says, refusal(), way_out);
    }
    put("pve/ha/manager_status",
        disarmed + R"("node_request": {"uno": {}, "due": {"maintenance": 1}}, "node_status": 1})");
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    put("pve/ha/crm_commands", "enable-node-maintenance uno\n");
    EXPECT_PRED2(says, refusal(), way_out);
}

TEST_F(Rename, RefusesWhatWouldStopALaterStep) {
    std::string acl = "acl:1:/nodes/uno:anna@pve:PVEAdmin:\n#";
    acl.resize(std::size_t{1} << 20U, 'x');
    put("pve/user.cfg", acl);
    EXPECT_TRUE(only_lacks_consent()) << program.err;
    EXPECT_PRED2(says, refusal({"rename", "longer"}), "user.cfg would have 1048579 bytes");
    put("pve/nodes/file", "");
    EXPECT_PRED2(says, refusal({"rename", "file"}), "nodes/file is in the way");
    put("pve/nodes/uno/notes", "");
    put("pve/nodes/new/notes/today", "");
    EXPECT_PRED2(says, refusal({"rename", "new", "-from", "uno"}), "new/notes is in the way");
    write_file(program.config.path(), "totem {\n");
    EXPECT_PRED2(says, refusal({"rename", "two"}), "corosync.conf cannot be edited");
}

TEST_F(Rename, NamesFilesThatARenameByHandHasLeft) {
    put("pve/nodes/old/lxc/101.conf", "");
    put("pve/nodes/due/lxc/102.conf", "");
    EXPECT_EQ(program.run({"rename", "uno"}), pvecm::kDone);
    EXPECT_PRED2(says, program.out, "run: pvecm rename uno -from old\n");
    EXPECT_FALSE(says(program.out, "-from due")) << program.out;
    std::filesystem::remove(program.config.path());
    std::filesystem::remove(program.directory / "pve/corosync.conf");
    EXPECT_PRED2(says, refusal({"rename", "uno"}), "run: pvecm rename uno -from old\n");
    EXPECT_TRUE(only_lacks_consent({"rename", "uno", "-from", "old"})) << program.err;
}

TEST_F(Rename, PrintsNoEscapeSequence) {
    put("pve/nodes/a\x1b[2J/config", "wakeonlan: uno\n");
    put("root/etc/hostname.pvecm-new", "uno\n");
    put("root/etc/hostname.pvecm-old", "a\x1b[2J\n");
    const std::string errors = refusal({"rename", "uno"});
    EXPECT_PRED2(says, program.out, "nodes/a\\x1b[2J");
    EXPECT_FALSE(says(program.out + errors, "\x1b")) << program.out << errors;
    EXPECT_PRED2(says, refusal({"report", "/none\x1b[2J/x"}), "/none\\x1b[2J/x");
}

TEST_F(Rename, RefusesSdnRingAddressesAndBrokenFiles) {
    configure("", "ring0_addr: uno");
    put("pve/sdn/zones.cfg", "simple: z\n\tnodes uno\n");
    put("pve/jobs.cfg", "node uno\n");
    EXPECT_PRED2(says, refusal(), "corosync.conf:15: ring0_addr: uno");
    EXPECT_PRED2(says, program.err, "sdn/zones.cfg:2: nodes uno (in z)");
    EXPECT_PRED2(says, program.err, "jobs.cfg has the word, and cannot be parsed: line 1");
}

TEST_F(Rename, MovesFilesIntoADirectoryThatExists) {
    for (const char* path :
         {"uno/pve-ssl.key", "uno/lrm_status", "uno/pveproxy-ssl.pem", "uno/priv/lrm_status",
          "new/ssh_known_hosts", "new/priv/b", "new/qemu-server/101.conf"}) {
        put("pve/nodes/"s + path, path);
    }
    std::stringstream stream;
    pvecm::Context context = program.context_on(stream, stream, stream);
    EXPECT_EQ(pvecm::renaming::move_node_files(context, "uno", "new").error_or(""), "");
    std::vector<std::string> files = program.directory.files();
    std::erase_if(files, [](const std::string& path) { return !path.starts_with("pve/nodes/"); });
    EXPECT_EQ(files, (std::vector<std::string>{
                         "pve/nodes/new/priv/b", "pve/nodes/new/priv/lrm_status",
                         "pve/nodes/new/pveproxy-ssl.pem", "pve/nodes/new/qemu-server/100.conf",
                         "pve/nodes/new/qemu-server/101.conf"}));
    EXPECT_FALSE(std::filesystem::exists(program.directory / "pve/nodes/uno"));
}

TEST_F(Rename, DelnodeListsWhatNamesANodeThatIsGone) {
    const std::string error = "Node/IP: gone is not a known host of the cluster.\n";
    put("pve/storage.cfg", "dir: gone\n\tnodes gone2\n");
    EXPECT_EQ(refusal({"delnode", "gone"}), error);
    put("pve/replication.cfg", "local: 100-0\n\ttarget gone\n");
    put("pve/priv/authorized_keys", "ssh-rsa " + std::string(500, 'A') + " root@gone\n");
    EXPECT_EQ(refusal({"delnode", "gone"}),
              "These lines still name gone. Edit them, unless a new node gets that name:\n  " +
                  program.directory / "pve/replication.cfg:2: target gone (in 100-0)\n  " +
                  program.directory / "pve/priv/authorized_keys:1: ...AAAAAAAAAAAAAA root@gone\n" +
                  error);
}

TEST_F(Rename, DelnodeListsTheLunsOfTheNode) {
    put("pve/multipath.cfg", "wwid: 36001\n\talias gone\n\nwwid: 36002\n\tnodes uno,gone\n");
    const std::string said = refusal({"delnode", "gone"});
    EXPECT_PRED2(says, said, "multipath.cfg:5: nodes uno,gone (in 36002)");
    EXPECT_FALSE(says(said, "alias"));
}

TEST_F(Rename, DelnodeListsWhereTheNodeIsAServer) {
    put("pve/storage.cfg",
        "nfs: gone\n\tserver Gone.example.com\n\texport /gone\n\n"
        "rbd: b\n\tmonhost a;gone:6789\n\nnfs: c\n\tserver nas.gone\n\tserver2 gone-2\n");
    put("pve/status.cfg", "graphite: g\n\tserver gone\n");
    put("pve/datacenter.cfg", "description: gone\nwebauthn: origin=https://gone:8006,rp=x\n");
    const std::string said = refusal({"delnode", "gone"});
    for (const char* line : {"storage.cfg:2: server Gone.example.com\n", "storage.cfg:6: monhost",
                             "status.cfg:2: server gone\n", "datacenter.cfg:2: webauthn: origin"}) {
        EXPECT_PRED2(says, said, line);
    }
    EXPECT_EQ(std::ranges::count(said, '\n'), 6) << said;
}

TEST_F(Rename, DelnodeTakesNoListedNodeForOneThatIsGone) {
    std::string text = read_file(program.config.path());
    text.insert(text.find("name: tre") + 9, ".example.com");
    put("pve/corosync.conf", text);
    write_file(program.config.path(), text);
    put("pve/nodes/tre/host.fw", "[RULES]\n");
    EXPECT_EQ(refusal({"delnode", "tre", "-purge"}),
              "Node/IP: tre is not a known host of the cluster. The node list has "
              "tre.example.com; give that name.\n");
}

TEST_F(Rename, DelnodeAsksForNoEditOfWhatNamesAListedNode) {
    put("pve/storage.cfg", "dir: x\n\tnodes uno,tre\n");
    for (const auto& [given, listed] :
         {std::pair{"tre.example.com", "tre"}, {"TRE", "tre"}, {"uno.example.com", "uno"}}) {
        EXPECT_EQ(refusal({"delnode", given, "-purge"}),
                  "Node/IP: "s + given + " is not a known host of the cluster. The node list has " +
                      listed + "; give that name.\n");
    }
}

}  // namespace pvecm_test::rename_test
