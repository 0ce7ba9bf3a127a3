// UnsentKeys: the keys whose newest value has not been sent yet, oldest change first.
//
// A key that changes again keeps its place. So the queue is never longer than the table that it
// belongs to, and a busy key cannot starve the others.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace cfs {

class UnsentKeys {
  public:
    void add(const std::string& key) {
        if (places_.try_emplace(key, next_place_).second) {
            keys_.emplace(next_place_++, key);
        }
    }
    void remove(const std::string& key) {
        if (const auto found = places_.find(key); found != places_.end()) {
            keys_.erase(found->second);
            places_.erase(found);
        }
    }
    [[nodiscard]] std::optional<std::string> take() {
        if (keys_.empty()) {
            return std::nullopt;
        }
        std::string key = keys_.begin()->second;
        remove(key);
        return key;
    }

  private:
    std::map<std::string, std::uint64_t> places_;
    std::map<std::uint64_t, std::string> keys_;  // by place
    std::uint64_t next_place_ = 0;
};

}  // namespace cfs
