// Does what reconfig/change/sleep.h decides, on the running cluster.
//
// Errors are texts for stderr, without the last line end. The same command continues after each.
#pragma once

#include <functional>
#include <iosfwd>
#include <map>
#include <optional>
#include <string>

#include "pvecm/change/obstacle_text.h"
#include "pvecm/config_change.h"
#include "reconfig/change/sleep.h"

namespace pvecm {

// The cluster's corosync.conf, and the cluster at the time when it was read.
struct SleepState {
    ConfigChange file;
    reconfig::change::Layout layout;
    NodeNames names;
    std::map<totem::NodeId, std::uint32_t> positions;  // in the node list
    reconfig::change::Observation seen;

    [[nodiscard]] static Result<SleepState> read(Context& context);
    // Such as "pve1 1, pve2 1, pve3 3".
    [[nodiscard]] std::string votes_text(const reconfig::change::Layout& votes) const;
};

class SleepChange {
  public:
    // Asked before each step.
    using Request = std::function<reconfig::change::SleepRequest(const SleepState&)>;

    SleepChange(Context& context, Request request)
        : context_(context), request_(std::move(request)) {}
    SleepChange(Context& context, const reconfig::change::SleepRequest& request)
        : SleepChange(context, [request](const SleepState&) { return request; }) {}

    struct Step {
        SleepState state;
        std::optional<reconfig::change::Layout> write;  // absent: nothing is left to do
    };
    // Waits until the next file may be written. It changes nothing.
    [[nodiscard]] Result<Step> await_step();
    // Called before the first write, when no other command can change the file any more.
    using Review = std::function<Result<void>(const SleepState&)>;
    // Does all steps, and prints a line for each.
    [[nodiscard]] Result<void> run(std::ostream& progress, Review review = {});

  private:
    Context& context_;
    Request request_;
    bool wrote_ = false;
};

// The last awake node has the only current files, and so must not leave its sleepers.
[[nodiscard]] Result<void> check_not_last_awake(Context& context, totem::NodeId node);
// Before a node is added to a cluster with sleepers: see SleepRequest::joining_votes.
[[nodiscard]] Result<void> make_room_for_votes(Context& context, std::uint32_t votes);
// Before a node is removed from a cluster with sleepers: gives the other awake nodes a majority
// without it, if they can have one.
[[nodiscard]] Result<void> hand_over_votes(Context& context, totem::NodeId node);
// After the node list has changed: gives the keeper the votes that it needs now.
[[nodiscard]] Result<void> fit_keeper_votes(Context& context, std::ostream& progress,
                                            totem::NodeId wakes = totem::kNoNode);

}  // namespace pvecm
