// The next request of a program that wants to write a file, or to hold a lock, by its path.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/workload/file_callers.h"

namespace sim {

// A file with this suffix is written, and then renamed to lose it.
inline constexpr const char* kTemporary = ".tmp.7";

struct PathRequest {
    FileCallers::Act act;
    bool last = false;  // it completes the job
};

// They begin with the ticket, so that no two writes are equal.
[[nodiscard]] inline std::vector<std::byte> bytes_with(std::uint64_t ticket, std::size_t size) {
    std::vector<std::byte> bytes(std::max(size, sizeof(ticket)));
    std::memcpy(bytes.data(), &ticket, sizeof(ticket));
    bytes.resize(size);
    return bytes;
}

// `tree` is the state at `place`. A path below /priv/lock is a lock.
[[nodiscard]] inline PathRequest request_for(const std::string& path, std::uint64_t ticket,
                                             const cfs::TreeView& tree, const FilePlace& place) {
    const bool lock = path.starts_with("/priv/lock/");
    const bool temporary = path.ends_with(kTemporary);
    const auto wish = std::make_shared<FileWish>();
    std::size_t end = path.size();  // of the part that exists
    while (!tree.resolve(path.substr(0, end))) {
        end = path.rfind('/', end - 1);
    }
    const cfs::EntryRef found = tree.resolve(path.substr(0, end));
    const std::string missing = path.substr(0, path.find('/', end + 1));
    wish->opened.push_back({found->inode, place, path.substr(0, end)});
    wish->lock = lock && missing != "/priv";
    wish->name = missing.substr(missing.rfind('/') + 1);
    wish->data = bytes_with(ticket, sizeof(ticket));
    if (end != path.size()) {
        wish->change = lock || missing != path
                           ? cfs::Change{cfs::MakeDirectory{found->inode, wish->name}}
                           : cfs::Create{found->inode, wish->name, false};
    } else if (temporary && found->content.size() != 0) {
        wish->opened = {{found->parent, place, path.substr(0, path.rfind('/'))}};
        wish->other_name = wish->name.substr(0, wish->name.rfind(kTemporary));
        wish->change = cfs::Rename{found->parent, wish->name, found->parent, wish->other_name};
        return {{0, ticket, wish}, true};
    } else {
        wish->change = lock ? cfs::Change{cfs::SetTime{found->inode, found->mtime + 1}}
                            : cfs::Write{found->inode, {{0, wish->data}}};
    }
    return {{0, ticket, wish}, missing == path && !temporary};
}

// The one change that the mount makes of Proxmox's calls on a temporary file, if it defers the
// file. Absent if its directory is missing, or the name is taken.
[[nodiscard]] inline std::optional<FileCallers::Act> deferred_replace(const std::string& temporary,
                                                                      std::uint64_t ticket,
                                                                      std::size_t bytes,
                                                                      const cfs::TreeView& tree,
                                                                      const FilePlace& place) {
    const std::size_t slash = temporary.rfind('/');
    const cfs::EntryRef directory = tree.resolve(temporary.substr(0, slash));
    if (!directory || tree.resolve(temporary)) {
        return std::nullopt;
    }
    const auto wish = std::make_shared<FileWish>();
    wish->opened.push_back({directory->inode, place, temporary.substr(0, slash)});
    wish->name = temporary.substr(slash + 1, temporary.rfind(".tmp.") - slash - 1);
    wish->data = bytes_with(ticket, bytes);
    wish->change = cfs::Put{directory->inode, wish->name, inode_of_put(ticket), true, wish->data};
    return FileCallers::Act{0, ticket, wish};
}

// Whether a Put has met a member that cannot read it. The mount then makes three changes.
[[nodiscard]] inline bool falls_back(const cfs::Answer& answer) {
    return answer.refusal == cfs::Refusal::kNone && answer.outcome.error == cfs::kPutNotApplied;
}

}  // namespace sim
