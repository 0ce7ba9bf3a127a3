// TreeConfig: what a simulated cfsd does with corosync.conf in its tree. It copies the file to the
// host and rewrites it by the rules of cfs/core/config, gives a new tree the host's file, and
// writes what the administrator asks for.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cfs/core/config/install_timer.h"
#include "cfs/core/replica/replica.h"
#include "sim/node/config_host.h"
#include "sim/node/store_disk.h"
#include "sim/workload/file_callers.h"

namespace sim {

class TreeConfig {
  public:
    // Both must outlive it.
    TreeConfig(std::uint32_t node, ConfigHost& host, const StoreDisk& disk)
        : node_(node), host_(&host), disk_(&disk) {}

    // For each pair, this one and itself included. Peers tell their hosts' files without delay.
    void add_peer(const TreeConfig& peer) { peers_.push_back(&peer); }
    // The cfsd starts or ends.
    void reset();
    // After a step that has changed the readers' tree or the status.
    void see(Instant now, const cfs::TreeView& tree, const cfs::Status& status);
    void on_durable(std::uint64_t version) { life_.timer.set_durable(version); }
    void on_running(std::uint64_t version) {
        life_.running = version;
        if (life_.writable && version > life_.highest_seen) {
            life_.check_at = Instant{};
        }
        life_.timer.on_running(version);
    }

    [[nodiscard]] std::optional<Instant> due() const;
    // Does what is due, and returns a write if one is. `tree` is the state at `place`.
    [[nodiscard]] std::optional<FileCallers::Act> act(Instant now, const cfs::TreeView& tree,
                                                      const FilePlace& place);
    // Replies to other callers are ignored.
    void answered(Instant now, const cfs::Answer& answer);

    // The administrator's write. It may fail.
    void write(std::string text) { life_.wanted = std::move(text); }
    [[nodiscard]] bool writing() const { return life_.wanted || life_.ticket != 0; }
    // The file that readers see; empty if there is none.
    [[nodiscard]] const std::string& text() const noexcept { return life_.text; }
    // The log says that this file is not used, and names `pvecm config apply`.
    [[nodiscard]] bool unused() const noexcept { return life_.unused; }

  private:
    struct Life {
        cfs::InstallTimer timer;
        std::string text;
        cfs::Digest content;
        std::uint64_t highest_seen = 0;
        std::uint64_t running = 0;
        bool writable = false;
        bool regular = false;  // cfs::Status::commits_config
        bool lowest = false;   // of the synced replicas
        std::vector<NodeId> members;
        std::optional<std::string> wanted;
        std::uint64_t ticket = 0;  // of the write that is under way
        std::optional<Instant> check_at;
        std::optional<Instant> copy_again_at;
        std::string last_copy;
        bool unused = false;
        bool started = false;
    };

    void copy(Instant now, const std::string& text);
    [[nodiscard]] std::optional<std::string> own_write(Instant now);

    std::uint32_t node_;
    ConfigHost* host_;
    const StoreDisk* disk_;
    std::vector<const TreeConfig*> peers_;
    std::uint64_t writes_ = 0;
    Life life_;
};

}  // namespace sim
