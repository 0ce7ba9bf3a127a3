#include "cfs/core/status/status_values.h"

namespace cfs {

std::string_view NodeValues::get(std::string_view key) const {
    const auto found = table_.find(key);
    return found == table_.end() ? std::string_view() : found->second.data;
}

void NodeValues::put(const std::string& key, std::string_view data) {
    if (get(key) == data) {
        return;
    }
    if (table_.size() >= 2 * kStatusKeysMax) {
        std::erase_if(table_, [](const auto& each) { return each.second.data.empty(); });
    }
    const auto [place, is_new] = table_.try_emplace(key);
    Value& value = place->second;
    keys_ = keys_ - (value.data.empty() ? 0 : 1) + (data.empty() ? 0 : 1);
    bytes_ = bytes_ - value.data.size() + data.size();
    value.version += is_new || data.empty() ? 0 : 1;
    std::string(data).swap(value.data);  // an assignment would keep the old capacity
}

void NodeValues::clear() {
    for (auto& [key, value] : table_) {
        std::string().swap(value.data);
    }
    keys_ = 0;
    bytes_ = 0;
}

Errno StatusValues::set(const std::string& key, std::string_view data) {
    if (key.empty() || key.size() > kStatusKeyBytesMax) {
        return Errno::kInvalid;
    }
    if (data.size() > kStatusValueBytesMax) {
        return Errno::kFileTooBig;
    }
    const std::string_view old = own_.get(key);
    // Other members may have a value from before a restart, so removing an absent key counts.
    if (data.empty() ? tombstones_.contains(key) : old == data) {
        return Errno::kOk;
    }
    if ((old.empty() && !data.empty() && own_.keys() == kStatusKeysMax) ||
        own_.bytes() - old.size() + data.size() > kStatusBytesMax) {
        return Errno::kNoSpace;
    }
    own_.put(key, data);
    if (!data.empty()) {
        tombstones_.erase(key);
        removed_.remove(key);
        changed_.add(key);
        return Errno::kOk;
    }
    changed_.remove(key);
    if (tombstones_.size() < kStatusKeysMax) {
        tombstones_.insert(key);
    } else {
        resends_removals_ = false;
    }
    if (tombstones_.contains(key) || sent_.contains(key)) {
        removed_.add(key);
    }
    return Errno::kOk;
}

std::optional<ValueUpdate> StatusValues::take_unsent() {
    if (const auto key = removed_.take()) {
        sent_.erase(*key);
        return ValueUpdate{*key, {}};
    }
    if (const auto key = changed_.take()) {
        sent_.insert(*key);
        return ValueUpdate{*key, std::string(own_.get(*key))};
    }
    return std::nullopt;
}

void StatusValues::resend_all() {
    for (const std::string& key : tombstones_) {
        removed_.add(key);
    }
    for (const auto& [key, value] : own_.table()) {
        if (!value.data.empty()) {
            changed_.add(key);
        }
    }
}

bool StatusValues::receive(NodeId owner, const ValueUpdate& update) {
    NodeValues& values = others_[owner];
    if (values.keys() == kStatusKeysMax && !update.data.empty() && values.get(update.key).empty()) {
        return false;
    }
    values.put(update.key, update.data);
    return true;
}

void StatusValues::forget(NodeId owner) {
    if (const auto found = others_.find(owner); found != others_.end()) {
        found->second.clear();
    }
}

}  // namespace cfs
