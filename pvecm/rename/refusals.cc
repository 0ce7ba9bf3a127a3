#include "pvecm/rename/refusals.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <iterator>
#include <utility>

#include "pvecm/cfsd.h"
#include "pvecm/change/observe.h"
#include "pvecm/guests/text.h"
#include "pvecm/lowered_votes.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/rename/host_files.h"
#include "pvecm/rename/host_refusals.h"
#include "pvecm/rename/mentions.h"
#include "pvecm/rename/node_files.h"
#include "pvecm/rename/step_refusals.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totemctl/health/mount_probe.h"

namespace pvecm::renaming {

namespace {

std::string files_refusal(const Context& context) {
    const Cfsd cfsd(context);
    const FilesStatus status = cfsd.status();
    std::error_code ignored;
    if (std::filesystem::exists(membership::LocalState::journal_path(context), ignored)) {
        return "A join of this node has not finished. 'pvecm explain' says how to finish it.";
    }
    if (!status.pmxcfs.running.empty()) {
        return "A member runs pmxcfs. Finish the move with 'quorate-move to-cfsd'.";
    }
    return cfsd.takes_writes(status) ? ""
                                     : cfsd.mount() + " is not writable: " + status.reason_text +
                                           ". 'pvecm explain' says what to do.";
}

// With anything else, a node that boots during this one's reboot may get quorum with its old file,
// and then keeps the renamed node out.
bool is_plain_majority(const View& view, const reconfig::change::Layout& layout) {
    constexpr std::uint32_t kOtherRules = totemctl::kTwoNode | totemctl::kLastManStanding |
                                          totemctl::kAutoTieBreaker | totemctl::kAllowDownscale |
                                          totemctl::kWaitForAll | totemctl::kDeviceRegistered;
    return view.votequorum && (view.sums.flags & kOtherRules) == 0 && layout.device_votes == 0 &&
           !layout.two_node && layout.expected() == layout.node_votes();
}

void add_cluster_refusals(Context& context, const Request& request, guests::Lines& lines) {
    const View& view = *request.view;
    const reconfig::change::Layout layout = layout_of(context, request.file->text);
    if (view.sums.highest_expected < view.configured_votes || in_local_mode(context)) {
        lines.emplace_back(
            "The expected votes are lowered, or cfsd runs in local mode. 'pvecm explain' says how "
            "to end that.");
    }
    if (layout.uses_sleep()) {
        lines.emplace_back("A node is asleep. Start it, or run 'pvecm wake NODE' if it is on.");
    } else if (const auto missing = missing_nodes(view);
               !missing.empty() && !is_plain_majority(view, layout)) {
        lines.push_back("Start or remove " + to_string(missing) +
                        ". With this cluster's quorum device or quorum options, a node that misses "
                        "the rename could keep this one out.");
    }
    // Each release that can rename has this feature, and corosync has not.
    if (const auto keys = context.cluster.keys("runtime.sleep_supported");
        !keys || keys->empty() || keys->begin()->second != "1") {
        lines.emplace_back("A member runs corosync or an old totemd. Install this release there.");
    }
}

std::string other_node_refusal(const Request& request) {
    for (const totem::config::NodeConfig& node : request.file->config.nodes) {
        const std::string other(short_name(
            node.name.empty() && !node.addresses.empty() ? node.addresses[0].text : node.name));
        const bool is_new = same_host_name(other, request.to);
        if (node.pos != request.position && (is_new || same_host_name(other, request.from))) {
            return "Another node is named " + other +
                   (is_new ? ". Choose another name."
                           : ". To rename that node, run the command there.");
        }
    }
    return {};
}

bool is_in_use(const Context& context, const std::string& name) {
    return !own_files_of(context, name).empty() ||
           !with_action(find_mentions(context, name), Action::kEdit).empty();
}

// What lies under a name that is neither the old nor the new one would be left behind.
std::string third_name_refusal(const Context& context, const Request& request) {
    const std::string& staged = request.stored.staged;
    if (!staged.empty() && staged != request.to && staged != request.from) {
        return "The rename to " + staged + " has not finished. First run: pvecm rename " +
               totem::shell_word(staged);
    }
    const std::array names{request.listed, request.host, request.stored.at_boot};
    const bool has_old_name = std::ranges::contains(names, request.from) ||
                              (staged == request.to && request.stored.former == request.from);
    for (const std::string& name : names) {
        if (name.empty() || name == request.from || name == request.to) {
            continue;
        }
        if (&name != &names.back() && !has_old_name) {
            return "This node is named " + name + ", not " + request.from + ". Leave out -from.";
        }
        if (is_in_use(context, name)) {
            const std::string word = totem::shell_word(name);
            return "This node is also named " + name + ", and files or settings use that name. " +
                   (is_in_use(context, request.from)
                        ? "First give it one name: pvecm rename " + word + " -from " +
                              totem::shell_word(request.from)
                        : "Run: pvecm rename " + request.to + " -from " + word);
        }
    }
    return {};
}

std::string directory_refusal(const Context& context, const Request& request) {
    const std::vector<std::string> there = own_files_of(context, request.to);
    const std::string target = membership::node_directory(context, request.to);
    if (!there.empty() && !request.resumes()) {
        return target + " has files, such as " + there.front() +
               ". If they are a removed node's, choose another name, or move them away. To make "
               "them this node's, run: " +
               request.command();
    }
    guests::Lines both;
    std::ranges::set_intersection(there, own_files_of(context, request.from),
                                  std::back_inserter(both));
    return both.empty() ? ""
                        : "These files are both in " + target + " and in " +
                              membership::node_directory(context, request.from).string() + ": " +
                              totem::joined(both) + ". Remove one copy of each.";
}

// Proxmox VE takes the address of the host name for the node's.
std::string hosts_refusal(Context& context, const Request& request) {
    const std::string path = context.root + "/etc/hosts";
    const std::string text = totemctl::health::text_or_empty(path);
    const std::vector<std::string> of_old_name = addresses_in_hosts(text, request.from);
    const auto interfaces = context.host.facts_for({}).interfaces;
    for (const std::string& given : addresses_in_hosts(text, request.to)) {
        const auto address = totem::config::IpAddress::parse(given);
        const auto has_it = [&](const totem::config::HostInterface& one) {
            return one.address.without_scope() == address->without_scope();
        };
        if (address && !address->is_loopback() && !std::ranges::contains(of_old_name, given) &&
            std::ranges::none_of(interfaces, has_it)) {
            return std::string(path)
                       .append(" gives " + request.to + " the address ")
                       .append(given) +
                   ", which is not this host's. Remove that entry, or choose another name.";
        }
    }
    return {};
}

// A replacement may take the name of a removed node whose settings remain. Proxmox VE starts no
// guest whose mapping has two devices for its node, and drops a second job with the same target.
std::string named_twice_refusal(const Context& context, const Request& request) {
    std::vector<Mention> mentions = find_mentions(context, request.to);
    std::erase_if(mentions, [](const Mention& one) {
        return !one.error.empty() ||
               (one.place->syntax != Syntax::kMapping && one.place->path != "replication.cfg");
    });
    for (Mention& mention : mentions) {
        // A job's id is that of its guest, a hyphen and a number.
        const auto subject = [&](const Match& match) {
            const bool is_job = mention.place->syntax != Syntax::kMapping;
            return is_job ? match.owner.substr(0, match.owner.find('-')) : match.owner;
        };
        const auto old = search_file(*mention.place, mention.path, request.from).matches;
        std::erase_if(mention.matches, [&](const Match& match) {
            return !std::ranges::contains(old, subject(match), subject);
        });
    }
    return mentions_text(
        "These mappings, or the replication jobs of these guests, have both names, and would name "
        "this node twice. Remove the entry or job for one of the names:",
        mentions);
}

void add_place_refusals(const Context& context, const Request& request, guests::Lines& lines) {
    std::vector<Mention> unparsed;
    std::vector<Mention> addresses;
    std::vector<Mention> sdn;
    for (Mention& mention : find_mentions(context, request.from)) {
        if (mention.place->action != Action::kList && !mention.error.empty()) {
            unparsed.push_back(std::move(mention));
        } else if (mention.place->action == Action::kRefuse) {
            (mention.place->syntax == Syntax::kRingAddress ? addresses : sdn)
                .push_back(std::move(mention));
        }
    }
    lines.push_back(mentions_text("Correct these files, which may name the node:", unparsed));
    lines.push_back(named_twice_refusal(context, request));
    lines.push_back(
        mentions_text("The ring finds this node by its name. Write its numeric addresses into a "
                      "copy of corosync.conf, and run 'pvecm config apply COPY':",
                      addresses));
    lines.push_back(
        mentions_text("SDN names this node. Remove the node from SDN and apply that, or follow "
                      "'Rename a node by hand' in Quorate's guide.md:",
                      sdn));
}

}  // namespace

Result<void> check_rename(Context& context, const Request& request) {
    guests::Lines lines{files_refusal(context)};
    if (request.view) {
        add_cluster_refusals(context, request, lines);
    }
    // What else follows from another node's name would only mislead.
    lines.push_back(request.file ? other_node_refusal(request) : "");
    if (lines.back().empty()) {
        const std::string third = third_name_refusal(context, request);
        lines.insert(lines.end(),
                     {third.empty() ? directory_refusal(context, request) : third,
                      hosts_refusal(context, request), maintenance_refusal(context, request),
                      ha_refusal(context), running_guests_refusal(context),
                      locked_guests_refusal(context, request), ceph_refusal(context)});
        add_place_refusals(context, request, lines);
        add_step_refusals(context, request, lines);
    }
    std::string text;
    for (const std::string& reason : lines) {
        const char* mark = "\n- ";
        for (const std::string_view line : guests::lines_of(reason)) {
            text.append(std::exchange(mark, "\n")).append(totem::printable_text(line));
        }
    }
    return text.empty()
               ? Result<void>{}
               : std::unexpected{totem::printable_text(request.from) + " cannot be renamed to " +
                                 request.to + " now, and nothing was changed:" + text};
}

}  // namespace pvecm::renaming
