// Which sections quorum.device are a paused device, and which can be paused and resumed.
#include "totem/config/device.h"

#include <gtest/gtest.h>

#include "tests/totem/config/support.h"
#include "totem/config/device_check.h"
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

std::string mistakes_in(const std::string& net) {
    ClusterConfig config = with_quorum("device {\nmodel: net\nnet {\n" + net + "\n}\n}\n");
    config.nodes.back().name = "Node2";
    std::string texts;
    for (const auto& mistake : device_mistakes(config)) {
        texts += mistake.text.substr(mistake.text.find("Write "));
    }
    return texts;
}

TEST(DeviceSection, AValueThatCostsTheVoteIsNamedWithItsRightSpelling) {
    const std::string comment = ", and put the comment on a line of its own";
    for (const auto& [line, right] : std::vector<std::pair<std::string, std::string>>{
             {"tls: on # for now", "'tls: on'" + comment},
             {"algorithm: ffsplit\t#two nodes", "'algorithm: ffsplit'" + comment},
             {"host: NAS.example#nas", "'host: NAS.example'" + comment},
             {"tls: false", "'tls: off'"},
             {"tls: \"True\"", "'tls: on'"},
             {"tls: maybe", "on, off or required"},
             {"algorithm: LMS", "'algorithm: lms'"},
             {"host: 192.0.2.3:5403", "'host: 192.0.2.3' and 'port: 5403'"},
             {"host: [fd00::3]:5404", "'host: fd00::3' and 'port: 5404'"},
             {"host: [fd00::3]", "'host: fd00::3'"},
             {"host: 192.0.2.3/24", "a host name or an IP address"},
             {"host: 192.0.2.3;", "a host name or an IP address"},
             {"tie_breaker: Node2", "'tie_breaker: 2'"},
             {"tie_breaker: node9", "lowest, highest or a node id"},
             {"port: 65536", "a number from 1 to 65535"},
             {"connect_timeout: 5s", "a number of milliseconds"}}) {
        EXPECT_EQ(mistakes_in(line), "Write " + right) << line;
    }
}

TEST(DeviceSection, SoIsAMisspeltModel) {
    for (const char* line : {"model: Net\n", "model: net # qnetd\n"}) {
        const auto mistakes = device_mistakes(with_quorum(device(line)));
        EXPECT_TRUE(mistakes.size() == 1 && mistakes.front().text.contains("'model: net'")) << line;
    }
}

TEST(DeviceSection, WhatTheDeviceAcceptsIsNoMistake) {
    for (const char* line :
         {"tls: Required", "tls: 0", "host: fe80::3%eth0", "host: nas_1.example.", "port: +5403",
          "algorithm: 2nodelms", "tie_breaker: 4294967295", "force_ip_version: 0", "other: #"}) {
        EXPECT_EQ(mistakes_in(line), "") << line;
    }
}

TEST(DeviceSection, AFileWithAMistakeStillLoads) {
    const auto verdict = config_test::examine(
        "totem {\nversion: 2\ncluster_name: lab\n}\nnodelist {\nnode {\nnodeid: 1\nring0_addr: "
        "10.81.0.11\n}\n}\nquorum {\nprovider: corosync_votequorum\n" +
        device("model: net\nvotes: 1\n", "tls: false\n") + "}\n");
    EXPECT_TRUE(verdict.problems.empty());
    EXPECT_TRUE(std::ranges::any_of(verdict.warnings, [](const auto& warning) {
        return warning.line == 18 && warning.text.contains("'false' as quorum.device.net.tls");
    }));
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
