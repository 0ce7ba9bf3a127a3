// Which sections quorum.device are a paused device, and which can be paused and resumed.
#include "totem/config/device.h"

#include <gtest/gtest.h>

#include "totem/config/load.h"

namespace config_device_test {
namespace {

using totem::config::ClusterConfig;
using totem::config::DeviceKind;

ClusterConfig with_quorum(const std::string& lines) {
    const auto loaded = totem::config::parse(
        "totem {\nversion: 2\ncluster_name: lab\n}\nnodelist {\n"
        "node {\nnodeid: 1\nring0_addr: 10.0.0.1\n}\nnode {\nnodeid: 2\nring0_addr: "
        "10.0.0.2\n}\n}\n"
        "quorum {\nprovider: corosync_votequorum\n" +
            lines + "}\n",
        "test.conf");
    EXPECT_TRUE(loaded.draft) << lines;
    return loaded.draft.value_or(ClusterConfig{});
}

std::string device(const std::string& lines, const std::string& net = "") {
    return "device {\n" + lines + "net {\nhost: 10.0.0.9\n" + net + "}\n}\n";
}

TEST(DeviceSection, WithoutItsModelItIsPaused) {
    EXPECT_TRUE(has_paused_device(with_quorum(device("votes: 1\n"))));
    EXPECT_FALSE(has_paused_device(with_quorum(device("model: net\nvotes: 1\n"))));
}

TEST(DeviceSection, WithoutAModelAndAHostThereIsNone) {
    for (const char* lines : {"", "device {\nvotes: 1\n}\n"}) {
        EXPECT_FALSE(has_paused_device(with_quorum(lines)));
        EXPECT_EQ(device_kind(with_quorum(lines)), DeviceKind::kNone);
    }
}

TEST(DeviceSection, APausedOneKeepsItsOptions) {
    const ClusterConfig file = with_quorum(device("votes: 1\n", "port: 5404\n"));
    EXPECT_EQ(device_net_option(file, "host"), "10.0.0.9");
    EXPECT_EQ(device_net_option(file, "port"), "5404");
    EXPECT_EQ(device_net_option(file, "tls"), "");
}

TEST(DeviceSection, FfsplitIsTheDefaultAndNeedsOneVote) {
    for (const std::string model : {"model: net\n", ""}) {
        const auto kind = [&](const std::string& votes, const std::string& net) {
            return device_kind(with_quorum(device(model + votes, net)));
        };
        EXPECT_EQ(kind("votes: 1\n", ""), DeviceKind::kFfsplit);
        EXPECT_EQ(kind("votes: 1\n", "algorithm: ffsplit\n"), DeviceKind::kFfsplit);
        EXPECT_EQ(kind("votes: 1\n", "algorithm: lms\n"), DeviceKind::kOther);
        EXPECT_EQ(kind("votes: 2\n", ""), DeviceKind::kOther);
        EXPECT_EQ(kind("", ""), DeviceKind::kOther);
    }
}

TEST(DeviceSection, APausedOneCannotResumeBesideAnOptionThatExcludesADevice) {
    for (const std::string option :
         {"two_node", "last_man_standing", "auto_tie_breaker", "allow_downscale"}) {
        EXPECT_EQ(device_kind(with_quorum(option + ": 1\n" + device("votes: 1\n"))),
                  DeviceKind::kOther)
            << option;
    }
}

}  // namespace
}  // namespace config_device_test
