#include "cfs/daemon/config_copy.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <fcntl.h>
#include <filesystem>
#include <span>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <vector>

#include "totem/config/load.h"
#include "totem/config/quorum_check.h"
#include "totem/host/history.h"
#include "totem/process/read_file.h"

namespace cfs {

namespace config = totem::config;

namespace {

std::string problem(const std::string& what, const std::string& path) {
    return what + " " + path + ": " + std::generic_category().message(errno);
}

// ---- what the text says -------------------------------------------------------------------------

std::optional<std::uint64_t> version_in(const config::LoadResult& loaded) {
    const config::Key* key = loaded.draft ? loaded.draft->find("totem.config_version") : nullptr;
    if (key == nullptr) {
        return std::nullopt;
    }
    return loaded.draft->totem.config_version;
}

// All that the ring daemon would refuse, whoever reads it.
std::vector<config::Problem> problems_in(const config::LoadResult& loaded) {
    config::Report report{"corosync.conf"};
    report.merge(loaded.problems, {});
    if (loaded.draft) {
        config::check_quorum(*loaded.draft, true, report);
    }
    report.sort();
    return report.problems();
}

// The first that is wrong with `wanted` and not with `present`, and how many more there are; empty:
// nothing.
std::string worse(const config::LoadResult& wanted, const config::LoadResult& present) {
    const std::vector<config::Problem> known = problems_in(present);
    std::vector<config::Problem> fresh = problems_in(wanted);
    std::erase_if(fresh, [&](const config::Problem& each) {
        return std::ranges::any_of(known, [&](const auto& old) { return old.text == each.text; });
    });
    if (fresh.empty()) {
        return {};
    }
    std::string text = config::to_string(fresh.front());
    if (fresh.size() > 1) {
        text += " (and " + std::to_string(fresh.size() - 1) + " more)";
    }
    return text;
}

// A database outlives the cluster that it was made in, and nobody renames a running one.
std::string strange_cluster(const config::LoadResult& tree, const config::LoadResult& host) {
    const std::string theirs = tree.draft ? tree.draft->totem.cluster_name : std::string();
    const std::string ours = host.draft ? host.draft->totem.cluster_name : std::string();
    return theirs.empty() || ours.empty() || theirs == ours
               ? std::string()
               : "of cluster '" + theirs + "', and this node is in '" + ours + "'";
}

// What keeps `wanted` from the place of `present`, from which it differs; empty: nothing.
std::string why_not(const config::LoadResult& wanted, const config::LoadResult& present) {
    const std::uint64_t version = version_in(present).value_or(0);
    if (const std::string other = strange_cluster(wanted, present); !other.empty()) {
        return "it is " + other;
    }
    if (wanted.draft && version_in(wanted).value_or(0) <= version) {
        return "its totem.config_version must be above " + std::to_string(version);
    }
    return worse(wanted, present);
}

// ---- the file -----------------------------------------------------------------------------------

bool write_all(int fd, std::string_view rest) {
    while (!rest.empty()) {
        const ssize_t written = ::write(fd, rest.data(), rest.size());
        if (written < 0) {
            return false;
        }
        rest.remove_prefix(static_cast<std::size_t>(written));
    }
    return true;
}

bool sync_directory(const std::string& path) {
    const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool synced = fd >= 0 && ::fsync(fd) == 0;
    if (fd >= 0) {
        ::close(fd);
    }
    return synced;
}

struct Access {
    mode_t mode = 0644;
    uid_t user = static_cast<uid_t>(-1);  // whoever makes it
    gid_t group = static_cast<gid_t>(-1);
};

Access access_of(const std::string& path) {
    constexpr mode_t kPermissions = 07777;
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) {
        return {};
    }
    return {status.st_mode & kPermissions, status.st_uid, status.st_gid};
}

// Durable under `path`. Empty, or what is wrong; then it is not there.
std::string write_file(const std::string& path, std::string_view text, const Access& access) {
    constexpr mode_t kForOwner = 0600;
    const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kForOwner);
    if (fd < 0) {
        return problem("cannot create", path);
    }
    // The owner first: a change of it takes bits of the mode away.
    const bool written = ::fchown(fd, access.user, access.group) == 0 &&
                         ::fchmod(fd, access.mode) == 0 && write_all(fd, text) && ::fsync(fd) == 0;
    std::string wrong = written ? std::string() : problem("cannot write", path);
    ::close(fd);
    if (!wrong.empty()) {
        ::unlink(path.c_str());
    }
    return wrong;
}

// A second name for what is there, in the place of the one that was kept last.
std::string keep_former(const std::string& path) {
    const std::string passing = former_path(path) + "-new";
    ::unlink(passing.c_str());
    if (::link(path.c_str(), passing.c_str()) != 0) {
        return errno == ENOENT ? std::string() : problem("cannot keep a copy of", path);
    }
    if (::rename(passing.c_str(), former_path(path).c_str()) != 0) {
        std::string wrong = problem("cannot replace", former_path(path));
        ::unlink(passing.c_str());
        return wrong;
    }
    ::unlink(passing.c_str());  // two names of one file are not renamed
    return {};
}

// Whole and durable under its name, or as before. Empty, or what is wrong.
std::string replace_file(const std::string& path, std::string_view text) {
    const std::string fresh = path + ".cfsd-new";
    std::string wrong = write_file(fresh, text, access_of(path));
    if (!wrong.empty()) {
        return wrong;
    }
    wrong = keep_former(path);
    if (wrong.empty() && ::rename(fresh.c_str(), path.c_str()) != 0) {
        wrong = problem("cannot replace", path);
    }
    if (!wrong.empty()) {
        ::unlink(fresh.c_str());
        return wrong;
    }
    return sync_directory(std::filesystem::path(path).parent_path())
               ? std::string()
               : problem("cannot sync the directory of", path);
}

}  // namespace

std::string text_of(const Entry& file) {
    std::string text(file.content.size(), '\0');
    file.content.read(0, std::as_writable_bytes(std::span(text)));
    return text;
}

std::optional<std::uint64_t> config_version_of(std::string_view text) {
    return version_in(config::parse(text, "corosync.conf"));
}

std::string strange_cluster(std::string_view tree, std::string_view host) {
    return strange_cluster(config::parse(tree, "corosync.conf"),
                           config::parse(host, "corosync.conf"));
}

std::string former_path(const std::string& path) { return path + ".cfsd-old"; }

ConfigCopied copy_config(const std::string& path, std::string_view text, const std::string& root) {
    const auto there = totem::process::read_file(path);
    if (!there && there.error() != ENOENT) {
        errno = there.error();
        return {0, false, problem("cannot read", path)};
    }
    const auto wanted = totem::host::parse_on_host(text, "corosync.conf", root);
    const auto present =
        there ? totem::host::parse_on_host(*there, path, root) : config::LoadResult{};
    const std::uint64_t version = version_in(present).value_or(0);
    const std::uint64_t fresh = version_in(wanted).value_or(0);
    if (wanted.draft && fresh == 0) {
        return {
            version, false,
            "corosync.conf in the tree has no totem.config_version: " + path + " stays as it is"};
    }
    if (there && *there == text) {
        return {version, false, {}};
    }
    const std::string refused = there || !wanted.draft ? why_not(wanted, present) : std::string();
    if (!refused.empty()) {
        return {version, false,
                "corosync.conf in the tree is not used, " + path + " stays as it is: " + refused};
    }
    // A link to it stays one.
    std::error_code error;
    const std::string real = std::filesystem::canonical(path, error).string();
    std::string wrong = replace_file(error ? path : real, text);
    const bool replaced = wrong.empty();
    return {replaced ? fresh : version, replaced, std::move(wrong)};
}

}  // namespace cfs
