#include "sim/ask/words.h"

#include <algorithm>
#include <cctype>
#include <sstream>

#include "sim/ask/setup.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

constexpr std::size_t kNamesMax = 8;

// The range of what a set of paths does.
class PathRange {
  public:
    void add(const Path& path) {
        if (path.loss_ppm == kAllLost) {
            ++dead_;
            return;
        }
        least_ = least_.value_or(path);
        least_->latency = std::min(least_->latency, path.latency);
        least_->loss_ppm = std::min(least_->loss_ppm, path.loss_ppm);
        least_->jitter = std::min(least_->jitter, path.jitter);
        most_.latency = std::max(most_.latency, path.latency);
        most_.loss_ppm = std::max(most_.loss_ppm, path.loss_ppm);
        most_.jitter = std::max(most_.jitter, path.jitter);
        if (path.bandwidth) {
            most_.bandwidth = std::min(most_.bandwidth.value_or(*path.bandwidth), *path.bandwidth);
        }
    }

    [[nodiscard]] bool empty() const { return !least_ && dead_ == 0; }

    [[nodiscard]] std::string text() const {
        if (!least_) {
            return "nothing arrives";
        }
        const auto up_to = [](bool varies) { return std::string(varies ? ", up to " : ", "); };
        std::string text = duration_text(least_->latency);
        text += most_.latency > least_->latency ? " to " + duration_text(most_.latency) : "";
        text += " one way";
        if (most_.jitter > Duration{}) {
            text += up_to(most_.jitter > least_->jitter) + duration_text(most_.jitter) + " jitter";
        }
        text += up_to(most_.loss_ppm > least_->loss_ppm) +
                (most_.loss_ppm == 0 ? "no" : percent_text(most_.loss_ppm)) + " loss";
        text += most_.bandwidth ? ", " + bandwidth_text(*most_.bandwidth) : "";
        return text + (dead_ > 0 ? ", " + counted(dead_, "dead path") : "");
    }

  private:
    std::optional<Path> least_;
    Path most_{.latency = {}};
    std::uint64_t dead_ = 0;
};

std::string links_sentence(const Experiment& experiment) {
    const Cluster& cluster = experiment.cluster;
    PathRange within;
    PathRange between;
    const NodeList nodes = cluster.everybody();
    const auto add_pair = [&](std::uint32_t from, std::uint32_t to) {
        PathRange& range = cluster.nodes[from].site == cluster.nodes[to].site ? within : between;
        for (std::uint32_t link = 0; from != to && link < cluster.networks.size(); ++link) {
            range.add(path_of(experiment, {from, to, link}));
        }
    };
    for (const std::uint32_t from : nodes) {
        for (const std::uint32_t to : nodes) {
            add_pair(from, to);
        }
    }
    if (between.empty()) {
        return within.empty() ? "" : "Links: " + within.text() + ".";
    }
    return "Between sites: " + between.text() + "." +
           (within.empty() ? "" : " Within a site: " + within.text() + ".");
}

std::vector<std::string> quorum_options(const totem::config::QuorumConfig& quorum) {
    std::vector<std::string> options;
    for (const auto& [on, name] : {std::pair{quorum.two_node, "two_node"},
                                   {quorum.wait_for_all.value_or(false), "wait_for_all"},
                                   {quorum.last_man_standing, "last_man_standing"},
                                   {quorum.auto_tie_breaker, "auto_tie_breaker"},
                                   {quorum.allow_downscale, "allow_downscale"}}) {
        if (on) {
            options.emplace_back(name);
        }
    }
    return options;
}

std::string per_second(double rate, const std::string& noun) {
    std::ostringstream text;
    text << rate << ' ' << noun << (rate == 1 ? "" : "s");
    return text.str();
}

}  // namespace

std::string listed(const std::vector<std::string>& items) {
    std::string text;
    for (std::size_t i = 0; i < items.size(); ++i) {
        const char* separator = i + 1 == items.size() ? " and " : ", ";
        text += (i == 0 ? "" : separator) + items[i];
    }
    return text;
}

std::string counted(std::uint64_t count, const std::string& noun) {
    return totem::text("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string ids_of(const Cluster& cluster, const NodeList& nodes) {
    const auto id = [&](std::size_t at) { return cluster.nodes[nodes[at]].id; };
    std::string text;
    for (std::size_t first = 0; first < nodes.size();) {
        std::size_t last = first;
        while (last + 1 < nodes.size() && id(last + 1) == id(last) + 1) {
            ++last;
        }
        last = last - first < 3 ? first : last;
        text += totem::text("{}{}", text.empty() ? "" : ",", id(first));
        text += last > first ? totem::text("-{}", id(last)) : "";
        first = last + 1;
    }
    return text;
}

std::string names_of(const Cluster& cluster, const NodeList& nodes) {
    if (nodes.size() > kNamesMax) {
        return "nodes " + ids_of(cluster, nodes);
    }
    return totem::joined(nodes, ", ", [&](std::uint32_t node) { return cluster.nodes[node].name; });
}

std::string side_name(const Cluster& cluster, const NodeList& nodes) {
    const ClusterNode& first = cluster.nodes[nodes.front()];
    if (std::ranges::contains(sites_of(cluster), nodes)) {
        return "site " + first.site;
    }
    return (nodes.size() == 1 ? "node " : "side ") + ids_of(cluster, nodes);
}

std::string capitalised(std::string text) {
    if (!text.empty()) {
        text[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(text[0])));
    }
    return text;
}

std::string time_or(const std::optional<Duration>& time, const std::string& otherwise) {
    return time ? duration_text(*time) : otherwise;
}

std::string cluster_sentence(const Cluster& cluster) {
    std::string text = counted(cluster.nodes.size(), "node");
    std::vector<std::string> sites;
    for (const NodeList& site : sites_of(cluster)) {
        sites.push_back(cluster.nodes[site.front()].site + " (" + names_of(cluster, site) + ')');
    }
    text += sites.empty() ? " (" + names_of(cluster, cluster.everybody()) + ')'
                          : " on " + counted(sites.size(), "site") + ", " + listed(sites);
    std::vector<std::string> features = quorum_options(cluster.quorum);
    if (!cluster.quorum.device.model.empty()) {
        features.push_back("a quorum device of " + counted(cluster.device_votes(), "vote"));
    }
    if (cluster.networks.size() > 1) {
        features.insert(features.begin(), counted(cluster.networks.size(), "network"));
    }
    return text + (features.empty() ? "" : ", with " + listed(features)) + '.';
}

std::string transport_sentence(const Cluster& cluster) {
    using totem::config::Transport;
    const Transport transport = cluster.totem.transport;
    std::string text = std::string("Transport: ") + to_string(transport);
    if (transport != Transport::kKnet) {
        text += transport == Transport::kUdp ? " (multicast)" : " (unicast)";
    }
    return text + (cluster.totem.secauth ? ", with secauth." : ", without secauth.");
}

std::string load_sentence(const Experiment& experiment) {
    const Workload& load = experiment.workload;
    std::vector<std::string> parts{load.messages_in_flight > 0
                                       ? "a flood of messages"
                                       : per_second(load.messages_per_second, "message") +
                                             " a second"};
    if (load.files) {
        parts.push_back(load.writes_in_flight > 0
                            ? "a flood of file writes"
                            : per_second(load.writes_per_second,
                                         load.replaces ? "file replacement" : "file write") +
                                  " a second");
    }
    return "Load: " + listed(parts) +
           (load.files ? "; a disk syncs in " + duration_text(experiment.hardware.disk) : "") + '.';
}

std::string timers_sentence(const Cluster& cluster, bool in_scenario) {
    if (cluster.timers().detection == 0) {
        return std::string(
                   "This assumes Totem's timers, as under Pacemaker, sbd or dlm; otherwise ") +
               (in_scenario ? "set fast_exclusion = true in [totem]."
                            : "use --fast-exclusion yes.");
    }
    return std::string("This assumes fast exclusion; for Pacemaker, sbd or dlm, ") +
           (in_scenario ? "set fast_exclusion = false in [totem]." : "use --fast-exclusion no.");
}

std::vector<std::string> setup_sentences(const Experiment& experiment, bool in_scenario) {
    using std::chrono::milliseconds;
    const auto timers = experiment.cluster.timers();
    std::vector<std::string> sentences{
        cluster_sentence(experiment.cluster), transport_sentence(experiment.cluster),
        links_sentence(experiment),
        "Timeouts: token " + duration_text(milliseconds{timers.token}) + ", consensus " +
            duration_text(milliseconds{timers.consensus}) + "; fast exclusion " +
            (timers.detection == 0 ? "is off"
                                   : "after " + duration_text(milliseconds{timers.detection})) +
            '.',
        timers_sentence(experiment.cluster, in_scenario)};
    std::erase(sentences, "");
    sentences.insert(sentences.end(), experiment.cluster.notes.begin(),
                     experiment.cluster.notes.end());
    return sentences;
}

}  // namespace sim::ask
