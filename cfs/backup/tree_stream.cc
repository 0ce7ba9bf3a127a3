#include "cfs/backup/tree_stream.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <utility>

#include <boost/algorithm/hex.hpp>

#include "cfs/core/replica/imported.h"
#include "cfs/core/tree/fields.h"

namespace cfs {

namespace {

constexpr std::uint8_t kStreamFormat = 1;

void stream_entry(std::vector<std::byte>& bytes, const Entry& entry) {
    FieldWriter out(bytes);
    out.inode(entry.inode);
    out.inode(entry.parent);
    out.u64(entry.version);
    out.u32(totem::raw(entry.writer));
    out.u64(entry.mtime);
    out.u8(entry.is_directory() ? 1 : 0);
    out.u8(entry.owner_only ? 1 : 0);
    out.name(entry.name);
    out.u64(entry.content.size());
    bytes.resize(bytes.size() + entry.content.size());
    entry.content.read(0, std::span(bytes).last(entry.content.size()));
}

EntryRef streamed_entry(FieldReader& in) {
    Entry entry;
    entry.inode = in.inode();
    entry.parent = in.inode();
    entry.version = in.u64();
    entry.writer = NodeId{in.u32()};
    entry.mtime = in.u64();
    entry.type = in.flag() ? FileType::kDirectory : FileType::kRegular;
    entry.owner_only = in.flag();
    entry.name = in.name();
    const std::uint64_t size = in.u64();
    in.require(size <= kFileBytesCeiling, DecodeError::kTooLong);
    entry.content = content_of_bytes(in.view(size));
    return sealed(std::move(entry));
}

}  // namespace

TreeStream::TreeStream(std::shared_ptr<const TreeView> tree) : tree_(std::move(tree)) {
    FieldWriter out(pending_);
    out.u8(kStreamFormat);
    out.digest(tree_->summary().digest);
}

void TreeStream::refill(std::size_t size) {
    pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(taken_));
    taken_ = 0;
    tree_->visit_entries(*std::exchange(next_, std::nullopt), [&](const EntryRef& entry) {
        if (pending_.size() >= size) {
            next_ = entry->inode;
            return false;
        }
        stream_entry(pending_, *entry);
        return true;
    });
}

std::string TreeStream::read(std::size_t size) {
    if (next_ && pending_.size() - taken_ < size) {
        refill(size);
    }
    std::string page(std::min(size, pending_.size() - taken_), '\0');
    std::memcpy(page.data(), pending_.data() + taken_, page.size());
    taken_ += page.size();
    return page;
}

std::optional<State> decode_tree_stream(std::string_view stream) {
    FieldReader in(std::as_bytes(std::span(stream)));
    in.require(in.u8() == kStreamFormat, DecodeError::kUnknownFormat);
    const Digest digest = in.digest();
    std::vector<EntryRef> entries;
    while (in.left() != 0) {
        entries.push_back(streamed_entry(in));
    }
    if (in.error()) {
        return std::nullopt;
    }
    auto state = imported_state(std::move(entries));
    if (!state || state->tree().summary().digest != digest) {
        return std::nullopt;
    }
    return std::move(*state);
}

Content content_of_bytes(Bytes bytes) {
    return bytes.empty() ? Content() : Content().written({{0, bytes}});
}

std::string hex_of(const Digest& digest) {
    std::string text;
    boost::algorithm::hex_lower(digest.words, std::back_inserter(text));
    return text;
}

}  // namespace cfs
