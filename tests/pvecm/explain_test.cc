// pvecm explain, metrics and status --watch on an invented cluster.
#include <chrono>
#include <nlohmann/json.hpp>
#include <thread>

#include <gtest/gtest.h>

#include "pvecm/diagnosis/views.h"
#include "tests/pvecm/fakes.h"
#include "totemctl/health/cycle_probe.h"
#include "totemctl/health/snapshot.h"
#include "totemctl/health/verdicts.h"

namespace pvecm_test::explain {
namespace {

void expect_in(const std::string& text, std::initializer_list<const char*> parts) {
    for (const char* part : parts) {
        EXPECT_NE(text.find(part), std::string::npos) << part << " is not in\n" << text;
    }
}

// Node 1 is alone. Node 2 has another key, and node 3 does not receive.
void split(Program& program) {
    program.configured();
    program.cluster.view = view_of({1}, 3, 9);
    program.cluster.map = {
        {"stats.diagnosis.records", "quorate-records 1 1\n"},
        {"stats.diagnosis.present",
         "key 1 0 90000 peer=2 what=other_key\n"
         "peer 1 0 90000 peer=3 what=none network=1 heard=100 echoed=9000 fresh=1500\n"
         "path 1 0 90000 peer=3 what=up network=1 loss_in=25 loss_out=0 latency_us=250\n"},
        {"stats.srp.mcast_retx", "12"}};
}

TEST(Explain, ADaemonThatAnswersSlowlyIsNotFrozen) {
    totemctl::health::Sources sources;
    sources.look = [] { return view_of({1}, 1, 9); };
    sources.keys = [](const std::string& /*prefix*/) {
        std::this_thread::sleep_for(std::chrono::milliseconds{250});
        return totemctl::health::Keys{};
    };
    sources.ring_runs = [] { return true; };
    sources.whole_stack = false;
    sources.config_path = sources.var_lib = "/nonexistent";
    totemctl::health::SnapshotSource source(sources, {.ring_timeout = std::chrono::seconds{1}});
    EXPECT_TRUE(source.take().ring.view.has_value());
}

TEST(Explain, SaysWhyThereIsNoQuorum) {
    Program program;
    split(program);
    EXPECT_EQ(program.run({"explain"}), 2);
    expect_in(program.out,
              {"pve1 has no quorum: 1 of 3 votes present, 2 needed. Missing: pve2 and pve3.\n",
               "The key or cipher of pve2 differs from that of pve1.",
               "Frames from pve1 do not reach pve3",
               "on network 1, but pve3 had confirmed no frame from pve1",
               "into pve3 or out of pve1, or another machine with the address of pve3.\n"});
    EXPECT_EQ(program.run({"explain", "--json"}), 2);
    expect_in(program.out, {R"("cause": "wrong_key")", R"("heard_ms": 89900)"});
}

TEST(Explain, EachViewHasJsonWithTheSameExitStatus) {
    Program program;
    split(program);
    write_file(program.config.path(),
               "totem {\nversion: 2\ncluster_name: c\nconfig_version: 4\ntransport: udpu\n}\n");
    const auto json_of = [&program](std::vector<std::string> words) {
        const int status = program.run(words);
        words.emplace_back("-json");
        EXPECT_EQ(program.run(words), status);
        return nlohmann::json::parse(program.out);
    };
    auto json = json_of({"status"});
    EXPECT_EQ(json["cluster_name"], "c");
    EXPECT_EQ(json["config_version"], 4);
    EXPECT_EQ(json["transport"], "udpu");
    json = json_of({"health"});
    EXPECT_EQ(json["status"], "CRITICAL");
    EXPECT_EQ(json["level"], 2);
    EXPECT_EQ(json["problems"][0]["cause"], "no_quorum");
    json = json_of({"link", "status"});
    EXPECT_EQ(json["links"], nlohmann::json::parse(R"([{"link": 1, "state": "up", "mtu": null,
        "to": {"id": 3, "name": "pve3", "member": false, "asleep": false},
        "latency_us": 250, "loss_in_percent": 25, "loss_out_percent": 0}])"));
    EXPECT_EQ(json["findings"][0]["cause"], "one_way");
    EXPECT_EQ(json_of({"qdevice", "status"})["configured"], false);
    program.cluster.map["quorum.device.model"] = "net";
    program.cluster.map["quorum.device.net.host"] = "qnetd";
    json = json_of({"qdevice", "status"});
    EXPECT_EQ(json["host"], "qnetd");
    EXPECT_EQ(json["nodes"][0]["device"], "down");
    EXPECT_EQ(json["nodes"][1]["device"], "unknown");
}

TEST(Explain, FindsTheOrderingCycleOfADaemonInTheWordsOfEachSystemd) {
    using totemctl::health::cycle_in;
    const std::string other =
        "a.service: Found ordering cycle on b.service/start\n"
        "a.service: Found dependency on a.service/start\n"
        "a.service: Job b.service/start deleted to break ordering cycle starting with a/start\n";
    const std::vector<std::string> cycle{"cfsd.service", "x.service", "corosync.service"};
    EXPECT_TRUE(cycle_in(other).empty());
    EXPECT_EQ(cycle_in(other + "cfsd.service: Found ordering cycle on x.service/start\n"
                               "cfsd.service: Found dependency on corosync.service/start\n"
                               "cfsd.service: Found dependency on cfsd.service/start\n"),
              cycle);
    EXPECT_EQ(cycle_in("cfsd.service: Found ordering cycle: x.service/start after "
                       "corosync.service/start after cfsd.service/start - after x.service\n"),
              cycle);
}

std::string explained(const std::string& present) {
    Program program;
    split(program);
    program.cluster.map["stats.diagnosis.present"] = present;
    EXPECT_EQ(program.run({"explain"}), 2);
    return program.out;
}

TEST(Explain, DoesNotContrastEqualVersions) {
    const std::string apart = "stale_config 1 0 1 peer=2 via=1 what=apart version=5 ";
    expect_in(explained(apart + "newer=5 text=keeper\n"), {"pve2 told pve1 that it waits."});
    expect_in(explained(apart + "newer=5\n"),
              {"pve2 and pve1 both ran a corosync.conf with version 5."});
    expect_in(explained(apart + "newer=6\n"), {"version 5, and pve1 version 6."});
}

TEST(Explain, SaysWhatLeavingDiscards) {
    expect_in(explained("stale_config 1 0 1 via=2 what=removed peer=1\n"),
              {"Leaving discards the membership of pve1.", "run on pve1: pvecm leave"});
}

TEST(Explain, TellsARemovedNodeWhyItHasNoQuorumAndTheWayBack) {
    expect_in(explained("stale_config 1 0 1 via=2 what=removed peer=1\n"),
              {"pve3. The cluster's corosync.conf no longer lists it.\n", "removed it by mistake"});
}

TEST(Explain, GivesASingularVerbASingularSubject) {
    const std::string removed = "stale_config 1 0 1 via=1 what=removed peer=";
    expect_in(explained(removed + "4\n"), {"  node 4 was removed"});
    expect_in(explained(removed + "4\n" + removed + "5\n"),
              {"  Each of node 4 and node 5 was removed"});
}

// The file was written by totemd in format 1, and must stay readable.
TEST(Explain, ReadsTheFileWhenTheDaemonIsDown) {
    Program program;
    write_file(program.config.path(),
               "totem {\n}\nnodelist {\nnode {\nnodeid: 3\nname: tre\n}\n}\n"
               "system {\nstate_dir: " +
                   program.directory / "state" + "\n}\n");
    program.cluster.down = "no daemon";
    const std::string path = program.directory / "state/totemd_records";
    write_file(path, recorded("totemd_records"));
    EXPECT_EQ(program.run({"explain", "--last", "100"}), 1);
    expect_in(program.out,
              {"totemd is not running", "totemd on tre crashed or was killed",
               "totemd on tre was paused", "last heard tre at ", "left the ring cleanly"});
    write_file(path, "quorate-records 2 1\n");
    EXPECT_EQ(program.run({"explain"}), 1);
    expect_in(program.out, {"totemd_records: not a records file that this version can read"});
}

TEST(Explain, SaysWhatItCanWithoutRecords) {
    Program program;
    EXPECT_EQ(program.run({"explain"}), 255);
    program.configured();
    program.cluster.view = view_of({1, 2}, 3, 9);
    program.cluster.map.clear();
    EXPECT_EQ(program.run({"explain"}), 0);
    expect_in(program.out, {"keeps no records", "were not checked", "Nothing is heard from pve3"});
}

TEST(Explain, SaysWhetherANodeCanBeRebooted) {
    Program program;
    program.configured();
    EXPECT_EQ(program.run({"explain", "-without", "pve2"}), 0);
    EXPECT_EQ(program.out, "pve2 can be rebooted now. The others keep quorum.\n");
    program.cluster.view = view_of({1, 2}, 3, 9);
    EXPECT_EQ(program.run({"explain", "-without", "2"}), 2);
    expect_in(program.out, {"1 vote would be left, and 2 are needed. Missing: pve3."});
    EXPECT_EQ(program.run({"explain", "-without", "pve4"}), 255);
    expect_in(program.err, {"no such node. The cluster has pve1, pve2 and pve3"});
    program.cluster.down = "no daemon";
    EXPECT_EQ(program.run({"explain", "-without", "pve2"}), 1);
}

void expect_votes_in_file(Program& program, const std::string& line) {
    std::string text = "totem {\nversion: 2\n}\nquorum {\nprovider: corosync_votequorum\n" + line +
                       "}\nnodelist {\n";
    for (const std::string id : {"1", "2", "3"}) {
        text.append("node {\nnodeid: ").append(id).append("\nring0_addr: 10.81.0.1").append(id);
        text += "\n}\n";
    }
    write_file(program.config.path(), text + "}\n");
}

TEST(Explain, WarnsOfTooFewExpectedVotesAndMonitoringDoesNot) {
    Program program;
    for (const char* line : {"", "expected_votes: 3\n"}) {
        expect_votes_in_file(program, line);
        EXPECT_EQ(program.run({"explain"}), 0);
        EXPECT_EQ(program.out.find("expected_votes"), std::string::npos) << program.out;
    }
    expect_votes_in_file(program, "expected_votes: 1\n");
    program.cluster.view.configured_votes = 1;
    for (const char* form : {"-last=0", "-json"}) {
        EXPECT_EQ(program.run({"explain", form}), 0);
        expect_in(program.out, {"corosync.conf:6: 1 votes are expected, and the nodes have 3: two "
                                "partitions that start separately can both be quorate. Remove"});
    }
    expect_in(program.out, {R"("problems": [])", R"("warnings": [])"});
    EXPECT_EQ(program.run({"health"}), 0);
    EXPECT_EQ(program.run({"status"}), 0);
    EXPECT_EQ(program.run({"wait-quorum", "-timeout", "0"}), 0);
}

// cfsd has failed at boot, before it had a database, and a stray file lies in its mount point.
TEST(Health, KnowsThatAnEnabledCfsdIsMeantToRun) {
    Program program;
    program.configured();
    write_file(program.directory / "pve/note", "x");
    EXPECT_EQ(program.run({"health"}), 0);
    EXPECT_TRUE(program.out.starts_with("OK: pve1 has quorum")) << program.out;
    const std::string wants = program.directory / "units/multi-user.target.wants";
    std::filesystem::create_directories(wants);
    std::filesystem::create_symlink("/lib/cfsd.service", wants + "/cfsd.service");
    EXPECT_EQ(program.run({"health"}), 2);
    EXPECT_TRUE(program.out.starts_with("CRITICAL: cfsd is not running on pve1")) << program.out;
    EXPECT_EQ(program.run({"wait-quorum", "--timeout", "0"}), 2);
    write_file(program.directory / "pve/.members", "pmxcfs has mounted it");
    EXPECT_EQ(program.run({"health"}), 0);
    std::filesystem::remove(program.directory / "pve/.members");
    std::filesystem::create_symlink("/dev/null", program.directory / "units/cfsd.service");
    EXPECT_EQ(program.run({"health"}), 0);
}

TEST(Explain, DoesNotCallTheFilesWritableWhileTheDaemonIsFrozen) {
    Program program;
    program.configured();
    program.cluster.down = "no answer";
    program.daemons.running.insert(pvecm::Daemon::kRing);
    write_file(program.directory / "pve/.status", R"({"writable": true, "obstacle": "none"})");
    EXPECT_EQ(program.run({"explain"}), 1);
    expect_in(program.out, {"totemd does not answer", "Writes to /etc/pve wait"});
    EXPECT_EQ(program.run({"explain", "--json"}), 1);
    expect_in(program.out, {R"("writable": false)", R"("reason": "ring-no-answer")"});
    EXPECT_EQ(program.run({"metrics"}), 0);
    expect_in(program.out, {"quorate_files_writable 0\n", "{reason=\"ring-no-answer\"} 1\n"});
}

TEST(Metrics, HaveBaseUnitsAndEscapedNames) {
    Program program;
    split(program);
    program.cluster.view.listed[1].name = "a\"b\\c\nd\xff";
    EXPECT_EQ(program.run({"metrics"}), 0);
    expect_in(program.out,
              {"quorate_quorate 0\n", "node=\"a\\\"b\\\\c\\nd\xEF\xBF\xBD\"} 0\n",
               "_retransmitted_total counter\nquorate_messages_retransmitted_total 12\n",
               "network=\"1\",direction=\"in\"} 0.25\n", "network=\"1\"} 0.00025\n",
               "quorate_problem{cause=\"wrong_key\",node_id=\"2\","});
}

TEST(Metrics, ReplaceOnlyARegularFile) {
    Program program;
    program.cluster.down = "no daemon";
    const std::string path = program.directory / "quorate.prom";
    write_file(path, "old");
    EXPECT_EQ(program.run({"metrics", "--output", path}), 0);
    expect_in(read_file(path), {"quorate_up 0\n"});
    std::filesystem::create_symlink(path, program.directory / "link");
    EXPECT_EQ(program.run({"metrics", "--output", program.directory / "link"}), 255);
    expect_in(program.err, {"must name a regular file"});
    EXPECT_EQ(program.run({"metrics", "--output", program.directory / "typo/a.prom"}), 255);
    expect_in(program.err, {"its directory does not exist"});
}

TEST(Watch, PrintsPlainViewsWithoutATerminal) {
    Program program;
    split(program);
    program.cluster.view.listed[1].name = "\x1b[2J";
    EXPECT_EQ(program.run({"status", "--watch", "--count", "1"}), 2);
    expect_in(program.out, {"State      Network 1\n", "missing    up\n", "Problem: Frames from"});
    EXPECT_EQ(program.out.find('\x1b'), std::string::npos);
    EXPECT_EQ(program.run({"status", "--watch", "--json"}), 255);
    EXPECT_EQ(program.run({"status", "--count", "1"}), 255);
}

TEST(Watch, FitsTheScreenWithEightLossyLinksAndADiskThatIsBehind) {
    totemctl::health::Snapshot snapshot;
    snapshot.ring.view = view_of({1, 2}, 2, 9);
    snapshot.facts.self = snapshot.facts.present.self = totem::NodeId{1};
    snapshot.facts.nodes = {{.id = totem::NodeId{1}, .member = true},
                            {.id = totem::NodeId{2}, .member = true}};
    std::string paths;
    for (int link = 0; link < 8; ++link) {
        paths += "path 1 0 9 peer=2 what=degraded loss_in=25 loss_out=30 latency_us=250 network=" +
                 std::to_string(link) + '\n';
    }
    snapshot.facts.present.events = health::decode(paths);
    snapshot.health.warnings = {health::finding_of(
        totem::NodeId{2}, {.cause = "disk_behind", .text = std::string(200, 'x')})};
    const std::string text =
        pvecm::Screen{.width = 79}.printed(pvecm::watch_view(snapshot, true, {.width = 79}));
    expect_in(text, {"this node\n", "member, disk behind\n",
                     "Network 7  degraded 0.25 ms, loss 25 % in, 30 % out\n"});
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        EXPECT_LE(line.size(), 79U) << line;
    }
}

TEST(HealthLine, NamesTheLoadIfCfsdWaitsForAProcessor) {
    totemctl::health::Snapshot snapshot;
    health::Facts& facts = snapshot.facts;
    facts.self = totem::NodeId{1};
    facts.config.exists = false;
    facts.replicas = {{.node = facts.self, .presence = health::Presence::kNoAnswer}};
    const auto line = [&](bool runs, std::int64_t load) {
        facts.host.cfsd_is_busy = runs;
        facts.host.load = {.tasks = load, .processors = 2};
        snapshot.health = health::assess(facts);
        return health_verdict(snapshot).text;
    };
    expect_in(line(true, 45), {"WARNING: cfsd", "at a load of 45 on 2 processors"});
    expect_in(line(false, 45), {"CRITICAL: cfsd"});
    expect_in(line(true, 1), {"CRITICAL: cfsd"});
}

TEST(QdeviceStatus, ShowsEachMembersVote) {
    totemctl::health::Snapshot snapshot;
    snapshot.facts.votes.device = 1;
    snapshot.facts.votes.device_host = "192.0.2.9";
    snapshot.facts.nodes = {
        {.id = totem::NodeId{1}, .member = true, .device = health::Device::kVotes},
        {.id = totem::NodeId{2}, .member = true, .device = health::Device::kNoVote},
        {.id = totem::NodeId{3}}};
    expect_in(pvecm::Screen{}.printed(pvecm::device_view(snapshot)),
              {"at 192.0.2.9 has 1 vote.", "node 1  votes\n", "node 2  gives no vote\n",
               "node 3  unknown"});
    Program program;
    EXPECT_EQ(program.run({"qdevice", "status"}), 255);
    program.configured();
    EXPECT_EQ(program.run({"qdevice", "status"}), 0);
    expect_in(program.out, {"has no quorum device"});
    program.cluster.down = "no daemon";
    EXPECT_EQ(program.run({"qdevice", "status"}), 1);
}

}  // namespace
}  // namespace pvecm_test::explain
