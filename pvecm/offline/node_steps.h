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

#include "pvecm/command.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm::offline {

[[nodiscard]] Reply answer_step(Context& context, const Message& request, Channel& caller);

}  // namespace pvecm::offline
