#include "pvecm/change/qnetd_probe.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <memory>
#include <netdb.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <string_view>
#include <sys/socket.h>
#include <system_error>

#include "totem/core/result.h"
#include "totem/net/file_descriptor.h"

namespace pvecm {

namespace {

// A message has a type of 2 bytes, a length of 4, and options with a type and a length of 2 each.
// All numbers are big-endian. A client names its cluster, reads the reply, and asks for TLS.
constexpr std::string_view kQnetdPreinit{"\0\0\0\0\0\x09\0\x01\0\x05pvecm", 15};
constexpr std::string_view kQnetdPreinitReply{"\0\x01\0\0\0", 5};  // and the length's last byte
constexpr std::string_view kQnetdStartTls{"\0\x02\0\0\0\0", 6};

totem::Result<totem::net::FileDescriptor, std::string> connect_to_qnetd(const QnetdAddress& qnetd) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int error = ::getaddrinfo(qnetd.host.c_str(), qnetd.port.c_str(), &hints, &found);
        error != 0) {
        return totem::Unexpected{"its name does not resolve: " +
                                 std::string{::gai_strerror(error)}};
    }
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, &::freeaddrinfo);
    const timeval limit{5, 0};
    int error = 0;
    for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
        totem::net::FileDescriptor socket(::socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
        if (socket.valid() &&
            ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) == 0 &&
            ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) == 0 &&
            ::connect(socket.get(), each->ai_addr, each->ai_addrlen) == 0) {
            return socket;
        }
        error = errno == EINPROGRESS ? ETIMEDOUT : errno;
    }
    return totem::Unexpected{"TCP port " + qnetd.port +
                             " does not answer: " + std::generic_category().message(error)};
}

bool send_to_qnetd(int socket, std::string_view bytes) {
    return ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes);
}

totem::Result<totem::net::FileDescriptor, std::string> greet_qnetd(const QnetdAddress& qnetd) {
    auto socket = connect_to_qnetd(qnetd);
    if (!socket) {
        return socket;
    }
    std::array<char, 256> reply{};
    const auto receive = [&](std::size_t size) {
        return ::recv(socket->get(), reply.data(), size, MSG_WAITALL) == static_cast<ssize_t>(size);
    };
    constexpr std::size_t kKnown = kQnetdPreinitReply.size();
    if (send_to_qnetd(socket->get(), kQnetdPreinit) && receive(kKnown + 1) &&
        std::string_view(reply.data(), kKnown) == kQnetdPreinitReply &&
        receive(static_cast<unsigned char>(reply[kKnown]))) {
        return socket;
    }
    return totem::Unexpected{"TCP port " + qnetd.port +
                             " is open, but no corosync-qnetd answers there"};
}

bool is_issued_by(X509* certificate, const std::string& authority) {
    const std::unique_ptr<BIO, decltype(&::BIO_free)> text(::BIO_new_mem_buf(authority.c_str(), -1),
                                                           &::BIO_free);
    const std::unique_ptr<X509, decltype(&::X509_free)> issuer(
        ::PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), &::X509_free);
    return issuer && ::X509_verify(certificate, ::X509_get0_pubkey(issuer.get())) == 1;
}

}  // namespace

std::optional<std::string> check_qnetd_answers(const QnetdAddress& qnetd) {
    const auto socket = greet_qnetd(qnetd);
    return socket ? std::nullopt : std::optional{socket.error()};
}

std::optional<std::string> check_qnetd(const QnetdAddress& qnetd, const std::string& authority) {
    const auto socket = greet_qnetd(qnetd);
    if (!socket) {
        return socket.error();
    }
    if (!send_to_qnetd(socket->get(), kQnetdStartTls)) {
        return "corosync-qnetd has closed the connection";
    }
    const std::unique_ptr<SSL_CTX, decltype(&::SSL_CTX_free)> settings(
        ::SSL_CTX_new(::TLS_client_method()), &::SSL_CTX_free);
    const std::unique_ptr<SSL, decltype(&::SSL_free)> tls(::SSL_new(settings.get()), &::SSL_free);
    if (!tls || ::SSL_set_fd(tls.get(), socket->get()) != 1) {
        return "OpenSSL cannot start a connection";
    }
    // qnetd breaks off, since this client has no certificate. It has sent its own by then.
    const auto on_broken_pipe = std::signal(SIGPIPE, SIG_IGN);
    ::SSL_connect(tls.get());
    std::signal(SIGPIPE, on_broken_pipe);
    X509* certificate = ::SSL_get0_peer_certificate(tls.get());
    if (certificate == nullptr) {
        return "corosync-qnetd offers no TLS. Start it without '-s off'";
    }
    if (!is_issued_by(certificate, authority)) {
        return kQnetdHasOtherDatabase;
    }
    return std::nullopt;
}

}  // namespace pvecm
