// Asks a corosync-qnetd for its TLS certificate, without taking part in any vote.
#pragma once

#include <optional>
#include <string>

namespace pvecm {

// Empty if the qnetd at `host` has a certificate from `authority`, which is in PEM format.
// Otherwise the reason, as a clause. Takes a few seconds for each address that is silent.
[[nodiscard]] std::optional<std::string> check_qnetd(const std::string& host,
                                                     const std::string& authority);

}  // namespace pvecm
