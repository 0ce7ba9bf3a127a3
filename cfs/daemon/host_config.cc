#include "cfs/daemon/host_config.h"

#include <pthread.h>
#include <utility>

namespace cfs {

namespace client = totem::client;
using client::Door;

namespace {

constexpr std::chrono::seconds kOthersWrite{1};    // before the node that made the change asks
constexpr std::chrono::seconds kStillOldAfter{6};  // then a node whose ring daemon was missed asks

}  // namespace

// What the thread needs, so that it may outlive its owner when a disk hangs.
struct HostConfig::Shared {
    std::string path;
    std::string root;
    std::function<void(Written)> done;  // by mutex; empty once the owner is gone
    std::mutex mutex;
    std::condition_variable changed;
    std::optional<std::string> text;  // to be copied
    bool ended = false;

    void run();
};

void HostConfig::Shared::run() {
    std::unique_lock lock(mutex);
    for (;;) {
        changed.wait(lock, [this] { return ended || text; });
        if (ended) {
            return;
        }
        const std::string wanted = std::move(*text);
        text.reset();
        lock.unlock();
        Written written = copy_config(path, wanted, root);
        lock.lock();
        if (done) {
            done(std::move(written));
        }
    }
}

HostConfig::HostConfig(std::string path, std::function<void(Written)> done, std::string root)
    : shared_(std::make_shared<Shared>()) {
    shared_->path = std::move(path);
    shared_->root = std::move(root);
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

void HostConfig::look(Instant /*now*/, const TreeView& tree, NodeId self) {
    const EntryRef entry = tree.child(kRootInode, "corosync.conf");
    if (!entry || entry->is_directory() || entry->version == seen_version_) {
        return;
    }
    mine_ = seen_version_ != 0 && entry->writer == self;
    seen_version_ = entry->version;
    std::string text = text_of(*entry);
    if (text.empty()) {
        return;  // made, and not written yet
    }
    const std::lock_guard lock(shared_->mutex);
    shared_->text = std::move(text);
    shared_->changed.notify_all();
}

void HostConfig::on_written(Instant now, const Written& written) {
    if (written.replaced) {
        host_version_ = written.version;
        plan(now + (mine_ ? kOthersWrite : kStillOldAfter));
    }
}

void HostConfig::on_running(Instant /*now*/, std::uint64_t version) {
    running_version_ = version;
    if (running_version_ >= host_version_) {
        ask_at_.reset();
    }
}

// ---- the reload ---------------------------------------------------------------------------------

void HostConfig::plan(Instant at) { ask_at_ = at; }

std::optional<Instant> HostConfig::wake_at() const {
    return asking_ == Asking::kNo ? ask_at_ : std::nullopt;
}

void HostConfig::wake(Instant now, std::vector<client::Action>& actions) {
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
