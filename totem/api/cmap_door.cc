#include "totem/api/cmap_door.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

namespace totem::ipc {

using group::CmapChange;
using group::CmapEvent;
using group::CmapStore;
using group::CmapValue;

namespace {

// Requests (ipc.md 11) and the size of the fixed part of each.
enum Request : std::uint32_t {
    kSet = 0,
    kDelete = 1,
    kGet = 2,
    kAdjustInt = 3,
    kIterInit = 4,
    kIterNext = 5,
    kIterFinalize = 6,
    kTrackAdd = 7,
    kTrackDelete = 8,
    kSetCurrentMap = 9,
};
constexpr std::array<std::size_t, 10> kRequestBytes{296, 280, 288, 288, 280, 24, 24, 296, 24, 24};

// A reply has the id of its request, but for this one; 9 is the event.
constexpr std::uint32_t kSetCurrentMapReply = 10;
constexpr std::uint32_t kNotifyEvent = 9;

constexpr std::size_t kNameOffset = 16;
constexpr std::size_t kSetHeadBytes = 296;
constexpr std::size_t kGetHeadBytes = 40;
constexpr std::size_t kIterNextBytes = 304;
constexpr std::size_t kNotifyHeadBytes = 336;
constexpr std::size_t kInstanceOffset = 24;  // in an event; all else is the same for all trackers

// A client that opens iterations and never ends them is stopped here.
constexpr std::size_t kIterationsMax = 1024;

constexpr std::uint32_t kMapIcmap = 0;
constexpr std::uint32_t kMapStats = 1;
constexpr std::string_view kStatsClear = "stats.clear.";

CsError error_of(CmapStore::Status status) {
    switch (status) {
        case CmapStore::Status::kOk:
            return CsError::kOk;
        case CmapStore::Status::kNoKey:
            return CsError::kNotExist;
        case CmapStore::Status::kReadOnly:
            return CsError::kAccess;
        case CmapStore::Status::kBadKey:
            return CsError::kNameTooLong;
        case CmapStore::Status::kBadValue:
            return CsError::kInvalidParam;
        case CmapStore::Status::kFull:
            return CsError::kNoMemory;
    }
    return CsError::kLibrary;
}

}  // namespace

CmapDoor::~CmapDoor() {
    for (const auto& [id, tracked] : trackers_) {
        icmap_.untrack(*this, id);
    }
}

void CmapDoor::on_open(ConnectionId connection, std::uint32_t /*pid*/, Outbox& /*out*/) {
    Client& client = clients_[connection];
    client.connection = connection;
    client.map = &icmap_;
}

void CmapDoor::on_close(ConnectionId connection, Outbox& /*out*/) {
    const auto at = clients_.find(connection);
    if (at == clients_.end()) {
        return;
    }
    forget_trackers(at->second);
    clients_.erase(at);
}

bool CmapDoor::on_request(ConnectionId connection, std::span<const std::byte> bytes, Outbox& out) {
    const auto at = clients_.find(connection);
    if (at == clients_.end()) {
        return true;  // closed meanwhile
    }
    const std::uint32_t id = whole_request_id(bytes, kRequestBytes);
    if (id == kNoRequest) {
        refuse_malformed(connection, read_request_header(bytes).id, "unknown request or wrong size",
                         out);
        return true;
    }
    icmap_.flush(out);
    answer(at->second, id, StructReader(bytes), out);
    return true;
}

void CmapDoor::answer(Client& client, std::uint32_t id, const StructReader& request, Outbox& out) {
    switch (id) {
        case kSet:
            return set(client, request, out);
        case kDelete:
            return erase(client, request, out);
        case kGet:
            refresh(client, read_name(request, kNameOffset), out);
            return out.send(get(client, request, out.pool()));
        case kAdjustInt:
            return adjust(client, request, out);
        case kIterInit:
            return iter_init(client, request, out);
        case kIterNext:
            return iter_next(client, request, out);
        case kIterFinalize:
            return iter_finalize(client, request, out);
        case kTrackAdd:
            return track_add(client, request, out);
        case kTrackDelete:
            return track_delete(client, request, out);
        default:
            return set_current_map(client, request, out);
    }
}

// ---- values
// -----------------------------------------------------------------------------------------

void CmapDoor::set(Client& client, const StructReader& request, Outbox& out) {
    const CsError error = try_set(client, request, out);
    client.map->flush(out);
    out.send(bare_reply(client.connection, kSet, error));
}

CsError CmapDoor::try_set(Client& client, const StructReader& request, Outbox& out) {
    const std::string_view key = read_name(request, kNameOffset);
    const std::uint64_t size = request.u64(280);
    if (!request.has(kSetHeadBytes, size)) {
        note_malformed(client.connection, kSet, "value longer than the request", out);
        return CsError::kInvalidParam;
    }
    if (client.map == &stats_) {
        return try_set_stats(key);
    }
    if (CmapStore::is_read_only(key)) {
        return CsError::kAccess;
    }
    auto value = CmapValue::from(request.u8(288), request.bytes(kSetHeadBytes, size));
    if (!value || size > kValueMax) {
        return CsError::kInvalidParam;
    }
    return error_of(icmap_.set(key, *std::move(value)));
}

CsError CmapDoor::try_set_stats(std::string_view key) {
    constexpr std::array<std::string_view, 5> kClearable{"totem", "knet", "ipc", "schedmiss",
                                                         "all"};
    if (!key.starts_with(kStatsClear)) {
        return CsError::kAccess;
    }
    key.remove_prefix(kStatsClear.size());
    if (std::ranges::find(kClearable, key) == kClearable.end()) {
        return CsError::kNotSupported;
    }
    if (stats_source_ != nullptr) {
        stats_source_->clear(key);
    }
    return CsError::kOk;
}

void CmapDoor::erase(Client& client, const StructReader& request, Outbox& out) {
    const std::string_view key = read_name(request, kNameOffset);
    const CsError error = client.map == &stats_ ? CsError::kAccess : error_of(icmap_.erase(key));
    client.map->flush(out);
    out.send(bare_reply(client.connection, kDelete, error));
}

void CmapDoor::adjust(Client& client, const StructReader& request, Outbox& out) {
    const std::string_view key = read_name(request, kNameOffset);
    const auto step = static_cast<std::int32_t>(request.u32(280));
    const CsError error =
        client.map == &stats_ ? CsError::kAccess : error_of(icmap_.adjust(key, step));
    client.map->flush(out);
    out.send(bare_reply(client.connection, kAdjustInt, error));
}

// The reply is as long as the client's buffer. A length of 0 asks for size and type only.
ClientMessage CmapDoor::get(const Client& client, const StructReader& request, FramePool& pool) {
    const std::string_view key = read_name(request, kNameOffset);
    const std::uint64_t room = request.u64(280);
    const CmapValue* value = client.map->find(key);
    CsError error = CsError::kOk;
    if (value == nullptr) {
        error = CsError::kNotExist;
    } else if (room != 0 && room < value->bytes.size()) {
        error = CsError::kInvalidParam;
    }
    const bool with_value = error == CsError::kOk && room != 0;
    // A value of the host may be longer than what a client may set.
    const std::size_t tail =
        with_value ? std::max(std::min<std::uint64_t>(room, kValueMax), value->bytes.size()) : 0;
    MessageBuilder reply(client.connection, ClientMessage::Kind::kReply, kGet, kGetHeadBytes + tail,
                         pool);
    reply.error(error);
    if (error == CsError::kOk) {
        reply.u64(24, value->bytes.size()).u8(32, static_cast<std::uint8_t>(value->type));
    }
    if (with_value) {
        reply.text(kGetHeadBytes, value->bytes);
    }
    return reply.take();
}

// ---- iterations
// -------------------------------------------------------------------------------------

void CmapDoor::iter_init(Client& client, const StructReader& request, Outbox& out) {
    const std::string_view prefix = read_name(request, kNameOffset);
    refresh(client, prefix, out);
    CsError error = CsError::kNoResources;
    std::uint64_t handle = 0;
    if (client.iterations.size() < kIterationsMax) {
        error = CsError::kOk;
        handle = ++client.last_iteration;
        client.iterations[handle].prefix = prefix;
    }
    MessageBuilder reply(client.connection, ClientMessage::Kind::kReply, kIterInit, 32, out.pool());
    reply.error(error);
    out.send(reply.u64(24, handle).take());
}

void CmapDoor::iter_next(Client& client, const StructReader& request, Outbox& out) {
    const auto at = client.iterations.find(request.u64(16));
    std::optional<CmapStore::Item> item;
    CsError error = CsError::kBadHandle;
    if (at != client.iterations.end()) {
        item = client.map->next(at->second.prefix, at->second.last);
        error = item ? CsError::kOk : CsError::kNoSections;
    }
    MessageBuilder reply(client.connection, ClientMessage::Kind::kReply, kIterNext, kIterNextBytes,
                         out.pool());
    reply.error(error);
    if (item) {
        reply.name(24, item->key).u64(288, item->value->bytes.size());
        reply.u8(296, static_cast<std::uint8_t>(item->value->type));
        at->second.last = std::string(item->key);
    }
    out.send(reply.take());
}

void CmapDoor::iter_finalize(Client& client, const StructReader& request, Outbox& out) {
    const bool known = client.iterations.erase(request.u64(16)) != 0;
    out.send(
        bare_reply(client.connection, kIterFinalize, known ? CsError::kOk : CsError::kBadHandle));
}

// ---- trackers
// ---------------------------------------------------------------------------------------

void CmapDoor::track_add(Client& client, const StructReader& request, Outbox& out) {
    const std::uint32_t flags = request.u32(280);
    const CsError error = try_track(client, flags);
    std::uint64_t id = 0;
    if (error == CsError::kOk) {
        const std::string_view key = read_name(request, kNameOffset);
        refresh(client, key, out);
        id = ++last_tracker_;
        // Of many numbers that change all the time only the coming and going is told.
        const auto modify = static_cast<std::uint32_t>(CmapEvent::kModify);
        const bool many = client.map == &stats_ && (flags & group::kCmapTrackPrefix) != 0;
        client.map->track({std::string(key), many ? flags & ~modify : flags, id}, *this);
        client.trackers.push_back(id);
        trackers_[id] = {client.connection, client.map, request.u64(288)};
    }
    MessageBuilder reply(client.connection, ClientMessage::Kind::kReply, kTrackAdd, 32, out.pool());
    reply.error(error);
    out.send(reply.u64(24, id).take());
}

CsError CmapDoor::try_track(const Client& client, std::uint32_t flags) const {
    constexpr auto kComesAndGoes = static_cast<std::uint32_t>(CmapEvent::kAdd) |
                                   static_cast<std::uint32_t>(CmapEvent::kDelete);
    if ((flags & ~group::kCmapTrackAll) != 0) {
        return CsError::kInvalidParam;
    }
    if (client.map == &stats_ && (flags & group::kCmapTrackPrefix) != 0 &&
        (flags & kComesAndGoes) != kComesAndGoes) {
        return CsError::kNotSupported;
    }
    const bool full = client.overwhelmed || client.trackers.size() >= kTrackersOfClient ||
                      trackers_.size() >= kTrackersMax;
    return full ? CsError::kNoResources : CsError::kOk;
}

void CmapDoor::track_delete(Client& client, const StructReader& request, Outbox& out) {
    const std::uint64_t id = request.u64(16);
    const bool own = std::ranges::find(client.trackers, id) != client.trackers.end();
    const std::uint64_t instance = own ? trackers_[id].instance : 0;
    if (own) {
        client.map->untrack(*this, id);
        std::erase(client.trackers, id);
        trackers_.erase(id);
    }
    MessageBuilder reply(client.connection, ClientMessage::Kind::kReply, kTrackDelete, 32,
                         out.pool());
    reply.error(own ? CsError::kOk : CsError::kBadHandle);
    out.send(reply.u64(24, instance).take());
}

void CmapDoor::forget_trackers(Client& client) {
    client.map->untrack(*this, client.trackers);  // their numbers grow
    for (const std::uint64_t id : std::exchange(client.trackers, {})) {
        trackers_.erase(id);
    }
}

// The values are copied once, however many are told.
void CmapDoor::on_change(std::uint64_t id, const CmapChange& change) {
    const Tracked& tracked = trackers_.at(id);
    Client& client = clients_.at(tracked.connection);
    if (++client.owed > kOwedMax) {
        client.overwhelmed = true;
        return;
    }
    if (events_.empty() || events_.back().map != tracked.map ||
        events_.back().number != change.number) {
        Event event{{},           tracked.map, change.number, change.event, std::string(change.key),
                    std::nullopt, std::nullopt};
        if (change.old_value != nullptr) {
            event.old_value = *change.old_value;
        }
        if (change.new_value != nullptr) {
            event.new_value = *change.new_value;
        }
        // Of statistics that come or go both are told, and corosync-notifyd reads the wrong one.
        if (tracked.map == &stats_) {
            event.old_value = event.old_value ? event.old_value : event.new_value;
            event.new_value = event.new_value ? event.new_value : event.old_value;
        }
        events_.push_back(std::move(event));
    }
    events_.back().trackers.push_back(id);
}

void CmapDoor::flush(Outbox& out) {
    for (auto& [connection, client] : clients_) {
        if (client.owed > kOwedMax) {
            forget_trackers(client);
            overwhelmed_.push_back(connection);
        }
        client.owed = 0;
    }
    for (const Event& event : std::exchange(events_, {})) {
        send_event(event, out);
    }
}

void CmapDoor::send_event(const Event& event, Outbox& out) const {
    std::array<std::byte, std::tuple_size_v<decltype(ClientMessage::head)>> head{};
    FrameRef tail;
    for (const std::uint64_t id : event.trackers) {
        const auto tracker = trackers_.find(id);
        if (tracker == trackers_.end()) {
            continue;
        }
        if (tail.empty()) {
            tail = tail_of(event, head, out.pool());
        }
        group::StructWriter(head).u64(kInstanceOffset, tracker->second.instance);
        out.send(event_with_body(tracker->second.connection, kNotifyEvent, head, tail));
    }
}

// Writes the event; what does not fit `head`, which differs between trackers, is shared by them.
FrameRef CmapDoor::tail_of(const Event& event, std::span<std::byte> head, FramePool& pool) {
    const std::size_t new_size = event.new_value ? event.new_value->bytes.size() : 0;
    const std::size_t old_size = event.old_value ? event.old_value->bytes.size() : 0;
    MessageBuilder message({}, ClientMessage::Kind::kEvent, kNotifyEvent,
                           kNotifyHeadBytes + new_size + old_size, pool);
    message.name(32, event.key).u32(296, static_cast<std::uint32_t>(event.event));
    message.u64(320, new_size).u64(328, old_size);
    if (event.new_value) {
        message.u8(304, static_cast<std::uint8_t>(event.new_value->type));
        message.text(kNotifyHeadBytes, event.new_value->bytes);
    }
    if (event.old_value) {
        message.u8(312, static_cast<std::uint8_t>(event.old_value->type));
        message.text(kNotifyHeadBytes + new_size, event.old_value->bytes);
    }
    ClientMessage built = message.take();
    std::ranges::copy(built.head, head.begin());
    return std::move(built.body);
}

std::vector<ConnectionId> CmapDoor::take_overwhelmed() { return std::exchange(overwhelmed_, {}); }

// ---- maps
// -------------------------------------------------------------------------------------------

void CmapDoor::set_current_map(Client& client, const StructReader& request, Outbox& out) {
    const std::uint32_t map = request.u32(16);
    CsError error = CsError::kOk;
    if (!client.iterations.empty() || !client.trackers.empty()) {
        error = CsError::kBusy;
    } else if (map == kMapIcmap) {
        client.map = &icmap_;
    } else if (map == kMapStats) {
        client.map = &stats_;
    } else {
        error = CsError::kNotExist;
    }
    out.send(bare_reply(client.connection, kSetCurrentMapReply, error));
}

// ---- what counts
// ------------------------------------------------------------------------------------

void CmapDoor::refresh(const Client& client, std::string_view about, Outbox& out) {
    if (stats_source_ == nullptr) {
        return;
    }
    if (client.map == &stats_) {
        stats_source_->fill(stats_, about);
        stats_.flush(out);
    } else if (concerns(about, kCountedPrefix)) {
        stats_source_->fill_services(icmap_);
        icmap_.flush(out);
    }
}

bool CmapDoor::stats_followed() const {
    return std::ranges::any_of(clients_, [this](const auto& entry) {
        return entry.second.map == &stats_ && !entry.second.trackers.empty();
    });
}

bool CmapDoor::counters_followed() const {
    return stats_followed() || icmap_.follows_below(kCountedPrefix);
}

void CmapDoor::refresh_counters(Outbox& out) {
    if (stats_source_ == nullptr) {
        return;
    }
    if (stats_followed()) {
        stats_source_->fill(stats_, {});
        stats_.flush(out);
    }
    if (icmap_.follows_below(kCountedPrefix)) {
        stats_source_->fill_services(icmap_);
        icmap_.flush(out);
    }
}

}  // namespace totem::ipc
