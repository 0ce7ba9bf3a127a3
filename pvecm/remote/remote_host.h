// RemoteHost: a session with `pvecm remote` on another machine, over this machine's ssh.
//
// ssh gets the password and checks the host key once per session (login.h). The remote
// command line is fixed; all data travels as messages on its standard input and output. The
// requests are listed in requests.cc. Every error names the host.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "pvecm/remote/channel.h"
#include "pvecm/remote/login.h"
#include "pvecm/remote/message.h"
#include "totem/core/result.h"
#include "totem/process/child_process.h"

namespace pvecm {

// Whether ssh may get this name, which it hands to a shell for a ProxyCommand.
[[nodiscard]] bool is_safe_host(const std::string& host);

using Reply = totem::Result<Message>;

// For a step that has nothing to tell but its outcome.
[[nodiscard]] inline Reply reply_of(const totem::Result<void>& done) {
    return done ? Reply{} : std::unexpected{done.error()};
}

class RemoteHost {
  public:
    static constexpr std::chrono::seconds kReplyTimeout{60};

    // Logs in as root.
    [[nodiscard]] static totem::Result<RemoteHost> connect(const Login& login);
    // The same session with this machine, without ssh. `name` is for error messages.
    [[nodiscard]] static totem::Result<RemoteHost> local(const std::string& name);

    RemoteHost(RemoteHost&&) noexcept = default;
    RemoteHost& operator=(RemoteHost&&) = delete;
    RemoteHost(const RemoteHost&) = delete;
    RemoteHost& operator=(const RemoteHost&) = delete;
    ~RemoteHost();

    // send(), then receive().
    [[nodiscard]] Reply call(std::string_view request, Message arguments = {},
                             std::chrono::milliseconds timeout = kReplyTimeout);
    // To keep several hosts busy at once, send to each and then receive from each.
    [[nodiscard]] totem::Result<void> send(std::string_view request, Message arguments = {});
    [[nodiscard]] Reply receive(std::chrono::milliseconds timeout = kReplyTimeout);

    [[nodiscard]] const std::string& name() const { return name_; }

  private:
    RemoteHost(std::string name, totem::process::ChildProcess child, Channel channel);
    static totem::Result<RemoteHost> open(const std::string& name, std::vector<std::string> command,
                                          const Login& login);

    std::string name_;
    totem::process::ChildProcess child_;
    Channel channel_;
};

}  // namespace pvecm
