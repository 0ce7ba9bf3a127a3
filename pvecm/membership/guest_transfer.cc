#include "pvecm/membership/guest_transfer.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <fcntl.h>
#include <fstream>
#include <nlohmann/json.hpp>
#include <ostream>
#include <span>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include "cfs/backup/cfsd_reader.h"
#include "pvecm/backup/snapshot.h"
#include "pvecm/config_change.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/guests/named_files.h"
#include "pvecm/guests/storages.h"
#include "pvecm/guests/used_ids.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/process/wait_until.h"

namespace pvecm::membership {

namespace {

Result<void, int> rename_staged(const std::filesystem::path& from, const std::filesystem::path& to,
                                unsigned flags) {
    return totem::host::with_errno(
        ::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), flags) == 0);
}

std::string cannot_write(const std::string& path, int error) {
    return "cannot write " + path + ": " +
           (error == EEXIST ? "the file, or another configuration of this guest, exists"
                            : std::generic_category().message(error));
}

// A slow disk gets a write only after it was acknowledged, so a power loss can take it back. A busy
// cluster's backlog may never be empty: it is enough that its oldest change is younger than ours.
Result<void> wait_for_disk(const Context& context) {
    constexpr std::chrono::seconds kDiskTimeout{60};
    const auto start = std::chrono::steady_clock::now();
    const auto stored = [&] {
        const auto waited = (std::chrono::steady_clock::now() - start) / std::chrono::seconds{1};
        const auto text = read_text(mount_of(context) / ".status");
        auto status = nlohmann::json::parse(text ? *text : "", nullptr, false);
        // A cfsd that reports no backlog has none.
        return status.is_object() &&
               (!status.contains("backlog") || status["backlog"]["changes"] == 0 ||
                status["backlog"]["seconds"] < waited);
    };
    return totem::process::wait_until(stored, kDiskTimeout)
               ? Result<void>{}
               : std::unexpected{
                     "this node's disk has not stored the files within a minute; see pvecm health"};
}

}  // namespace

TreeResult running_tree(const Context& context) {
    auto state = fetch_tree(Cfsd(context));
    return state ? TreeResult{std::move(*state)} : std::unexpected{state.error().text};
}

TreeResult saved_tree(const std::filesystem::path& backup) {
    if (std::error_code error; !std::filesystem::exists(backup, error)) {
        return std::unexpected{"the backup '" + backup.string() + "' is missing"};
    }
    if (std::error_code error; !std::filesystem::exists(backup / "cfs.db", error) && !error) {
        return cfs::State{};
    }
    return cfs::read_cfsd_database(backup / "cfs.db");
}

guests::Files files_of(const cfs::TreeView& tree) {
    guests::Files files;
    tree.visit_below(cfs::kRootInode, [&](const cfs::EntryRef& entry) {
        if (!entry->is_directory()) {
            std::string& text = files[tree.path_of(entry->inode).substr(1)];
            text.resize(entry->content.size());
            entry->content.read(0, std::as_writable_bytes(std::span(text)));
        }
    });
    return files;
}

std::string listed_under(const std::string& title, const guests::Lines& lines) {
    std::string text = lines.empty() ? "" : title + '\n';
    for (const std::string& line : lines) {
        text += "* " + printable_path(line) + '\n';
    }
    return text;
}

Result<void> unless_problems(const std::string& title, const guests::Lines& problems) {
    const std::string text = listed_under(title, problems);
    return text.empty() ? Result<void>{} : std::unexpected{text.substr(0, text.size() - 1)};
}

void report_departed(const Message& journal, const guests::Files& files, std::ostream& out) {
    guests::Lines ids = guests::split(journal.text("arrived"), " ");
    for (const guests::Guest& guest : guests::guests_in(files, journal.text("name"))) {
        std::erase(ids, guest.id);
    }
    if (!ids.empty()) {
        out << "These guests had arrived, and were moved or removed since: " << totem::joined(ids)
            << ". Their old files stay in '" << journal.text("backup") << "'.\n";
    }
}

Result<void> GuestTransfer::save_journal(const std::string& arriving) {
    if (auto done = wait_for_disk(context_); !done) {
        return done;
    }
    set_arrived(journal_, arrived_);
    if (!arriving.empty()) {
        journal_.set("arriving", arriving);
    }
    return save_join_journal(context_, journal_);
}

bool GuestTransfer::copy_mode(const std::string& path, const std::filesystem::path& to) const {
    const cfs::EntryRef entry = source_.resolve(path);
    return !entry || !entry->owner_only ||
           ::chmod(to.c_str(), entry->is_directory() ? 0700 : 0600) == 0;
}

Result<void> GuestTransfer::stage(const std::string& path, const std::string& text,
                                  const std::filesystem::path& staged) const {
    std::filesystem::path directory;
    for (const auto& name : std::filesystem::path(path).parent_path()) {
        directory /= name;
        const std::filesystem::path mounted = mount_of(context_) / directory;
        if (::mkdir(mounted.c_str(), 0755) == 0 ? !copy_mode(directory, mounted)
                                                : errno != EEXIST) {
            return std::unexpected{cannot_write(path, errno)};
        }
    }
    ::unlink(staged.c_str());  // of a killed run, perhaps with another mode
    std::ofstream stream(staged, std::ios::binary);
    if (stream && copy_mode(path, staged)) {
        stream << text;
        stream.close();
        if (stream) {
            return {};
        }
    }
    return std::unexpected{cannot_write(path, errno)};
}

Result<void> GuestTransfer::put_file(const std::string& path, const std::string& text) const {
    const std::filesystem::path target = mount_of(context_) / path;
    if (const auto present = read_text(target); present && *present == text) {
        return {};  // several guests may name one file
    }
    const std::filesystem::path staged = target.parent_path() / guests::kStagedPrefix;
    auto done = stage(path, text, staged);
    const bool is_merged = path == guests::kStorageFile || path == guests::kUsedIdsFile;
    const unsigned flags = is_merged ? 0 : RENAME_NOREPLACE;
    if (const auto renamed = done ? rename_staged(staged, target, flags) : Result<void, int>{};
        !renamed) {
        done = std::unexpected{cannot_write(path, renamed.error())};
    }
    if (!done) {
        ::unlink(staged.c_str());
    }
    return done;
}

Result<void> GuestTransfer::put_guests(const std::vector<guests::Guest>& guests,
                                       const guests::Files& own) {
    for (const guests::Guest& guest : guests) {
        if (auto done = put_guest(guest, own); !done) {
            return done;
        }
    }
    return save_journal();
}

// Its rules and other files come first, so that the guest never starts without them.
Result<void> GuestTransfer::put_guest(const guests::Guest& guest, const guests::Files& own) {
    const std::filesystem::path mount = mount_of(context_);
    const std::filesystem::path staged = mount / staged_path(guest);
    Result<void> done;
    for (const std::string& path : guest.files) {
        done = done ? put_file(path, own.at(path)) : done;
    }
    done = done ? stage(guest.path, own.at(guest.path), staged) : done;
    done = done ? save_journal(guest.id) : done;
    if (!done) {
        return done;
    }
    const auto renamed = rename_staged(staged, mount / guest.path, RENAME_NOREPLACE);
    if (renamed) {
        arrived_.insert(guest.id);
        return {};
    }
    // The id is another guest's now. After any other error, the rename may yet take effect.
    if (renamed.error() == EEXIST && save_journal()) {
        ::unlink(staged.c_str());
        if (std::ranges::contains(guest.files, guest.firewall_path())) {
            ::unlink((mount / guest.firewall_path()).c_str());
        }
    }
    return std::unexpected{cannot_write(guest.path, renamed.error())};
}

}  // namespace pvecm::membership
