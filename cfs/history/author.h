// Author: who made a change, and the notes by which one node tells the others.
//
// An operation does not carry its author. The sender names it afterwards, in a note.
// docs/reference/replication-formats.md has the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cfs/core/tree/operation.h"

namespace cfs::file_history {

inline constexpr std::size_t kAuthorTextBytesMax = 128;

// Each text is the caller's own, and has at most kAuthorTextBytesMax bytes. Empty: not known.
struct Author {
    std::string program{};
    std::string login{};  // a user's name, or the uid if it has none
    std::string user{};   // of Proxmox VE, such as "ops@pve"
    std::string task{};   // the type of Proxmox's task, such as "qmdestroy"
    friend bool operator==(const Author&, const Author&) = default;
};

// What both the sender and each replica know of an applied operation. The version alone is not
// enough: an operation without effect has that of the one before, and versions can repeat after a
// history was given up.
struct OperationKey {
    NodeId node = totem::kNoNode;
    std::uint64_t version = 0;  // of the tree, after it
    std::uint64_t time = 0;     // s, by the clock of `node`
    Inode inode{};              // that it made, changed, moved or removed
    friend auto operator<=>(const OperationKey&, const OperationKey&) = default;
};

struct AuthorNote {
    OperationKey operation{};
    std::shared_ptr<const Author> author{};  // not null
};

// Messages of about 32 KiB at most. They leave out the node, which is their sender.
[[nodiscard]] std::vector<std::vector<std::byte>> encode_notes(std::span<const AuthorNote> notes);
// Absent if the message is malformed.
[[nodiscard]] std::optional<std::vector<AuthorNote>> decode_notes(NodeId sender, Bytes message);

}  // namespace cfs::file_history
