#include "cfs/control/client.h"

#include <cerrno>
#include <system_error>

#include "cfs/control/socket.h"
#include "totem/core/text.h"
#include "totem/net/file_descriptor.h"

namespace cfs::control {

namespace {

using Kind = CallError::Kind;

std::unexpected<CallError> call_failed(const std::string& path, std::chrono::seconds timeout) {
    const int error = errno;
    if (error == ENOENT || error == ECONNREFUSED) {
        return std::unexpected{CallError{
            Kind::kNoServer,
            "cfsd does not listen on " + path + ": start or restart it (systemctl restart cfsd)"}};
    }
    if (error == EAGAIN) {
        return std::unexpected{CallError{
            Kind::kNoReply, totem::text("cfsd did not answer within {} s", timeout.count())}};
    }
    return std::unexpected{
        CallError{Kind::kNoReply, path + ": " + std::generic_category().message(error)}};
}

}  // namespace

totem::Result<Reply, CallError> call(const std::string& socket_path, const Request& request,
                                     std::chrono::seconds timeout) {
    const auto address = Address::of(socket_path);
    if (!address) {
        return std::unexpected{
            CallError{Kind::kNoServer, "'" + socket_path + "' cannot be the path of a socket"}};
    }
    const totem::net::FileDescriptor socket(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
    const timeval limit{timeout.count(), 0};
    const std::string sent = encode(request);
    if (socket.get() < 0 ||
        ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) != 0 ||
        ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) != 0 ||
        ::connect(socket.get(), address->generic(), sizeof address->value) != 0 ||
        ::send(socket.get(), sent.data(), sent.size(), MSG_NOSIGNAL) < 0) {
        return call_failed(socket_path, timeout);
    }
    std::string bytes(kReplyBytesMax + 1, '\0');
    const ssize_t size = ::recv(socket.get(), bytes.data(), bytes.size(), 0);
    if (size < 0) {
        return call_failed(socket_path, timeout);
    }
    if (size == 0) {
        return std::unexpected{CallError{Kind::kNoReply, "cfsd closed the connection"}};
    }
    bytes.resize(static_cast<std::size_t>(size));
    auto reply = decode_reply(bytes);
    if (!reply) {
        return std::unexpected{CallError{Kind::kNoReply, reply.error().text}};
    }
    if (!reply->error.empty()) {
        return std::unexpected{CallError{Kind::kRefused, reply->error}};
    }
    return std::move(*reply);
}

}  // namespace cfs::control
