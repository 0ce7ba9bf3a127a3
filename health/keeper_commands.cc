#include "health/keeper_commands.h"

#include "totem/core/quoting.h"

namespace health {

using totem::shell_word;

namespace {

// `end_wait` runs while both daemons are stopped. Unlike mv, find succeeds if the files are gone.
std::string restart_without_files(bool cfsd, const std::string& end_wait) {
    const std::string files = cfsd ? "cfsd" : "pve-cluster";
    const std::string ring = cfsd ? "totemd" : "corosync";
    return "systemctl stop " + files + " && find /var/lib/pve-cluster/ -maxdepth 1 -name '" +
           (cfsd ? "cfs" : "config") +
           ".db*' -exec mv -t $(mktemp -d /var/lib/pve-cluster/old-XXXX) {} + && "
           "sync /var/lib/pve-cluster && systemctl stop " +
           ring + " && " + end_wait + " && systemctl start " + ring + " && systemctl start " +
           files;
}

}  // namespace

// The copy comes first, since ssh may need the known hosts in /etc/pve.
std::string rejoin_with_config(bool cfsd, const std::string& source, const std::string& path) {
    const std::string copy = shell_word(path + ".kept");
    return "scp " + shell_word(source) + ' ' + copy + " && totemd -t -c " + copy + " && " +
           restart_without_files(cfsd, "mv " + copy + ' ' + shell_word(path));
}

std::string rejoin_as_new(bool cfsd, const std::string& state_directory) {
    return restart_without_files(cfsd, "rm -f " + shell_word(state_directory + "/totemd_origin"));
}

}  // namespace health
