// ConfigReissue: rewrites corosync.conf in the tree when decide_update() says so, and asks the
// members for the files of their hosts beforehand. It runs in the control thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cfs/core/config/config_file.h"
#include "cfs/daemon/control/control_peers.h"
#include "cfs/fuse/files.h"
#include "totem/process/log.h"

namespace cfs {

class ConfigReissue {
  public:
    // Its reply has the host's file in `data`, and the running config_version in `next`.
    static constexpr std::string_view kCommand = "host-config";
    static constexpr std::uint64_t kTicket = 1;  // below those of the control socket

    // All but the path of the host's file outlive it.
    ConfigReissue(std::string path, Files& files, ControlPeers& peers, totem::process::Log& log)
        : path_(std::move(path)), files_(&files), peers_(&peers), log_(&log) {}

    [[nodiscard]] control::Reply answer() const;
    void on_reply(std::uint32_t node, const std::string& body);
    // At wake_at(), after replies, and at any other time.
    void run(Instant now, const SavedConfig& saved);
    [[nodiscard]] std::optional<Instant> wake_at() const { return check_at_; }

  private:
    void ask(Instant now, const Status& status);
    void write(const Entry& file, const TreeUpdate& update);

    std::string path_;
    Files* files_;
    ControlPeers* peers_;
    totem::process::Log* log_;
    UpdateFacts facts_;
    Instant check_at_{};
    std::optional<Instant> asking_since_;
    std::map<NodeId, MemberConfig> answers_;  // since then
    bool answered_ = false;                   // since the last run()
    Instant write_again_at_{};                // unless the file changes
};

}  // namespace cfs
