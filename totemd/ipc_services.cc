#include "totemd/ipc_services.h"

#include <algorithm>
#include <memory>
#include <string>

#include "totem/api/vouched_clients.h"
#include "totem/core/check.h"
#include "totem/ipc/event_batch.h"
#include "totemd/service_names.h"
#include "totemd/shared_buffers.h"

namespace totem::daemon {

namespace {

ipc::ServiceEntry entry_of(group::ServiceId id) {
    const auto* const named = std::ranges::find(kServices, id, &NamedService::id);
    TOTEM_CHECK(named != kServices.end());
    ipc::ServiceEntry entry{.id = id, .name = std::string(named->name)};
    entry.shows_counters = id == group::ServiceId::kCmap;  // as stats.ipcs.*
    if (id == group::ServiceId::kCpg) {
        entry.lane = ipc::Lane::kOrdered;
        entry.asks_for_batches = ipc::batch::is_asked_for;
        entry.is_about_token = ipc::VouchedClients::is_about_token;
        entry.make_filter = [] { return std::make_unique<SharedBuffers>(); };
    }
    return entry;
}

}  // namespace

ipc::ServiceTable ipc_services(std::span<const group::ServiceId> ids) {
    ipc::ServiceTable table;
    for (const group::ServiceId id : ids) {
        table.push_back(entry_of(id));
    }
    return table;
}

}  // namespace totem::daemon
