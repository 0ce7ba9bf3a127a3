// Executor: steps a Reconciler, and carries out its effects on a host. totemd and the simulator
// differ only in their Executor::Host.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "reconfig/rejoin/reconciler.h"

namespace reconfig::rejoin {

// The host's corosync.conf, at the moment when a fetched one is to replace it.
struct HostFile {
    std::string_view text;
    std::uint64_t version = 0;
    bool changed = false;  // since the daemon last read it, by an administrator or by cfsd
};
enum class Installation : std::uint8_t { kKeep, kReplace, kSaveAndReplace };
[[nodiscard]] Installation plan_installation(const HostFile& present, const Fetched& file);

class Executor {
  public:
    // Between attempts to store a file that runs from memory.
    static constexpr Duration kStoreAgain = std::chrono::seconds(2);

    enum class Record : std::uint8_t { kConfirmed, kOrigin };
    enum class Outcome : std::uint8_t { kRefused, kInMemory, kStored };

    class Host {
      public:
        Host() = default;
        Host(const Host&) = delete;
        Host& operator=(const Host&) = delete;
        Host(Host&&) = delete;
        Host& operator=(Host&&) = delete;
        virtual ~Host() = default;

        virtual void send(const Outgoing& outgoing) = 0;
        virtual void report(const Notice& notice) = 0;
        // Nothing waits for the disk.
        virtual void write(Record record, std::string text) = 0;
        virtual void reset_expected() = 0;
        virtual void set_former_votes(
            const std::optional<votequorum::FormerVotes::Table>& votes) = 0;
        // Checks the file, follows plan_installation(), and later calls on_installed().
        virtual void install(Fetched file) = 0;
    };

    // Both must outlive it.
    Executor(Reconciler& core, Host& host) : core_(&core), host_(&host), written_(core.origin()) {}

    // `effects` are those of Reconciler::on_message(). Returns when to call it again at the latest.
    [[nodiscard]] Instant step(Instant now, const RingState& ring, Effects effects);
    // False if another attempt to store the running file has failed, which changes nothing.
    // Otherwise the host reports the outcome, and loads the file unless it has refused it.
    [[nodiscard]] bool on_installed(Instant now, const Fetched& file, Outcome outcome);

  private:
    void write_origin();

    Reconciler* core_;
    Host* host_;
    Origin written_;
    std::optional<Fetched> waiting_;  // for the end of the installation that is under way
    bool installing_ = false;
    bool rival_on_disk_ = false;  // while a file runs from memory
    Instant store_again_at_{};
};

}  // namespace reconfig::rejoin
