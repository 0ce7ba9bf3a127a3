#include "cfs/daemon/config/config_reissue.h"

#include <algorithm>
#include <ctime>
#include <memory>
#include <span>
#include <unistd.h>

#include "totem/core/text.h"
#include "totem/process/read_file.h"

namespace cfs {

using totem::process::Severity;

control::Reply ConfigReissue::answer() const {
    const auto text = totem::process::read_file(path_);
    return {.data = text ? *text : "", .next = files_->cluster().config_version};
}

void ConfigReissue::on_reply(std::uint32_t node, const std::string& body) {
    if (const auto reply = control::decode_reply(body)) {
        answers_[NodeId{node}] = {reply->data, reply->next};
        answered_ = true;
    }
}

void ConfigReissue::run(Instant now, const SavedConfig& saved) {
    const bool due = now >= check_at_;
    if (!std::exchange(answered_, false) && !due) {
        return;
    }
    check_at_ = due ? now + std::chrono::milliseconds(500) : check_at_;
    const Status status = files_->status();
    const EntryRef file = files_->snapshot()->child(kRootInode, "corosync.conf");
    if (file && file->content.digest() != facts_.content) {
        facts_.tree = text_of(*file);
        facts_.content = file->content.digest();
        facts_.highest_seen =
            std::max(facts_.highest_seen, config_version_of(facts_.tree).value_or(0));
        write_again_at_ = now;
    }
    facts_.saved = saved;
    facts_.lowest = !status.synced.empty() && status.synced.front() == NodeId{peers_->self()};
    if (!file || !status.in_sync || status.obstacle != Obstacle::kNone || now < write_again_at_ ||
        !may_update(facts_, files_->cluster().config_version)) {
        asking_since_.reset();
        answers_.clear();
        return;
    }
    if (due) {
        ask(now, status);
    }
    facts_.hosts.clear();
    for (const NodeId member : status.members) {
        if (answers_.contains(member)) {
            facts_.hosts.push_back(answers_[member]);
        }
    }
    facts_.complete = facts_.hosts.size() == status.members.size();
    if (const auto update = facts_.hosts.empty() ? std::nullopt : decide_update(facts_)) {
        write_again_at_ = now + std::chrono::seconds(10);
        write(*file, *update);
    }
}

void ConfigReissue::ask(Instant now, const Status& status) {
    asking_since_ = asking_since_.value_or(now);
    const std::string request = control::encode(control::Request{std::string(kCommand)});
    for (const NodeId member : status.members) {
        const std::uint32_t node = totem::raw(member);
        if (node == peers_->self()) {
            const control::Reply own = answer();
            answers_[member] = {own.data, own.next};
        } else if (peers_->reaches(node)) {
            peers_->send(now, {ControlPeers::Kind::kRequest, node, kTicket, request});
        } else if (now > *asking_since_ + std::chrono::seconds(10)) {
            answers_[member] = {};  // its release has no control group
        }
    }
}

// One write to the file's inode: readers see all of it or nothing, and it fails if an administrator
// has replaced the file meanwhile. A shorter text is padded with empty lines, which are then cut.
void ConfigReissue::write(const Entry& file, const TreeUpdate& update) {
    log_->write(Severity::kNotice, "CFS",
                totem::text("{} as config_version {}",
                            update.from_hosts ? "all members run a newer corosync.conf than the "
                                                "cluster's: writing it to the tree"
                                              : "an edit of corosync.conf is among the saved "
                                                "changes: writing the cluster's file again",
                            update.version));
    const auto text = std::make_shared<std::string>(update.text);
    text->resize(std::max(text->size(), facts_.tree.size()), '\n');
    const auto time = static_cast<std::uint64_t>(std::time(nullptr));
    const Truncate cut{file.inode, update.text.size()};
    const auto ignore = [](const Done&) {};
    const AuthorId self = files_->identify(static_cast<std::uint32_t>(::getpid()), ::geteuid(), {});
    const auto then = [this, time, cut, self, ignore,
                       padded = text->size() > cut.size](const Done& done) {
        if (done.refusal != Refusal::kNone || done.outcome.error == Errno::kStale) {
            return;
        }
        if (done.outcome.error != Errno::kOk) {
            log_->write(Severity::kError, "CFS",
                        totem::text("corosync.conf cannot be written (error {})",
                                    static_cast<int>(done.outcome.error)));
        } else if (padded) {
            files_->submit({.time = time, .change = cut, .author = self}, ignore);
        }
    };
    const Ranges all{{0, std::as_bytes(std::span(*text))}};
    files_->submit({.time = time, .change = Write{file.inode, all}, .owner = text, .author = self},
                   then);
}

}  // namespace cfs
