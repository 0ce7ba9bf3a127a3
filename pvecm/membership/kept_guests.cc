#include "pvecm/membership/kept_guests.h"

#include <algorithm>
#include <cerrno>
#include <ostream>
#include <system_error>

#include "pvecm/cluster_lock.h"
#include "pvecm/guests/storages.h"
#include "pvecm/guests/used_ids.h"
#include "pvecm/membership/guest_transfer.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/offline/node_check.h"
#include "totem/process/read_file.h"

namespace pvecm::membership {

namespace {

// For so long, Proxmox VE may hold a lock.
constexpr std::chrono::seconds kFileLockTimeout{60};

guests::Plan plan_on_host(Context& context, guests::Sides sides, const guests::Arrived& arrived) {
    sides.resolve = [&context](const std::string& name) {
        guests::Lines addresses;
        for (const auto& address : context.host.look_up(name)) {
            addresses.push_back(address.to_string());
        }
        return addresses;
    };
    for (const auto& interface : context.host.facts_for({}).interfaces) {
        sides.addresses.push_back(interface.address.to_string());
    }
    return guests::plan_join(sides, arrived);
}

// storage.cfg comes last, so that no storage is without its files.
Result<void> put_shared_files(const GuestTransfer& transfer, const guests::Files& files,
                              ClusterLock lock) {
    std::vector<std::pair<std::string, std::string>> ordered(files.begin(), files.end());
    std::ranges::stable_partition(
        ordered, [](const auto& file) { return file.first != guests::kStorageFile; });
    for (const auto& [path, text] : ordered) {
        if (auto done = lock.renew() ? transfer.put_file(path, text)
                                     : std::unexpected{"the lock of storage.cfg was lost"};
            !done) {
            return done;
        }
    }
    return {};
}

// Each new guest needs this lock, so it is held only for the write, and the file is read again.
Result<void> put_used_ids(Context& context, const GuestTransfer& transfer,
                          const guests::Files& own) {
    const std::string path(guests::kUsedIdsFile);
    const auto lock = ClusterLock::take({mount_of(context), "file-virtual-guest_used-guest-ids",
                                         context.lock_path + ".used-ids", context.var_lib},
                                        context.err, kFileLockTimeout);
    if (!lock) {
        return std::unexpected{lock.error()};
    }
    const auto theirs = totem::process::read_file(mount_of(context) / path);
    if (!theirs && theirs.error() != ENOENT) {
        return std::unexpected{"cannot read " + path + ": " +
                               totem::process::read_file_problem(theirs.error())};
    }
    return transfer.put_file(
        path, guests::merged_used_ids(guests::text_of(own, path), theirs ? *theirs : ""));
}

}  // namespace

Result<void> preview_guests(Context& context, RemoteHost& member, const std::string& node,
                            std::ostream& out) {
    TreeResult tree = cfs::State{};
    if (std::error_code ignored;
        std::filesystem::exists(context.var_lib + "/pve-cluster/config.db", ignored)) {
        tree = std::unexpected<std::string>{"pmxcfs has them. Run quorate-move to-cfsd first"};
    }
    bool ha_runs = false;
    const auto done = with_files_mounted(context, [&] {
        tree = running_tree(context);
        ha_runs = offline::ha_is_armed(context);
    });
    if (!done || !tree) {
        return std::unexpected{"cannot read this node's files: " +
                               (done ? tree.error() : done.error())};
    }
    const guests::Files own = files_of(tree->tree());
    Message request;
    for (const auto& [path, text] : guests::paths_to_compare(own, node)) {
        request.set(path, text);
    }
    const Reply theirs = member.call("guest-files", request);
    if (!theirs) {
        return std::unexpected{theirs.error()};
    }
    guests::Plan plan = plan_on_host(context, {own, theirs->fields(), node}, {});
    if (ha_runs) {
        plan.problems.emplace_back(
            "HA runs on this node, and would reset it when its lock is gone. Run systemctl stop "
            "pve-ha-lrm and then systemctl stop pve-ha-crm, and start both after the join");
    }
    if (!plan.problems.empty()) {
        return std::unexpected{
            listed_under("This node cannot join with its guests:", plan.problems) +
            "Nothing was changed."};
    }
    out << listed_under("This node takes along:", plan.taken)
        << listed_under("These stay in the backup, and do not reach the cluster:", plan.left)
        << listed_under("After the join:", plan.notes) << std::flush;
    return {};
}

Reply answer_guest_files(Context& context, const Message& request, Channel& /*caller*/) {
    const TreeResult tree = running_tree(context);
    if (!tree) {
        return std::unexpected{tree.error()};
    }
    Message reply;
    for (const auto& [path, text] :
         guests::compared_part(files_of(tree->tree()), request.fields())) {
        reply.set(path, text);
    }
    return reply;
}

Result<void> bring_guests(Context& context, Message& journal, std::ostream& out) {
    const TreeResult saved = saved_tree(journal.text("backup"));
    if (!saved) {
        return std::unexpected{saved.error()};
    }
    auto lock = ClusterLock::take(
        {mount_of(context), "file-storage_cfg", context.lock_path + ".storage", context.var_lib},
        context.err, kFileLockTimeout);
    const TreeResult current = lock ? running_tree(context) : std::unexpected{lock.error()};
    if (!current) {
        return std::unexpected{current.error()};
    }
    const std::string node = journal.text("name");
    const guests::Files own = files_of(saved->tree());
    const guests::Files cluster = files_of(current->tree());
    guests::Arrived arrived = arrivals_of(journal, {own, cluster, node}, true);
    const guests::Files compared =
        guests::compared_part(cluster, guests::paths_to_compare(own, node));
    const guests::Plan plan = plan_on_host(context, {own, compared, node}, arrived);
    auto complete = unless_problems("Not all guests can be taken along now:", plan.problems);
    // A node that has guests in the cluster must stay in it.
    if (!complete && !journal.has("guests_begun") && guests::guests_in(cluster, node).empty()) {
        return complete;
    }
    if (plan.files_fit) {
        arrived.guests.insert(plan.present.begin(), plan.present.end());
    }
    GuestTransfer transfer(context, journal, saved->tree(), arrived.guests);
    journal.set("guests_begun", "1");
    auto done = transfer.save_journal();
    report_departed(journal, cluster, out);
    done = done ? put_shared_files(transfer, plan.files, std::move(*lock)) : done;
    if (done && plan.files_fit && plan.merges_used_ids) {
        done = put_used_ids(context, transfer, own);
    }
    if (done && plan.files_fit) {
        journal.set("files_arrived", "1");  // it is saved before the first guest arrives
        done = transfer.put_guests(plan.guests, own);
    }
    return done ? complete : done;
}

}  // namespace pvecm::membership
