#include "cfs/daemon/host_config.h"

#include <pthread.h>
#include <utility>

namespace cfs {

namespace client = totem::client;
using client::Door;

namespace {

constexpr std::chrono::seconds kOthersWrite{1};    // before the node that made the change asks
constexpr std::chrono::seconds kStillOldAfter{6};  // then a node whose ring daemon was missed asks
constexpr std::chrono::seconds kUnchangedFor{1};
constexpr std::chrono::seconds kRetryAfter{10};

}  // namespace

// What the thread needs, so that it may outlive its owner when a disk hangs.
struct HostConfig::Shared {
    CopyTarget target;  // only for the thread
    NodeId self = totem::kNoNode;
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
        if (!news && (!last.retry || changing)) {
            continue;
        }
        wanted = std::exchange(text, std::nullopt).value_or(wanted);
        target.self = self;
        lock.unlock();
        const Written written = copy_config(target, wanted);
        target.last_copy = written.problem.empty() ? wanted : target.last_copy;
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

void HostConfig::look(Instant now, const TreeView& tree, NodeId self, bool renamed) {
    const bool first = !std::exchange(looked_, true);
    EntryRef entry = tree.child(kRootInode, "corosync.conf");
    entry = entry && entry->is_directory() ? nullptr : entry;
    if ((entry ? entry->version : 0) == seen_version_) {
        return;
    }
    mine_ = entry && !first && entry->writer == self;
    seen_version_ = entry ? entry->version : 0;
    self_ = self;
    waiting_ = entry && entry->content.size() != 0 ? entry : nullptr;
    copy_at_ = waiting_ ? std::optional{now + kUnchangedFor} : std::nullopt;
    if (waiting_ && (first || renamed)) {
        start_copy();
    } else {
        const std::lock_guard lock(shared_->mutex);
        shared_->changing = true;
    }
}

void HostConfig::start_copy() {
    std::string text = text_of(*std::exchange(waiting_, nullptr));
    copy_at_.reset();
    const std::lock_guard lock(shared_->mutex);
    shared_->text = std::move(text);
    shared_->self = self_;
    shared_->changing = false;
    shared_->changed.notify_all();
}

void HostConfig::on_written(Instant now, const Written& written) {
    if (written.replaced) {
        same_version_ = written.version == running_version_;
        host_version_ = written.version;
        plan(now + (mine_ ? kOthersWrite : kStillOldAfter));
    }
}

void HostConfig::on_running(Instant /*now*/, std::uint64_t version) {
    running_version_ = version;
    if (running_version_ >= host_version_ && !same_version_) {
        ask_at_.reset();
    }
}

// ---- the reload ---------------------------------------------------------------------------------

void HostConfig::plan(Instant at) { ask_at_ = at; }

std::optional<Instant> HostConfig::wake_at() const {
    return totem::earlier(copy_at_, asking_ == Asking::kNo ? ask_at_ : std::nullopt);
}

void HostConfig::wake(Instant now, std::vector<client::Action>& actions) {
    if (copy_at_ && now >= *copy_at_) {
        start_copy();
    }
    if (asking_ == Asking::kNo && ask_at_ && now >= *ask_at_) {
        ask_at_.reset();
        asking_ = Asking::kConnecting;
        actions.emplace_back(client::Connect{Door::kCfg});
    }
}

std::string HostConfig::on_door(Instant now, const client::Input& input,
                                std::vector<client::Action>& actions) {
    constexpr std::chrono::milliseconds kAgain{100};
    if (std::holds_alternative<client::Connected>(input)) {
        asking_ = Asking::kAsked;
        request_ = client::cfg_reload();
        actions.emplace_back(client::Request{Door::kCfg, request_});
    } else if (std::holds_alternative<client::NotTaken>(input)) {
        asking_ = Asking::kNo;
        actions.emplace_back(client::Disconnect{Door::kCfg});
        plan(now + kAgain);
    } else if (const auto* reply = std::get_if<client::Reply>(&input)) {
        asking_ = Asking::kNo;
        actions.emplace_back(client::Disconnect{Door::kCfg});
        const auto header = client::decode_header(reply->bytes);
        if (header && header->error == client::Error::kTryAgain) {
            plan(now + kAgain);
            return {};
        }
        return header && header->error == client::Error::kOk
                   ? "the ring daemons have read the new corosync.conf"
                   : "the ring daemon refuses the new corosync.conf; its log says why";
    } else if (std::holds_alternative<client::ConnectFailed>(input) ||
               std::holds_alternative<client::Disconnected>(input)) {
        asking_ = Asking::kNo;
        return "the ring daemon does not answer; it reads the new corosync.conf when it starts";
    }
    return {};
}

}  // namespace cfs
