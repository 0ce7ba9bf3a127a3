// FileWriter: puts old files back below a directory, each whole or not at all.
//
// It never opens what chmod has closed to www-data.
// It follows a path name by name, since the kernel takes no path as long as the tree's longest.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <utility>
#include <vector>

#include "totem/core/result.h"
#include "totem/net/file_descriptor.h"

namespace pvecm {

// Paths are from the root, as in "/storage.cfg". The error of a change is an errno.
class FileWriter {
  public:
    enum class Target : bool { kMount, kCopy };
    struct Mode {
        bool owner_only = false;
        bool replaces = false;  // otherwise an existing file is EEXIST
        bool unknown = false;   // a directory that may have been closed when it was removed
    };

    FileWriter(std::string root, Target target)
        : root_(std::move(root)), copies_(target == Target::kCopy) {}

    [[nodiscard]] const std::string& root() const { return root_; }
    [[nodiscard]] bool copies() const { return copies_; }
    [[nodiscard]] bool is_directory(const std::string& path) const;
    // Whether a directory that chmod has closed lies above `from`, and not above `to`.
    [[nodiscard]] bool leaves_closed_directory(const std::string& from,
                                               const std::string& to) const;

    // These three make the missing directories above their target. In the mount, those that are
    // not Proxmox's are closed to the group, since they may have been closed before.
    [[nodiscard]] totem::Result<void, int> write(const std::string& path, std::string_view content,
                                                 Mode mode);
    [[nodiscard]] totem::Result<void, int> make_directory(const std::string& path, Mode mode);
    // A file that leaves a closed directory is closed itself.
    [[nodiscard]] totem::Result<void, int> move(const std::string& from, const std::string& to);
    // A file, or an empty directory.
    [[nodiscard]] totem::Result<void, int> remove(const std::string& path) const;

    // A line about the directories that were closed so; empty if there are none.
    [[nodiscard]] std::string closed_text() const;
    // A line that names those of `paths` that are closed now, although their old versions are open.
    [[nodiscard]] std::string still_closed_text(const std::vector<std::string>& paths) const;

  private:
    using Directory = totem::Result<totem::net::FileDescriptor, int>;

    [[nodiscard]] std::optional<mode_t> mode_of(const std::string& path) const;
    [[nodiscard]] bool is_closed(const std::string& path) const;
    [[nodiscard]] Directory open_parent(const std::string& path) const;
    [[nodiscard]] Directory make_parent(const std::string& path);

    std::string root_;
    bool copies_;
    std::set<std::string> closed_;
};

// For an errno of a FileWriter.
[[nodiscard]] std::string write_error_text(int error);

}  // namespace pvecm
