#include "pvecm/tree_path.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <system_error>

#include "cfs/core/tree/long_paths.h"

namespace pvecm {

namespace {

// Also if it has been removed: "." must not turn into the root then.
std::filesystem::path working_directory() {
    std::error_code error;
    std::string path = std::filesystem::current_path(error);
    if (error) {
        path = std::filesystem::read_symlink("/proc/self/cwd", error);
        path = path.substr(0, path.rfind(" (deleted)"));
    }
    return path;
}

}  // namespace

std::optional<std::string> path_in_tree(const std::string& mount, const std::string& typed) {
    namespace fs = std::filesystem;
    std::error_code error;
    const auto resolved = [&error](const fs::path& path) {
        const fs::path real = fs::weakly_canonical(path, error);
        return ((error ? path.lexically_normal() : real) / "").string();
    };
    const std::string top = resolved(mount);
    const std::string here = (working_directory() / "").string();
    std::string whole = resolved(fs::path(here.starts_with(top) ? here : top) / typed);
    if (typed.starts_with('/') && !whole.starts_with(top)) {
        whole = resolved(top + typed);  // as JSON gives it
    }
    if (typed.empty() || typed.size() > top.size() + cfs::kTreePathBytesMax ||
        !whole.starts_with(top)) {
        return std::nullopt;
    }
    // A link such as qemu-server is still in the path if its directory has been removed.
    const std::string first = whole.substr(0, whole.find('/', top.size()));
    if (const fs::path target = fs::read_symlink(first, error); !error) {
        whole = top + target.string() + whole.substr(first.size());
    }
    return whole.substr(top.size() - 1, whole.size() - top.size());
}

std::optional<std::string> find_in_tree(const std::string& mount, const std::string& typed,
                                        const std::function<bool(const std::string&)>& exists) {
    auto path = path_in_tree(mount, typed);
    if (!path || exists(*path)) {
        return path;
    }
    // From the root, "." would select every file.
    const std::filesystem::path name = typed;
    if (name.is_absolute() || *name.begin() == "." ||
        std::count(name.begin(), name.end(), "..") != 0) {
        return std::nullopt;
    }
    path = path_in_tree(mount, mount + '/' + typed);
    return path && exists(*path) ? path : std::nullopt;
}

}  // namespace pvecm
