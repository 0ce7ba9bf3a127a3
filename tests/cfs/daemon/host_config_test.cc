// The host's corosync.conf: replaced by a newer one of the tree only, and the ring daemon is asked
// to read it by the node that changed it.
#include "cfs/daemon/host_config.h"

#include <filesystem>
#include <fstream>
#include <future>
#include <sys/stat.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include "cfs/core/tree/state.h"
#include "tests/cfs/daemon/host_file.h"
#include "totem/process/read_file.h"

namespace {

namespace client = totem::client;
using cfs::HostConfig;
using cfs::Instant;
using std::chrono::milliseconds;
using std::chrono::seconds;
using totem::NodeId;

TEST(ConfigVersion, IsTheOneOfTheSectionTotem) {
    EXPECT_EQ(cfs::config_version_of("totem {\n  version: 2\n  config_version: 17\n}\n"), 17U);
    EXPECT_EQ(cfs::config_version_of("totem {\n\tconfig_version :\t3  \r\n}"), 3U);
    EXPECT_EQ(cfs::config_version_of("config_version: 3\n"), std::nullopt);
    EXPECT_EQ(cfs::config_version_of("quorum {\n  config_version: 9\n}\ntotem {\n"
                                     "  config_version: 4\n  interface {\n"
                                     "    config_version: 8\n  }\n}\n"),
              4U);
    EXPECT_EQ(cfs::config_version_of("totem {\n# config_version: 3\n  my_config_version: 4\n}"),
              std::nullopt);
    EXPECT_EQ(cfs::config_version_of("totem {\n  config_version: 3x\n}"), std::nullopt);
    EXPECT_EQ(cfs::config_version_of("totem {\n  config_version: 99999999999999999999999\n}"),
              std::nullopt);
    EXPECT_EQ(cfs::config_version_of(""), std::nullopt);
}

class HostConfigTest : public cfs::test::HostFileTest {
  protected:
    void TearDown() override {
        host_.reset();
        HostFileTest::TearDown();
    }
    HostConfigTest() {
        host_ = std::make_unique<HostConfig>(path(), [this](HostConfig::Written written) {
            written_.set_value(std::move(written));
        });
        host_->on_durable(1000);
        host_->on_status(now, true, {NodeId{1}});
    }

    std::ptrdiff_t files() const {
        return std::distance(std::filesystem::directory_iterator(directory()), {});
    }
    // The tree gets this text, written by `writer`; what came of it.
    HostConfig::Written in_tree(const std::string& text, std::uint32_t writer) {
        const cfs::OperationId id{NodeId{writer}, cfs::Life{1}, ++number_};
        if (!inode_) {
            inode_ = state_.apply(1, {id, 1, cfs::Create{cfs::kRootInode, "corosync.conf", true}})
                         .outcome.inode;
            host_->look(now, state_.tree(), NodeId{1});  // empty yet: no news
        }
        const cfs::OperationId cut{NodeId{writer}, cfs::Life{1}, ++number_};
        state_.apply(1, {cut, 1, cfs::Truncate{*inode_, text.size()}});
        const cfs::OperationId write{NodeId{writer}, cfs::Life{1}, ++number_};
        state_.apply(1, {write, 1, cfs::Write{*inode_, {{0, std::as_bytes(std::span(text))}}}});
        written_ = {};
        auto future = written_.get_future();
        host_->look(now, state_.tree(), NodeId{1});
        EXPECT_EQ(future.wait_for(milliseconds(5)), std::future_status::timeout)
            << "it may be half-written";
        now += seconds(1);
        static_cast<void>(wake());
        HostConfig::Written written = future.get();
        host_->on_written(now, written);
        return written;
    }
    std::vector<client::Action> wake() {
        std::vector<client::Action> actions;
        host_->wake(now, actions);
        return actions;
    }

    std::promise<HostConfig::Written> written_;
    std::unique_ptr<HostConfig> host_;
    cfs::State state_;
    std::uint64_t number_ = 0;
    std::optional<cfs::Inode> inode_;
    Instant now{seconds(100)};
};

// A file of Proxmox VE 5 means udp, or knet on a host that ran it under corosync 3.
TEST_F(HostConfigTest, ReadsTwoNetworksWithoutTransportAsTotemdDoes) {
    const std::string old_style =
        "totem {\nversion: 2\ncluster_name: testcl\nconfig_version: 6\nsecauth: on\n"
        "rrp_mode: passive\n}\nquorum {\nprovider: corosync_votequorum\n}\n"
        "nodelist {\nnode {\nnodeid: 1\nring0_addr: 10.81.0.11\nring1_addr: 10.82.0.11\n}\n}\n";
    std::ofstream(directory() + "/authkey") << std::string(256, 'k');
    ::chmod((directory() + "/authkey").c_str(), 0400);
    on_host(conf(5));
    EXPECT_TRUE(cfs::copy_config({path(), directory()}, old_style).replaced);
    on_host(conf(5));
    std::filesystem::create_directories(directory() + "/var/lib/corosync");
    std::ofstream(directory() + "/var/lib/corosync/ringid_1") << std::string(8, '\0');
    std::string large_id = old_style;
    large_id.replace(large_id.find("nodeid: 1"), 9, "nodeid: 70000");
    EXPECT_NE(cfs::copy_config({path(), directory()}, large_id).problem.find("Knet requires"),
              std::string::npos);
    EXPECT_EQ(file(), conf(5));
    EXPECT_TRUE(cfs::copy_config({path(), directory()}, old_style).replaced);
}

TEST_F(HostConfigTest, OnlyANewerOneReplaces) {
    on_host(conf(5));
    EXPECT_EQ(in_tree(conf(5), 2).problem, "") << "the same";
    for (const std::string& other : {conf(4)}) {
        const auto kept = in_tree(other, 2);
        EXPECT_FALSE(kept.replaced);
        EXPECT_EQ(kept.problem, "corosync.conf in the tree is not used, " + path() +
                                    " stays as it is: its totem.config_version must be above 5"
                                    ". pvecm config apply FILE raises it");
    }
    EXPECT_EQ(file(), conf(5));
    EXPECT_FALSE(in_tree("totem {\n  version: 2\n}\n", 2).problem.empty()) << "no version, no copy";
    const auto written = in_tree(conf(6), 2);
    EXPECT_TRUE(written.replaced);
    EXPECT_EQ(written.version, 6U);
    EXPECT_EQ(file(), conf(6));
    struct stat status {};
    ASSERT_EQ(::stat(path().c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777U, 0644U);
    EXPECT_EQ(files(), 2) << "it and the former one";
}

TEST_F(HostConfigTest, TheSameVersionReplacesACopyButNoEditByHand) {
    EXPECT_TRUE(in_tree(conf(5, "# half\n"), 2).replaced);
    EXPECT_TRUE(in_tree(conf(5, "# whole\n"), 2).replaced);
    on_host(conf(5, "# by hand\n"));
    EXPECT_FALSE(in_tree(conf(5, "# later\n"), 2).replaced);
    EXPECT_EQ(file(), conf(5, "# by hand\n"));
}

TEST_F(HostConfigTest, AFileThatNamesAMissingKeyOrLogDirectoryReplacesNothing) {
    on_host(conf(5));
    for (const char* more :
         {"totem {\nsecauth: on\n}\n", "logging {\nto_logfile: yes\nlogfile: /no/such/log\n}\n"}) {
        EXPECT_TRUE(in_tree(conf(6, more), 2).retry) << more;
        EXPECT_EQ(file(), conf(5));
    }
}

// The files of an earlier cluster are still there when its node becomes part of another.
TEST_F(HostConfigTest, OneOfAnotherClusterReplacesNothing) {
    on_host(conf(1));
    for (const int version : {1, 6}) {
        std::string other = conf(version);
        other.replace(other.find("testcl"), 6, "former");
        const auto written = in_tree(other, 2);
        EXPECT_FALSE(written.replaced);
        EXPECT_TRUE(
            written.problem.ends_with(": it is of cluster 'former', and this node is in 'testcl'"))
            << written.problem;
    }
    EXPECT_EQ(file(), conf(1));
}

// ---- what the ring daemon would refuse ----------------------------------------------------------

TEST_F(HostConfigTest, ABrokenOneReplacesNothing) {
    on_host(conf(5));
    const auto unclosed = in_tree("totem {\n  version: 2\n  config_version: 6\n", 2);
    EXPECT_FALSE(unclosed.replaced);
    EXPECT_NE(unclosed.problem.find("corosync.conf:3: "), std::string::npos) << unclosed.problem;
    const auto misspelt = in_tree(conf(6, "logging {\n  to_syslog: maybe\n}\n"), 2);
    EXPECT_FALSE(misspelt.replaced);
    EXPECT_NE(misspelt.problem.find("corosync.conf:18)"), std::string::npos) << misspelt.problem;
    EXPECT_NE(misspelt.problem.find(path() + " stays as it is"), std::string::npos);
    EXPECT_EQ(misspelt.problem.find('\n'), std::string::npos);
    EXPECT_EQ(file(), conf(5));
    EXPECT_EQ(files(), 1);
    EXPECT_TRUE(in_tree(conf(6), 2).replaced);
}

TEST_F(HostConfigTest, OneThatVotequorumRefusesReplacesNothing) {
    on_host(conf(5));
    const auto written =
        in_tree(conf(6, "quorum {\n  two_node: 1\n  device {\n    model: net\n  }\n}\n"), 2);
    EXPECT_FALSE(written.replaced);
    EXPECT_NE(written.problem.find("corosync.conf:"), std::string::npos) << written.problem;
    EXPECT_EQ(file(), conf(5));
}

// A ring daemon runs with it: corosync takes more than totemd does.
TEST_F(HostConfigTest, WhatIsWrongWithThePresentOneToo) {
    const auto knet = [](int version, const std::string& more = "") {
        std::string text = conf(version, more);
        return text.replace(text.find("udpu"), 4, "knet\ninterface {\nknet_transport: sctp\n}");
    };
    on_host(knet(5));
    EXPECT_TRUE(in_tree(knet(6, "# a line more\n"), 2).replaced);
    EXPECT_FALSE(in_tree(knet(7, "logging {\n  to_syslog: maybe\n}\n"), 2).replaced);
}

TEST_F(HostConfigTest, AHostFileThatNothingCanReadIsReplaced) {
    on_host("totem {\n  config_version: 9\n");
    EXPECT_TRUE(in_tree(conf(3), 2).replaced);
    EXPECT_EQ(file(), conf(3));
}

TEST_F(HostConfigTest, AMistypedEditStaysWhileTheRingDaemonRuns) {
    const std::string typo = conf(5, "logging {\n  to_syslog: maybe\n}\n");
    on_host(typo);
    EXPECT_FALSE(in_tree(conf(5, "# other\n"), 2).replaced);
    EXPECT_EQ(file(), typo);
}

// ---- the file -----------------------------------------------------------------------------------

TEST_F(HostConfigTest, OnlyTheTreeOfAnOpenEpochIsInstalled) {
    on_host(conf(1));
    in_tree(conf(2), 1);
    on_host(conf(1));
    host_ = std::make_unique<HostConfig>(
        path(), [this](HostConfig::Written written) { written_.set_value(std::move(written)); });
    written_ = {};
    host_->repair(state_.tree());
    EXPECT_FALSE(written_.get_future().get().replaced);
    host_->look(now, state_.tree(), NodeId{1});
    EXPECT_EQ(host_->wake_at(), std::nullopt);
    written_ = {};
    host_->on_durable(1000);
    host_->on_status(now, true, {NodeId{1}});
    EXPECT_TRUE(written_.get_future().get().replaced);

    std::filesystem::remove(path());
    written_ = {};
    host_->repair(state_.tree());
    EXPECT_TRUE(written_.get_future().get().replaced);
}

TEST_F(HostConfigTest, OneThatRemovesARunningMajorityWaitsUntilThatIsOff) {
    std::string three = conf(1);
    for (const char* id : {"2", "3"}) {
        three.insert(three.find("  node {"), std::string("  node {\n    nodeid: ") + id +
                                                 "\n    ring0_addr: 10.81.0.1" + id + "\n  }\n");
    }
    on_host(three);
    host_->on_status(now, true, {NodeId{1}, NodeId{2}, NodeId{3}});
    const auto written = in_tree(conf(2), 1);
    EXPECT_NE(written.problem.find("have quorum by themselves: 3, 2"), std::string::npos);
    EXPECT_TRUE(written.retry);
    host_->on_status(now, true, {NodeId{1}, NodeId{2}});
    EXPECT_TRUE(in_tree(conf(3), 1).replaced);
}

TEST_F(HostConfigTest, UnderAnOverrideOnlyTheRemovalOfTheDeviceCountsAsCommitted) {
    const std::string device = "quorum {\n  device {\n    model: net\n    votes: 1\n  }\n}\n";
    const auto committed = [this] {
        const auto text = totem::process::read_file(path() + ".cfsd-committed");
        return text && *text == file();
    };
    on_host(conf(1, device));
    EXPECT_TRUE(in_tree(conf(2, device), 1).replaced);
    EXPECT_FALSE(committed());
    EXPECT_TRUE(in_tree(conf(3), 1).replaced);
    EXPECT_TRUE(committed());
    EXPECT_TRUE(in_tree(conf(4), 1).replaced);
    EXPECT_FALSE(committed());

    EXPECT_TRUE(in_tree(conf(5, device), 1).replaced);
    on_host(conf(6));
    EXPECT_TRUE(in_tree(conf(7), 1).replaced);
    EXPECT_TRUE(committed()) << "the host's own file had lost the device first";
}

TEST_F(HostConfigTest, TheFormerOneIsKept) {
    EXPECT_TRUE(in_tree(conf(1), 2).replaced);
    EXPECT_EQ(former(), "none");
    EXPECT_TRUE(in_tree(conf(2), 2).replaced);
    EXPECT_EQ(former(), conf(1));
    EXPECT_TRUE(in_tree(conf(3), 2).replaced);
    EXPECT_EQ(former(), conf(2));
}

TEST_F(HostConfigTest, ModeAndOwnerStay) {
    on_host(conf(1));
    ASSERT_EQ(::chmod(path().c_str(), 0640), 0);
    const bool root = ::geteuid() == 0;
    constexpr unsigned kSomebody = 1234;
    if (root) {
        ASSERT_EQ(::chown(path().c_str(), kSomebody, kSomebody), 0);
    }
    ASSERT_TRUE(in_tree(conf(2), 2).replaced);
    struct stat status {};
    ASSERT_EQ(::stat(path().c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 07777U, 0640U);
    if (root) {
        EXPECT_EQ(status.st_uid, kSomebody);
        EXPECT_EQ(status.st_gid, kSomebody);
    }
}

TEST_F(HostConfigTest, ALinkToItStaysOne) {
    const std::string elsewhere = directory() + "/elsewhere";
    std::ofstream(elsewhere) << conf(1);
    std::filesystem::create_symlink(elsewhere, path());
    EXPECT_TRUE(in_tree(conf(2), 2).replaced);
    EXPECT_TRUE(std::filesystem::is_symlink(path()));
    EXPECT_EQ(*totem::process::read_file(elsewhere), conf(2));
}

TEST_F(HostConfigTest, AHostWithoutOneGetsIt) {
    EXPECT_TRUE(in_tree(conf(1), 2).replaced);
    EXPECT_EQ(file(), conf(1));
}

TEST_F(HostConfigTest, WhatCannotBeWrittenIsSaid) {
    std::filesystem::remove_all(directory());
    const auto written = in_tree(conf(1), 2);
    EXPECT_FALSE(written.replaced);
    EXPECT_NE(written.problem.find(path()), std::string::npos);
}

// It may be newer than the tree's, for all one can know.
TEST_F(HostConfigTest, WhatCannotBeReadIsLeftAlone) {
    std::filesystem::create_directory(path());
    const auto written = in_tree(conf(1), 2);
    EXPECT_FALSE(written.replaced);
    EXPECT_EQ(written.problem, "cannot read " + path() + ": Is a directory");
    EXPECT_TRUE(std::filesystem::is_directory(path()));
}

TEST_F(HostConfigTest, WhoMadeTheChangeAsksForTheReload) {
    on_host(conf(1));
    in_tree(conf(2), 1);
    EXPECT_TRUE(wake().empty()) << "the others write theirs first";
    now += seconds(1);
    ASSERT_EQ(wake().size(), 1U);
    std::vector<client::Action> actions;
    EXPECT_EQ(host_->on_door(now, client::Connected{client::Door::kCfg}, actions), "");
    ASSERT_EQ(actions.size(), 1U);
    const auto& request = std::get<client::Request>(actions[0]);
    EXPECT_TRUE(std::ranges::equal(request.bytes, client::cfg_reload()));
    client::Bytes reply(24);
    client::set_field<std::uint32_t>(reply, 8, 24);
    client::set_field<std::uint32_t>(reply, 16, 1);
    actions.clear();
    EXPECT_NE(host_->on_door(now, client::Reply{client::Door::kCfg, reply}, actions), "");
    ASSERT_EQ(actions.size(), 1U);
    EXPECT_TRUE(std::holds_alternative<client::Disconnect>(actions[0]));
    EXPECT_EQ(host_->wake_at(), std::nullopt);
}

TEST_F(HostConfigTest, AnotherNodeAsksOnlyWhenItsDaemonWasMissed) {
    on_host(conf(1));
    in_tree(conf(2), 2);
    now += seconds(3);
    EXPECT_TRUE(wake().empty());
    host_->on_running(now, 1);
    now += seconds(3);
    EXPECT_EQ(wake().size(), 1U);

    std::vector<client::Action> actions;
    EXPECT_NE(host_->on_door(
                  now, client::ConnectFailed{client::Door::kCfg, client::Error::kLibrary}, actions),
              "");
    in_tree(conf(3), 2);
    host_->on_running(now, 3);
    now += seconds(60);
    EXPECT_TRUE(wake().empty());
}

TEST_F(HostConfigTest, AFileThatWasCopiedButNeverLoadedIsLoaded) {
    on_host(conf(2));
    host_->on_running(now, 1);
    EXPECT_FALSE(in_tree(conf(2), 1).replaced);
    now += seconds(6);
    EXPECT_EQ(wake().size(), 1U);
}

TEST_F(HostConfigTest, ADaemonWithoutRoomIsAskedAgain) {
    on_host(conf(1));
    in_tree(conf(2), 1);
    now += seconds(1);
    ASSERT_EQ(wake().size(), 1U);
    std::vector<client::Action> actions;
    EXPECT_EQ(host_->on_door(now, client::NotTaken{client::Door::kCfg}, actions), "");
    EXPECT_TRUE(wake().empty());
    now += milliseconds(100);
    EXPECT_EQ(wake().size(), 1U);
}

TEST_F(HostConfigTest, ADaemonThatDoesNotAnswerIsAskedUntilItRunsTheNewFile) {
    constexpr auto kCfg = client::Door::kCfg;
    on_host(conf(1));
    host_->on_running(now, 1);
    in_tree(conf(2), 1);
    now += seconds(1);
    std::vector<client::Action> actions;
    std::size_t lines = 0;
    const auto fails = [&](const client::Input& how) {
        ASSERT_EQ(wake().size(), 1U);
        lines += host_->on_door(now, how, actions).empty() ? 0U : 1U;
    };
    for (int i = 0; i < 3; ++i) {
        fails(client::ConnectFailed{kCfg, client::Error::kTryAgain});
        now += milliseconds(100);
        fails(client::ConnectFailed{kCfg, client::Error::kLibrary});
        now += seconds(6);
        fails(client::Disconnected{kCfg});
        now += seconds(6);
    }
    EXPECT_EQ(lines, 1U);
    ASSERT_EQ(wake().size(), 1U);
    host_->on_running(now, 2);  // another node has asked meanwhile
    EXPECT_EQ(host_->on_door(now, client::ConnectFailed{kCfg, client::Error::kTryAgain}, actions),
              "");
    EXPECT_EQ(host_->wake_at(), std::nullopt);
}

}  // namespace
