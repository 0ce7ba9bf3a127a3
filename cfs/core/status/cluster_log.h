// ClusterLog: the newest log entries of all nodes, in the same order on each of them.
//
// Its content depends only on the set of entries that it was given, not on their order or on
// duplicates. So logs are merged by sending each other their entries.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace cfs {

inline constexpr std::size_t kClusterLogBytesMax = 131072;
inline constexpr std::size_t kLogEntryBytesMax = 4096;
inline constexpr std::size_t kLogNameBytesMax = 254;  // node, user and tag
inline constexpr std::size_t kLogEntriesShown = 50;   // unless a client asks for another number

struct LogEntry {
    // Orders the log: the wall clock in microseconds, raised above that of every entry that the
    // node knew. A new entry is therefore the newest, even if another node's clock is ahead.
    std::uint64_t stamp = 0;
    std::string node{};
    std::uint32_t uid = 0;   // counts the entries of one daemon, from 1
    std::uint64_t time = 0;  // s, by that node's clock
    std::uint32_t pid = 0;
    std::uint8_t priority = 0;  // as in syslog
    std::string user{};
    std::string tag{};
    std::string text{};

    // What it counts as towards the limits.
    [[nodiscard]] std::size_t bytes() const noexcept {
        constexpr std::size_t kOverhead = 52;
        return kOverhead + node.size() + user.size() + tag.size() + text.size();
    }
    friend bool operator==(const LogEntry&, const LogEntry&) = default;
    friend std::strong_ordering operator<=>(const LogEntry&, const LogEntry&) = default;
};

class ClusterLog {
  public:
    // An entry of this node. Sets its stamp, uid and time, and cuts texts that are too long.
    void add(LogEntry entry, std::uint64_t wall_microseconds);
    // An entry that the group has delivered, so that this node need not send it any more.
    void receive(const LogEntry& entry);

    // The first unsent entry from `start_percent` of the log on. After resend_all() each member
    // starts at another place, and they share the work.
    [[nodiscard]] std::optional<LogEntry> take_unsent(std::size_t start_percent);
    void resend_all();

    // The content of .clusterlog: at most `count` entries, newest first. Empty `user`: of all.
    // It leaves out those of the nodes in `hidden`.
    [[nodiscard]] std::string text(std::size_t count, std::string_view user,
                                   std::span<const std::string> hidden = {}) const;

  private:
    void insert(const LogEntry& entry, bool unsent);

    std::map<LogEntry, bool> entries_;  // oldest first; whether it is to be sent
    std::size_t bytes_ = 0;
    std::size_t unsent_ = 0;
    std::uint32_t last_uid_ = 0;
};

}  // namespace cfs
