// SharedStore: one store for two threads. The store thread commits through one handle, and the
// control thread reads saved changes through another. The store closes with the last handle.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "cfs/core/tree/store.h"

namespace cfs {

class SharedStore final : public Store {
    struct Shared {
        std::mutex mutex;
        std::unique_ptr<Store> store;  // by mutex
    };

  public:
    explicit SharedStore(std::unique_ptr<Store> store) : shared_(std::make_shared<Shared>()) {
        shared_->store = std::move(store);
    }
    // Another handle. `on_saved` is called after each of its commits that saved divergent changes.
    SharedStore(const SharedStore& first, std::function<void()> on_saved)
        : shared_(first.shared_), on_saved_(std::move(on_saved)) {}

    [[nodiscard]] totem::Result<Loaded, StoreError> load() override {
        const std::lock_guard lock(shared_->mutex);
        return shared_->store->load();
    }
    [[nodiscard]] totem::Result<Committed, StoreError> commit(const Batch& batch) override {
        const std::lock_guard lock(shared_->mutex);
        auto committed = shared_->store->commit(batch);
        if (committed && batch.aside && on_saved_) {
            on_saved_();
        }
        return committed;
    }
    [[nodiscard]] totem::Result<std::vector<AsideHead>, StoreError> asides() override {
        const std::lock_guard lock(shared_->mutex);
        return shared_->store->asides();
    }
    [[nodiscard]] totem::Result<Aside, StoreError> read_aside(std::uint64_t id) override {
        const std::lock_guard lock(shared_->mutex);
        return shared_->store->read_aside(id);
    }
    [[nodiscard]] totem::Result<Committed, StoreError> drop_aside(std::uint64_t id) override {
        const std::lock_guard lock(shared_->mutex);
        return shared_->store->drop_aside(id);
    }

  private:
    std::shared_ptr<Shared> shared_;
    std::function<void()> on_saved_;
};

}  // namespace cfs
