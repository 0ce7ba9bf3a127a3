#include "sim/trace/trace_line.h"

#include <array>
#include <chrono>
#include <string_view>

#include "cfs/core/replica/replica.h"
#include "sim/trace/checker.h"
#include "totem/core/text.h"
#include "totem/link/path.h"

namespace sim {

namespace {

// The word with this index among words that "|" separates; the index itself if there are too few.
std::string word_at(std::string_view words, std::uint64_t index) {
    for (std::uint64_t skipped = 0; skipped < index; ++skipped) {
        const std::size_t bar = words.find('|');
        if (bar == std::string_view::npos) {
            return std::to_string(index);
        }
        words.remove_prefix(bar + 1);
    }
    return std::string(words.substr(0, words.find('|')));
}

std::string path_faults_text(std::uint64_t digits) {
    using totem::link::Fault;
    return digits == 0
               ? std::string()
               : " (in: " + std::string(to_string(static_cast<Fault>(digits / 10))) +
                     ", out: " + std::string(to_string(static_cast<Fault>(digits % 10))) + ")";
}

std::string number_text(NodeMask wide, std::string_view how) {
    auto number = static_cast<std::uint64_t>(wide);
    if (how.starts_with("high") || how.starts_with("low")) {
        number = how.starts_with("high") ? number >> 32U : number & 0xFFFFFFFFU;
        const std::size_t colon = how.find(':');
        how = colon == std::string_view::npos ? "" : how.substr(colon + 1);
    }
    if (how == "nodes") {
        return members_text(wide);
    }
    if (how == "obstacle") {
        return cfs::to_string(static_cast<cfs::Obstacle>(number));
    }
    if (how == "paths") {
        return path_faults_text(number);
    }
    return how.empty() ? std::to_string(number) : word_at(how, number);
}

std::string field_text(const TraceLine& line, std::string_view field) {
    if (field == "ring") {
        return text(line.ring);
    }
    if (field == "detail") {
        return line.detail;
    }
    const std::array numbers{line.a, line.b, line.c};
    return number_text(numbers.at(static_cast<std::size_t>(field.front() - 'a')),
                       field.substr(std::min<std::size_t>(field.size(), 2)));
}

}  // namespace

std::string format(Instant at, const std::string& sentence) {
    const std::chrono::duration<double> seconds = at.time_since_epoch();
    return totem::text("{:11.6f} s  {}", seconds.count(), sentence);
}

std::string format(const TraceLine& line) {
    std::string_view rest = line.sentence;
    // A sentence that begins with a capital letter is about the world, not about a node.
    const bool of_node = rest.front() < 'A' || rest.front() > 'Z';
    std::string out = of_node ? totem::text("node {}: ", line.where.node + 1) : "";
    for (std::size_t open = rest.find('{'); open != std::string_view::npos; open = rest.find('{')) {
        const std::size_t close = rest.find('}', open);
        out.append(rest.substr(0, open))
            .append(field_text(line, rest.substr(open + 1, close - open - 1)));
        rest.remove_prefix(close + 1);
    }
    return format(line.where.at, out.append(rest));
}

}  // namespace sim
