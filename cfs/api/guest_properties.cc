#include "cfs/api/guest_properties.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include <boost/algorithm/string/trim.hpp>

#include "cfs/core/status/utf8.h"

namespace cfs::api {

namespace {

constexpr std::string_view kOpening = "{\n";
constexpr std::string_view kBetweenGuests = ",\n";
constexpr std::string_view kClosing = "\n}\n";

bool is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

// Bytes that are not UTF-8 are replaced: one bad file must not make the whole answer unreadable.
void append_quoted(std::string& out, std::string_view text) {
    out += '"';
    while (!text.empty()) {
        const auto [code, bytes] = first_character(text);
        if (code < ' ' || code == kReplacementCharacter) {
            const auto escape = unicode_escape(code);
            out.append(escape.data(), escape.size());
        } else if (code == '"' || code == '\\') {
            out.append(1, '\\').append(1, text.front());
        } else if (bytes == 1) {
            out += text.front();
        } else {
            out += text.substr(0, bytes);
        }
        text.remove_prefix(bytes);
    }
    out += '"';
}

// Writes the parts of an answer, `"100":{"name": "vm100","tags": "a;b"}`, with reused buffers.
class PartWriter {
  public:
    explicit PartWriter(const std::vector<std::string>& names) : names_(&names) {}

    // Empty if the guest has none of the properties. Valid until the next call.
    std::string_view part(std::uint32_t id, const Entry& file) {
        config_.resize(file.content.size());
        file.content.read(0, std::as_writable_bytes(std::span(config_)));
        find_values();
        part_.assign(1, '"').append(std::to_string(id)).append("\":");
        char before = '{';
        for (std::size_t i = 0; i < values_.size(); ++i) {
            if (!values_[i].empty()) {
                part_ += std::exchange(before, ',');
                append_quoted(part_, (*names_)[i]);
                part_ += ": ";
                append_quoted(part_, values_[i]);
            }
        }
        part_ += '}';
        return before == '{' ? std::string_view() : part_;
    }

  private:
    // The lines "NAME: VALUE" before the first section, which holds a snapshot or pending changes.
    void find_values() {
        values_.assign(names_->size(), {});
        std::string_view rest = config_;
        while (!rest.empty() && rest.front() != '[') {
            const std::string_view line = rest.substr(0, rest.find('\n'));
            rest.remove_prefix(std::min(rest.size(), line.size() + 1));
            take_value(line);
        }
    }

    // The last line with anything after its colon wins. Of only blanks, pmxcfs keeps the last.
    void take_value(std::string_view line) {
        for (std::size_t i = 0; i < names_->size(); ++i) {
            const std::string& name = (*names_)[i];
            if (line.size() > name.size() + 1 && line[name.size()] == ':' &&
                line.starts_with(name)) {
                const std::string_view value =
                    boost::trim_copy_if(line.substr(name.size() + 1), is_blank);
                values_[i] = value.empty() ? line.substr(line.size() - 1) : value;
                return;
            }
        }
    }

    const std::vector<std::string>* names_;
    std::string config_;
    std::vector<std::string_view> values_;  // in config_, one for each name
    std::string part_;
};

}  // namespace

std::string content_of(const Entry& file) {
    std::string text(file.content.size(), '\0');
    file.content.read(0, std::as_writable_bytes(std::span(text)));
    return text;
}

std::string GuestProperties::of_guest(std::uint32_t id, const Entry& file,
                                      const std::vector<std::string>& names) {
    return std::string(kOpening).append(PartWriter(names).part(id, file)).append(kClosing);
}

std::optional<std::string> GuestProperties::of_all(std::shared_ptr<const TreeView> view,
                                                   const PropertyQuery& query) {
    Answer old{query};
    if (const auto kept = std::ranges::find(answers_, query, &Answer::query);
        kept != answers_.end()) {
        old = std::move(*kept);
        answers_.erase(kept);
    }
    auto answer = updated(old, index_.guests(std::move(view)));
    if (!answer) {
        return std::nullopt;
    }
    if (answer->text.size() > kKeptAnswerBytesMax) {
        return std::move(answer->text);
    }
    answers_.push_front(std::move(*answer));
    if (answers_.size() > kAnswersKept) {
        answers_.pop_back();
    }
    return answers_.front().text;
}

std::optional<GuestProperties::Answer> GuestProperties::updated(
    const Answer& old, const std::vector<GuestIndex::Guest>& guests) {
    Answer answer{old.query, std::string(kOpening)};
    answer.text.reserve(old.text.size());
    answer.parts.reserve(guests.size());
    PartWriter writer(old.query.names);
    auto known = old.parts.begin();
    for (const GuestIndex::Guest& guest : guests) {
        if (old.query.as_group && !guest.readable_by_group) {
            continue;
        }
        known = std::find_if(known, old.parts.end(),
                             [&guest](const Part& each) { return each.id >= guest.id; });
        const bool unchanged = known != old.parts.end() && known->file == guest.digest;
        const std::string_view part =
            unchanged ? std::string_view(old.text).substr(known->offset, known->size)
                      : writer.part(guest.id, *guest.file);
        if (!part.empty() && answer.text.size() > kOpening.size()) {
            answer.text += kBetweenGuests;
        }
        answer.parts.push_back({guest.id, guest.digest, answer.text.size(), part.size()});
        answer.text += part;
        if (answer.text.size() > kAnswerBytesMax) {
            return std::nullopt;
        }
    }
    answer.text += kClosing;
    return answer;
}

}  // namespace cfs::api
