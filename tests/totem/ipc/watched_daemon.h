// A daemon whose clients' thread is watched: how often it goes to sleep.
#pragma once

#include <atomic>
#include <fstream>
#include <string>
#include <sys/types.h>
#include <unistd.h>
#include <utility>

#include <gtest/gtest.h>

#include "tests/totem/ipc/toy_daemon.h"

namespace toy {

class WatchedDaemon : public ::testing::Test {
  protected:
    explicit WatchedDaemon(ipc::ServiceTable services = {cpg_service(), cmap_service()})
        : suffix_("-watched" + std::to_string(::getpid())), daemon_(options(std::move(services))) {}
    void SetUp() override {
        ASSERT_TRUE(daemon_.start()) << daemon_.problem;
        daemon_.server().set_ready(true);
    }
    [[nodiscard]] std::string cpg() const { return "cpg" + suffix_; }
    [[nodiscard]] std::string cmap() const { return "cmap" + suffix_; }
    [[nodiscard]] bool asleep() const { return status("State").starts_with('S'); }
    // How often it has gone to sleep.
    [[nodiscard]] std::string sleeps() const { return status("voluntary_ctxt_switches"); }
    // From files and descriptors, not from sockets.
    [[nodiscard]] std::size_t bytes_read() const { return std::stoul(status("rchar", "io")); }

    std::string suffix_;
    std::atomic<pid_t> thread_{0};
    Daemon daemon_;

  private:
    // A line of what the kernel tells of the thread.
    [[nodiscard]] std::string status(const std::string& what, const char* file = "status") const {
        std::ifstream status("/proc/self/task/" + std::to_string(thread_) + '/' + file);
        for (std::string line; std::getline(status, line);) {
            if (line.starts_with(what + ':')) {
                return line.substr(what.size() + 2);
            }
        }
        return {};
    }
    ipc::ServerOptions options(ipc::ServiceTable services) {
        ipc::ServerOptions options;
        options.services = std::move(services);
        options.name_suffix = suffix_;
        options.on_thread_start = [this] { thread_ = ::gettid(); };
        return options;
    }
};

}  // namespace toy
