// Writes a story as a scenario file.
#include <chrono>
#include <sstream>

#include "sim/experiment/story.h"
#include "sim/experiment/timeline_tables.h"

namespace sim {

namespace {

std::string id_list(const NodeList& nodes) {
    std::string text;
    for (const std::uint32_t node : nodes) {
        text.append(text.empty() ? "[" : ", ").append(std::to_string(node + 1));
    }
    return text + ']';
}

void put_time(std::ostream& out, const char* key, const std::optional<Duration>& time) {
    if (time) {
        out << key << " = \"" << *time / std::chrono::milliseconds{1} << "ms\"\n";
    }
}

void put_trouble(std::ostream& out, const Incident& trouble) {
    out << "\n[[fault]]\nkind = \"" << incident_name(trouble.kind) << "\"\n";
    if (!trouble.both_ways) {
        out << "from = " << id_list(trouble.nodes) << "\nto = " << id_list(trouble.to) << '\n';
    } else if (!trouble.to.empty()) {
        out << "between = [" << id_list(trouble.nodes) << ", " << id_list(trouble.to) << "]\n";
    } else if (!trouble.nodes.empty()) {
        out << "nodes = " << id_list(trouble.nodes) << '\n';
    }
    if (trouble.network) {
        out << "network = " << *trouble.network << '\n';
    }
    put_time(out, "latency", trouble.quality.latency);
    put_time(out, "jitter", trouble.quality.jitter);
    if (trouble.quality.loss_ppm) {
        out << "loss = \"" << *trouble.quality.loss_ppm / 1e4 << "%\"\n";
    }
    if (trouble.quality.bandwidth) {
        out << "bandwidth = \"" << *trouble.quality.bandwidth / 1000 << "kbit\"\n";
    }
    if (trouble.kind == Incident::Kind::kSlowDisk) {
        put_time(out, "sync", trouble.period);
    }
    put_time(out, "at", trouble.at);
    put_time(out, "for", trouble.lasts);
    put_time(out, "every", trouble.every);
    put_time(out, "until", trouble.until);
}

}  // namespace

std::string story_text(const Experiment& story) {
    const Cluster& cluster = story.cluster;
    std::ostringstream out;
    out << "title = \"" << story.title << "\"\nseed = " << story.seed << '\n';
    put_time(out, "length", story.length);
    out << "nodes = " << cluster.nodes.size() << "\nnetworks = " << cluster.networks.size() << '\n';
    if (!cluster.corosync.empty()) {
        out << "corosync = " << id_list(cluster.corosync) << '\n';
    }
    out << (cluster.pmxcfs ? "pmxcfs = true\n" : "");
    out << "\n[totem]\ntransport = \"knet\"\nsecauth = true\n";
    if (cluster.totem.timers.token_coefficient != Cluster{}.totem.timers.token_coefficient) {
        out << "token_coefficient = " << cluster.totem.timers.token_coefficient << '\n';
    }
    out << "\n[quorum]\nfiles_follow_quorum = " << (story.follows_quorum() ? "true\n" : "false\n")
        << (cluster.quorum.device.model.empty() ? "" : "device = \"ffsplit\"\n");
    out << "\n[workload]\nmessages = \"" << story.workload.messages_per_second
        << "/s\"\nwrites = \"" << story.workload.writes_per_second << "/s\"\n";
    for (const Incident& trouble : story.timeline) {
        put_trouble(out, trouble);
    }
    return out.str();
}

}  // namespace sim
