#include "cfs/daemon/host_config.h"

#include <algorithm>
#include <pthread.h>
#include <utility>

namespace cfs {

namespace client = totem::client;
using client::Door;

namespace {

constexpr std::chrono::seconds kRetryAfter{10};
// The three syncs of a copy fit into the second before the reload.
constexpr totem::Duration kSyncWaitMin = std::chrono::milliseconds(300);

}  // namespace

// What the thread needs, so that it may outlive its owner when a disk hangs.
struct HostConfig::Shared {
    CopyTarget target;  // only for the thread
    NodeId self = totem::kNoNode;
    bool committed = false;
    std::vector<NodeId> members;
    bool repair_only = false;
    std::optional<totem::Duration> disk_wait;
    std::function<void(Written)> done;  // by mutex; empty once the owner is gone
    std::mutex mutex;
    std::condition_variable changed;
    std::optional<std::string> text;  // to be copied
    bool changing = false;            // the last text is out of date: no retry
    bool ended = false;

    void run();
};

void HostConfig::Shared::run() {
    std::unique_lock lock(mutex);
    std::string wanted;
    Written last;
    for (;;) {
        const bool news = changed.wait_for(lock, last.retry ? kRetryAfter : std::chrono::hours{1},
                                           [this] { return ended || text; });
        if (ended) {
            return;
        }
        if (!news && (!last.retry || (changing && !repair_only))) {
            continue;
        }
        wanted = std::exchange(text, std::nullopt).value_or(wanted);
        target.committed = committed;
        target.self = self;
        target.members = members;
        target.repair_only = repair_only;
        target.disk_wait = disk_wait;
        lock.unlock();
        const Written written = copy_config(target, wanted);
        if (written.replaced || written.found) {
            target.last_copy = wanted;
        }
        lock.lock();
        if (done && (news || written.problem != last.problem)) {
            done(written);
        }
        last = written;
    }
}

HostConfig::HostConfig(std::string path, std::function<void(Written)> done, std::string root)
    : shared_(std::make_shared<Shared>()) {
    shared_->target.path = std::move(path);
    shared_->target.root = std::move(root);
    shared_->done = std::move(done);
    std::thread thread([shared = shared_] { shared->run(); });
    ::pthread_setname_np(thread.native_handle(), "cfsd-config");
    thread.detach();
}

HostConfig::~HostConfig() {
    const std::lock_guard lock(shared_->mutex);
    shared_->ended = true;
    shared_->done = {};
    shared_->changed.notify_all();
}

void HostConfig::repair(const TreeView& tree) {
    const EntryRef file = tree.child(kRootInode, "corosync.conf");
    if (file && !file->is_directory() && file->content.size() != 0) {
        const std::lock_guard lock(shared_->mutex);
        shared_->text = text_of(*file);
        shared_->repair_only = true;
        shared_->changed.notify_all();
    }
}

void HostConfig::on_status(Instant now, bool in_sync, const std::vector<NodeId>& members) {
    timer_.set_in_sync(in_sync);
    timer_.set_members(now, members);
    {
        const std::lock_guard lock(shared_->mutex);
        shared_->members = members;
    }
    follow_timer(now);
}

void HostConfig::set_disk_wait(std::optional<totem::Duration> wait) {
    const std::lock_guard lock(shared_->mutex);
    shared_->disk_wait = wait ? std::optional(std::max(*wait, kSyncWaitMin)) : std::nullopt;
}

void HostConfig::look(Instant now, const TreeView& tree, NodeId self, bool renamed) {
    self_ = self;
    timer_.look(now, tree, self, renamed);
    follow_timer(now);
}

void HostConfig::follow_timer(Instant now) {
    auto text = timer_.take_copy(now);
    const std::lock_guard lock(shared_->mutex);
    shared_->changing = !timer_.copy_is_current();
    if (text) {
        shared_->text = std::move(text);
        shared_->self = self_;
        shared_->committed = regular_;
        shared_->repair_only = false;
        shared_->changed.notify_all();
    }
}

void HostConfig::on_written(Instant now, const Written& written) {
    logged_silence_ = false;
    if (written.replaced) {
        timer_.on_replaced(now, written.version, written.leaving);
    } else if (written.found) {
        timer_.on_found(now, written.version);
    }
}

void HostConfig::on_running(Instant /*now*/, std::uint64_t version) { timer_.on_running(version); }

// ---- the reload ---------------------------------------------------------------------------------

std::optional<Instant> HostConfig::wake_at() const {
    return totem::earlier(timer_.copy_at(),
                          asking_ == Asking::kNo ? timer_.reload_at() : std::nullopt);
}

void HostConfig::wake(Instant now, std::vector<client::Action>& actions) {
    if (timer_.copy_at()) {
        follow_timer(now);
    }
    if (asking_ == Asking::kNo && timer_.take_reload(now)) {
        asking_ = Asking::kConnecting;
        actions.emplace_back(client::Connect{Door::kCfg});
    }
}

std::string HostConfig::on_door(Instant now, const client::Input& input,
                                std::vector<client::Action>& actions) {
    if (std::holds_alternative<client::Connected>(input)) {
        asking_ = Asking::kAsked;
        request_ = client::cfg_reload(timer_.written_in());
        actions.emplace_back(client::Request{Door::kCfg, request_});
    } else if (std::holds_alternative<client::NotTaken>(input)) {
        asking_ = Asking::kNo;
        actions.emplace_back(client::Disconnect{Door::kCfg});
        timer_.reload_again(now);
    } else if (const auto* reply = std::get_if<client::Reply>(&input)) {
        asking_ = Asking::kNo;
        actions.emplace_back(client::Disconnect{Door::kCfg});
        const auto header = client::decode_header(reply->bytes);
        if (header && header->error == client::Error::kTryAgain) {
            timer_.reload_again(now);
            return {};
        }
        return header && header->error == client::Error::kOk
                   ? "the ring daemons have read the new corosync.conf"
                   : "the ring daemon refuses the new corosync.conf; its log says why";
    } else if (std::holds_alternative<client::ConnectFailed>(input) ||
               std::holds_alternative<client::Disconnected>(input)) {
        asking_ = Asking::kNo;
        const auto* failed = std::get_if<client::ConnectFailed>(&input);
        if (failed != nullptr && failed->error == client::Error::kTryAgain) {
            timer_.reload_again(now);
        } else {
            timer_.reload_later(now);
        }
        if (!std::exchange(logged_silence_, true)) {
            return "the ring daemon does not answer; cfsd asks it again until it runs with the new "
                   "corosync.conf";
        }
    }
    return {};
}

}  // namespace cfs
