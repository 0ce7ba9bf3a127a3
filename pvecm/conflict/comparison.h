// Compares files: the sides of a conflict with each other, and saved files with the current ones.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "pvecm/cfsd.h"

namespace pvecm {

// By path, what each side has there. Paths that are equal on all sides are left out.
using SideFiles = std::map<std::string, std::vector<std::optional<cfs::control::File>>>;
[[nodiscard]] Cfsd::Result<SideFiles> compare_sides(const Cfsd& cfsd, const FilesStatus& status);

struct SavedFile {
    // How this node's current file relates to the saved one.
    static constexpr std::string_view kSame = "same";
    static constexpr std::string_view kMissing = "missing";
    static constexpr std::string_view kDiffers = "differs";
    static constexpr std::string_view kPresent = "present";  // the saved change removed it

    cfs::control::File file;
    std::string_view current;
    bool owner_only = false;  // it is restored without the group's right to read
    // The current file of a guest that has moved to another node since. The guest stays there.
    std::string moved_to{};
    bool mode_unknown = false;  // as in FileWriter::Mode

    [[nodiscard]] const std::string& current_path() const {
        return moved_to.empty() ? file.path : moved_to;
    }
};

// The one of `nodes` that has this name, or else this id.
[[nodiscard]] std::optional<std::uint32_t> node_called(const std::string& word,
                                                       const FilesStatus& status,
                                                       const cfs::control::Nodes& nodes);
// The node to ask for a set: this one, if it holds it.
[[nodiscard]] std::uint32_t holder_of(const FilesStatus& status, const cfs::control::SavedSet& set);
// Sorted by path.
[[nodiscard]] Cfsd::Result<std::vector<SavedFile>> compare_saved(const Cfsd& cfsd,
                                                                 const FilesStatus& status,
                                                                 const cfs::control::SavedSet& set);

}  // namespace pvecm
