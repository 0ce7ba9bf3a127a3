// The command line of cfsd and the paths that follow from it.
#include "cfs/daemon/options.h"

#include <filesystem>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "cfs/daemon/exit_codes.h"

namespace {

using cfs::CommandLine;
using cfs::CommandLineExit;

std::variant<CommandLine, CommandLineExit> parse(std::vector<std::string> words) {
    std::string name = "cfsd";
    std::vector<char*> arguments{name.data()};
    for (std::string& word : words) {
        arguments.push_back(word.data());
    }
    return cfs::parse_command_line(static_cast<int>(arguments.size()), arguments.data());
}

TEST(CfsdOptions, DefaultsAreThoseOfTheHouse) {
    const auto line = std::get<CommandLine>(parse({}));
    EXPECT_EQ(line.mount_path(), "/etc/pve");
    EXPECT_EQ(line.database_path(), "/var/lib/pve-cluster/cfs.db");
    EXPECT_EQ(line.backup_directory(), "/var/lib/pve-cluster/backup");
    EXPECT_EQ(line.pid_path(), "/run/cfsd.pid");
    EXPECT_EQ(line.corosync_conf(), "/etc/corosync/corosync.conf");
    EXPECT_EQ(line.door_suffix(), "");
    EXPECT_FALSE(line.foreground || line.local || line.debug);
}

TEST(CfsdOptions, NumbersAreDecimal) {
    const auto line = std::get<CommandLine>(parse({"--history-days", "090", "--history-mib=010"}));
    EXPECT_EQ(line.history_days, 90U);
    EXPECT_EQ(line.history_mib, 10U);
    EXPECT_EQ(std::get<CommandLine>(parse({"--history-mib", "00"})).history_mib, 0U);
}

TEST(CfsdOptions, RootMovesEverything) {
    const auto line = std::get<CommandLine>(parse({"--root", "/r", "-f", "-l", "-d"}));
    EXPECT_EQ(line.mount_path(), "/r/etc/pve");
    EXPECT_EQ(line.database_path(), "/r/var/lib/pve-cluster/cfs.db");
    EXPECT_EQ(line.pid_path(), "/r/run/cfsd.pid");
    EXPECT_EQ(line.door_suffix(), "@:r");
    EXPECT_TRUE(line.foreground && line.local && line.debug);
}

TEST(CfsdOptions, OnlyANodeBelowARootTakesAName) {
    EXPECT_EQ(std::get<CommandLine>(parse({"--root", "/r", "--name", "n-2"})).node_name(), "n-2");
    EXPECT_EQ(std::get<CommandLineExit>(parse({"--name", "n2"})).status, cfs::kExitUsage);
    for (const std::string& name :
         {std::string(), {"a/b"}, {".."}, {"a b"}, std::string(64, 'n')}) {
        EXPECT_TRUE(
            std::holds_alternative<CommandLineExit>(parse({"--root", "/r", "--name", name})))
            << name;
    }
}

TEST(CfsdOptions, EveryMountHasALockOfItsOwn) {
    const auto a = std::get<CommandLine>(parse({"--mount", "/a/b"}));
    const auto b = std::get<CommandLine>(parse({"--mount", "/a/c", "--database", "/x/y.db"}));
    EXPECT_EQ(a.pid_path(), "/run/cfsd-a-b.pid");
    EXPECT_NE(a.pid_path(), b.pid_path());
    EXPECT_EQ(b.backup_directory(), "/x/backup");
}

TEST(CfsdOptions, MistakesAreUsage) {
    EXPECT_EQ(std::get<CommandLineExit>(parse({"--nonsense"})).status, cfs::kExitUsage);
    EXPECT_EQ(std::get<CommandLineExit>(parse({"--help"})).status, 0);
}

TEST(CfsdOptions, AnEmptyPathIsAMistakeNotTheDefault) {
    for (const char* option : {"--mount", "--database", "--root"}) {
        const auto parsed = parse({option, ""});
        ASSERT_TRUE(std::holds_alternative<CommandLineExit>(parsed)) << option;
        EXPECT_EQ(std::get<CommandLineExit>(parsed).status, cfs::kExitUsage);
    }
}

TEST(CfsdOptions, PathsMayBeRelative) {
    const std::string here = std::filesystem::current_path();
    const auto line = std::get<CommandLine>(parse({"--root", "r"}));
    EXPECT_EQ(line.mount_path(), here + "/r/etc/pve");
    EXPECT_EQ(line.database_path(), here + "/r/var/lib/pve-cluster/cfs.db");
    EXPECT_EQ(line.door_suffix(), "@r") << "as totemd --root r";
}

TEST(CfsdOptions, WhatWasPutAsideHasANumber) {
    EXPECT_EQ(std::get<CommandLine>(parse({"--drop", "2"})).drop_aside, 2U);
    EXPECT_EQ(std::get<CommandLine>(parse({"--restore", "3", "/d"})).restore_aside, 3U);
    for (const char* number : {"0", "-1", "x", "2x", ""}) {
        ::testing::internal::CaptureStderr();
        const auto parsed = parse({"--drop", number});
        const std::string said = ::testing::internal::GetCapturedStderr();
        EXPECT_TRUE(std::holds_alternative<CommandLineExit>(parsed)) << number;
        EXPECT_TRUE(said.starts_with("cfsd: --drop wants a number that --asides shows\n")) << said;
    }
}

}  // namespace
