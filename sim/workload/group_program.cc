#include "sim/workload/group_program.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "sim/model/payload.h"
#include "sim/model/random.h"
#include "sim/network/wire.h"

namespace sim {

namespace {

namespace client = totem::client;
using std::chrono::milliseconds;

std::uint64_t hash_members(const std::vector<client::Process>& members) {
    std::uint64_t h = members.size();
    for (const client::Process& member : members) {
        h = combine(combine(h, totem::raw(member.node)), member.pid);
    }
    return h;
}

std::uint64_t hash_changes(const std::vector<client::Change>& changes) {
    std::uint64_t h = changes.size();
    for (const client::Change& change : changes) {
        h = combine(combine(h, totem::raw(change.process.node)), change.process.pid);
        h = combine(h, static_cast<std::uint64_t>(change.reason));
    }
    return h;
}

std::vector<GroupMember> members_of(const std::vector<client::Process>& members) {
    std::vector<GroupMember> out;
    out.reserve(members.size());
    for (const client::Process& member : members) {
        out.push_back({member.node, member.pid});
    }
    return out;
}

}  // namespace

void GroupProgram::start(const GroupWhere& at) {
    client::GroupClientOptions options;
    options.group = group_;
    options.pid = at.pid;
    options.vouched = at.client == 0;
    options.reconnect = milliseconds{50};
    client_ = std::make_unique<client::GroupClient>(options);
    numbers_ = 0;
    open_sends_ = 0;
    recorder_->publish(GroupStarted{at});
}

void GroupProgram::crash(const GroupWhere& at) {
    client_.reset();
    effects_.clear();
    recorder_->publish(GroupFailed{at});
}

void GroupProgram::step(const GroupWhere& at, const client::Input& input, Doors& doors) {
    effects_.clear();
    client_->step(at.where.at, input, effects_);
    if (client_->token_waits()) {
        client_->step(at.where.at, client::NothingMore{}, effects_);
    }
    for (const client::News& news : effects_.news) {
        hear(at, news);
    }
    for (const client::Action& action : effects_.actions) {
        doors.act(at.where.at, action);
    }
}

void GroupProgram::hear(const GroupWhere& at, const client::News& news) {
    if (const auto* message = std::get_if<client::Message>(&news)) {
        if (message->bytes.size() == client::kMessageMax) {
            recorder_->cover(Feature::kLargestMessage);
        }
        open_sends_ -= message->own_tag ? 1 : 0;
        recorder_->publish(GroupHeard{at,
                                      {message->sender.node, message->sender.pid},
                                      client::field<std::uint64_t>(message->bytes, 0),
                                      hash_bytes(message->bytes),
                                      message->own_tag.has_value(),
                                      message->vouched});
    } else if (const auto* view = std::get_if<client::Membership>(&news)) {
        const std::uint64_t hash =
            combine(combine(hash_members(view->members), hash_changes(view->joined)),
                    hash_changes(view->left));
        recorder_->publish(GroupView{at, members_of(view->members), hash});
    } else if (const auto* ring = std::get_if<client::RingChanged>(&news)) {
        recorder_->publish(GroupRing{at, ring->ring, mask_of_ids(ring->members)});
    } else if (const auto* quorum = std::get_if<client::QuorumChanged>(&news)) {
        const client::QuorumNotification& told = quorum->notification;
        recorder_->publish(GroupQuorum{at, quorum->quorate, told.quorate, told.ring});
    } else if (const auto* refused = std::get_if<client::SendRefused>(&news)) {
        --open_sends_;
        recorder_->publish(GroupRefused{at, refused->tag});
    } else if (std::get_if<client::Unresolved>(&news) != nullptr) {
        --open_sends_;
    } else if (std::get_if<client::Expelled>(&news) != nullptr) {
        recorder_->publish(GroupExpelled{at});
    } else if (std::holds_alternative<client::MessagesMissed>(news)) {
        recorder_->publish(GroupTrouble{at, "the reassembly has dropped a member's frame"});
    } else if (const auto* trouble = std::get_if<client::Trouble>(&news)) {
        recorder_->publish(GroupTrouble{at, std::string(trouble->text)});
    }
}

std::optional<client::Send> GroupProgram::compose(const GroupWhere& at) {
    if (!client_->joined()) {
        return std::nullopt;
    }
    const Load& load = options_->load;
    const std::uint64_t number = ++numbers_;
    const std::uint64_t key = (std::uint64_t{at.pid} << 32U) | at.where.node;
    const std::uint64_t h = draw(options_->seed, Purpose::kLoad, key, number);
    std::uint32_t size = kPayloadMin + (load.bytes_max >> below(h, 8));
    if (chance(mix(h + 2), load.large_per_mille)) {
        size = 2000U << below(mix(h + 3), 4);  // needs several frames
    }
    const auto guarantee =
        chance(mix(h + 1), load.safe_per_mille) ? Guarantee::kSafe : Guarantee::kAgreed;
    composed_.resize(message_bytes_.value_or(size));
    fill_payload(composed_, number, h, guarantee);
    ++open_sends_;
    recorder_->publish(GroupSaid{at, number, hash_bytes(composed_)});
    return client::Send{number, composed_, guarantee};
}

}  // namespace sim
