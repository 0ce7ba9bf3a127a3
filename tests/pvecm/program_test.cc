// pvecm as a whole: which command is meant, who may run it, help, what it ends with.
#include <gtest/gtest.h>

#include "pvecm/usage.h"
#include "tests/pvecm/fakes.h"

namespace {

using pvecm_test::Program;

std::vector<std::string> split_at(char separator, const std::string& text) {
    std::istringstream stream(text);
    std::vector<std::string> parts;
    for (std::string part; std::getline(stream, part, separator);) {
        parts.push_back(part);
    }
    return parts;
}

TEST(PvecmProgram, UsageListsEveryCommandThatIsNotHidden) {
    const std::string usage = pvecm::usage_of_all();
    EXPECT_TRUE(usage.starts_with("USAGE: pvecm <COMMAND> [ARGS] [OPTIONS]\n\nSee what is"));
    for (const pvecm::Command& command : pvecm::commands()) {
        const bool listed =
            usage.find("\n  " + std::string(command.name) + "  ") != std::string::npos;
        EXPECT_NE(listed, command.hidden) << command.name;
    }
    Program program;
    EXPECT_EQ(program.run({"help", "-verbose"}), 0);
    for (const std::string& line : split_at('\n', program.out)) {
        EXPECT_LT(line.size(), 80U) << line;
    }
}

TEST(PvecmProgram, EachCommandHasHelpWithAValidExample) {
    Program program;
    program.host.root = false;
    for (const pvecm::Command& command : pvecm::commands()) {
        const std::string name(command.name);
        for (const char* option : {" -h", " --help", " x --help"}) {
            ASSERT_EQ(program.run(split_at(' ', name + option)), 0) << name << option;
            EXPECT_TRUE(program.out.starts_with("USAGE: pvecm " + name)) << program.out;
        }
        if (!command.hidden) {
            const std::string example = split_at('\n', program.out).back();
            const std::string start = "  pvecm " + name + ' ';
            ASSERT_TRUE((example + ' ').starts_with(start)) << example;
            EXPECT_TRUE(
                read_words(command.parameters, split_at(' ', (example + ' ').substr(start.size()))))
                << example;
        }
    }
    for (const char* line :
         {"mtunnel -run-command -- df -h", "restore file -to -h", "qdevice s host",
          "qdevice r -yes", "qdevice re -yes", "qdevice rep"}) {
        EXPECT_EQ(program.run(split_at(' ', line)), 255);
        EXPECT_EQ(program.err, "please run as root\n") << line;
    }
    EXPECT_EQ(program.run({"link", "--help"}), 0);
    EXPECT_NE(program.out.find("\n  link status  "), std::string::npos);
    EXPECT_EQ(program.run({"--version"}), 0);
    EXPECT_TRUE(program.out.starts_with("Quorate pvecm "));
}

TEST(PvecmProgram, AMistakeGetsAFewLinesWithTheNearestCommands) {
    const std::map<std::string, std::string> meant{
        {"stauts", "status"},     {"link", "link status"},   {"links", "link status"},
        {"link ad0", "link add"}, {"apply", "config apply"}, {"undo", "revert"},
        {"join", "add"},          {"mail", "notify on"}};
    Program program;
    for (const auto& [typed, command] : meant) {
        EXPECT_EQ(program.run(split_at(' ', typed)), 255);
        EXPECT_NE(program.err.find("\n  " + command + "  "), std::string::npos) << program.err;
        EXPECT_LE(split_at('\n', program.err).size(), 8U) << program.err;
    }
}

TEST(PvecmProgram, AbbreviationsOfTheFirstReleaseKeepWorking) {
    const std::map<std::string, std::vector<std::string>> options{
        {"create",
         {"bindnet0", "bindnet1", "link0", "link1", "n", "ring0", "ring1", "rr", "t", "v"}},
        {"expected", {"y"}},
        {"help", {"v"}},
        {"keygen", {}},
        {"nodes", {}},
        {"status", {}}};
    Program program;
    for (const auto& [name, abbreviations] : options) {
        for (std::size_t size = 1; size <= name.size(); ++size) {
            EXPECT_EQ(program.run({"help", name.substr(0, size)}), 0) << program.err;
            EXPECT_TRUE(program.out.starts_with("USAGE: pvecm " + name)) << program.out;
        }
        for (const std::string& option : abbreviations) {
            program.run({name, "-" + option + "="});
            EXPECT_EQ(program.err.find("unable to parse option"), std::string::npos) << program.err;
        }
    }
}

TEST(PvecmProgram, RepeatedArgumentsAreEachChecked) {
    const pvecm::Parameters parameters{.arguments = {{"peer", pvecm::Format::kAddress, ""}},
                                       .last_repeats = true};
    using Words = std::vector<std::string>;
    EXPECT_EQ(read_words(parameters, Words{"a", "10.0.0.2"})->rest(), (Words{"a", "10.0.0.2"}));
    EXPECT_EQ(read_words(parameters, Words{}).error().text, "400 not enough arguments\n");
    for (const Words& words : {Words{"a", "b;c"}, Words{"b;c", "a"}}) {
        EXPECT_EQ(read_words(parameters, words).error().text,
                  "400 Parameter verification failed.\n"
                  "peer: invalid format - value does not look like a valid address\n");
    }
}

TEST(PvecmProgram, NoOrWrongCommand) {
    Program program;
    EXPECT_EQ(program.run({}), 255);
    EXPECT_EQ(program.err, std::string{"ERROR: no command specified\n"} + pvecm::usage_of_all());
    EXPECT_EQ(program.run({"foo"}), 255);
    EXPECT_EQ(program.err,
              "ERROR: unknown command 'pvecm foo'\n'pvecm help' lists all commands.\n");
    EXPECT_EQ(program.run({""}), 255);
    EXPECT_EQ(program.out, "");
}

TEST(PvecmProgram, CommandsMayBeCutShort) {
    Program program;
    program.configured();
    EXPECT_EQ(program.run({"no"}), 0);
    const std::string nodes = program.out;
    EXPECT_EQ(program.run({"nodes"}), 0);
    EXPECT_EQ(program.out, nodes);
    EXPECT_NE(nodes, "");
}

TEST(PvecmProgram, OnlyRootButForHelp) {
    Program program;
    program.host.root = false;
    for (const std::string command : {"create", "expected", "keygen", "nodes", "status"}) {
        EXPECT_EQ(program.run({command}), 255);
        EXPECT_EQ(program.err, "please run as root\n");
    }
    EXPECT_EQ(program.run({"help"}), 0);
}

TEST(PvecmProgram, Help) {
    Program program;
    for (const std::string word : {"help", "-h", "--help"}) {
        EXPECT_EQ(program.run({word}), 0);
        EXPECT_EQ(program.out, pvecm::usage_of_all());
    }
    EXPECT_EQ(program.run({"help", "cr", "keygen"}), 0);
    EXPECT_TRUE(program.out.starts_with("USAGE: pvecm create <clustername> [OPTIONS]\n"));
    EXPECT_NE(program.out.find("\nUSAGE: pvecm keygen <filename>\n"), std::string::npos);
    EXPECT_EQ(program.run({"help", "expected", "--verbose"}), 0);
    EXPECT_EQ(program.out,
              "USAGE: pvecm expected <expected> [OPTIONS]\n"
              "\n"
              "  Set the expected votes of the cluster, for example to regain quorum.\n"
              "\n"
              "  <expected> <integer> (1 - N)\n"
              "      Expected number of votes.\n"
              "\n"
              "  -yes <boolean>\n"
              "      Do not ask for confirmation when nodes are missing.\n"
              "\n"
              "Example:\n"
              "  pvecm expected 1\n");
    EXPECT_EQ(program.run({"help", "foo"}), 255);
}

TEST(PvecmProgram, WrongParametersAreFollowedByTheUsage) {
    Program program;
    EXPECT_EQ(program.run({"create", "a_b"}), 255);
    EXPECT_EQ(program.err,
              "400 Parameter verification failed.\n"
              "clustername: invalid format - value does not look like a valid node name\n"
              "\n"
              "pvecm create <clustername> [OPTIONS]\n"
              "\n");
    EXPECT_TRUE(program.directory.files().empty());
}

}  // namespace
