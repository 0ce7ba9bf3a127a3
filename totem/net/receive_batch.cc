#include "totem/net/receive_batch.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <netinet/udp.h>

#include "totem/net/udp_socket.h"

namespace totem::net {

namespace {

// The size of each but the last of the coalesced datagrams; 0: it is a single one.
std::size_t segment_size(const msghdr& header) {
    const cmsghdr* message = CMSG_FIRSTHDR(&header);
    int size = 0;
    if (message != nullptr && message->cmsg_level == SOL_UDP && message->cmsg_type == UDP_GRO) {
        std::memcpy(&size, CMSG_DATA(message), sizeof size);
    }
    return static_cast<std::size_t>(std::max(size, 0));
}

}  // namespace

ReceiveBatch::ReceiveBatch(FramePool& pool)
    : pool_(pool), overflow_(new std::byte[kDatagramsMax * kSlotBytes]) {
    pieces_.reserve(kBatchDatagrams);
}

std::span<std::byte> ReceiveBatch::overflow(std::size_t slot) const {
    return {overflow_.get() + slot * kSlotBytes, kSlotBytes};
}

void ReceiveBatch::prepare(std::size_t slot) {
    if (frames_.at(slot).empty()) {
        frames_.at(slot) = pool_.allocate(kFrameBytes);
    }
    // The overflow leaves room for the frame's bytes before it.
    const std::span<std::byte> rest = overflow(slot).subspan(kFrameBytes);
    vectors_.at(slot).at(0) = {frames_.at(slot).writable().data(), kFrameBytes};
    vectors_.at(slot).at(1) = {rest.data(), rest.size()};
    msghdr& header = headers_.at(slot).msg_hdr;
    header = {};
    header.msg_name = &sources_.at(slot);
    header.msg_namelen = sizeof sources_.at(slot);
    header.msg_iov = vectors_.at(slot).data();
    header.msg_iovlen = vectors_.at(slot).size();
    header.msg_control = controls_.at(slot).bytes.data();
    header.msg_controllen = controls_.at(slot).bytes.size();
}

std::size_t ReceiveBatch::receive(int fd, int& error) {
    for (std::size_t slot = 0; slot < used_; ++slot) {
        prepare(slot);
    }
    pieces_.clear();
    coalesced_ = 0;
    const int count =
        ::recvmmsg(fd, headers_.data(), static_cast<unsigned>(slots_), MSG_DONTWAIT, nullptr);
    error = count >= 0 || errno == EAGAIN || errno == EINTR ? 0 : errno;
    used_ = static_cast<std::size_t>(std::max(count, 0));
    full_ = used_ == slots_;
    for (std::size_t slot = 0; slot < used_; ++slot) {
        split(slot);
    }
    slots_ = pieces_.empty() ? kDatagramsMax
                             : std::clamp<std::size_t>(kBatchDatagrams * used_ / pieces_.size(), 1,
                                                       kDatagramsMax);
    return pieces_.size();
}

void ReceiveBatch::split(std::size_t slot) {
    const msghdr& header = headers_.at(slot).msg_hdr;
    const std::size_t size = (header.msg_flags & MSG_TRUNC) == 0 ? headers_.at(slot).msg_len : 0;
    const std::size_t segment = segment_size(header);
    std::span<const std::byte> bytes = frames_.at(slot).bytes();
    if (size > kFrameBytes) {
        std::memcpy(overflow(slot).data(), bytes.data(), kFrameBytes);
        bytes = overflow(slot);
    }
    if (segment == 0 || segment >= size) {
        pieces_.push_back({slot, bytes.first(size), size <= kFrameBytes});
        return;
    }
    for (std::size_t at = 0; at < size; at += segment) {
        pieces_.push_back({slot, bytes.subspan(at, std::min(segment, size - at)), false});
        ++coalesced_;
    }
}

IpAddress ReceiveBatch::source(std::size_t i) const {
    return from_socket_address(sources_.at(pieces_.at(i).slot));
}

std::span<const std::byte> ReceiveBatch::peek(std::size_t i) const { return pieces_.at(i).bytes; }

FrameRef ReceiveBatch::take(std::size_t i) {
    const Piece& piece = pieces_.at(i);
    if (piece.bytes.empty()) {
        return {};
    }
    if (!piece.in_frame) {
        return pool_.copy(piece.bytes);
    }
    FrameRef frame = std::move(frames_.at(piece.slot));
    frame.truncate(piece.bytes.size());
    return frame;
}

void ReceiveBatch::release() {
    pieces_.clear();
    std::ranges::fill(frames_, FrameRef());
    used_ = kDatagramsMax;
}

}  // namespace totem::net
