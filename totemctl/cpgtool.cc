// corosync-cpgtool: closed process groups and who is in them.
//
// Source: samples/cpgtool-3node.txt, usage.txt; ipc.md 7 (iteration).
#include <corosync/cpg.h>
#include <iostream>
#include <nlohmann/json.hpp>

#include "totem/core/text.h"
#include "totemctl/engine/cfg.h"
#include "totemctl/group_text.h"
#include "totemctl/map_text.h"
#include "totemctl/tools.h"

namespace totemctl {

namespace {

struct Wish {
    GroupFormat format;
    bool names_only = false;
    bool json = false;
};

std::string usage(const std::string& name) {
    return name +
           " [-d delimiter] [-e] [-n] [-h]\n"
           "\n"
           "A tool for displaying cpg groups and members.\n"
           "options:\n"
           "\t-d\tDelimiter between fields.\n"
           "\t-e\tDon't escape unprintable characters in group name.\n"
           "\t-n\tDisplay only all existing group names.\n"
           "\t-h\tDisplay this help.\n";
}

// An exit status when nothing is left to do.
std::optional<int> read_option(Wish& wish, int option, const Arguments& arguments) {
    switch (option) {
        case 'd': {
            const std::string value = Arguments::value();
            wish.format.delimiter = value.empty() ? wish.format.delimiter : value.front();
            break;
        }
        case 'n':
            wish.names_only = true;
            break;
        case 'e':
            wish.format.escape = false;
            break;
        case 'h':
            std::cout << usage(arguments.short_name());
            return kDone;
        default:
            return kFailed;
    }
    return std::nullopt;
}

// All processes of all groups, or one entry a group without a process.
cs_error_t read_groups(cpg_handle_t cpg, cpg_iteration_type_t type,
                       std::vector<GroupProcess>& found) {
    cpg_iteration_handle_t iteration = 0;
    cs_error_t error =
        patiently([&] { return ::cpg_iteration_initialize(cpg, type, nullptr, &iteration); });
    if (error != CS_OK) {
        complain(totem::text("Cannot initialize cpg iterator error {}", std::to_underlying(error)));
        return error;
    }
    cpg_iteration_description_t one{};
    while ((error = patiently([&] { return ::cpg_iteration_next(iteration, &one); })) == CS_OK) {
        found.push_back({{one.group.value, one.group.length}, one.pid, totem::NodeId{one.nodeid}});
    }
    ::cpg_iteration_finalize(iteration);
    if (error != CS_ERR_NO_SECTIONS) {
        complain(totem::text("cpg iteration error {}", std::to_underlying(error)));
        return error;
    }
    return CS_OK;
}

std::string text_of(const std::vector<GroupProcess>& processes, const NodeAddresses& addresses,
                    const Wish& wish) {
    if (!wish.names_only) {
        return wish.json ? json_text(processes_json(processes, addresses)) + '\n'
                         : processes_text(processes, addresses, wish.format);
    }
    std::vector<std::string> names;
    names.reserve(processes.size());
    for (const GroupProcess& process : processes) {
        names.push_back(wish.json ? escaped(process.group) : process.group);
    }
    return wish.json ? json_text(names) + '\n' : groups_text(names, wish.format);
}

}  // namespace

int run_cpgtool(Arguments& arguments) {
    Wish wish;
    for (int option = 0; (option = arguments.next("hd:ne")) != -1;) {
        if (const auto status = read_option(wish, option, arguments)) {
            return *status;
        }
    }
    wish.json = arguments.json();
    Door cpg(&::cpg_finalize, &::cpg_fd_get);
    if (const cs_error_t error =
            cpg.open([](auto* handle) { return ::cpg_initialize(handle, nullptr); });
        error != CS_OK) {
        return complain(totem::text("Could not initialize corosync cpg API error {}",
                                    std::to_underlying(error)));
    }
    Cfg cfg;
    if (const cs_error_t error = cfg.open(); error != CS_OK) {
        return complain(totem::text("Could not initialize corosync configuration API error {}",
                                    std::to_underlying(error)));
    }
    std::vector<GroupProcess> processes;
    if (read_groups(cpg.handle(), wish.names_only ? CPG_ITERATION_NAME_ONLY : CPG_ITERATION_ALL,
                    processes) != CS_OK) {
        return kFailed;
    }
    NodeAddresses addresses;
    for (const GroupProcess& process : processes) {
        if (!wish.names_only && !addresses.contains(process.node)) {
            // Without any when they cannot be told.
            static_cast<void>(cfg.addresses(process.node, addresses[process.node]));
        }
    }
    std::cout << text_of(processes, addresses, wish);
    return kDone;
}

}  // namespace totemctl
