// Reconcilers of several nodes on a clock of the test. The test says which rings there are.
#pragma once

#include <deque>
#include <functional>
#include <iterator>
#include <memory>

#include <gtest/gtest.h>

#include "reconfig/rejoin/reconciler.h"

namespace reconfig::rejoin::testing {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;
using Kind = Notice::Kind;
using Action = Remedy::Action;
using Ids = std::vector<std::uint32_t>;

inline Endpoint at(std::uint32_t host, std::uint8_t link = 0) {
    return {totem::LinkId{link}, totem::config::IpAddress::v4(0x0A000000U + link * 256U + host)};
}

inline Setup file(std::uint64_t version, const Ids& ids = {1, 2, 3}, const std::string& edit = "") {
    Setup setup{kNoNode, "lab", version, true, std::string(1000, 'x') + edit, {}, 0, true};
    setup.text += std::to_string(version);
    for (const std::uint32_t id : ids) {
        setup.nodes.push_back({NodeId{id}, "node" + std::to_string(id), {at(id)}});
        setup.text += std::to_string(id);
    }
    return setup;
}

inline void tell_as_exempt(Message& message) {
    if (auto* query = std::get_if<Query>(&message.body)) {
        query->standing.contest = Contest::kExempt;
    } else if (auto* status = std::get_if<Status>(&message.body)) {
        status->standing.contest = Contest::kExempt;
    }
}

struct Host {
    std::unique_ptr<Reconciler> core;  // null: off
    std::optional<Confirmed> record;
    std::string origin;
    std::optional<ReplacedEdit> replaced;
    Ids ring;
    Quorum quorum = Quorum::kNone;
    bool device_votes = false;
    bool installs = true;
    bool expects_more = false;
    bool resets_expected = false;  // in the last step
    unsigned resets = 0;
    std::vector<Kind> notices;
    std::vector<Fetched> fetched;
};

class Rejoin : public ::testing::Test {
  public:
    // Nodes 1 to 3 have confirmed version 1.
    Rejoin() {
        for (const std::uint32_t id : {1U, 2U, 3U}) {
            start(id, file(1));
        }
        ring({1, 2, 3}, Quorum::kMajority);
        run(1s);
    }

    void start(std::uint32_t id, rejoin::Setup setup) {
        Host& host = hosts[id];
        setup.self = NodeId{id};
        setup.replaced = host.replaced;
        files[setup.text] = setup;
        host.core = std::make_unique<Reconciler>(
            setup, decode_origin(host.origin, host.record).value_or(Origin{host.record}),
            ++seeds << 40U);
        host.ring = {id};
        host.quorum = Quorum::kNone;
    }
    void load(const Ids& ids, rejoin::Setup setup) {
        files[setup.text] = setup;
        for (const std::uint32_t id : ids) {
            setup.self = NodeId{id};
            setup.replaced = hosts[id].replaced;
            core(id).reconfigure(setup);
        }
    }
    void ring(const Ids& ids, Quorum quorum) {
        for (const std::uint32_t id : ids) {
            hosts[id].ring = ids;
            hosts[id].quorum = quorum;
        }
    }
    // Nodes 1 and 2 go on, and nothing reaches node 3.
    void cut_3(Quorum quorum = Quorum::kNone) {
        cut = 3;
        ring({1, 2}, Quorum::kMajority);
        ring({3}, quorum);
        run(5s);
    }
    void change_without_3(const rejoin::Setup& setup) {
        cut_3();
        load({1, 2}, setup);
        run(1s);
        cut = 0;
    }

    void run(Duration time) {
        for (const Instant end = now + time; now < end; now += 10ms) {
            for (auto& [id, host] : hosts) {
                step(id, {});
            }
            for (; !wire.empty(); wire.pop_front()) {
                deliver(wire.front().first, wire.front().second);
            }
        }
    }
    void deliver(std::uint32_t from, const Outgoing& outgoing) {
        const std::uint32_t to = outgoing.to.address.bytes[3];
        auto message = decode(encode(outgoing.message)).value();
        if (hosts.contains(to) && hosts[to].core && from != cut && to != cut &&
            !lose(from, message)) {
            if (from == exempt || to == exempt) {
                tell_as_exempt(message);
            }
            Effects out;
            const auto link = static_cast<std::uint8_t>(outgoing.to.link);
            core(to).on_message(now, at(from, link), message, out);
            step(to, out);
        }
    }
    void step(std::uint32_t id, Effects out) {
        Host& host = hosts[id];
        if (!host.core) {
            return;
        }
        RingState state{host.quorum, host.device_votes, {}, host.expects_more};
        for (const std::uint32_t member : host.ring) {
            state.members.push_back({NodeId{member}, version(member)});
        }
        EXPECT_GT(host.core->step(now, state, out), now);
        host.resets_expected = out.resets_expected;
        host.resets += out.resets_expected ? 1U : 0U;
        sent += out.send.size();
        for (const Outgoing& outgoing : out.send) {
            wire.emplace_back(id, outgoing);
        }
        std::ranges::transform(out.notices, std::back_inserter(host.notices), &Notice::kind);
        const Origin& origin = host.core->origin();
        host.record = origin.confirmed && origin.forks.empty() ? origin.confirmed : host.record;
        host.origin = encode(origin);
        if (out.fetched) {
            host.fetched.push_back(*out.fetched);
            if (const Standing& own = host.core->standing(); origin.replaced == own.file.version) {
                host.replaced = {own.file, own.votes_digest};
            }
            host.installs ? load({id}, files.at(out.fetched->text)) : host.core->on_refused();
        }
    }

    Reconciler& core(std::uint32_t id) { return *hosts.at(id).core; }
    std::uint64_t version(std::uint32_t id) { return core(id).setup().version; }
    bool admits(std::uint32_t id, std::uint32_t other) {
        return core(id).on_frame(now, NodeId{other}).passes && !core(id).withholds(NodeId{other});
    }
    // Both nodes must agree.
    bool merge(std::uint32_t one, std::uint32_t other) {
        EXPECT_EQ(admits(one, other), admits(other, one));
        return admits(one, other);
    }
    Notice problem(std::uint32_t id) { return core(id).problem().value_or(Notice{}); }

    Instant now{1h};
    std::map<std::uint32_t, Host> hosts;
    std::map<std::string, rejoin::Setup> files;
    std::deque<std::pair<std::uint32_t, Outgoing>> wire;
    std::function<bool(std::uint32_t, Message&)> lose = [](auto, auto&) { return false; };
    std::uint32_t cut = 0;
    // This node and the others see each other's rings as exempt, as with a corosync among them.
    std::uint32_t exempt = 0;
    std::uint64_t seeds = 0;
    std::size_t sent = 0;
};

}  // namespace reconfig::rejoin::testing
