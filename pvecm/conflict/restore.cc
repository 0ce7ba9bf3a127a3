#include "pvecm/conflict/restore.h"

#include <algorithm>
#include <filesystem>
#include <map>

#include "cfs/core/tree/name.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/dialog/progress.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

constexpr std::string_view kNeverRestored = "/corosync.conf";

// A file that was missing is not replaced if it has appeared meanwhile.
Result<void> write_saved(FileWriter& writer, const std::string& path, const SavedFile& saved,
                         const RestoreOptions& options) {
    const bool directory = saved.file.type == cfs::control::kDirectory;
    const auto content =
        directory ? Cfsd::Result<std::string>{std::string{}} : options.read(saved.file);
    if (!content) {
        return std::unexpected{content.error().text};
    }
    const FileWriter::Mode mode{saved.owner_only, saved.current == SavedFile::kDiffers,
                                saved.mode_unknown};
    // A rename replaces no file by a directory, or the reverse.
    const bool in_the_way =
        !writer.copies() && mode.replaces && writer.is_directory(path) != directory;
    auto done = in_the_way ? writer.remove(path) : Result<void, int>{};
    if (done) {
        done = directory ? writer.make_directory(path, mode) : writer.write(path, *content, mode);
    }
    return done ? Result<void>{} : std::unexpected{write_error_text(done.error())};
}

// Names come from another node. None may lead out of the directory.
bool stays_inside(const std::string& path) {
    return path.starts_with('/') && !(path + '/').contains("/../");
}

// By id, the nodes of the guests whose saved file relates to the current one as `relation` says.
std::map<std::uint32_t, std::string> guests_among(const std::vector<SavedFile>& files,
                                                  std::string_view relation) {
    std::map<std::uint32_t, std::string> nodes;
    for (const SavedFile& saved : files) {
        const std::filesystem::path path = saved.file.path;
        const std::filesystem::path node = path.parent_path().parent_path();
        const auto id = cfs::guest_id(path.filename().string());
        if (saved.current == relation && id && node.parent_path() == "/nodes" &&
            cfs::guest_type(path.parent_path().filename().string())) {
            nodes[*id] = printable_path(node.filename().string());
        }
    }
    return nodes;
}

}  // namespace

RestoreResult restore_file(FileWriter& writer, const SavedFile& saved,
                           const RestoreOptions& options) {
    const std::string& path = writer.copies() ? saved.file.path : saved.current_path();
    const bool removal = saved.file.type == cfs::control::kRemoved;
    const bool replaces = !writer.copies() && saved.current != SavedFile::kMissing;
    if (!stays_inside(path)) {
        return {"failed", "invalid path"};
    }
    if (writer.copies() ? removal : saved.current == SavedFile::kSame) {
        return {"unchanged"};
    }
    if (!writer.copies() && path == kNeverRestored) {
        return {"skipped", "its version is outdated: copy it with -to, and repeat the edit"};
    }
    if (replaces && !options.force) {
        return {"skipped", removal ? "the saved change removes it; -force does that"
                                   : "the current file differs; -force replaces it"};
    }
    if (removal) {
        const auto removed = writer.remove(path);
        return removed ? RestoreResult{"removed"}
                       : RestoreResult{"failed", write_error_text(removed.error())};
    }
    if (const auto written = write_saved(writer, path, saved, options); !written) {
        return {"failed", written.error()};
    }
    return {replaces ? "replaced" : "restored"};
}

std::vector<RestoreResult> restore_files(const Context& context, FileWriter& writer,
                                         const std::vector<SavedFile>& files,
                                         const RestoreOptions& options) {
    std::vector<RestoreResult> results(files.size());
    dialog::Progress progress(context, "Restoring", files.size());
    // Removals come first, since a guest's id may exist only once, and files before directories.
    for (std::size_t i = files.size(); i-- > 0;) {
        if (files[i].file.type == cfs::control::kRemoved) {
            results[i] = restore_file(writer, files[i], options);
            progress.count_step();
        }
    }
    for (std::size_t i = 0; i < files.size(); ++i) {
        if (files[i].file.type != cfs::control::kRemoved) {
            results[i] = restore_file(writer, files[i], options);
            progress.count_step();
        }
    }
    return results;
}

std::string replacement_question(const std::vector<SavedFile>& files) {
    const auto deletions = std::ranges::count_if(files, [](const SavedFile& saved) {
        return saved.current == SavedFile::kPresent && saved.file.path != kNeverRestored;
    });
    if (deletions == 0) {
        return "Replace these current files?";
    }
    const auto created = guests_among(files, SavedFile::kMissing);
    std::vector<std::string> deleted;
    std::vector<std::string>
        moved;  // or deleted, if the other side gave the free id to a new guest
    for (const auto& [id, node] : guests_among(files, SavedFile::kPresent)) {
        const auto target = created.find(id);
        if (target == created.end()) {
            deleted.push_back(totem::text("{} on {}", id, node));
        } else {
            moved.push_back(totem::text("{} from {} to {}", id, node, target->second));
        }
    }
    return totem::text(
        "Files and directories that would be deleted: {}\n"
        "{}{}Replace or delete these current files?",
        deletions,
        deleted.empty() ? "" : "Guests that would be deleted: " + totem::joined(deleted) + '\n',
        moved.empty() ? ""
                      : "Guests that would move, or be replaced by another with their id: " +
                            totem::joined(moved) + '\n');
}

std::string not_restored_text(std::size_t files) {
    return totem::text(
        "Files that were not restored: {}. Repeat the command once the cause is gone.", files);
}

}  // namespace pvecm
