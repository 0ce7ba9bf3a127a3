#include "totem/net/link_stats.h"

#include <initializer_list>

namespace totem::net {

void LinkStats::count(const SendOutcome& outcome) {
    frames_sent += outcome.sent;
    segmented += outcome.segmented;
    send_full += outcome.full;
    send_errors += outcome.failed;
    offload_refused += outcome.runs_refused;
    failed_in_a_row = outcome.sent != 0 ? 0 : failed_in_a_row + outcome.failed;
    last_send_error = outcome.failed != 0 ? outcome.last_error : last_send_error;
    last_offload_error = outcome.runs_refused != 0 ? outcome.last_refusal : last_offload_error;
}

void LinkStats::count_refusal(int error) {
    if (error != 0) {
        ++offload_refused;
        last_offload_error = error;
    }
}

void LinkStats::add(const LinkStats& other) {
    for (const auto counter :
         {&LinkStats::frames_received, &LinkStats::frames_sent, &LinkStats::unlisted_source,
          &LinkStats::unlisted_node, &LinkStats::own_source, &LinkStats::truncated,
          &LinkStats::seal_refused, &LinkStats::receive_errors, &LinkStats::send_full,
          &LinkStats::send_errors, &LinkStats::no_address, &LinkStats::segmented,
          &LinkStats::coalesced, &LinkStats::offload_refused}) {
        this->*counter += other.*counter;
    }
    last_send_error = other.send_errors != 0 ? other.last_send_error : last_send_error;
    last_offload_error = other.offload_refused != 0 ? other.last_offload_error : last_offload_error;
    last_unlisted = other.unlisted_source != 0 ? other.last_unlisted : last_unlisted;
}

}  // namespace totem::net
