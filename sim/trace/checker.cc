#include "sim/trace/checker.h"

#include <chrono>

#include "totem/core/text.h"

namespace sim {

bool Findings::applies(const char* property, const char* excuse) {
    Occasions& occasions = tally_[property];
    ++(excuse == nullptr ? occasions.checked : occasions.excused[excuse]);
    occasions.seeds = 1;
    return excuse == nullptr;
}

void Findings::miss(std::string_view checker, const Where& where, const char* property,
                    std::string evidence) {
    if (!tally_.contains(property)) {
        applies(property);
    }
    tally_[property].missed = 1;
    if (!miss_) {
        miss_ = {std::string(checker), property, std::move(evidence), where};
    }
}

std::string text(const Where& where) {
    const auto us =
        std::chrono::duration_cast<std::chrono::microseconds>(where.at.time_since_epoch()).count();
    const std::string fraction = std::to_string(1'000'000 + us % 1'000'000).substr(1);
    return totem::text("{}.{}s node {} life {}", us / 1'000'000, fraction, where.node + 1,
                       where.life);
}

std::string text(const RingId& ring) {
    return totem::text("{}.{}", totem::raw(ring.representative), ring.seq);
}

std::string text(Seq seq) { return std::to_string(seq.value); }

std::string text(Duration duration) {
    return totem::text("{} ms", duration / std::chrono::milliseconds{1});
}

std::string members_text(NodeMask members) {
    std::vector<std::string> list;
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if ((members & mask_of(node)) != 0) {
            list.emplace_back(std::to_string(node + 1));
        }
    }
    return "(" + totem::joined(list, ",") + ")";
}

}  // namespace sim
