// Probe, and the file with a daemon's last errors.
#include "totem/process/probe.h"

#include <unistd.h>

#include <gtest/gtest.h>

#include "totem/process/fatal_error.h"
#include "totem/process/read_file.h"

namespace totem::process::probe_test {
namespace {

using namespace std::chrono_literals;
using Words = std::vector<std::string>;

// NOLINTNEXTLINE(cppcoreguidelines-rvalue-reference-param-not-moved): it takes a temporary
std::string outcome_of(Probe&& probe, std::chrono::milliseconds timeout = 60s) {
    const auto outcome = probe.wait(timeout);
    return outcome ? std::to_string(outcome->status) + ' ' + outcome->output : "hung";
}

TEST(Probe, ReturnsStatusAndOutput) {
    EXPECT_EQ(outcome_of(Probe([] { return std::string(200'000, 'x'); })).size(), 200'002U);
    EXPECT_EQ(outcome_of(Probe(Words{"sh", "-c", "echo a; echo b >&2; exit 3"})), "3 a\nb\n");
    EXPECT_EQ(outcome_of(Probe(Words{"/nonexistent"})),
              "127 cannot run /nonexistent: No such file or directory");
}

TEST(Probe, GivesUpOnWhatHangs) {
    EXPECT_EQ(outcome_of(Probe(Words{"sleep", "600"}), 20ms), "hung");
}

TEST(FatalError, HasTheLastErrorsUntilTheNextStart) {
    const std::string base = testing::TempDir() + "fatal" + std::to_string(::getpid());
    keep_fatal_errors(base + ".pid");
    for (int i = 0; i < 8; ++i) {
        note_error(std::to_string(i));
    }
    leave_fatal_errors();
    const auto text = read_file(base + ".error");
    EXPECT_EQ(text ? *text : "", "2\n3\n4\n5\n6\n7\n");
    keep_fatal_errors(base + ".pid");
    EXPECT_FALSE(read_file(base + ".error"));
}

}  // namespace
}  // namespace totem::process::probe_test
