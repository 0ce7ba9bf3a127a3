#include "cfs/daemon/api/api_backend.h"

#include <chrono>
#include <utility>

#include "cfs/daemon/instants.h"

namespace cfs {

std::shared_ptr<const TreeView> ApiBackend::snapshot() { return published_->snapshot(); }

std::string ApiBackend::text(Text which) {
    switch (which) {
        case Text::kVersion:
            return mount_->text(ViewKind::kVersion);
        case Text::kMembers:
            return mount_->text(ViewKind::kMembers);
        case Text::kGuests:
            return mount_->text(ViewKind::kGuests);
        case Text::kMetrics:
            break;
    }
    return mount_->text(ViewKind::kMetrics);
}

Errno ApiBackend::set_status(std::string_view key, std::string_view data) {
    return published_->shared_status().use(
        [&](StatusStore& store) { return store.set(clock_now(), key, data); });
}

std::string ApiBackend::status(std::string_view node, std::string_view key) {
    return published_->shared_status().value(published_->cluster().without_witnesses(), node, key);
}

void ApiBackend::add_log_entry(LogEntry entry) {
    const auto wall = std::chrono::duration_cast<std::chrono::microseconds>(
        std::chrono::system_clock::now().time_since_epoch());
    published_->authors().on_log_entry(clock_now(), entry);
    entry.node = published_->node_name();
    published_->shared_status().use([&](StatusStore& store) {
        store.log.add(std::move(entry), static_cast<std::uint64_t>(wall.count()));
    });
}

std::string ApiBackend::log_text(std::size_t count, std::string_view user) {
    return published_->log_text(count, user);
}

}  // namespace cfs
