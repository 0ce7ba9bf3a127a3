#include "pvecm/rename/step_refusals.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <system_error>
#include <unistd.h>

#include "cfs/core/tree/long_paths.h"
#include "pvecm/rename/host_files.h"
#include "pvecm/rename/mentions.h"
#include "pvecm/rename/node_files.h"
#include "totem/core/text.h"
#include "totemctl/health/mount_probe.h"

namespace pvecm::renaming {

namespace fs = std::filesystem;
using totemctl::health::text_or_empty;

namespace {

bool lacks_room(const fs::path& directory, std::uint64_t bytes) {
    constexpr std::uint64_t kNewEntries = 16;  // locks, drafts and the node's directories
    struct statvfs room {};
    return ::statvfs(directory.c_str(), &room) == 0 && room.f_blocks != 0 &&
           (room.f_bfree * room.f_frsize < bytes ||
            (room.f_files != 0 && room.f_ffree < kNewEntries));
}

// A file is written beside its old version, and then replaces that.
void add_size_refusals(const Context& context, const Request& request, guests::Lines& lines) {
    constexpr std::uint64_t kFileBytesMax = cfs::Limits{}.file_bytes_max;
    std::uint64_t growth = 0;
    std::uint64_t largest = request.file ? request.file->text.size() + request.to.size() : 0;
    for (const Mention& found : with_action(find_mentions(context, request.from), Action::kEdit)) {
        const std::uint64_t size =
            with_new_name(found.text, found.matches, request.from, request.to).size();
        growth += size - std::min<std::uint64_t>(size, found.text.size());
        largest = std::max(largest, size);
        if (size > kFileBytesMax) {
            lines.push_back(
                totem::text("With the new name, {} would have {} bytes, and a file may have {}. "
                            "Shorten the file, or choose a shorter name.",
                            found.path, size, kFileBytesMax));
        }
    }
    const std::string mount = membership::mount_of(context);
    if (lacks_room(mount, growth + largest)) {
        lines.push_back(mount + " has no room for the edits. Delete what does not belong there: " +
                        "'du -a --apparent-size " + mount + "' shows the sizes.");
    }
}

// The first entry that could not take its place below the new name.
std::string move_refusal(const Context& context, const Request& request) {
    const fs::path source = membership::node_directory(context, request.from);
    const fs::path target = membership::node_directory(context, request.to);
    std::error_code ignored;
    const auto is_file = [&ignored](const fs::path& path) {
        return fs::is_regular_file(path, ignored);
    };
    const auto in_the_way = [](const fs::path& path) {
        return path.string() + " is in the way of this node's files. Move it away.";
    };
    if (is_file(target)) {
        return in_the_way(target);
    }
    for (const char* name : membership::kNodeSubdirectories) {
        if (is_file(source / name) || is_file(target / name)) {
            return in_the_way((is_file(source / name) ? source : target) / name);
        }
    }
    const std::size_t prefix = ("/nodes/" + request.to + '/').size();
    std::error_code error;
    for (fs::recursive_directory_iterator at(source, error), end; at != end; at.increment(error)) {
        const fs::path below = at->path().lexically_relative(source);
        if (prefix + below.native().size() > cfs::kTreePathBytesMax) {
            return "With the new name, a path below " + (source / *below.begin()).string() +
                   " would be too long. Shorten it, or choose a shorter name.";
        }
        if (at->is_directory(ignored) ? is_file(target / below)
                                      : fs::is_directory(target / below, ignored)) {
            return in_the_way(target / below);
        }
    }
    return {};
}

bool has_attribute(const fs::path& path, std::uint64_t attributes) {
    struct statx status {};
    return ::statx(AT_FDCWD, path.c_str(), 0, 0, &status) == 0 &&
           (status.stx_attributes & attributes) != 0;
}

// Such a file is written beside the old one, which is kept, and is then renamed.
std::string host_file_refusal(const std::string& name) {
    constexpr std::uint64_t kLocked = STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND;
    constexpr std::uint64_t kBlockBytes = 4096;
    std::error_code ignored;
    const fs::path path = fs::weakly_canonical(name, ignored);
    const fs::path directory = path.parent_path();
    std::string why;
    if (has_attribute(path, kLocked) || has_attribute(directory, kLocked)) {
        why = "it or its directory is immutable or append-only. See lsattr and chattr";
    } else if (has_attribute(path, STATX_ATTR_MOUNT_ROOT)) {
        why = "it is a mount point. Unmount it";
    } else if (::access(directory.c_str(), W_OK) != 0) {
        why = std::generic_category().message(errno) + ". Make its directory writable";
    } else if (lacks_room(directory, 2 * (text_or_empty(path).size() + kBlockBytes))) {
        why = "its disk is full. Free some space";
    }
    return why.empty() ? why : name + " cannot be replaced: " + why + '.';
}

}  // namespace

void add_step_refusals(const Context& context, const Request& request, guests::Lines& lines) {
    add_size_refusals(context, request, lines);
    lines.push_back(move_refusal(context, request));
    lines.push_back(host_file_refusal(context.root + totemctl::health::kHostnamePath));
    const std::string hosts_path = context.root + "/etc/hosts";
    if (const std::string hosts = text_or_empty(hosts_path);
        hosts_with_new_name(hosts, request.from, request.to) != hosts ||
        hosts_with_new_name(hosts, request.host, request.to) != hosts) {
        lines.push_back(host_file_refusal(hosts_path));
    }
    if (request.position && request.listed != request.to) {
        const std::string path = context.config.path();
        const auto file = membership::parse_config(text_or_empty(path));
        lines.push_back(file ? host_file_refusal(path)
                             : path + " cannot be edited: " + file.error() +
                                   ". 'pvecm explain' says what to do.");
    }
}

}  // namespace pvecm::renaming
