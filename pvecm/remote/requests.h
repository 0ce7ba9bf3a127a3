// The requests that `pvecm remote` answers for a RemoteHost on another machine.
#pragma once

#include "pvecm/command.h"
#include "pvecm/remote/channel.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm {

// The result is the reply; an error becomes the caller's error. The field names "request" and
// "error" are reserved. A handler that keeps state, such as a socket, can exchange further messages
// through `caller` before it returns. What it prints appears on the caller's stderr.
using RequestHandler = Reply (*)(Context& context, const Message& request, Channel& caller);

// Greets the caller, then answers its requests until it closes the channel. Returns the exit
// status.
[[nodiscard]] int serve_requests(Context& context, Channel& caller);

}  // namespace pvecm
