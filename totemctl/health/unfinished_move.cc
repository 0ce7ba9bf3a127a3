#include "totemctl/health/unfinished_move.h"

#include <algorithm>
#include <array>
#include <fcntl.h>
#include <sstream>
#include <sys/file.h>
#include <unistd.h>

#include "totem/process/probe.h"
#include "totemctl/health/load.h"
#include "totemctl/health/mount_probe.h"

namespace totemctl::health {

namespace {

std::string move_note(const std::string& name) { return "/var/lib/quorate-move/" + name; }
bool has_move_note(const std::string& name) { return ::access(move_note(name).c_str(), F_OK) == 0; }

bool move_is_at_work() {
    const int lock = ::open("/run/quorate-move.lock", O_RDONLY | O_CLOEXEC);
    if (lock < 0) {
        return false;
    }
    const bool is_taken = ::flock(lock, LOCK_SH | LOCK_NB) != 0;
    ::close(lock);
    return is_taken;
}

// A boot starts it again, and leaves the note.
bool move_has_stopped(const std::string& unit) {
    if (!has_move_note("stopped." + unit)) {
        return false;
    }
    const auto outcome =
        totem::process::Probe(std::vector<std::string>{"systemctl", "--quiet", "is-active", unit})
            .wait(under_load(kProbeTimeout));
    return !outcome || outcome->status != 0;
}

}  // namespace

::health::MoveFacts read_unfinished_move() {
    constexpr std::array kSigns{"command", "switching",          "unfinished",
                                "standby", "stopped.pve-ha-lrm", "stopped.pve-ha-crm"};
    if (std::ranges::none_of(kSigns, has_move_note) || move_is_at_work()) {
        return {};
    }
    ::health::MoveFacts move{
        .unfinished = true,
        .ha_stopped = move_has_stopped("pve-ha-lrm") || move_has_stopped("pve-ha-crm"),
        .holds_ring = has_move_note("hold") && ::access("/run/quorate-move.hold", F_OK) != 0};
    // A node id or 0, and the command.
    std::istringstream note(text_or_empty(move_note("command")));
    std::uint32_t node = 0;
    std::getline(note >> node >> std::ws, move.command);
    move.node = ::health::NodeId{node};
    return move;
}

}  // namespace totemctl::health
