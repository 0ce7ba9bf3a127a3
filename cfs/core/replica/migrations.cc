#include "cfs/core/replica/migrations.h"

#include <algorithm>
#include <ranges>
#include <span>

#include "cfs/core/tree/name.h"

namespace cfs::replication {

namespace {

// NAME of /nodes/NODE/TYPE/NAME, where TYPE is a directory of guests. Otherwise empty.
std::string_view name_among_guests(std::string_view path) {
    const auto [top, below_top] = split_first(path);
    const auto [type, below_type] = split_first(split_first(below_top).second);
    const auto [name, rest] = split_first(below_type);
    return top == "nodes" && guest_type(type) && rest.empty() ? name : std::string_view{};
}

// Snapshots follow the guest's own settings, each in a section.
bool is_locked_for_migration(const TreeView& tree, std::string_view path) {
    const EntryRef file = tree.resolve(path);
    if (!file) {
        return false;
    }
    std::string text(1 + file->content.size(), '\n');
    file->content.read(0, std::as_writable_bytes(std::span(text).subspan(1)));
    text = text.substr(0, text.find("\n[")) + '\n';
    return text.contains("\nlock: migrate\n");
}

}  // namespace

bool is_changed_in_a_pause(std::string_view subject) {
    const std::string_view path = subject.substr(0, subject.find(" -> "));
    const std::string_view file = path.substr(0, path.find(".tmp."));
    return guest_id(name_among_guests(file)) || file == "/replication.cfg" ||
           file == "/priv/lock/file-replication_cfg";
}

void Migrations::note(const Record& record, std::uint32_t process, const TreeView& tree) {
    constexpr std::string_view kArrow = " -> ";
    if (record.outcome.error != Errno::kOk || !record.subject.contains("/nodes/")) {
        return;
    }
    const std::size_t arrow = record.subject.find(kArrow);
    const std::string_view target =
        std::string_view(record.subject)
            .substr(arrow == std::string::npos ? 0 : arrow + kArrow.size());
    if (process != 0 && has_kind<Rename>(record) && guest_id(name_among_guests(target))) {
        processes_[std::string(target)] = process;
    }
    std::erase_if(processes_,
                  [&](const auto& each) { return !is_locked_for_migration(tree, each.first); });
}

bool Migrations::run_in(std::uint32_t process) const {
    return std::ranges::contains(processes_ | std::views::values, process);
}

std::vector<std::uint32_t> Migrations::processes() const {
    return processes_ | std::views::values | std::ranges::to<std::vector>();
}

}  // namespace cfs::replication
