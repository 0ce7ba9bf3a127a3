// pvecm: makes, shows and repairs a cluster. Real machine, real cluster engine, real files.
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "cfs/control/protocol.h"
#include "pvecm/client_doors.h"
#include "pvecm/host_config.h"
#include "pvecm/program.h"
#include "pvecm/proxmox/proxmox.h"
#include "pvecm/remote/login.h"
#include "pvecm/system/system_daemons.h"
#include "pvecm/system_host.h"
#include "totem/net/seal_key.h"
#include "totemctl/health/ring_query.h"

// NOLINTNEXTLINE(bugprone-exception-escape): only of lack of memory
int main(int argc, char** argv) {
    const std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
    if (const auto status =
            words.size() == 1 ? pvecm::Login::answer_for_ssh(words[0]) : std::nullopt) {
        return *status;
    }
    totem::net::start_sodium();
    const auto caller = pvecm::dialog::Caller::of_process();
    pvecm::ClientDoors doors;
    pvecm::SystemHost host;
    pvecm::HostConfig config{"/etc/corosync/corosync.conf"};
    pvecm::SystemDaemons daemons;
    pvecm::Context context{.in = std::cin,
                           .out = std::cout,
                           .err = std::cerr,
                           .cluster = doors,
                           .host = host,
                           .config = config,
                           .daemons = daemons};
    context.cfsd_socket = cfs::control::kDefaultSocket;
    context.caller = caller;
    const char* term = std::getenv("TERM");  // NOLINT(concurrency-mt-unsafe): no thread runs yet
    context.terminal = caller.out_is_terminal && term != nullptr && std::string(term) != "dumb";
    context.tool = argc > 0 && std::string(*argv) == "totemctl" ? "totemctl" : "pvecm";
    context.packaged = pvecm::is_packaged();
    context.proxmox_pvecm = pvecm::Proxmox::find_program();
    const int status = pvecm::run_program(context, words);
    std::cout.flush();
    return totemctl::health::finish_program(std::cout ? status : pvecm::kFailed);
}
