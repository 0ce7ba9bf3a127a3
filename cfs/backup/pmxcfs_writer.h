// Writes a tree as a database in pmxcfs's format, for pmxcfs itself or as a backup.
//
// Source: docs/internals/files.md, "The backup format".
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cfs/core/tree/access.h"
#include "cfs/core/tree/store.h"
#include "cfs/core/tree/tree_view.h"
#include "totem/core/result.h"

namespace cfs {

// A database that is written beside its place, with mode 0600, and appears there whole or not at
// all. Unless it is published, it is removed with this object.
class DatabaseDraft {
  public:
    enum class Purpose : std::uint8_t { kExport, kBackup };  // a backup has a checksum

    explicit DatabaseDraft(std::string path) : path_(std::move(path)) {}
    ~DatabaseDraft();
    DatabaseDraft(const DatabaseDraft&) = delete;
    DatabaseDraft& operator=(const DatabaseDraft&) = delete;
    DatabaseDraft(DatabaseDraft&&) = delete;
    DatabaseDraft& operator=(DatabaseDraft&&) = delete;

    // Equal trees give equal rows, on any node.
    [[nodiscard]] totem::Result<void, StoreError> write(const TreeView& tree, Purpose purpose);
    // After write(): the digest of the tree that reading the database gives.
    [[nodiscard]] const Digest& digest() const noexcept { return digest_; }
    // Durable when it returns. Without `replace` it fails if the path exists.
    [[nodiscard]] totem::Result<void, StoreError> publish(bool replace);

  private:
    std::string path_;
    std::string draft_;  // empty: there is none
    Digest digest_;
};

// One line for each entry that pmxcfs would refuse or treat differently than a cfsd with `rules`.
[[nodiscard]] std::vector<std::string> pmxcfs_objections(const TreeView& tree, AccessRules rules);

}  // namespace cfs
