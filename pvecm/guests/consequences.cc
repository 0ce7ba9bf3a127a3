#include "pvecm/guests/consequences.h"

#include <algorithm>

#include "totem/core/text.h"

namespace pvecm::guests {

namespace {

// The ids of the guests that have something, by its description, such as "the pool 'web'".
using Ties = std::map<std::string, std::set<std::string>>;

std::string pool_text(const std::string& name) { return "the pool '" + name + '\''; }

void tie(Ties& ties, const std::string& what, const Lines& ids) {
    ties[what].insert(ids.begin(), ids.end());
}

// The first four, also empty ones.
Lines fields_of(std::string_view line) {
    Lines fields(4);
    for (std::string& field : fields) {
        field = line.substr(0, line.find(':'));
        line.remove_prefix(std::min(field.size() + 1, line.size()));
    }
    return fields;
}

// The lines "pool:NAME:COMMENT:IDS:STORAGES:" and "acl:PROPAGATE:PATHS:USERS:ROLES:".
void add_pool_or_permission(const Lines& fields, Ties& ties) {
    if (fields[0] == "pool") {
        tie(ties, pool_text(fields[1]), split(fields[3], ",; "));
    }
    for (const std::string& path : split(fields[0] == "acl" ? fields[2] : "", ",; ")) {
        if (path.starts_with("/vms/")) {
            tie(ties, "the permissions of " + fields[3], {split(path, "/").back()});
        }
    }
}

void add_option(const std::string& word, Section& job) {
    if (word.starts_with("--")) {
        job.properties.push_back({word.substr(2), ""});
    } else {
        std::string& value = job.properties.back().value;
        value += value.empty() ? word : ',' + word;
    }
}

// Older releases wrote lines such as "0 2 * * * root vzdump 100 101 --storage pbs".
Sections cron_jobs(const Files& files) {
    constexpr std::ptrdiff_t kTimeFields = 5;
    Sections jobs;
    for (const std::string_view line : lines_of(text_of(files, "vzdump.cron"))) {
        const Lines words = split(line, " \t\r'");
        const auto program = std::ranges::find(words, "vzdump");
        if (program == words.end() || program - words.begin() < kTimeFields ||
            words[0].starts_with('#')) {
            continue;
        }
        const Lines schedule(words.begin(), words.begin() + kTimeFields);
        Section job{"vzdump", {{"schedule", joined(schedule, " ")}, {"vmid", ""}}};
        for (auto word = program + 1; word != words.end(); ++word) {
            add_option(*word, job);
        }
        jobs.emplace(totem::text("vzdump.cron:{}", jobs.size() + 1), job);
    }
    return jobs;
}

void add_backup_job(const std::string& name, const Section& job, const Lines& all, Ties& ties) {
    Lines ids = split(job.value("vmid"), ",; ");
    if (job.has_on("all") || job.find("exclude") != nullptr) {
        std::ranges::copy_if(all, std::back_inserter(ids), [&](const std::string& id) {
            return !is_one_of(id, job.value("exclude"));
        });
    }
    std::ranges::copy(ties[pool_text(job.value("pool"))], std::back_inserter(ids));
    const std::string storage = job.value("storage");
    const std::string details(
        trimmed(job.value("schedule") + (storage.empty() ? "" : " to " + storage)));
    tie(ties, "the backup job '" + name + '\'' + (details.empty() ? "" : " (" + details + ')'),
        ids);
}

// `all` are the ids of the guests on `node`.
Ties ties_in(const Files& files, const std::string& node, const Lines& all) {
    Ties ties;
    const auto sections = [&](const std::string& path) {
        auto parsed = parse_sections(text_of(files, path), true);
        if (!parsed) {
            tie(ties, "whatever the invalid " + path + " says (" + parsed.error() + ')', all);
        }
        return parsed ? std::move(*parsed) : Sections{};
    };
    for (const std::string_view line : lines_of(text_of(files, "user.cfg"))) {
        add_pool_or_permission(fields_of(trimmed(line)), ties);
    }
    Sections jobs = sections("jobs.cfg");
    jobs.merge(cron_jobs(files));
    for (const auto& [name, job] : jobs) {
        if (job.type == "vzdump" && is_on(job.value("enabled")) &&
            (job.value("node").empty() || job.value("node") == node)) {
            add_backup_job(name, job, all, ties);
        }
    }
    for (const auto& [id, resource] : sections("ha/resources.cfg")) {
        tie(ties, "the protection of HA", {id});
    }
    for (const auto& [name, job] : sections("replication.cfg")) {
        tie(ties, "the replication to " + job.value("target"), {name.substr(0, name.find('-'))});
    }
    const Lines ipam = split(text_of(files, "sdn/pve-ipam-state.json"), "{}\":, \n");
    for (std::size_t i = 1; i < ipam.size(); ++i) {
        if (ipam[i - 1] == "vmid") {
            tie(ties, "the addresses that SDN has reserved", {ipam[i]});
        }
    }
    return ties;
}

// A line for each tie of `first` that `second` lacks, such as "guest 100 loses ...".
Lines only_in(const Ties& first, Ties second, const Lines& all, const std::string& verb) {
    Lines lines;
    for (const auto& [what, tied] : first) {
        Lines ids;
        const std::set<std::string>& here = tied;
        const std::set<std::string>& there = second[what];
        std::ranges::copy_if(all, std::back_inserter(ids), [&](const std::string& id) {
            return here.contains(id) && !there.contains(id);
        });
        if (ids.size() == 1) {
            lines.push_back(totem::text("guest {} {}s {}", ids[0], verb, what));
        } else if (!ids.empty()) {
            lines.push_back(totem::text("guests {} {} {}", joined(ids), verb, what));
        }
    }
    return lines;
}

}  // namespace

Lines consequences_for(const std::vector<Guest>& guests, const Sides& sides) {
    Lines all;
    std::ranges::transform(guests, std::back_inserter(all), &Guest::id);
    const Ties own = ties_in(sides.own, sides.node, all);
    const Ties theirs = ties_in(sides.cluster, sides.node, all);
    Lines lines = only_in(own, theirs, all, "lose");
    for (const std::string& line : only_in(theirs, own, all, "get")) {
        lines.push_back(line + " from the cluster");
    }
    return lines;
}

}  // namespace pvecm::guests
