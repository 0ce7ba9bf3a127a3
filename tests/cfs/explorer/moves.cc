#include "tests/cfs/explorer/moves.h"

namespace cfs::explorer {

namespace {

template <typename Name>
std::string listed(std::uint32_t set, const Name& name_of) {
    std::string list;
    for (; set != 0; set &= set - 1) {
        const char* const separator = std::has_single_bit(set) ? " and " : ", ";
        list += list.empty() ? "" : separator;
        list += name_of(static_cast<unsigned>(std::countr_zero(set)));
    }
    return list;
}

std::string connection_text(const Move& move, const Configuration& configuration) {
    std::string words = "All nodes are on, and ";
    if (move.nodes == configuration.all()) {
        return words + "connected.";
    }
    const auto rest = static_cast<NodeSet>(configuration.all() & ~move.nodes);
    words += move.nodes == 0 ? "cut off from each other." : nodes_text(rest) + " is cut off.";
    if (configuration.quorum == Configuration::Quorum::kDevice) {
        words += " The device votes for " + nodes_text(move.device) + ".";
    }
    return words;
}

}  // namespace

std::string file_name(unsigned file) {
    return file == 0 ? "corosync.conf" : std::string(1, static_cast<char>('A' + file - 1));
}

FileSet file_named(std::string_view name) {
    name.remove_prefix(name.starts_with('/') ? 1 : 0);
    if (name.size() != 1) {
        return name.empty() ? 0 : 1;
    }
    return FileSet{2} << static_cast<unsigned>(name.front() - 'A');
}

std::string nodes_text(NodeSet nodes) {
    if (nodes == 0) {
        return "no node";
    }
    return (std::has_single_bit(nodes) ? "node " : "nodes ") +
           listed(nodes, [](unsigned bit) { return std::to_string(bit + 1); });
}

std::string files_text(FileSet files) { return files == 0 ? "no files" : listed(files, file_name); }

std::string text(const Configuration& configuration) {
    using Quorum = Configuration::Quorum;
    return std::to_string(configuration.nodes) + " nodes" +
           (configuration.quorum == Quorum::kDevice ? ", a quorum device" : "") +
           (configuration.quorum == Quorum::kTwoNode ? ", two_node" : "") +
           (configuration.files_follow_quorum ? ", files_follow_quorum" : "") +
           (configuration.long_absences ? ", long absences" : "");
}

std::string text(const Move& move, const Configuration& configuration) {
    const std::string nodes = nodes_text(move.nodes);
    switch (move.kind) {
        case Move::Kind::kWrite:
            return "A client creates a file on " + nodes + ".";
        case Move::Kind::kConnect:
            return connection_text(move, configuration);
        case Move::Kind::kOverride:
            return "The administrator runs `pvecm expected` for " + nodes + ".";
        case Move::Kind::kKeep:
            return "The administrator runs `pvecm conflict keep " +
                   std::to_string(lowest(move.nodes)) + "`.";
        case Move::Kind::kPowerLoss:
            return "The power fails on " + nodes + ".";
        case Move::Kind::kBacklogLoss:
            return "The power fails on " + nodes +
                   (configuration.files_follow_quorum ? ". The lost backlog" : ". A rollback") +
                   " takes each disk back to before its files last changed, or to the boot.";
        case Move::Kind::kInterruptedWrite:
            return "A client creates a file on " + nodes +
                   ". The power fails on its whole ring before another node has stored the file.";
        case Move::Kind::kAbandonedWrites:
            return "Clients create three files on " + nodes +
                   ", and are killed. It is cut off before any reply arrives" +
                   (configuration.quorum == Configuration::Quorum::kDevice
                        ? ", reboots, and gets the device's vote."
                        : ".");
        case Move::Kind::kRollback:
            return "With " + nodes + " off, its disk is rolled back to the snapshot.";
        case Move::Kind::kEmpty:
            return "With " + nodes + " off, its database is deleted.";
        case Move::Kind::kImport:
            return "With " + nodes + " off, its database is replaced by an import of its files.";
        case Move::Kind::kLongRun:
            return "The ring of " + nodes + " performs more operations than its history keeps.";
    }
    return {};
}

}  // namespace cfs::explorer
