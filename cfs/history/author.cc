#include "cfs/history/author.h"

#include <algorithm>

#include "cfs/core/tree/fields.h"

namespace cfs::file_history {

namespace {

constexpr std::size_t kNoteMessageBytes = std::size_t{32} * 1024;

void write_author(FieldWriter& out, const Author& author) {
    for (const std::string* text : {&author.program, &author.login, &author.user, &author.task}) {
        out.text(*text, kAuthorTextBytesMax);
    }
}

Author read_author(FieldReader& in) {
    Author author;
    for (std::string* text : {&author.program, &author.login, &author.user, &author.task}) {
        *text = in.text(kAuthorTextBytesMax);
    }
    return author;
}

}  // namespace

std::vector<std::vector<std::byte>> encode_notes(std::span<const AuthorNote> notes) {
    std::vector<std::vector<std::byte>> messages;
    std::vector<const Author*> named;  // in the last message
    for (const AuthorNote& note : notes) {
        if (messages.empty() || messages.back().size() >= kNoteMessageBytes) {
            messages.emplace_back();
            named.clear();
        }
        FieldWriter out(messages.back());
        out.u64(note.operation.version);
        out.u64(note.operation.time);
        out.inode(note.operation.inode);
        const auto earlier = std::ranges::find(named, note.author.get());
        out.number(static_cast<std::uint16_t>(earlier - named.begin()));
        if (earlier == named.end()) {
            named.push_back(note.author.get());
            write_author(out, *note.author);
        }
    }
    return messages;
}

std::optional<std::vector<AuthorNote>> decode_notes(NodeId sender, Bytes message) {
    FieldReader in(message);
    std::vector<AuthorNote> notes;
    std::vector<std::shared_ptr<const Author>> named;
    while (in.left() > 0) {
        const OperationKey operation{sender, in.u64(), in.u64(), in.inode()};
        const std::size_t index = in.number<std::uint16_t>();
        if (index > named.size()) {
            return std::nullopt;
        }
        if (index == named.size()) {
            named.push_back(std::make_shared<const Author>(read_author(in)));
        }
        notes.push_back({operation, named[index]});
    }
    return in.error() ? std::nullopt : std::optional(std::move(notes));
}

}  // namespace cfs::file_history
