// Proxmox: the pvecm of Proxmox VE, which the package diverts to pvecm.distrib.
//
// Certificates, the ssh trust between nodes and the join over HTTPS are Proxmox's own, so these
// jobs are handed to it.
#pragma once

#include <optional>
#include <ostream>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "pvecm/command.h"

namespace pvecm {

class Proxmox {
  public:
    // The value of Context::proxmox_pvecm on this machine.
    [[nodiscard]] static std::string find_program();
    // None on a machine without Proxmox VE.
    [[nodiscard]] static std::optional<Proxmox> of(const Context& context);

    // `name` has the words of a command, such as "ca". If Proxmox's program fails for another
    // reason, the answer is yes: running the command then shows that error.
    [[nodiscard]] bool may_know(std::span<const std::string> name) const;

    // These run Proxmox's command with the caller's streams, and return its exit status.
    // `input`, if any, takes the place of the caller's. They get no unattended terminal.
    [[nodiscard]] int run(std::vector<std::string> words, std::ostream& err,
                          const std::optional<std::string>& input = {}) const;
    [[nodiscard]] int updatecerts(const Values& values, std::ostream& err) const;
    [[nodiscard]] int add(const Values& values, std::ostream& err,
                          const std::optional<std::string>& input = {}) const;

    // After `create`: shares this node's ssh keys.
    [[nodiscard]] Result<void> after_create(std::ostream& steps) const;
    // After `add`: the same, plus a certificate from the cluster's CA, which the services load.
    [[nodiscard]] Result<void> after_join(std::ostream& steps) const;

  private:
    explicit Proxmox(std::string program) : program_(std::move(program)) {}

    std::string program_;
};

}  // namespace pvecm
