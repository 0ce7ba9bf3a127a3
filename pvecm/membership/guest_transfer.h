// GuestTransfer: writes the files of a plan through the mount, and records each guest's arrival in
// the join's journal. The functions before it read the trees that a plan is made from.
#pragma once

#include <filesystem>
#include <iosfwd>
#include <set>
#include <string>
#include <utility>

#include "cfs/core/tree/state.h"
#include "pvecm/membership/join_journal.h"

namespace pvecm::membership {

using TreeResult = Result<cfs::State>;

[[nodiscard]] TreeResult running_tree(const Context& context);
// Empty if the node had no database.
[[nodiscard]] TreeResult saved_tree(const std::filesystem::path& backup);
[[nodiscard]] guests::Files files_of(const cfs::TreeView& tree);

// Empty without lines.
[[nodiscard]] std::string listed_under(const std::string& title, const guests::Lines& lines);
[[nodiscard]] Result<void> unless_problems(const std::string& title, const guests::Lines& problems);
// Names the guests that the journal has as arrived, and that are not on its node in `files`.
void report_departed(const Message& journal, const guests::Files& files, std::ostream& out);

class GuestTransfer {
  public:
    // `source` has the files and their modes. `arrived` are the ids that earlier runs have written.
    GuestTransfer(const Context& context, Message& journal, const cfs::TreeView& source,
                  std::set<std::string> arrived)
        : context_(context), journal_(journal), source_(source), arrived_(std::move(arrived)) {}

    // It first waits until this node's disk has what was written. `arriving` is a staged guest.
    [[nodiscard]] Result<void> save_journal(const std::string& arriving = {});
    // Only storage.cfg is ever replaced.
    [[nodiscard]] Result<void> put_file(const std::string& path, const std::string& text) const;
    // Ends at the first that fails.
    [[nodiscard]] Result<void> put_guests(const std::vector<guests::Guest>& guests,
                                          const guests::Files& own);

  private:
    [[nodiscard]] Result<void> put_guest(const guests::Guest& guest, const guests::Files& own);
    // Writes what belongs at `path` to `staged`, in the same directory.
    [[nodiscard]] Result<void> stage(const std::string& path, const std::string& text,
                                     const std::filesystem::path& staged) const;
    // False if that fails.
    [[nodiscard]] bool copy_mode(const std::string& path, const std::filesystem::path& to) const;

    const Context& context_;
    Message& journal_;
    const cfs::TreeView& source_;
    std::set<std::string> arrived_;
};

}  // namespace pvecm::membership
