// FileHistory: the old versions of files that one node's cfsd keeps.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cfs/control/history.h"
#include "pvecm/cfsd.h"

namespace pvecm {

using cfs::control::FileVersion;

// "storage.cfg" for "/storage.cfg", safe for a terminal.
[[nodiscard]] std::string file_label(const std::string& path);
// "storage.cfg@12"
[[nodiscard]] std::string version_label(const FileVersion& version);

// A version with its content. If it does not exist, the content is empty.
struct FileContent {
    FileVersion version;
    std::string bytes;
};

// Paths are from the root of the tree, as in "/storage.cfg"; the root's is empty.
class FileHistory {
  public:
    template <typename Value>
    using Result = Cfsd::Result<Value>;

    // `node` 0 is this one. `cfsd` and `status` outlive it.
    FileHistory(const Cfsd& cfsd, const FilesStatus& status, std::uint32_t node)
        : cfsd_(&cfsd), status_(&status), node_(node) {}

    // Calls `visit` for the versions of a file or below a directory, newest first, until it
    // returns false. The result says why the node records no changes now, and is empty if it does.
    [[nodiscard]] Result<std::string> visit(
        const std::string& path, const std::function<bool(const FileVersion&)>& visit) const;
    // The same, after a short wait for authors that are on their way. `filter` only saves time.
    [[nodiscard]] Result<std::string> search(
        const std::string& path, const cfs::control::HistoryFilter& filter,
        const std::function<bool(const FileVersion&)>& visit) const;
    // All pages of cfs::control::kHistoryGaps in one.
    [[nodiscard]] Result<cfs::control::HistoryPage> gaps(const std::string& path,
                                                         std::uint64_t since) const;
    // Without `number`, the newest. If this node's history lacks it, others() are asked.
    [[nodiscard]] Result<FileVersion> find(const std::string& path,
                                           std::optional<std::uint64_t> number) const;
    // The same by this history alone.
    [[nodiscard]] Result<FileVersion> find_own(const std::string& path,
                                               std::optional<std::uint64_t> number) const;
    // Whether chmod had closed the file when it last existed. False if no history knows it. A file
    // that was moved away is followed to its later names, up to `moves` times, and counts as closed
    // in a closed directory.
    [[nodiscard]] Result<bool> was_closed(const std::string& path, unsigned moves = 8) const;
    // From the history that has listed `version`.
    [[nodiscard]] Result<FileContent> read(const FileVersion& version) const;

    struct Change {
        FileVersion after;
        FileContent before;
    };
    // What `version` replaced. If this node did not see the change, it asks the others.
    [[nodiscard]] Result<Change> change_of(const FileVersion& version) const;
    // The same by the history that has listed it, even if that has missed changes.
    [[nodiscard]] Result<Change> own_change_of(const FileVersion& version) const;

    // This history's exact record of the change that gave another node `version`.
    [[nodiscard]] std::optional<FileVersion> counterpart(const FileVersion& version) const;

    struct Other {
        std::uint32_t node = 0;
        std::uint64_t begins = 0;  // as in cfs::control::HistoryPage
    };
    // The nodes to ask for what this one has missed: a few that answer, the oldest histories first.
    // None if this is the history of a named node.
    [[nodiscard]] const std::vector<Other>& others() const;
    // Why others() is empty, although the cluster has other nodes. Otherwise empty.
    [[nodiscard]] std::string silence() const { return others().empty() ? errors_ : ""; }
    [[nodiscard]] FileHistory on(std::uint32_t node) const { return {*cfsd_, *status_, node}; }

    // "pvecm VERB PATH@N" for this history, fit to be pasted in any working directory.
    [[nodiscard]] std::string command(const std::string& verb, const std::string& path,
                                      std::optional<std::uint64_t> number = {}) const;
    // ": see pvecm log PATH"
    [[nodiscard]] std::string see_log(const std::string& path) const {
        return ": see " + command("log", path);
    }

  private:
    const Cfsd* cfsd_;
    const FilesStatus* status_;
    std::uint32_t node_;
    mutable std::optional<std::vector<Other>> others_{};  // asked for at the first use
    mutable std::string errors_{};                        // of the nodes that did not answer then
};

}  // namespace pvecm
