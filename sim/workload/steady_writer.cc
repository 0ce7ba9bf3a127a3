#include "sim/workload/steady_writer.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <memory>
#include <string>

namespace sim {

std::optional<Instant> SteadyWriter::due() const {
    if (queued_ > 0 || (adding_ > 0 && in_flight_ == 0)) {
        return Instant{};
    }
    return in_flight_ < wanted_ ? std::optional(retry_at_) : std::nullopt;
}

std::optional<FileCallers::Act> SteadyWriter::act(Instant now, const cfs::TreeView& tree,
                                                  const FilePlace& place) {
    if (const auto when = due(); !when || *when > now) {
        return std::nullopt;
    }
    queued_ -= queued_ > 0 ? 1 : 0;
    ++in_flight_;
    const std::uint64_t ticket = first_ticket_ + writes_++;
    const auto request = std::make_shared<FileWish>();
    request->name = "load" + std::to_string(node_ + 1);
    const bool adds = adding_ > 0;
    if (adds) {
        request->name += "_" + std::to_string(--adding_ / 2);
    }
    const std::string path = "/" + request->name;
    if (const cfs::EntryRef file = tree.resolve(path)) {
        // No two writes have the same bytes. A state transfer would leave out zeros.
        request->data.resize(bytes_, adds ? std::byte{1} : std::byte{});
        std::memcpy(request->data.data(), &ticket, std::min<std::size_t>(bytes_, sizeof(ticket)));
        request->opened.push_back({file->inode, place, path});
        request->change = cfs::Write{file->inode, {{0, request->data}}};
    } else {
        const cfs::Inode root = tree.resolve("")->inode;
        request->opened.push_back({root, place, ""});
        request->change = cfs::Create{root, request->name, false};
    }
    return FileCallers::Act{0, ticket, request};
}

void SteadyWriter::answered(Instant now, const cfs::Answer& answer) {
    if (answer.ticket < first_ticket_) {
        return;
    }
    --in_flight_;
    if (answer.refusal != cfs::Refusal::kNone) {
        retry_at_ = now + std::chrono::milliseconds{100};
    }
}

}  // namespace sim
