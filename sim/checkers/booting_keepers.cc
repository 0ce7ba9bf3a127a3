#include "sim/checkers/booting_keepers.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/trace/config_record.h"
#include "sim/trace/promise_record.h"

namespace sim {

namespace {

// Its clock may be a little fast.
constexpr std::chrono::milliseconds kListensFor{29'900};
// A question is repeated within that time, and answered.
constexpr std::chrono::seconds kLearnsWithin{2};
// No frame is under way for longer.
constexpr std::chrono::milliseconds kFrameLives{200};

}  // namespace

bool BootingKeepers::passes(std::uint32_t from, std::uint32_t to) const {
    return std::ranges::none_of(cuts_, [from, to](const fault::Cut& cut) {
        const auto blocks = [&cut](std::uint32_t a, std::uint32_t b) {
            return (cut.paths.from & mask_of(a)) != 0 && (cut.paths.to & mask_of(b)) != 0;
        };
        return blocks(from, to) || (cut.both_ways && blocks(to, from));
    });
}

bool BootingKeepers::has_forced_file(std::uint32_t other, std::uint32_t keeper) const {
    const Node& node = nodes_[other];
    const Node& own = nodes_[keeper];
    return node.file.rival && node.quorate && node.file.keepers == 0 && !own.file.rival &&
           node.base >= own.file.version && own.boot && own.boot->missed_edit;
}

bool BootingKeepers::has_later_file(std::uint32_t other, std::uint32_t keeper) const {
    const Node& node = nodes_[other];
    const ClusterConfig& own = nodes_[keeper].file;
    return has_forced_file(other, keeper) ||
           (node.confirmed && !node.file.rival && !own.rival && node.file.version > own.version);
}

void BootingKeepers::look(Instant now) {
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        // No event tells of the end of a cut that has lasted beyond the first heal.
        bool hears = healed_;
        for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
            hears = hears || (other != index && nodes_[other].runs && passes(other, index));
        }
        nodes_[index].last_heard = hears ? now : nodes_[index].last_heard;
        look_from(now, index);
    }
}

void BootingKeepers::look_from(Instant now, std::uint32_t index) {
    Node& node = nodes_[index];
    if (!node.boot) {
        return;
    }
    Boot& boot = *node.boot;
    if (!boot.heard_at && node.last_heard >= boot.at - kFrameLives) {
        boot.heard_at = node.last_heard;
    }
    bool warned = false;
    for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
        const Node& peer = nodes_[other];
        const bool talks =
            other != index && peer.runs && passes(other, index) && passes(index, other);
        warned = warned || (talks && has_later_file(other, index));
        if (talks && peer.confirmed && peer.file.edit == node.file.edit) {
            boot.in_touch_since.try_emplace(other, now);
        } else {
            boot.in_touch_since.erase(other);
        }
    }
    boot.warned_since = warned ? std::optional(boot.warned_since.value_or(now)) : std::nullopt;
}

void BootingKeepers::on(const Failed& event) {
    look(event.where.at);
    Node& node = nodes_[event.where.node];
    node.knows_edit = forced_;
    node.runs = node.quorate = false;
    node.boot.reset();
    look(event.where.at);
}

void BootingKeepers::on(const FaultChanged& event) {
    const auto* const cut = event.fault->as<fault::Cut>();
    if (cut == nullptr) {
        return;
    }
    look(event.where.at);
    const auto found = std::ranges::find_if(cuts_, [cut](const fault::Cut& each) {
        return Fault{.kind = each} == Fault{.kind = *cut};
    });
    if (event.begins) {
        cuts_.push_back(*cut);
    } else if (found != cuts_.end()) {
        cuts_.erase(found);
    }
    look(event.where.at);
}

void BootingKeepers::on(const ConfigLoaded& event) {
    look(event.where.at);
    Node& node = nodes_[event.where.node];
    const ClusterConfig before = std::exchange(node.file, event.config);
    if (before.edit != event.config.edit) {
        node.confirmed = false;
        node.boot.reset();
    }
    node.runs = true;
    node.base = event.config.rival ? node.base : event.config.version;
    forced_ = forced_ || event.config.rival;
    look(event.where.at);
}

void BootingKeepers::on(const ConfigStep& event) {
    const NodeMask self = mask_of(event.where.node);
    Node& node = nodes_[event.where.node];
    if (event.kind == ConfigStep::Kind::kCopied) {
        check_copy(event);
    } else if (event.kind == ConfigStep::Kind::kBooted && (event.file.keepers & self) != 0 &&
               2 * event.file.votes_of(self) > event.file.total()) {
        node.boot = {.at = event.where.at, .missed_edit = forced_ && !node.knows_edit};
        look(event.where.at);
    }
}

void BootingKeepers::on(const QuorumInput& event) {
    Node& node = nodes_[event.where.node];
    if (event.kind == QuorumInput::Kind::kFaultsEnd) {
        healed_ = true;
        cuts_.clear();
    } else if (event.kind == QuorumInput::Kind::kConfirmed) {
        node.confirmed = true;
    } else if (event.kind == QuorumInput::Kind::kRecordLost) {
        node.confirmed = false;
    } else if (event.kind == QuorumInput::Kind::kOverride) {
        node.boot.reset();
    }
    look(event.where.at);
}

void BootingKeepers::on(const QuorumView& event) {
    Node& node = nodes_[event.where.node];
    if (std::exchange(node.quorate, event.quorate) == event.quorate) {
        return;
    }
    look(event.where.at);
    if (event.quorate && node.boot) {
        check_gain(event, *node.boot);
        node.boot.reset();
    }
}

void BootingKeepers::check_gain(const QuorumView& view, const Boot& boot) {
    applies("K9");
    const Where& where = view.where;
    const bool early = where.at < boot.at + kListensFor;
    const auto has_learned = [&](Instant since) {
        return (early && since <= boot.heard_at) || where.at > since + kLearnsWithin;
    };
    if (early && !boot.heard_at) {
        violate(where, "K9",
                "the keeper has quorum " + text(where.at - boot.at) +
                    " after its boot, and has heard no node");
    } else if (boot.warned_since && has_learned(*boot.warned_since)) {
        violate(where, "K9",
                "the keeper has quorum by its old file, beside nodes with a later one");
    }
    for (const auto& [other, since] : boot.in_touch_since) {
        if (early && has_learned(since) && (view.members & mask_of(other)) == 0) {
            violate(where, "K9",
                    "the keeper has quorum before it has joined " + members_text(mask_of(other)));
        }
    }
}

void BootingKeepers::check_copy(const ConfigStep& event) {
    for (std::uint32_t keeper = 0; keeper < nodes_.size(); ++keeper) {
        const std::optional<Boot>& boot = nodes_[keeper].boot;
        if (!boot || !boot->missed_edit || !boot->warned_since) {
            continue;
        }
        const bool right = event.where.node == keeper ? event.drops_files && event.file.rival
                                                      : !event.before.rival;
        if (applies("K9") && !right) {
            violate(event.where, "K9",
                    "the named command does not keep the corosync.conf and the files of the "
                    "overridden sleepers");
        }
    }
}

}  // namespace sim
