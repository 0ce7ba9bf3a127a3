#include "pvecm/change/qnetd_probe.h"

#include <algorithm>
#include <memory>
#include <openssl/pem.h>
#include <vector>

#include "pvecm/change/qnetd_line.h"

namespace pvecm {

namespace {

using QnetdCertificate = std::unique_ptr<X509, decltype(&::X509_free)>;
using OpensslBuffer = std::unique_ptr<BIO, decltype(&::BIO_free)>;

constexpr const char* kNoCluster = "pvecm";
// Error codes of qnetd.
constexpr std::uint32_t kQnetdRequiresTls = 3;
constexpr std::uint32_t kQnetdHasOtherTieBreaker = 15;

bool is_issued_by(X509* certificate, const std::string& authority) {
    const OpensslBuffer text(::BIO_new_mem_buf(authority.c_str(), -1), &::BIO_free);
    const QnetdCertificate issuer(::PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr),
                                  &::X509_free);
    return issuer && ::X509_verify(certificate, ::X509_get0_pubkey(issuer.get())) == 1;
}

// Asks to join with a tie breaker that no cluster has. qnetd refuses that if the cluster has any
// client, so this never takes part in a cluster's vote. Returns the bytes of the error code.
std::string answer_to_a_stranger(QnetdLine& line) {
    using Option = QnetdLine::Option;
    constexpr std::uint32_t kFfsplit = 1;
    constexpr std::uint32_t kByNodeId = 3;
    constexpr std::uint32_t kHeartbeatMs = 8000;
    const std::string node = QnetdLine::number(UINT32_MAX - 1, 4);
    auto reply = line.ask({QnetdLine::Type::kInit,
                           {{Option::kNodeId, node},
                            {Option::kAlgorithm, QnetdLine::number(kFfsplit, 2)},
                            {Option::kHeartbeat, QnetdLine::number(kHeartbeatMs, 4)},
                            {Option::kRingId, node + QnetdLine::number(1, 8)},
                            {Option::kTieBreaker, QnetdLine::number(kByNodeId, 1) + node}}});
    return reply ? reply->options[Option::kErrorCode] : "";
}

// In DER format. It is empty if OpenSSL fails.
std::string signing_request(const std::string& cluster, EVP_PKEY* key) {
    const std::unique_ptr<X509_REQ, decltype(&::X509_REQ_free)> request(::X509_REQ_new(),
                                                                        &::X509_REQ_free);
    const std::vector<unsigned char> name(cluster.begin(), cluster.end());
    if (!request ||
        ::X509_NAME_add_entry_by_txt(::X509_REQ_get_subject_name(request.get()), "CN",
                                     MBSTRING_UTF8, name.data(), static_cast<int>(name.size()), -1,
                                     0) != 1 ||
        ::X509_REQ_set_pubkey(request.get(), key) != 1 ||
        ::X509_REQ_sign(request.get(), key, ::EVP_sha256()) <= 0) {
        return {};
    }
    unsigned char* bytes = nullptr;
    const int size = ::i2d_X509_REQ(request.get(), &bytes);
    std::string der(bytes, bytes + std::max(size, 0));
    OPENSSL_free(bytes);
    return der;
}

// The same over TLS, with a certificate whose key is forgotten afterwards.
totem::Result<std::string> answer_over_tls(const QnetdAddress& qnetd, const std::string& cluster,
                                           const SignRequest& sign) {
    const std::unique_ptr<EVP_PKEY, decltype(&::EVP_PKEY_free)> key(
        ::EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{2048}), &::EVP_PKEY_free);
    const std::string request = key ? signing_request(cluster, key.get()) : "";
    if (request.empty()) {
        return std::unexpected<std::string>{"OpenSSL cannot make a signing request"};
    }
    auto der = sign(request);
    if (!der) {
        return der;
    }
    const OpensslBuffer bytes(::BIO_new_mem_buf(der->data(), static_cast<int>(der->size())),
                              &::BIO_free);
    const QnetdCertificate certificate(::d2i_X509_bio(bytes.get(), nullptr), &::X509_free);
    auto line = QnetdLine::open(qnetd, cluster);
    if (const auto done =
            line ? line->start_tls(certificate.get(), key.get()) : std::unexpected{line.error()};
        !done) {
        return std::unexpected{"cannot ask qnetd for its clusters: " + done.error()};
    }
    return answer_to_a_stranger(*line);
}

}  // namespace

totem::Result<void> check_qnetd_answers(const QnetdAddress& qnetd) {
    const auto line = QnetdLine::open(qnetd, kNoCluster);
    return line ? totem::Result<void>{} : std::unexpected{line.error()};
}

totem::Result<void> check_qnetd(const QnetdAddress& qnetd, const std::string& authority) {
    auto line = QnetdLine::open(qnetd, kNoCluster);
    if (auto done = line ? line->start_tls() : std::unexpected{line.error()}; !done) {
        return done;
    }
    return is_issued_by(line->peer_certificate(), authority)
               ? totem::Result<void>{}
               : std::unexpected{kQnetdHasOtherDatabase};
}

totem::Result<bool> qnetd_serves(const QnetdAddress& qnetd, const std::string& cluster,
                                 const SignRequest& sign) {
    auto line = QnetdLine::open(qnetd, cluster);
    totem::Result<std::string> answer = line ? answer_to_a_stranger(*line) : "";
    if (sign && *answer == QnetdLine::number(kQnetdRequiresTls, 2)) {
        answer = answer_over_tls(qnetd, cluster, sign);
    }
    if (!answer) {
        return std::unexpected{answer.error()};
    }
    return *answer == QnetdLine::number(kQnetdHasOtherTieBreaker, 2);
}

}  // namespace pvecm
