// The door of the configuration map: what libcmap sends and expects, to the byte.
//
// Each connection looks at one of two maps: the configuration map, which clients may change within
// limits, or the statistics, which the host fills whenever somebody looks.
//
// Source: ipc.md 11 to 13; error codes as corosync 3.1.7 answers them (in the statistics map a
// change is refused with ACCESS, one of an unknown key of stats.clear with NOT_SUPPORTED).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "totem/api/layout.h"
#include "totem/group/cmap_store.h"

namespace totem::ipc {

// Whether a look at `about`, a key or the beginning of some, may show keys that begin with
// `prefix`.
[[nodiscard]] constexpr bool concerns(std::string_view about, std::string_view prefix) noexcept {
    return about.starts_with(prefix) || prefix.starts_with(about);
}

// Who counts: the host.
class StatsSource {
  public:
    StatsSource() = default;
    StatsSource(const StatsSource&) = delete;
    StatsSource& operator=(const StatsSource&) = delete;
    StatsSource(StatsSource&&) = delete;
    StatsSource& operator=(StatsSource&&) = delete;
    virtual ~StatsSource() = default;

    // Puts the present numbers into the statistics (set_internal, erase_internal), at least those
    // whose keys begin with `about`, and that of `about` itself.
    virtual void fill(group::CmapStore& stats, std::string_view about) = 0;
    // The same for what counts in the configuration map: all below kCountedPrefix.
    virtual void fill_services(group::CmapStore& icmap) = 0;
    // Starts counting again: `what` is totem, knet, ipc, schedmiss or all.
    virtual void clear(std::string_view what) = 0;
};

inline constexpr std::string_view kCountedPrefix = "runtime.services.";

class CmapDoor final : public group::Door, private group::CmapTracker {
  public:
    // `store` must outlive the door.
    explicit CmapDoor(group::CmapStore& store) : icmap_(store) {}
    ~CmapDoor() override;
    CmapDoor(const CmapDoor&) = delete;
    CmapDoor& operator=(const CmapDoor&) = delete;
    CmapDoor(CmapDoor&&) = delete;
    CmapDoor& operator=(CmapDoor&&) = delete;

    // Without a source the statistics are empty.
    void set_stats(StatsSource& source) noexcept { stats_source_ = &source; }
    // Somebody tracks what counts, so the host calls refresh_counters() when a client came or went
    // and once in a while.
    [[nodiscard]] bool counters_followed() const;
    // Asks the source now, and tells whoever tracks what came, went or changed.
    void refresh_counters(Outbox& out);
    // Clients that had more to be told at once than anybody can follow; their trackers are gone,
    // and they are to be disconnected. Cleared by the call.
    [[nodiscard]] std::vector<ConnectionId> take_overwhelmed();

    // A value that a client sets, so that an event with the old and the new one fits into what a
    // client can receive.
    static constexpr std::size_t kValueMax = std::size_t{256} * 1024;
    // Each tracker costs all others time at each change.
    static constexpr std::size_t kTrackersOfClient = 256;
    static constexpr std::size_t kTrackersMax = 4096;
    // What one client may be owed at once; more than any reload of a cluster's configuration.
    static constexpr std::size_t kOwedMax = 1024;

    [[nodiscard]] group::ServiceId id() const override { return group::ServiceId::kCmap; }
    void on_open(ConnectionId connection, std::uint32_t pid, Outbox& out) override;
    void on_close(ConnectionId connection, Outbox& out) override;
    [[nodiscard]] bool on_request(ConnectionId connection, std::span<const std::byte> bytes,
                                  Outbox& out) override;

  private:
    struct Iteration {
        std::string prefix;
        std::optional<std::string> last;
    };
    struct Client {
        ConnectionId connection{};
        group::CmapStore* map = nullptr;
        std::map<std::uint64_t, Iteration> iterations;
        std::vector<std::uint64_t> trackers;
        std::uint64_t last_iteration = 0;
        std::size_t owed = 0;      // events since the last flush
        bool overwhelmed = false;  // they were too many: it has no trackers any more
    };
    struct Tracked {
        ConnectionId connection{};
        group::CmapStore* map = nullptr;
        std::uint64_t instance = 0;  // the client's own name for it
    };
    // One change, and all whom it concerns.
    struct Event {
        std::vector<std::uint64_t> trackers;
        const group::CmapStore* map = nullptr;
        std::uint64_t number = 0;  // of the change
        group::CmapEvent event{};
        std::string key;
        std::optional<group::CmapValue> old_value;
        std::optional<group::CmapValue> new_value;
    };

    // Requests; each has been checked to be as long as its fixed part.
    void set(Client& client, const StructReader& request, Outbox& out);
    [[nodiscard]] CsError try_set(Client& client, const StructReader& request, Outbox& out);
    [[nodiscard]] CsError try_set_stats(std::string_view key);
    void erase(Client& client, const StructReader& request, Outbox& out);
    [[nodiscard]] static ClientMessage get(const Client& client, const StructReader& request,
                                           FramePool& pool);
    void adjust(Client& client, const StructReader& request, Outbox& out);
    void iter_init(Client& client, const StructReader& request, Outbox& out);
    void iter_next(Client& client, const StructReader& request, Outbox& out);
    void iter_finalize(Client& client, const StructReader& request, Outbox& out);
    void track_add(Client& client, const StructReader& request, Outbox& out);
    void track_delete(Client& client, const StructReader& request, Outbox& out);
    void set_current_map(Client& client, const StructReader& request, Outbox& out);
    void answer(Client& client, std::uint32_t id, const StructReader& request, Outbox& out);

    // CmapTracker
    void on_change(std::uint64_t id, const group::CmapChange& change) override;
    void flush(Outbox& out) override;

    void refresh(const Client& client, std::string_view about, Outbox& out);
    [[nodiscard]] bool stats_followed() const;
    [[nodiscard]] CsError try_track(const Client& client, std::uint32_t flags) const;
    void forget_trackers(Client& client);
    void send_event(const Event& event, Outbox& out) const;
    [[nodiscard]] static FrameRef tail_of(const Event& event, std::span<std::byte> head,
                                          FramePool& pool);

    group::CmapStore& icmap_;
    group::CmapStore stats_;
    StatsSource* stats_source_ = nullptr;
    std::map<ConnectionId, Client> clients_;
    std::map<std::uint64_t, Tracked> trackers_;
    std::uint64_t last_tracker_ = 0;
    std::vector<Event> events_;  // until there is an Outbox
    std::vector<ConnectionId> overwhelmed_;
};

}  // namespace totem::ipc
