#include "pvecm/guests/storage_types.h"

#include <algorithm>
#include <array>

namespace pvecm::guests {

namespace {

constexpr auto kStorageTypes = [] {
    using enum Access;
    constexpr auto kFile = VolumeForm::kFile;
    constexpr auto kBlock = VolumeForm::kBlockDevice;
    // clang-format off
    return std::to_array<StorageType>({
        {.name = "dir", .access = kLocal, .form = kFile, .place_keys = "path",
         .may_be_mount = true},
        {.name = "btrfs", .access = kLocal, .form = kFile, .place_keys = "path",
         .reads_like = "dir"},
        {.name = "lvm", .access = kLocal, .form = kBlock, .place_keys = "vgname",
         .default_content = "images"},
        {.name = "lvmthin", .access = kLocal, .form = kBlock, .place_keys = "vgname thinpool"},
        {.name = "zfspool", .access = kLocal, .form = kBlock, .place_keys = "pool"},
        {.name = "nfs", .access = kServer, .form = kFile, .place_keys = "export",
         .default_content = "images", .exports = "dir", .has_virtual_root = true},
        {.name = "cifs", .access = kServer, .form = kFile, .place_keys = "share subdir",
         .default_content = "images", .place_ignores_case = true},
        {.name = "glusterfs", .access = kServer, .form = kFile, .place_keys = "volume",
         .default_content = "images"},
        {.name = "iscsi", .access = kServer, .form = kBlock, .place_keys = "target",
         .default_content = "images"},
        {.name = "iscsidirect", .access = kServer, .form = kBlock, .place_keys = "target",
         .default_content = "images", .reads_like = "iscsi"},
        {.name = "nvmeof", .access = kServer, .form = kBlock, .place_keys = "subsysnqn",
         .default_content = "images"},
        {.name = "zfs", .access = kServer, .form = kBlock, .place_keys = "pool",
         .default_content = "images", .exports = "zfspool"},
        {.name = "rbd", .access = kCeph, .form = VolumeForm::kCephImage,
         .place_keys = "pool namespace", .default_content = "images", .default_pool = "rbd"},
        {.name = "cephfs", .access = kCeph, .form = kFile, .place_keys = "fs-name subdir",
         .default_content = "backup"},
        {.name = "pbs", .access = kServer, .place_keys = "datastore namespace",
         .default_content = "backup", .user_owns_backups = true},
        {.name = "esxi", .default_content = "import"},
    });
    // clang-format on
}();

struct GuestContent {
    std::string_view name;
    std::string_view included_in;
};
constexpr std::array kGuestContents{GuestContent{kVmDisks, "images"},
                                    GuestContent{kVmStates, "images"},
                                    GuestContent{kContainerVolumes, "rootdir"}};

}  // namespace

const StorageType& type_of(const Section& storage) {
    static constexpr StorageType kPlugin{};
    const auto* found = std::ranges::find(kStorageTypes, storage.type, &StorageType::name);
    return found != kStorageTypes.end() ? *found : kPlugin;
}

std::string content_of(const Section& storage) {
    return storage.find("content") != nullptr ? storage.value("content")
                                              : std::string(type_of(storage).default_content);
}

Lines expanded_content(std::string_view list) {
    Lines contents = split(list, " \t,;");
    for (const auto& [name, included_in] : kGuestContents) {
        if (is_one_of(included_in, list)) {
            contents.emplace_back(name);
        }
    }
    std::erase_if(contents, [](const std::string& word) {
        return word == "none" ||
               std::ranges::contains(kGuestContents, word, &GuestContent::included_in);
    });
    return contents;
}

bool holds_disks(const Section& storage) {
    return std::ranges::any_of(expanded_content(content_of(storage)), [](const std::string& one) {
        return std::ranges::contains(kGuestContents, one, &GuestContent::name);
    });
}

bool is_local(const Section& storage) { return type_of(storage).access == Access::kLocal; }

}  // namespace pvecm::guests
