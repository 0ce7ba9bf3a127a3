// Checkers of replicated files are silent on good histories and catch each bug planted into one.
#include "tests/sim/file_history.h"

namespace sim {
namespace {

struct PlantedInFiles {
    const char* name;
    const char* property;
    std::function<void(FileTale&)> tell;
};

class PlantedFileBug : public ::testing::TestWithParam<PlantedInFiles> {};

TEST(FileCheckers, AreSilentOnAGoodHistory) {
    FileTale h;
    h.form_files();
    // Node 3 has applied what the others never heard of; they go on, it puts that aside.
    h.apply(2, h.ask(2));
    h.open(2, 0b011);
    static_cast<void>(h.write(0, 0b011));
    h.adopt(2, h.place(0));
    h.open(2, 0b100);
    static_cast<void>(h.write(1));
    for (std::uint32_t node = 0; node < 3; ++node) {
        h.crash(node);
        h.start(node);
    }
    h.open(3);
    static_cast<void>(h.write(2));
    h.settle();
    EXPECT_EQ(h.property(), "");
}

// Node 3 writes alone by an administrator's word; what it wrote is put aside when it returns.
TEST(FileCheckers, JudgeByTheNodeListAgainAfterAnOverride) {
    FileTale h;
    h.form_files();
    h.vote(1);
    static_cast<void>(h.write(2, 0b100));
    h.vote(3);
    h.open(3, 0b011);
    static_cast<void>(h.write(0, 0b011));
    h.open(4);
    h.adopt(2, h.place(0));
    h.store(2);
    h.settle();
    EXPECT_EQ(h.property(), "");
    static_cast<void>(h.write(0, 0b001));
    EXPECT_EQ(h.property(), "S18");
}

// Nodes 1 and 2 lose a write of HA with their backlogs, and meet without node 3.
void lose_backlogs(FileTale& h) {
    h.stall(0);
    h.stall(1);
    static_cast<void>(h.write(0, 0b111, true));
    h.lose_backlog(0);
    h.lose_backlog(1);
    cfs::Status status;
    status.obstacle = cfs::Obstacle::kExchange;
    status.members = {id_of(0), id_of(1)};
    h.publish(FileStatus{FileTale::at(0), &status});
    h.open(2, 0b011);
}

TEST(FileCheckers, ALostBacklogExcusesNoOrdinaryWrite) {
    for (const bool by_ha : {true, false}) {
        FileTale h;
        h.form_files();
        lose_backlogs(h);
        static_cast<void>(h.write(0, 0b011, by_ha));
        ASSERT_EQ(h.property(), "");
        h.adopt(0, h.place(2));
        h.adopt(1, h.place(2));
        h.settle();
        EXPECT_EQ(h.property(), by_ha ? "" : "S3");
    }
}

TEST(FileCheckers, BacklogsCountAsDisksOnlyForHaOrWithoutADiskWait) {
    const auto verdict = [](bool by_ha, std::optional<Duration> disk_wait) {
        Options options;
        options.files.disk_wait = disk_wait;
        FileTale h(options);
        h.form_files();
        h.stall(1);
        h.stall(2);
        static_cast<void>(h.write(0, 0b111, by_ha));
        return h.property();
    };
    EXPECT_EQ(verdict(true, {}), "");
    EXPECT_EQ(verdict(false, Duration{}), "");
    EXPECT_EQ(verdict(false, {}), "S18");
}

TEST_P(PlantedFileBug, IsCaught) {
    FileTale h;
    h.form_files();
    ASSERT_EQ(h.property(), "");
    GetParam().tell(h);
    EXPECT_EQ(h.property(), GetParam().property);
}

// Node 1 joins the epoch of node 0. By the file of the nodes in `outdated`, the two are no quorum.
std::string adoption_by_a_learner(bool opened, std::initializer_list<std::uint32_t> outdated) {
    FileTale h;
    h.form_files();
    ClusterConfig heavy{1, 0b111, Votes{}, 0};
    heavy.votes.give(2, 3);
    for (const std::uint32_t node : outdated) {
        h.publish(FileVotes{FileTale::at(node), 5, 5, false, &heavy});
    }
    h.open(2, 0b010);  // so that its last promise is by those votes too
    h.open(3, 0b001);
    if (opened) {
        h.publish(FileNotice{FileTale::at(0), cfs::Notice::Kind::kEpochOpened, id_of(0), 3});
    }
    h.adopt(1, h.place(0), 0b011);
    return h.property();
}

TEST(FileCheckers, ALearnerAdoptsByTheVotesOfAnOpenEpoch) {
    EXPECT_EQ(adoption_by_a_learner(true, {1}), "");
    EXPECT_EQ(adoption_by_a_learner(false, {1}), "S7");
    EXPECT_EQ(adoption_by_a_learner(true, {0, 1}), "S7");
}

INSTANTIATE_TEST_SUITE_P(State, PlantedFileBug,
                         ::testing::Values(PlantedInFiles{"NotTheSameAtTheEnd", "S1",
                                                          [](FileTale& h) {
                                                              h.apply(0, h.ask(0));
                                                              h.settle();
                                                          }},
                                           PlantedInFiles{"AMixAdopted", "S19",
                                                          [](FileTale& h) {
                                                              h.adopt(2, {{1, 3}, {{1, 2, 3, 4}}});
                                                          }},
                                           PlantedInFiles{
                                               "AdoptedWithoutAMajority", "S7",
                                               [](FileTale& h) { h.adopt(2, h.place(2), 0b100); }},
                                           PlantedInFiles{"NewerStateGivenUp", "S3",
                                                          [](FileTale& h) {
                                                              const FilePlace older = h.place(0);
                                                              static_cast<void>(h.write(0));
                                                              h.adopt(0, older);
                                                          }}),
                         [](const auto& bug) { return bug.param.name; });

INSTANTIATE_TEST_SUITE_P(
    Acknowledged, PlantedFileBug,
    ::testing::Values(PlantedInFiles{"LostInTheNextEpoch", "S3",
                                     [](FileTale& h) {
                                         static_cast<void>(h.write(0, 0b011));
                                         h.open(2, 0b111);
                                         h.settle(0b100);
                                     }},
                      PlantedInFiles{"LostWithThePowerOfAll", "S9",
                                     [](FileTale& h) {
                                         static_cast<void>(h.write(0, 0b011));
                                         for (std::uint32_t node = 0; node < 3; ++node) {
                                             h.crash(node);
                                             h.start(node);
                                         }
                                         h.open(2, 0b111);
                                         h.settle(0b100);
                                     }},
                      PlantedInFiles{"MissingAtTheEnd", "S3",
                                     [](FileTale& h) {
                                         static_cast<void>(h.write(0, 0b011));
                                         h.settle(0b100);
                                     }},
                      PlantedInFiles{"HappenedTwice", "S6",
                                     [](FileTale& h) {
                                         const std::uint64_t ticket = h.write(0);
                                         h.apply(0, ticket);
                                     }},
                      PlantedInFiles{"RefusedAndDone", "S6",
                                     [](FileTale& h) {
                                         const std::uint64_t ticket = h.ask(0);
                                         h.answer(0, ticket, cfs::Refusal::kNotWritable);
                                         h.apply(1, ticket);
                                     }},
                      PlantedInFiles{"DoneAndRefused", "S6",
                                     [](FileTale& h) {
                                         const std::uint64_t ticket = h.ask(0);
                                         h.apply(1, ticket);
                                         h.answer(0, ticket, cfs::Refusal::kNotWritable);
                                     }},
                      PlantedInFiles{"NobodyAsked", "S6",
                                     [](FileTale& h) { h.apply(0, kTickets + 99); }},
                      PlantedInFiles{"NotVisibleToWhoAsked", "S4",
                                     [](FileTale& h) {
                                         const std::uint64_t ticket = h.ask(0);
                                         h.apply(1, ticket);
                                         h.store(1);
                                         h.answer(0, ticket);
                                     }},
                      PlantedInFiles{"ReadersGoBack", "S4",
                                     [](FileTale& h) {
                                         const FilePlace older = h.place(0);
                                         static_cast<void>(h.write(0));
                                         h.publish(FileRead{FileTale::at(0), 0, h.place(0)});
                                         h.publish(FileRead{FileTale::at(0), 1, older});
                                     }},
                      PlantedInFiles{"NotSeenByWhoWasAnswered", "S4",
                                     [](FileTale& h) {
                                         const FilePlace older = h.place(0);
                                         static_cast<void>(h.write(0));
                                         h.publish(FileRead{FileTale::at(0), 0, older});
                                     }},
                      PlantedInFiles{"ReadersGoBackWhenTheDiskIsReadAgain", "S4",
                                     [](FileTale& h) {
                                         const FilePlace stored = h.place(2);
                                         h.apply(2, h.ask(2));
                                         h.publish(FileRead{FileTale::at(2), 0, h.place(2)});
                                         h.publish(FilesStarted{FileTale::at(2), stored, 1});
                                         h.publish(FileRead{FileTale::at(2), 0, stored});
                                     }},
                      // It only caught up: what it adopted is its own history, and more.
                      PlantedInFiles{"ReadersGoBackAfterATransfer", "S4",
                                     [](FileTale& h) {
                                         const FilePlace older = h.place(2);
                                         h.publish(FileRead{FileTale::at(2), 0, older});
                                         static_cast<void>(h.write(0, 0b011));
                                         h.adopt(2, h.place(0));
                                         h.publish(FileRead{FileTale::at(2), 0, {}});
                                     }}),
    [](const auto& bug) { return bug.param.name; });

INSTANTIATE_TEST_SUITE_P(
    Authority, PlantedFileBug,
    ::testing::Values(PlantedInFiles{"OneDiskOnly", "S18", [](FileTale& h) { h.write(0, 0b001); }},
                      PlantedInFiles{
                          "OldEpochBesideTheNew", "Q4",
                          [](FileTale& h) {
                              const std::uint64_t ticket = h.ask(2);
                              h.apply(2, ticket);
                              h.open(2, 0b011);
                              static_cast<void>(h.write(0, 0b011));
                              h.publish(FileAnswered{FileTale::at(2), ticket, {}, {}, 1});
                          }}),
    [](const auto& bug) { return bug.param.name; });

// With the only disks that knew of it gone, nobody can keep what was acknowledged.
TEST(FileCheckers, ForgiveWhatLostDisksTookAlong) {
    FileTale h;
    h.form_files();
    static_cast<void>(h.write(0, 0b011));
    h.publish(FilesFailed{FileTale::at(0), DiskFate::kLost, {}, 0});
    h.publish(FilesFailed{FileTale::at(1), DiskFate::kLost, {}, 0});
    h.open(2, 0b111);
    h.settle(0b100);
    EXPECT_EQ(h.property(), "");
}

// The stranger's machine loses power before the administrator keeps its files, or the cluster's.
TEST(FileCheckers, KnowAnotherClustersDiskAfterARestart) {
    for (const std::uint32_t kept : {1U, 0U}) {
        FileTale h;
        h.form_files();
        FilePlace foreign = h.place(0);
        foreign.digest.words[0] ^= 1U;
        foreign.position.index += 5;
        h.publish(FilesFailed{FileTale::at(1), DiskFate::kStranger, foreign, 1});
        h.publish(FilesStarted{FileTale::at(1), foreign, 1});
        h.publish(FilesFailed{FileTale::at(1), DiskFate::kPowerCut, foreign, 1});
        h.publish(FilesStarted{FileTale::at(1), foreign, 1});
        h.publish(FileSideChosen{FileTale::at(0), kept});
        h.adopt(2, foreign);
        EXPECT_EQ(h.property(), kept == 1 ? "" : "S3");
    }
}

TEST(FileCheckers, KnowAnotherClustersDiskAgainInAnOldBackup) {
    FileTale h;
    h.form_files();
    static_cast<void>(h.write(0, 0b111));
    const FilePlace ours = h.place(0);
    FilePlace foreign = ours;
    foreign.digest.words[0] ^= 1U;
    FilePlace later = foreign;
    later.position.index += 5;
    h.publish(FilesFailed{FileTale::at(1), DiskFate::kStranger, later, 1});
    h.publish(FileStored{FileTale::at(1), ours, 1});
    h.publish(FilesFailed{FileTale::at(1), DiskFate::kRestored, foreign, 1});
    h.publish(FilesStarted{FileTale::at(1), foreign, 1});
    EXPECT_EQ(h.property(), "");
}

}  // namespace
}  // namespace sim
