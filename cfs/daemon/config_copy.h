// The host's corosync.conf, replaced by a newer text from the tree.
//
// What is there is kept whatever happens: a text that the ring daemon would refuse, as far as the
// text alone shows that, replaces nothing, and one that does replace it is durable under another
// name first. Judged is only what is new: what is wrong with the present file as well is none of
// our business, since a ring daemon may run with it that takes more than ours (corosync with knet).
// What only the host could tell, names and interfaces, is not judged, so that all nodes agree.
//
// Source: cfs.md 4.3.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cfs/core/tree/entry.h"

namespace cfs {

// What is in a file of the tree.
[[nodiscard]] std::string text_of(const Entry& file);

// totem.config_version; absent: there is none.
[[nodiscard]] std::optional<std::uint64_t> config_version_of(std::string_view text);

// "of cluster 'a', and this node is in 'b'", by the texts of corosync.conf in the tree and on the
// host; empty: they are of one, or do not say.
[[nodiscard]] std::string strange_cluster(std::string_view tree, std::string_view host);

struct ConfigCopied {
    std::uint64_t version = 0;  // that the host's file has now
    bool replaced = false;
    std::string problem;  // one line; empty: all is well
};
// Replaces the file at `path` if `text` is newer; another text that is not is a problem, since
// somebody means it to count, or will change it without knowing what the host's says. Blocks as
// long as the disk does. The texts are read as totemd reads them with its state directory below
// `root`.
[[nodiscard]] ConfigCopied copy_config(const std::string& path, std::string_view text,
                                       const std::string& root);

}  // namespace cfs
