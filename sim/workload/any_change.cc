#include "sim/workload/any_change.h"

#include <array>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "sim/model/random.h"
#include "sim/workload/file_callers.h"

namespace sim {

namespace {

class AnyChange {
  public:
    AnyChange(const cfs::TreeView& tree, const FilePlace& place, std::uint64_t h, FileWish& request)
        : tree_(&tree), place_(&place), draws_(h, Purpose::kFiles), request_(&request) {}

    cfs::Change draw(std::uint64_t ticket) {
        return draws_.chance(300) ? on_an_inode() : on_a_name(ticket);
    }

  private:
    [[nodiscard]] std::vector<cfs::EntryRef> children(cfs::Inode directory) const {
        std::vector<cfs::EntryRef> found;
        tree_->visit_children(directory, {}, [&found](const cfs::EntryRef& child) {
            found.push_back(child);
            return true;
        });
        return found;
    }

    // Where a walk from the root ends, mostly at a directory.
    OpenFile open(std::uint32_t files_per_mille) {
        OpenFile at{cfs::kRootInode, *place_, ""};
        while (draws_.chance(at.path.empty() ? 850 : 700)) {
            std::vector<cfs::EntryRef> below = children(at.inode);
            const bool files = draws_.chance(files_per_mille);
            std::erase_if(below,
                          [files](const auto& child) { return !files && !child->is_directory(); });
            if (below.empty()) {
                break;
            }
            const auto& next = below[draws_.below(static_cast<std::uint32_t>(below.size()))];
            at = {next->inode, *place_, at.path + "/" + next->name};
        }
        request_->opened.push_back(at);
        return at;
    }

    std::string name_in(cfs::Inode directory, std::uint32_t existing_per_mille) {
        static constexpr std::array<std::string_view, 20> kNames{
            "100.conf", "101.conf", "100.conf", "0100.conf",    "100.conf.new",
            "0.conf",   "lxc",      "openvz",   "qemu-server",  "nodes",
            "n0",       "n-1",      "-n",       "priv",         "lock",
            "l0",       "f0",       ".vmlist",  "twelve_bytes", "thirteenbytes"};
        const std::vector<cfs::EntryRef> there = children(directory);
        if (!there.empty() && draws_.chance(existing_per_mille)) {
            return there[draws_.below(static_cast<std::uint32_t>(there.size()))]->name;
        }
        return draws_.chance(40) ? std::string(draws_.between(256, 257), 'n')
                                 : std::string(draws_.pick(kNames));
    }

    // What lies within a lock's directory is an ordinary file, and so is a file beside the locks.
    cfs::Change note_lock(const std::string& path, cfs::Change change) {
        constexpr std::string_view kLocks = "/priv/lock";
        const bool as_a_lock = std::holds_alternative<cfs::MakeDirectory>(change) ||
                               std::holds_alternative<cfs::RemoveDirectory>(change) ||
                               std::holds_alternative<cfs::SetTime>(change) ||
                               std::holds_alternative<cfs::RequestUnlock>(change);
        request_->lock = as_a_lock && (path == kLocks || path.substr(0, path.rfind('/')) == kLocks);
        return change;
    }

    cfs::Change on_an_inode() {
        const OpenFile file = open(500);
        const cfs::EntryRef entry = tree_->find(file.inode);
        request_->data.assign(1 + draws_.below(20), std::byte{'a'});
        const cfs::Change change = draws_.pick(std::array<cfs::Change, 7>{
            cfs::Write{file.inode, {{draws_.below(30), request_->data}}},
            cfs::Append{file.inode, request_->data}, cfs::Truncate{file.inode, draws_.below(30)},
            cfs::SetTime{file.inode, entry->mtime + 1}, cfs::SetTime{file.inode, entry->mtime / 2},
            cfs::SetOwnerOnly{file.inode, !entry->owner_only},
            cfs::RequestUnlock{file.inode, entry->version}});
        return note_lock(file.path, change);
    }

    cfs::Change on_a_name(std::uint64_t ticket) {
        const OpenFile from = open(50);
        const std::uint32_t what = draws_.below(10);
        request_->name = name_in(from.inode, what < 4 ? 150 : 850);
        const std::string& name = request_->name;
        const bool exclusive = draws_.chance(300);
        if ((what == 1 || what == 6) && draws_.chance(500)) {
            request_->data.assign(draws_.below(30), std::byte{'p'});
            return cfs::Put{from.inode, name, inode_of_put(ticket), !exclusive, request_->data};
        }
        if (what < 6) {
            const std::array<cfs::Change, 6> changes{cfs::Create{from.inode, name, exclusive},
                                                     cfs::Create{from.inode, name, exclusive},
                                                     cfs::MakeDirectory{from.inode, name},
                                                     cfs::MakeDirectory{from.inode, name},
                                                     cfs::Unlink{from.inode, name},
                                                     cfs::RemoveDirectory{from.inode, name}};
            return note_lock(from.path + "/" + name, changes.at(what));
        }
        const cfs::Inode to = draws_.chance(300) ? from.inode : open(50).inode;
        request_->other_name = draws_.chance(300) ? name : name_in(to, 400);
        const std::string& new_name = request_->other_name;
        if (what < 9) {
            return cfs::Move{from.inode, name, to, new_name, exclusive};
        }
        return exclusive ? cfs::Change{cfs::RenameExclusive{from.inode, name, to, new_name}}
                         : cfs::Rename{from.inode, name, to, new_name};
    }

    const cfs::TreeView* tree_;
    const FilePlace* place_;
    Draws draws_;
    FileWish* request_;
};

}  // namespace

cfs::Change any_change(const cfs::TreeView& tree, const FilePlace& place, std::uint64_t h,
                       std::uint64_t ticket, FileWish& request) {
    return AnyChange(tree, place, h, request).draw(ticket);
}

}  // namespace sim
