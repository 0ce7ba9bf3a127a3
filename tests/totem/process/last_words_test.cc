// What ends a daemon against its will stands in its log.
#include "totem/process/last_words.h"

#include <csignal>
#include <stdexcept>
#include <sys/mman.h>
#include <thread>

#include <gtest/gtest.h>

#include "totem/core/check.h"

namespace {

using totem::process::LastWords;
using totem::process::Log;

// A sanitizer reports the fault in its own way, and ends the process itself.
bool failed(int status) { return status != 0; }

TEST(LastWordsDeathTest, OfAFailedCheck) {
    EXPECT_EXIT(
        {
            Log log("last-words-test");
            const LastWords words(log);
            const int one = 1;
            TOTEM_CHECK(one == 2);
        },
        ::testing::KilledBySignal(SIGABRT), "emerg .*internal error: one == 2 is false at ");
}

// UBSan would end the process before a store through a null pointer.
TEST(LastWordsDeathTest, OfAFault) {
    EXPECT_EXIT(
        {
            Log log("last-words-test");
            const LastWords words(log);
            log.go_to_background();
            void* page = ::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
            *static_cast<volatile int*>(page) = 1;
        },
        failed, "emerg .*internal error: killed by signal 11 .Segmentation fault.");
}

TEST(LastWordsDeathTest, OfAnUncaughtException) {
    EXPECT_EXIT(
        {
            Log log("last-words-test");
            const LastWords words(log);
            log.go_to_background();
            std::thread([] { throw std::runtime_error("out of luck"); }).join();
        },
        ::testing::KilledBySignal(SIGABRT), "emerg .*error: uncaught exception: out of luck");
}

TEST(LastWordsDeathTest, WhatCameBeforeFollows) {
    EXPECT_EXIT(
        {
            Log log("last-words-test");
            const LastWords words(log);
            LastWords::set_evidence([] { return std::vector<std::string>{"first", "second"}; });
            TOTEM_CHECK(log.wants(totem::process::Severity::kTrace, "MAIN"));
        },
        ::testing::KilledBySignal(SIGABRT), "internal error: .*\n.* first\n.* second\n");
}

// Whoever sends it: the process must not go on.
TEST(LastWordsDeathTest, OfASignalThatWasSent) {
    EXPECT_EXIT(
        {
            Log log("last-words-test");
            const LastWords words(log);
            ::raise(SIGFPE);
        },
        failed, "killed by signal 8");
}

}  // namespace
