// QnetdLine: a client's connection to corosync-qnetd, for a few questions.
//
// A message has a type of 2 bytes, a length of 4, and options with a type and a length of 2 each.
// All numbers are big-endian. A client names its cluster, reads the reply, and may ask for TLS.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <openssl/ssl.h>
#include <optional>
#include <string>

#include "pvecm/change/qnetd_probe.h"
#include "totem/core/result.h"
#include "totem/net/file_descriptor.h"

namespace pvecm {

class QnetdLine {
  public:
    enum class Type : std::uint16_t { kPreinit, kPreinitReply, kStartTls, kInit };
    enum class Option : std::uint16_t {
        kSequenceNumber = 0,
        kClusterName = 1,
        kErrorCode = 6,
        kNodeId = 9,
        kAlgorithm = 11,
        kHeartbeat = 12,
        kRingId = 13,
        kTieBreaker = 21,
    };
    using Options = std::map<Option, std::string>;
    struct Message {
        Type type{};
        Options options{};
    };

    [[nodiscard]] static std::string number(std::uint32_t value, std::size_t bytes);

    // The error is a clause.
    [[nodiscard]] static totem::Result<QnetdLine> open(const QnetdAddress& qnetd,
                                                       const std::string& cluster);

    // Without a certificate and its key, qnetd breaks off. It has sent its own certificate by then.
    // The error is a clause.
    [[nodiscard]] totem::Result<void> start_tls(X509* certificate = nullptr,
                                                EVP_PKEY* key = nullptr);
    // After start_tls() has succeeded.
    [[nodiscard]] X509* peer_certificate() const { return ::SSL_get0_peer_certificate(tls_.get()); }

    // Empty without a proper reply.
    [[nodiscard]] std::optional<Message> ask(Message message);

  private:
    explicit QnetdLine(totem::net::FileDescriptor socket) : socket_(std::move(socket)) {}
    [[nodiscard]] bool send(Message message);
    [[nodiscard]] std::optional<std::string> receive(std::size_t size);

    totem::net::FileDescriptor socket_;
    std::unique_ptr<SSL, decltype(&::SSL_free)> tls_{nullptr, &::SSL_free};
};

}  // namespace pvecm
