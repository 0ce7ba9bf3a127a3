#include "cfs/core/status/cluster_log.h"

#include <algorithm>
#include <iterator>

#include "cfs/core/status/utf8.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

// Never inside a character.
void cut_text(std::string& text, std::size_t bytes_max) {
    std::size_t end = 0;
    while (end < text.size()) {
        const std::size_t next = end + first_character(std::string_view(text).substr(end)).bytes;
        if (next > bytes_max) {
            break;
        }
        end = next;
    }
    text.resize(end);
}

// Proxmox's programs send "\u00fc" for a character beyond ASCII. A surrogate would be invalid JSON.
bool starts_with_escape(std::string_view text) {
    constexpr std::size_t kSize = 6;
    if (!text.starts_with("\\u") || text.size() < kSize) {
        return false;
    }
    const auto code = totem::parse_number<unsigned>(text.substr(2, kSize - 2), 16);
    return code && (*code < 0xD800 || *code > 0xDFFF);
}

// As pmxcfs writes it, except that any other backslash is escaped, or the log would not be JSON.
std::string log_quoted(std::string_view text) {
    std::string quoted = "\"";
    while (!text.empty()) {
        const auto [code, bytes] = first_character(text);
        if (code == '"' || (code == '\\' && !starts_with_escape(text))) {
            quoted.append(1, '\\').append(1, text.front());
        } else if (code < ' ' || code == 0x7F) {
            quoted.append(1, '#').append(std::to_string(1000 + code), 1);
        } else if (code < 0x7F) {
            quoted += text.front();
        } else if (code <= 0xFFFF) {
            const auto escape = unicode_escape(code);
            quoted.append(escape.data(), escape.size());
        }
        text.remove_prefix(bytes);
    }
    return quoted + '"';
}

std::string log_line(const LogEntry& entry) {
    return totem::text(
        "{{\"uid\": {}, \"time\": {}, \"pri\": {}, \"tag\": {}, \"pid\": {}, \"node\": {}, "
        "\"user\": {}, \"msg\": {}}}",
        entry.uid, entry.time, entry.priority, log_quoted(entry.tag), entry.pid,
        log_quoted(entry.node), log_quoted(entry.user), log_quoted(entry.text));
}

}  // namespace

void ClusterLog::add(LogEntry entry, std::uint64_t wall_microseconds) {
    const std::uint64_t newest = entries_.empty() ? 0 : entries_.rbegin()->first.stamp;
    entry.stamp = std::max(wall_microseconds, newest + 1);
    entry.time = wall_microseconds / 1'000'000;
    entry.uid = ++last_uid_;
    for (std::string* name : {&entry.node, &entry.user, &entry.tag}) {
        cut_text(*name, kLogNameBytesMax);
    }
    cut_text(entry.text, kLogEntryBytesMax - (entry.bytes() - entry.text.size()));
    insert(entry, true);
}

void ClusterLog::receive(const LogEntry& entry) { insert(entry, false); }

void ClusterLog::insert(const LogEntry& entry, bool unsent) {
    const auto [place, is_new] = entries_.try_emplace(entry, false);
    bytes_ += is_new ? entry.bytes() : 0;
    unsent_ = unsent_ - (place->second ? 1 : 0) + (unsent ? 1 : 0);
    place->second = unsent;
    // An entry stays as long as the newer ones leave room for one of the largest size. If its own
    // size counted, a small old entry could return after a large newer one had been dropped.
    while (bytes_ - entries_.begin()->first.bytes() > kClusterLogBytesMax - kLogEntryBytesMax) {
        bytes_ -= entries_.begin()->first.bytes();
        unsent_ -= entries_.begin()->second ? 1 : 0;
        entries_.erase(entries_.begin());
    }
}

std::optional<LogEntry> ClusterLog::take_unsent(std::size_t start_percent) {
    if (unsent_ == 0) {
        return std::nullopt;
    }
    const auto is_unsent = [](const auto& each) { return each.second; };
    const auto skipped = static_cast<std::ptrdiff_t>(entries_.size() * start_percent / 100);
    auto found = std::find_if(std::next(entries_.begin(), skipped), entries_.end(), is_unsent);
    if (found == entries_.end()) {
        found = std::ranges::find_if(entries_, is_unsent);
    }
    found->second = false;
    --unsent_;
    return found->first;
}

void ClusterLog::resend_all() {
    for (auto& [entry, unsent] : entries_) {
        unsent = true;
    }
    unsent_ = entries_.size();
}

std::string ClusterLog::text(std::size_t count, std::string_view user,
                             std::span<const std::string> hidden) const {
    std::string text = "{\n\"data\": [";
    std::size_t shown = 0;
    for (auto each = entries_.rbegin(); each != entries_.rend() && shown < count; ++each) {
        if ((user.empty() || each->first.user == user) &&
            !std::ranges::contains(hidden, each->first.node)) {
            text.append(shown++ == 0 ? "\n" : ",\n").append(log_line(each->first));
        }
    }
    return text + "\n]\n}\n";
}

}  // namespace cfs
