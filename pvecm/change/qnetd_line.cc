#include "pvecm/change/qnetd_line.h"

#include <cerrno>
#include <csignal>
#include <netdb.h>
#include <string_view>
#include <sys/socket.h>
#include <system_error>
#include <utility>

namespace pvecm {

namespace {

constexpr std::size_t kQnetdReplyBytesMax = 4096;

totem::Result<totem::net::FileDescriptor> connect_to_qnetd(const QnetdAddress& qnetd) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int error = ::getaddrinfo(qnetd.host.c_str(), qnetd.port.c_str(), &hints, &found);
        error != 0) {
        return std::unexpected{"its name does not resolve: " + std::string{::gai_strerror(error)}};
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
    return std::unexpected{"TCP port " + qnetd.port +
                           " does not answer: " + std::generic_category().message(error)};
}

// Removes it from the front of `bytes`, as far as it is there.
std::uint32_t take_qnetd_number(std::string_view& bytes, std::size_t size) {
    std::uint32_t value = 0;
    for (; size > 0 && !bytes.empty(); --size, bytes.remove_prefix(1)) {
        value = value << 8U | static_cast<unsigned char>(bytes.front());
    }
    return value;
}

// OpenSSL writes to its socket without MSG_NOSIGNAL.
template <typename Call>
int without_sigpipe(const Call& call) {
    const auto on_broken_pipe = std::signal(SIGPIPE, SIG_IGN);
    const int result = call();
    std::signal(SIGPIPE, on_broken_pipe);
    return result;
}

}  // namespace

std::string QnetdLine::number(std::uint32_t value, std::size_t bytes) {
    std::string text(bytes, '\0');
    for (; bytes > 0; value >>= 8U) {
        text[--bytes] = static_cast<char>(value & 0xFFU);
    }
    return text;
}

totem::Result<QnetdLine> QnetdLine::open(const QnetdAddress& qnetd, const std::string& cluster) {
    auto socket = connect_to_qnetd(qnetd);
    if (!socket) {
        return std::unexpected{socket.error()};
    }
    QnetdLine line(std::move(*socket));
    const auto reply = line.ask({Type::kPreinit, {{Option::kClusterName, cluster}}});
    if (!reply || reply->type != Type::kPreinitReply) {
        return std::unexpected{"TCP port " + qnetd.port +
                               " is open, but no corosync-qnetd answers there"};
    }
    return line;
}

totem::Result<void> QnetdLine::start_tls(X509* certificate, EVP_PKEY* key) {
    if (!send({Type::kStartTls})) {
        return std::unexpected{"corosync-qnetd has closed the connection"};
    }
    const std::unique_ptr<SSL_CTX, decltype(&::SSL_CTX_free)> settings(
        ::SSL_CTX_new(::TLS_client_method()), &::SSL_CTX_free);
    tls_.reset(::SSL_new(settings.get()));
    if (!tls_ || ::SSL_set_fd(tls_.get(), socket_.get()) != 1 ||
        (certificate != nullptr &&
         ::SSL_use_cert_and_key(tls_.get(), certificate, key, nullptr, 1) != 1)) {
        return std::unexpected{"OpenSSL cannot start a connection"};
    }
    without_sigpipe([this] { return ::SSL_connect(tls_.get()); });
    if (peer_certificate() == nullptr) {
        return std::unexpected{"corosync-qnetd offers no TLS. Start it without '-s off'"};
    }
    return {};
}

std::optional<QnetdLine::Message> QnetdLine::ask(Message message) {
    const auto head = send(std::move(message)) ? receive(6) : std::nullopt;
    if (!head) {
        return std::nullopt;
    }
    std::string_view rest = *head;
    Message reply{static_cast<Type>(take_qnetd_number(rest, 2))};
    const std::size_t size = take_qnetd_number(rest, 4);
    const auto body = size <= kQnetdReplyBytesMax ? receive(size) : std::nullopt;
    if (!body) {
        return std::nullopt;
    }
    for (rest = *body; !rest.empty();) {
        const auto option = static_cast<Option>(take_qnetd_number(rest, 2));
        const std::size_t length = take_qnetd_number(rest, 2);
        reply.options[option] = rest.substr(0, length);
        rest.remove_prefix(reply.options[option].size());
    }
    return reply;
}

// Each message has a sequence number, since some versions of qnetd overlook one without options.
bool QnetdLine::send(Message message) {
    message.options[Option::kSequenceNumber] = number(1, 4);
    std::string body;
    for (const auto& [option, value] : message.options) {
        body += number(std::to_underlying(option), 2) +
                number(static_cast<std::uint32_t>(value.size()), 2) + value;
    }
    const std::string bytes = number(std::to_underlying(message.type), 2) +
                              number(static_cast<std::uint32_t>(body.size()), 4) + body;
    if (!tls_) {
        return ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes);
    }
    const int size = static_cast<int>(bytes.size());
    return without_sigpipe([&] { return ::SSL_write(tls_.get(), bytes.data(), size); }) == size;
}

std::optional<std::string> QnetdLine::receive(std::size_t size) {
    std::string bytes(size, '\0');
    for (std::size_t done = 0; done < size;) {
        const auto read_tls = [&] {
            return ::SSL_read(tls_.get(), &bytes[done], static_cast<int>(size - done));
        };
        const ssize_t got = tls_ ? without_sigpipe(read_tls)
                                 : ::recv(socket_.get(), &bytes[done], size - done, MSG_WAITALL);
        if (got <= 0) {
            return std::nullopt;
        }
        done += static_cast<std::size_t>(got);
    }
    return bytes;
}

}  // namespace pvecm
