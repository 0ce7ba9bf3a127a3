#include "sim/checkers/status_values.h"

#include <algorithm>
#include <chrono>
#include <limits>

#include "totem/core/text.h"

namespace sim {

namespace {

// While clients still write, the latest changes may be on their way.
constexpr std::chrono::seconds kStatusDelayMax{1};

std::string whole_log(const cfs::StatusStore& store) {
    return store.log.text(std::numeric_limits<std::size_t>::max(), {});
}

std::string shown_value(std::string_view data) {
    return data.empty() ? "nothing" : '"' + std::string(data.substr(0, 12)) + '"';
}

std::string key_of_node(const std::string& key, std::uint32_t owner) {
    return totem::text("{} of node {}", key, owner + 1);
}

}  // namespace

void StatusValues::on(const StatusEvent& event) {
    Node& node = nodes_.at(event.where.node);
    Written written{event.where.at, std::string(event.data)};
    switch (event.kind) {
        case StatusEvent::Kind::kStarted:
            node.store = event.store;
            return;
        case StatusEvent::Kind::kGone:
            node.written_keys.clear();
            node.store = nullptr;
            node.metrics.clear();
            node.logged.clear();
            return;
        case StatusEvent::Kind::kValueSet:
            node.written_keys.emplace(event.key);
            node.values[std::string(event.key)].push_back(std::move(written));
            return;
        case StatusEvent::Kind::kMetricSet:
            node.metrics[std::string(event.key)] = std::move(written);
            return;
        case StatusEvent::Kind::kLogged:
            logged_bytes_ += event.data.size() + 100;
            if (!event.store->log.text(1, {}).contains('"' + written.data + '"')) {
                violate(event.where, "S16", "a new log entry is not the newest of its node");
            }
            node.logged.push_back(std::move(written));
            return;
        case StatusEvent::Kind::kStepped:
            break;
    }
    for (const auto& [owner, values] : event.store->values.others()) {
        for (const auto& [key, value] : values.table()) {
            check_copy(event.where, totem::raw(owner) - 1, key, value.data);
        }
    }
}

void StatusValues::check_copy(const Where& where, std::uint32_t owner, const std::string& key,
                              const std::string& data) {
    const std::vector<Written>& history = nodes_.at(owner).values[key];
    std::size_t& place = nodes_.at(where.node).seen[{owner, key}];
    while (place < history.size() && history[place].data != data) {
        ++place;
    }
    if (place == history.size()) {
        violate(where, "S16",
                key_of_node(key, owner) + " is " + shown_value(data) +
                    ", which was never set or is older than the copy before");
    }
}

void StatusValues::on(const Settled& event) {
    const cfs::StatusStore* first = nullptr;
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        const cfs::StatusStore* store = nodes_[index].store;
        if (store == nullptr || (event.members & mask_of(index)) == 0) {
            continue;
        }
        const Where where{event.where.at, index, 0};
        check_member(where, event);
        first = first == nullptr ? store : first;
        if (event.quiet && whole_log(*store) != whole_log(*first)) {
            violate(where, "S16", "its cluster log differs from that of another member");
        }
    }
}

void StatusValues::check_member(const Where& where, const Settled& event) {
    const Instant due = event.quiet ? where.at : where.at - kStatusDelayMax;
    for (std::uint32_t owner = 0; owner < nodes_.size(); ++owner) {
        if ((event.members & mask_of(owner)) == 0) {
            continue;
        }
        // The last values of a cfsd that is gone stay, as with pmxcfs.
        if (owner != where.node && nodes_[owner].store != nullptr) {
            check_values(where, owner, due);
        }
        check_metrics_and_log(where, owner, due);
    }
}

void StatusValues::check_values(const Where& where, std::uint32_t owner, Instant due) {
    const auto& copies = nodes_[where.node].store->values.others();
    const auto copy = copies.find(id_of(owner));
    for (const auto& [key, history] : nodes_[owner].values) {
        if (!nodes_[owner].written_keys.contains(key) || history.back().at > due) {
            continue;
        }
        const std::string_view expected = history.back().data;
        const std::string_view found = copy == copies.end() ? "" : copy->second.get(key);
        if (found != expected) {
            violate(where, "S16",
                    key_of_node(key, owner) + " is " + shown_value(found) +
                        " long after the heal, not " + shown_value(expected));
        }
    }
}

void StatusValues::check_metrics_and_log(const Where& where, std::uint32_t owner, Instant due) {
    const cfs::StatusStore& store = *nodes_[where.node].store;
    const std::string metrics = store.metrics.text(where.at);
    for (const auto& [key, sample] : nodes_[owner].metrics) {
        const bool current = sample.at <= due && where.at - sample.at < cfs::kMetricLifetime;
        if (current && !metrics.contains(key + ":" + sample.data + "\n")) {
            violate(where, "S16", "it lacks the newest sample of " + key_of_node(key, owner));
        }
    }
    if (logged_bytes_ > cfs::kClusterLogBytesMax - cfs::kLogEntryBytesMax) {
        return;  // entries may have been dropped
    }
    const std::string log = whole_log(store);
    for (const Written& entry : nodes_[owner].logged) {
        if (entry.at <= due && !log.contains('"' + entry.data + '"')) {
            violate(where, "S16",
                    "it lacks the log entry " + key_of_node(shown_value(entry.data), owner));
        }
    }
}

}  // namespace sim
