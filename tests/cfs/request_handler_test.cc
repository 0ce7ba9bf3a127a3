// The requests of pve2 where they are malformed, and guest properties while the tree changes.
// tests/e2e/cfsd_api_test.py sends every request to real daemons.
#include "cfs/api/request_handler.h"

#include <cerrno>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "cfs/core/status/status_store.h"
#include "tests/cfs/replica.h"

namespace cfs::api {
namespace {

using namespace std::string_literals;

class Pve2Requests : public ::testing::Test, public Backend {
  public:
    std::shared_ptr<const TreeView> snapshot() override {
        return std::make_shared<const TreeView>(tree.state.snapshot());
    }
    AccessRules access_rules() override { return rules; }
    std::string text(Text /*which*/) override { return "text"; }
    Errno set_status(std::string_view key, std::string_view data) override {
        return store.set({}, key, data);
    }
    std::string status(std::string_view /*node*/, std::string_view key) override {
        return std::string(store.values.own().get(key));
    }
    void add_log_entry(LogEntry entry) override { store.log.add(std::move(entry), 0); }
    std::string log_text(std::size_t count, std::string_view user) override {
        return store.log.text(count, user);
    }

    Reply ask(int id, const std::string& payload, bool root = true) {
        return handler.answer({7, root}, static_cast<RequestId>(id), payload);
    }
    std::string locks(bool root = true) { return ask(11, "\0\0\0\0lock\0"s, root).data; }

    testing::Replica tree;
    AccessRules rules = AccessRules::kPlain;
    StatusStore store;
    RequestHandler handler{*this};
};

TEST_F(Pve2Requests, EveryTruncatedRequestIsInvalid) {
    const std::vector<std::pair<int, std::string>> requests{{4, "key" + std::string(253, '\0')},
                                                            {5, std::string(512, '\0')},
                                                            {6, "path\0"s},
                                                            {7, "\6\2\2u\0t\0m\0"s},
                                                            {8, std::string(17, '\0')},
                                                            {11, "\0\0\0\0name\0"s},
                                                            {12, "user secret\0"s},
                                                            {13, "\0\0\0\0\2name\0tags\0"s}};
    for (const auto& [id, payload] : requests) {
        EXPECT_NE(ask(id, payload).error, EINVAL) << id;
        for (std::size_t size = 0; size < payload.size(); ++size) {
            EXPECT_EQ(ask(id, payload.substr(0, size)).error, EINVAL) << id << " cut to " << size;
        }
    }
}

TEST_F(Pve2Requests, WrongLengthsCountsAndNamesAreInvalid) {
    for (const std::string& payload :
         {"\6\0\2t\0m\0"s, "\6\2\0u\0m\0"s, "\6\1\3u\0t\0m\0"s, "\6\377\377u\0t\0m\0"s}) {
        EXPECT_EQ(ask(7, payload).error, EINVAL);
    }
    for (const std::string& names : {"\0"s, "\1\0"s, "\1Name\0"s, "\1a\0b\0"s, "\377a\0"s}) {
        EXPECT_EQ(ask(13, "\0\0\0\0"s + names).error, EINVAL);
    }
    EXPECT_EQ(ask(6, "\0"s).error, EINVAL);
    EXPECT_EQ(ask(11, "\0\0\0\0\0"s).error, EINVAL);
    EXPECT_EQ(ask(12, "\0"s).error, EINVAL);
}

TEST_F(Pve2Requests, AKeyWithoutNulIsCut) {
    ASSERT_EQ(ask(4, std::string(256, 'k') + "value").error, 0);
    EXPECT_EQ(store.values.own().get(std::string(255, 'k')), "value");
    EXPECT_EQ(ask(5, std::string(512, 'k')).data, "value");
}

TEST_F(Pve2Requests, PropertiesFollowEveryChangeOfTheTree) {
    EXPECT_EQ(locks(), "{\n\n}\n");
    tree.mkdirs("nodes/a/qemu-server");
    tree.mkdirs("nodes/b/lxc");
    tree.put("nodes/a/qemu-server/1000.conf", "lock: one\nlock:\ttwo \r\nlockx: no\n#lock: no\n");
    tree.put("nodes/a/qemu-server/300.conf", "lock:\n[PENDING]\nlock: no\n");
    tree.put("nodes/b/lxc/200.conf", "lock: \xc3\xa4\xff\1");
    const std::string odd = "\"200\":{\"lock\": \"\xc3\xa4\\ufffd\\u0001\"}";
    EXPECT_EQ(locks(), "{\n" + odd + ",\n\"1000\":{\"lock\": \"two\"}\n}\n");
    tree.write("nodes/a/qemu-server/300.conf", "lock: 3\n[");
    tree.unlink("nodes/a/qemu-server/1000.conf");
    EXPECT_EQ(locks(), "{\n" + odd + ",\n\"300\":{\"lock\": \"3\"}\n}\n");
    tree.rename("nodes/b/lxc/200.conf", "nodes/b/lxc/200.old");
    tree.rename("nodes/a/qemu-server/300.conf", "nodes/b/lxc/301.conf");
    EXPECT_EQ(locks(), "{\n\"301\":{\"lock\": \"3\"}\n}\n");
    EXPECT_EQ(ask(11, "\x2d\1\0\0lock\0"s).data, locks());
}

TEST_F(Pve2Requests, OfAPropertyWithOnlyBlanksTheLastBlankCounts) {
    tree.mkdirs("nodes/a/lxc");
    tree.put("nodes/a/lxc/100.conf", "lock: a\nlock:\t \n");
    tree.put("nodes/a/lxc/101.conf", "lock: a\nlock:\n");
    EXPECT_EQ(locks(), "{\n\"100\":{\"lock\": \" \"},\n\"101\":{\"lock\": \"a\"}\n}\n");
}

TEST_F(Pve2Requests, ThePropertiesOfAllGuestsMayExceedAnyBuffer) {
    tree.mkdirs("nodes/a/lxc");
    for (int guest = 100; guest < 130; ++guest) {
        tree.put("nodes/a/lxc/" + std::to_string(guest) + ".conf",
                 "lock: " + std::string(200000, 'x'));
    }
    EXPECT_GT(locks().size(), 30U * 200000);
}

// Some steps change so much that the index is rebuilt.
TEST_F(Pve2Requests, KeptAnswersEqualFreshOnesAfterRandomChanges) {
    std::uint64_t state = 1;
    const auto below = [&state](std::uint64_t limit) {
        state = state * 6364136223846793005U + 1442695040888963407U;
        return (state >> 33U) % limit;
    };
    const std::vector<std::string> directories{"nodes/a/lxc", "nodes/b/qemu-server", "nodes/b/x"};
    const auto any_path = [&] {
        const std::string& directory = directories[below(3)];
        return directory + "/" + std::to_string(95 + below(1500)) + ".conf";
    };
    std::vector<std::string> paths{any_path()};
    const auto change_something = [&](std::uint64_t kind) {
        const std::string known = paths[below(paths.size())];
        if (kind < 3) {
            tree.put(paths.emplace_back(any_path()), "lock: " + std::to_string(state) + "\n");
        } else if (kind == 3) {
            tree.rename(known, paths[below(paths.size())]);
        } else if (kind == 4) {
            tree.write(known, "lock: changed\n");
        } else {
            tree.unlink(known);
        }
    };
    for (std::size_t step = 0; step < 100; ++step) {
        tree.mkdirs(directories[step % 3]);
        for (std::size_t i = 0; i < (step == 90 ? 3000 : 4); ++i) {
            change_something(below(6));
        }
        const Reply fresh =
            RequestHandler(*this).answer({7, true}, RequestId::kGuestProperty, "\0\0\0\0lock\0"s);
        ASSERT_EQ(locks(), fresh.data) << step;
    }
    EXPECT_GT(locks().size(), 10000U);
}

TEST_F(Pve2Requests, WwwDataGetsNothingOfAFileThatOnlyRootMayRead) {
    const std::string path = "nodes/a/lxc/100.conf";
    tree.mkdirs("nodes/a/lxc");
    tree.put(path, "lock: x\n");
    for (const std::string& hidden : {path, "nodes/a"s}) {
        EXPECT_EQ(locks(false), locks());
        tree.apply(SetOwnerOnly{tree.inode(hidden), true});
        EXPECT_EQ(locks(false), "{\n\n}\n");
        EXPECT_EQ(locks(), "{\n\"100\":{\"lock\": \"x\"}\n}\n");
        EXPECT_EQ(ask(11, "d\0\0\0lock\0"s, false).error, EPERM);
        EXPECT_EQ(ask(6, path + '\0', false).error, EPERM);
        tree.apply(SetOwnerOnly{tree.inode(hidden), false});
    }
}

TEST_F(Pve2Requests, UnderProxmoxWwwDataGetsGuestsWhateverTheirMode) {
    const std::string path = "nodes/a/lxc/100.conf";
    tree.mkdirs("nodes/a/lxc");
    tree.put(path, "lock: x\n");
    tree.put("nodes/a/notes", "secret");
    tree.set_owner_only(path, true);
    tree.set_owner_only("nodes", true);
    EXPECT_EQ(locks(false), "{\n\n}\n");
    rules = AccessRules::kProxmox;
    EXPECT_EQ(locks(false), "{\n\"100\":{\"lock\": \"x\"}\n}\n");
    EXPECT_EQ(ask(11, "d\0\0\0lock\0"s, false).data, locks());
    EXPECT_EQ(ask(6, path + '\0', false).data, "lock: x\n");
    EXPECT_EQ(ask(6, "nodes/a/lxc/101.conf\0"s, false).error, ENOENT);
    EXPECT_EQ(ask(6, "nodes/a/notes\0"s, false).error, EPERM);
}

}  // namespace
}  // namespace cfs::api
