#include "sim/model/schedule.h"

#include <algorithm>
#include <array>
#include <chrono>

namespace sim {

namespace {

struct KindText {
    std::string_view name;
    std::string_view sentence;  // F and T stand for the two sets of nodes, V and X for the numbers
};

constexpr std::array<KindText, kFaultKinds> kKindTexts = {{
    {"loss", "V per mille of the frames from F to T are lost"},
    {"duplicate", "V per mille of the frames from F to T arrive twice"},
    {"reorder", "V per mille of the frames from F to T are up to X ms late"},
    {"latency", "frames from F to T take V us longer"},
    {"bandwidth", "F can send V bytes per ms"},
    {"cut", "no frame passes from F to T"},
    {"drop-kind", "the next X frames of type V from F to T are lost"},
    {"crash", "totemd crashes on F"},
    {"leave", "totemd stops on F"},
    {"pause", "totemd is paused on F"},
    {"slow", "each step takes V us on F"},
    {"clock-jump", "the clock jumps V ms ahead on F"},
    {"slow-disk", "a disk write takes V ms on F"},
    {"replay", "V per mille of the frames from F to T are replayed up to X s later"},
    {"corrupt", "V per mille of the frames from F to T are damaged"},
    {"force-gather", "the administrator forces a new ring on F"},
    {"burst", "V messages are sent at once on F"},
    {"client-crash", "client X crashes on F"},
    {"client-pause", "client X is paused on F"},
    {"ambush", "totemd crashes on F in step X of a membership change"},
    {"disk-full", "the disk is full on F"},
    {"disk-fails", "the next sync fails on F"},
    {"expect", "the administrator sets the expected votes to V on F"},
    {"foreign", "another configuration filesystem runs on F"},
    {"clock-back", "the wall clock is set back by V ms on F"},
    {"host-pause", "the hosts F stand still"},
    {"mtu", "packets over V bytes from F to T are lost"},
    {"no-multicast", "multicast from F to T is lost"},
    {"flap", "the links between F and T go down and up every V ms"},
    {"interface-down", "the interface is down on F"},
    {"remove-network", "a reload removes the network on F"},
    {"reload", "corosync.conf is reloaded on F"},
    {"add-node", "the administrator adds F"},
    {"remove-node", "the administrator removes F"},
    {"set-votes", "the administrator gives V votes to F"},
    {"cancel-wait", "the administrator cancels wait_for_all on F"},
    {"device-slow", "the arbiter answers F every V ms"},
    {"device-cut", "F cannot reach the arbiter"},
    {"device-crash", "the quorum device's client is down on F"},
    {"arbiter-crash", "the arbiter is down"},
    {"cut-at-record", "T is cut off V us after F queues a votequorum record"},
    {"large-message", "a message of V bytes is sent on F"},
    {"idle", "the callers on F write nothing"},
}};

std::string nodes_text(NodeMask mask) {
    std::string text;
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if ((mask & mask_of(node)) != 0) {
            text += (text.empty() ? "" : ",") + std::to_string(node + 1);
        }
    }
    return text.empty() ? "-" : text;
}

std::string milliseconds_text(Duration duration) {
    using std::chrono::microseconds;
    const auto count = std::chrono::duration_cast<microseconds>(duration).count();
    const std::string fraction = std::to_string(1000 + count % 1000).substr(1);
    return std::to_string(count / 1000) + "." + fraction + "ms";
}

}  // namespace

std::string_view to_string(FaultKind kind) noexcept {
    const auto index = static_cast<std::size_t>(kind);
    return index < kKindTexts.size() ? kKindTexts.at(index).name : "unknown";
}

bool parse(std::string_view name, FaultKind& kind) noexcept {
    for (std::size_t i = 0; i < kKindTexts.size(); ++i) {
        if (kKindTexts.at(i).name == name) {
            kind = static_cast<FaultKind>(i);
            return true;
        }
    }
    return false;
}

Schedule expand_flaps(const Schedule& schedule) {
    Schedule expanded;
    for (const Fault& fault : schedule) {
        if (fault.kind != FaultKind::kFlap) {
            expanded.push_back(fault);
            continue;
        }
        const Duration turn = std::chrono::milliseconds{fault.value};
        for (Duration past{}; turn > Duration{} && past < fault.lasts; past += 2 * turn) {
            expanded.push_back({FaultKind::kCut, fault.at + past,
                                std::min(turn, fault.lasts - past), fault.from, fault.to, 1, 0,
                                fault.network});
        }
    }
    return expanded;
}

std::string explain(const Fault& fault) {
    std::string out;
    for (const char c : kKindTexts.at(static_cast<std::size_t>(fault.kind)).sentence) {
        if (c == 'F' || c == 'T') {
            out += "(" + nodes_text(c == 'F' ? fault.from : fault.to) + ")";
        } else if (c == 'V' || c == 'X') {
            out += std::to_string(c == 'V' ? fault.value : fault.extra);
        } else {
            out += c;
        }
    }
    out += fault.kind == FaultKind::kCut && fault.value == 1 ? " or back" : "";
    return out + (fault.network ? " on network " + std::to_string(*fault.network) : "");
}

std::string describe(const Fault& fault) {
    return milliseconds_text(fault.at) + " +" + milliseconds_text(fault.lasts) + " " +
           std::string(to_string(fault.kind)) + " " + nodes_text(fault.from) + " -> " +
           nodes_text(fault.to) + " value=" + std::to_string(fault.value) +
           " extra=" + std::to_string(fault.extra) +
           (fault.network ? " network=" + std::to_string(*fault.network) : "");
}

}  // namespace sim
