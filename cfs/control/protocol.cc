#include "cfs/control/protocol.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace health {
// NOLINTBEGIN: the library's macro
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(WriteReport, waiting, failures, failed_ago,
                                                recovered, slow, slow_ago, gap, gap_ago, disk_wait,
                                                disk_wait_ago)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Report, cause, severity, text, evidence, advice,
                                                command, variant, condition)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Measure, name, help, value)
// NOLINTEND
}  // namespace health

namespace cfs::control {

// NOLINTBEGIN: the library's macros
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(NodeName, id, name)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SavedSet, id, time, files, nodes, outdated, foreign)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Space, name, free, size, lacks_inodes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(PmxcfsNodes, running, denied, stopped, quorate)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(
    State, node, writable, reason, reason_text, waiting_for, sides, disk, saved, names, holders,
    release, local, members, synced, lagging, writes, storing_ms, space, pmxcfs, unknown_requests,
    alerts, measures, follows_quorum, follows_why, not_following, shared_memory, mount_fault,
    mount_path, rule, rule_text, kept, slow_disks, backlogs_count, holds_readers, hides_witnesses)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(File, path, type, size, mtime, digest, owner_only)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(HistoryFilter, since, until, guest, by)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Request, command, node, set, path, offset, version,
                                                filter)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Reply, error, state, files, data, next)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Announcement, saved)
// NOLINTEND

namespace {

std::string encode_json(const nlohmann::json& json) {
    std::string bytes(1, static_cast<char>(kFormat));
    nlohmann::json::to_msgpack(json, bytes);
    return bytes;
}

template <typename Message>
totem::Result<Message, Error> decode(std::string_view bytes, std::size_t bytes_max) {
    if (bytes.empty() || bytes.size() > bytes_max) {
        return std::unexpected{
            Error{totem::text("a control message must have 1 to {} bytes", bytes_max)}};
    }
    if (const auto format = static_cast<std::uint8_t>(bytes.front()); format != kFormat) {
        return std::unexpected{
            Error{totem::text("a control message has format {} instead of {}: run the same version "
                              "of pvecm and cfsd on all nodes",
                              format, kFormat)}};
    }
    if (const std::string problem = shape_problem(bytes.substr(1)); !problem.empty()) {
        return std::unexpected{Error{"invalid control message: " + problem}};
    }
    try {
        return nlohmann::json::from_msgpack(bytes.substr(1)).get<Message>();
    } catch (const nlohmann::json::exception& error) {
        return std::unexpected{Error{std::string("invalid control message: ") + error.what()}};
    }
}

}  // namespace

std::string encode(const Request& request) { return encode_json(request); }
std::string encode(const Reply& reply) { return encode_json(reply); }
std::string encode(const Announcement& announcement) { return encode_json(announcement); }

totem::Result<Request, Error> decode_request(std::string_view bytes) {
    return decode<Request>(bytes, kRequestBytesMax);
}

totem::Result<Reply, Error> decode_reply(std::string_view bytes) {
    return decode<Reply>(bytes, kReplyBytesMax);
}

totem::Result<Announcement, Error> decode_announcement(std::string_view bytes) {
    return decode<Announcement>(bytes, kRequestBytesMax);
}

std::string name_of(const State& state, std::uint32_t node) {
    const auto found = std::ranges::find(state.names, node, &NodeName::id);
    const bool named = found != state.names.end() && !found->name.empty();
    return named ? found->name : totem::text("node {}", node);
}

std::string names_of(const State& state, const Nodes& nodes) {
    return totem::joined(nodes, ", ", [&](std::uint32_t node) {
        return totem::printable_text(name_of(state, node));
    });
}

}  // namespace cfs::control
