// What a join must know of Proxmox VE's storage types and content types. A new type is a row in
// storage_types.cc.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "pvecm/guests/text.h"

namespace pvecm::guests {

// Storages with different forms never show the same volume.
enum class VolumeForm : std::uint8_t { kUnknown, kFile, kBlockDevice, kCephImage };

enum class Access : std::uint8_t {
    kUnknown,
    kLocal,   // a disk or directory of each node
    kServer,  // all nodes see the same volumes, whatever `shared` says
    kCeph,    // the same; without `monhost`, the servers are those of ceph.conf
};

// The defaults describe the type of an unknown plugin.
struct StorageType {
    std::string_view name = {};
    Access access = Access::kUnknown;
    VolumeForm form = VolumeForm::kUnknown;
    // The keys that say where on a server the volumes are. If none are known, all keys count.
    std::string_view place_keys = {};
    std::string_view default_content = "images,rootdir";
    std::string_view default_pool = {};
    std::string_view reads_like = {};  // another type that shows the same volumes in one place
    std::string_view exports = {};     // the local type that has these volumes on the server
    bool place_ignores_case = false;
    bool may_be_mount = false;       // if it is marked as shared, anything may be mounted there
    bool has_virtual_root = false;   // the server may offer one directory under two paths
    bool user_owns_backups = false;  // so `username` decides who may add to them

    [[nodiscard]] std::string_view family() const { return reads_like.empty() ? name : reads_like; }
};

[[nodiscard]] const StorageType& type_of(const Section& storage);

// The content types of a guest's own volumes.
inline constexpr std::string_view kVmDisks = "vm-vol";
inline constexpr std::string_view kVmStates = "vm-state";
inline constexpr std::string_view kContainerVolumes = "ct-vol";

// The list `content`, or the default of its type.
[[nodiscard]] std::string content_of(const Section& storage);
// Each content type of that list, with "images" and "rootdir" replaced by what they include.
[[nodiscard]] Lines expanded_content(std::string_view list);
[[nodiscard]] bool holds_disks(const Section& storage);
// Whether it is on a disk or in a directory of each node, and has no server.
[[nodiscard]] bool is_local(const Section& storage);

}  // namespace pvecm::guests
