// KnetSetup: gives transport knet its configuration and its keys, and writes its lines to the log.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "totem/ipc/line_limit.h"
#include "totem/net/knet_transport.h"
#include "totem/process/log.h"
#include "totem/process/process.h"
#include "totemd/configuration.h"
#include "totemd/services.h"

namespace totem::daemon {

class KnetSetup {
  public:
    // All must outlive it.
    struct Parts {
        boost::asio::io_context& io;
        net::Networks& networks;
        FramePool& pool;
        Services& services;
        process::Log& log;
    };
    explicit KnetSetup(const Parts& parts);

    [[nodiscard]] net::KnetTransport& transport() noexcept { return transport_; }
    // With the key of the configuration.
    [[nodiscard]] knet::Protection protection() const;

    // Opens the transport or applies a reload, which starts the change to `crypto`. After an error,
    // which is a line for the log, nothing has changed.
    [[nodiscard]] std::string configure(const Configuration& configuration,
                                        const net::KnetCrypto& crypto,
                                        std::vector<net::LinkConfig> links,
                                        net::LinkListener& listener);
    // The same with the keys as they are.
    [[nodiscard]] std::string configure(const Configuration& configuration,
                                        std::vector<net::LinkConfig> links,
                                        net::LinkListener& listener);
    // Puts the keys of Services::keys() in force.
    void use_keys();

  private:
    struct Key {
        std::string algorithms;
        std::shared_ptr<net::KnetCipher> cipher;
    };

    void show_key_ids();
    void write_log(const net::KnetLogLine& line);

    Services* services_;
    process::Log* log_;
    std::map<group::KeyName, Key> keys_;  // those in force, and that of the file
    group::KeyName configured_{};
    ipc::LineLimit line_limit_;
    net::KnetTransport transport_;
};

}  // namespace totem::daemon
