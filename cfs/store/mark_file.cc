#include "cfs/store/mark_file.h"

#include <array>
#include <fcntl.h>
#include <unistd.h>
#include <vector>

#include "cfs/core/tree/fields.h"
#include "cfs/store/checksum.h"
#include "cfs/store/sqlite_store.h"

namespace cfs {

namespace {

// The store's highest format 4, closed 1, promise 8, position 16; then their checksum 8.
constexpr std::size_t kMarkFieldBytes = 29;

}  // namespace

std::optional<MarkFile::Content> MarkFile::read() const {
    std::array<std::byte, kMarkFieldBytes + sizeof(std::uint64_t)> bytes{};
    const totem::net::FileDescriptor file(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
    if (::pread(file.get(), bytes.data(), bytes.size(), 0) != std::ssize(bytes)) {
        return std::nullopt;
    }
    FieldReader in(bytes);
    const bool known = in.u32() == kJournalFormat;
    Content content;
    content.closed = in.flag();
    content.mark = {in.u64(), in.position()};
    const bool whole = in.u64() == checksum(Bytes(bytes).first(kMarkFieldBytes)) && !in.error();
    return known && whole ? std::optional(content) : std::nullopt;
}

bool MarkFile::shows_loss(const Promise& promise, const Position& position) const {
    const auto content = read();
    return lost_position(promise) || (content && mark_of(promise, position) < content->mark);
}

bool MarkFile::write(const Content& content) {
    std::vector<std::byte> bytes;
    bytes.reserve(kMarkFieldBytes + sizeof(std::uint64_t));
    FieldWriter out(bytes);
    out.u32(kJournalFormat);
    out.u8(content.closed ? 1 : 0);
    out.u64(content.mark.promise);
    out.position(content.mark.position);
    out.u64(checksum(bytes));
    if (!written_.valid()) {
        written_ =
            totem::net::FileDescriptor(::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    }
    return written_.valid() &&
           ::pwrite(written_.get(), bytes.data(), bytes.size(), 0) == std::ssize(bytes);
}

bool MarkFile::sync() const {
    const totem::net::FileDescriptor file(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
    return file.valid() && ::fdatasync(file.get()) == 0;
}

}  // namespace cfs
