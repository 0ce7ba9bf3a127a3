#include "reconfig/rejoin/origin.h"

#include <algorithm>
#include <array>
#include <limits>
#include <span>

#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace reconfig::rejoin {

namespace {

constexpr std::string_view kRecordHead = "totemd_confirmed 1";
constexpr std::string_view kOriginHead = "totemd_origin 1";
constexpr std::uint64_t kMost = std::numeric_limits<std::uint32_t>::max();

std::string line(std::string_view word, std::initializer_list<std::uint64_t> numbers = {}) {
    std::string text(word);
    for (const std::uint64_t number : numbers) {
        text += totem::text(" {}", number);
    }
    return text + '\n';
}

// Reads "WORD N N ...\n" with exactly `numbers.size()` numbers from the front of `text`.
bool take_line(std::string_view& text, std::string_view word, std::span<std::uint64_t> numbers) {
    if (!text.starts_with(word)) {
        return false;
    }
    std::string_view rest = text.substr(word.size());
    for (std::uint64_t& number : numbers) {
        if (!rest.starts_with(' ')) {
            return false;
        }
        rest.remove_prefix(1);
        const auto taken = totem::take_number<std::uint64_t>(rest);
        if (!taken) {
            return false;
        }
        number = *taken;
    }
    if (!rest.starts_with('\n')) {
        return false;
    }
    text = rest.substr(1);
    return true;
}

std::optional<Confirmed> take_record(std::string_view& text) {
    Confirmed record;
    std::array<std::uint64_t, 2> pair{};
    std::uint64_t device = 0;
    if (!take_line(text, kRecordHead, {}) ||
        !take_line(text, "cluster", std::span(&record.cluster, 1)) ||
        !take_line(text, "file", pair) || !take_line(text, "device", std::span(&device, 1)) ||
        device > kMost) {
        return std::nullopt;
    }
    record.file = {pair[0], pair[1]};
    record.device_votes = static_cast<std::uint32_t>(device);
    while (take_line(text, "node", pair)) {
        if (std::ranges::max(pair) > kMost) {
            return std::nullopt;
        }
        record.votes[NodeId{static_cast<std::uint32_t>(pair[0])}] =
            static_cast<std::uint32_t>(pair[1]);
    }
    return take_line(text, "end", {}) ? std::optional(record) : std::nullopt;
}

std::vector<NodeId> take_nodes(std::string_view& text, std::string_view word) {
    std::vector<NodeId> nodes;
    for (std::uint64_t node = 0; take_line(text, word, std::span(&node, 1));) {
        nodes.push_back(NodeId{static_cast<std::uint32_t>(node)});
    }
    std::ranges::sort(nodes);
    return nodes;
}

}  // namespace

std::string encode(const Confirmed& record) {
    std::string text = line(kRecordHead) + line("cluster", {record.cluster}) +
                       line("file", {record.file.version, record.file.digest}) +
                       line("device", {record.device_votes});
    for (const auto& [node, votes] : record.votes) {
        text += line("node", {raw(node), votes});
    }
    return text + line("end");
}

std::optional<Confirmed> decode_confirmed(std::string_view text) {
    const auto record = take_record(text);
    return record && record->file.version != 0 && text.empty() ? record : std::nullopt;
}

std::string encode(const Origin& origin) {
    std::string text = line(kOriginHead) + line("replaced", {origin.replaced}) +
                       line("forced", {origin.forced.version, origin.forced.digest});
    for (const NodeId node : origin.seen) {
        text += line("seen", {raw(node)});
    }
    for (const NodeId node : origin.ignored) {
        text += line("ignored", {raw(node)});
    }
    for (const Fork& fork : origin.forks) {
        text += line("fork", {fork.base, fork.digest});
    }
    text += origin.base ? line("base") + encode(*origin.base) : "";
    text +=
        origin.confirmed && !origin.forks.empty() ? line("last") + encode(*origin.confirmed) : "";
    return text + line("end of origin");
}

std::optional<Origin> decode_origin(std::string_view text, const std::optional<Confirmed>& record) {
    Origin origin;
    std::array<std::uint64_t, 2> pair{};
    if (!take_line(text, kOriginHead, {}) ||
        !take_line(text, "replaced", std::span(&origin.replaced, 1)) ||
        !take_line(text, "forced", pair)) {
        return std::nullopt;
    }
    origin.forced = {pair[0], pair[1]};
    origin.seen = take_nodes(text, "seen");
    origin.ignored = take_nodes(text, "ignored");
    while (origin.forks.size() < kForksMax && take_line(text, "fork", pair)) {
        origin.forks.push_back({pair[0], pair[1]});
    }
    origin.base = take_line(text, "base", {}) ? take_record(text) : std::nullopt;
    origin.confirmed = take_line(text, "last", {}) ? take_record(text) : std::nullopt;
    // A later record means that the fork has ended, or is of a release without forks.
    if (origin.forks.empty() || (record && record->file.version > origin.forks.front().base)) {
        origin = {record, {}, {}, {}, origin.seen, origin.ignored, origin.replaced};
    }
    return text == line("end of origin") ? std::optional(origin) : std::nullopt;
}

}  // namespace reconfig::rejoin
