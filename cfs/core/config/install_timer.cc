#include "cfs/core/config/install_timer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cfs/core/config/config_file.h"

namespace cfs {

namespace {

constexpr std::chrono::seconds kOthersWrite{1};    // before the node that made the change asks
constexpr std::chrono::seconds kStillOldAfter{6};  // then a node whose ring daemon was missed asks
constexpr std::chrono::seconds kUnchangedFor{1};
constexpr std::chrono::milliseconds kAskAgain{100};

}  // namespace

void InstallTimer::look(Instant now, const TreeView& tree, NodeId self, bool renamed) {
    const bool first = !std::exchange(looked_, true);
    EntryRef entry = tree.child(kRootInode, "corosync.conf");
    entry = entry && entry->is_directory() ? nullptr : entry;
    const std::uint64_t version = entry ? entry->version : 0;
    const Digest content = entry ? entry->content.digest() : Digest{};
    if (version == seen_version_ && content == seen_content_) {
        changed_in_ = std::min(changed_in_, tree.version());  // another history may be shorter
        return;
    }
    changed_in_ = tree.version();
    // The host's file may be that of a discarded history, and would split the ring again.
    if (reload_at_ && content != seen_content_) {
        reload_at_ = now + kStillOldAfter;
    }
    seen_version_ = version;
    seen_content_ = content;
    mine_ = entry && !first && entry->writer == self;
    tree_written_in_ = in_sync_ && !first ? ring_ : 0;
    taken_ = false;
    file_ = entry && entry->content.size() != 0 ? entry : nullptr;
    const bool complete = first || renamed;
    copy_at_ = file_ ? std::optional(complete ? now : now + kUnchangedFor) : std::nullopt;
}

void InstallTimer::set_members(Instant now, const std::vector<NodeId>& members) {
    if (members != members_) {
        members_ = members;
        members_since_ = now;
    }
}

// Before the merge, a second copy would only undo what the ring daemon has done.
std::optional<Instant> InstallTimer::copy_at() const {
    if (!in_sync_ || changed_in_ > durable_) {
        return std::nullopt;
    }
    const bool went_back = running_version_ != 0 && running_version_ < highest_running_;
    if (taken_ && went_back && !std::ranges::includes(taken_with_, members_)) {
        return members_since_ + kUnchangedFor;
    }
    return copy_at_;
}

std::optional<std::string> InstallTimer::take_copy(Instant now) {
    if (const auto due = copy_at(); !due || now < *due) {
        return std::nullopt;
    }
    copy_at_.reset();
    mine_ = mine_ && !taken_;  // the others take a merged tree's file no sooner than this node
    taken_ = true;
    taken_with_ = members_;
    highest_running_ = running_version_;
    return text_of(*file_);
}

void InstallTimer::on_replaced(Instant now, std::uint64_t version, bool leaving) {
    same_version_ = version == running_version_;
    host_version_ = version;
    host_written_in_ = taken_ ? tree_written_in_ : 0;
    only_found_ = false;
    reload_at_ = now + (mine_ && !leaving ? kOthersWrite : kStillOldAfter);
}

void InstallTimer::on_found(Instant now, std::uint64_t version) {
    if (version > running_version_ && !reload_at_) {
        host_version_ = version;
        same_version_ = false;
        host_written_in_ = 0;
        only_found_ = true;
        reload_at_ = now + kStillOldAfter;
    }
}

void InstallTimer::on_running(std::uint64_t version) {
    running_version_ = version;
    highest_running_ = std::max(highest_running_, version);
    if (running_version_ >= host_version_ && !same_version_) {
        reload_at_.reset();
    }
}

void InstallTimer::reload_again(Instant now) {
    if (running_version_ < host_version_ || same_version_) {
        reload_at_ = now + kAskAgain;
    }
}

void InstallTimer::reload_later(Instant now) {
    if (running_version_ < host_version_ && !reload_at_) {
        reload_at_ = now + kStillOldAfter;
    }
}

bool InstallTimer::take_reload(Instant now) {
    const bool due = reload_at_ && now >= *reload_at_;
    if (due) {
        reload_at_.reset();
    }
    // A ring daemon that has not started yet will read the file by itself.
    return due && !(only_found_ && running_version_ == 0);
}

}  // namespace cfs
