#include "cfs/daemon/config_reissue.h"

#include <algorithm>
#include <ctime>
#include <memory>
#include <span>

#include "cfs/daemon/config_copy.h"
#include "totem/config/editor.h"

namespace cfs {

std::optional<ConfigReissue> reissue_config(const TreeView& tree, const SavedConfig& saved) {
    const EntryRef file = tree.child(kRootInode, "corosync.conf");
    if (saved.version == 0 || !file || file->is_directory() ||
        file->content.digest() == saved.content) {
        return std::nullopt;
    }
    const std::string present = text_of(*file);
    if (config_version_of(present).value_or(0) > saved.version) {
        return std::nullopt;
    }
    totem::config::ConfigEditor editor(present);
    const std::uint64_t version = editor.raise_version(saved.version);
    const auto edited = editor.text();
    if (!edited || version <= saved.version ||
        std::max(edited->size(), present.size()) > kOperationDataMax) {
        return std::nullopt;
    }
    auto text = std::make_shared<std::string>(*edited);
    text->resize(std::max(text->size(), present.size()), '\n');  // a write cannot shorten a file
    const Ranges all{{0, std::as_bytes(std::span(*text))}};
    return ConfigReissue{
        version, {static_cast<std::uint64_t>(std::time(nullptr)), Write{file->inode, all}, text}};
}

}  // namespace cfs
