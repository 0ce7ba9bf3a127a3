// The texts of /etc/hosts and /etc/hostname for a host's new name. All else in them stays.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace pvecm::renaming {

// Each line that has the name `from`, with or without a domain, gets `to` in the same forms in
// front of it. `from` stays as an alias.
[[nodiscard]] std::string hosts_with_new_name(std::string_view text, std::string_view from,
                                              std::string_view to);

// The address of each line that has exactly this name.
[[nodiscard]] std::vector<std::string> addresses_in_hosts(std::string_view text,
                                                          std::string_view name);

// A domain stays.
[[nodiscard]] std::string hostname_with_new_name(std::string_view text, std::string_view to);

}  // namespace pvecm::renaming
