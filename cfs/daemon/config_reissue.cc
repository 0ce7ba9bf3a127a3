#include "cfs/daemon/config_reissue.h"

#include <ctime>
#include <memory>
#include <span>
#include <utility>

namespace cfs {

std::optional<ConfigReissue> reissue_config(const TreeView& tree, const SavedConfig& saved) {
    const EntryRef file = tree.child(kRootInode, "corosync.conf");
    auto raised = file ? raise_above(*file, saved) : std::nullopt;
    if (!raised) {
        return std::nullopt;
    }
    const auto text = std::make_shared<std::string>(std::move(raised->text));
    const Ranges all{{0, std::as_bytes(std::span(*text))}};
    return ConfigReissue{
        raised->version,
        {static_cast<std::uint64_t>(std::time(nullptr)), Write{file->inode, all}, text}};
}

}  // namespace cfs
