// Whether the firewall of a guest or of the host means the same in the cluster as on its own node.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "pvecm/guests/guest.h"

namespace pvecm::guests {

inline constexpr std::string_view kClusterFirewall = "firewall/cluster.fw";

// A cluster.fw, host.fw or ID.fw. Case, spacing, comments and disabled rules are dropped.
class FirewallFile {
  public:
    using Name = std::pair<std::string, std::string>;  // a kind such as "alias", and a name

    explicit FirewallFile(std::string_view text, bool enabled_by_default = false);

    [[nodiscard]] bool enabled() const { return enabled_; }
    // The lines of a group, alias or IP set, or null.
    [[nodiscard]] const Lines* find(const Name& name) const;
    [[nodiscard]] const std::map<Name, Lines>& definitions() const { return definitions_; }

  private:
    void add(const Name& section, Lines words);

    bool enabled_;
    std::map<Name, Lines> definitions_;
};

class Firewalls {
  public:
    explicit Firewalls(const Sides& sides)
        : sides_(sides),
          own_(text_of(sides.own, kClusterFirewall)),
          cluster_(text_of(sides.cluster, kClusterFirewall)) {}

    // Each line continues "guest 100 ".
    [[nodiscard]] Lines problems(const FirewallFile& rules) const;
    // What the cluster's cluster.fw changes for the host itself, and whose rules it switches on.
    [[nodiscard]] Lines notes(const std::vector<Guest>& guests) const;

  private:
    // The names from outside `rules` on which those depend, directly or not.
    [[nodiscard]] std::set<FirewallFile::Name> used_by(const FirewallFile& rules) const;

    const Sides& sides_;
    FirewallFile own_;
    FirewallFile cluster_;
};

}  // namespace pvecm::guests
