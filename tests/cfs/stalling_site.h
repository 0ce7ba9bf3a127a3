// Replicas as under Proxmox VE whose disks can stall, and the calls of its programs.
#pragma once

#include <gtest/gtest.h>

#include "tests/cfs/site.h"

namespace safe_writes_test {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using cfs::NodeId;
using cfs::Refusal;
using cfs::testing::Ids;

inline constexpr std::uint32_t kAgent = 71;
inline constexpr std::uint32_t kWorker = 4711;
inline constexpr std::uint32_t kManager = 72;
inline constexpr const char* kAgentLock = "priv/lock/ha_agent_one_lock";
inline constexpr const char* kManagerLock = "priv/lock/ha_manager_lock";

class Proxmox : public cfs::testing::Site {
  public:
    explicit Proxmox(const Ids& ids = {1, 2, 3}, bool device = false) : Site(ids, device) {
        follow_quorum();
        for (const char* path :
             {"priv", "priv/lock", "ha", "nodes", "nodes/one", "nodes/one/qemu-server"}) {
            EXPECT_TRUE(succeeds(mkdir(1, path)));
        }
        // A write may take 50 s, so that the usual limit does not hide the others.
        for (const std::uint32_t id : ids) {
            input(id, cfs::VotingIs{options.voting, false, false, true, 10s});
        }
    }

    void stall(const Ids& ids) {
        std::ranges::for_each(ids, [this](std::uint32_t id) { node(id).disk_behind = true; });
    }
    std::uint64_t mkdir(std::uint32_t id, const std::string& path, std::uint32_t process = 0) {
        return change_name<cfs::MakeDirectory>(id, path, process);
    }
    std::uint64_t rmdir(std::uint32_t id, const std::string& path, std::uint32_t process = 0) {
        return change_name<cfs::RemoveDirectory>(id, path, process);
    }
    std::uint64_t create(std::uint32_t id, const std::string& path, std::uint32_t process = 0) {
        return change_name<cfs::Create>(id, path, process);
    }
    std::uint64_t renew(std::uint32_t id, const std::string& path, std::uint32_t process = 0) {
        const cfs::EntryRef lock = replica(id).snapshot().resolve(path);
        return submit(id, cfs::SetTime{lock->inode, lock->mtime + 1}, {}, process);
    }
    void ask_for_unlock(std::uint32_t id, const std::string& path, std::uint32_t process) {
        const cfs::EntryRef lock = replica(id).snapshot().resolve(path);
        submit(id, cfs::RequestUnlock{lock->inode, lock->version}, {}, process);
    }
    cfs::Inode inode(const std::string& path) { return replica(1).snapshot().resolve(path)->inode; }
    // On node 1, through the open file `save`.
    std::uint64_t empty(const std::string& path, std::uint64_t save) {
        return request(1, cfs::Submit{.change = cfs::Truncate{inode(path), 0}, .save = save});
    }
    std::uint64_t write(const std::string& path, std::string_view text, std::uint64_t save) {
        const cfs::Write change{inode(path), {{0, std::as_bytes(std::span(text))}}};
        return request(1, cfs::Submit{.change = change, .save = save});
    }
    std::uint64_t close(std::uint64_t save) { return request(1, cfs::AwaitSave{.save = save}); }
    bool succeeds(std::uint64_t ticket) {
        run(300ms);
        return done(ticket);
    }
    // The request has no answer until shortly before that time, and has one shortly after it.
    bool ends_after(std::uint64_t ticket, std::chrono::milliseconds time) {
        run(time - 500ms);
        const bool waited = !answer(ticket);
        run(1s);
        return waited && answer(ticket);
    }

  private:
    template <typename Change>
    std::uint64_t change_name(std::uint32_t id, const std::string& path, std::uint32_t process) {
        const std::size_t slash = path.rfind('/');
        const cfs::Inode parent =
            slash == std::string::npos
                ? cfs::kRootInode
                : replica(id).snapshot().resolve(path.substr(0, slash))->inode;
        const std::string name = path.substr(slash + 1);
        return submit(id, Change{parent, name}, {}, process);
    }
};

}  // namespace safe_writes_test
