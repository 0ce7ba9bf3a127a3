#include "totemctl/notify/message.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <nlohmann/json.hpp>

#include "totem/core/text.h"
#include "totem/host/facts.h"
#include "totemctl/health/explanation.h"
#include "totemctl/health/facts_reader.h"
#include "totemctl/health/files_text.h"
#include "totemctl/health/sentences.h"
#include "totemctl/health/status_blocks.h"

namespace totemctl::notify {

namespace {

using Json = nlohmann::ordered_json;

// A record may come from any client of the ring, and is null unless it has what is used here.
Json parsed(const std::string& record) {
    constexpr int kDepthMax = 8;
    const auto shallow = [](int depth, Json::parse_event_t, Json&) { return depth <= kDepthMax; };
    Json json = Json::parse(record, shallow, false);
    const auto has_text = [&json](const char* key) { return json[key].is_string(); };
    const bool valid =
        json.is_object() &&
        std::ranges::all_of(std::array{"text", "details", "seen_by", "severity"}, has_text);
    return valid ? json : Json();
}

Json parsed(const ::health::Incidents::Ended& ended) {
    Json json = parsed(ended.record);
    if (!json.is_null()) {
        json["duration_ms"] = ended.lasted > 0 ? Json(ended.lasted) : Json();
    }
    return json;
}

// Two nodes may report a problem in the same words, as when /etc/pve is full.
template <typename Record>
Json list_of(const std::vector<Record>& records) {
    Json list = Json::array();
    std::set<std::string> texts;
    for (const Record& record : records) {
        Json json = parsed(record);
        if (!json.is_null() && texts.insert(json["text"].get<std::string>()).second) {
            list.push_back(std::move(json));
        }
    }
    std::stable_sort(list.begin(), list.end(), [](const Json& one, const Json& other) {
        return one["severity"] < other["severity"];  // critical, minor, warning
    });
    return list;
}

bool continues_character(char byte) { return (static_cast<unsigned char>(byte) & 0xC0U) == 0x80U; }

// Anything but short, plain ASCII becomes encoded words (RFC 2047), each of whole characters.
std::string header_text(const std::string& text) {
    constexpr std::size_t kPlainMax = 900;
    constexpr std::size_t kWordMax = 40;
    const auto plain = [](char c) { return c >= ' ' && c <= '~'; };
    if (std::ranges::all_of(text, plain) && !text.contains("=?") && text.size() <= kPlainMax) {
        return text;
    }
    std::string header = "=?utf-8?q?";
    std::size_t word_start = header.size();
    for (const char c : text) {
        if (header.size() - word_start >= kWordMax && !continues_character(c)) {
            header += "?=\n =?utf-8?q?";
            word_start = header.size();
        }
        const bool as_is = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        header += as_is ? std::string{c} : totem::text("={:02X}", static_cast<unsigned char>(c));
    }
    return header + "?=";
}

std::string duration_text(::health::Millis duration) {
    const std::int64_t seconds = duration / 1000;
    if (seconds < 120) {
        return totem::text("{} s", seconds);
    }
    const std::string hours = seconds < 3600 ? "" : totem::text("{} h ", seconds / 3600);
    return totem::text("{}{} min", hours, seconds / 60 % 60);
}

std::string section(const std::string& title, const Json& records, bool details) {
    std::string text = records.empty() ? "" : health::heading(title);
    for (const Json& record : records) {
        text += details ? record["details"].get<std::string>() + "    Seen by " +
                              record["seen_by"].get<std::string>() + ".\n"
                        : "  " + record["text"].get<std::string>() + '\n';
        if (const Json lasted = record.value("duration_ms", Json()); lasted.is_number_integer()) {
            text += "    Seen for " + duration_text(lasted.get<::health::Millis>()) + ".\n";
        }
    }
    return text;
}

std::string headline(const Json& begun, const Json& ended) {
    const Json& records = begun.empty() ? ended : begun;
    if (records.empty()) {
        return "TEST: Notifications from this node arrive here";
    }
    const std::string text = records[0]["text"].get<std::string>();
    const char* level = records[0]["severity"] == "critical" ? "CRITICAL: " : "WARNING: ";
    return (begun.empty() ? "ENDED: " : level) + text.substr(0, (text + ' ').find(". ")) +
           (records.size() > 1 ? totem::text(" (and {} more)", records.size() - 1) : "");
}

}  // namespace

std::string record_of(const health::Snapshot& snapshot, const ::health::Finding& finding) {
    Json json = health::problem_json(snapshot, finding);
    json["seen_by"] = health::printable_path(totem::host::host_name());
    json["details"] = health::problem_text(snapshot, finding);
    return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Notification notification_of(const ::health::Incidents::Message& news, const std::string& quorum) {
    const Json begun = list_of(news.begun);
    const Json lasting = list_of(news.lasting);
    const Json ended = list_of(news.ended);
    const std::string host = health::printable_path(totem::host::host_name());
    const auto time =
        std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
    const std::string cluster = health::printable_path(health::read_cluster_name());
    std::string subject = "[quorate " + host + "] " + headline(begun, ended);
    if (begun.empty() && !lasting.empty()) {
        subject += totem::text("; {} still there", lasting.size());
    }
    subject += cluster.empty() ? "" : " [cluster " + cluster + ']';
    std::string text = "From " + host + (cluster.empty() ? "" : " of cluster " + cluster) + " at " +
                       health::moment_text(time) + ".\n";
    text += quorum.empty() ? "" : quorum + '\n';
    text += section("New problems", begun, true) + section("Ended", ended, false) +
            section("Still there", lasting, false);
    if (news.recurs) {
        text +=
            "\nThis keeps returning. Its end will be reported only when it has been gone for "
            "ten minutes or more.\n";
    }
    const char* without_begin = ended.empty() ? "test" : "end";
    return {subject,
            "To: root\nSubject: " + header_text(subject) +
                "\nAuto-Submitted: auto-generated\nMIME-Version: 1.0\n"
                "Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n" +
                text,
            health::json_output({{"event", begun.empty() ? without_begin : "begin"},
                                 {"severity", begun.empty() ? Json("none") : begun[0]["severity"]},
                                 {"host", host},
                                 {"cluster", cluster},
                                 {"time_ms", time},
                                 {"subject", subject},
                                 {"text", text},
                                 {"begun", begun},
                                 {"ended", ended},
                                 {"lasting", lasting}})};
}

}  // namespace totemctl::notify
