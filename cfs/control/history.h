// The control requests about the history of files. protocol.h describes the messages.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/control/protocol.h"

namespace cfs::control {

// node, path (a file, a directory, or empty for all), filter, offset -> data (a HistoryPage), next
// A page that is not the last may be empty.
inline constexpr std::string_view kHistoryList = "history-list";
// node, path, filter.since, offset -> data (a HistoryPage), next
// For each file that may have changed since then in a way that kHistoryList does not tell, its
// inexact version.
inline constexpr std::string_view kHistoryGaps = "history-gaps";
// node, path, version, offset -> data, next
inline constexpr std::string_view kHistoryRead = "history-read";
// The error of these while cfsd still stores earlier changes. It goes on with that, so ask again.
inline constexpr std::string_view kHistoryBusy =
    "the disk under the history is busy: try again, or ask another node with -node";

namespace action {
inline constexpr std::string_view kCreated = "created";
inline constexpr std::string_view kChanged = "changed";
inline constexpr std::string_view kChmod = "chmod";
inline constexpr std::string_view kRemoved = "removed";
inline constexpr std::string_view kMovedAway = "moved-away";
inline constexpr std::string_view kMovedHere = "moved-here";
inline constexpr std::string_view kFound = "found";  // the change itself is not recorded
}  // namespace action

// Each text is the caller's own. Empty: not known.
struct Author {
    std::string program{};
    std::string login{};
    std::string user{};  // of Proxmox VE
    std::string task{};  // likewise

    [[nodiscard]] bool is_known() const { return !login.empty(); }
    // Proxmox's services run as root for all users, so that login says nothing beside a user.
    [[nodiscard]] bool shows_login() const { return user.empty() || login != "root"; }
};

// A file as one change left it.
struct FileVersion {
    std::string path{};
    std::uint64_t number = 0;
    std::uint64_t time = 0;  // seconds since 1970; 0: not known
    std::uint32_t node = 0;  // 0: not known
    std::string action{};
    std::string other{};        // the other path of a rename
    std::uint64_t changes = 1;  // more if quick changes were merged
    bool exact = true;          // false: the answering node did not see the operations
    bool exists = true;
    bool owner_only = false;
    std::uint64_t size = 0;
    std::string digest{};        // of the content; empty in `priv`
    bool readable = false;       // kHistoryRead has its content
    std::uint64_t previous = 0;  // the version that it replaced; 0: none, or not kept
    Author author{};             // of merged changes, that of the last
    std::uint32_t holder = 0;    // not sent: the node whose history the client has asked
};

inline constexpr std::chrono::milliseconds kAuthorsDelay{150};

struct HistoryPage {
    std::vector<FileVersion> versions{};  // newest first
    std::string problem{};                // why changes are not recorded now
    std::uint64_t begins = 0;             // of kHistoryGaps: earlier changes may be missing
    bool authors_due = false;  // those of the newest changes should come within kAuthorsDelay
};

// It looks only at the path, the time and the author.
[[nodiscard]] bool passes(const FileVersion& version, const HistoryFilter& filter);

[[nodiscard]] std::string encode(const HistoryPage& page);
[[nodiscard]] totem::Result<HistoryPage, Error> decode_history_page(std::string_view bytes);

}  // namespace cfs::control
