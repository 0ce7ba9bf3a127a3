// What happened, in the words that people search for: corosync's where it has any.
//
// Source: samples/log-*.txt, kill-shutdown.txt.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "totem/core/config.h"
#include "totem/core/trace.h"
#include "totem/group/service.h"
#include "totem/ipc/line_limit.h"
#include "totem/net/packet_seal.h"
#include "totem/process/log.h"

namespace totem::daemon {

using process::Severity;

struct LogLine {
    Severity severity = Severity::kNotice;
    std::string_view subsystem;
    std::string text;
};

[[nodiscard]] std::vector<LogLine> to_lines(const group::Notice& notice);
[[nodiscard]] LogLine to_line(const net::SealEvent& event);

// The same for a daemon's whole life: what senders of nonsense provoke is limited.
class NoticeLimit {
  public:
    [[nodiscard]] std::vector<LogLine> lines(ipc::LineLimit::Time now, const group::Notice& notice);
    // Of a trace; nothing when it is not one for the log, or not now.
    [[nodiscard]] std::optional<LogLine> line(ipc::LineLimit::Time now, const Trace& trace,
                                              const RingConfig& config);

  private:
    [[nodiscard]] std::optional<LogLine> rejected(ipc::LineLimit::Time now, const Trace& trace);

    ipc::LineLimit messages_;  // by the node that sent them
    ipc::LineLimit requests_;  // by connection
    ipc::LineLimit numbers_;   // of rings, by the node that sent them
    ipc::LineLimit excluded_;  // by the node that does not agree
    ipc::LineLimit relays_;    // by peer, beginnings and ends apart
    ipc::LineLimit frames_;    // that cannot be, by the node that sent them
};

// "Service engine loaded: corosync ... [0]" of each service: `what` is "loaded" or "unloaded".
[[nodiscard]] std::vector<LogLine> service_lines(std::string_view what, bool votequorum,
                                                 bool numbers);

// The traces that lines are made of.
[[nodiscard]] TraceMask traces_for_log() noexcept;

// "1.5b": the representative in decimal, the number in hexadecimal, as corosync prints ring ids.
[[nodiscard]] std::string to_string(const RingId& ring);
// "1 2 3"
[[nodiscard]] std::string to_string(const std::vector<NodeId>& nodes);

}  // namespace totem::daemon
