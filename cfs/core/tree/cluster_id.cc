#include "cfs/core/tree/cluster_id.h"

#include <array>

namespace cfs {

namespace {

constexpr std::string_view kIdAlphabet = "abcdefghijklmnopqrstuvwxyz234567";

}  // namespace

bool is_cluster_id_text(std::string_view text) {
    text.remove_suffix(text.ends_with('\n') ? 1 : 0);
    return text.size() == kClusterIdLength &&
           text.find_first_not_of(kIdAlphabet) == std::string_view::npos;
}

bool holds_cluster_id(const EntryRef& file) {
    std::array<char, kClusterIdLength + 1> buffer{};
    if (!file || file->is_directory() || file->content.size() > buffer.size()) {
        return false;
    }
    const auto bytes = std::span(buffer).first(file->content.size());
    file->content.read(0, std::as_writable_bytes(bytes));
    return is_cluster_id_text(std::string_view(bytes));
}

std::string cluster_id_text(std::span<const std::uint8_t, kClusterIdLength> random) {
    std::string text;
    for (const std::uint8_t byte : random) {
        text += kIdAlphabet[byte % kIdAlphabet.size()];
    }
    return text + '\n';
}

bool has_more_than_id(const TreeView& tree) {
    return tree.summary().inodes >
           (holds_cluster_id(tree.child(kRootInode, kClusterIdName)) ? 2 : 1);
}

}  // namespace cfs
