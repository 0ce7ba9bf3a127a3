// What the tree must be, in the plainest way: a map from path to what is there.
//
// It is written from POSIX and from the rules in files.md, and takes nothing of cfs/core but
// the words for operations and their answers: so a mistake that every replica makes alike is a
// difference from it. It may be slow, since an operation is done here once in a run, not once a
// node.
//
// A file's identity is the request that created it. Inode numbers are only labels, which the model
// learns from the replicas' replies: it never computes one, and never trusts one to be unique.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cfs/core/tree/tree.h"

namespace sim {

class FileModel {
  public:
    // "" is the root, then "/a", "/a/b".
    using Path = std::string;
    using Text = std::shared_ptr<const std::string>;  // shared by the states in which it is there
    // The ticket of the request that created a file; the root's is 0.
    using Identity = std::uint64_t;
    struct File {
        Identity identity = 0;
        cfs::Inode inode{};
        std::uint64_t version = 1;
        cfs::NodeId writer = totem::kNoNode;
        std::uint64_t mtime = 0;
        bool owner_only = false;
        Text text;                            // null: a directory
        std::optional<cfs::Digest> compared;  // of an entry that was found to be the same

        [[nodiscard]] bool is_directory() const noexcept { return text == nullptr; }
        [[nodiscard]] bool has_content_of(const cfs::Entry& entry) const;
    };

    // The root alone.
    FileModel();

    // The files that the caller meant by the inodes in an operation. An inode that is missing here
    // means whichever file has that label.
    using Meant = std::vector<std::pair<cfs::Inode, Identity>>;
    // If the operation creates a file, that gets the label `created`.
    cfs::Outcome apply(const cfs::Operation& operation, const Meant& meant, cfs::Inode created);
    [[nodiscard]] std::optional<Identity> identity_at(const Path& path) const;
    // The first thing that is not as here; empty when all is. What has not changed since it was
    // found the same is told by its digest.
    [[nodiscard]] std::string difference(const cfs::TreeView& tree);
    // Likewise, with every byte looked at again.
    [[nodiscard]] std::string whole_difference(const cfs::TreeView& tree);
    [[nodiscard]] const std::map<Path, File>& files() const noexcept { return files_; }

  private:
    using Files = std::map<Path, File>;
    struct Done {
        cfs::Errno error = cfs::Errno::kOk;
        cfs::Inode inode{};
    };

    Done perform(const cfs::Create& change);
    Done perform(const cfs::MakeDirectory& change);
    Done perform(const cfs::Write& change);
    Done perform(const cfs::Truncate& change);
    Done perform(const cfs::Rename& change);
    Done perform(const cfs::Unlink& change);
    Done perform(const cfs::RemoveDirectory& change);
    Done perform(const cfs::SetTime& change);
    Done perform(const cfs::RequestUnlock& change);
    Done perform(const cfs::Unlock& change);
    Done perform(const cfs::SetLimits& change);
    Done perform(const cfs::RaiseVersion& change) {
        if (files_[""].version <= change.above) {
            files_[""].version = change.above;
            begin_version();
        }
        return {};
    }
    Done perform(const cfs::RenameExclusive& change);
    Done perform(const cfs::Append& change);
    Done perform(const cfs::SetOwnerOnly& change);
    Done perform(const cfs::Move& change) { return move(change, true); }
    // The calls that it stands for, all or none. No caller uses the temporary name.
    Done perform(const cfs::Put& change) {
        const Files before = files_;
        const std::string_view first = change.replaces ? "~" : change.name;
        created_ = change.file;
        Done done = perform(cfs::Create{change.parent, first, true});
        if (done.error == cfs::Errno::kOk && !change.data.empty()) {
            done = perform(cfs::Write{done.inode, {{0, change.data}}});
        }
        if (done.error == cfs::Errno::kOk && change.replaces) {
            done = perform(cfs::Rename{change.parent, first, change.parent, change.name});
        }
        if (done.error != cfs::Errno::kOk) {
            files_ = before;
        }
        return done;
    }
    // No caller sends the other kinds, and a replica's own leave the files as they are.
    template <typename Other>
    Done perform(const Other& /*change*/) {
        return {};
    }

    [[nodiscard]] const File* at(const Path& path) const;
    [[nodiscard]] Files::iterator find(cfs::Inode inode);
    [[nodiscard]] cfs::Errno check_directory(cfs::Inode inode);
    [[nodiscard]] cfs::Errno check_name(std::string_view name) const;
    [[nodiscard]] cfs::Errno check_size(const File& file, std::uint64_t size) const;
    [[nodiscard]] cfs::Errno check_move(const Path& from, const Path& to, bool posix) const;
    [[nodiscard]] Files moved(const Path& from, const Path& to) const;
    [[nodiscard]] bool empty(const Path& directory) const;
    [[nodiscard]] bool guest_elsewhere(const Path& path) const;
    [[nodiscard]] Path path_in(cfs::Inode directory, std::string_view name);

    Done make(cfs::Inode parent, std::string_view name, Text text);
    Done remove(cfs::Inode parent, std::string_view name, bool directory);
    Done move(const cfs::Move& change, bool posix);
    Done edit(cfs::Inode inode, std::optional<std::uint64_t> size, const cfs::Ranges& ranges);
    Done erase(const Path& path);
    void begin_version();
    void stamp(File& file);
    void stamp_directory_of(const Path& path);

    Files files_;
    cfs::Limits limits_;
    // Valid within apply().
    const Meant* meant_ = nullptr;
    cfs::Inode created_{};
    cfs::OperationId id_;
    std::uint64_t time_ = 0;
};

}  // namespace sim
