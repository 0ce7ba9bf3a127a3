#include "totemctl/notify/peers.h"

#include <algorithm>
#include <corosync/cpg.h>
#include <poll.h>
#include <span>
#include <string_view>
#include <sys/uio.h>
#include <thread>
#include <utility>

#include "totem/host/daemon_owner.h"

namespace totemctl::notify {

// One life of the ring daemon.
class Peers::Connection {
  public:
    explicit Connection(Shared& shared) : shared_(&shared) {}

    void run() {
        cpg_callbacks_t callbacks{on_message, on_change};
        if (::cpg_initialize(&handle_, &callbacks) != CS_OK) {
            return;
        }
        constexpr std::string_view kGroup = "quorate_notify";
        cpg_name name{.length = kGroup.size(), .value = {}};
        kGroup.copy(name.value, kGroup.size());
        pollfd input{-1, POLLIN, 0};
        bool works = ::cpg_context_set(handle_, this) == CS_OK &&
                     ::cpg_local_get(handle_, &self_) == CS_OK &&
                     ::cpg_fd_get(handle_, &input.fd) == CS_OK &&
                     totem::host::daemon_is_trusted(input.fd) &&
                     ::cpg_join(handle_, &name) == CS_OK;
        while (works) {
            constexpr int kPollMillis = 250;
            const bool readable = ::poll(&input, 1, kPollMillis) > 0;
            works = (!readable || ::cpg_dispatch(handle_, CS_DISPATCH_ALL) == CS_OK) &&
                    (input.revents & (POLLHUP | POLLERR)) == 0 && send();
        }
        ::cpg_finalize(handle_);
        const std::scoped_lock lock(shared_->mutex);
        shared_->received.clear();
    }

  private:
    static Connection& of(cpg_handle_t handle) {
        void* context = nullptr;
        ::cpg_context_get(handle, &context);
        return *static_cast<Connection*>(context);
    }

    // NOLINTNEXTLINE(readability-function-size): libcpg's signature
    static void on_message(cpg_handle_t handle, const cpg_name* /*group*/, std::uint32_t node,
                           std::uint32_t /*pid*/, void* bytes, std::size_t size) {
        const Connection& self = of(handle);
        const std::scoped_lock lock(self.shared_->mutex);
        if (node != self.self_) {
            self.shared_->received[totem::NodeId{node}] = {std::chrono::steady_clock::now(),
                                                           {static_cast<const char*>(bytes), size}};
        }
    }

    // NOLINTNEXTLINE(readability-function-size): libcpg's signature
    static void on_change(cpg_handle_t handle, const cpg_name* /*group*/,
                          const cpg_address* /*members*/, std::size_t /*member_count*/,
                          const cpg_address* left, std::size_t left_count,
                          const cpg_address* /*joined*/, std::size_t /*joined_count*/) {
        Shared& shared = *of(handle).shared_;
        const std::scoped_lock lock(shared.mutex);
        for (const cpg_address& address : std::span(left, left_count)) {
            shared.received.erase(totem::NodeId{address.nodeid});
        }
    }

    // Returns false if the connection is lost.
    bool send() {
        std::unique_lock lock(shared_->mutex);
        if (!shared_->outgoing.empty()) {
            unsent_ = std::exchange(shared_->outgoing, {});
        }
        lock.unlock();
        const iovec part{unsent_.data(), unsent_.size()};
        const cs_error_t error =
            unsent_.empty() ? CS_OK : ::cpg_mcast_joined(handle_, CPG_TYPE_AGREED, &part, 1);
        if (error == CS_OK) {
            unsent_.clear();
        }
        return error == CS_OK || error == CS_ERR_TRY_AGAIN;
    }

    Shared* shared_;
    cpg_handle_t handle_ = 0;
    unsigned self_ = 0;
    std::string unsent_;
};

Peers::Peers() {
    std::thread([shared = shared_] {
        for (;; std::this_thread::sleep_for(std::chrono::seconds(1))) {
            Connection(*shared).run();
        }
    }).detach();
}

void Peers::announce(std::string text) {
    const std::scoped_lock lock(shared_->mutex);
    shared_->outgoing = std::move(text);
}

std::map<totem::NodeId, std::string> Peers::announcements() const {
    constexpr std::chrono::seconds kSilent{30};
    const std::scoped_lock lock(shared_->mutex);
    std::map<totem::NodeId, std::string> texts;
    for (const auto& [node, received] : shared_->received) {
        if (std::chrono::steady_clock::now() - received.at < kSilent) {
            texts.emplace(node, received.text);
        }
    }
    return texts;
}

}  // namespace totemctl::notify
