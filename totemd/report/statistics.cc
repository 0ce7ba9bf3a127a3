#include "totemd/report/statistics.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <numeric>
#include <string>

#include "totem/core/text.h"
#include "totem/group/traffic.h"
#include "totemd/driver.h"
#include "totemd/report/forming_report.h"
#include "totemd/report/notice_text.h"
#include "totemd/service_names.h"

namespace totem::daemon {

namespace {

using group::CmapValue;

constexpr std::string_view kPausePrefix = "stats.schedmiss.";

struct Counter {
    std::string_view name;
    std::uint64_t NodeStats::*value;
};
constexpr std::array<Counter, 23> kCounters{{
    {"commit_entered", &NodeStats::commit_entered},
    {"commit_token_lost", &NodeStats::commit_token_lost},
    {"consensus_timeouts", &NodeStats::consensus_timeouts},
    {"gather_entered", &NodeStats::gather_entered},
    {"gather_token_lost", &NodeStats::gather_token_lost},
    {"mcast_retx", &NodeStats::mcast_retx},
    {"mcast_rx", &NodeStats::mcast_rx},
    {"mcast_tx", &NodeStats::mcast_tx},
    {"memb_commit_token_rx", &NodeStats::memb_commit_token_rx},
    {"memb_commit_token_tx", &NodeStats::memb_commit_token_tx},
    {"memb_join_rx", &NodeStats::memb_join_rx},
    {"memb_join_tx", &NodeStats::memb_join_tx},
    {"memb_merge_detect_rx", &NodeStats::memb_merge_detect_rx},
    {"memb_merge_detect_tx", &NodeStats::memb_merge_detect_tx},
    {"operational_entered", &NodeStats::operational_entered},
    {"operational_token_lost", &NodeStats::operational_token_lost},
    {"orf_token_rx", &NodeStats::orf_token_rx},
    {"orf_token_tx", &NodeStats::orf_token_tx},
    {"recovery_entered", &NodeStats::recovery_entered},
    {"recovery_token_lost", &NodeStats::recovery_token_lost},
    {"rx_msg_dropped", &NodeStats::rx_msg_dropped},
    {"token_hold_cancel_rx", &NodeStats::token_hold_cancel_rx},
    {"token_hold_cancel_tx", &NodeStats::token_hold_cancel_tx},
}};

}  // namespace

void Statistics::fill(group::CmapStore& stats, std::string_view about) {
    clients_.fill(stats, about);
    filler_(stats, about);
    if (ipc::concerns(about, "stats.pg.")) {
        fill_queue(stats);
    }
    if (ipc::concerns(about, "stats.srp.")) {
        fill_ring(stats);
    }
    if (ipc::concerns(about, kPausePrefix)) {
        fill_pauses(stats);
    }
    if (knet_.port() != nullptr && ipc::concerns(about, KnetStatistics::kPrefix)) {
        knet_keys_.fill(stats, about, knet_);
    }
    if (ipc::concerns(about, PathStatistics::kPrefix)) {
        paths_.fill(stats, about, stack_.paths(), {now(), std::chrono::system_clock::now()});
    }
}

// In frames; what corosync calls reserved is kept there for clients' requests that are under way.
void Statistics::fill_queue(group::CmapStore& stats) const {
    const group::SendRoom room = stack_.send_room();
    stats.set_internal("stats.pg.msg_queue_avail",
                       CmapValue::u32(static_cast<std::uint32_t>(room.available)));
    stats.set_internal("stats.pg.msg_reserved",
                       CmapValue::u32(static_cast<std::uint32_t>(room.reserved)));
}

void Statistics::fill_pauses(group::CmapStore& stats) const {
    for (std::size_t i = 0; i < kPausesMax; ++i) {
        const std::string prefix = totem::text("{}{}.", kPausePrefix, i);
        if (i < pauses_.size()) {
            stats.set_internal(prefix + "timestamp", CmapValue::u64(pauses_[i].timestamp));
            stats.set_internal(prefix + "delay", CmapValue::f32(pauses_[i].delay));
        } else {
            stats.erase_prefix_internal(prefix);
        }
    }
}

void Statistics::fill_services(group::CmapStore& icmap) {
    const group::ServiceTraffic& traffic = stack_.traffic();
    for (const NamedService& service : kServices) {
        const std::string name = totem::text("{}{}.", ipc::kCountedPrefix, service.name);
        if (icmap.find(name + "service_id") == nullptr) {
            continue;  // it does not run
        }
        for (std::size_t function = 0; function < service.functions; ++function) {
            const group::ServiceTraffic::Count& count = traffic.of(service.id, function);
            const std::string prefix = totem::text("{}{}.", name, function);
            icmap.set_internal(prefix + "rx", CmapValue::u64(count.received));
            icmap.set_internal(prefix + "tx", CmapValue::u64(count.sent));
        }
    }
}

void Statistics::on_pause(std::chrono::system_clock::time_point end, Duration late) {
    using Milliseconds = std::chrono::duration<float, std::milli>;
    const auto since_1970 =
        std::chrono::duration_cast<std::chrono::milliseconds>(end.time_since_epoch());
    pauses_.push_front(
        {static_cast<std::uint64_t>(since_1970.count()), Milliseconds(late).count()});
    if (pauses_.size() > kPausesMax) {
        pauses_.pop_back();
    }
}

void Statistics::fill_ring(group::CmapStore& stats) const {
    const NodeStats& node = stack_.node().stats();
    const std::string prefix = "stats.srp.";
    for (const Counter& counter : kCounters) {
        stats.set_internal(prefix + std::string(counter.name),
                           CmapValue::u64(node.*counter.value - zero_.*counter.value));
    }
    stats.set_internal(prefix + "avg_backlog_calc", CmapValue::u32(node.avg_backlog_calc));
    // Milliseconds that a visit of the token takes: less than one.
    stats.set_internal(prefix + "avg_token_workload", CmapValue::u32(0));
    stats.set_internal(prefix + "mtt_rx_token", CmapValue::u32(node.mtt_rx_token));
    stats.set_internal(prefix + "continuous_gather", CmapValue::u32(node.continuous_gather));
    stats.set_internal(prefix + "continuous_sendmsg_failures",
                       CmapValue::u32(static_cast<std::uint32_t>(link_.stats().failed_in_a_row)));
    const bool gathers = node.continuous_gather > FormingReport::kGathersMax;
    stats.set_internal(prefix + "firewall_enabled_or_nic_failure", CmapValue::u8(gathers ? 1 : 0));
    if (node.last_token) {
        const auto ago =
            std::chrono::duration_cast<std::chrono::milliseconds>(now() - *node.last_token);
        stats.set_internal(prefix + "time_since_token_last_received",
                           CmapValue::u64(static_cast<std::uint64_t>(ago.count())));
    }
}

std::vector<std::string> state_text(const group::Stack& stack, const net::FrameTransport& link,
                                    const FramePool& pool) {
    const NodeStats& node = stack.node().stats();
    const net::LinkStats sent = link.stats();
    return {
        totem::text("state {} ring {} synchronising {} send level {} tokens {} messages sent {} "
                    "received {} retransmitted {} gathers {} frames dropped {}",
                    static_cast<int>(stack.node().state()), to_string(stack.node().ring()),
                    stack.synchronising(), static_cast<int>(stack.send_level()), node.orf_token_rx,
                    node.mcast_tx, node.mcast_rx, node.mcast_retx, node.gather_entered,
                    node.rx_msg_dropped),
        totem::text("refused: undecodable {} impersonating {} of no member {} beyond window {} "
                    "implausible {} late {}; tokens dropped: wrong state {} other ring {} "
                    "repeated {}",
                    node.rx_msg_dropped -
                        std::accumulate(node.refused.begin(), node.refused.end(), std::uint64_t{0}),
                    node.refused[0], node.refused[1], node.refused[2], node.refused[3],
                    node.refused[4], node.tokens_dropped[0], node.tokens_dropped[1],
                    node.tokens_dropped[2]),
        totem::text("link up {} frames received {} sent {} unlisted {} misnamed {} seal refused "
                    "{} send full {} send errors {} segmented {} coalesced {} offload refused {} "
                    "frames in use {}",
                    link.any_up(), sent.frames_received, sent.frames_sent, sent.unlisted_source,
                    sent.unlisted_node, sent.seal_refused, sent.send_full, sent.send_errors,
                    sent.segmented, sent.coalesced, sent.offload_refused, pool.live())};
}

void Statistics::clear(std::string_view what) {
    const bool all = what == "all";
    if (all || what == "totem") {
        zero_ = stack_.node().stats();
    }
    if (all || what == "knet") {
        knet_.clear_counters();
    }
    if (all || what == "ipc") {
        clients_.clear();
    }
    if (all || what == "schedmiss") {
        pauses_.clear();
    }
}

}  // namespace totem::daemon
