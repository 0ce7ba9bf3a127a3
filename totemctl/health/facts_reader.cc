#include "totemctl/health/facts_reader.h"

#include <algorithm>
#include <cerrno>

#include "health/daemon_report.h"
#include "totem/config/load.h"
#include "totem/config/misplaced.h"
#include "totem/config/quorum_check.h"
#include "totem/core/parse_number.h"
#include "totem/core/setting_keys.h"
#include "totem/core/text.h"
#include "totem/host/boot.h"
#include "totem/host/config_file.h"
#include "totem/host/example_config.h"
#include "totem/host/facts.h"
#include "totem/host/history.h"
#include "totem/process/fatal_error.h"
#include "totem/process/read_file.h"
#include "totemctl/health/device_probe.h"
#include "totemctl/health/host_file.h"
#include "totemctl/health/load.h"
#include "totemctl/health/mount_probe.h"
#include "totemctl/health/own_addresses.h"
#include "totemctl/health/start_probe.h"

namespace totemctl::health {

namespace {

namespace fs = std::filesystem;
using ::health::Presence;
using totem::NodeId;
using totem::config::ClusterConfig;

std::int64_t bounded(std::uint64_t number) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(number, ::health::kNumberMax));
}

std::string key_text(const Keys& keys, const std::string& key) {
    const auto found = keys.find(key);
    return found == keys.end() ? std::string() : found->second;
}

std::int64_t key_number(const Keys& keys, const std::string& key) {
    return bounded(totem::leading_number<std::uint64_t>(key_text(keys, key)).value_or(0));
}

::health::Nodes node_ids(const cfs::control::Nodes& numbers) {
    ::health::Nodes nodes;
    for (const std::uint32_t number : numbers) {
        ::health::insert(nodes, NodeId{number});
    }
    return nodes;
}

std::int64_t version_in(const std::string& text) {
    const auto draft = totem::config::parse(text, "corosync.conf").draft;
    return draft ? bounded(draft->totem.config_version) : 0;
}

class FactsReader {
  public:
    FactsReader(const Sources& sources, Snapshot& snapshot)
        : sources_(&sources),
          snapshot_(&snapshot),
          facts_(&snapshot.facts),
          config_path_(probe_path(config_directory())),
          text_(config_path_.hung ? "" : text_or_empty(sources.config_path)),
          loaded_(totem::config::parse(text_, sources.config_path)),
          file_(loaded_.draft.value_or(ClusterConfig{})),
          state_path_(probe_path(state_directory())) {
        if (!state_path_.hung) {  // it has the host's defaults for missing lines
            loaded_ = totem::host::parse_on_host(text_, sources.config_path, {});
            file_ = loaded_.draft.value_or(ClusterConfig{});
        }
    }

    void read() {
        facts_->release = QUORATE_RELEASE;
        facts_->has_pvecm = sources_->whole_stack;
        facts_->boot_id = totem::host::boot_id();
        read_records();
        if (std::optional<View>& view = snapshot_->ring.view) {
            complete(*view);
            facts_->ring = Presence::kRunning;
            facts_->self = facts_->present.self = view->self;
            read_nodes(*view);
            read_votes(*view);
        } else {
            facts_->ring = sources_->ring_runs() ? Presence::kNoAnswer : Presence::kDown;
            facts_->self = facts_->records.self;
        }
        if (!config_path_.hung) {
            read_host_config();
        }
        read_replicas();
        if (is_answer(snapshot_->files) && !snapshot_->files.holds_readers) {
            read_mount();
        }
        read_paths();
        read_settings();
        if (is_this_host(*sources_)) {
            read_host();
        }
    }

  private:
    [[nodiscard]] const Keys& keys() const { return snapshot_->ring.keys; }
    [[nodiscard]] std::string config_directory() const {
        return fs::path(sources_->config_path).parent_path();
    }
    [[nodiscard]] std::string state_directory() const {
        return file_.system.state_dir.empty() ? sources_->var_lib + "/corosync"
                                              : file_.system.state_dir;
    }

    void read_records() {
        auto records =
            ::health::decode_records(key_text(keys(), std::string(::health::kRecordsKey)));
        auto present = ::health::decode(key_text(keys(), std::string(::health::kPresentKey)));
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
        const std::string path = state_directory() + '/' + std::string(::health::kRecordsFile);
        if (state_path_.hung) {
            snapshot_->records_problem = path + ": its disk does not answer";
            return;
        }
        const auto content = totem::process::read_file(path);
        if (!content) {
            const bool absent = content.error() == ENOENT;
            snapshot_->records_problem =
                absent ? "" : path + ": " + totem::process::read_file_problem(content.error());
        } else if (auto stored = ::health::decode_records(*content)) {
            facts_->records = std::move(*stored);
        } else {
            snapshot_->records_problem = path + ": not a records file that this version can read";
        }
    }

    // Without a quorum provider, the quorum service names neither this node nor the members.
    void complete(View& view) const {
        if (view.votequorum) {
            return;
        }
        const auto position =
            static_cast<std::size_t>(key_number(keys(), "nodelist.local_node_pos"));
        if (view.self == totem::kNoNode) {
            view.self = facts_->recording || position >= view.listed.size()
                            ? facts_->records.self
                            : view.listed[position].id;
        }
        for (const ListedNode& node : view.listed) {
            const std::string key = totem::text("runtime.members.{}.status", raw(node.id));
            if (key_text(keys(), key) == "joined" &&
                !std::ranges::contains(view.members, node.id, &Member::id)) {
                view.members.push_back({node.id});
            }
        }
    }

    // Only nodes that can fetch a file have the key config_stored_version.
    void read_nodes(const View& view) {
        const auto key = [](NodeId node, const char* name) {
            return totem::text("runtime.members.{}{}", totem::raw(node), name);
        };
        facts_->pmxcfs_denied = keys().contains(key(view.self, ".pmxcfs_denied"));
        std::map<NodeId, ::health::NodeFacts> nodes;
        for (const ListedNode& node : view.listed) {
            nodes[node.id] = {.id = node.id,
                              .address = node.address,
                              .votes = node.votes,
                              .asleep = node.asleep,
                              .keeper = node.own_votes.has_value(),
                              .name = node.name,
                              .witness = node.witness};
            snapshot_->names[node.id] = node.name;
        }
        for (const Member& member : view.members) {
            ::health::NodeFacts& node = nodes[member.id];
            if (view.votequorum && node.id == member.id) {
                node.unlisted_votes = std::int64_t{member.votes} - node.votes;
            }
            node.id = member.id;
            node.address = member.addresses.empty() ? node.address : member.addresses.front();
            node.votes = view.votequorum ? member.votes : node.votes;
            node.member = true;
            node.device = view.votequorum && keys().contains("quorum.device.model")
                              ? device_of(member)
                              : ::health::Device::kNone;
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
        const std::string wait = key_text(keys(), std::string(::health::kQuorumWaitKey));
        facts_->votes.suspended = wait == ::health::kSuspended;
        facts_->votes.after_boot = wait == ::health::kAfterBoot;
        facts_->votes.waiting_for_all =
            wait == ::health::kWaitsForAll ||
            key_number(keys(), "runtime.votequorum.wait_for_all_status") != 0;
        if (keys().contains("quorum.device.model")) {
            facts_->votes.device = keys().contains("quorum.device.votes")
                                       ? key_number(keys(), "quorum.device.votes")
                                       : std::ssize(view.listed) - 1;
        }
        if (!view.listed.empty() && view.listed.size() >= file_.nodes.size()) {
            facts_->votes.listed = facts_->votes.device;
            for (const ListedNode& node : view.listed) {
                facts_->votes.listed += node.votes;
            }
        }
    }

    // Whether a host without corosync.conf has signs of a cluster.
    [[nodiscard]] bool belongs_to_cluster() const {
        if (!is_this_host(*sources_)) {
            return false;
        }
        if (facts_->ring != Presence::kDown) {
            return true;
        }
        if (is_answer(snapshot_->files)) {
            return !snapshot_->files.local;
        }
        return facts_->records.self != totem::kNoNode &&
               age_of(totem::process::fatal_error_path("/run/corosync.pid")) >= 0;
    }

    // A provider that was added to the file, or dropped, changes only at a restart.
    void read_host_config() {
        using Provider = ::health::ConfigFacts::Provider;
        ::health::ConfigFacts& config = facts_->config;
        config.path = sources_->config_path;
        config.changed_in_map = key_text(keys(), totem::kChangedSettingsKey);
        // The map then has the client's number in place of the file's.
        if ((config.changed_in_map + ',').contains("quorum.expected_votes,")) {
            facts_->votes.configured = file_.quorum.expected_votes.value_or(facts_->votes.listed);
        }
        snapshot_->votes_warning = expected_votes_warning(file_);
        read_key_facts(file_, config);
        read_device_facts(file_, keys(), *facts_);
        config.state_directory = state_directory();
        config.backup_path = totem::host::backup_path(config.path, "cfsd");
        config.backup = version_in(text_or_empty(config.backup_path));
        std::error_code error;
        const bool has_file = fs::exists(config.path, error);
        config.lost = !has_file && belongs_to_cluster();
        config.exists = config.lost || (has_file && !totem::host::is_example_config(text_));
        config.installed = bounded(file_.totem.config_version);
        config.unchanged_for = age_of(config.path);
        const auto is_other = [this](const totem::config::NodeConfig& node) {
            return node.nodeid != 0 && NodeId{node.nodeid} != facts_->self;
        };
        config.removes_self = facts_->self != totem::kNoNode && !file_.nodes.empty() &&
                              loaded_.problems.empty() &&
                              std::ranges::all_of(file_.nodes, is_other);
        if (facts_->ring == Presence::kDown && !config.lost && !loaded_.problems.empty()) {
            config.objection = to_string(loaded_.problems.front());
        }
        if (facts_->ring == Presence::kRunning && !facts_->votes.counted) {
            const Provider without = missing_provider(file_) ? Provider::kMissing : Provider::kFine;
            config.provider = file_.quorum.provider.empty() ? without : Provider::kNeedsRestart;
        } else if (facts_->votes.counted && loaded_.config && file_.quorum.provider.empty()) {
            config.provider = Provider::kEndsAtRestart;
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
             .slow_disks = node_ids(status.slow_disks),
             .local = status.local,
             .release = status.release,
             .writes = status.writes,
             .storing = status.storing_ms,
             .pmxcfs = {node_ids(status.pmxcfs.running), node_ids(status.pmxcfs.denied),
                        node_ids(status.pmxcfs.stopped), node_ids(status.pmxcfs.quorate)},
             .unknown_requests = status.unknown_requests,
             .alerts = status.alerts,
             .hides_witnesses = status.hides_witnesses});
        add_disk(node, status.space, true);
        if (node != facts_->self && is_this_host(*sources_)) {
            facts_->replicas.back().mount = {status.mount_fault, status.mount_path};
            add_disk(node, status.shared_memory, false);
        }
    }

    // A disk that was added before is known by its numbers.
    void add_disk(NodeId node, const cfs::control::Space& space, bool has_database) {
        constexpr std::int64_t kDrift = std::int64_t{16} << 20U;
        const auto same = [&](const ::health::DiskFacts& disk) {
            return disk.node == node && disk.size == space.size &&
                   disk.lacks_inodes == space.lacks_inodes &&
                   std::abs(disk.free - space.free) <= std::min(kDrift, space.size / 100);
        };
        if (space.size > 0 && space.free >= 0 && std::ranges::none_of(facts_->disks, same)) {
            facts_->disks.push_back(
                {node, space.name, space.free, space.size, has_database, space.lacks_inodes});
        }
    }

    void read_replicas() {
        if (snapshot_->files.reason == kCfsdUnused) {
            return;
        }
        add_replica(facts_->self, snapshot_->files);
        for (const auto& [node, status] : snapshot_->member_files) {
            if (::health::contains(facts_->members(), NodeId{node})) {
                add_replica(NodeId{node}, status);
            }
        }
        for (const cfs::control::SavedSet& set : snapshot_->files.saved) {
            const bool reported = set.files > 0 && !set.outdated;
            facts_->changes_undone = facts_->changes_undone || (reported && !set.foreign);
            for (const std::uint32_t node : reported ? set.nodes : cfs::control::Nodes{}) {
                ::health::insert(facts_->saved_on, node == 0 ? facts_->self : NodeId{node});
            }
        }
    }

    void read_mount() {
        const MountContent content = probe_mount(*sources_);
        // cfsd mounts nothing while its database is damaged, and reports that itself. The mount of
        // a killed cfsd stays until then.
        const FilesStatus& files = snapshot_->files;
        if ((content.facts.fault == "detached" || content.facts.fault == "hung") &&
            (files.reason == "damaged" ||
             std::ranges::contains(files.alerts, "store_damaged", &::health::Report::cause))) {
            return;
        }
        // The kernel locks a directory while a change to it waits, as when a node has just died.
        if (content.facts.fault == "hung" && files.writes.waiting > 0) {
            return;
        }
        facts_->host.mount = content.facts;
        facts_->config.shared = version_in(content.config);
        if (snapshot_->files.local || facts_->config.lost || config_path_.hung) {
            return;
        }
        facts_->locks = content.locks;
        const std::string& shared = content.config;
        ::health::ConfigFacts& config = facts_->config;
        config.differs = facts_->ring == Presence::kRunning && !shared.empty() && shared != text_;
        if (!config.differs) {
            return;
        }
        if (!loaded_.problems.empty()) {
            config.differs = false;
            config.objection = to_string(loaded_.problems.front());
            return;
        }
        config.edited_here = time_since_change(config.path) < content.config_age;
        config.unchanged_for = std::min(config.unchanged_for, content.config_age);
        config.objection =
            sources_->objections && !state_path_.hung ? sources_->objections(text_, shared) : "";
    }

    void add_path(const std::string& path, const PathState& state, bool written) {
        if (state.hung || (written && state.write_error != 0 && state.write_error != ENOENT)) {
            facts_->host.bad_paths.push_back(
                {path, state.hung ? "" : std::generic_category().message(state.write_error)});
        }
        add_disk(facts_->self, {"the disk of " + path, state.free, state.size, state.lacks_inodes},
                 false);
    }

    void read_paths() {
        const auto add = [this](const std::string& path, bool written) {
            add_path(path, probe_path(path), written);
        };
        const bool has_cfsd = !facts_->replicas.empty();
        add_path(state_directory(), state_path_, true);
        add_path(config_directory(), config_path_, has_cfsd);
        if (!is_this_host(*sources_)) {
            return;
        }
        if (has_cfsd) {
            add(sources_->var_lib + "/pve-cluster", true);
        }
        if (has_cfsd && !config_path_.hung && config_path_.write_error == 0) {
            add(sources_->config_path, true);
        }
        add("/dev/shm", true);  // for the buffers of each client
        add("/run", true);
        if (const auto& log = file_.logging.target; log.logfile && log.to_logfile.value_or(false)) {
            add(*log.logfile, false);
        }
    }

    void read_host() {
        ::health::HostFacts& host = facts_->host;
        const std::string name = totem::host::host_name();
        host.name = name.substr(0, name.find('.'));
        if (const auto listed = snapshot_->names.find(facts_->self);
            listed != snapshot_->names.end()) {
            host.listed_name = listed->second.substr(0, listed->second.find('.'));
        }
        if (snapshot_->ring.error.starts_with("Cannot initiali")) {
            host.connect_error = snapshot_->ring.error;
        } else if (facts_->ring == Presence::kNoAnswer) {
            host.ring_is_busy = ring_process_runs();
        }
        host.cfsd_is_busy =
            snapshot_->files.reason == kCfsdNoAnswer && has_runnable_thread("/run/cfsd.pid");
        host.load = read_load();
        std::error_code error;
        host.lacks_socket = !fs::is_socket(sources_->cfsd_socket, error);
        host.notify_errors = text_or_empty(kNotifyErrorsFile);
        check_own_addresses(*facts_);
        probe_own_device(*facts_);
    }

    void read_settings() {
        facts_->host.running =
            parse_settings(key_text(keys(), std::string(::health::kSettingsKey)));
        if (!state_path_.hung) {
            facts_->host.joined = parse_settings(
                text_or_empty(state_directory() + '/' + std::string(::health::kSettingsFile)));
        }
    }

    const Sources* sources_;
    Snapshot* snapshot_;
    ::health::Facts* facts_;
    PathState config_path_;  // of its directory
    std::string text_;       // of the host's corosync.conf, as are the next two
    totem::config::LoadResult loaded_;
    ClusterConfig file_;
    PathState state_path_;
};

}  // namespace

void read_facts(const Sources& sources, Snapshot& snapshot) {
    FactsReader(sources, snapshot).read();
}

std::string read_cluster_name() {
    const std::string path = Sources{}.config_path;
    const auto draft = totem::config::parse(text_or_empty(path), path).draft;
    return draft ? draft->totem.cluster_name : "";
}

}  // namespace totemctl::health
