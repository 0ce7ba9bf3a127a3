#include "totemctl/health/metrics.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <utility>
#include <vector>

#include "cfs/core/status/utf8.h"
#include "health/checks.h"
#include "health/timeline.h"
#include "totem/core/parse_number.h"
#include "totem/host/durable_file.h"

namespace totemctl::health {

namespace {

// The format allows any UTF-8 in a label's value, with three escapes.
std::string label(std::string_view name, std::string_view value) {
    std::string text = std::string(name) + "=\"";
    while (!value.empty()) {
        const cfs::Utf8Character character = cfs::first_character(value);
        if (character.code == '\n') {
            text += "\\n";
        } else if (character.code == cfs::kReplacementCharacter || character.code < ' ') {
            text += "\xEF\xBF\xBD";
        } else {
            text += character.code == '"' || character.code == '\\' ? "\\" : "";
            text += value.substr(0, character.bytes);
        }
        value.remove_prefix(character.bytes);
    }
    return text + '"';
}

struct Metric {
    std::string_view name;  // without the prefix; that of a counter ends in _total
    std::string_view help;
};

// Collects samples, and prints those of one metric together, each series once.
class Exposition {
  public:
    template <typename Number>
    void add(const Metric& metric, Number value, const std::string& labels = {}) {
        std::array<char, 64> digits{};
        char* end = std::to_chars(digits.data(), digits.data() + digits.size(),
                                  static_cast<double>(value), std::chars_format::fixed)
                        .ptr;
        Family& family = families_[metric.name];
        family.help = metric.help;
        family.samples[labels].assign(digits.data(), end);
    }

    [[nodiscard]] std::string text() const {
        std::string text;
        for (const auto& [suffix, family] : families_) {
            const std::string name = "quorate_" + std::string(suffix);
            text.append("# HELP ").append(name).append(" ").append(family.help);
            text.append("\n# TYPE ").append(name);
            text.append(name.ends_with("_total") ? " counter\n" : " gauge\n");
            for (const auto& [labels, value] : family.samples) {
                text.append(name).append(labels.empty() ? " " : '{' + labels + "} ");
                text.append(value).append("\n");
            }
        }
        return text;
    }

  private:
    struct Family {
        std::string_view help;
        std::map<std::string, std::string> samples;  // by labels
    };
    std::map<std::string_view, Family> families_;
};

double scaled(std::int64_t value, double per_unit) { return static_cast<double>(value) / per_unit; }

std::string node_labels(const Snapshot& snapshot, totem::NodeId node) {
    const auto name = snapshot.names.find(node);
    return label("node_id", std::to_string(totem::raw(node))) + ',' +
           label("node", name == snapshot.names.end() ? "" : name->second);
}

void add_quorum_metrics(const Snapshot& snapshot, const View& view, Exposition& out) {
    out.add({"members", "Nodes in the ring of this node."}, snapshot.facts.members().size());
    if (view.votequorum) {
        out.add({"votes_present", "Votes in the ring of this node."}, view.sums.total);
        out.add({"votes_expected", "Votes that are expected."}, view.sums.expected);
        out.add({"votes_needed", "Votes that make a quorum."}, view.sums.threshold);
    }
    for (const ::health::NodeFacts& node : snapshot.facts.nodes) {
        out.add({"node_member", "1 if the node is in the ring of this node."}, node.member,
                node_labels(snapshot, node.id));
        out.add({"node_asleep", "1 if the node may be off on purpose."}, node.asleep,
                node_labels(snapshot, node.id));
    }
}

void add_ring_counters(const Keys& statistics, Exposition& out) {
    constexpr auto kCounters = std::to_array<std::pair<std::string_view, Metric>>({
        {"operational_entered", {"membership_changes_total", "Rings that this node has formed."}},
        {"operational_token_lost", {"token_timeouts_total", "Token timeouts in a working ring."}},
        {"orf_token_rx", {"tokens_received_total", "Tokens received."}},
        {"mcast_tx", {"messages_sent_total", "Ring messages sent."}},
        {"mcast_rx", {"messages_received_total", "Ring messages received."}},
        {"mcast_retx", {"messages_retransmitted_total", "Ring messages sent again."}},
    });
    for (const auto& [key, metric] : kCounters) {
        const auto found = statistics.find("stats.srp." + std::string(key));
        const std::string_view text =
            found == statistics.end() ? std::string_view() : found->second;
        if (const auto value = totem::leading_number<std::uint64_t>(text)) {
            out.add(metric, *value);
        }
    }
}

void add_path_metrics(const ::health::Path& path, const std::string& node, Exposition& out) {
    using ::health::PathState;
    const std::string labels =
        node + ',' + label("network", std::to_string(path.network.value_or(0)));
    for (const PathState state :
         {PathState::kUp, PathState::kDegraded, PathState::kDown, PathState::kUnknown}) {
        out.add({"path_state", "1 for the state of the path to the node over the network."},
                path.state == state, labels + ',' + label("state", to_string(state)));
    }
    if (path.latency_us) {
        out.add({"path_round_trip_seconds", "Smoothed round-trip time of the path."},
                scaled(*path.latency_us, 1e6), labels);
    }
    for (const bool in : {true, false}) {
        const std::string directed = labels + ',' + label("direction", in ? "in" : "out");
        if (path.state != PathState::kUnknown) {
            out.add({"path_loss_ratio", "Share of the last 64 heartbeats that were lost."},
                    scaled((in ? path.loss_in : path.loss_out).value_or(0), 100), directed);
        }
        if (const ::health::Number mtu = in ? path.mtu_in : path.mtu_out) {
            out.add({"path_mtu_bytes", "Largest packet that passes, if full-size ones do not."},
                    *mtu, directed);
        }
    }
}

void add_peer_metrics(const Snapshot& snapshot, totem::NodeId node, Exposition& out) {
    const std::string labels = node_labels(snapshot, node);
    for (const auto* path : snapshot.paths(node)) {
        add_path_metrics(*path, labels, out);
    }
    const auto* peer = snapshot.peer(node);
    if (peer != nullptr && peer->heard) {
        out.add({"node_last_heard_seconds", "Time since the node was last heard."},
                scaled(*peer->heard, 1e3), labels);
        out.add({"node_relayed", "1 if frames to the node go through a third node."},
                peer->via != totem::kNoNode, labels);
    }
}

void add_margin_metrics(const Snapshot& snapshot, Exposition& out) {
    const ::health::Facts& facts = snapshot.facts;
    for (const auto* margin : ::health::Timeline(facts.present).all<::health::Margin>({})) {
        const double longest = scaled(margin->longest.value_or(0), 1e3);
        if (margin->gauge == ::health::Gauge::kGap) {
            out.add({"ring_gap_max_seconds", "Longest time without a quorate ring, in 10 minutes."},
                    longest);
        } else if (margin->gauge == ::health::Gauge::kRotation) {
            out.add({"rotation_max_seconds", "Slowest token rotation, in 10 minutes."}, longest);
            out.add({"detection_seconds", "Silence after which a node is excluded."},
                    scaled(margin->limit.value_or(0), 1e3));
        } else if (margin->gauge == ::health::Gauge::kRoundTrip) {
            out.add({"node_round_trip_max_seconds", "Slowest round trip, in 10 minutes."}, longest,
                    node_labels(snapshot, margin->peer));
        }
    }
    auto exclusions = recent_exclusions(facts);
    for (const ::health::NodeFacts& node : facts.nodes) {
        out.add({"node_exclusions", "How often the node dropped out of the ring, in 10 minutes."},
                exclusions[node.id].size(), node_labels(snapshot, node.id));
    }
}

void add_finding(const Snapshot& snapshot, const Metric& metric, const ::health::Finding& finding,
                 Exposition& out) {
    for (const totem::NodeId node : finding.nodes) {
        out.add(metric, 1,
                label("cause", problem_of(finding).name) + ',' + node_labels(snapshot, node));
    }
}

void add_problem_metrics(const Snapshot& snapshot, Exposition& out) {
    const ::health::Health& health = snapshot.health;
    out.add(
        {"health", "0 if all is well, 1 with a warning or minor problem, 2 with a critical one."},
        health.level());
    out.add({"problems", "Problems that 'pvecm explain' lists now."}, health.problems.size());
    out.add({"warnings", "Warnings that 'pvecm explain' lists now."}, health.warnings.size());
    for (const ::health::Finding& finding : health.problems) {
        add_finding(snapshot,
                    {"problem", "1 for each cause and node that 'pvecm explain' lists now."},
                    finding, out);
        if (!finding.past) {
            add_finding(snapshot, {"problem_ongoing", "The same without those that are past."},
                        finding, out);
        }
    }
    for (const ::health::Finding& finding : health.warnings) {
        add_finding(snapshot, {"warning", "1 for each cause and node of a warning."}, finding, out);
    }
    const ::health::Timeline timeline(snapshot.facts.records);
    const auto* change = timeline.last<::health::Membership>({timeline.self()});
    if (change != nullptr && snapshot.facts.recording) {
        out.add({"last_membership_change_timestamp_seconds", "When the current ring formed."},
                scaled(change->time, 1e3));
    }
}

void add_files_metrics(const FilesStatus& files, Exposition& out) {
    out.add({"files_writable", "1 if /etc/pve is writable."}, files.writable);
    if (!files.writable) {
        out.add({"files_read_only", "1 for the reason why /etc/pve is not writable."}, 1,
                label("reason", files.reason));
    }
    out.add({"files_saved_sets", "Sets of divergent changes that 'pvecm conflict show' lists."},
            std::ranges::count_if(files.saved, [](const auto& set) { return set.files > 0; }));
    out.add({"files_gap_max_seconds", "Longest time without a successful write, in 10 minutes."},
            scaled(files.writes.gap, 1e3));
    for (const ::health::Measure& measure : files.measures) {
        out.add({measure.name, measure.help}, measure.value);
    }
}

void add_room_metrics(const ::health::MountFacts& mount, Exposition& out) {
    out.add({"files_used_bytes", "Size of all files in /etc/pve."}, mount.bytes);
    out.add({"files_limit_bytes", "Limit of that size."}, mount.bytes_max);
    out.add({"files_used_inodes", "Files and directories in /etc/pve."}, mount.files);
    out.add({"files_limit_inodes", "Limit of their number."}, mount.files_max);
}

}  // namespace

std::string metrics_text(const Snapshot& snapshot) {
    Exposition out;
    out.add({"up", "1 if the ring daemon answers."}, snapshot.ring.view.has_value());
    out.add({"quorate", "1 if this node has quorum."},
            snapshot.ring.view && snapshot.ring.view->quorate);
    if (snapshot.ring.view) {
        add_quorum_metrics(snapshot, *snapshot.ring.view, out);
    }
    add_ring_counters(snapshot.ring.keys, out);
    for (const ::health::NodeFacts& node : snapshot.facts.nodes) {
        add_peer_metrics(snapshot, node.id, out);
    }
    add_margin_metrics(snapshot, out);
    add_problem_metrics(snapshot, out);
    if (snapshot.files.reason != kCfsdUnused) {
        add_files_metrics(snapshot.files, out);
    }
    if (snapshot.facts.host.mount.bytes_max != 0) {
        add_room_metrics(snapshot.facts.host.mount, out);
    }
    return out.text();
}

// The collector must never read half of a file, and ignores names that do not end in .prom.
totem::Result<void> replace_metrics_file(const std::string& name, const std::string& text) {
    std::error_code error;
    const std::filesystem::path path = std::filesystem::absolute(name, error);
    const auto status = std::filesystem::symlink_status(path, error);
    if (name.empty() || (exists(status) && !is_regular_file(status))) {
        return std::unexpected{"--output '" + name + "': must name a regular file"};
    }
    if (!std::filesystem::is_directory(path.parent_path(), error)) {
        return std::unexpected{"--output '" + name + "': its directory does not exist"};
    }
    if (const auto written = totem::host::replace_durably(path, text, {}); !written) {
        return std::unexpected{"cannot write '" + name + "' - " +
                               std::generic_category().message(written.error())};
    }
    return {};
}

}  // namespace totemctl::health
