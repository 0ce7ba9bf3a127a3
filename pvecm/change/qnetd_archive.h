// QnetdArchive: the certificate database of a corosync-qnetd, as a tar archive. It includes the key
// of the certificate authority, so a node can sign the cluster's certificate without a login there.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "pvecm/change/qnetd_probe.h"
#include "pvecm/command.h"
#include "totem/core/result.h"

namespace pvecm {

class QnetdArchive {
  public:
    // The archive at `path`. If there is none, it writes the cluster's there, or else a new one.
    [[nodiscard]] static Result<QnetdArchive> open(const Context& context, const std::string& path);
    // The cluster's archive, if that qnetd runs with its database.
    [[nodiscard]] static std::optional<QnetdArchive> used_by(const Context& context,
                                                             const QnetdAddress& qnetd);

    // Says how to unpack `path` on its host, and waits until qnetd runs with it. It then is the
    // cluster's archive.
    [[nodiscard]] Result<void> await_qnetd(Context& context, const QnetdAddress& qnetd,
                                           const std::string& path) const;

    // The certificate of the authority, in PEM format.
    [[nodiscard]] const std::string& authority() const { return authority_; }
    // The cluster's certificate for a signing request.
    [[nodiscard]] Result<std::string> sign(const std::string& request) const;

  private:
    QnetdArchive(std::string bytes, std::string authority)
        : bytes_(std::move(bytes)), authority_(std::move(authority)) {}
    [[nodiscard]] static Result<QnetdArchive> read(const std::string& path);

    std::string bytes_;
    std::string authority_;
};

}  // namespace pvecm
