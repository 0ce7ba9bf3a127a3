#include "pvecm/history/removal_run.h"

#include <algorithm>
#include <compare>
#include <utility>

namespace pvecm {

namespace {

// SDN's lock and temporary files must neither come back, nor hide the run before their removal.
bool is_short_lived(const std::string& path) {
    const std::string stem = path.substr(0, path.find_last_not_of("0123456789") + 1);
    return path == "/sdn/.lock" || stem.ends_with(".tmp.");
}

// A node that was away has an inexact record. After a crash or with a full disk, a node has only
// a part of the run, or an older one.
struct RecordQuality {
    bool exact = false;
    std::uint64_t end = 0;
    std::size_t contents = 0;

    explicit RecordQuality(const RemovalRun& run) : exact(!run.removals.empty() && run.exact()) {
        for (const FileVersion& removal : run.removals) {
            end = std::max(end, removal.number);
            contents += removal.previous != 0 ? 1U : 0U;
        }
    }
    friend auto operator<=>(const RecordQuality&, const RecordQuality&) = default;
};

}  // namespace

bool RemovalRun::add(const FileVersion& version) {
    if (version.action != cfs::control::action::kRemoved || version.path == directory ||
        is_short_lived(version.path) || (removals.empty() && end && version.number != *end)) {
        return true;
    }
    // The times are those of the removing nodes, whose clocks may differ.
    const std::uint64_t next = removals.empty() ? version.time : removals.back().time;
    if (std::max(next, version.time) - std::min(next, version.time) > kPauseSecondsMax) {
        earlier = version;
        return false;
    }
    removals.push_back(version);
    return true;
}

bool RemovalRun::exact() const { return std::ranges::all_of(removals, &FileVersion::exact); }

Cfsd::Result<RemovalRun> find_removal_run(const Cfsd& cfsd, const FilesStatus& status,
                                          const RemovalRun& wanted) {
    const auto record_of = [&](std::uint32_t node) -> Cfsd::Result<RemovalRun> {
        RemovalRun run{wanted.directory, wanted.end, node};
        const auto add = [&run](const FileVersion& version) { return run.add(version); };
        if (const auto done = FileHistory(cfsd, status, node).visit(run.directory, add); !done) {
            return std::unexpected{done.error()};
        }
        return run;
    };
    auto best = record_of(wanted.node);
    for (const cfs::control::NodeName& node : status.names) {
        if (wanted.node != 0 || wanted.end || node.id == status.node) {
            continue;
        }
        auto other = record_of(node.id);
        if (other && (!best || RecordQuality(*other) > RecordQuality(*best))) {
            best = std::move(other);
        }
    }
    return best;
}

}  // namespace pvecm
