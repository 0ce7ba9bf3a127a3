#include "pvecm/membership/own_files.h"

#include <algorithm>
#include <filesystem>
#include <ostream>
#include <system_error>

#include "pvecm/config_change.h"
#include "totem/core/text.h"

namespace pvecm::membership {

namespace {

constexpr const char* kCannotReturn = "This node cannot get all its guests back:";

}  // namespace

// A database that was made after the join had removed the old one has a younger "nodes".
bool OwnFiles::is_own(const cfs::TreeView& present, const cfs::TreeView& saved) const {
    const cfs::EntryRef before = saved.resolve("nodes");
    const cfs::EntryRef after = present.resolve("nodes");
    return !journal_.has("installed") && !journal_.has("replaced") && before && after &&
           before->mtime == after->mtime && present.version() >= saved.version();
}

// A node that joins in the place of a dead one finds that node's guests, which stay the cluster's.
bool OwnFiles::keeps_present_guests() const {
    return journal_.has("keep_guests") || (!journal_.has("installed") && !journal_.has("replaced"));
}

Result<void> OwnFiles::check() const {
    const TreeResult saved = saved_tree(journal_.text("backup"));
    const TreeResult present = running_tree(context_);
    // Without them, restore() finds such a guest later.
    if (!saved || !present || !keeps_present_guests() || is_own(present->tree(), saved->tree())) {
        return {};
    }
    const std::string node = journal_.text("name");
    const guests::Files now = files_of(present->tree());
    const guests::Files before = files_of(saved->tree());
    const guests::Arrived arrived = arrivals_of(journal_, {before, now, node}, false);
    return unless_problems(kCannotReturn,
                           guests::plan_return({now, before, node}, arrived).problems);
}

Result<bool> OwnFiles::set_aside(const std::string& reason) {
    const std::string copy = state_.new_backup_path(reason);
    const auto stored = context_.daemons.store_backlog();
    if (const auto done = state_.back_up(copy); !done) {
        return std::unexpected{done.error()};
    }
    const TreeResult saved = saved_tree(journal_.text("backup"));
    const TreeResult present = saved_tree(copy);  // an interrupted restore leaves a broken one
    if (!saved || (present && !stored)) {
        return std::unexpected{saved ? stored.error() : saved.error()};
    }
    if (std::error_code ignored; present && is_own(present->tree(), saved->tree())) {
        std::filesystem::remove_all(copy, ignored);
        return true;
    }
    steps_ << "backup present database to '" << copy << "'\n" << std::flush;
    if (present && keeps_present_guests()) {
        const guests::Files now = files_of(present->tree());
        const guests::Files before = files_of(saved->tree());
        const guests::Sides sides{before, now, journal_.text("name")};
        set_arrived(journal_, journal_.has("guests_begun")
                                  ? arrivals_of(journal_, sides, false).guests
                                  : std::set<std::string>{});
        report_departed(journal_, now, steps_);
        journal_.set("interim", copy + '\n' + journal_.text("interim"));
    }
    return false;
}

Result<void> OwnFiles::replace_state(const std::string& reason) {
    const std::string backup = journal_.text("backup");
    const auto own = !reason.empty() && state_.has_database() ? set_aside(reason) : false;
    if (!own || *own) {
        return own ? state_.restore_missing_configuration(backup) : std::unexpected{own.error()};
    }
    // Without the cluster's files, nothing shows what has become of the guests that had arrived.
    if (!journal_.has("interim")) {
        set_arrived(journal_, {});
    }
    // Otherwise an interrupted restore would look like a node that was separated by hand.
    if (journal_.has("installed")) {
        journal_.erase("installed");
        journal_.set("replaced", "1");
    }
    steps_ << "restoring this node's files from '" << backup << "'\n" << std::flush;
    auto done = save_join_journal(context_, journal_);
    done = done ? state_.restore(backup) : done;
    if (!done) {
        return done;
    }
    journal_.erase("replaced");
    return save_join_journal(context_, journal_);
}

Result<void> OwnFiles::remove_arrived_guests() {
    const TreeResult saved = saved_tree(journal_.text("backup"));
    if (!saved) {
        return std::unexpected{saved.error()};
    }
    const guests::Files before = files_of(saved->tree());
    guests::Lines paths;
    for (const guests::Guest& guest : guests::guests_in(before, journal_.text("name"))) {
        if (guests::is_one_of(guest.id, journal_.text("arrived"))) {
            paths.insert(paths.end(), {guest.path, guest.firewall_path()});
        }
    }
    for (const std::string& path : paths) {
        // A file that differs was written after an interrupted run.
        const auto text = read_text(mount_of(context_) / path);
        if (std::error_code error; text && *text == guests::text_of(before, path) &&
                                   !std::filesystem::remove(mount_of(context_) / path, error)) {
            return std::unexpected{"cannot remove " + path + ": " + error.message()};
        }
    }
    set_arrived(journal_, {});
    journal_.erase("guests_begun");
    return save_join_journal(context_, journal_);
}

Result<void> OwnFiles::add_guests_of(const std::string& interim) {
    const TreeResult saved = saved_tree(interim);
    const TreeResult present = saved ? running_tree(context_) : std::unexpected{saved.error()};
    if (!present) {
        return std::unexpected{present.error()};
    }
    const guests::Files own = files_of(saved->tree());
    const guests::Files now = files_of(present->tree());
    const guests::Sides sides{own, now, journal_.text("name")};
    const guests::Arrived arrived = arrivals_of(journal_, sides, true);
    const guests::Plan plan = guests::plan_return(sides, arrived);
    GuestTransfer transfer(context_, journal_, saved->tree(), arrived.guests);
    auto done = transfer.save_journal();
    for (const auto& [path, text] : plan.files) {
        done = done ? transfer.put_file(path, text) : done;
    }
    done = done ? transfer.put_guests(plan.guests, own) : done;
    if (done && !plan.guests.empty()) {
        steps_ << "keeping these guests as they were in '" << interim
               << "': " << totem::joined(plan.guests, ", ", &guests::Guest::id) << '\n'
               << std::flush;
    }
    return done ? unless_problems(kCannotReturn, plan.problems) : done;
}

Result<void> OwnFiles::restore(const std::string& reason) {
    auto done = reason.empty() ? Result<void>{} : check();
    done = done ? stop_daemons(context_) : done;
    if (std::error_code ignored;
        done && std::filesystem::exists(journal_.text("backup"), ignored)) {
        done = replace_state(reason);
    }
    const guests::Lines interims = guests::split(journal_.text("interim"), "\n");
    if (done && journal_.text("ring_ran") == "1") {
        done = context_.daemons.start(Daemon::kRing);
    }
    if (done && (journal_.text("files_ran") == "1" || !interims.empty())) {
        done = context_.daemons.start(Daemon::kFiles);
    }
    if (done && !interims.empty()) {
        done = wait_writable(context_);
        done = !done || !journal_.has("guests_begun") ? done : remove_arrived_guests();
    }
    for (const std::string& interim : interims) {
        done = done ? add_guests_of(interim) : done;
    }
    if (!done) {
        return done;
    }
    for (const char* field : {"guests_begun", "files_arrived", "arrived", "arriving", "interim"}) {
        journal_.erase(field);
    }
    return {};
}

}  // namespace pvecm::membership
