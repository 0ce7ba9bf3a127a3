#include "pvecm/change/obstacle_text.h"

#include "pvecm/cfsd.h"
#include "pvecm/lowered_votes.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

using reconfig::change::Obstacle;

std::string share_text(const Obstacle& obstacle) {
    return totem::text("only {} of {}", obstacle.votes,
                       votes_text(static_cast<std::uint32_t>(obstacle.total)));
}

std::string lost_quorum_text(const Obstacle& obstacle, const std::string& who) {
    if (obstacle.total == 0) {
        return "no node would have a vote. Give one a vote in corosync.conf first";
    }
    return "the cluster would lose quorum: the nodes online would have " + share_text(obstacle) +
           (who.empty()
                ? ". Check quorum.expected_votes"
                : ". Missing: " + who + ". First start or remove them; pvecm add joins a new node");
}

std::string absent_nodes_text(const Obstacle& obstacle, const std::string& who) {
    return (obstacle.kind == Obstacle::Kind::kWaitsForAll
                ? "the change would interrupt quorum, and wait_for_all or auto_tie_breaker would "
                  "then wait for the missing nodes"
                : "the files would be read-only after the change, because the nodes online have " +
                      share_text(obstacle)) +
           ". Missing: " + who +
           ". Start them. If they are off, first lower the expected votes: pvecm expected N, with "
           "N the total votes of pvecm status";
}

std::string no_quorum_text(const Context& context, const std::string& who) {
    return "cluster not ready - no quorum?\n" + (who.empty() ? "" : "Missing: " + who + ". ") +
           "Repeat the command when the cluster has quorum" +
           (who.empty() ? "" : "; " + context.tool + " explain names the ways to it");
}

std::string sleep_obstacle_text(const Context& context, Obstacle::Kind kind,
                                const std::string& who) {
    if (kind == Obstacle::Kind::kOverride) {
        return "no node sleeps or wakes while the expected votes are lowered. '" + context.tool +
               " explain' says what to do about " + (who.empty() ? "the missing nodes" : who);
    }
    if (kind == Obstacle::Kind::kLastAwake) {
        return who + " is the last node that is awake. Switch it off as it is, and start it first";
    }
    if (kind == Obstacle::Kind::kNotStarted) {
        return who + " is not running, or not in contact. Start it, and it wakes by itself";
    }
    if (kind == Obstacle::Kind::kNotCaughtUp) {
        return "this node may have old files, and wakes only beside " + who + ". Start that node";
    }
    return who.empty() ? "the nodes that are awake would have no quorum. Check their quorum_votes"
                       : "the nodes that are awake would have no quorum without " + who +
                             ". Start each, or first run: " + context.tool + " sleep " +
                             totem::shell_word(who.substr(0, who.find(',')));
}

}  // namespace

std::string names_text(const reconfig::change::Nodes& nodes, const NodeNames& names) {
    return totem::joined(nodes, ", ", [&](totem::NodeId node) {
        return names.contains(node) ? names.at(node) : totem::text("node {}", raw(node));
    });
}

std::string obstacle_text(const Context& context, const Obstacle& obstacle,
                          const reconfig::change::Request& request, const NodeNames& names) {
    using Kind = Obstacle::Kind;
    const std::string who = names_text(obstacle.nodes, names);
    const std::string first = totem::shell_word(who.substr(0, who.find(',')));
    const std::string status = context.tool == "pvecm" ? "pvecm status" : "totemctl explain";
    switch (obstacle.kind) {
        case Kind::kNoQuorum:
            return no_quorum_text(context, who);
        case Kind::kReadOnly:
            return "the files are read-only: " + Cfsd(context).status().reason_text +
                   ". pvecm status shows what to do";
        case Kind::kLosesQuorum:
            return lost_quorum_text(obstacle, who);
        case Kind::kWaitsForAll:
        case Kind::kNoOldMajority:
            return absent_nodes_text(obstacle, who);
        case Kind::kNeedsDevice:
            return "there is no quorum without the QDevice, and it does not vote. Repair it" +
                   (who.empty() ? "" : ", start " + who) + ", or first run: pvecm qdevice remove";
        case Kind::kRemovesTooMany:
            return "the remaining nodes online would have " + share_text(obstacle) + ". " +
                   (who.empty() ? "Remove one node at a time, or first lower its quorum_votes"
                                : "First start or remove " + who);
        case Kind::kTooFewReplicas:
            return "the files would be read-only, because cfsd is not up to date on " + who +
                   ". Start it there, or free disk space";
        case Kind::kDisconnects:
            return "no link would stay unchanged for " + who +
                   ". pvecm link move changes addresses without a restart";
        case Kind::kOffline:
            return request.concerns_all
                       ? "All nodes must be online! Node " + first + " is offline, aborting."
                       : "node " + first +
                             " is offline and might not find the cluster again. Start it, or give "
                             "-force";
        case Kind::kCannotFollow:
            return first + " would not get the new corosync.conf, because cfsd is not up to date " +
                   "there. Start it there, or free disk space";
        case Kind::kNotRunning:
            return first + " does not run the latest corosync.conf; " + status + " there shows why";
        case Kind::kNotStored:
            return first + " has not stored the latest corosync.conf, and might not find the " +
                   "cluster after a restart. Free disk space there, or wait if its disk is slow";
        case Kind::kNoOtherLink:
            return "no other link reaches " + who +
                   " now; totemctl cfg -s shows the paths. Repair one, or give -force";
        case Kind::kOverride:
        case Kind::kLastAwake:
        case Kind::kAwakeMissing:
        case Kind::kNotStarted:
        case Kind::kNotCaughtUp:
            return sleep_obstacle_text(context, obstacle.kind, who);
        case Kind::kUnreached:
            break;
    }
    return "the new addresses do not reach " + who + ". Check them and the firewall";
}

}  // namespace pvecm
