#include "cfs/core/replica/codec/formats.h"

#include <algorithm>
#include <array>
#include <utility>

namespace cfs::replication {

void Formats::enter(const View& view) {
    own_ = view.vouching ? context_->options().highest_format : Format::k8;
    const std::map<NodeId, Known> before = std::exchange(members_, {});
    for (const Process& each : view.members) {
        const auto old = before.find(each.node);
        Known& known = members_[each.node] = {each.pid};
        if (old != before.end() && old->second.pid == each.pid) {
            known.highest = old->second.highest;
            known.reads = old->second.reads;
        }
    }
}

Format Formats::lowest() const {
    const bool older = std::ranges::any_of(
        members_, [](const auto& each) { return each.second.highest == Format::k7; });
    return older || !context_->options().announces_format ? Format::k7 : Format::k8;
}

bool Formats::all_known() const {
    return !members_.empty() && std::ranges::all_of(members_, [](const auto& each) {
        return each.second.highest.has_value();
    });
}

bool Formats::all_know(Format format) const {
    return all_known() && std::ranges::all_of(members_, [&](const auto& each) {
               return each.second.highest >= format;
           });
}

bool Formats::all_may_know(Format format) const {
    return own_ >= format && std::ranges::all_of(members_, [&](const auto& each) {
               return each.second.highest.value_or(format) >= format;
           });
}

bool Formats::backlogs_count() const {
    const ReplicaOptions& options = context_->options();
    return !options.announces_format || options.highest_format < Format::k12 ||
           std::ranges::any_of(members_, [](const auto& each) {
               const Known& known = each.second;
               return known.highest && std::max(*known.highest, known.reads) < Format::k12;
           });
}

void Formats::send(Hello hello) {
    if (context_->options().announces_format) {
        const Format reads = context_->options().highest_format;
        if (own_ < reads && reads >= Format::k12) {
            const std::array format{static_cast<std::byte>(reads)};
            context_->send(Operate{kReadsEnvelope, {format}});
        }
        hello.format = all_know(Format::k10) ? Format::k10 : Format::k8;
        hello.announced = static_cast<std::uint8_t>(own_);
        if (all_known() && lowest() == Format::k8) {
            context_->send(hello);
            return;
        }
        const std::vector<std::byte> wrapped = encode(Message{hello});
        hello.format = std::min(own_, Format::k10);
        const std::vector<std::byte> latest = encode(Message{hello});
        context_->send(own_ == Format::k8 ? Operate{EpochName{}, {wrapped}}
                                          : Operate{EpochName{}, {wrapped, latest}});
    }
    hello.format = Format::k7;
    context_->send(hello);
}

// A later release may add Hellos in its own format behind those in formats 8 and 10.
void Formats::unwrap(NodeId sender, const Operate& envelope) {
    if (envelope.epoch == kReadsEnvelope) {
        const Bytes format = envelope.operations.front();
        members_.at(sender).reads = format.empty() ? Format::k7 : static_cast<Format>(format[0]);
        return;
    }
    const bool extended = envelope.operations.size() > 1;
    const auto message = decode_message(envelope.operations[extended ? 1 : 0]);
    const Hello* const hello = message ? std::get_if<Hello>(&*message) : nullptr;
    if (hello == nullptr || hello->format != (extended ? Format::k10 : Format::k8)) {
        context_->malformed(sender, "an operation of no epoch");
    } else if (context_->options().announces_format) {
        members_.at(sender).wrapped = *hello;
    }
}

Hello Formats::receive(NodeId sender, const Hello& hello) {
    Known& known = members_.at(sender);
    known.highest = std::max(Format{hello.announced}, Format::k7);
    std::optional<Hello> wrapped = std::exchange(known.wrapped, std::nullopt);
    if (!wrapped || !hello.claims || wrapped->view != hello.view || wrapped->round != hello.round) {
        return hello;
    }
    wrapped->claims->writable = hello.claims->writable;
    wrapped->claims->stayed = hello.claims->stayed;
    return std::move(*wrapped);
}

}  // namespace cfs::replication
