// Responder: tells any node of the cluster this node's standing. On a sealed ring it gives the file
// to a listed node, which decides by itself whether to take it.
//
// It keeps nothing about a request, so a replayed one costs one answer that nobody waits for.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>

#include "reconfig/rejoin/setup.h"

namespace reconfig::rejoin {

class Responder {
  public:
    static constexpr Duration kPeriod = std::chrono::milliseconds(100);
    // Answers in one period, to each listed node and to all other addresses together.
    static constexpr unsigned kAnswersToListed = 64;
    static constexpr unsigned kAnswersToOthers = 16;

    struct Request {
        Instant now;
        Endpoint from;
        Message message;
    };

    // `setup` must outlive the responder.
    explicit Responder(const Setup& setup) : setup_(&setup) {}

    // Ignores messages that are no requests. `own` is this node's standing towards the sender.
    void answer(const Request& request, const Standing& own, Effects& out);

  private:
    [[nodiscard]] bool within_rate(const Request& request);
    [[nodiscard]] Listing listing_of(const Request& request, const std::string& name) const;
    void on_query(const Request& request, const Query& query, const Standing& own, Effects& out);
    void on_piece_request(const Request& request, const PieceRequest& wanted, Effects& out);

    const Setup* setup_;
    Instant period_began_{};
    std::map<NodeId, unsigned> answered_;  // in this period; kNoNode counts unlisted addresses
};

}  // namespace reconfig::rejoin
