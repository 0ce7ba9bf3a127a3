#include "cfs/daemon/history/proxmox_users.h"

#include <algorithm>
#include <array>

#include "cfs/core/tree/name.h"
#include "cfs/fuse/temporary_name.h"
#include "cfs/history/author.h"

namespace cfs {

namespace {

constexpr std::size_t kGuestEditsMax = 256;

// The end of the guest's path, if the text is "update VM ID: ..." or "update CT ID: ...".
std::optional<std::string> file_in_update(std::string_view text) {
    constexpr std::string_view kVm = "update VM ";
    constexpr std::string_view kContainer = "update CT ";
    const std::size_t colon = text.find(':');
    if (!(text.starts_with(kVm) || text.starts_with(kContainer)) ||
        colon == std::string_view::npos) {
        return std::nullopt;
    }
    const std::string name = std::string(text.substr(kVm.size(), colon - kVm.size())) + ".conf";
    if (!guest_id(name)) {
        return std::nullopt;
    }
    return (text.starts_with(kVm) ? "/qemu-server/" : "/lxc/") + name;
}

}  // namespace

std::optional<ProxmoxTask> task_in_title(std::string_view title) {
    if (!title.starts_with(kTaskTitle)) {
        return std::nullopt;
    }
    title.remove_prefix(kTaskTitle.size());
    std::array<std::string_view, 7> fields;
    for (std::string_view& field : fields) {
        field = title.substr(0, title.find_first_of(std::string_view(": \0", 3)));
        if (!title.substr(field.size()).starts_with(':')) {
            return std::nullopt;
        }
        title.remove_prefix(field.size() + 1);
    }
    const auto& [node, pid, process_start, start, type, id, user] = fields;
    const auto is_hex = [](std::string_view text) {
        return !text.empty() &&
               text.find_first_not_of("0123456789ABCDEFabcdef") == std::string_view::npos;
    };
    if (!is_hex(pid) || !is_hex(process_start) || !is_hex(start) || type.empty() || user.empty()) {
        return std::nullopt;
    }
    return ProxmoxTask{std::string(type.substr(0, file_history::kAuthorTextBytesMax)),
                       std::string(user.substr(0, file_history::kAuthorTextBytesMax))};
}

void GuestEdits::on_log_entry(totem::Instant now, const LogEntry& entry) {
    std::erase_if(edits_, [&](const auto& each) {
        return each.first == entry.pid || each.second.end <= now;
    });
    const auto file = file_in_update(entry.text);
    if (file && edits_.size() < kGuestEditsMax) {
        edits_[entry.pid] = {*file, entry.user.substr(0, file_history::kAuthorTextBytesMax),
                             now + kValidFor};
    }
}

void GuestEdits::on_refresh(std::uint32_t process) { edits_.erase(process); }

std::string GuestEdits::user_of(totem::Instant now, std::uint32_t process,
                                std::string_view path) const {
    const auto found = edits_.find(process);
    if (found == edits_.end() || found->second.end <= now || !path.starts_with("/nodes/") ||
        !target_of_temporary(path).value_or(path).ends_with(found->second.file)) {
        return {};
    }
    return found->second.user;
}

}  // namespace cfs
