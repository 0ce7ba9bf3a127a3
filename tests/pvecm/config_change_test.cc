// ConfigChange and its lock, on a directory that stands for /etc/pve.
#include "pvecm/config_change.h"

#include <gtest/gtest.h>

#include "pvecm/change/obstacle_text.h"
#include "pvecm/change/report.h"
#include "tests/pvecm/fakes.h"

namespace pvecm_test {

namespace {

using pvecm::ClusterLock;
using pvecm::ConfigChange;

constexpr const char* kTwoNodes =
    "# ours\ntotem {\n  version: 2\n  cluster_name: c\n  config_version: 4\n  transport: udpu\n"
    "  secauth: off\n}\nquorum {\n  provider: corosync_votequorum\n}\nnodelist {\n"
    "  node {\n    name: uno\n    nodeid: 1\n    ring0_addr: 10.0.0.1\n  }\n"
    "  node {\n    name: due\n    nodeid: 2\n    ring0_addr: 10.0.0.2\n  }\n}\n";

std::string with(const std::string& from, const std::string& to, std::string text = kTwoNodes) {
    return text.replace(text.find(from), from.size(), to);
}

struct PvecmConfigChange : testing::Test {
    PvecmConfigChange() {
        write_file(shared, kTwoNodes);
        write_file(program.config.path(), kTwoNodes);
    }

    // The ring daemon loads this text.
    void load(const std::string& text) {
        const auto file =
            examine_for_cluster(candidate_of(context, text, "file"), pvecm::resolve_options());
        ASSERT_TRUE(file.config) << to_string(file.problems.front());
        program.cluster.map.clear();
        for (const auto& key : merged_keys(*file.config, *file.resolved)) {
            program.cluster.map[key.name] = key.text;
        }
    }

    Program program;
    std::string shared = program.directory / "pve/corosync.conf";
    std::string lock = program.directory / "pve/priv/lock/file-corosync_conf";
    std::stringstream stream;
    pvecm::Context context = program.context_on(stream, stream, stream);
};

TEST_F(PvecmConfigChange, WritesUnderTheLockWithAHigherVersion) {
    auto change = ConfigChange::begin(context);
    ASSERT_TRUE(change) << change.error();
    // Only taking the lock breaks one that this node has left behind.
    std::filesystem::create_directories(lock);
    write_file(context.lock_path + ".config.held", "");
    change->editor().set("nodelist.node.1.name", "dos");
    EXPECT_EQ(change->commit()->version, 5U);
    std::string expected = with("due", "dos");
    EXPECT_EQ(read_file(shared), expected.replace(expected.find(": 4"), 3, ": 5"));
    EXPECT_FALSE(std::filesystem::exists(lock));
}

// As when all nodes are there, and the vote of a quorum device is missing.
TEST_F(PvecmConfigChange, ARefusalHasNoEmptyListOfMissingNodes) {
    using reconfig::change::Obstacle;
    EXPECT_EQ(pvecm::obstacle_text(context, {.kind = Obstacle::Kind::kNoQuorum}, {}, {}),
              "cluster not ready - no quorum?\nRepeat the command when the cluster has quorum");
}

TEST_F(PvecmConfigChange, AnEditThatIsNotLoadedIsComparedWithWhatRuns) {
    const std::string edited = with("  secauth", "  token: 5000\n  secauth");
    const auto expect_change = [this](const std::string& text, const std::string& line) {
        for (const auto review : {pvecm::review_config, pvecm::review_for_restart}) {
            const std::string report = pvecm::report_text({review(context, text, "file")}, false);
            EXPECT_NE(report.find(line), std::string::npos) << report;
        }
    };
    for (const std::string& path : {program.config.path(), shared}) {
        write_file(path, edited);
        load(kTwoNodes);
        expect_change(edited, "totem.token: added (5000)");
        load(edited);
        expect_change(edited, "No setting differs");
        expect_change(kTwoNodes, "totem.token: removed (5000)");
        write_file(path, kTwoNodes);
    }
}

TEST_F(PvecmConfigChange, TheChangesAreTheSameIfNoFileHasWhatRuns) {
    const auto option = [](const std::string& lines) {
        return with("  secauth", lines + "\n secauth");
    };
    const std::string first = "nodelist {\nnode {\nname: tre\nnodeid: 3\nring0_addr: 10.0.0.3\n}";
    const std::vector<std::string> texts{
        kTwoNodes,
        option("token: 5000"),
        option("netmtu: 1400"),
        option("interface {\nlinknumber: 0\nmcastport: 5407\n}"),
        with("config_version: 4", "token: 6000"),
        with("config_version: 4", "config_version: 5\ntoken: 7000"),
        with("udpu", "udp"),
        with("udpu", "knet\nknet_compression_level: -1"),
        with("0.0.1", "0.0.1\nring1_addr: fd00::1",
             with("0.0.2", "0.0.2\nring1_addr: fd00::2",
                  with("udpu", "knet\ninterface {\nlinknumber: 1\n}"))),
        with("nodelist {", first),
        with("nodeid: 2", "nodeid: 2\nquorum_votes: 3"),
        with("nodeid: 1", "", with("nodeid: 2", "")),
        with("10.0.0.2", "10.0.0.9"),
        with("# ours", "logging {\nlogger_subsys {\nsubsys: QUORUM\ndebug: on\n}\n}")};
    const auto report = [&](const std::string& installed, const std::string& edited) {
        write_file(program.config.path(), installed);
        return pvecm::report_text({review_config(context, edited, "file")}, false);
    };
    std::filesystem::remove(shared);
    for (const std::string& running : texts) {
        load(running);
        for (const std::string& edited : texts) {
            const std::string said = report(edited, edited);
            EXPECT_EQ(said, report(running, edited));
            EXPECT_EQ(said.contains("No setting"), edited == running);
        }
    }
}

TEST_F(PvecmConfigChange, ARunningValueThatFitsNoFileIsNamed) {
    load(kTwoNodes);
    program.cluster.map["logging.debug"] = "{";
    const auto review = review_config(context, kTwoNodes, "file");
    EXPECT_TRUE(review.compared);
    EXPECT_NE(pvecm::report_text({review}, false).find("another logging.debug"), std::string::npos);
}

TEST_F(PvecmConfigChange, MayRemoveThisNode) {
    auto change = ConfigChange::begin(context);
    change->editor().remove_node(0);
    const auto written = change->commit(9);
    ASSERT_TRUE(written) << written.error();
    EXPECT_EQ(written->version, 10U);
}

TEST_F(PvecmConfigChange, RefusesWhatNoNodeCouldStartWith) {
    auto change = ConfigChange::begin(context);
    change->editor().set("nodelist.node.1.ring0_addr", "a.invalid");
    EXPECT_NE(change->commit().error().find("a.invalid"), std::string::npos);
    EXPECT_EQ(read_file(shared), kTwoNodes);
}

TEST_F(PvecmConfigChange, DoesNotOverwriteAnEditByHand) {
    auto change = ConfigChange::begin(context);
    write_file(shared, with("# ours", "# mine"));
    EXPECT_NE(change->commit().error().find("changed meanwhile"), std::string::npos);
    EXPECT_EQ(read_file(shared), with("# ours", "# mine"));
}

TEST_F(PvecmConfigChange, ARejectedFileIsNotEditedButCanBeReplaced) {
    for (const auto& text : {with("10.0.0.2", "a.invalid"), with(": 4", ": 3"), with("}\n", "")}) {
        write_file(shared, text);
        EXPECT_NE(ConfigChange::begin(context).error().find("pvecm config apply"),
                  std::string::npos);
        EXPECT_TRUE(ConfigChange::replace(context, kTwoNodes, "old")->commit());
        EXPECT_EQ(read_file(shared), with(": 4", ": 5"));
    }
}

TEST_F(PvecmConfigChange, OnlyALockThatThisNodeLeftBehindIsBroken) {
    const ClusterLock::Place place{program.directory / "pve", "file-corosync_conf",
                                   program.directory / "local"};
    std::filesystem::create_directories(lock);
    EXPECT_EQ(ClusterLock::take(place, stream, {}).error(),
              "error with cfs lock 'file-corosync_conf': got lock request timeout");
    write_file(program.directory / "local.held", "");
    EXPECT_TRUE(ClusterLock::take(place, stream, {}));
    EXPECT_FALSE(std::filesystem::exists(lock));
}

}  // namespace

}  // namespace pvecm_test
