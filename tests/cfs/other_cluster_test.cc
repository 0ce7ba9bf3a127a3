// Machines that were clusters of their own, with the same name, are added to others: their disks
// hold files that have nothing to do with those of the others.
#include <gtest/gtest.h>

#include "tests/cfs/cluster.h"
#include "tests/mutants/mutant.h"

namespace {

using cfs::NodeId;
using cfs::Notice;
using cfs::Obstacle;
using cfs::testing::Cluster;
using cfs::testing::ClusterOptions;
using cfs::testing::equal_votes;
using std::chrono::milliseconds;

constexpr milliseconds kMoment{200};
constexpr milliseconds kWhile{8000};

// The disk of `node` after it has been alone for so many epochs, with the file /NAME.
std::unique_ptr<cfs::testing::Disk> disk_of(std::uint32_t node, int epochs,
                                            const std::string& name) {
    Cluster former({.nodes = {node}});
    former.node(node).starts = 100;  // no life of it is one of the others'
    former.start(node);
    for (int epoch = 0; epoch < epochs; ++epoch) {
        former.split({{node}});
        former.run(kMoment);
    }
    const auto made = former.make(node, name);
    former.run(kMoment);
    EXPECT_TRUE(former.done(made));
    former.power_cut(node);
    return std::move(former.node(node).disk);
}

// `first` are a cluster with the file /ours; `joining` are added, with the disks of others.
class Joined : public Cluster {
  public:
    Joined(const std::vector<std::uint32_t>& first, const std::vector<std::uint32_t>& joining,
           int epochs)
        : Cluster({.nodes = all(first, joining), .voting = equal_votes(first)}) {
        for (const std::uint32_t id : first) {
            start(id);
        }
        run(kMoment);
        const auto ours = make(first.front(), "ours");
        run(kMoment);
        EXPECT_TRUE(done(ours));
        for (const std::uint32_t id : joining) {
            node(id).disk = disk_of(id, epochs, "theirs");
        }
        options.voting = equal_votes(options.nodes);
        set_voting(options.voting);
        for (const std::uint32_t id : joining) {
            start(id);
        }
        run(kWhile);
    }

  private:
    static std::vector<std::uint32_t> all(std::vector<std::uint32_t> first,
                                          const std::vector<std::uint32_t>& joining) {
        first.insert(first.end(), joining.begin(), joining.end());
        return first;
    }
};

TEST(OtherCluster, FilesOfTheMajorityStayWhateverTheOtherHasSeen) {
    for (const int epochs : {3, 20}) {
        Joined cluster({1, 2}, {3}, epochs);
        EXPECT_TRUE(cluster.all_writable()) << to_string(cluster.status(3).obstacle);
        cluster.check_final();
        EXPECT_EQ(cluster.broken, "");
        EXPECT_FALSE(cluster.has(3, "theirs"));
        EXPECT_TRUE(cluster.told(3, Notice::Kind::kTailAside));
        EXPECT_FALSE(cluster.told(1, Notice::Kind::kTailAside));
        EXPECT_EQ(cluster.status(3).verdict.rule.name, "own-cluster");
        // It is one of them now, also when it is needed.
        cluster.power_cut(1);
        cluster.run(kWhile);
        const auto later = cluster.make(3, "later");
        cluster.run(kMoment);
        EXPECT_TRUE(cluster.done(later));
        EXPECT_EQ(cluster.broken, "");
    }
}

TEST(OtherCluster, WithoutAMajorityNobodyChooses) {
    Joined cluster({1}, {2}, 9);
    for (const std::uint32_t id : {1U, 2U}) {
        EXPECT_EQ(cluster.status(id).obstacle, Obstacle::kConflict);
        EXPECT_EQ(cluster.has(id, "ours"), id == 1);
        EXPECT_EQ(cluster.has(id, "theirs"), id == 2);
    }
    // One of them is given up: without its database it is nobody's.
    cluster.power_cut(2);
    cluster.node(2).disk = std::make_unique<cfs::testing::MemoryDisk>();
    cluster.power_on(2);
    cluster.heal();
    cluster.run(kWhile);
    EXPECT_TRUE(cluster.all_writable()) << to_string(cluster.status(2).obstacle);
    EXPECT_TRUE(cluster.has(2, "ours"));
}

// Nodes without files come to one that has some, as when a cluster begins with one node.
TEST(OtherCluster, EmptyMachinesAreNoMajority) {
    Cluster cluster({.nodes = {1, 2, 3}, .voting = equal_votes({1})});
    cluster.start(1);
    cluster.run(kMoment);
    cluster.make(1, "ours");
    cluster.run(kMoment);
    cluster.options.voting = equal_votes({1, 2, 3});
    cluster.set_voting(cluster.options.voting);
    cluster.start(2);
    cluster.start(3);
    cluster.run(kWhile);
    EXPECT_TRUE(cluster.all_writable()) << to_string(cluster.status(2).obstacle);
    cluster.check_final();
    EXPECT_EQ(cluster.broken, "");
}

#ifdef QUORATE_MUTANTS
TEST(OtherCluster, FindsThatOriginsAreIgnored) {
    totem::planted_bug = "origins_ignored";
    Joined cluster({1, 2}, {3}, 20);
    totem::planted_bug = {};
    EXPECT_FALSE(cluster.has(1, "ours"));
}
#endif

}  // namespace
