#include "cfs/core/status/metric_table.h"

#include "cfs/core/status/status_values.h"

namespace cfs {

namespace {

Errno check_sample(const MetricSample& sample) {
    constexpr std::string_view kNotInKeys{":\n\0", 3};
    constexpr std::string_view kNotInData = kNotInKeys.substr(1);
    if (sample.key.empty() || sample.key.size() > kStatusKeyBytesMax ||
        sample.key.find_first_of(kNotInKeys) != std::string::npos) {
        return Errno::kInvalid;
    }
    if (sample.data.size() > kMetricBytesMax) {
        return Errno::kFileTooBig;
    }
    return sample.data.find_first_of(kNotInData) == std::string::npos ? Errno::kOk
                                                                      : Errno::kInvalid;
}

}  // namespace

Errno MetricTable::set(totem::Instant now, const MetricSample& sample) {
    const Errno error = put(now, totem::kNoNode, sample);
    if (error == Errno::kOk) {
        unsent_.add(sample.key);
    }
    return error;
}

void MetricTable::receive(totem::Instant now, NodeId sender, const MetricSample& sample) {
    const auto found = samples_.find(sample.key);
    const bool outdated = found != samples_.end() && found->second.sender != sender &&
                          now - sample.age < found->second.taken;
    if (!outdated && put(now, sender, sample) == Errno::kOk) {
        unsent_.remove(sample.key);
    }
}

Errno MetricTable::put(totem::Instant now, NodeId sender, const MetricSample& sample) {
    if (const Errno error = check_sample(sample); error != Errno::kOk) {
        return error;
    }
    expire(now);
    const auto found = samples_.find(sample.key);
    const bool known = found != samples_.end();
    const std::size_t freed = known ? sample.key.size() + found->second.data.size() : 0;
    const std::size_t bytes = bytes_ - freed + sample.key.size() + sample.data.size();
    if (bytes > kMetricTableBytesMax || (!known && samples_.size() == kMetricKeysMax)) {
        return Errno::kNoSpace;
    }
    if (!sample.data.empty() && (!known || found->second.data != sample.data)) {
        new_.push_back(sample);
    }
    bytes_ = bytes;
    Stored stored{sample.data, now - sample.age, sender};
    std::swap(samples_[sample.key], stored);  // an assignment may keep the old capacity
    return Errno::kOk;
}

void MetricTable::expire(totem::Instant now) {
    constexpr std::chrono::seconds kInterval{10};
    if (now < next_expiry_) {
        return;
    }
    next_expiry_ = now + kInterval;
    std::erase_if(samples_, [&](const auto& each) {
        const bool expired = now - each.second.taken > kMetricLifetime;
        if (expired) {
            bytes_ -= each.first.size() + each.second.data.size();
            unsent_.remove(each.first);
        }
        return expired;
    });
}

std::optional<MetricSample> MetricTable::take_unsent(totem::Instant now) {
    while (const auto key = unsent_.take()) {
        const Stored& stored = samples_.at(*key);
        if (const totem::Duration age = now - stored.taken; age <= kMetricLifetime) {
            return MetricSample{*key, stored.data,
                                std::chrono::floor<std::chrono::milliseconds>(age)};
        }
    }
    return std::nullopt;
}

void MetricTable::resend_all() {
    for (const auto& [key, stored] : samples_) {
        if (stored.sender == totem::kNoNode) {
            unsent_.add(key);
        }
    }
}

std::string MetricTable::text(totem::Instant now) const {
    std::string text;
    text.reserve(bytes_ + 2 * samples_.size());
    for (const auto& [key, stored] : samples_) {
        if (!stored.data.empty() && now - stored.taken <= kMetricLifetime) {
            text.append(key).append(1, ':').append(stored.data).append(1, '\n');
        }
    }
    return text;
}

}  // namespace cfs
