#include "sim/experiment/experiment.h"

#include <algorithm>

#include "totem/config/knet.h"

namespace sim {

std::vector<Incident> occurrences(const Incident& incident, Duration length) {
    std::vector<Incident> all{incident};
    const Duration end = std::min(incident.until.value_or(length), length);
    const Duration every = incident.every.value_or(end);
    for (Duration at = incident.at + every; at < end; at += every) {
        all.emplace_back(incident).at = at;
    }
    return all;
}

Duration end_of(const Incident& incident, Duration length) {
    return occurrences(incident, length).back().at + incident.lasts.value_or(length);
}

Experiment peer_of(Experiment experiment) {
    Cluster& cluster = experiment.cluster;
    cluster.corosync = cluster.everybody();
    cluster.pmxcfs = true;
    cluster.totem.timers.fast_exclusion = false;
    if (!cluster.fits_corosync()) {
        cluster.totem.transport = totem::config::Transport::kKnet;
        cluster.totem.netmtu = totem::config::kKnetFrameMax;
    }
    experiment.expectations.clear();
    experiment.compare = false;
    return experiment;
}

}  // namespace sim
