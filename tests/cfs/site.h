// Site: a cluster of replicas whose rings are always quorate, with the steps of an administrator.
#pragma once

#include <gtest/gtest.h>

#include "tests/cfs/cluster.h"

namespace cfs::testing {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using Ids = std::vector<std::uint32_t>;

// A running cluster with the file /shared.
class Site : public Cluster {
  public:
    explicit Site(const Ids& ids = {1, 2, 3}, bool device = false)
        : Cluster({.nodes = ids, .always_quorate = true, .overrides = true}) {
        options.voting.tie_break = device ? totem::kNoNode : options.voting.tie_break;
        set_voting(options.voting);
        for (const std::uint32_t id : ids) {
            start(id);
        }
        run(300ms);
        EXPECT_TRUE(writes(1, "shared"));
    }

    bool writes(std::uint32_t id, const std::string& name) {
        const auto ticket = make(id, name);
        run(300ms);
        return done(ticket);
    }
    void cut(const std::vector<Ids>& parts) {
        split(parts);
        run(1s);
    }
    void override_on(std::uint32_t id) {
        Voting lowered = options.voting;
        lowered.expected = 1;
        set_voting(id, lowered);
        run(2s);
    }
    void follow_quorum() {
        for (const std::uint32_t id : options.nodes) {
            node(id).follows_quorum = true;
        }
        set_voting(options.voting);
        run(2s);
    }
    void restart(std::uint32_t id, bool emptied = false) {
        kill(id);
        if (emptied) {
            node(id).disk = std::make_unique<MemoryDisk>();
        }
        start(id);
        run(1s);
    }
    void meet(const Ids& ids = {}) {
        ids.empty() ? heal() : split({ids});
        set_voting(options.voting);
        run(8s);
    }
    // More operations than the history remembers, and no write.
    void idle_for_long(std::uint32_t id) {
        for (std::size_t i = 0; i < kHistoryMin + kHistoryStep; ++i) {
            submit(id, Unlink{kRootInode, "missing"});
            run(i % 200 == 0 ? 20ms : 0ms);
        }
        run(300ms);
    }
    // Node 3 is cut off and overrides.
    void isolate_third() {
        cut({{1, 2}, {3}});
        override_on(3);
    }
    // Nodes 2 and 3 each write under an override, and node 1 does nothing.
    void make_conflict() {
        cut({{1}, {2}, {3}});
        for (const std::uint32_t id : {2U, 3U}) {
            override_on(id);
            EXPECT_TRUE(writes(id, "from" + std::to_string(id)));
        }
        meet();
    }
    // The paths in all of the node's saved changes.
    std::vector<std::string> saved_paths(std::uint32_t id) {
        std::vector<std::string> paths;
        const auto heads = node(id).store->asides();
        for (const AsideHead& head : *heads) {
            const auto aside = node(id).store->read_aside(head.id);
            for (const AsideEntry& each : aside->entries) {
                paths.push_back(each.path);
            }
        }
        return paths;
    }
    void touch(std::uint32_t id, const std::string& name) {
        const auto ticket = submit(id, SetTime{replica(id).snapshot().resolve(name)->inode, 7});
        run(300ms);
        EXPECT_TRUE(done(ticket));
    }
    std::size_t saved(std::uint32_t id) { return node(id).store->asides()->size(); }
    bool all_have(const std::string& name) {
        return all_writable() && broken.empty() &&
               std::ranges::all_of(options.nodes, [&](std::uint32_t id) { return has(id, name); });
    }
};

}  // namespace cfs::testing
