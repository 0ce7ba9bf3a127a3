// The programs that use the files of one node: a random walk over few names, so that callers of
// all nodes meet at the same files (W6 to W8 in docs/reference/properties.md).
//
// They act as programs on the mount do. A caller opens a path, keeps some descriptors through all
// faults, and waits for the reply to each call. No two writes of a run have the same bytes.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/model/options.h"
#include "sim/trace/file_record.h"

namespace sim {

using totem::Instant;

// The inode that the request with this ticket gives to the file of its Put.
[[nodiscard]] inline cfs::Inode inode_of_put(std::uint64_t ticket) {
    return cfs::inode_for({.number = ticket});
}

class FileCallers {
  public:
    FileCallers(const Options& options, std::uint32_t node);

    // The node's cfsd has restarted: calls in progress and descriptors are gone.
    void start(Instant now);
    // From now on only probes are made.
    void stop() { stopped_ = true; }
    [[nodiscard]] bool stopped() const noexcept { return stopped_; }
    // Until then callers only read and use locks.
    void idle_until(Instant end) { idle_until_ = std::max(idle_until_, end); }
    // The next so many calls follow each other at once.
    void hurry(Instant now, std::uint32_t calls);
    // One more caller, that makes one file and is never refused in a healthy cluster.
    void probe(Instant now);

    [[nodiscard]] std::optional<Instant> due() const;
    // The next caller that is due reads `tree`, the state at `place`, and may request a change.
    struct Act {
        std::uint32_t caller = 0;
        std::uint64_t ticket = 0;
        WishRef wish;  // null: it only reads
    };
    [[nodiscard]] std::optional<Act> act(Instant now, const cfs::TreeView& tree,
                                         const FilePlace& place);
    // The caller that gets this reply; absent: it is gone.
    std::optional<std::uint32_t> answered(Instant now, const cfs::Answer& answer);

    // Every probe was acknowledged.
    [[nodiscard]] bool probes_done() const noexcept { return probes_done_ == probes_; }

  private:
    // The next call of a caller that replaces a file: create, write, rename.
    enum class Replace : std::uint8_t { kNone, kWrite, kRename };
    struct Caller {
        Instant due{};
        std::uint64_t ticket = 0;  // of the call in progress; 0: none
        std::array<std::optional<OpenFile>, 4> descriptors{};
        std::optional<std::size_t> in_use{};  // the descriptor of the call in progress
        Replace replace = Replace::kNone;
        std::string directory{};  // of the file that it replaces
    };
    using Request = std::optional<cfs::Change>;  // absent: the caller changes nothing this time

    [[nodiscard]] Request choose(Caller& caller, std::uint64_t h);
    [[nodiscard]] cfs::Change change_names(std::uint64_t h);
    [[nodiscard]] Request use_tools(std::uint64_t h);
    [[nodiscard]] cfs::Change open_and_change(Caller& caller, std::uint64_t h);
    [[nodiscard]] Request use_descriptor(Caller& caller, std::uint64_t h);
    [[nodiscard]] cfs::Change change_content(cfs::Inode file, std::uint64_t h);
    [[nodiscard]] Request replace_file(Caller& caller, std::uint64_t h);
    [[nodiscard]] cfs::Change put_file(std::uint64_t h);
    [[nodiscard]] cfs::Change move_guest(std::uint64_t h);
    [[nodiscard]] Request use_lock(std::uint64_t h);
    [[nodiscard]] Request use_large_file(std::uint64_t h);
    [[nodiscard]] Request use_many_files(std::uint64_t h);
    [[nodiscard]] cfs::Change set_limits(std::uint64_t h) const;
    [[nodiscard]] cfs::Change probe_file();

    [[nodiscard]] cfs::EntryRef open(const std::string& path);
    [[nodiscard]] std::string some_directory(std::uint64_t h) const;
    [[nodiscard]] Request make_missing(const std::string& path);
    [[nodiscard]] std::uint64_t next_ticket() const {
        return kTickets * (node_ + 1) + tickets_ + 1;
    }
    [[nodiscard]] cfs::Bytes data(std::uint64_t h, std::uint32_t bytes);

    const Options* options_;
    std::uint32_t node_;
    bool reads_only_;
    std::vector<Caller> callers_;  // the last one is for probes
    std::uint64_t tickets_ = 0;
    std::uint64_t acts_ = 0;
    std::uint32_t hurried_ = 0;  // calls that are still to come
    bool stopped_ = false;
    Instant idle_until_{};
    std::uint32_t probes_ = 0;
    std::uint32_t probes_done_ = 0;
    // Valid within act().
    const cfs::TreeView* tree_ = nullptr;
    FilePlace place_;
    std::shared_ptr<FileWish> wish_;
};

}  // namespace sim
