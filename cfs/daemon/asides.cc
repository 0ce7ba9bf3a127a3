#include "cfs/daemon/asides.h"

#include <array>
#include <cerrno>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <vector>

#include "cfs/store/sqlite_store.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

namespace fs = std::filesystem;

std::string local_time(std::uint64_t seconds) {
    const auto time = static_cast<std::time_t>(seconds);
    std::tm parts{};
    ::localtime_r(&time, &parts);
    std::array<char, 32> text{};
    std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S", &parts);
    return text.data();
}

std::string text_of(const StoreError& error) {
    return error.kind == StoreErrorKind::kInUse
               ? "cfsd runs on this database: stop it first (systemctl stop cfsd)"
               : error.text;
}

void list(const std::vector<AsideHead>& heads, std::ostream& out) {
    for (const AsideHead& head : heads) {
        out << totem::text("{}  {}  {} operations, {} files  {}\n", head.id, local_time(head.time),
                           head.operations, head.entries, head.reason);
    }
    if (heads.empty()) {
        out << "nothing was put aside\n";
    }
}

// Empty, or why not.
std::string write_file(const fs::path& path, const Entry& file) {
    std::vector<std::byte> bytes(file.content.size());
    file.content.read(0, bytes);
    std::ofstream stream(path, std::ios::binary);
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): bytes as characters
    stream.write(reinterpret_cast<const char*>(bytes.data()),
                 static_cast<std::streamsize>(bytes.size()));
    stream.close();
    std::error_code error;
    fs::permissions(path, fs::perms::owner_read | fs::perms::owner_write, error);
    const std::chrono::sys_seconds time{std::chrono::seconds(file.mtime)};
    fs::last_write_time(path, std::chrono::file_clock::from_sys(time), error);
    return stream ? std::string() : totem::printable_text(path.string()) + " cannot be written";
}

}  // namespace

std::string restore(const Aside& aside, const std::string& directory, std::ostream& out) {
    std::error_code error;
    if (!fs::create_directory(directory, error)) {
        return directory + (error ? " cannot be created: " + error.message()
                                  : " already exists: name a new directory");
    }
    fs::permissions(directory, fs::perms::owner_all, error);
    for (const AsideEntry& each : aside.entries) {
        if (!each.entry) {
            out << "removed: " << totem::printable_text(each.path) << "\n";
            continue;
        }
        const fs::path path = directory + each.path;
        const fs::path folder = each.entry->is_directory() ? path : path.parent_path();
        fs::create_directories(folder, error);
        if (error) {
            return folder.string() + " cannot be created: " + error.message();
        }
        std::string problem = each.entry->is_directory() ? "" : write_file(path, *each.entry);
        if (!problem.empty()) {
            return problem;
        }
        out << "restored: " << totem::printable_text(each.path) << "\n";
    }
    return {};
}

int run_asides(const CommandLine& line, std::ostream& out, std::ostream& err) {
    constexpr int kFailed = 1;
    const auto fail = [&err](const std::string& text) {
        err << "cfsd: " << text << "\n";
        return kFailed;
    };
    const std::string path = line.database_path();
    std::error_code error;
    if (!fs::exists(path, error)) {
        return fail(path + ": " + (error ? error.message() : "there is no such database"));
    }
    auto store = SqliteStore::open({path, line.backup_directory()});
    if (!store) {
        return fail(text_of(store.error()));
    }
    if (line.drop_aside != 0) {
        if (const auto aside = (*store)->read_aside(line.drop_aside); !aside) {
            return fail(aside.error().text);
        }
        const auto dropped = (*store)->drop_aside(line.drop_aside);
        return dropped ? 0 : fail(dropped.error().text);
    }
    if (line.restore_aside != 0) {
        const auto aside = (*store)->read_aside(line.restore_aside);
        if (!aside) {
            return fail(aside.error().text);
        }
        if (aside->entries.empty()) {
            return fail("this entry holds no files; a backup of the whole database is in " +
                        line.backup_directory());
        }
        const std::string problem = restore(*aside, line.restore_directory, out);
        return problem.empty() ? 0 : fail(problem);
    }
    const auto heads = (*store)->asides();
    if (!heads) {
        return fail(heads.error().text);
    }
    list(*heads, out);
    return 0;
}

}  // namespace cfs
