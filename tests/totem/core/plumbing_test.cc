// The functions with which all rooms fail, build texts and read numbers.
#include <csignal>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "totem/core/parse_number.h"
#include "totem/core/result.h"
#include "totem/core/text.h"

namespace totem {
namespace {

TEST(ResultDeathTest, AWrongAccessIsAFailedCheck) {
    const Result<int> failed = std::unexpected{"no"};
    const Result<void> done;
    EXPECT_EXIT(static_cast<void>(*failed), ::testing::KilledBySignal(SIGABRT), "");
    EXPECT_EXIT(static_cast<void>(done.error()), ::testing::KilledBySignal(SIGABRT), "");
}

TEST(Text, ArgumentsStayTextAndBytesAreNumbers) {
    EXPECT_EQ(totem::text("{} on {}", std::string("{}"), std::uint8_t{65}), "{} on 65");
}

TEST(Text, AnEmptyItemKeepsItsSeparator) {
    EXPECT_EQ(totem::joined(std::vector<std::string>{"", "a", ""}, "/"), "/a/");
    EXPECT_EQ(totem::joined(std::vector<int>{}), "");
    EXPECT_EQ(totem::joined(std::vector{1, 2}, ", ", [](int each) { return -each; }), "-1, -2");
}

TEST(ParseNumber, OnlyAWholeNumberThatFitsIsRead) {
    EXPECT_EQ(totem::parse_number<std::uint8_t>("0255"), 255);
    EXPECT_EQ(totem::parse_number<int>("ff", 16), 255);
    for (const char* wrong : {"", "256", "-1", "+1", " 1", "1 ", "0x1"}) {
        EXPECT_EQ(totem::parse_number<std::uint8_t>(wrong), std::nullopt) << wrong;
    }
}

TEST(ParseNumber, TheRestChangesOnlyIfANumberIsTaken) {
    std::string_view rest = "12 kB";
    EXPECT_EQ(totem::take_number<int>(rest), 12);
    EXPECT_EQ(totem::take_number<int>(rest), std::nullopt);
    EXPECT_EQ(rest, " kB");
}

}  // namespace
}  // namespace totem
