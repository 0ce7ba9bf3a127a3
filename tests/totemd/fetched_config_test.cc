// Which files of other members totemd installs, and what becomes of the host's file.
#include "totemd/fetched_config.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "totem/process/read_file.h"
#include "totemd/preflight.h"

namespace totem::daemon {
namespace {

std::string conf_text(int version, const std::string& totem = "cluster_name: lab", int id = 1) {
    return "totem {\nversion: 2\ntransport: udpu\nsecauth: off\nconfig_version: " +
           std::to_string(version) + '\n' + totem +
           "\n}\nnodelist {\nnode {\nring0_addr: 127.0.0.1\nnodeid: " + std::to_string(id) +
           "\n}\n}\n";
}

reconfig::rejoin::Fetched fetched(const std::string& text) {
    return {.from = {}, .version = 2, .text = text, .may_restart = true};
}

class FetchedConfig : public ::testing::Test {
  public:
    void SetUp() override {
        std::string name = ::testing::TempDir() + "fetched-XXXXXX";
        line.root = ::mkdtemp(name.data());
        std::filesystem::create_directories(line.root + "/etc/corosync");
        std::filesystem::create_directories(line.state_directory());
        std::ofstream(line.config_path()) << conf_text(1);
        running = load_configuration(source_of(line)).value();
    }
    void TearDown() override { std::filesystem::remove_all(line.root); }

    [[nodiscard]] std::string file(const std::string& suffix = {}) const {
        return process::read_file(line.config_path() + suffix).value();
    }
    [[nodiscard]] std::string refusal(const std::string& text) const {
        const auto outcome = install_fetched(line, running, fetched(text));
        EXPECT_EQ(file(), conf_text(1));
        return outcome ? "installed" : outcome.error();
    }

    CommandLine line;
    Configuration running;
};

TEST_F(FetchedConfig, IsInstalledWithABackup) {
    const auto outcome = install_fetched(line, running, fetched(conf_text(2)));
    ASSERT_TRUE(outcome) << outcome.error();
    EXPECT_FALSE(outcome->needs_restart);
    EXPECT_EQ(file(), conf_text(2));
    EXPECT_EQ(file(".totemd-old"), conf_text(1));
}

TEST_F(FetchedConfig, NeedsARestartForWhatAReloadIgnores) {
    const auto text = conf_text(2, "cluster_name: lab\nnetmtu: 1400");
    EXPECT_TRUE(install_fetched(line, running, fetched(text))->needs_restart);
    EXPECT_FALSE(install_fetched(line, running, {{}, 2, text})->needs_restart) << "a member";
}

TEST_F(FetchedConfig, IsRefusedUnlessThisNodeCanStartWithIt) {
    EXPECT_EQ(refusal(conf_text(2, "cluster_name: other")), "it is of cluster 'other'");
    EXPECT_EQ(refusal(conf_text(1)), "its config_version is only 1");
    EXPECT_EQ(refusal(conf_text(2, "cluster_name: lab", 7)), "it makes this host node 7");
    EXPECT_NE(refusal(conf_text(2, "cluster_name: lab\ntoken: soon")).find("token"),
              std::string::npos);
    EXPECT_NE(refusal(conf_text(2) + "system {\nstate_dir: /none\n}\n").find("state directory"),
              std::string::npos);
}

TEST_F(FetchedConfig, SavesTheRivalThatTheNodeRuns) {
    std::ofstream(line.config_path()) << conf_text(5);
    running = load_configuration(source_of(line)).value();
    const auto outcome = install_fetched(line, running, fetched(conf_text(2)));
    ASSERT_TRUE(outcome) << outcome.error();
    EXPECT_EQ(outcome->backup, line.config_path() + ".rival-5");
    EXPECT_EQ(file(), conf_text(2));
    EXPECT_EQ(file(".rival-5"), conf_text(5));
}

TEST_F(FetchedConfig, RunsFromMemoryUntilTheFileOnDiskChanges) {
    std::filesystem::create_directory(line.config_path() + ".totemd-new");
    const auto outcome = install_fetched(line, running, fetched(conf_text(2)));
    ASSERT_TRUE(outcome) << outcome.error();
    EXPECT_EQ(file(), conf_text(1));
    ConfigurationSource source = source_of(line);
    source.unstored = outcome->unstored;
    running = load_configuration(source).value();
    EXPECT_EQ(running.text, conf_text(2));
    EXPECT_EQ(running.unstored.value_or(UnstoredFile{}).version_on_disk, 1U);

    std::filesystem::remove(line.config_path() + ".totemd-new");
    EXPECT_FALSE(install_fetched(line, running, fetched(conf_text(2)))->unstored);
    EXPECT_EQ(file(), conf_text(2));
    EXPECT_FALSE(load_configuration(source)->unstored);
}

TEST_F(FetchedConfig, KeepsAFileAsNewThatWasPutThereMeanwhile) {
    std::ofstream(line.config_path()) << conf_text(5);
    const auto outcome = install_fetched(line, running, fetched(conf_text(2)));
    ASSERT_TRUE(outcome) << outcome.error();
    EXPECT_EQ(outcome->backup, "");
    EXPECT_EQ(file(), conf_text(5));
}

TEST_F(FetchedConfig, CfsdIsNotInUseAfterTheMoveBackToPmxcfs) {
    EXPECT_FALSE(uses_cfsd(line));
    std::filesystem::create_directories(line.root + "/var/lib/pve-cluster");
    std::filesystem::create_directories(line.root + "/etc/systemd/system");
    std::ofstream(line.cfsd_database()) << "database";
    EXPECT_TRUE(uses_cfsd(line));
    const std::string functions = process::read_file("packaging/debian/functions").value();
    const std::string mark = functions.substr(functions.find("pmxcfs_mark="));
    std::ofstream(line.root + "/etc/systemd/system/pve-cluster.service")
        << mark.substr(0, mark.find('\n'));
    EXPECT_FALSE(uses_cfsd(line));
}

}  // namespace
}  // namespace totem::daemon
