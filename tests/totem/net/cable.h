// Two hosts for tests of links: network namespaces of this process, joined by a virtual cable.
#pragma once

#include <cstdlib>
#include <fcntl.h>
#include <fstream>
#include <sched.h>
#include <string>
#include <unistd.h>

#include <gtest/gtest.h>

#include "totem/core/types.h"
#include "totem/net/file_descriptor.h"

namespace totem::net::test {

inline bool run(const std::string& command) {
    // These are the tests' own commands, on one thread.
    // NOLINTNEXTLINE(cert-env33-c,bugprone-command-processor,concurrency-mt-unsafe)
    return std::system((command + " 2>&1").c_str()) == 0;
}

// Two namespaces and the cable between them, made once.
class Cable {
  public:
    static Cable& instance() {
        static Cable cable;
        return cable;
    }
    [[nodiscard]] bool ready() const { return ready_; }
    // What is opened or asked from now on happens on this host. Sockets stay where they were
    // opened.
    void enter(NodeId host) const {
        ASSERT_EQ(setns((host == NodeId{1} ? one_ : two_).get(), CLONE_NEWNET), 0);
    }
    // Another cable, named "second" on both hosts, with the addresses `prefix`1 and `prefix`2.
    [[nodiscard]] bool add_second(const std::string& prefix) const {
        const bool v6 = prefix.contains(':');
        const auto set_up = [&](const char* n) {
            return run("ip addr add " + prefix + n + (v6 ? "/64 nodad" : "/24") +
                       " dev second && ip link set second up");
        };
        enter(NodeId{2});
        const bool made = run("ip link add second type veth peer name second netns /proc/" +
                              std::to_string(getpid()) + "/fd/" + std::to_string(one_.get())) &&
                          set_up("2");
        enter(NodeId{1});
        return made && set_up("1");
    }

  private:
    Cable() {
        if (unshare(CLONE_NEWNET) != 0 && !become_root_of_new_namespaces()) {
            return;
        }
        one_ = FileDescriptor(open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC));
        if (unshare(CLONE_NEWNET) != 0) {
            return;
        }
        two_ = FileDescriptor(open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC));
        const std::string other =
            "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(one_.get());
        ready_ = run("ip link set lo up") &&
                 run("ip link add cable2 type veth peer name cable1 netns " + other) &&
                 configure("2") && setns(one_.get(), CLONE_NEWNET) == 0 &&
                 run("ip link set lo up") && configure("1");
    }
    // `ip` keeps the capabilities of a user namespace only if it runs as that namespace's root.
    static bool become_root_of_new_namespaces() {
        const uid_t user = geteuid();
        return unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0 &&
               (std::ofstream("/proc/self/uid_map") << "0 " << user << " 1").flush().good();
    }
    static bool configure(const std::string& n) {
        return run("ip addr add 10.80.0." + n + "/24 dev cable" + n) &&
               run("ip -6 addr add fd80::" + n + "/64 dev cable" + n + " nodad") &&
               run("ip link set cable" + n + " up");
    }

    FileDescriptor one_;
    FileDescriptor two_;
    bool ready_ = false;
};

}  // namespace totem::net::test
