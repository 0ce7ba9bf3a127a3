#include "tests/cfs/transcript.h"

#include <algorithm>
#include <array>
#include <utility>

#include "cfs/core/replica/obstacle_word.h"

namespace cfs::testing {

namespace {

// Empty for the moment that an exchange takes.
std::string status_line(const Status& status) {
    if (status.obstacle == Obstacle::kNone) {
        return "writable in epoch " + std::to_string(status.epoch);
    }
    if (status.obstacle == Obstacle::kExchange || status.obstacle == Obstacle::kStarting) {
        return {};
    }
    std::string text = "read-only: " + std::string(word_of(status.obstacle));
    for (const Side& side : status.sides) {
        text += " side=" + nodes_text(side.nodes);
    }
    return text;
}

std::string answer_line(const Answer& answer) {
    constexpr std::array kRefusals{"done", "EACCES", "EBUSY", "ENOSPC", "ETIMEDOUT"};
    const bool failed = answer.refusal == Refusal::kNone && answer.outcome.error != Errno::kOk;
    return failed ? "failed" : kRefusals.at(static_cast<std::size_t>(answer.refusal));
}

}  // namespace

void Transcript::await(std::uint32_t node, std::uint64_t ticket, const std::string& request) {
    requests_[ticket] = {node, request};
}

std::string Transcript::run(milliseconds time, const std::string& until,
                            const std::vector<std::string>& hidden) {
    const Instant since = cluster_->now;
    until_ = until;
    stopped_ = false;
    observe();
    for (bool goes_on = true; goes_on && !stopped_;) {
        bool acted = false;
        for (const std::uint32_t id : cluster_->options.nodes) {
            acted = take_turn(id) || acted;
        }
        goes_on = acted || (!stopped_ && cluster_->next_instant(since + time));
    }
    return print(since, hidden);
}

// The node does all that it can now, while the others stand still.
bool Transcript::take_turn(std::uint32_t id) {
    std::map<std::uint32_t, bool> deaf;
    for (const std::uint32_t other : cluster_->options.nodes) {
        Cluster::Node& node = cluster_->node(other);
        deaf[other] = std::exchange(node.deaf, node.deaf || other != id);
        node.paused = other != id;
    }
    bool acted = false;
    while (!stopped_ && cluster_->act(0)) {
        acted = true;
        observe();
    }
    for (const auto& [other, was_deaf] : deaf) {
        cluster_->node(other).deaf = was_deaf;
        cluster_->node(other).paused = false;
    }
    return acted;
}

void Transcript::observe() {
    for (const std::uint32_t id : cluster_->options.nodes) {
        observe_ring(cluster_->node(id).ring);
    }
    for (const std::uint32_t id : cluster_->options.nodes) {
        if (cluster_->node(id).replica) {
            observe_disk(id);
            observe_replica(id);
        }
    }
    observe_answers();
}

void Transcript::observe_ring(const std::shared_ptr<Cluster::Ring>& ring) {
    for (std::size_t& next = printed_[ring]; next < ring->log.size(); ++next) {
        const Cluster::Event& event = ring->log[next];
        if (!event.view) {
            add(raw(event.sender.node), "-> " + messages_.line(event.sender.node, event.bytes));
        } else if (!event.view->members.empty()) {
            std::vector<NodeId> nodes(event.view->members.size());
            std::ranges::transform(event.view->members, nodes.begin(), &Process::node);
            add(0, "view " + nodes_text(nodes) + (event.quorate ? "" : " without quorum"));
        }
    }
}

void Transcript::observe_disk(std::uint32_t id) {
    const Cluster::Node& node = cluster_->node(id);
    const Record last = node.durable.empty() ? Record{} : node.durable.rbegin()->second;
    const Point stored{last.position, last.state};
    const std::uint64_t promise = node.durable_promise.epoch;
    const std::string saved = saved_paths(id);
    Seen& seen = seen_[id];
    if (std::exchange(starts_[id], node.starts) != node.starts) {
        const State& state = node.replica->state();
        seen = {.state = {state.position(), state.digest()},
                .stored = stored,
                .promise = promise,
                .saved = saved};
    }
    std::string text;
    if (std::exchange(seen.promise, promise) != promise) {
        text += ", promise " + std::to_string(promise);
    }
    if (std::exchange(seen.stored, stored) != stored) {
        text += ", position " + position_text(stored.position);
    }
    if (std::exchange(seen.saved, saved) != saved) {
        text += ", saved changes" + saved;
    }
    if (!text.empty()) {
        add(id, "stored" + text.substr(1));
    }
}

void Transcript::observe_replica(std::uint32_t id) {
    const Cluster::Node& node = cluster_->node(id);
    const Status& status = node.replica->status();
    const Point state{node.replica->state().position(), node.replica->state().digest()};
    Seen& seen = seen_[id];
    if (node.commit && node.commit->adoption) {
        const Record& last = node.commit->records.back();
        if (std::exchange(seen.adopted, last.state) != last.state) {
            seen.state = {last.position, last.state};
            add(id, "adopted " + position_text(last.position));
        }
    }
    if (std::exchange(seen.state, state) != state) {
        add(id, "applied " + position_text(state.position));
    }
    if (const std::string text = status_line(status); !text.empty() && text != seen.status) {
        seen.status = text;
        add(id, text);
    }
    if (std::exchange(seen.lagging, status.lagging) != status.lagging) {
        add(id, "lagging=" + nodes_text(status.lagging));
    }
}

void Transcript::observe_answers() {
    std::erase_if(requests_, [this](const auto& each) {
        const auto& [ticket, request] = each;
        const std::optional<Answer>& answer = cluster_->answer(ticket);
        if (answer) {
            add(request.node, "answered " + request.text + ": " + answer_line(*answer));
        }
        return answer.has_value();
    });
}

std::string Transcript::saved_paths(std::uint32_t node) {
    Store& store = *cluster_->node(node).store;
    std::string text;
    const std::vector<AsideHead> heads = store.asides().value();
    for (const AsideHead& head : heads) {
        const Aside aside = store.read_aside(head.id).value();
        for (const AsideEntry& entry : aside.entries) {
            text += ' ' + entry.path;
        }
    }
    return text;
}

void Transcript::add(std::uint32_t node, const std::string& text) {
    lines_.push_back({cluster_->now, node == 0 ? std::set<std::uint32_t>{} : std::set{node}, text});
    stopped_ = stopped_ || (!until_.empty() && text.contains(until_));
}

// Consecutive lines that differ only in their node become one.
std::string Transcript::print(Instant since, const std::vector<std::string>& hidden) {
    std::vector<Line> shown;
    for (Line& line : std::exchange(lines_, {})) {
        const auto occurs = [&line](const std::string& word) { return line.text.contains(word); };
        if (std::ranges::any_of(hidden, occurs)) {
            continue;
        }
        if (!shown.empty() && shown.back().text == line.text && shown.back().at == line.at &&
            !std::ranges::includes(shown.back().nodes, line.nodes)) {
            shown.back().nodes.merge(line.nodes);
        } else {
            shown.push_back(std::move(line));
        }
    }
    std::string text;
    Instant last = since;
    for (const Line& line : shown) {
        if (std::exchange(last, line.at) != line.at) {
            text += "at " + std::to_string((line.at - since) / milliseconds{1}) + " ms:\n";
        }
        std::string nodes;
        for (const std::uint32_t node : line.nodes) {
            nodes += (nodes.empty() ? "  " : ",") + std::to_string(node);
        }
        text += nodes + (nodes.empty() ? "" : " ") + line.text + '\n';
    }
    return text.empty() ? "ok\n" : text;
}

}  // namespace cfs::testing
