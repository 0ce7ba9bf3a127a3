// The parts of the first replica of three, which a test leads through an epoch with one operation.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "cfs/core/replica/step_invariants.h"
#include "tests/invariants/table.h"

namespace cfs::replication::parts_test {

constexpr NodeId kSelf{1};
constexpr NodeId kSecond{2};
constexpr NodeId kThird{3};

// Of epoch 2 and its operation.
// NOLINTNEXTLINE(cppcoreguidelines-use-enum-class): tests compare and count them
enum Stage { kIdle, kProposed, kOpen, kReceived, kOrdered, kApplied, kStored, kDurable };

struct Parts {
    // Epoch 1 has left one file, and all members have sent their Hello.
    Parts() {
        pass({});
        const View view{.ring = {}, .members = {{kSelf, 1}, {kSecond, 1}, {kThird, 1}}, .self = {}};
        group.set_voting({.voting = voting, .follows_quorum = true});
        group.enter(view, false);
        group.on(QuorumIs{true});
        exchange.formats().enter(view);
        storage.state().apply(1, {{kSelf, {}, 1}, 0, Create{kRootInode, "first", true}});
        static_cast<void>(storage.state().take_batch());
        storage.promised_ = storage.stored_.epoch = storage.stored_index_ = 1;
        storage.record_.origin = EpochName{7};
        add_write(storage.record_.lineage, {1, 1});
        publisher.mark();
        exchange.formats_.own_ = Format::k12;
        for (const NodeId node : group.nodes()) {
            exchange.on(node, exchange.own_hello());
            exchange.formats_.members_[node].announced = Format::k12;
        }
        expect_sound();
    }

    static void add_write(Lineage& lineage, Position position) {
        lineage.add({EpochName{7}, kFirstSuccession}, position, true);
    }
    void pass(totem::Duration time) { context.begin_step(context.now() + time, out); }
    Turns& turns() { return epoch->turns(); }
    Hello& hello(NodeId node) { return exchange.round_.facts.heard.at(node); }
    void others_report(std::uint64_t stored) {
        for (const NodeId node : {kSecond, kThird}) {
            turns().on_progress(node, {epoch->name(), 1, turns().chain(), stored, stored});
        }
    }

    // Goes on to the stage, which is sound like each one before it.
    Parts& at(Stage wanted) {
        while (stage < wanted) {
            advance();
            expect_sound();
        }
        return *this;
    }
    // Reaches the stage, and then has the epoch of the one before it again.
    void fall_back_from(Stage wanted) {
        const CurrentEpoch before = at(static_cast<Stage>(wanted - 1)).epoch;
        at(wanted).epoch = before;
    }
    void advance() {
        stage = static_cast<Stage>(stage + 1);
        if (stage == kProposed) {
            const Propose proposal{.epoch = 2,
                                   .parent = storage.here(),
                                   .voting = voting,
                                   .earlier = {},
                                   .origin = EpochName{7},
                                   .succession = kFirstSuccession};
            epoch.emplace(proposal, kSelf, group.nodes(), storage.here(), context.now());
        } else if (stage == kOpen) {
            epoch->want_promise();
            storage.commit();
            storage.stored({}, true);
            for (const NodeId node : group.nodes()) {
                epoch->count_promise(node, false, context.now());
            }
            status.obstacle = Obstacle::kNone;
        } else if (stage == kReceived) {
            turns().receive({kSelf, {}, 2}, {});
        } else if (stage == kOrdered) {
            others_report(0);
        } else if (stage == kApplied) {
            storage.apply({{kSelf, {}, 2}, 0, Create{kRootInode, "second", true}});
            epoch->operation_applied(true);
            storage.commit();
        } else if (stage == kStored) {
            storage.stored({}, true);
        } else {
            others_report(1);
            durable.follow(*epoch, storage.state().tree().version());
        }
    }

    // Ends a step.
    std::optional<std::string_view> broken() {
        automatic.check(epoch);
        publisher.publish(storage.state(), true);
        invariants.after_step(status, storing);
        return invariants.broken().text();
    }
    void expect_sound() { EXPECT_EQ(invariants_test::text_of(broken()), ""); }

    Stage stage = kIdle;
    Voting voting{{{kSelf}, {kSecond}, {kThird}}, kSelf, 3};
    Status status;
    bool storing = true;
    ReplicaEffects out;
    Context context{ReplicaOptions{.node = kSelf}};
    CurrentEpoch epoch;
    Group group{context};
    Publisher publisher{context};
    DurableVersion durable;
    Storage storage{context, publisher, epoch};
    WriteHold hold{context, group, epoch};
    DiskWatch disks{context};
    DiskWaits waits{context, disks};
    Callers callers{context, storage, publisher, epoch, hold, waits};
    CatchUp catch_up{context, storage, callers};
    Service service{context};
    Exchange exchange{context, group, storage, service, epoch};
    AutomaticOverride automatic{context, group, storage, exchange};
    Proposer proposer{context, group, storage, exchange, automatic};
    Acceptor acceptor{context, group, storage, exchange, catch_up};
    Ordering ordering{context, storage, publisher, callers, catch_up};
    StepInvariants invariants{{&epoch, &group, &exchange, &proposer, &storage, &publisher, &durable,
                               &callers, &acceptor, &ordering, &automatic}};
};

}  // namespace cfs::replication::parts_test
