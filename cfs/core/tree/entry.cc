#include "cfs/core/tree/entry.h"

#include <utility>

namespace cfs {

namespace {

constexpr std::uint64_t kOwnerOnlyBit = 128;

}  // namespace

std::uint8_t type_code(const Entry& entry) noexcept {
    const auto type = static_cast<std::uint64_t>(entry.type);
    return static_cast<std::uint8_t>(entry.owner_only ? type | kOwnerOnlyBit : type);
}

bool set_type_code(Entry& entry, std::uint64_t code) noexcept {
    const std::uint64_t type = code & ~kOwnerOnlyBit;
    const bool directory = type == static_cast<std::uint64_t>(FileType::kDirectory);
    entry.type = directory ? FileType::kDirectory : FileType::kRegular;
    entry.owner_only = (code & kOwnerOnlyBit) != 0;
    return type == static_cast<std::uint64_t>(entry.type);
}

EntryRef sealed(Entry entry) {
    Hasher hasher(Hashed::kEntry);
    hasher.number(raw(entry.inode)).number(raw(entry.parent)).number(entry.version);
    hasher.number(totem::raw(entry.writer)).number(entry.mtime);
    hasher.number(type_code(entry)).text(entry.name);
    if (!entry.is_directory()) {
        hasher.digest(entry.content.digest());
    }
    entry.digest = hasher.finish();
    return std::make_shared<const Entry>(std::move(entry));
}

}  // namespace cfs
