// ApiBackend: answers the pve2 service from what the daemon has published.
#pragma once

#include "cfs/api/backend.h"
#include "cfs/daemon/published.h"
#include "cfs/fuse/mount.h"

namespace cfs {

class ApiBackend final : public api::Backend {
  public:
    // Both outlive it.
    ApiBackend(Published& published, Mount& mount) : published_(&published), mount_(&mount) {}

    [[nodiscard]] std::shared_ptr<const TreeView> snapshot() override;
    [[nodiscard]] AccessRules access_rules() override { return published_->access_rules(); }
    [[nodiscard]] std::string text(Text which) override;
    [[nodiscard]] Errno set_status(std::string_view key, std::string_view data) override;
    [[nodiscard]] std::string status(std::string_view node, std::string_view key) override;
    void add_log_entry(LogEntry entry) override;
    void on_refresh(std::uint32_t pid) override { published_->authors().on_refresh(pid); }
    [[nodiscard]] std::string log_text(std::size_t count, std::string_view user) override;

  private:
    Published* published_;
    Mount* mount_;
};

}  // namespace cfs
