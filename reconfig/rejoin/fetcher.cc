#include "reconfig/rejoin/fetcher.h"

namespace reconfig::rejoin {

Fetcher::Progress Fetcher::step(Instant now, const Peer* donor) {
    Progress progress;
    if (donor == nullptr || !donor->standing) {
        download_.reset();
        fetched_at_.reset();
        return progress;
    }
    const FileId& file = donor->standing->file;
    if (download_ && download_->failed(now)) {
        failed_donor_ = download_->donor();
        download_.reset();
        return progress;  // the next step chooses among the donors again
    }
    if (!download_ || download_->digest() != file.digest) {
        if (fetched_at_ && fetched_digest_ == file.digest && now - *fetched_at_ < kFetchAgain) {
            download_.reset();
            return progress;
        }
        download_.emplace(now, donor->endpoint, file, donor->size);
        progress.started = true;
    }
    if (const Fetched* whole = download_->result()) {
        progress.fetched = *whole;
        fetched_digest_ = file.digest;
        fetched_at_ = now;
        download_.reset();
    } else {
        progress.request = download_->request(now);
    }
    return progress;
}

void Fetcher::on_piece(Instant now, const Endpoint& from, const Piece& piece) {
    if (download_ && download_->donor() == from) {
        download_->add(now, piece);
    }
}

}  // namespace reconfig::rejoin
