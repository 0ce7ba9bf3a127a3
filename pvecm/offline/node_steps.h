// One node's part of `pvecm config apply -offline`. The request's field "step" is one of:
//
//   check        see node_check.h
//   prepare      stores the journal, with "text" as the new file, if "host" is still the host's
//   stop         stops the daemons
//   install      replaces the host's file
//   restore      puts the original back
//   start-ring   starts totemd, and the quorum device's daemon
//   ring         an error unless "nodes" members have quorum
//   start-files  starts cfsd, and removes the journal
//   files        an error unless /etc/pve is writable, and has the file "text" if that is given
//
// Each step can be repeated. Those that change something need the "run" that has prepared the node.
#pragma once

#include <optional>
#include <string>

#include "pvecm/command.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm::offline {

[[nodiscard]] Reply answer_step(Context& context, const Message& request, Channel& caller);

// Starts cfsd if an interrupted change has left it stopped. Under Proxmox VE, ssh has its keys in
// /etc/pve, and the repeat needs them. With `run`, only if no later change has taken over.
void resume_files(Context& context, const std::optional<std::string>& run = std::nullopt);

}  // namespace pvecm::offline
