#include "cfs/fuse/views.h"

#include <algorithm>
#include <array>
#include <variant>

#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

// A file above it could not be written in parts while others are (parts.h).
constexpr std::uint64_t kFileBytesMax = std::uint64_t{16} << 20U;

struct Limit {
    std::string_view name;
    std::variant<std::uint64_t Limits::*, std::uint32_t Limits::*> value;
};
constexpr std::array<Limit, 4> kLimits{{{"file_bytes", &Limits::file_bytes_max},
                                        {"total_bytes", &Limits::total_bytes_max},
                                        {"inodes", &Limits::inodes_max},
                                        {"name_bytes", &Limits::name_bytes_max}}};

constexpr std::string_view kLimitBlanks = " \t\r";

std::string_view without_blanks(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(kLimitBlanks), text.size()));
    return text.substr(0, text.find_last_not_of(kLimitBlanks) + 1);
}

// "NAME NUMBER"
bool take_limit(std::string_view line, Limits& limits) {
    const std::size_t space = line.find_first_of(kLimitBlanks);
    const auto* const limit = std::ranges::find(kLimits, line.substr(0, space), &Limit::name);
    if (space == std::string_view::npos || limit == kLimits.end()) {
        return false;
    }
    const std::string_view digits = without_blanks(line.substr(space));
    return std::visit(
        [&](auto member) {
            auto& value = limits.*member;
            const auto read = totem::parse_number<std::remove_cvref_t<decltype(value)>>(digits);
            value = read.value_or(value);
            return read.has_value();
        },
        limit->value);
}

}  // namespace

const std::vector<ViewEntry>& views() {
    static const std::vector<ViewEntry> all{
        {ViewKind::kClusterLog, ".clusterlog"},
        {ViewKind::kDebug, ".debug", false, true},
        {ViewKind::kLimits, ".limits", false, true},
        {ViewKind::kMembers, ".members"},
        {ViewKind::kMetrics, ".rrd"},
        {ViewKind::kStatus, ".status"},
        {ViewKind::kVersion, ".version"},
        {ViewKind::kGuests, ".vmlist"},
        {ViewKind::kLocal, "local", true},
        {ViewKind::kLxc, "lxc", true},
        {ViewKind::kOpenvz, "openvz", true},
        {ViewKind::kQemu, "qemu-server", true},
    };
    return all;
}

const ViewEntry* find_view(std::string_view name) {
    const auto found = std::find_if(views().begin(), views().end(),
                                    [name](const ViewEntry& view) { return view.name == name; });
    return found == views().end() ? nullptr : &*found;
}

const ViewEntry* find_view(KernelInode inode) {
    if (raw(inode) < kFirstViewInode) {
        return nullptr;
    }
    const auto found = std::find_if(views().begin(), views().end(), [inode](const ViewEntry& view) {
        return kernel_inode(view.kind) == inode;
    });
    return found == views().end() ? nullptr : &*found;
}

KernelInode kernel_inode(ViewKind kind) noexcept {
    return KernelInode{kFirstViewInode + static_cast<std::uint64_t>(kind)};
}

std::string link_target(ViewKind kind, const std::string& node) {
    switch (kind) {
        case ViewKind::kQemu:
            return "nodes/" + node + "/qemu-server";
        case ViewKind::kLxc:
            return "nodes/" + node + "/lxc";
        case ViewKind::kOpenvz:
            return "nodes/" + node + "/openvz";
        default:
            return "nodes/" + node;
    }
}

struct stat view_attributes(const ViewEntry& view, std::size_t size, Ownership ownership) {
    struct stat st {};
    st.st_ino = raw(kernel_inode(view.kind));
    st.st_nlink = 1;
    st.st_uid = ownership.user;
    st.st_gid = ownership.group;
    st.st_size = static_cast<off_t>(size);
    st.st_blksize = 4096;
    if (view.link) {
        st.st_mode = S_IFLNK | (ownership.writable ? 0755U : 0555U);
    } else {
        st.st_mode = S_IFREG | (view.writable ? 0640U : 0440U);
    }
    return st;
}

std::optional<bool> parse_debug(std::string_view text, std::uint64_t offset) {
    if (offset != 0 || (text != "0\n" && text != "1\n")) {
        return std::nullopt;
    }
    return text == "1\n";
}

totem::Result<Limits> parse_limits(std::string_view text, Limits present) {
    text.remove_prefix(text.starts_with("\xEF\xBB\xBF") ? 3 : 0);
    if (!text.empty() && text.back() >= '0' && text.back() <= '9') {
        return std::unexpected<std::string>{
            "end the last line with a newline, since its number may be cut off"};
    }
    while (!text.empty()) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        const std::string_view line = without_blanks(text.substr(0, end));
        if (!line.empty() && !take_limit(line, present)) {
            return std::unexpected<std::string>{
                "each line must be file_bytes, total_bytes, inodes or name_bytes, and a number "
                "without a unit"};
        }
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    if (!valid(present) || present.file_bytes_max > kFileBytesMax) {
        return std::unexpected{totem::text(
            "file_bytes must be at most {}, name_bytes from 1 to {}, and inodes at least 1",
            kFileBytesMax, kNameBytesCeiling)};
    }
    return present;
}

std::string limits_text(const Limits& limits) {
    std::string text;
    for (const Limit& limit : kLimits) {
        std::visit([&](auto member) { text += totem::text("{} {}\n", limit.name, limits.*member); },
                   limit.value);
    }
    return text;
}

}  // namespace cfs
