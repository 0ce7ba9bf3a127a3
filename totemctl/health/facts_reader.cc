#include "totemctl/health/facts_reader.h"

#include <algorithm>
#include <cerrno>
#include <charconv>

#include "health/daemon_report.h"
#include "totem/config/load.h"
#include "totem/config/misplaced.h"
#include "totem/config/quorum_check.h"
#include "totem/host/boot.h"
#include "totem/host/config_file.h"
#include "totem/host/example_config.h"
#include "totem/host/history.h"
#include "totem/process/read_file.h"

namespace totemctl::health {

namespace {

namespace fs = std::filesystem;
using diagnosis::Presence;
using totem::NodeId;
using totem::config::ClusterConfig;

std::string text_or_empty(const std::string& path) {
    const auto text = totem::process::read_file(path);
    return text ? *text : std::string{};
}

std::int64_t bounded(std::uint64_t number) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(number, diagnosis::kNumberMax));
}

std::string key_text(const Keys& keys, const std::string& key) {
    const auto found = keys.find(key);
    return found == keys.end() ? std::string() : found->second;
}

std::int64_t key_number(const Keys& keys, const std::string& key) {
    const std::string text = key_text(keys, key);
    std::uint64_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return bounded(number);
}

// Negative if there is no such file.
diagnosis::Millis age_of(const std::string& path) {
    std::error_code error;
    const auto written = fs::last_write_time(path, error);
    return error ? -1 : (fs::file_time_type::clock::now() - written) / std::chrono::milliseconds(1);
}

diagnosis::Nodes node_ids(const cfs::control::Nodes& numbers) {
    diagnosis::Nodes nodes;
    for (const std::uint32_t number : numbers) {
        diagnosis::insert(nodes, NodeId{number});
    }
    return nodes;
}

diagnosis::Device device_of(const Member& member) {
    if ((member.flags & kDeviceRegistered) == 0 || (member.flags & kDeviceAlive) == 0) {
        return diagnosis::Device::kDown;
    }
    return (member.flags & kDeviceCastsVote) != 0 ? diagnosis::Device::kVotes
                                                  : diagnosis::Device::kNoVote;
}

class FactsReader {
  public:
    FactsReader(const Sources& sources, Snapshot& snapshot)
        : sources_(&sources),
          snapshot_(&snapshot),
          facts_(&snapshot.facts),
          text_(text_or_empty(sources.config_path)),
          loaded_(totem::host::parse_on_host(text_, sources.config_path, {})),
          file_(loaded_.draft.value_or(ClusterConfig{})) {}

    void read() {
        facts_->release = QUORATE_RELEASE;
        facts_->has_pvecm = sources_->whole_stack;
        facts_->boot_id = totem::host::boot_id();
        read_records();
        if (const std::optional<View>& view = snapshot_->ring.view) {
            facts_->ring = Presence::kRunning;
            facts_->self = facts_->present.self = view->self;
            read_nodes(*view);
            read_votes(*view);
        } else {
            facts_->ring = sources_->ring_runs() ? Presence::kNoAnswer : Presence::kDown;
            facts_->self = facts_->records.self;
        }
        read_host_config();
        read_replicas();
        if (is_answer(snapshot_->files) && !snapshot_->files.local) {
            read_mount();
        }
        read_own_disks();
    }

  private:
    [[nodiscard]] const Keys& keys() const { return snapshot_->ring.keys; }
    [[nodiscard]] std::string state_directory() const {
        return file_.system.state_dir.empty() ? sources_->var_lib + "/corosync"
                                              : file_.system.state_dir;
    }

    void read_records() {
        auto records =
            diagnosis::decode_records(key_text(keys(), std::string(diagnosis::kRecordsKey)));
        auto present = diagnosis::decode(key_text(keys(), std::string(diagnosis::kPresentKey)));
        if (records && !present.empty()) {
            facts_->present = {records->self, std::move(present)};
            facts_->records = std::move(*records);
            facts_->recording = true;
            return;
        }
        for (const totem::config::NodeConfig& node : file_.nodes) {
            if (node.nodeid != 0) {
                snapshot_->names.emplace(NodeId{node.nodeid}, node.name);
            }
        }
        const std::string path = state_directory() + '/' + std::string(diagnosis::kRecordsFile);
        const auto content = totem::process::read_file(path);
        if (!content) {
            const bool absent = content.error() == ENOENT;
            snapshot_->records_problem =
                absent ? "" : path + ": " + totem::process::read_file_problem(content.error());
        } else if (auto stored = diagnosis::decode_records(*content)) {
            facts_->records = std::move(*stored);
        } else {
            snapshot_->records_problem = path + ": not a records file that this version can read";
        }
    }

    // Only nodes that can fetch a file have the key config_stored_version.
    void read_nodes(const View& view) {
        const auto key = [](NodeId node, const char* name) {
            return "runtime.members." + std::to_string(totem::raw(node)) + name;
        };
        facts_->pmxcfs_denied = keys().contains(key(view.self, ".pmxcfs_denied"));
        std::map<NodeId, diagnosis::NodeFacts> nodes;
        for (const ListedNode& node : view.listed) {
            nodes[node.id] = {node.id, node.address, node.votes};
            snapshot_->names[node.id] = node.name;
        }
        for (const Member& member : view.members) {
            diagnosis::NodeFacts& node = nodes[member.id];
            node.id = member.id;
            node.address = member.addresses.empty() ? node.address : member.addresses.front();
            node.votes = view.votequorum ? member.votes : node.votes;
            node.member = true;
            node.device = view.votequorum && keys().contains("quorum.device.model")
                              ? device_of(member)
                              : diagnosis::Device::kNone;
            node.version = key_number(keys(), key(member.id, ".config_version"));
            node.old_release = keys().contains(key(view.self, ".config_stored_version")) &&
                               !keys().contains(key(member.id, ".config_stored_version")) &&
                               node.version != 0;
        }
        for (auto& [id, node] : nodes) {
            facts_->nodes.push_back(std::move(node));
        }
    }

    [[nodiscard]] NodeId tie_break() const {
        const totem::config::TieBreaker rule = totem::config::effective_tie_breaker(file_);
        if (facts_->nodes.empty()) {
            return totem::kNoNode;
        }
        if (rule.kind == totem::config::TieBreaker::Kind::kHighest) {
            return facts_->nodes.back().id;
        }
        return rule.nodes.empty() ? facts_->nodes.front().id : rule.nodes.front();
    }

    void read_votes(const View& view) {
        const std::uint32_t flags = view.sums.flags;
        facts_->votes = {.counted = view.votequorum,
                         .quorate = view.quorate,
                         .present = view.sums.total,
                         .needed = view.sums.threshold,
                         .expected = view.sums.highest_expected,
                         .configured = view.configured_votes,
                         .device_host = key_text(keys(), "quorum.device.net.host"),
                         .two_node = (flags & kTwoNode) != 0,
                         .tracking = (flags & kAllowDownscale) != 0 ||
                                     key_number(keys(), "quorum.expected_votes_tracking") != 0,
                         .tie_breaker = (flags & kAutoTieBreaker) != 0,
                         .tie_break = tie_break()};
        const std::string wait = key_text(keys(), std::string(diagnosis::kQuorumWaitKey));
        facts_->votes.suspended = wait == diagnosis::kSuspended;
        facts_->votes.waiting_for_all =
            wait == diagnosis::kWaitsForAll ||
            key_number(keys(), "runtime.votequorum.wait_for_all_status") != 0;
        if (keys().contains("quorum.device.model")) {
            facts_->votes.device = keys().contains("quorum.device.votes")
                                       ? key_number(keys(), "quorum.device.votes")
                                       : std::ssize(view.listed) - 1;
        }
    }

    // A provider that was added to the file takes effect only at a restart.
    void read_host_config() {
        using Provider = diagnosis::ConfigFacts::Provider;
        diagnosis::ConfigFacts& config = facts_->config;
        config.path = sources_->config_path;
        config.backup_path = totem::host::backup_path(config.path, "cfsd");
        std::error_code error;
        config.exists = fs::exists(config.path, error) && !totem::host::is_example_config(text_);
        config.installed = bounded(file_.totem.config_version);
        config.unchanged_for = age_of(config.path);
        const auto is_other = [this](const totem::config::NodeConfig& node) {
            return node.nodeid != 0 && NodeId{node.nodeid} != facts_->self;
        };
        config.removes_self = facts_->self != totem::kNoNode && !file_.nodes.empty() &&
                              loaded_.problems.empty() &&
                              std::ranges::all_of(file_.nodes, is_other);
        if (facts_->ring == Presence::kDown && !loaded_.problems.empty()) {
            config.objection = to_string(loaded_.problems.front());
        }
        if (facts_->ring == Presence::kRunning && !facts_->votes.counted) {
            const Provider without = missing_provider(file_) ? Provider::kMissing : Provider::kFine;
            config.provider = file_.quorum.provider.empty() ? without : Provider::kNeedsRestart;
        }
    }

    void add_replica(NodeId node, const FilesStatus& status) {
        const Presence absence =
            status.reason == kCfsdNotRunning ? Presence::kDown : Presence::kNoAnswer;
        facts_->replicas.push_back(
            {.node = node,
             .presence = is_answer(status) ? Presence::kRunning : absence,
             .reason = status.reason,
             .reason_text = status.reason_text,
             .waiting_for = node_ids(status.waiting_for),
             .members = node_ids(status.members),
             .synced = node_ids(status.synced),
             .lagging = node_ids(status.lagging),
             .local = status.local,
             .release = status.release,
             .writes = status.writes,
             .storing = status.storing_ms,
             .pmxcfs = {node_ids(status.pmxcfs.running), node_ids(status.pmxcfs.denied),
                        node_ids(status.pmxcfs.stopped), node_ids(status.pmxcfs.quorate)},
             .unknown_requests = status.unknown_requests,
             .alerts = status.alerts});
        if (status.space.size > 0) {
            facts_->disks.push_back(
                {node, status.space.name, status.space.free, status.space.size});
        }
    }

    void read_replicas() {
        if (snapshot_->files.reason == kCfsdUnused) {
            return;
        }
        add_replica(facts_->self, snapshot_->files);
        for (const auto& [node, status] : snapshot_->member_files) {
            if (diagnosis::contains(facts_->members(), NodeId{node})) {
                add_replica(NodeId{node}, status);
            }
        }
        for (const cfs::control::SavedSet& set : snapshot_->files.saved) {
            const bool reported = set.files > 0 && !set.outdated;
            facts_->changes_undone = facts_->changes_undone || (reported && !set.foreign);
            for (const std::uint32_t node : reported ? set.nodes : cfs::control::Nodes{}) {
                diagnosis::insert(facts_->saved_on, node == 0 ? facts_->self : NodeId{node});
            }
        }
    }

    void read_mount() {
        for (const char* name : {"nodelist", "file-corosync_conf"}) {
            const std::string path = sources_->mount() + "/priv/lock/" + name;
            facts_->locks.push_back({path, age_of(path)});
        }
        const std::string shared = text_or_empty(sources_->shared_config_path);
        diagnosis::ConfigFacts& config = facts_->config;
        config.differs = facts_->ring == Presence::kRunning && !shared.empty() && shared != text_;
        if (!config.differs) {
            return;
        }
        if (!loaded_.problems.empty()) {
            config.differs = false;
            config.objection = to_string(loaded_.problems.front());
            return;
        }
        const auto draft = totem::config::parse(shared, sources_->shared_config_path).draft;
        config.shared = draft ? bounded(draft->totem.config_version) : 0;
        config.unchanged_for = std::min(config.unchanged_for, age_of(sources_->shared_config_path));
        config.objection = sources_->objections ? sources_->objections(text_, shared) : "";
    }

    // A disk that cfsd or an earlier directory has reported is known by its size.
    void read_own_disks() {
        for (const std::string& directory :
             {state_directory(), fs::path(sources_->config_path).parent_path().string()}) {
            std::error_code error;
            const fs::space_info space = fs::space(directory, error);
            const auto same = [&](const diagnosis::DiskFacts& disk) {
                return disk.node == facts_->self && disk.size == bounded(space.capacity);
            };
            if (!error && std::ranges::none_of(facts_->disks, same)) {
                facts_->disks.push_back({facts_->self, "the disk of " + directory,
                                         bounded(space.available), bounded(space.capacity)});
            }
        }
    }

    const Sources* sources_;
    Snapshot* snapshot_;
    diagnosis::Facts* facts_;
    std::string text_;  // of the host's corosync.conf, as are the next two
    totem::config::LoadResult loaded_;
    ClusterConfig file_;
};

}  // namespace

void read_facts(const Sources& sources, Snapshot& snapshot) {
    FactsReader(sources, snapshot).read();
}

}  // namespace totemctl::health
