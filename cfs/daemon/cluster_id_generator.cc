#include "cfs/daemon/cluster_id_generator.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <random>
#include <span>
#include <unistd.h>
#include <utility>

#include "cfs/core/config/cluster_id_rule.h"
#include "cfs/core/status/proxmox_version.h"
#include "cfs/daemon/instants.h"
#include "cfs/fuse/refusal.h"
#include "totem/host/example_config.h"
#include "totem/process/wait_until.h"

namespace cfs {

using totem::process::Severity;

namespace {

constexpr std::chrono::seconds kIdAtStartWaitMax{2};
constexpr std::chrono::seconds kIdRetryPause{10};

// `replaces`: the tree has an invalid file. Otherwise the write fails if an id has come meanwhile.
Wish new_id_wish(bool replaces) {
    std::random_device device;
    std::array<std::uint8_t, kClusterIdLength> random{};
    std::ranges::generate(random, [&device] { return static_cast<std::uint8_t>(device()); });
    const auto text = std::make_shared<const std::string>(cluster_id_text(random));
    const Life life{std::uniform_int_distribution<std::uint64_t>{}(device)};
    const Put put{kRootInode, kClusterIdName, inode_for({.life = life}), replaces,
                  std::as_bytes(std::span(*text))};
    return {.time = static_cast<std::uint64_t>(std::time(nullptr)), .change = put, .owner = text};
}

}  // namespace

ClusterIdGenerator::ClusterIdGenerator(const CommandLine& line, Published& files,
                                       totem::process::Log& log)
    : line_(&line), files_(&files), log_(&log), dpkg_(line.root + "/var/lib/dpkg/status") {
    read_host();
}

void ClusterIdGenerator::read_host() {
    const IdProtection known = line_->local ? IdProtection::kRemovable : IdProtection::kFull;
    const std::string problem = dpkg_.read_if_changed([&](const std::string& text) {
        files_->set_id_protection(proxmox_knows_cluster_id(text) ? known : IdProtection::kNone);
    });
    if (std::exchange(problem_, problem) != problem && !problem.empty()) {
        log_->write(Severity::kWarning, "CFS", problem);
    }
}

void ClusterIdGenerator::generate_at_start() {
    // With -l, an empty tree is about to get the host's corosync.conf.
    const auto host = totem::process::read_file(line_->corosync_conf());
    if (files_->id_protection() == IdProtection::kNone ||
        (line_->local && host && !totem::host::is_example_config(*host))) {
        return;
    }
    const auto is_done = [this] {
        const bool started = files_->status().obstacle != Obstacle::kStarting;
        generate_if_due();
        return started && not_before_->load() != Instant::max();
    };
    static_cast<void>(totem::process::wait_until(is_done, kIdAtStartWaitMax));
}

// An id that was removed under -l stays away until the next start.
void ClusterIdGenerator::poll() {
    if (files_->id_protection() == IdProtection::kFull) {
        generate_if_due();
    }
}

void ClusterIdGenerator::generate_if_due() {
    if (clock_now() < not_before_->load()) {
        return;
    }
    Status status = files_->status();  // first, so that the tree is not older
    const ClusterInfo cluster = files_->cluster();
    // The first member generates it. A witness never does, so it goes last.
    const auto has_proxmox = [&cluster](NodeId id) {
        return std::ranges::none_of(
            cluster.nodes, [id](const ClusterNode& node) { return node.id == id && node.witness; });
    };
    std::ranges::stable_partition(status.members, has_proxmox);
    std::ranges::stable_partition(status.synced, has_proxmox);
    const auto tree = files_->snapshot();
    if (!generates_cluster_id(*tree, status, cluster.self, cluster.nodes.size())) {
        return;
    }
    Wish wish = new_id_wish(tree->child(kRootInode, kClusterIdName) != nullptr);
    wish.author = files_->identify(static_cast<std::uint32_t>(::getpid()), ::geteuid(), {});
    *not_before_ = Instant::max();
    files_->submit(std::move(wish), [log = log_, not_before = not_before_](const Done& done) {
        const int error = errno_of(done);
        log->write(error == 0 ? Severity::kNotice : Severity::kWarning, "CFS",
                   error == 0
                       ? "generated the file cluster-id"
                       : "cannot generate the file cluster-id: " +
                             std::generic_category().message(error) + "; trying again in 10 s");
        *not_before = error == 0 ? Instant::min() : clock_now() + kIdRetryPause;
    });
}

}  // namespace cfs
