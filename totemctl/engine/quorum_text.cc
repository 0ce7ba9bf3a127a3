#include "totemctl/engine/quorum_text.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <string_view>
#include <utility>

#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace totemctl {

namespace {

struct Row {
    const Member* member = nullptr;
    std::string name;
};

std::string column(std::string_view text) {
    constexpr std::size_t kWidth = 10;
    std::string padded(kWidth - std::min(kWidth, text.size()), ' ');
    return padded.append(text).append(" ");
}

std::string id_text(totem::NodeId id, const Columns& columns) {
    if (!columns.hexadecimal) {
        return std::to_string(totem::raw(id));
    }
    return totem::text("0x{:08x}", totem::raw(id));
}

std::string device_text(std::uint32_t flags) {
    if ((flags & kDeviceRegistered) == 0) {
        return "NR";
    }
    return std::string{(flags & kDeviceAlive) != 0 ? "A" : "NA"} +
           ((flags & kDeviceCastsVote) != 0 ? ",V" : ",NV") +
           ((flags & kDeviceMasterWins) != 0 ? ",MW" : ",NMW");
}

std::string flags_text(std::uint32_t flags) {
    std::string text;
    for (const std::string& word : flag_words(flags)) {
        text += word + ' ';
    }
    return text;
}

// The row of the device: what the first member knows of it, counted when the own node's casts.
std::string device_row(const View& view, const Columns& columns) {
    const Member& first = view.members.front();
    const auto own = std::find_if(view.members.begin(), view.members.end(),
                                  [&](const Member& member) { return member.id == view.self; });
    const bool casts = own != view.members.end() && (own->flags & kDeviceCastsVote) != 0;
    const std::string votes = std::to_string(first.device_votes);
    return column(id_text(totem::kNoNode, columns)) + column(casts ? votes : "0") + column("") +
           first.device_name + (casts ? "" : " (votes " + votes + ")") + '\n';
}

std::vector<Row> rows_of(const View& view, const Columns& columns, const HostNames& names) {
    std::vector<Row> rows;
    for (const Member& member : view.members) {
        rows.push_back({&member, shown_name(view, member, columns, names)});
    }
    if (columns.order == Order::kNodeId) {
        std::ranges::stable_sort(rows, {}, [](const Row& row) { return row.member->id; });
    } else if (columns.order == Order::kName) {
        std::ranges::stable_sort(rows, {}, &Row::name);
    }
    return rows;
}

}  // namespace

std::string ring_text(const totem::RingId& ring) {
    return totem::text("{:x}.{:x}", totem::raw(ring.representative), ring.seq);
}

std::vector<std::string> flag_words(std::uint32_t flags) {
    constexpr std::array<std::pair<VoteFlag, const char*>, 7> kNames{{
        {kTwoNode, "2Node"},
        {kQuorate, "Quorate"},
        {kWaitForAll, "WaitForAll"},
        {kLastManStanding, "LastManStanding"},
        {kAutoTieBreaker, "AutoTieBreaker"},
        {kAllowDownscale, "AllowDownscale"},
        {kDeviceRegistered, "Qdevice"},
    }};
    std::vector<std::string> words;
    for (const auto& [flag, name] : kNames) {
        if ((flags & flag) != 0) {
            words.emplace_back(name);
        }
    }
    return words;
}

std::string shown_name(const View& view, const Member& member, const Columns& columns,
                       const HostNames& names) {
    const auto listed = std::ranges::find(view.listed, member.id, &ListedNode::id);
    const bool named = !columns.numeric && listed != view.listed.end() && !listed->name.empty();
    std::string text = named ? totem::printable_text(listed->name) : "";
    const std::size_t links =
        std::min<std::size_t>(member.addresses.size(), columns.every_link ? SIZE_MAX : 1);
    for (std::size_t link = named ? 1 : 0; link < links; ++link) {
        const std::string& address = member.addresses[link];
        text += (link == 0 ? "" : ", ") + (columns.numeric ? address : names(address));
    }
    return text;
}

std::string local_date() {
    const std::time_t now = std::time(nullptr);
    std::tm local{};
    std::array<char, 64> text{};
    const auto size = std::strftime(text.data(), text.size(), "%a %b %e %H:%M:%S %Y",
                                    ::localtime_r(&now, &local));
    return {text.data(), size};
}

std::string members_text(const View& view, const Columns& columns, const HostNames& names) {
    const bool registered = std::ranges::any_of(
        view.members, [](const Member& member) { return (member.flags & kDeviceRegistered) != 0; });
    const bool device = view.votequorum && (registered || columns.device);
    std::string text = "\nMembership information\n----------------------\n";
    text += column("Nodeid") + (view.votequorum ? column("Votes") : "") +
            (device ? column("Qdevice") : "") + "Name\n";
    for (const auto& [member, name] : rows_of(view, columns, names)) {
        text += column(id_text(member->id, columns));
        text += view.votequorum ? column(std::to_string(member->votes)) : "";
        text += device ? column(device_text(member->flags)) : "";
        text += name + (member->id == view.self ? " (local)\n" : "\n");
    }
    return registered ? text + device_row(view, columns) : text;
}

std::string status_text(const View& view, const std::string& date, const Columns& columns,
                        const HostNames& names) {
    const VoteSums& sums = view.sums;
    const bool allowed = (sums.flags & kQuorate) != 0;
    return totem::text(
        "Quorum information\n"
        "------------------\n"
        "Date:             {}\n"
        "Quorum provider:  {}\n"
        "Nodes:            {}\n"
        "Node ID:          {}\n"
        "Ring ID:          {}\n"
        "Quorate:          {}\n\n"
        "Votequorum information\n"
        "----------------------\n"
        "Expected votes:   {}\n"
        "Highest expected: {}\n"
        "Total votes:      {}\n"
        "Quorum:           {}{}\n"
        "Flags:            {}\n"
        "{}",
        date, view.provider, view.members.size(), id_text(view.self, columns), ring_text(view.ring),
        view.quorate ? "Yes" : "No", sums.expected, sums.highest_expected, sums.total,
        sums.threshold, allowed ? "  " : " Activity blocked", flags_text(sums.flags),
        members_text(view, columns, names));
}

std::string votes_text(std::int64_t votes) {
    return totem::text("{}{}", votes, votes == 1 ? " vote" : " votes");
}

}  // namespace totemctl
