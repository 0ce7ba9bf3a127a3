// What a link counts: datagrams sent, received and dropped, and the last error of each kind.
#pragma once

#include <cstdint>

#include "totem/net/address.h"

namespace totem::net {

// What became of the datagrams of one flush.
struct SendOutcome {
    std::uint64_t sent = 0;
    std::uint64_t full = 0;          // EAGAIN, ENOBUFS
    std::uint64_t failed = 0;        // anything else
    int last_error = 0;              // errno of the last `failed`
    std::uint64_t segmented = 0;     // of `sent`: those that left in runs
    std::uint64_t runs_refused = 0;  // runs whose datagrams could only leave one by one
    int last_refusal = 0;            // errno of the last of these
};

// All since open(). What is dropped is dropped for good.
struct LinkStats {
    std::uint64_t frames_received = 0;
    std::uint64_t frames_sent = 0;      // datagrams: a udpu multicast counts once per peer
    std::uint64_t unlisted_source = 0;  // dropped: not in the node list
    std::uint64_t unlisted_node = 0;    // dropped: names a node that it may not come from
    std::uint64_t own_source = 0;       // dropped: our own address (an echo, or a forgery)
    std::uint64_t truncated = 0;        // dropped: larger than any datagram, or empty
    std::uint64_t seal_refused = 0;     // dropped by the seal, handshakes not counted
    std::uint64_t receive_errors = 0;
    std::uint64_t send_full = 0;        // not sent: no room in the socket or the device
    std::uint64_t send_errors = 0;      // not sent: unreachable, interface down, too large
    std::uint64_t no_address = 0;       // not sent: destination is not in the node list
    std::uint64_t failed_in_a_row = 0;  // of send_errors, since something was sent
    std::uint64_t segmented = 0;        // of frames_sent: passed to the kernel in runs
    std::uint64_t coalesced = 0;        // datagrams that the kernel handed over in runs
    std::uint64_t offload_refused = 0;  // runs sent as single datagrams, and socket options refused
    bool offload_lost = false;          // of all links: OffloadGuard has given up
    int last_offload_error = 0;         // errno of the last offload_refused
    int last_send_error = 0;            // errno of the last send_errors
    // errno now: the interface is up, but multicast cannot be set up on it, so the link is not.
    int multicast_error = 0;
    IpAddress last_unlisted;  // source of the last unlisted_source

    void count(const SendOutcome& outcome);
    // Of an offload that the kernel was asked for; `error` 0 is no refusal.
    void count_refusal(int error);
    // Adds another link's counters and takes its last errors.
    void add(const LinkStats& other);
};

}  // namespace totem::net
