#include "totemd/report/rejoin_text.h"

#include <string_view>

#include <fmt/format.h>

namespace totem::daemon {

namespace {

std::string listing_text(rejoin::Listing listing, NodeId node) {
    if (listing == rejoin::Listing::kAbsent) {
        return fmt::format("has no node {}", raw(node));
    }
    return fmt::format("gives node {} another {}", raw(node),
                       listing == rejoin::Listing::kOtherName ? "name" : "address");
}

std::string removed_text(const rejoin::Notice& notice, NodeId self, const std::string& path) {
    std::string text = fmt::format(
        "This node was removed from the cluster: corosync.conf version {} on node {} ({}) {}. It "
        "stays out of the ring and has no vote. Run 'pvecm leave' here, and then 'pvecm add {}' "
        "if it is to join again",
        notice.version, raw(notice.node), notice.endpoint.address.to_string(),
        listing_text(notice.listing, self), notice.endpoint.address.to_string());
    if (notice.listing != rejoin::Listing::kAbsent) {
        text += ". If that entry means this machine, run instead: " +
                copy_command(notice.endpoint.address.to_string(), path);
    }
    return text;
}

}  // namespace

std::string copy_command(const std::string& host, const std::string& path) {
    const bool ipv6 = host.find(':') != std::string::npos;
    return fmt::format("scp root@{}:{} {} && systemctl restart corosync",
                       ipv6 ? '[' + host + ']' : host, path, path);
}

LogLine rejoin_line(const rejoin::Notice& notice, const rejoin::Setup& setup,
                    const std::string& path) {
    using Kind = rejoin::Notice::Kind;
    using process::Severity;
    const std::string address = notice.endpoint.address.to_string();
    const std::string outdated = fmt::format(
        "corosync.conf is out of date: this node has version {}, node {} ({}) has version {}",
        setup.version, raw(notice.node), address, notice.version);
    const auto by_hand = [&](std::string_view why) {
        return LogLine{Severity::kError, "CFG",
                       fmt::format("{}. This node stays out of the ring. {}, run: {}", outdated,
                                   why, copy_command(address, path))};
    };
    switch (notice.kind) {
        case Kind::kFetching:
            return {Severity::kNotice, "CFG", outdated + ". Fetching it"};
        case Kind::kNoDonor:
            return by_hand(
                "It fetches the file as soon as a node that has it is quorate without an override. "
                "If that needs this node's vote");
        case Kind::kNotSealed:
            return by_hand("Without secauth the file is not sent. To copy it");
        case Kind::kTooLarge:
            return by_hand(fmt::format("A file of more than {} KiB is not sent. To copy it",
                                       rejoin::kTextMax / 1024));
        case Kind::kRemoved:
            return {Severity::kError, "CFG", removed_text(notice, setup.self, path)};
        case Kind::kSent:
            return {Severity::kNotice, "CFG",
                    fmt::format("Sent corosync.conf version {} to node {} ({})", setup.version,
                                raw(notice.node), address)};
        case Kind::kRefused:
            break;
    }
    return {Severity::kWarning, "CFG",
            fmt::format("{} runs as node {} with corosync.conf version {}, but version {} {}. It "
                        "gets no vote and no configuration. If it was removed, run 'pvecm leave' "
                        "there",
                        address, raw(notice.node), notice.version, setup.version,
                        listing_text(notice.listing, notice.node))};
}

}  // namespace totem::daemon
