// The clusters in which no node may sleep, since the votes of the node list would not decide quorum
// or would not reach a node that returns.
#include <gtest/gtest.h>

#include "pvecm/sleep/preview.h"
#include "tests/pvecm/fakes.h"

namespace pvecm_test::sleep_refusal_test {

struct SleepRefusal : testing::Test {
    SleepRefusal() { program.cluster.map["runtime.sleep_supported"] = "1"; }

    // For a corosync.conf with this line in its section quorum. Empty: a node may sleep.
    std::string refusal(const std::string& option = "") {
        const std::string text =
            "totem {\n  version: 2\n  cluster_name: c\n  config_version: 4\n}\n"
            "quorum {\n  provider: corosync_votequorum\n  " +
            option +
            "\n}\nnodelist {\n"
            "  node {\n    name: uno\n    nodeid: 1\n    ring0_addr: 10.0.0.1\n  }\n"
            "  node {\n    name: due\n    nodeid: 2\n    ring0_addr: 10.0.0.2\n  }\n}\n";
        write_file(context.shared_config_path, text);
        write_file(program.config.path(), text);
        const pvecm::SleepState state{
            pvecm::ConfigChange::begin(context).value(), layout, {}, {}, seen};
        return pvecm::check_can_sleep(context, state).error_or("");
    }
    static bool says(const std::string& text, const std::string& words) {
        return text.contains(words);
    }

    Program program;
    std::stringstream stream;
    pvecm::Context context = program.context_on(stream, stream, stream);
    reconfig::change::Layout layout;
    reconfig::change::Observation seen;
};

TEST_F(SleepRefusal, NamesEachOptionThatChangesQuorum) {
    EXPECT_EQ(refusal(), "");
    for (const std::string option :
         {"two_node", "expected_votes", "wait_for_all", "auto_tie_breaker", "last_man_standing",
          "allow_downscale", "expected_votes_tracking"}) {
        EXPECT_PRED2(says, refusal(option + ": 1"), "Remove " + option + " from");
    }
}

TEST_F(SleepRefusal, AnOptionThatIsRemovedCountsUntilTotemdRestarts) {
    program.cluster.map["quorum.wait_for_all"] = "1";
    EXPECT_PRED2(says, refusal(), "still runs with wait_for_all");
}

TEST_F(SleepRefusal, OnlyTwoNodesMayKeepADevice) {
    layout.device_votes = 1;
    layout.nodes[totem::NodeId{1}].votes = layout.nodes[totem::NodeId{2}].votes = 1;
    EXPECT_EQ(refusal(), "");
    layout.nodes[totem::NodeId{3}].votes = 1;
    EXPECT_PRED2(says, refusal(), "pvecm qdevice remove");
}

TEST_F(SleepRefusal, NeedsSecauthAndThisReleaseOnAllMembers) {
    seen.sealed = false;
    program.cluster.map["runtime.sleep_supported"] = "0";
    EXPECT_PRED2(says, refusal(), "Turn on secauth");
    EXPECT_PRED2(says, refusal(), "Install this release on all nodes");
}

}  // namespace pvecm_test::sleep_refusal_test
