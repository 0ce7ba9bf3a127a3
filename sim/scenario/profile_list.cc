#include "sim/scenario/profile_list.h"

#include <algorithm>
#include <array>

#include "sim/model/profile.h"

namespace sim {

namespace {

struct ProfileSummary {
    std::string_view name;
    std::string_view text;
};

constexpr std::array<ProfileSummary, kProfiles.size()> kProfileSummaries{{
    {"calm", "no fault"},
    {"loss", "lost frames, slow interfaces and bursts of messages"},
    {"disorder", "lost, delayed, duplicated, reordered and replayed frames"},
    {"partition", "cuts of the network, also one-way and partial ones"},
    {"crash", "crashes of nodes and clients, slow disks, and lost ring id files"},
    {"pause", "daemons and hosts that pause or run slowly, and clocks that jump"},
    {"ambush", "crashes at a chosen step of a membership change"},
    {"full", "network faults, crashes and pauses together, without the filesystem"},
    {"sealed", "as full, on an encrypted ring to which recorded frames are replayed"},
    {"hostile-disk", "a node loses its clock and its ring id file; this is expected to fail"},
    {"files", "network faults, crashes, pauses and disk faults, while all nodes write files"},
    {"sealed-files", "as files, on an encrypted ring to which recorded frames are replayed"},
    {"stall-files", "disks that stall under writes, beside crashes, cuts and power cuts"},
    {"hostile-files", "databases that are lost, rolled back, cloned or from another cluster"},
    {"override-files", "pvecm expected on the sides of a split, so that both may write"},
    {"networks", "one of several networks fails, but each pair keeps a path; a node may restart"},
    {"sealed-networks", "as networks, on an encrypted ring"},
    {"quorum", "a milder full, with uneven votes, quorum options and a quorum device"},
    {"quorum-files", "as quorum, while the nodes write files"},
    {"tools-files", "as override-files, with writers that also chmod and rename directories"},
    {"status", "as full, with Proxmox VE's status values as the load"},
    {"status-files", "as files, with Proxmox VE's status values too"},
    {"partial", "partial partitions, in which nodes must relay for each other"},
    {"partial-files", "as partial, while the nodes write files"},
    {"exclusion", "single crashes, cuts, pauses and flapping, against fast exclusion"},
    {"quarantine", "a minority flaps, freezes or has bad links, while the majority must write"},
    {"config", "changes of corosync.conf beside faulty nodes and on both sides of a cut"},
    {"config-files", "as config, while the nodes write files"},
    {"one-fault-files", "one fault at a time on a healthy cluster, against the promised times"},
    {"slow-line-files", "a node returns behind a slow line, and must catch up with the files"},
    {"config-sleep-files", "nodes sleep and wake, with crashes, cuts and restored images"},
    {"migration", "totemd replaces corosync node by node"},
}};
static_assert(std::ranges::equal(kProfiles, kProfileSummaries, {}, &Profile::name,
                                 &ProfileSummary::name));

constexpr std::array<std::string_view, 3> kFirstProfiles{"files", "one-fault-files", "networks"};

std::string profile_line(std::string_view name) {
    constexpr std::size_t kWidth = 22;
    std::string line = "  " + std::string(name);
    line.resize(kWidth, ' ');
    return line.append(profile_summary(name)) + '\n';
}

}  // namespace

std::string_view profile_summary(std::string_view profile) {
    return std::ranges::find(kProfileSummaries, profile, &ProfileSummary::name)->text;
}

std::string profile_list() {
    std::string text = "Begin with these three profiles:\n";
    for (const std::string_view name : kFirstProfiles) {
        text += profile_line(name);
    }
    text += "\nThe others; cfsd runs only in quarantine and in those that end in \"files\":\n";
    for (const Profile& profile : kProfiles) {
        if (std::ranges::count(kFirstProfiles, profile.name) == 0) {
            text += profile_line(profile.name);
        }
    }
    return text;
}

}  // namespace sim
