// The clients of a node, and what happens to its cfsd.
#include <string>
#include <utility>

#include "sim/model/profile.h"
#include "sim/node/sim_node.h"
#include "sim/workload/group_program.h"
#include "sim/workload/status_program.h"
#include "totem/client/fields.h"

namespace sim {

namespace {

namespace client = totem::client;

constexpr std::chrono::milliseconds kDiskLatency{1};

}  // namespace

void SimNode::make_clients() {
    for (std::uint32_t index = 0; index < world_.options.clients; ++index) {
        std::unique_ptr<Program> program;
        if (world_.options.files.on && index == kCfsd) {
            auto files = std::make_unique<CfsProgram>(world_.options, world_.recorder, index_);
            files_ = files.get();
            if (config_host_ != nullptr) {
                files->keep_config(*config_host_);
            }
            program = std::move(files);
        } else if (world_.options.host.pmxcfs && index == kCfsd) {
            auto model = std::make_unique<PmxcfsProgram>(world_.options.seed, index_);
            pmxcfs_ = model.get();
            program = std::move(model);
        } else if (index == 0 && runs_status(world_.options.profile)) {
            program = std::make_unique<StatusProgram>(world_.options, world_.recorder);
        } else {
            const bool foreign = world_.options.files.on && index == kForeigner;
            program = std::make_unique<GroupProgram>(world_.options, world_.recorder,
                                                     foreign ? std::string(cfs::kForeignGroupName)
                                                     : index % 2 == 0 ? "alpha"
                                                                      : "beta");
        }
        clients_.push_back(std::make_unique<ClientProcess>(
            world_.options, world_.queue, ClientProcess::Place{index_, index}, std::move(program)));
    }
}

void SimNode::start_clients(Instant now) {
    for (std::uint32_t index = 0; index < clients_.size(); ++index) {
        if (starts_itself(index)) {
            clients_[index]->start(now);
        }
    }
}

void SimNode::start_client(Instant now, std::uint32_t index) {
    if (index < clients_.size()) {
        clients_[index]->start(now);
    }
}

void SimNode::crash_client(Instant now, std::uint32_t index, DiskFate fate, const SimNode& other) {
    if (index >= clients_.size()) {
        return;
    }
    if (files_ != nullptr && index == kCfsd) {
        files_->prepare_crash(fate, other.files_->disk());
        if (files_->replica() == nullptr && fate != DiskFate::kKept &&
            fate != DiskFate::kRestored) {
            files_->lose_backlog(now);
        }
    }
    clients_[index]->crash(now);
}

void SimNode::set_client_paused(Instant now, std::uint32_t index, bool paused) {
    if (index < clients_.size()) {
        paused ? clients_[index]->pause() : clients_[index]->resume(now);
    }
}

void SimNode::set_disk_latency(Duration latency) {
    ring_ids_.set_latency(latency);
    if (files_ != nullptr) {
        files_->set_disk_latency(latency);
    } else if (pmxcfs_ != nullptr) {
        pmxcfs_->set_disk_latency(latency);
    }
}

void SimNode::stall_disk_until(Instant end) {
    // corosync does not sync its ring id.
    if (runs_totemd(world_.options, index_, life_)) {
        ring_ids_.stall_until(end);
    }
    if (files_ != nullptr) {
        files_->disk().stall_until(end);
    } else if (pmxcfs_ != nullptr) {
        pmxcfs_->stall_until(end);
    }
}

// Disks have room and are fast again; whoever ran other daemons stops them, and an administrator
// restarts a cfsd that has given up its disk.
void SimNode::heal_files(Instant now) {
    set_disk_latency(kDiskLatency);
    if (files_ == nullptr) {
        return;
    }
    files_->disk().heal(now);
    files_->set_run_full(false);
    files_->set_disk_latency(world_.options.files.disk_latency);
    clients_[kForeigner]->crash(now);
    const cfs::Replica* replica = files_->replica();
    if (replica != nullptr &&
        (replica->status().obstacle == cfs::Obstacle::kStoreFailed || files_->disk().broken())) {
        clients_[kCfsd]->crash(now);
    }
}

namespace {

bool takes_commands(const SimNode& node) {
    return node.stack() != nullptr && !node.paused() && !node.stack()->stack().synchronising();
}

}  // namespace

bool SimNode::set_expected_in_cmap(Instant now, std::uint32_t votes) {
    const std::uint32_t device = host_files_.config.device_votes;
    if (!takes_commands(*this) || (device != 0 && votes < device + 2)) {
        return false;
    }
    host_files_.config.expected_in_cmap = votes;
    world_.recorder.publish(
        FileVotes{{now, index_, life_}, votes, world_.options.votes_of_all(), true});
    world_.recorder.publish(QuorumInput{{now, index_, life_}, QuorumInput::Kind::kOverride, votes});
    world_.recorder.publish(ConfigLoaded{{now, index_, life_}, host_files_.config, true});
    command(now, HostCommand::kApplyCmap);
    return true;
}

bool SimNode::set_own_votes(Instant now, std::uint32_t votes) {
    if (!takes_commands(*this) ||
        !stack_machine_->votes().ballot().may_set_votes(id_of(index_), votes)) {
        return false;
    }
    client::Bytes request(24);  // see docs/reference/ipc.md
    client::set_field(request, 0, 2U);
    client::set_field(request, 8, 24U);
    client::set_field(request, 16, votes);
    ask_votequorum(now, request,
                   QuorumInput{{now, index_, life_}, QuorumInput::Kind::kOwnVotes, votes});
    return true;
}

bool SimNode::expect_votes(Instant now, std::uint32_t votes) {
    if (!takes_commands(*this)) {
        return false;
    }
    const bool accepted = stack_machine_->votes().ballot().may_expect(votes);
    world_.recorder.publish(
        FileVotes{{now, index_, life_}, votes, world_.options.votes_of_all(), true});
    world_.recorder.publish(QuorumInput{{now, index_, life_}, QuorumInput::Kind::kOverride, votes});
    ask_votequorum(now, client::votequorum_set_expected(votes));
    return accepted;
}

}  // namespace sim
