// corosync-quorumtool: quorum, votes and members, shown and changed.
//
// Source: samples/quorumtool-*.txt, usage.txt.
#include <iostream>
#include <nlohmann/json.hpp>

#include <climits>

#include "totemctl/engine/cfg.h"
#include "totemctl/engine/quorum_doors.h"
#include "totemctl/engine/quorum_json.h"
#include "totemctl/engine/quorum_text.h"
#include "totemctl/tools.h"

namespace totemctl {

namespace {

constexpr int kNotQuorate = 2;

enum class Task { kStatus, kNodes, kFollow, kSetVotes, kSetExpected, kUnregister };

struct Wish {
    Task task = Task::kStatus;
    Columns columns;
    std::uint32_t votes = 0;
    totem::NodeId node = totem::kNoNode;  // whose votes; none: of this one
    bool json = false;
};

std::string usage(const std::string& name) {
    return "usage: \n" + name +
           " <options>\n"
           "\n"
           "  options:\n"
           "\n"
           "  -s             show quorum status\n"
           "  -m             constantly monitor quorum status\n"
           "  -l             list nodes\n"
           "  -a             show all names or addresses for each node\n"
           "  -p             when used with -s or -l, generates machine parsable output\n"
           "  -v <votes>     change the number of votes for a node (*)\n"
           "  -n <nodeid>    optional nodeid of node for -v\n"
           "  -e <expected>  change expected votes for the cluster (*)\n"
           "  -H             show nodeids in hexadecimal rather than decimal\n"
           "  -i             show node IP addresses instead of the resolved name\n"
           "  -o <a|n|i>     order by [a] IP address (default), [n] name, [i] nodeid\n"
           "  -f             forcefully unregister a quorum device *DANGEROUS* (*)\n"
           "  -h             show this help text\n"
           "  -V             show version and exit\n"
           "\n"
           "  (*) Starred items only work if votequorum is the quorum provider for corosync\n"
           "\n";
}

bool set_order(Columns& columns, const std::string& order) {
    columns.order = order == "i" ? Order::kNodeId : order == "n" ? Order::kName : Order::kAsGiven;
    return order == "a" || order == "i" || order == "n";
}

// How it is shown; false when the option is none of these.
bool set_column(Columns& columns, int option) {
    switch (option) {
        case 'H':
            columns.hexadecimal = true;
            return true;
        case 'a':
            columns.every_link = true;
            return true;
        case 'i':
            columns.numeric = true;
            return true;
        case 'p':
            columns.device = true;
            return true;
        default:
            return false;
    }
}

// What is to be done; false when the option is none of these.
bool set_task(Wish& wish, int option) {
    switch (option) {
        case 's':
            wish.task = Task::kStatus;
            return true;
        case 'l':
            wish.task = Task::kNodes;
            return true;
        case 'm':
            wish.task = Task::kFollow;
            return true;
        case 'f':
            wish.task = Task::kUnregister;
            return true;
        default:
            return false;
    }
}

// An exit status when nothing is left to do.
std::optional<int> set_number(Wish& wish, int option, const std::string& text) {
    if (option == 'n') {
        const auto node = number(text, 1, UINT_MAX);
        wish.node = totem::NodeId{node.value_or(0)};
        return node ? std::nullopt
                    : std::optional{complain("The nodeid was not valid, try a positive number")};
    }
    const bool expected = option == 'e';
    const auto votes = number(text, expected ? 1 : 0, INT_MAX);
    if (!votes) {
        return complain(expected ? "New expected votes value was not valid, try a positive number"
                                 : "New votes value was not valid, try a positive number or zero");
    }
    wish.votes = *votes;
    wish.task = expected ? Task::kSetExpected : Task::kSetVotes;
    return std::nullopt;
}

std::optional<int> read_option(Wish& wish, int option, const Arguments& arguments) {
    if (set_column(wish.columns, option) || set_task(wish, option)) {
        return std::nullopt;
    }
    switch (option) {
        case 'e':
        case 'n':
        case 'v':
            return set_number(wish, option, Arguments::value());
        case 'o':
            return set_order(wish.columns, Arguments::value())
                       ? std::nullopt
                       : std::optional{complain("Invalid ordering option. valid orders are "
                                                "a(address), i(node ID) or n(name)")};
        case 'V':
            std::cout << "corosync-quorumtool version: " << kVersion << '\n';
            return kDone;
        default:
            std::cout << usage(arguments.name());
            return option == 'h' ? kDone : kFailed;
    }
}

std::string text_of(const View& view, const Wish& wish) {
    if (wish.json) {
        const bool nodes = wish.task == Task::kNodes;
        const int indent = wish.task == Task::kFollow ? -1 : 2;  // a line for each change
        return json_text(nodes ? members_json(view) : status_json(view), indent) + '\n';
    }
    return wish.task == Task::kNodes
               ? members_text(view, wish.columns, name_of_address)
               : status_text(view, local_date(), wish.columns, name_of_address);
}

void show(const View& view, const Wish& wish) {
    for (const std::string& complaint : view.complaints) {
        complain(complaint);
    }
    std::cout << text_of(view, wish);
}

int follow(QuorumDoors& doors, const Wish& wish) {
    if (!doors.votequorum()) {
        std::cout << "\nQuorum is not configured - cannot monitor\n";
        return complain(kNoStatus);
    }
    const DoorError error = doors.follow([&](const View& view) {
        show(view, wish);
        std::cout << (wish.json ? "" : "\n") << std::flush;
    });
    return complain(error.text);
}

int look(QuorumDoors& doors, const Wish& wish) {
    if (wish.task == Task::kStatus && !doors.votequorum()) {
        return complain(kNoStatus);
    }
    const auto view = doors.look();
    if (!view) {
        return complain(view.error().text);
    }
    show(*view, wish);
    return wish.task == Task::kNodes || view->quorate ? kDone : kNotQuorate;
}

int change(QuorumDoors& doors, const Wish& wish) {
    totem::Result<void, DoorError> done;
    if (wish.task == Task::kSetExpected) {
        done = doors.votequorum() ? doors.set_expected(wish.votes)
                                  : std::unexpected{DoorError{std::string{kNoExpectedVotes}}};
    } else if (wish.task == Task::kSetVotes) {
        done = doors.votequorum()
                   ? doors.set_votes(wish.node, wish.votes)
                   : std::unexpected{DoorError{
                         "You cannot change node votes, corosync is not using votequorum"}};
    } else {
        done = doors.votequorum()
                   ? doors.unregister_device()
                   : std::unexpected{DoorError{
                         "You cannot unregister quorum device, corosync is not using votequorum"}};
    }
    return done ? kDone : complain(done.error().text);
}

}  // namespace

int run_quorumtool(Arguments& arguments) {
    Wish wish;
    for (int option = 0; (option = arguments.next("VHaslpmfe:v:hin:o:")) != -1;) {
        if (const auto status = read_option(wish, option, arguments)) {
            return *status;
        }
    }
    wish.json = arguments.json();
    const bool shows =
        wish.task == Task::kStatus || wish.task == Task::kNodes || wish.task == Task::kFollow;
    if (wish.json && !shows) {
        return complain("--json is for -s, -l and -m");
    }
    QuorumDoors doors;
    if (const auto opened = doors.open(); !opened) {
        return complain(opened.error().text);
    }
    switch (wish.task) {
        case Task::kStatus:
        case Task::kNodes:
            return look(doors, wish);
        case Task::kFollow:
            return follow(doors, wish);
        case Task::kSetVotes:
        case Task::kSetExpected:
        case Task::kUnregister:
            break;
    }
    return change(doors, wish);
}

}  // namespace totemctl
