// The checker of what files owe their callers in time: silent while all is well, and it catches
// each bug planted into that.
#include "tests/sim/file_history.h"

namespace sim {
namespace {

Where later(std::uint32_t node, std::chrono::seconds after) {
    Where where = FileTale::at(node);
    where.at += after;
    return where;
}

// What a healthy replica says long after a heal; `spoil` plants the bug.
std::string verdict(const std::function<void(FilesDue&, cfs::Status&)>& spoil) {
    FileTale h;
    h.form_files();
    cfs::Status status;
    status.obstacle = cfs::Obstacle::kNone;
    status.epoch = 1;
    status.synced = {id_of(0), id_of(1), id_of(2)};
    FilesDue due{.where = FileTale::at(0),
                 .members = 0b111,
                 .enough = true,
                 .status = &status,
                 .probed = true};
    spoil(due, status);
    h.publish(due);
    return h.property();
}

TEST(FileLiveness, AfterAHealFilesAreWritableOrSomebodyIsNamed) {
    EXPECT_EQ(verdict([](FilesDue&, cfs::Status&) {}), "");
    EXPECT_EQ(verdict([](FilesDue& due, cfs::Status&) { due.status = nullptr; }), "L9");
    EXPECT_EQ(verdict([](FilesDue& due, cfs::Status&) { due.probed = false; }), "L9");
    EXPECT_EQ(verdict([](FilesDue&, cfs::Status& status) { status.synced.pop_back(); }), "L9");
    const auto read_only = [](FilesDue&, cfs::Status& status) {
        status.obstacle = cfs::Obstacle::kInsufficient;
    };
    EXPECT_EQ(verdict(read_only), "L8");
    const auto waits = [&](FilesDue& due, cfs::Status& status) {
        read_only(due, status);
        status.waiting_for = {id_of(2)};
    };
    EXPECT_EQ(verdict(waits), "L9");
    const auto minority = [&](FilesDue& due, cfs::Status& status) {
        read_only(due, status);
        due.enough = false;
    };
    EXPECT_EQ(verdict(minority), "");
}

// The first epoch of a cluster needs every node once.
TEST(FileLiveness, AClusterIsFoundedByAllOrNotAtAll) {
    const auto founding = [](FilesDue&, cfs::Status& status) {
        status.obstacle = cfs::Obstacle::kFounding;
    };
    EXPECT_EQ(verdict(founding), "L8");
    const auto one_away = [&](FilesDue& due, cfs::Status& status) {
        founding(due, status);
        due.members = 0b011;
    };
    EXPECT_EQ(verdict(one_away), "");
}

// Node 1 gets three votes of five, and is alone later.
TEST(FileLiveness, NewVotesAloneSufficeOnceAnEpochHasOpenedByThem) {
    const auto alone = [](bool opened, cfs::Obstacle obstacle) {
        FileTale h;
        h.form_files();
        ClusterConfig config{.version = 2, .listed = 0b111, .votes = {}};
        config.votes.give(0, 3);
        cfs::Status status;
        for (std::uint32_t node = 0; node < 3; ++node) {
            h.publish(FileVotes{FileTale::at(node), 5, 5, false, &config});
        }
        h.open(2);
        if (opened) {
            status.obstacle = cfs::Obstacle::kNone;
            status.epoch = 2;
            status.members = status.synced = {id_of(0), id_of(1), id_of(2)};
            h.publish(FileStatus{FileTale::at(0), &status});
            h.store(0);
            h.store(0);
        }
        status.obstacle = obstacle;
        status.waiting_for = {id_of(1)};
        h.publish(FilesDue{
            .where = FileTale::at(0), .members = 0b001, .enough = true, .status = &status});
        return h.property();
    };
    EXPECT_EQ(alone(false, cfs::Obstacle::kEarlierVotes), "");
    EXPECT_EQ(alone(false, cfs::Obstacle::kInsufficient), "L9");
    EXPECT_EQ(alone(true, cfs::Obstacle::kEarlierVotes), "L9");
}

// With a token of 3 s the limit is 36.4 s, on a clock that may be a tenth slow.
TEST(FileLiveness, EveryWishIsAnsweredInTime) {
    const auto answered = [](std::chrono::seconds after, auto meanwhile) {
        FileTale h;
        h.form_files();
        const std::uint64_t ticket = h.ask(0);
        meanwhile(h);
        h.publish(FileAnswered{later(0, after), ticket, cfs::Refusal::kUncertain, {}, 1});
        return h.property();
    };
    const auto nothing = [](FileTale&) {};
    EXPECT_EQ(answered(41s, nothing), "");
    EXPECT_EQ(answered(42s, nothing), "S5");
    EXPECT_EQ(answered(42s, [](FileTale& h) { h.publish(FilesWoke{later(0, 5s)}); }), "");
    const auto epoch_opens = [](FileTale& h) {
        cfs::Status status;
        status.epoch = 2;
        h.publish(FileStatus{later(0, 5s), &status});
    };
    EXPECT_EQ(answered(42s, epoch_opens), "S5");
}

TEST(FileLiveness, WaitingForDisksHasNoLimitAndEndsInNoError) {
    const auto answered = [](bool applied, cfs::Refusal refusal) {
        FileTale h;
        h.form_files();
        cfs::Status writable;
        writable.obstacle = cfs::Obstacle::kNone;
        writable.epoch = 1;
        h.publish(FileStatus{FileTale::at(0), &writable});
        const std::uint64_t ticket = kTickets + 99;
        h.publish(FileAsked{later(0, 1s), ticket, nullptr});
        for (std::uint32_t node = 0; applied && node < 3; ++node) {
            h.apply(node, ticket);
            h.store(node);
        }
        h.publish(FileAnswered{later(0, 600s), ticket, refusal, {}, 1});
        return h.property();
    };
    EXPECT_EQ(answered(true, cfs::Refusal::kNone), "");
    EXPECT_EQ(answered(true, cfs::Refusal::kUncertain), "S28");
    EXPECT_EQ(answered(false, cfs::Refusal::kUncertain), "S5");
}

// Nobody has to answer for it to be noticed; whoever is gone waits no more.
TEST(FileLiveness, AForgottenWishIsNoticed) {
    for (const bool crashed : {false, true}) {
        FileTale h;
        h.form_files();
        static_cast<void>(h.ask(0));
        if (crashed) {
            h.crash(0);
        }
        h.publish(FileRead{later(0, 42s), 0, h.place(0)});
        EXPECT_EQ(h.property(), crashed ? "" : "S5");
    }
}

}  // namespace
}  // namespace sim
