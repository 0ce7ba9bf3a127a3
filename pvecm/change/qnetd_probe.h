// Asks a corosync-qnetd for its TLS certificate and its clusters, without taking part in any vote.
#pragma once

#include <functional>
#include <string>

#include "totem/core/result.h"

namespace pvecm {

struct QnetdAddress {
    std::string host;
    std::string port = "5403";
};

// Whether a qnetd answers there. The error is a clause.
[[nodiscard]] totem::Result<void> check_qnetd_answers(const QnetdAddress& qnetd);

inline constexpr const char* kQnetdHasOtherDatabase =
    "corosync-qnetd runs with another certificate database";

// Whether that qnetd has a certificate from `authority`, which is in PEM format.
// The error is a clause. Takes a few seconds for each address that is silent.
[[nodiscard]] totem::Result<void> check_qnetd(const QnetdAddress& qnetd,
                                              const std::string& authority);

// Returns the certificate for a signing request. Both are in DER format.
using SignRequest = std::function<totem::Result<std::string>(const std::string&)>;

// Whether a node of a cluster of that name is connected there. A qnetd that does not answer has
// none. Without `sign`, neither has one that requires TLS.
[[nodiscard]] totem::Result<bool> qnetd_serves(const QnetdAddress& qnetd,
                                               const std::string& cluster,
                                               const SignRequest& sign = {});

}  // namespace pvecm
