#include "sim/node/tree_config.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>

#include "cfs/core/config/config_file.h"

namespace sim {

namespace {

constexpr const char* kConfigName = "corosync.conf";
// Both as in cfsd.
constexpr std::chrono::seconds kCopyAgain{10};
constexpr std::chrono::seconds kCheckAgain{1};

cfs::SavedConfig config_among(const std::vector<cfs::AsideEntry>& entries) {
    const auto found =
        std::ranges::find(entries, std::string("/") + kConfigName, &cfs::AsideEntry::path);
    if (found == entries.end() || !found->entry) {
        return {};
    }
    return {cfs::config_version_of(cfs::text_of(*found->entry)).value_or(0),
            found->entry->content.digest()};
}

}  // namespace

void TreeConfig::reset() { life_ = {}; }

void TreeConfig::see(Instant now, const cfs::TreeView& tree, const cfs::Status& status) {
    life_.timer.set_in_sync(status.in_sync);
    life_.timer.set_members(now, status.members);
    life_.timer.look(now, tree, id_of(node_), false);
    const cfs::EntryRef file = tree.child(cfs::kRootInode, kConfigName);
    if (const cfs::Digest content = file ? file->content.digest() : cfs::Digest{};
        content != life_.content) {
        life_.content = content;
        life_.text = file ? cfs::text_of(*file) : std::string();
        life_.unused = false;
        life_.highest_seen =
            std::max(life_.highest_seen, cfs::config_version_of(life_.text).value_or(0));
    }
    if (!std::exchange(life_.started, true) && life_.text == host_->on_disk()) {
        life_.last_copy = life_.text;
        life_.timer.on_found(now, cfs::config_version_of(life_.text).value_or(0));
    }
    const bool writable = status.obstacle == cfs::Obstacle::kNone;
    if (writable && !life_.writable) {
        life_.check_at = now;
    }
    life_.writable = writable;
    life_.lowest = !status.synced.empty() && status.synced.front() == id_of(node_);
    life_.regular = status.commits_config;
    life_.members = status.members;
}

std::optional<Instant> TreeConfig::due() const {
    std::optional<Instant> due = totem::earlier(life_.timer.copy_at(), life_.timer.reload_at());
    if (life_.timer.copy_is_current()) {
        due = totem::earlier(due, life_.copy_again_at);
    }
    if (life_.ticket == 0) {
        due = life_.wanted ? Instant{} : totem::earlier(due, life_.check_at);
    }
    return due;
}

void TreeConfig::copy(Instant now, const std::string& text) {
    using Action = cfs::InstallVerdict::Action;
    const cfs::InstallVerdict verdict = cfs::decide_install(
        {text, host_->on_disk(), life_.last_copy, life_.members, false, life_.regular});
    const Action action = verdict.action;
    const std::uint64_t version = cfs::config_version_of(text).value_or(0);
    life_.copy_again_at.reset();
    if (action == Action::kFound) {
        life_.timer.on_found(now, version);
    } else if (action == Action::kInstall && host_->store_from_tree(now, text, verdict.committed)) {
        const auto file = totem::config::parse(text, "corosync.conf");
        life_.timer.on_replaced(now, version, cfs::goes_on_without(file, id_of(node_)));
    } else if (action != Action::kRefuse) {
        life_.copy_again_at = now + kCopyAgain;
    }
    life_.unused = text != host_->on_disk();
    life_.last_copy = life_.unused ? life_.last_copy : text;
}

std::optional<std::string> TreeConfig::own_write(Instant now) {
    if (life_.text.empty()) {
        return life_.lowest ? std::optional(host_->on_disk()) : std::nullopt;
    }
    cfs::UpdateFacts facts{.tree = life_.text,
                           .content = life_.content,
                           .highest_seen = life_.highest_seen,
                           .lowest = life_.lowest};
    for (const auto& [id, aside] : disk_->asides()) {
        const cfs::SavedConfig saved = config_among(aside->entries);
        facts.saved = saved.version >= facts.saved.version ? saved : facts.saved;
    }
    if (!cfs::may_update(facts, life_.running)) {
        return std::nullopt;
    }
    life_.check_at = now + kCheckAgain;
    for (const TreeConfig* peer : peers_) {
        if (std::ranges::count(life_.members, id_of(peer->node_)) != 0) {
            facts.hosts.push_back({peer->host_->on_disk(), peer->life_.running});
        }
    }
    auto update = cfs::decide_update(facts);
    return update ? std::optional(std::move(update->text)) : std::nullopt;
}

std::optional<FileCallers::Act> TreeConfig::act(Instant now, const cfs::TreeView& tree,
                                                const FilePlace& place) {
    if (const auto text = life_.timer.take_copy(now)) {
        copy(now, *text);
    } else if (life_.timer.copy_is_current() && life_.copy_again_at &&
               now >= *life_.copy_again_at) {
        copy(now, life_.text);
    }
    if (life_.timer.take_reload(now)) {
        host_->request(now, HostCommand::kAskAllToReload);
    }
    if (life_.ticket != 0) {
        return std::nullopt;
    }
    const cfs::EntryRef file = tree.child(cfs::kRootInode, kConfigName);
    std::optional<std::string> text = std::exchange(life_.wanted, std::nullopt);
    if (!text && life_.check_at && now >= *life_.check_at) {
        life_.check_at.reset();
        text = life_.writable ? own_write(now) : std::nullopt;
    }
    if (!text) {
        return std::nullopt;
    }
    // Between the tickets of FileCallers and those of Churner.
    life_.ticket = kTickets * (node_ + 1) + kTickets / 8 + writes_++;
    const auto request = std::make_shared<FileWish>();
    request->name = kConfigName;
    if (file) {
        text->resize(std::max<std::size_t>(text->size(), file->content.size()), '\n');
        const auto bytes = std::as_bytes(std::span(*text));
        request->data.assign(bytes.begin(), bytes.end());
        request->opened.push_back({file->inode, place, "/" + request->name});
        request->change = cfs::Write{file->inode, {{0, request->data}}};
    } else {
        request->opened.push_back({cfs::kRootInode, place, ""});
        request->change = cfs::Create{cfs::kRootInode, request->name, false};
    }
    return FileCallers::Act{0, life_.ticket, request};
}

void TreeConfig::answered(Instant now, const cfs::Answer& answer) {
    if (answer.ticket == life_.ticket) {
        life_.ticket = 0;
        const bool done =
            answer.refusal == cfs::Refusal::kNone && answer.outcome.error == cfs::Errno::kOk;
        life_.check_at = done ? now : now + kCheckAgain;
    }
}

}  // namespace sim
