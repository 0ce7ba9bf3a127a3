// The file cluster-id: its content, who generates it, and that this is no write.
// tests/e2e/cluster_id_test.py has the same on real daemons.
#include "cfs/core/tree/cluster_id.h"

#include <array>
#include <string>

#include <gtest/gtest.h>

#include "cfs/core/config/cluster_id_rule.h"
#include "cfs/core/replica/histories/lineage.h"
#include "tests/cfs/replica.h"

namespace cfs {
namespace {

class ClusterId : public ::testing::Test {
  public:
    ClusterId() {
        files.put("corosync.conf", "totem {}");
        status.obstacle = Obstacle::kNone;
        status.all_read_put = true;
        status.members = status.synced = {NodeId{2}, NodeId{3}};
    }

    [[nodiscard]] bool generates(std::size_t listed = 3, NodeId self = NodeId{2}) const {
        return generates_cluster_id(files.state.tree(), status, self, listed);
    }
    [[nodiscard]] bool last_is_write() const {
        return is_write(files.state.history().records().back());
    }

    const std::string id = "abcdefghijklmnopz267";
    testing::Replica files;
    Status status;
};

TEST_F(ClusterId, HasTwentyCharactersOfBase32) {
    const std::array<std::uint8_t, kClusterIdLength> random{25, 26, 31, 32, 255};
    EXPECT_EQ(cluster_id_text(random), "z27a7aaaaaaaaaaaaaaa\n");
    EXPECT_TRUE(is_cluster_id_text(id));
    EXPECT_TRUE(is_cluster_id_text(id + '\n'));
    for (const std::string& text : {std::string(), id.substr(1) + '\n', id + 'a', id + "\r\n",
                                    id + "\n\n", 'A' + id.substr(1), '8' + id.substr(1)}) {
        EXPECT_FALSE(is_cluster_id_text(text)) << text;
    }
}

TEST_F(ClusterId, ReplacesAnInvalidFileButNoDirectory) {
    files.put("cluster-id", "");
    EXPECT_TRUE(generates());
    files.write("cluster-id", id);
    EXPECT_FALSE(generates());
    files.append("cluster-id", "\nmore");
    EXPECT_TRUE(generates());
    files.unlink("cluster-id");
    files.mkdir("cluster-id");
    EXPECT_FALSE(generates());
}

TEST_F(ClusterId, ComesFromTheLowestOfMostNodesOnceAllMembersAreSynced) {
    EXPECT_TRUE(generates());
    EXPECT_FALSE(generates(3, NodeId{3}));
    EXPECT_FALSE(generates(4));
    status.foreign = {NodeId{1}};
    EXPECT_FALSE(generates());
    status.foreign.clear();
    status.members.push_back(NodeId{4});
    EXPECT_FALSE(generates());
    status.members = status.synced;
    status.obstacle = Obstacle::kNoQuorum;
    EXPECT_FALSE(generates());
}

TEST_F(ClusterId, NeedsCorosyncConfInAClusterAndItsAbsenceInLocalMode) {
    status.local = true;
    EXPECT_FALSE(generates());
    files.unlink("corosync.conf");
    EXPECT_TRUE(generates(0, totem::kNoNode));
    status.local = false;
    EXPECT_FALSE(generates());
}

TEST_F(ClusterId, OnlyItsGenerationIsNoWrite) {
    const auto data = testing::bytes_of(id);
    const auto put = [&](std::string_view name) {
        return files.apply(Put{kRootInode, name, inode_for(files.next_id()), false, data});
    };
    ASSERT_EQ(put(kClusterIdName).outcome.error, Errno::kOk);
    EXPECT_FALSE(last_is_write());
    ASSERT_EQ(put("other").outcome.error, Errno::kOk);
    EXPECT_TRUE(last_is_write());
    files.move("other", "cluster-id");
    EXPECT_TRUE(last_is_write());
    files.write("cluster-id", "x");
    EXPECT_TRUE(last_is_write());
    files.unlink("cluster-id");
    EXPECT_TRUE(last_is_write());
}

}  // namespace
}  // namespace cfs
