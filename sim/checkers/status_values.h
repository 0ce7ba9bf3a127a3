// S16: a copy of a status value is one that its owner has set, and never goes back. Once the ring
// has settled, every member has the newest values, metrics and log entries of every other one, and
// no value that its owner has removed. A copy goes only by such a removal, so it outlives a restart
// of its owner, who then no longer knows what it wrote before.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/status_record.h"

namespace sim {

class StatusValues : public Checker {
  public:
    StatusValues(Findings& findings, std::uint32_t nodes)
        : Checker("status", findings), nodes_(nodes) {}

    using Checker::on;
    void on(const StatusEvent& event) override;
    void on(const Settled& event) override;

  private:
    struct Written {
        Instant at{};
        std::string data;
    };
    struct Node {
        const cfs::StatusStore* store = nullptr;  // null while its cfsd does not run
        // Every value that each key has had, in all incarnations.
        std::map<std::string, std::vector<Written>> values;
        // Of this incarnation.
        std::set<std::string> written_keys;
        std::map<std::string, Written> metrics;
        std::vector<Written> logged;
        // By owner and key: the place in the owner's `values` of the last copy that it had.
        std::map<std::pair<std::uint32_t, std::string>, std::size_t> seen;
    };

    void check_copy(const Where& where, std::uint32_t owner, const std::string& key,
                    const std::string& data);
    // Of what the owner wrote up to `due`.
    void check_values(const Where& where, std::uint32_t owner, Instant due);
    void check_metrics_and_log(const Where& where, std::uint32_t owner, Instant due);
    void check_member(const Where& where, const Settled& event);

    std::vector<Node> nodes_;
    std::size_t logged_bytes_ = 0;  // at least as many as all entries take
};

}  // namespace sim
