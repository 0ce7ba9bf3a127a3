// Backend: what the pve2 service needs from the daemon. No call waits for the cluster or a disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "cfs/core/status/cluster_log.h"
#include "cfs/core/tree/access.h"
#include "cfs/core/tree/tree_view.h"

namespace cfs::api {

class Backend {
  public:
    enum class Text : std::uint8_t { kVersion, kMembers, kGuests, kMetrics };

    Backend() = default;
    virtual ~Backend() = default;
    Backend(const Backend&) = delete;
    Backend& operator=(const Backend&) = delete;
    Backend(Backend&&) = delete;
    Backend& operator=(Backend&&) = delete;

    // The newest tree; never null.
    [[nodiscard]] virtual std::shared_ptr<const TreeView> snapshot() = 0;
    [[nodiscard]] virtual AccessRules access_rules() = 0;
    // The content of a virtual file.
    [[nodiscard]] virtual std::string text(Text which) = 0;

    // As StatusStore::set().
    [[nodiscard]] virtual Errno set_status(std::string_view key, std::string_view data) = 0;
    // Empty `node`: this one. Empty result: there is no such value.
    [[nodiscard]] virtual std::string status(std::string_view node, std::string_view key) = 0;

    // `entry` has a pid, a priority, a user, a tag and a text.
    virtual void add_log_entry(LogEntry entry) = 0;
    // The process has asked for Text::kVersion, as Proxmox's services do before each request.
    virtual void on_refresh(std::uint32_t /*pid*/) {}
    // As ClusterLog::text().
    [[nodiscard]] virtual std::string log_text(std::size_t count, std::string_view user) = 0;
};

}  // namespace cfs::api
