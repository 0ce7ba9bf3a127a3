// Journal: what one node needs to finish or undo `pvecm config apply -offline`. It is stored before
// the daemons stop, and removed once a ring runs the new file or the old one is back.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "pvecm/command.h"

namespace pvecm::offline {

struct Journal {
    std::string run = {};       // names the command that owns it; a later one takes it over
    std::string original = {};  // corosync.conf before the first of several interrupted runs
    std::string found = {};     // corosync.conf before this run
    std::string wanted = {};
    bool uses_cfsd = false;
    // totemd's records of `original`, by file name. With those of `wanted`, it would take the
    // original for an outdated file.
    std::string state_directory = {};
    std::map<std::string, std::string> records = {};

    // None if there is none.
    [[nodiscard]] static Result<std::optional<Journal>> load(const Context& context);
    [[nodiscard]] Result<void> save(const Context& context) const;
    static void remove(const Context& context);

    // Whether its run was interrupted after it had replaced the host's file, and nothing has
    // finished or overtaken the change since.
    [[nodiscard]] bool is_unfinished(const std::string& host, const std::string& tree) const {
        return host != original && host != tree && (host == wanted || host == found);
    }

    [[nodiscard]] Result<void> read_records();
    [[nodiscard]] Result<void> restore_records() const;
};

}  // namespace pvecm::offline
