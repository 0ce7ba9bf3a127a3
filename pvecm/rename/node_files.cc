#include "pvecm/rename/node_files.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "pvecm/conflict/file_writer.h"
#include "pvecm/guests/guest.h"

namespace pvecm::renaming {

namespace fs = std::filesystem;

namespace {

// `path` is below a node's directory. HA writes its status under a temporary name first.
bool is_generated(const std::string& path) {
    return path == "pve-ssl.key" || path == "pve-ssl.pem" || path == "ssh_known_hosts" ||
           path == "lrm_status" || path.starts_with("lrm_status.tmp.");
}

std::vector<std::string> names_in(const fs::path& directory) {
    std::vector<std::string> names;
    std::error_code error;
    for (fs::directory_iterator at(directory, error), end; at != end; at.increment(error)) {
        names.push_back(at->path().filename());
    }
    std::ranges::sort(names);
    return names;
}

Result<void> remove_generated(const FileWriter& tree, const std::string& directory) {
    for (const std::string& name : names_in(tree.root() + directory)) {
        const std::string path = fs::path(directory) / name;
        if (const auto removed = is_generated(name) ? tree.remove(path) : Result<void, int>{};
            !removed && removed.error() != ENOENT) {
            return std::unexpected{"cannot remove '" + tree.root() + path + "' - " +
                                   write_error_text(removed.error())};
        }
    }
    return {};
}

// Each guest changes its directory in one rename, so it is always in exactly one.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the directories that exist on both sides
Result<void> merge_into(FileWriter& tree, const std::string& from, const std::string& to) {
    if (!tree.is_directory(from) || !tree.is_directory(to)) {
        const auto moved = tree.move(from, to);
        return moved ? Result<void>{}
                     : std::unexpected{"cannot move '" + tree.root() + from + "' to '" +
                                       tree.root() + to + "' - " + write_error_text(moved.error())};
    }
    const bool is_node = fs::path(from).parent_path() == "/nodes";
    for (const std::string& name : names_in(tree.root() + from)) {
        if (auto done = is_node && is_generated(name)
                            ? Result<void>{}
                            : merge_into(tree, fs::path(from) / name, fs::path(to) / name);
            !done) {
            return done;
        }
    }
    // Proxmox's running services may write there again. The caller looks for what matters.
    std::ignore = tree.remove(from);
    return {};
}

}  // namespace

std::vector<std::string> own_files_of(const Context& context, const std::string& node) {
    const fs::path directory = membership::node_directory(context, node);
    std::vector<std::string> paths;
    std::error_code error;
    for (fs::recursive_directory_iterator at(directory, error), end; at != end;
         at.increment(error)) {
        const std::string path = at->path().lexically_relative(directory);
        if (!is_generated(path) && !at->is_directory(error)) {
            paths.push_back(path);
        }
    }
    std::ranges::sort(paths);
    return paths;
}

std::vector<std::string> guests_of_node(const Context& context, const std::string& node) {
    guests::Files files;
    for (const std::string& file : own_files_of(context, node)) {
        files[fs::path("nodes") / node / file];
    }
    std::vector<std::string> ids;
    for (const guests::Guest& guest : guests::guests_in(files)) {
        ids.push_back(guest.id);
    }
    return ids;
}

std::vector<std::string> other_nodes_with_files(const Context& context, const std::string& node) {
    std::vector<std::string> names = names_in(membership::mount_of(context) / "nodes");
    std::erase_if(names, [&](const std::string& name) {
        return name == node || !is_node_name(name) || own_files_of(context, name).empty();
    });
    return names;
}

Result<void> move_node_files(Context& context, const std::string& from, const std::string& to) {
    FileWriter tree(membership::mount_of(context), FileWriter::Target::kMount);
    const std::string source = "/nodes/" + from;
    const std::string target = "/nodes/" + to;
    auto done = remove_generated(tree, source);
    if (done && membership::local_node_name(context) != to) {
        done = remove_generated(tree, target);
    }
    if (done && tree.is_directory(source)) {
        done = merge_into(tree, source, target);
    }
    if (const auto left = own_files_of(context, from); done && !left.empty()) {
        done = std::unexpected{"'" + tree.root() + source + '/' + left.front() +
                               "' was written meanwhile"};
    }
    return done ? membership::make_node_directory(context, to) : done;
}

}  // namespace pvecm::renaming
