// What status, explain and config check say of a quorum device, on an invented cluster.
#include <nlohmann/json.hpp>

#include <gtest/gtest.h>

#include "pvecm/config_change.h"
#include "tests/pvecm/fakes.h"
#include "totemctl/health/device_probe.h"

namespace pvecm_test::device_text {
namespace {

constexpr const char* kModel = "model: net\n";
constexpr const char* kOdd = "at 192.0.2.9 is paused, because the cluster has an odd number";
constexpr const char* kRestartLine = "systemctl restart corosync-qdevice";

// `device` and `net` are further lines of those sections.
std::string file_of(std::uint32_t count, const std::string& device, const std::string& net = "") {
    std::string text =
        "totem {\nversion: 2\ncluster_name: c\nconfig_version: 4\ntransport: udpu\nsecauth: "
        "off\n}\n"
        "quorum {\nprovider: corosync_votequorum\ndevice {\nvotes: 1\n" +
        device + "net {\nhost: 192.0.2.9\n" + net + "}\n}\n}\nnodelist {\n";
    for (std::uint32_t node = 1; node <= count; ++node) {
        const std::string id = std::to_string(node);
        text.append("node {\nnodeid: ").append(id).append("\nring0_addr: 10.0.0.").append(id);
        text += "\n}\n";
    }
    return text + "}\n";
}

struct DeviceText : testing::Test {
    // All nodes run that file.
    void start(std::uint32_t count, const std::string& device, const std::string& net = "") {
        const std::string text = file_of(count, device, net);
        write_file(program.config.path(), text);
        std::stringstream stream;
        pvecm::Context context = program.context_on(stream, stream, stream);
        const auto file =
            examine_for_cluster(candidate_of(context, text, "file"), pvecm::resolve_options());
        ASSERT_TRUE(file.config) << to_string(file.problems.front());
        program.cluster.map = FakeCluster{}.map;
        for (const auto& key : merged_keys(*file.config, *file.resolved)) {
            program.cluster.map[key.name] = key.text;
        }
        const std::uint32_t votes = count + (device.starts_with(kModel) ? 1 : 0);
        pvecm::View& view = program.cluster.view = view_of({1, 2, 3}, votes, 9);
        view.members.resize(count);
        view.listed.resize(count);
        view.configured_votes = view.sums.total = votes;
        for (pvecm::Member& member : view.members) {
            member.flags |=
                totemctl::kDeviceRegistered | totemctl::kDeviceAlive | totemctl::kDeviceCastsVote;
        }
    }

    std::vector<std::string> check(const std::string& text) {
        write_file(program.directory / "edited", text);
        return {"config", "check", program.directory / "edited"};
    }

    bool prints(const std::vector<std::string>& words, const std::string& part, int status = 0) {
        EXPECT_EQ(program.run(words), status) << program.out << program.err;
        return program.out.contains(part);
    }

    nlohmann::json json_of(std::vector<std::string> words) {
        words.emplace_back("-json");
        EXPECT_EQ(program.run(words), 0) << program.out << program.err;
        return nlohmann::json::parse(program.out);
    }

    Program program;
};

TEST_F(DeviceText, EachViewSaysWhyTheDeviceIsPaused) {
    start(3, "");
    for (const std::vector<std::string>& words :
         {{"explain"}, {"qdevice", "status"}, check(file_of(3, ""))}) {
        EXPECT_TRUE(prints(words, kOdd)) << program.out;
    }
    EXPECT_TRUE(program.out.ends_with("The file has no problems.\n")) << program.out;
    EXPECT_TRUE(prints({"health"}, "problems=0 warnings=0")) << program.out;
    EXPECT_EQ(json_of({"status"})["device_paused"], true);
    EXPECT_NE(json_of(check(file_of(3, "")))["device_note"], "");
}

TEST_F(DeviceText, TheStatusHasOnlyTheAddressesOfMembers) {
    start(3, "");
    EXPECT_TRUE(prints({"status"}, "device is paused, because the cluster has an odd number"));
    EXPECT_FALSE(prints({"status"}, "192.0.2.9")) << program.out;
    start(2, kModel);
    for (pvecm::Member& member : program.cluster.view.members) {
        member.flags &= ~std::uint32_t{totemctl::kDeviceCastsVote};
    }
    EXPECT_TRUE(prints({"qdevice", "status"}, "run on 192.0.2.9: systemctl")) << program.out;
    EXPECT_TRUE(prints({"status"}, "'pvecm explain' has the commands")) << program.out;
    EXPECT_FALSE(prints({"status"}, "192.0.2.9")) << program.out;
}

TEST_F(DeviceText, QnetdOnANodeIsAReasonForThePause) {
    start(2, "");
    std::string text = file_of(2, "");
    text.replace(text.find("192.0.2.9"), std::string_view("192.0.2.9").size(), "10.0.0.2");
    EXPECT_TRUE(prints(check(text), "because qnetd's host is a node")) << program.out;
}

TEST(DeviceState, OnlyADaemonThatGivesNoAnswerIsDown) {
    using health::Device;
    using totemctl::health::device_by_status;
    EXPECT_EQ(totemctl::health::device_of({}), Device::kDown);
    EXPECT_EQ(totemctl::health::device_of({.flags = totemctl::kDeviceRegistered}), Device::kSilent);
    EXPECT_EQ(device_by_status({{0, "Poll timer running:\tNo\nState:\t\t\tConnected\n"}}),
              Device::kWaiting);
    EXPECT_EQ(device_by_status({{0, "State:\t\t\tConnect failed\n"}}), Device::kNoVote);
    EXPECT_EQ(device_by_status({{3, "Can't connect to QDevice socket"}}), Device::kDown);
    EXPECT_EQ(device_by_status(std::nullopt), Device::kDown);
    EXPECT_EQ(device_by_status({{127, ""}}), Device::kSilent);
}

TEST_F(DeviceText, ADeviceThatVotesIsNotCalledPaused) {
    start(2, kModel, "tls: off\n");
    for (const std::vector<std::string>& words :
         {{"status"}, {"explain"}, {"qdevice", "status"}, check(file_of(2, kModel))}) {
        EXPECT_FALSE(prints(words, "paused")) << program.out;
    }
    EXPECT_EQ(json_of({"status"})["device_paused"], false);
}

TEST_F(DeviceText, ARepairIsNamedOnlyWhereItResumesTheDevice) {
    start(2, "");
    EXPECT_TRUE(prints(check(file_of(2, "")), "'pvecm qdevice repair' resumes it.")) << program.out;
    EXPECT_NE(program.out.find("'pvecm qdevice remove'"), std::string::npos) << program.out;
    EXPECT_TRUE(prints(check(file_of(2, "", "algorithm: lms\n")), "has no model.")) << program.out;
    // No cfsd runs here.
    EXPECT_TRUE(prints({"qdevice", "status"}, "has no model.")) << program.out;
}

TEST_F(DeviceText, TheRestartIsNamedForWhatTheDaemonReadsOnlyAtItsStart) {
    start(2, kModel);
    const std::string model = kModel;
    for (const std::string& text :
         {file_of(2, model + "timeout: 3000\n"), file_of(2, model + "sync_timeout: 9000\n"),
          file_of(2, model, "port: 5404\n"), file_of(2, model, "tie_breaker: highest\n")}) {
        EXPECT_TRUE(prints(check(text), kRestartLine)) << program.out;
        EXPECT_TRUE(program.out.starts_with("restart  quorum.device.")) << program.out;
        EXPECT_TRUE(program.out.ends_with("The file has no problems.\n")) << program.out;
        EXPECT_EQ(json_of(check(text))["changes"][0]["daemon"], "corosync-qdevice");
    }
    EXPECT_FALSE(prints(check(file_of(2, model + "heuristics {\nmode: off\n}\n")), "restart "));
    start(3, "");
    EXPECT_FALSE(prints(check(file_of(3, "timeout: 3000\n")), "restart ")) << program.out;
}

TEST_F(DeviceText, ANodeWithoutItsCertificatesCannotBeRebooted) {
    const std::string store = program.directory / "etc/qdevice/net/nssdb/";
    const auto expect_warning = [this](bool warns) {
        EXPECT_EQ(prints({"health"}, "pve1 lacks the certificates", warns ? 1 : 0), warns);
        EXPECT_EQ(prints({"explain", "-without", "pve1"}, "certificates", warns ? 2 : 0), warns);
    };
    start(2, kModel, "tls: off\n");
    expect_warning(false);
    start(2, kModel);
    expect_warning(true);
    write_file(store + "cert9.db", "data");
    expect_warning(true);
    write_file(store + "key4.db", "data");
    expect_warning(false);
    write_file(store + "cert9.db", "");
    expect_warning(true);
}

}  // namespace
}  // namespace pvecm_test::device_text
