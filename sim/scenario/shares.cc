#include "sim/scenario/shares.h"

#include <optional>
#include <sstream>

#include "sim/checkers/property_names.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace sim {

namespace {

// A prediction is a 99th percentile. One more seed may miss it, so that no seed fails by itself.
constexpr std::uint64_t kSeedsPerMiss = 100;

std::uint64_t total_of(const Occasions& occasions) {
    std::uint64_t total = occasions.checked;
    for (const auto& [cause, count] : occasions.excused) {
        total += count;
    }
    return total;
}

std::string share_text(std::string_view property, const Occasions& occasions) {
    const auto words = property_words(std::string(property));
    const std::uint64_t total = total_of(occasions);
    return totem::text("{}{}: checked {} of {} times ({} %)", property,
                       words ? " (" + words->name + ")" : "", occasions.checked, total,
                       100 * occasions.checked / total);
}

std::string command_text(std::string_view name, const CommandCount& count) {
    return totem::text("{}: carried out {} of {} times ({} %)", name, count.carried_out,
                       count.drawn, 100 * count.carried_out / count.drawn);
}

std::string unknown_floor_text(const std::string& name) {
    return totem::text("there is no property {}, and the commands are {}", name,
                       totem::joined(command_names()));
}

std::string below_text(std::uint32_t percent) {
    return totem::text(", below its floor of {} %", percent);
}

// These two return nothing if the floor is reached.
std::optional<std::string> property_shortfall(const Tally& tally, const std::string& property,
                                              std::uint32_t percent) {
    const auto row = tally.find(property);
    if (row == tally.end()) {
        return property + " has a floor, but no check of it was counted";
    }
    if (100 * row->second.checked < percent * total_of(row->second)) {
        return share_text(property, row->second) + below_text(percent);
    }
    return std::nullopt;
}

std::optional<std::string> command_shortfall(const CommandCounts& commands, const std::string& name,
                                             std::uint32_t percent) {
    const auto row = commands.find(name);
    if (row == commands.end()) {
        return name + " has a floor, but was never drawn";
    }
    if (100 * row->second.carried_out < percent * row->second.drawn) {
        return command_text(name, row->second) + below_text(percent);
    }
    return std::nullopt;
}

}  // namespace

totem::Result<Floors> parse_floors(std::string_view text) {
    Floors floors;
    std::istringstream list(std::string(text) + ',');
    for (std::string item; std::getline(list, item, ',');) {
        const std::size_t sign = item.find('=');
        const std::string property = item.substr(0, sign);
        if (floors.contains(property)) {
            return std::unexpected<std::string>{property + " may have only one floor"};
        }
        const std::string share = sign == std::string::npos ? "" : item.substr(sign + 1);
        floors[property] = totem::parse_number<std::uint32_t>(share).value_or(UINT32_MAX);
        if (floors[property] > 100) {
            return std::unexpected<std::string>{
                "must be properties or commands with a percentage from 0 to 100, as in "
                "Q17=60,S3=85"};
        }
        if (!property_words(property) && !is_command_name(property)) {
            return std::unexpected<std::string>{unknown_floor_text(property)};
        }
    }
    return floors;
}

void add_tally(Tally& sum, const Tally& more) {
    for (const auto& [property, occasions] : more) {
        sum[property].checked += occasions.checked;
        sum[property].seeds += occasions.seeds;
        sum[property].missed += occasions.missed;
        for (const auto& [cause, count] : occasions.excused) {
            sum[property].excused[cause] += count;
        }
    }
}

std::vector<std::string> share_lines(const Tally& tally) {
    std::vector<std::string> lines;
    for (const auto& [property, occasions] : tally) {
        std::string& line = lines.emplace_back(share_text(property, occasions));
        const char* separator = "; excused: ";
        for (const auto& [cause, count] : occasions.excused) {
            line.append(separator).append(std::to_string(count)).append(" by ").append(cause);
            separator = ", ";
        }
    }
    return lines;
}

std::vector<std::string> command_lines(const CommandCounts& commands) {
    std::vector<std::string> lines;
    for (const auto& [name, count] : commands) {
        lines.push_back(command_text(name, count));
    }
    return lines;
}

std::vector<std::string> shortfalls(const Tally& tally, const Floors& floors,
                                    const CommandCounts& commands) {
    std::vector<std::string> found;
    for (const auto& [name, percent] : floors) {
        if (const auto missed = is_command_name(name) ? command_shortfall(commands, name, percent)
                                                      : property_shortfall(tally, name, percent)) {
            found.push_back(*missed);
        }
    }
    for (const auto& [property, occasions] : tally) {
        if (occasions.missed > 1 + occasions.seeds / kSeedsPerMiss) {
            found.push_back(
                totem::text("prediction {} was missed by {} of {} seeds, which is too many",
                            property, occasions.missed, occasions.seeds));
        }
    }
    if (const auto row = tally.find("L19"); row != tally.end()) {
        const std::uint64_t total = total_of(row->second);
        const std::uint64_t late = total - row->second.checked;
        if (late > 1 + total / 20) {
            found.push_back(totem::text("L19: writes were late in {} of {} periods of random loss",
                                        late, total));
        }
    }
    return found;
}

}  // namespace sim
