// The files that were removed last, for whoever found one by its name just before and opens it
// just after: it then reads the old content, as if it had been a little faster.
//
// Without this a file that is replaced by rename all the time could not always be opened: the
// kernel looks a name up and opens what it found in two requests, and tries again only once.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <deque>
#include <string>
#include <sys/types.h>
#include <utility>

#include "cfs/core/tree/entry.h"

namespace cfs {

struct RemovedFile {
    EntryRef entry{};
    mode_t permissions = 0;
    std::string path{};
    timespec ctime{};
};

class RemovedFiles {
  public:
    void add(RemovedFile file) {
        bytes_ += file.entry->content.size();
        files_.push_back(std::move(file));
        while (files_.size() > 1 && (files_.size() > kEntriesMax || bytes_ > kBytesMax)) {
            bytes_ -= files_.front().entry->content.size();
            files_.pop_front();
        }
    }
    // Null when it is not known any more.
    [[nodiscard]] const RemovedFile* find(Inode inode) const {
        const auto found = std::find_if(files_.rbegin(), files_.rend(), [&](const auto& file) {
            return file.entry->inode == inode;
        });
        return found == files_.rend() ? nullptr : &*found;
    }

  private:
    static constexpr std::size_t kEntriesMax = 64;
    static constexpr std::uint64_t kBytesMax = std::uint64_t{8} << 20U;

    std::deque<RemovedFile> files_;
    std::uint64_t bytes_ = 0;
};

}  // namespace cfs
