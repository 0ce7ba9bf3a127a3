#include "reconfig/rejoin/download.h"

namespace reconfig::rejoin {

Download::Download(Instant now, const Endpoint& donor, const FileId& file, std::uint32_t size)
    : file_{donor, file.version, {}},
      size_(size),
      digest_(file.digest),
      request_at_(now),
      progress_at_(now) {}

std::optional<PieceRequest> Download::request(Instant now) {
    if (now < request_at_) {
        return std::nullopt;
    }
    request_at_ = now + kResend;
    return PieceRequest{digest_, static_cast<std::uint32_t>(file_.text.size()), {}};
}

void Download::add(Instant now, const Piece& piece) {
    if (piece.digest != digest_ || piece.offset != file_.text.size() || piece.text.empty() ||
        piece.offset + piece.text.size() > size_) {
        return;
    }
    file_.text += piece.text;
    request_at_ = now;
    progress_at_ = now;
}

bool Download::failed(Instant now) const { return now - progress_at_ >= kTimeout; }

const Fetched* Download::result() const {
    return file_.text.size() == size_ && digest_of(file_.text) == digest_ ? &file_ : nullptr;
}

}  // namespace reconfig::rejoin
