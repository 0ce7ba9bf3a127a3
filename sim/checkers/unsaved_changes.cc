#include "sim/checkers/unsaved_changes.h"

#include <algorithm>

namespace sim {

namespace {

bool is_below_locks(const std::string& path) { return path.starts_with("/priv/lock/"); }

const FileModel::File* file_at(const FileModel& model, const std::string& path) {
    const auto found = model.files().find(path);
    return found == model.files().end() ? nullptr : &found->second;
}

const FileModel::File* file_with(const FileModel& model, FileModel::Identity identity) {
    const auto found = std::ranges::find(model.files(), identity,
                                         [](const auto& each) { return each.second.identity; });
    return found == model.files().end() ? nullptr : &found->second;
}

bool has_same_content(const FileModel::File& own, const FileModel::File* other) {
    if (other == nullptr) {
        return false;
    }
    return own.is_directory() || other->is_directory() ? own.text == other->text
                                                       : *own.text == *other->text;
}

// Both sides have applied its creation, and the adopted one may have moved its directory.
bool was_created_on_both_sides(const PartedFiles& parted, const FileModel::File& file) {
    const FileModel::File* const twin = file_with(*parted.adopted, file.identity);
    return twin != nullptr && twin->version == file.version && has_same_content(file, twin) &&
           file_with(*parted.fork, file.identity) == nullptr;
}

}  // namespace

std::vector<oracle::Write> dropped_changes(const PartedFiles& parted,
                                           const std::vector<cfs::AsideEntry>& saved) {
    std::vector<oracle::Write> changes;
    for (const auto& [path, file] : parted.own->files()) {
        const auto has_it = [&name = path, &own = file](const cfs::AsideEntry& each) {
            return each.path == name && each.entry && own.has_content_of(*each.entry);
        };
        if (!is_below_locks(path + "/") && !has_same_content(file, file_at(*parted.fork, path)) &&
            !has_same_content(file, file_at(*parted.adopted, path)) &&
            !was_created_on_both_sides(parted, file)) {
            changes.push_back(
                {.name = "the content of " + path, .saved = std::ranges::any_of(saved, has_it)});
        }
    }
    for (const auto& [path, file] : parted.fork->files()) {
        // A directory that the other side has used since has to stay.
        const FileModel::File* const back = file_at(*parted.adopted, path);
        const bool undone = file_at(*parted.own, path) == nullptr && back != nullptr &&
                            back->identity == file.identity &&
                            (!file.is_directory() || back->version == file.version);
        const auto has_it = [&name = path](const cfs::AsideEntry& each) {
            return each.path == name && !each.entry;
        };
        if (!is_below_locks(path) && undone) {
            changes.push_back(
                {.name = "the removal of " + path, .saved = std::ranges::any_of(saved, has_it)});
        }
    }
    return changes;
}

}  // namespace sim
