// KnetAgent: transport knet in the daemon. It gives libknet the configuration and the keys, and
// writes its messages to the log.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "totem/group/stack.h"
#include "totem/ipc/line_limit.h"
#include "totem/net/knet_transport.h"
#include "totem/process/log.h"
#include "totem/process/process.h"
#include "totemd/configuration.h"
#include "totemd/options.h"
#include "totemd/services.h"

namespace totem::daemon {

class KnetAgent {
  public:
    // All must outlive the agent.
    KnetAgent(net::ReadySet& ready, FramePool& pool, Services& services, process::Log& log)
        : services_(&services), log_(&log), transport_(ready, pool) {}

    [[nodiscard]] net::KnetTransport& transport() noexcept { return transport_; }

    // `setup` needs only its listener and intercept.
    [[nodiscard]] std::optional<process::Failure> open(const Configuration& configuration,
                                                       const CommandLine& command_line,
                                                       net::KnetTransport::Setup setup);
    // Applies a reload, and starts the change to its key. After an error, which is a line for the
    // log, nothing has changed.
    [[nodiscard]] std::string reconfigure(const Reloaded& fresh);
    // Puts the keys of Services::keys() in force. False: libknet refused, and the node must stop.
    [[nodiscard]] bool use_keys();
    // After the log has been configured.
    void follow_log_level();
    // Takes one step towards the ping timers that the ring needs. Calls must be over a second
    // apart, because libknet applies a new timeout only once a second.
    void follow_fast_exclusion(const group::Stack& stack);

  private:
    // A timeout that is shortened together with the interval would expire on a healthy link.
    enum class Pings : std::uint8_t { kUsual, kFastInterval, kFast };
    struct Settings {
        net::KnetConfig usual;
        std::vector<config::KnetLinkConfig> fast;  // parallel to usual.links
    };

    [[nodiscard]] static Settings settings_of(const Configuration& configuration);
    [[nodiscard]] std::string configure(Settings settings, Pings pings);
    void add_key(const net::KnetCrypto& crypto);
    void show_key_ids();
    void write_log(const net::KnetLogLine& line);

    Services* services_;
    process::Log* log_;
    std::map<group::KeyName, net::KnetCrypto> keys_;  // those in force, and that of the file
    group::KeyName configured_{};
    Settings settings_;
    Pings pings_ = Pings::kUsual;
    ipc::LineLimit line_limit_;
    net::KnetTransport transport_;  // last: it logs while it closes
};

}  // namespace totem::daemon
