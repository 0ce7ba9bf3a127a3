#include "pvecm/conflict/comparison.h"

#include <algorithm>

namespace pvecm {

namespace {

using ListedFile = cfs::control::File;

// Times and writers do not count.
bool same_content(const std::optional<ListedFile>& a, const std::optional<ListedFile>& b) {
    return a && b ? a->type == b->type && a->size == b->size && a->digest == b->digest &&
                        a->owner_only == b->owner_only
                  : !a && !b;
}

std::string_view relation(const ListedFile& saved, const std::optional<ListedFile>& current) {
    if (saved.type == cfs::control::kRemoved) {
        return current ? SavedFile::kPresent : SavedFile::kSame;
    }
    if (!current) {
        return SavedFile::kMissing;
    }
    return same_content(saved, current) ? SavedFile::kSame : SavedFile::kDiffers;
}

}  // namespace

Cfsd::Result<SideFiles> compare_sides(const Cfsd& cfsd, const FilesStatus& status) {
    if (status.holders.size() != status.sides.size()) {
        return totem::Unexpected{cfs::control::Error{"cfsd did not name a node for each side"}};
    }
    SideFiles files;
    for (std::size_t side = 0; side < status.sides.size(); ++side) {
        const auto listed = cfsd.list(status.holders[side], {});
        if (!listed) {
            return totem::Unexpected{listed.error()};
        }
        for (const ListedFile& file : *listed) {
            auto& sides = files[file.path];
            sides.resize(status.sides.size());
            sides[side] = file;
        }
    }
    std::erase_if(files, [](const auto& each) {
        return std::ranges::all_of(
            each.second, [&](const auto& file) { return same_content(file, each.second.front()); });
    });
    return files;
}

std::uint32_t holder_of(const FilesStatus& status, const cfs::control::SavedSet& set) {
    const bool here = set.nodes.empty() || std::ranges::count(set.nodes, status.node) > 0;
    return here ? status.node : set.nodes.front();
}

Cfsd::Result<std::vector<SavedFile>> compare_saved(const Cfsd& cfsd, const FilesStatus& status,
                                                   const cfs::control::SavedSet& set) {
    const auto saved = cfsd.list(holder_of(status, set), set.id);
    const auto current = saved ? cfsd.list(status.node, {}) : saved;
    if (!current) {
        return totem::Unexpected{current.error()};
    }
    std::map<std::string, std::optional<ListedFile>> by_path;
    for (const ListedFile& file : *current) {
        by_path[file.path] = file;
    }
    std::vector<SavedFile> files;
    for (const ListedFile& file : *saved) {
        files.push_back({file, relation(file, by_path[file.path]), file.owner_only});
    }
    return files;
}

}  // namespace pvecm
