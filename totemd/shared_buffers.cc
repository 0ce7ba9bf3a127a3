#include "totemd/shared_buffers.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <fcntl.h>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <unistd.h>

#include "totem/api/layout.h"
#include "totem/core/text.h"
#include "totem/group/cpg_types.h"
#include "totem/group/struct_io.h"
#include "totem/ipc/descriptors.h"

namespace totem::daemon {

using group::StructReader;
using group::StructWriter;
using ipc::CsError;

namespace {

constexpr std::uint32_t kAllocate = 9;
constexpr std::uint32_t kFree = 10;
constexpr std::uint32_t kSend = 11;

// In the requests.
constexpr std::size_t kPathOffset = 24;
constexpr std::size_t kNumberToFreeOffset = 24;
constexpr std::size_t kNumberToSendOffset = 16;
// In the file: {map_size@0:4, server_address@8:8}, then the request of a multicast.
constexpr off_t kNumberOffset = 8;
constexpr off_t kMulticastOffset = 16;
constexpr std::size_t kMulticastHeadBytes = 40;

constexpr std::string_view kDirectory = "/dev/shm/";
// Descriptors that stay for the daemon's own files and for further clients.
constexpr int kReserve = 256;

std::vector<std::byte> outcome(std::uint32_t id, CsError error) {
    std::vector<std::byte> told(ipc::kResponseHeaderBytes);
    StructWriter(told).u32(0, id);
    StructWriter(told).u32(8, static_cast<std::uint32_t>(told.size()));
    StructWriter(told).u32(16, static_cast<std::uint32_t>(error));
    return told;
}

// libcpg does not pass the error of an allocation on, so only the log can say why sends fail.
ipc::RequestFilter::Served refusal(CsError error, const std::string& why) {
    return {outcome(kAllocate, error), "was refused a zero-copy buffer: " + why};
}

bool read_all(int fd, std::span<std::byte> into, off_t offset) {
    while (!into.empty()) {
        const ssize_t got = ::pread(fd, into.data(), into.size(), offset);
        if (got <= 0) {
            return false;
        }
        into = into.subspan(static_cast<std::size_t>(got));
        offset += got;
    }
    return true;
}

}  // namespace

bool SharedBuffers::concerns(std::span<const std::byte> request) const {
    const std::uint32_t id = StructReader(request).u32(0);
    return id == kAllocate || id == kFree || id == kSend;
}

SharedBuffers::Served SharedBuffers::serve(std::span<const std::byte> request, std::uint32_t uid) {
    const StructReader reader(request);
    const std::uint32_t id = reader.u32(0);
    if (id == kAllocate && request.size() == kAllocateBytes) {
        return allocate(request, uid);
    }
    if (id == kFree && request.size() == kFreeBytes) {
        return {outcome(id, release(reader.u64(kNumberToFreeOffset)))};
    }
    if (id == kSend && request.size() == kSendBytes) {
        return {message_in(reader.u64(kNumberToSendOffset))};
    }
    return {};
}

// libcpg never removes the file, so the daemon does, also when it has no room for the buffer.
SharedBuffers::Served SharedBuffers::allocate(std::span<const std::byte> request,
                                              std::uint32_t uid) {
    const std::string_view field = group::as_text(request.subspan(kPathOffset));
    const std::string path(field.substr(0, field.find('\0')));
    if (!path.starts_with(kDirectory) || path.find('/', kDirectory.size()) != std::string::npos) {
        return refusal(CsError::kInvalidParam, "its file must be in /dev/shm");
    }
    net::FileDescriptor file(::open(path.c_str(), O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    const bool opened = file.get() >= 0;
    const bool no_descriptor = !opened && (errno == EMFILE || errno == ENFILE);
    struct stat status {};
    if ((no_descriptor ? ::lstat(path.c_str(), &status) : ::fstat(file.get(), &status)) != 0) {
        return refusal(CsError::kNotExist, "its file cannot be opened");
    }
    if (!S_ISREG(status.st_mode) || (status.st_uid != uid && uid != 0)) {
        return refusal(CsError::kAccess, "its file must be a regular file of the client's user");
    }
    if (::unlink(path.c_str()) != 0) {
        return refusal(CsError::kLibrary, "its file cannot be removed");
    }
    if (no_descriptor || ipc::is_among_last(file.get(), kReserve)) {
        return refusal(CsError::kNoResources, "too many files are open (LimitNOFILE)");
    }
    const std::size_t bytes = std::max(static_cast<std::size_t>(status.st_size), kCountedBytesMin);
    if (bytes > kBytesMax - counted_bytes_) {
        return refusal(
            CsError::kNoResources,
            totem::text("the buffers of one client may take at most {} MiB", kBytesMax >> 20U));
    }
    const std::uint64_t number = last_ + 1;
    if (::pwrite(file.get(), &number, sizeof number, kNumberOffset) != sizeof number) {
        return refusal(CsError::kLibrary, "its file cannot be written");
    }
    last_ = number;
    counted_bytes_ += bytes;
    buffers_.emplace(number, Buffer{std::move(file), bytes});
    return {outcome(kAllocate, CsError::kOk)};
}

CsError SharedBuffers::release(std::uint64_t number) {
    const auto at = buffers_.find(number);
    if (at == buffers_.end()) {
        return CsError::kNotExist;
    }
    counted_bytes_ -= at->second.counted_bytes;
    buffers_.erase(at);
    return CsError::kOk;
}

std::vector<std::byte> SharedBuffers::message_in(std::uint64_t number) const {
    const auto at = buffers_.find(number);
    if (at == buffers_.end()) {
        return outcome(kSend, CsError::kNotExist);
    }
    std::array<std::byte, kMulticastHeadBytes> head{};
    if (!read_all(at->second.file.get(), head, kMulticastOffset)) {
        return outcome(kSend, CsError::kInvalidParam);
    }
    const std::size_t size = StructReader(head).u32(32);
    if (size > group::kCpgPayloadMax) {
        return outcome(kSend, CsError::kTooBig);
    }
    std::vector<std::byte> message(kMulticastHeadBytes + size);
    std::ranges::copy(head, message.begin());
    std::ranges::copy(outcome(kSend, CsError::kOk), message.begin());
    StructWriter(message).u32(8, static_cast<std::uint32_t>(message.size()));
    const auto body = std::span(message).subspan(kMulticastHeadBytes);
    if (!read_all(at->second.file.get(), body,
                  kMulticastOffset + static_cast<off_t>(kMulticastHeadBytes))) {
        return outcome(kSend, CsError::kInvalidParam);
    }
    return message;
}

}  // namespace totem::daemon
