#include "pvecm/conflict/comparison.h"

#include <algorithm>
#include <filesystem>

#include "cfs/core/tree/name.h"
#include "totem/core/decimal.h"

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

// "lxc/100.conf" for "/nodes/NODE/lxc/100.conf"; empty if the file is no guest's.
std::string guest_name(const ListedFile& file) {
    const std::filesystem::path path = file.path;
    const std::string name = path.filename();
    const std::string type = path.parent_path().filename();
    const bool guest = file.type == cfs::control::kRegular && cfs::guest_id(name) &&
                       cfs::guest_type(type) &&
                       path.parent_path().parent_path().parent_path() == "/nodes";
    return guest ? type + '/' + name : "";
}

// By guest_name(), the paths of the current guests that the saved set does not mention.
std::map<std::string, std::string> other_guests(const std::vector<ListedFile>& current,
                                                const std::vector<ListedFile>& saved) {
    std::map<std::string, std::string> paths;
    for (const ListedFile& file : current) {
        const std::string name = guest_name(file);
        if (!name.empty() && !std::ranges::contains(saved, file.path, &ListedFile::path)) {
            paths[name] = file.path;
        }
    }
    return paths;
}

}  // namespace

Cfsd::Result<SideFiles> compare_sides(const Cfsd& cfsd, const FilesStatus& status) {
    if (status.holders.size() != status.sides.size()) {
        return std::unexpected{cfs::control::Error{"cfsd did not name a node for each side"}};
    }
    SideFiles files;
    for (std::size_t side = 0; side < status.sides.size(); ++side) {
        const auto listed = cfsd.list(status.holders[side], {});
        if (!listed) {
            return std::unexpected{listed.error()};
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

std::optional<std::uint32_t> node_called(const std::string& word, const FilesStatus& status,
                                         const cfs::control::Nodes& nodes) {
    auto node = std::ranges::find(nodes, word, [&](auto id) { return name_of(status, id); });
    if (node == nodes.end()) {
        node = std::ranges::find(nodes, totem::without_leading_zeros(word),
                                 [](auto id) { return std::to_string(id); });
    }
    return node == nodes.end() ? std::nullopt : std::optional(*node);
}

std::uint32_t holder_of(const FilesStatus& status, const cfs::control::SavedSet& set) {
    const bool here = set.nodes.empty() || std::ranges::contains(set.nodes, status.node);
    return here ? status.node : set.nodes.front();
}

Cfsd::Result<std::vector<SavedFile>> compare_saved(const Cfsd& cfsd, const FilesStatus& status,
                                                   const cfs::control::SavedSet& set) {
    const auto saved = cfsd.list(holder_of(status, set), set.id);
    const auto current = saved ? cfsd.list(status.node, {}) : saved;
    if (!current) {
        return std::unexpected{current.error()};
    }
    std::map<std::string, std::optional<ListedFile>> by_path;
    for (const ListedFile& file : *current) {
        by_path[file.path] = file;
    }
    auto guests = other_guests(*current, *saved);
    std::vector<SavedFile> files;
    for (ListedFile file : *saved) {
        files.push_back({file, {}, false, guests[guest_name(file)]});
        const std::optional<ListedFile>& now = by_path[files.back().current_path()];
        file.owner_only = file.owner_only || (now && now->owner_only);  // what is closed stays so
        files.back().owner_only = file.owner_only;
        files.back().current = relation(file, now);
    }
    return files;
}

}  // namespace pvecm
