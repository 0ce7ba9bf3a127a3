// Options of the tools, and which tool is meant.
#include "totemctl/arguments.h"

#include <gtest/gtest.h>

#include "totemctl/tools.h"

namespace {

using testing::internal::CaptureStderr;
using testing::internal::CaptureStdout;
using testing::internal::GetCapturedStderr;
using testing::internal::GetCapturedStdout;
using totemctl::Arguments;

TEST(TotemctlArguments, OptionsAndOtherWordsInAnyOrder) {
    Arguments arguments({"tool", "one", "-ab", "two", "-v3", "-v", "4", "--", "-a"});
    EXPECT_EQ(arguments.next("abv:"), 'a');
    EXPECT_EQ(arguments.next("abv:"), 'b');
    EXPECT_EQ(arguments.next("abv:"), 'v');
    EXPECT_EQ(Arguments::value(), "3");
    EXPECT_EQ(arguments.next("abv:"), 'v');
    EXPECT_EQ(Arguments::value(), "4");
    EXPECT_EQ(arguments.next("abv:"), -1);
    EXPECT_EQ(arguments.rest(), (std::vector<std::string>{"one", "two", "-a"}));
    EXPECT_FALSE(arguments.json());
}

TEST(TotemctlArguments, JsonIsTheOnlyLongOptionOfToolsWithoutThem) {
    Arguments arguments({"tool", "-a", "--json", "-a"});
    EXPECT_EQ(arguments.next("a"), 'a');
    EXPECT_FALSE(arguments.json());
    EXPECT_EQ(arguments.next("a"), 'a');
    EXPECT_TRUE(arguments.json());
    EXPECT_EQ(arguments.next("a"), -1);

    Arguments wrong({"tool", "--help"});
    CaptureStderr();
    EXPECT_EQ(wrong.next("h"), '?');
    EXPECT_EQ(GetCapturedStderr(), "tool: invalid option -- '-'\n");
}

// Not of an option that takes it as its value.
TEST(TotemctlArguments, JsonAsAValue) {
    Arguments arguments({"tool", "-v", "--json"});
    EXPECT_EQ(arguments.next("v:"), 'v');
    EXPECT_EQ(Arguments::value(), "--json");
    EXPECT_EQ(arguments.next("v:"), -1);
    EXPECT_FALSE(arguments.json());
}

TEST(TotemctlArguments, Numbers) {
    EXPECT_EQ(totemctl::number("4294967295", 1, 4294967295), 4294967295U);
    EXPECT_EQ(totemctl::number(" +7", 0, 9), 7U);
    for (const std::string text : {"", "x", "3x", "-1", "0x1", "99999999999999999999"}) {
        EXPECT_FALSE(totemctl::number(text, 0, 4294967295)) << text;
    }
    EXPECT_FALSE(totemctl::number("0", 1, 9));
}

// What a link is called decides, else the first word.
TEST(TotemctlProgram, NamesOfTheTools) {
    for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
             {"/usr/sbin/corosync-quorumtool", "-V"}, {"totemctl", "quorum", "-V"}}) {
        CaptureStdout();
        EXPECT_EQ(totemctl::run_program(words), 0);
        EXPECT_EQ(GetCapturedStdout(), "corosync-quorumtool version: 3.1.7\n");
    }
}

TEST(TotemctlProgram, NoTool) {
    CaptureStderr();
    EXPECT_EQ(totemctl::run_program({"totemctl"}), 1);
    const std::string usage = GetCapturedStderr();
    EXPECT_TRUE(usage.starts_with("usage: totemctl TOOL [OPTIONS]\n"));
    CaptureStderr();
    EXPECT_EQ(totemctl::run_program({"totemctl", "qourum"}), 1);
    EXPECT_EQ(GetCapturedStderr(), "totemctl has no tool 'qourum'\n" + usage);
    CaptureStdout();
    EXPECT_EQ(totemctl::run_program({"totemctl", "--help"}), 0);
    EXPECT_NE(GetCapturedStdout().find("corosync-quorumtool"), std::string::npos);
}

TEST(TotemctlProgram, Version) {
    CaptureStdout();
    EXPECT_EQ(totemctl::run_program({"totemctl", "--version"}), 0);
    const std::string printed = GetCapturedStdout();
    EXPECT_EQ(printed.substr(0, printed.find_first_of("0123456789")), "Quorate totemctl ");
}

// A wish for a form that there is not must not pass for an answer.
TEST(TotemctlProgram, JsonOnlyOfWhatShows) {
    for (const std::vector<std::string>& words :
         std::vector<std::vector<std::string>>{{"totemctl", "quorum", "--json", "-e", "3"},
                                               {"totemctl", "cmap", "--json", "-d", "a.key"},
                                               {"totemctl", "cfg", "--json", "-R"}}) {
        CaptureStderr();
        EXPECT_EQ(totemctl::run_program(words), 1);
        EXPECT_TRUE(GetCapturedStderr().starts_with("--json is for ")) << words[1];
    }
}

}  // namespace
