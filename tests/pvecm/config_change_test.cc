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

std::string with(const std::string& from, const std::string& to) {
    std::string text = kTwoNodes;
    return text.replace(text.find(from), from.size(), to);
}

struct PvecmConfigChange : testing::Test {
    PvecmConfigChange() {
        write_file(shared, kTwoNodes);
        write_file(program.config.path(), kTwoNodes);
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
        program.cluster.map = {{"totem.config_version", "4"}};
        expect_change(edited, "totem.token: added (5000)");
        program.cluster.map["totem.token"] = "5000";
        expect_change(edited, "No setting differs");
        expect_change(kTwoNodes, "totem.token: removed (5000)");
        write_file(path, kTwoNodes);
    }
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
