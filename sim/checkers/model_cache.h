// ModelCache: the models of files that are at hand. They are the last ones that were made, and ever
// fewer of the older ones, from which any other can be made again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "sim/checkers/file_model.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class ModelCache {
  public:
    using Ref = FileLedger::Ref;
    using Model = std::shared_ptr<FileModel>;

    // Null if it is not at hand. That of the root always is.
    [[nodiscard]] Model find(Ref ref) const {
        if (const auto found = recent_.find(ref); found != recent_.end()) {
            return found->second;
        }
        const auto found = landmarks_.find(ref);
        return found == landmarks_.end() ? nullptr : found->second;
    }

    void add(Ref ref, Model model) {
        const auto number = static_cast<std::uint64_t>(ref);
        if (number % kSpacing == 0) {
            landmarks_.emplace(ref, model);
            std::erase_if(landmarks_, [number](const auto& landmark) {
                const auto old = static_cast<std::uint64_t>(landmark.first);
                const std::uint64_t lowest_bit = old & (~old + 1);
                return old != 0 && old + kLifetime * lowest_bit < number;
            });
        }
        recent_.emplace(ref, std::move(model));
        order_.push_back(ref);
        if (order_.size() > kRecent) {
            recent_.erase(order_.front());
            order_.pop_front();
        }
    }

  private:
    static constexpr std::size_t kRecent = 512;
    static constexpr std::uint64_t kSpacing = 64;
    // So the way from a landmark to a model is at most a third of that model's age.
    static constexpr std::uint64_t kLifetime = 8;

    std::map<Ref, Model> recent_;
    std::deque<Ref> order_;
    std::map<Ref, Model> landmarks_{{FileLedger::kRoot, std::make_shared<FileModel>()}};
};

}  // namespace sim
