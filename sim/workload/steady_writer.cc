#include "sim/workload/steady_writer.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <memory>
#include <string>

#include "sim/workload/path_request.h"
#include "totem/core/text.h"

namespace sim {

std::optional<Instant> SteadyWriter::due() const {
    if (queued_ > 0 || !ready_.empty() || (adding_ > 0 && in_flight_ == 0)) {
        return Instant{};
    }
    return in_flight_ < wanted_ ? std::optional(retry_at_) : std::nullopt;
}

std::optional<FileCallers::Act> SteadyWriter::act(Instant now, const cfs::TreeView& tree,
                                                  const FilePlace& place, bool defers) {
    if (!ready_.empty()) {
        return next_step(tree, place, defers);
    }
    if (const auto when = due(); !when || *when > now) {
        return std::nullopt;
    }
    queued_ -= queued_ > 0 ? 1 : 0;
    ++in_flight_;
    const std::uint64_t ticket = first_ticket_ + writes_++;
    const auto request = std::make_shared<FileWish>();
    request->name = totem::text("load{}", node_ + 1);
    const bool adds = adding_ > 0;
    if (adds) {
        request->name += totem::text("_{}", --adding_ / 2);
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

FileCallers::Act SteadyWriter::next_step(const cfs::TreeView& tree, const FilePlace& place,
                                         bool defers) {
    using Step = Replace::Step;
    const std::uint64_t ticket = first_ticket_ + writes_++;
    Replace& replace = waiting_[ticket] = ready_.front();
    ready_.pop_front();
    replace.step = replace.step == Step::kPut && !defers ? Step::kCreate : replace.step;
    const auto wish = std::make_shared<FileWish>();
    wish->other_name = totem::text("load{}", node_ + 1);
    wish->name = totem::text("{}.tmp.{}", wish->other_name, replace.number);
    wish->data = bytes_with(ticket, bytes_);
    wish->opened = {{cfs::kRootInode, place, ""}};
    wish->began = replace.began;
    wish->continued = replace.step == Step::kCreate || replace.step == Step::kWrite;
    const cfs::EntryRef file = tree.child(cfs::kRootInode, wish->name);
    if (replace.step == Step::kPut) {
        wish->change =
            cfs::Put{cfs::kRootInode, wish->other_name, inode_of_put(ticket), true, wish->data};
    } else if (replace.step == Step::kCreate) {
        wish->change = cfs::Create{cfs::kRootInode, wish->name, true};
    } else if (replace.step == Step::kWrite && file) {
        wish->opened = {{file->inode, place, "/" + wish->name}};
        wish->change = cfs::Write{file->inode, {{0, wish->data}}};
    } else {  // this fails if the file was lost with its history
        wish->change = cfs::Rename{cfs::kRootInode, wish->name, cfs::kRootInode, wish->other_name};
    }
    return {0, ticket, wish};
}

void SteadyWriter::answered(Instant now, const cfs::Answer& answer) {
    using Step = Replace::Step;
    if (answer.ticket < first_ticket_) {
        return;
    }
    if (auto waited = waiting_.extract(answer.ticket)) {
        Replace& replace = waited.mapped();
        const bool done =
            answer.refusal == cfs::Refusal::kNone && answer.outcome.error == cfs::Errno::kOk;
        if (replace.step == Step::kPut ? falls_back(answer)
                                       : done && replace.step != Step::kRename) {
            replace.step = static_cast<Step>(static_cast<int>(replace.step) + 1);
            ready_.push_back(replace);
        }
        return;
    }
    --in_flight_;
    if (answer.refusal != cfs::Refusal::kNone) {
        retry_at_ = now + std::chrono::milliseconds{100};
    }
}

}  // namespace sim
