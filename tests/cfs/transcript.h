// Transcript: runs a cluster of replicas, and writes down what they send, store and answer.
//
// The nodes take turns in the order of their ids, and a message takes no time. A disk takes 1 ms.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/cfs/cluster.h"
#include "tests/cfs/message_text.h"

namespace cfs::testing {

class Transcript {
  public:
    explicit Transcript(Cluster& cluster) : cluster_(&cluster) {}

    // Notes the answer to this ticket, once there is one.
    void await(std::uint32_t node, std::uint64_t ticket, const std::string& request);
    // Runs for `time`, or until a line contains `until`. Returns the lines since the last call,
    // except those that contain a word of `hidden`.
    [[nodiscard]] std::string run(milliseconds time, const std::string& until,
                                  const std::vector<std::string>& hidden);
    // The paths in the node's saved divergent changes, each after a space.
    [[nodiscard]] std::string saved_paths(std::uint32_t node);

  private:
    struct Line {
        Instant at;
        std::set<std::uint32_t> nodes;  // empty: the ring
        std::string text;
    };
    // What the transcript has last said of a node.
    struct Seen {
        std::string status{};
        Point state{};
        Digest adopted{};
        Point stored{};
        std::uint64_t promise = 0;
        std::string saved{};
        std::vector<NodeId> lagging{};
    };
    struct Request {
        std::uint32_t node = 0;
        std::string text;
    };

    [[nodiscard]] bool take_turn(std::uint32_t id);
    void observe();
    void observe_ring(const std::shared_ptr<Cluster::Ring>& ring);
    void observe_disk(std::uint32_t id);
    void observe_replica(std::uint32_t id);
    void observe_answers();
    void add(std::uint32_t node, const std::string& text);
    [[nodiscard]] std::string print(Instant since, const std::vector<std::string>& hidden);

    Cluster* cluster_;
    MessageText messages_;
    std::map<std::shared_ptr<Cluster::Ring>, std::size_t> printed_;  // events of each ring
    std::map<std::uint32_t, Seen> seen_;
    std::map<std::uint32_t, std::uint32_t> starts_;
    std::map<std::uint64_t, Request> requests_;  // by ticket
    std::vector<Line> lines_;
    std::string until_;
    bool stopped_ = false;  // a line contains until_
};

}  // namespace cfs::testing
