// `pvecm rename NEW` gives this node a new name. It keeps its id, addresses, votes and guests.
#include <algorithm>
#include <ostream>

#include "pvecm/commands/all.h"
#include "pvecm/local_lock.h"
#include "pvecm/printable_lines.h"
#include "pvecm/rename/mentions.h"
#include "pvecm/rename/node_files.h"
#include "pvecm/rename/refusals.h"
#include "pvecm/rename/steps.h"
#include "pvecm/system/run_program.h"
#include "totem/core/quoting.h"

namespace pvecm {

namespace renaming {
namespace {

Result<void> offer_reboot(Context& context, const Values& values) {
    context.out << "Reboot this node to finish the rename.\n" << std::flush;
    if (values.flag("yes") || context.caller.kind != dialog::Caller::Kind::kTerminal ||
        !dialog::agrees(context, {"Reboot it now?"})) {
        return {};
    }
    const auto done = run_to_end({"systemctl", "reboot"}, std::chrono::seconds{60});
    return done ? Result<void>{} : std::unexpected{done.error()};
}

// A line for each directory with files that is of no node.
std::string commands_for_left_files(const Context& context, const Request& request) {
    std::string text;
    for (const std::string& name : other_nodes_with_files(context, request.to)) {
        const auto has_name = [&name](const totem::config::NodeConfig& node) {
            return node.name.empty() || short_name(node.name) == name;
        };
        if (!request.file || std::ranges::none_of(request.file->config.nodes, has_name)) {
            text += '\n' + membership::node_directory(context, name).string() +
                    " has files. If that was this node's name, run: pvecm rename " + request.to +
                    " -from " + name;
        }
    }
    return text;
}

Result<void> report_no_steps(Context& context, const Values& values, const Request& request) {
    if (request.from.empty() &&
        (!request.stored.staged.empty() || !request.boots_with_new_name())) {
        const std::string& staged = request.stored.staged;
        const std::string other = staged.empty() ? request.stored.at_boot : staged;
        return std::unexpected{
            "this node is named " + request.to + ", but " +
            (staged.empty() ? "/etc/hostname has another name" : "a rename has not finished") +
            ". Give the name to replace: pvecm rename " + request.to + " -from " +
            (other.empty() || other == request.to ? "OLD" : totem::shell_word(other))};
    }
    // In a cluster, such a directory is more often that of a removed node.
    const std::string left = request.from.empty() ? commands_for_left_files(context, request) : "";
    if (!left.empty() && !request.file) {
        return std::unexpected{"this host is already named " + request.to +
                               ", but nothing was moved." + left};
    }
    context.out << "This node is already named " << request.to << '.';
    if (request.host != request.to) {
        context.out << '\n';
        return offer_reboot(context, values);
    }
    context.out << (request.from_is_given ? " Nothing is left under the name " + request.from + '.'
                                          : " If files remain under its old name, add -from OLD.")
                << left << '\n';
    return {};
}

// The question comes before the cluster's lock, since the answer may take long.
Result<void> rename_node(Context& context, const Values& values) {
    const std::string* from = values.find("from");
    const auto request = Request::read(context, values.text("name"), from != nullptr ? *from : "");
    if (!request) {
        return std::unexpected{request.error()};
    }
    if (!has_steps_left(context, *request)) {
        return report_no_steps(context, values, *request);
    }
    if (auto done = check_rename(context, *request); !done) {
        return done;
    }
    const std::string preview = preview_text(context, *request);
    const std::string old_name = totem::printable_text(request->from);
    context.out << printable_lines(preview) << std::flush;
    const dialog::Question question{"Rename " + old_name + " to " + request->to + '?'};
    auto done = values.flag("yes") ? Result<void>{} : dialog::confirm(context, question);
    done = done ? carry_out_rename(context, *request, preview) : done;
    if (!done) {
        return done;
    }
    context.out << "Renamed " << old_name << " to " << request->to << ".\n"
                << mentions_text("These lines still have the old name. Change them if you wish:",
                                 find_mentions(context, request->from))
                << "DNS, the other hosts' /etc/hosts and custom certificates are unchanged.\n";
    return offer_reboot(context, values);
}

int run_rename(Context& context, const Values& values) {
    const auto lock = LocalLock::take(context.lock_path);
    return membership::exit_status(
        context, lock ? rename_node(context, values) : std::unexpected{lock.error()});
}

}  // namespace
}  // namespace renaming

Command rename_command() {
    return {
        "rename",
        "Give this node a new name, in the cluster, in Proxmox VE's settings and on the host. "
        "It keeps its guests, and must then be rebooted.",
        {.arguments = {{"name", Format::kNodeName, "The new name, without a domain."}},
         .options = {{"from", Format::kNodeName,
                      "The old name, if the node no longer has it, or to finish an "
                      "interrupted rename."},
                     {"yes", Format::kFlag, "Do not ask for confirmation, and do not reboot."}}},
        renaming::run_rename};
}

}  // namespace pvecm
