#include "pvecm/guests/plan.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "cfs/core/tree/types.h"
#include "pvecm/guests/consequences.h"
#include "pvecm/guests/definitions.h"
#include "pvecm/guests/firewall.h"
#include "pvecm/guests/named_files.h"
#include "pvecm/guests/storages.h"
#include "pvecm/guests/used_ids.h"

namespace pvecm::guests {

namespace {

// Two guests of one id on one node or one shared storage may have their disks side by side.
constexpr const char* kSpareDisks = ", but destroy no unreferenced disks, which may be the other's";

void append(Lines& lines, const Lines& more) {
    std::ranges::copy_if(more, std::back_inserter(lines), [&](const std::string& line) {
        return std::ranges::count(lines, line) == 0;
    });
}

bool differs(const std::string& path, const Sides& sides) {
    return text_of(sides.cluster, path) != text_of(sides.own, path);
}

std::map<std::string, Guest> holders_in(const Files& files) {
    std::map<std::string, Guest> holders;
    for (const Guest& guest : guests_in(files)) {
        holders.emplace(guest.id, guest);
    }
    return holders;
}

std::multimap<std::string, Guest> guests_by_uid(const Files& files) {
    std::multimap<std::string, Guest> guests;
    for (const Guest& guest : guests_in(files)) {
        guests.emplace(uid_of(guest, files), guest);
    }
    guests.erase("");
    return guests;
}

std::string other_rules_text(const std::string& path) {
    return "would get other firewall rules. Make the cluster's " + path +
           " equal to this node's, or remove it if this node has none";
}

Lines missing_files_of(const Guest& guest, const Sides& sides) {
    std::set<std::string> needed = files_named(settings_of(guest, sides.own), sides);
    needed.insert(guest.firewall_path());
    std::erase_if(needed, [&](const std::string& path) {
        return !sides.own.contains(path) || sides.cluster.contains(path);
    });
    return {needed.begin(), needed.end()};
}

class JoinPlanner {
  public:
    explicit JoinPlanner(const Sides& sides)
        : sides_(sides),
          firewalls_(sides),
          holders_(holders_in(sides.cluster)),
          by_uid_(guests_by_uid(sides.cluster)) {}

    Plan run(const Arrived& arrived) {
        const std::vector<Guest> guests = guests_in(sides_.own, sides_.node);
        list_guests(guests);
        if (!arrived.files) {
            plan_storages(sides_, guests, plan_);
            plan_node_directory();
            plan_used_ids();
            plan_.files_fit = plan_.problems.empty();
        }
        for (const Guest& guest : guests) {
            if (!arrived.guests.contains(guest.id)) {
                plan_guest(guest);
            }
        }
        Lines notes = consequences_for(guests, sides_);
        append(notes, firewalls_.notes(guests));
        plan_.notes.insert(plan_.notes.begin(), notes.begin(), notes.end());
        list_files_left();
        if (!plan_.files_fit) {
            plan_.files.clear();
            plan_.guests.clear();
        }
        return std::move(plan_);
    }

  private:
    void list_guests(const std::vector<Guest>& guests) {
        Lines ids;
        Lines with_rules;
        for (const Guest& guest : guests) {
            of_guests_.insert({guest.path, guest.firewall_path()});
            ids.push_back(guest.id);
            if (sides_.own.contains(guest.firewall_path())) {
                with_rules.push_back(guest.id);
            }
        }
        plan_.taken.push_back("guests: " + (ids.empty() ? "none" : joined(ids)));
        if (!with_rules.empty()) {
            plan_.taken.push_back("firewall rules of guests: " + joined(with_rules));
        }
    }

    void plan_node_directory() {
        Lines missing;
        Lines problems = compare_files(node_files(sides_), sides_, missing);
        const std::string rules = sides_.directory() + "host.fw";
        if (sides_.own.contains(rules)) {
            append(problems, firewalls_.problems(FirewallFile(sides_.own.at(rules), true)));
        } else if (sides_.cluster.contains(rules)) {
            problems.push_back(other_rules_text(rules));
        }
        for (const std::string& problem : problems) {
            plan_.problems.push_back("this node " + problem);
        }
        for (std::string& path : missing) {
            plan_.files.emplace(path, sides_.own.at(path));
            path = shown(path);
        }
        if (!missing.empty()) {
            plan_.taken.push_back("its own files: " + joined(missing));
        }
    }

    void plan_used_ids() {
        const std::string file(kUsedIdsFile);
        const std::string_view theirs = text_of(sides_.cluster, file);
        const std::string merged = merged_used_ids(text_of(sides_.own, file), theirs);
        plan_.merges_used_ids = merged != merged_used_ids({}, theirs);
        if (plan_.merges_used_ids && merged.size() > cfs::Limits{}.file_bytes_max) {
            plan_.problems.push_back(file +
                                     " would grow beyond 1 MiB. Replace this node's lines with "
                                     "fewer, wider ranges");
        } else if (plan_.merges_used_ids) {
            plan_.taken.push_back("the ids that its guests have had, for " + file);
        }
    }

    void plan_guest(Guest guest) {
        Lines problems = id_problems(guest);
        append(problems, uid_problems(guest));
        const std::string rules = guest.firewall_path();
        append(problems, firewalls_.problems(FirewallFile(text_of(sides_.own, rules))));
        append(problems, resource_problems(guest, sides_));
        for (const std::string& bridge : bridges_of(guest, sides_.own)) {
            append(problems, vnet_problems(bridge, sides_));
            append(problems, vnet_firewall_problems("sdn/firewall/" + bridge + ".fw"));
        }
        const auto named = files_named(settings_of(guest, sides_.own), sides_);
        append(problems, compare_files(named, sides_, guest.files));
        of_guests_.insert(named.begin(), named.end());
        if (!guest.files.empty()) {
            plan_.taken.push_back("files of guest " + guest.id + ": " + joined(guest.files));
        }
        if (sides_.own.contains(rules) && !sides_.cluster.contains(rules)) {
            guest.files.push_back(rules);
        }
        for (const std::string& problem : problems) {
            plan_.problems.push_back("guest " + guest.id + ' ' + problem);
        }
        if (problems.empty() && holders_.contains(guest.id)) {
            plan_.present.push_back(guest.id);
            for (const std::string& path : guest.files) {
                plan_.files.emplace(path, sides_.own.at(path));
            }
        } else if (problems.empty()) {
            plan_.guests.push_back(std::move(guest));
        }
    }

    [[nodiscard]] Lines id_problems(const Guest& guest) const {
        const auto holder = holders_.find(guest.id);
        const bool held = holder != holders_.end();
        if (held && (holder->second.path != guest.path || differs(guest.path, sides_))) {
            return {"has an id that the cluster uses for " + holder->second.path +
                    ". If that is the same guest, as after renaming this node, delete only that "
                    "file. Otherwise remove one of the two, or restore it under a free id" +
                    kSpareDisks};
        }
        const std::string rules = guest.firewall_path();
        const bool has_rules = sides_.own.contains(rules);
        if (sides_.cluster.contains(rules) ? !has_rules || differs(rules, sides_)
                                           : held && has_rules) {
            return {other_rules_text(rules)};
        }
        return {};
    }

    // A holder of the same id is this guest itself, or a problem already. A guest that has arrived
    // from this node shared its uid before the join too.
    [[nodiscard]] Lines uid_problems(const Guest& guest) const {
        const auto [first, end] = by_uid_.equal_range(uid_of(guest, sides_.own));
        for (const auto& [uid, other] : std::ranges::subrange(first, end)) {
            if (other.id != guest.id && uid_of(other, sides_.own) != uid) {
                return {"has the same uid as the cluster's guest " + other.id +
                        ", so backup tools would take them for one. Remove uid=" + uid +
                        " from the line meta of one of the two. Proxmox VE gives it a new one"};
            }
        }
        return {};
    }

    [[nodiscard]] Lines vnet_firewall_problems(const std::string& path) const {
        return differs(path, sides_) ? Lines{other_rules_text(path)}
                                     : firewalls_.problems(FirewallFile(text_of(sides_.own, path)));
    }

    [[nodiscard]] std::string shown(const std::string& path) const {
        const std::string directory = sides_.directory();
        return path.starts_with(directory) ? "local/" + path.substr(directory.size()) : path;
    }

    void list_files_left() {
        std::map<std::string_view, Lines> by_purpose;
        for (const auto& [path, text] : sides_.own) {
            const bool same = sides_.cluster.contains(path) && !differs(path, sides_);
            if (!same && !of_guests_.contains(path) && !plan_.files.contains(path) &&
                path != kStorageFile && path != kUsedIdsFile && !is_generated(path)) {
                const std::string_view purpose = purpose_of(path);
                by_purpose[purpose.empty() ? "other files" : purpose].push_back(shown(path));
            }
        }
        for (const auto& [purpose, paths] : by_purpose) {
            plan_.left.push_back(std::string(purpose) + ": " + joined(paths));
        }
    }

    const Sides& sides_;
    Firewalls firewalls_;
    std::map<std::string, Guest> holders_;      // the cluster's guests, by id
    std::multimap<std::string, Guest> by_uid_;  // those of them that have a uid
    std::set<std::string> of_guests_;           // paths
    Plan plan_;
};

}  // namespace

Plan plan_join(const Sides& sides, const Arrived& arrived) {
    return JoinPlanner(sides).run(arrived);
}

Plan plan_return(const Sides& sides, const Arrived& arrived) {
    const std::map<std::string, Guest> holders = holders_in(sides.cluster);
    Plan plan;
    Lines twice;
    for (Guest guest : guests_in(sides.own, sides.node)) {
        const auto holder = holders.find(guest.id);
        if (arrived.guests.contains(guest.id)) {
            continue;
        }
        if (holder == holders.end()) {
            guest.files = missing_files_of(guest, sides);
            plan.guests.push_back(guest);
        } else if (holder->second.path != guest.path || differs(guest.path, sides)) {
            twice.push_back("guest " + guest.id +
                            " exists twice, from before the join and from since. Remove the one "
                            "that is in /etc/pve now, or restore it under a free id" +
                            kSpareDisks);
        }
    }
    if (!plan.guests.empty()) {
        plan_storages(sides, plan.guests, plan);
    }
    plan.problems = twice;
    return plan;
}

Files paths_to_compare(const Files& own, const std::string& node) {
    Files paths;
    for (const auto& [path, text] : own) {
        const auto guest = Guest::at(path);
        if (guest ? guest->node == node : !is_generated(path)) {
            paths.emplace(path, "");
        }
    }
    return paths;
}

Files compared_part(const Files& cluster, const Files& own_paths) {
    Files part;
    for (const auto& [path, text] : cluster) {
        if (own_paths.contains(path) || path.starts_with("sdn/") ||
            (path.starts_with("priv/storage/") && path.ends_with(".enc")) ||
            is_one_of(path,
                      "storage.cfg ceph.conf firewall/cluster.fw user.cfg jobs.cfg vzdump.cron "
                      "replication.cfg ha/resources.cfg")) {
            part.emplace(path, text);
        } else if (const auto guest = Guest::at(path)) {
            const std::string uid = uid_of(*guest, cluster);
            part.emplace(path, uid.empty() ? "" : "meta: uid=" + uid + '\n');
        } else if (path.ends_with(".fw")) {
            part.emplace(path, "");  // only that it exists matters
        }
    }
    return part;
}

}  // namespace pvecm::guests
