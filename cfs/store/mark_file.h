// MarkFile: DATABASE.mark, which says how far the database has come. It is overwritten in place.
#pragma once

#include <optional>
#include <string>

#include "cfs/core/replica/recovery.h"
#include "totem/net/file_descriptor.h"

namespace cfs {

class MarkFile {
  public:
    struct Content {
        StoreMark mark;
        bool closed = false;  // the database was closed at this mark, and left no log
    };

    explicit MarkFile(const std::string& database) : path_(database + ".mark") {}

    [[nodiscard]] const std::string& path() const noexcept { return path_; }
    // Absent if it is missing, damaged or of another format.
    [[nodiscard]] std::optional<Content> read() const;
    // Whether a database with this content is older than the mark, or only replaces a lost one.
    [[nodiscard]] bool shows_loss(const Promise& promise, const Position& position) const;
    // Both return false, with errno set, on failure. Only sync() waits for the disk.
    [[nodiscard]] bool write(const Content& content);
    [[nodiscard]] bool sync() const;
    // write() keeps the file open. After this it opens the path again, which may have been deleted.
    void close() { written_ = {}; }

  private:
    std::string path_;
    totem::net::FileDescriptor written_;
};

}  // namespace cfs
