// StatusGroup: hosts the StatusMember: connects it to the ring daemon, and passes on what it learns
// to .members and to rrdcached.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "cfs/core/status/status_member.h"
#include "cfs/daemon/api/rrd_writer.h"
#include "cfs/daemon/published.h"
#include "totem/ipc/client_transport.h"

namespace cfs {

class StatusGroup {
  public:
    struct Options {
        bool local = false;  // there is no group to join
        std::string door_suffix;
        std::string root;                              // of the host's paths
        std::function<void(const std::string&)> warn;  // called in any thread
    };
    // `published` outlives it.
    StatusGroup(const Options& options, Published& published);

    // Call run() when fd() is readable, at wake_at(), and after changing the store.
    [[nodiscard]] int fd() const noexcept { return transport_.fd(); }
    [[nodiscard]] std::optional<Instant> wake_at() const;
    void run(Instant now);
    // Call it before clients are served. A new node must not inherit the values of a removed one.
    void forget_reused_ids();
    // A client has used a call or a format that cfsd does not know.
    void note_unknown(Instant now, const std::string& what);

  private:
    void step(Instant now, const totem::client::Input& input);
    void publish_addresses();

    std::function<void(const std::string&)> warn_;
    Published* published_;
    totem::ipc::ClientTransport transport_;
    StatusMember member_;
    RrdWriter rrd_;
    bool to_open_;
    std::optional<Instant> member_wake_;
    Instant next_warning_{};
};

}  // namespace cfs
