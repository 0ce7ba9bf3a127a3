#include "pvecm/conflict/file_writer.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <fnmatch.h>
#include <functional>
#include <ranges>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include "cfs/core/tree/access.h"
#include "cfs/core/tree/long_paths.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"

namespace pvecm {

namespace {

using totem::host::with_errno;
using totem::net::FileDescriptor;

constexpr int kDirectoryFlags = O_PATH | O_DIRECTORY | O_CLOEXEC;

// Besides priv. www-data must be able to enter them.
constexpr std::array kProxmoxDirectories{"/ceph",
                                         "/firewall",
                                         "/ha",
                                         "/mapping",
                                         "/nodes",
                                         "/nodes/*",
                                         "/nodes/*/lxc",
                                         "/nodes/*/openvz",
                                         "/nodes/*/qemu-server",
                                         "/notification-templates",
                                         "/notification-templates/default",
                                         "/sdn",
                                         "/sdn/fabrics",
                                         "/sdn/firewall",
                                         "/virtual-guest"};

bool is_of_proxmox(const std::string& directory) {
    return cfs::is_private(directory) ||
           std::ranges::any_of(kProxmoxDirectories, [&](const char* pattern) {
               return ::fnmatch(pattern, directory.c_str(), FNM_PATHNAME) == 0;
           });
}

std::string parent_of(const std::string& path) { return path.substr(0, path.rfind('/')); }
std::string last_name(const std::string& path) { return path.substr(path.rfind('/') + 1); }

// The name follows from what is written. So a repeat finishes the temporary file of a killed run,
// and nothing has to be deleted on the guess that it is one.
std::string draft_name(const std::string& path, std::string_view content) {
    const std::hash<std::string_view> hash;
    return totem::text(".restore.tmp.{}", hash(totem::text("{}/{}", path, hash(content))));
}

}  // namespace

FileWriter::Directory FileWriter::open_parent(const std::string& path) const {
    FileDescriptor directory(::open(root_.c_str(), kDirectoryFlags));
    for (const auto& name : std::filesystem::path(parent_of(path)).relative_path()) {
        if (directory.valid()) {
            directory = FileDescriptor(::openat(directory.get(), name.c_str(), kDirectoryFlags));
        }
    }
    return directory.valid() ? Directory(std::move(directory)) : std::unexpected{errno};
}

FileWriter::Directory FileWriter::make_parent(const std::string& path) {
    const std::string parent = parent_of(path);
    if (auto found = open_parent(path); found || found.error() != ENOENT || parent.empty()) {
        return found;
    }
    const auto made = make_directory(parent, {.unknown = true});
    return made ? open_parent(path) : std::unexpected{made.error()};
}

std::optional<mode_t> FileWriter::mode_of(const std::string& path) const {
    const Directory parent = open_parent(path);
    struct stat status {};
    const bool found = parent && ::fstatat(parent->get(), last_name(path).c_str(), &status, 0) == 0;
    return found ? std::optional(status.st_mode) : std::nullopt;
}

bool FileWriter::is_directory(const std::string& path) const {
    return S_ISDIR(mode_of(path).value_or(0));
}

bool FileWriter::is_closed(const std::string& path) const {
    return !copies_ && !cfs::is_private(path) && (mode_of(path).value_or(S_IRGRP) & S_IRGRP) == 0;
}

bool FileWriter::leaves_closed_directory(const std::string& from, const std::string& to) const {
    const std::string above = parent_of(from);
    return !to.starts_with(above + '/') && (is_closed(above) || leaves_closed_directory(above, to));
}

totem::Result<void, int> FileWriter::make_directory(const std::string& path, Mode mode) {
    const Directory parent = make_parent(path);
    if (!parent) {
        return std::unexpected{parent.error()};
    }
    const bool closes = mode.unknown && !copies_ && !is_of_proxmox(path);
    mode.owner_only = mode.owner_only || closes;
    const std::string name = last_name(path);
    const mode_t bits = mode.owner_only ? 0700 : 0755;
    const auto made = with_errno(::mkdirat(parent->get(), name.c_str(), bits) == 0);
    if (!made && (made.error() != EEXIST || !is_directory(path))) {
        return made;
    }
    if (closes) {
        closed_.insert(path);
    }
    return with_errno(!mode.owner_only || ::fchmodat(parent->get(), name.c_str(), bits, 0) == 0);
}

totem::Result<void, int> FileWriter::write(const std::string& path, std::string_view content,
                                           Mode mode) {
    mode.owner_only = mode.owner_only || (mode.replaces && is_closed(path));
    const std::string draft = draft_name(path, content);
    // The draft lies beside `near`. That is further up if its path would be too long for the tree.
    std::string near = path;
    while (!copies_ && parent_of(near).size() + 1 + draft.size() > cfs::kTreePathBytesMax) {
        near = parent_of(near);
    }
    const Directory parent = make_parent(path);
    const Directory place = parent ? open_parent(near) : std::unexpected{parent.error()};
    if (!place) {
        return std::unexpected{place.error()};
    }
    // Not truncated: another node may be about to rename the same draft.
    const FileDescriptor file(
        ::openat(place->get(), draft.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0666));
    const auto set_mode = [&](bool closed) {
        return (copies_ && !closed) || ::fchmod(file.get(), closed ? 0600 : 0640) == 0;
    };
    // Further up, the draft lacks the protection of the file's own directory.
    if (file.valid() && set_mode(mode.owner_only || near != path) &&
        totem::net::write_all(file.get(), content) &&
        ::renameat2(place->get(), draft.c_str(), parent->get(), last_name(path).c_str(),
                    mode.replaces ? 0 : RENAME_NOREPLACE) == 0) {
        return with_errno(near == path || set_mode(mode.owner_only));
    }
    const int error = errno;
    ::unlinkat(place->get(), draft.c_str(), 0);
    return std::unexpected{error};
}

totem::Result<void, int> FileWriter::move(const std::string& from, const std::string& to) {
    const Directory source = open_parent(from);
    const Directory target = source ? make_parent(to) : std::unexpected{source.error()};
    if (!target) {
        return std::unexpected{target.error()};
    }
    if (leaves_closed_directory(from, to) &&
        ::fchmodat(source->get(), last_name(from).c_str(), 0600, 0) != 0) {
        return std::unexpected{errno};
    }
    return with_errno(::renameat2(source->get(), last_name(from).c_str(), target->get(),
                                  last_name(to).c_str(), RENAME_NOREPLACE) == 0);
}

totem::Result<void, int> FileWriter::remove(const std::string& path) const {
    const Directory parent = open_parent(path);
    if (!parent) {
        return std::unexpected{parent.error()};
    }
    const std::string name = last_name(path);
    return with_errno(
        ::unlinkat(parent->get(), name.c_str(), 0) == 0 ||
        (errno == EISDIR && ::unlinkat(parent->get(), name.c_str(), AT_REMOVEDIR) == 0));
}

std::string FileWriter::closed_text() const {
    const std::string names = totem::joined(
        closed_, " ", [this](const std::string& path) { return totem::shell_word(root_ + path); });
    return names.empty() ? ""
                         : "Directories whose mode is unknown came back closed to all but root. "
                           "To let www-data read them: chmod 755 " +
                               names + '\n';
}

std::string FileWriter::still_closed_text(const std::vector<std::string>& paths) const {
    const std::string names = totem::joined(
        paths | std::views::filter([this](const std::string& path) { return is_closed(path); }),
        " ", [this](const std::string& path) { return totem::shell_word(root_ + path); });
    return names.empty() ? ""
                         : "What chmod has closed since stays closed to all but root. To let "
                           "www-data read it: chmod g+r " +
                               names + '\n';
}

std::string write_error_text(int error) {
    return error == EEXIST ? "the file, or another configuration of this guest, exists"
                           : std::generic_category().message(error);
}

}  // namespace pvecm
