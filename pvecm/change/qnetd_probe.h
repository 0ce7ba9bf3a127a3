// Asks a corosync-qnetd for its TLS certificate, without taking part in any vote.
#pragma once

#include <optional>
#include <string>

namespace pvecm {

struct QnetdAddress {
    std::string host;
    std::string port = "5403";
};

// Empty if a qnetd answers there. Otherwise the reason, as a clause.
[[nodiscard]] std::optional<std::string> check_qnetd_answers(const QnetdAddress& qnetd);

inline constexpr const char* kQnetdHasOtherDatabase =
    "corosync-qnetd runs with another certificate database";

// Empty if that qnetd has a certificate from `authority`, which is in PEM format.
// Otherwise the reason, as a clause. Takes a few seconds for each address that is silent.
[[nodiscard]] std::optional<std::string> check_qnetd(const QnetdAddress& qnetd,
                                                     const std::string& authority);

}  // namespace pvecm
