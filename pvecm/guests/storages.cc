#include "pvecm/guests/storages.h"

#include <algorithm>
#include <functional>

#include "pvecm/guests/named_files.h"
#include "pvecm/guests/storage_place.h"
#include "pvecm/guests/storage_types.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace pvecm::guests {

namespace {

bool is_storage_secret(std::string_view path) {
    return path.starts_with("priv/storage/") || path.starts_with("priv/ceph/") ||
           path.starts_with("priv/zfs/") || (path.starts_with("priv/") && path.ends_with(".cred"));
}

// Proxmox VE has the storage "local" on every node, whatever the file says.
totem::Result<Sections> storages_of(const Files& files) {
    auto storages = parse_sections(text_of(files, kStorageFile), true);
    if (storages) {
        storages->try_emplace("local",
                              Section{"dir",
                                      {{"path", "/var/lib/vz"},
                                       {"content", "backup,images,iso,rootdir,snippets,vztmpl"}}});
        std::erase_if(storages->at("local").properties,
                      [](const Property& property) { return property.key == "nodes"; });
    }
    return storages;
}

class StorageMerge {
  public:
    StorageMerge(const Sides& sides, Sections own, Sections theirs, Plan& plan)
        : sides_(sides), own_(std::move(own)), theirs_(std::move(theirs)), plan_(plan) {}

    void note_volumes(const Guest& guest) {
        for (const auto& [storage, content] : volumes_of(guest, sides_.own)) {
            users_[storage][content].push_back(guest.id);
        }
    }

    void run() {
        for (const auto& [name, own] : own_) {
            if (own.applies_to(sides_.node)) {
                merge(name, own);
            } else {
                plan_.left.push_back("storage '" + name + "', which is for other nodes");
            }
        }
        for (const auto& [name, theirs] : theirs_) {
            if (!own_.contains(name) && theirs.applies_to(sides_.node) && is_local(theirs) &&
                !theirs.has_on("shared") && !theirs.has_on("disable")) {
                warn_of_local_storage(name, theirs);
            }
        }
        finish();
    }

  private:
    void merge(const std::string& name, const Section& own) {
        const auto theirs = theirs_.find(name);
        if (type_of(own).access == Access::kCeph && own.find("monhost") == nullptr &&
            text_of(sides_.own, "ceph.conf") != text_of(sides_.cluster, "ceph.conf")) {
            refuse(name,
                   "is in this node's own Ceph cluster, whose ceph.conf cannot come along. Move "
                   "its volumes to another storage, and remove it");
        } else if (theirs == theirs_.end()) {
            if (check_other_names(name, own)) {
                add(name, own);
            }
        } else if (settings_text(own) != settings_text(theirs->second)) {
            refuse(name, "means two things: (" + settings_text(own) + ") here, and (" +
                             settings_text(theirs->second) + ") in the cluster. " +
                             remedy_for_difference(name, theirs->second));
        } else if (check_other_names(name, theirs->second)) {
            share(name, own, theirs->second);
        }
    }

    // A new name helps only if the places differ. Otherwise one place would have two names.
    std::string remedy_for_difference(const std::string& name, const Section& theirs) {
        const Likeness likeness = compare_places(own_.at(name), theirs, sides_);
        if (likeness == Likeness::kSame || likeness == Likeness::kExported || name == "local") {
            return "Make the two entries equal, by editing storage.cfg on the side whose volumes "
                   "do not depend on the difference";
        }
        if (likeness == Likeness::kPossible) {
            return "If that is one place, make the two entries equal. Otherwise give it a new "
                   "name" +
                   how_to_rename(name);
        }
        return (likeness == Likeness::kOtherServer
                    ? "If that is one server, write it alike on both sides. Otherwise give it a "
                      "new name"
                    : "Give it a new name") +
               how_to_rename(name);
    }

    std::string how_to_rename(const std::string& name) {
        std::set<std::string> ids;
        for (const auto& [content, users] : users_[name]) {
            ids.insert(users.begin(), users.end());
        }
        const std::string guests = joined(ids);
        return " on this node: in storage.cfg, in its mount point and its files in priv if it has "
               "any" +
               (ids.empty()
                    ? ""
                    : ", and in the configuration of guest " + guests + ", after a shutdown");
    }

    // Compares `storage`, as it will be in the cluster, with the cluster's others on this node.
    bool check_other_names(const std::string& name, const Section& storage) {
        const std::size_t before = plan_.problems.size();
        for (const auto& [other, theirs] : theirs_) {
            if (other != name) {
                check_pair(name, storage, other);
            }
        }
        return plan_.problems.size() == before;
    }

    void check_pair(const std::string& name, const Section& storage, const std::string& other) {
        const Section& theirs = theirs_.at(other);
        const auto own = own_.find(other);
        const bool has_both = own != own_.end() && own->second.applies_to(sides_.node);
        const bool nothing_new = has_both && theirs_.contains(name) && holds_disks(own->second) &&
                                 holds_disks(own_.at(name));
        const bool disks = holds_disks(storage) && holds_disks(theirs) && !nothing_new;
        const Likeness likeness =
            disks ? compare_places(own_.at(name), theirs, sides_) : Likeness::kDifferent;
        const bool both_here = has_both || theirs.applies_to(sides_.node);
        if (likeness == Likeness::kPossible || (likeness == Likeness::kExported && !both_here)) {
            warn_of_second_name(name, other);
        }
        if (!both_here) {
            return;
        }
        // Two storages that are mounted in one place would hide each other.
        const bool hides =
            !has_both && !theirs_.contains(name) && !(is_local(storage) && is_local(theirs)) &&
            !storage.value("path").empty() && storage.value("path") == theirs.value("path");
        if (likeness == Likeness::kSame || likeness == Likeness::kExported) {
            refuse_second_name(name, other);
        } else if (hides) {
            refuse(name,
                   "has the same path as the cluster's storage '" + other + "'. Give it another");
        } else if (likeness == Likeness::kOtherServer) {
            doubt_second_name(name, other, has_both || theirs_.contains(name));
        }
    }

    void refuse_second_name(const std::string& name, const std::string& other) {
        std::string remedy = "Give it the name '" + other + '\'' + how_to_rename(name);
        if (theirs_.contains(name)) {
            remedy =
                "In the cluster, let only one of the two hold disks on this node, with pvesm set";
        } else if (own_.contains(other) &&
                   settings_text(own_.at(other)) == settings_text(theirs_.at(other))) {
            remedy = "Shut its guests down, write '" + other +
                     "' in their configuration instead, and remove it from this node";
        } else if (own_.at(name).type != theirs_.at(other).type) {
            remedy += ". Then replace its entry in storage.cfg with the cluster's";
        }
        refuse(name, "is the cluster's storage '" + other +
                         "' under another name, so Proxmox VE would offer to delete disks that are "
                         "in use. " +
                         remedy);
    }

    void warn_of_second_name(const std::string& name, const std::string& other) {
        plan_.notes.push_back(
            "storage '" + name + "' and the cluster's '" + other +
            "' may be one place. If pvesm list shows the same disks in both, let only one hold "
            "disks, or Proxmox VE may delete a disk that is in use");
    }

    void warn_of_local_storage(const std::string& name, const Section& theirs) {
        plan_.notes.push_back("this node gets the cluster's storage '" + name + "' (" +
                              settings_text(theirs) + "). If it has no such disk, run: pvesm set " +
                              totem::shell_word(name) + " --nodes OTHER,NODES");
    }

    // `side_by_side`: this node or the cluster uses both already.
    void doubt_second_name(const std::string& name, const std::string& other, bool side_by_side) {
        const std::string doubt = "differs from the cluster's '" + other +
                                  "' only in its server. If that is one machine, Proxmox VE would "
                                  "offer to delete disks that are in use, so give ";
        if (side_by_side) {
            plan_.notes.push_back("storage '" + name + "' " + doubt + "both one name first");
        } else {
            refuse(name, doubt + "it the name and the server of '" + other + '\'' +
                             how_to_rename(name) + ". Otherwise run in the cluster: pvesm set " +
                             totem::shell_word(other) + " --nodes OTHER,NODES");
        }
    }

    void warn_of_backup_settings(const std::string& name, const Section& theirs) {
        const auto warn = [&](const std::string& key, const std::string& result) {
            const std::string value = theirs.value(key);
            if (!value.empty() && value != "keep-all=1" && value != own_.at(name).value(key)) {
                plan_.notes.push_back("storage '" + name + "' gets the cluster's " + key + ' ' +
                                      value + ", so " + result);
            }
        };
        warn("prune-backups", "the next backup may delete older ones");
        if (type_of(theirs).user_owns_backups) {
            warn("username", "backups fail until that user owns the older ones");
        }
    }

    void finish() {
        if (added_.empty() && node_lists_.empty()) {
            return;
        }
        std::string text(text_of(sides_.cluster, kStorageFile));
        for (const std::size_t end : node_lists_) {
            text.insert(end, ',' + sides_.node);
        }
        while (!added_.empty() && !text.empty() && !text.ends_with("\n\n")) {
            text += '\n';
        }
        plan_.files.emplace(kStorageFile, text + joined(added_, "\n"));
    }

    void refuse(const std::string& name, const std::string& why) {
        plan_.problems.push_back("storage '" + name + "' " + why);
    }

    // Names may contain dots, so "nas.old.pw" belongs to "nas.old" if there is such a storage.
    [[nodiscard]] bool is_secret_of(const std::string& path, const std::string& name) const {
        if (path.starts_with("priv/zfs/")) {
            return path.starts_with("priv/zfs/" + own_.at(name).value("portal") + "_id_rsa");
        }
        std::string stem = path.substr(path.rfind('/') + 1);
        for (std::size_t dot = 0; (dot = stem.rfind('.')) != std::string::npos;) {
            if (own_.contains(stem.erase(dot))) {
                return stem == name;
            }
        }
        return false;
    }

    void add(const std::string& name, const Section& own) {
        std::string text = own.type + ": " + name + '\n';
        for (const auto& [key, value, end] : own.properties) {
            text += key == "nodes"
                        ? ""
                        : totem::text("\t{}{}{}\n", key, value.empty() ? "" : " ", value);
        }
        added_.push_back(text + "\tnodes " + sides_.node + '\n');
        std::set<std::string> needed = files_named_by(own);
        for (const auto& [path, secret] : sides_.own) {
            if (is_storage_secret(path) && is_secret_of(path, name)) {
                needed.insert(path);
            }
        }
        Lines taken = take_files(name, needed);
        taken.insert(taken.begin(), "storage '" + name + "', limited to " + sides_.node);
        plan_.taken.push_back(joined(taken, ", with "));
    }

    [[nodiscard]] std::set<std::string> files_named_by(const Section& own) const {
        Lines values;
        for (const Property& property : own.properties) {
            // The storage's path may be /etc/pve itself.
            values.push_back(property.key == "path" ? property.value + "/snippets" : "");
            values.push_back(property.value);
        }
        return files_named(values, sides_);
    }

    // Returns those that the cluster lacks.
    Lines take_files(const std::string& name, const std::set<std::string>& paths) {
        Lines missing;
        for (const std::string& problem : compare_files(paths, sides_, missing)) {
            refuse(name, problem);
        }
        for (const std::string& path : missing) {
            plan_.files.emplace(path, sides_.own.at(path));
        }
        return missing;
    }

    // The cluster's settings will apply.
    void share(const std::string& name, const Section& own, const Section& theirs) {
        if (own.has_on("disable")) {
            return;
        }
        const std::string key = "priv/storage/" + name + ".enc";
        if (text_of(sides_.own, key) != text_of(sides_.cluster, key)) {
            refuse(name, "has another encryption key in the cluster. " +
                             (sides_.own.contains(key)
                                  ? "Give it a new name"
                                  : "Copy " + key + " from there, or give the storage a new name") +
                             how_to_rename(name));
        }
        if (!theirs.applies_to(sides_.node)) {
            node_lists_.insert(theirs.find("nodes")->end);
            plan_.taken.push_back("storage '" + name + "': " + sides_.node +
                                  " is added to its nodes");
        }
        if (const Lines paths = take_files(name, files_named_by(own)); !paths.empty()) {
            plan_.taken.push_back("files of storage '" + name + "': " + joined(paths));
        }
        warn_of_backup_settings(name, theirs);
        const bool off = theirs.has_on("disable");
        const Lines allowed = off ? Lines{} : expanded_content(content_of(theirs));
        for (const std::string& content : split(content_of(own), " \t,;")) {
            Lines lost = expanded_content(content);
            const auto kept = std::erase_if(
                lost, [&](const std::string& one) { return std::ranges::contains(allowed, one); });
            if (!lost.empty()) {
                lose(name, lost,
                     "holds '" + (kept == 0 ? content : joined(lost)) + "' here, but " +
                         (off ? "is disabled" : "does not allow that") + " in the cluster");
            }
        }
    }

    void lose(const std::string& name, const Lines& contents, const std::string& text) {
        Lines users;
        for (const std::string& content : contents) {
            std::ranges::copy_if(
                users_[name][content], std::back_inserter(users),
                [&](const std::string& id) { return !std::ranges::contains(users, id); });
        }
        if (users.empty()) {
            plan_.notes.push_back("storage '" + name + "' " + text);
        } else {
            refuse(name, text + ". Change that there with pvesm set, for guest " + joined(users));
        }
    }

    const Sides& sides_;
    Sections own_;
    Sections theirs_;
    Plan& plan_;
    std::map<std::string, std::map<std::string, Lines>> users_;  // guests, by storage and content
    Lines added_;                                                // new sections
    std::set<std::size_t, std::greater<>> node_lists_;  // the ends of those that gain this node
};

}  // namespace

void plan_storages(const Sides& sides, const std::vector<Guest>& guests, Plan& plan) {
    const auto own = storages_of(sides.own);
    const auto theirs = storages_of(sides.cluster);
    if (!own || !theirs) {
        plan.problems.push_back(own ? "the cluster's storage.cfg, " + theirs.error()
                                    : "this node's storage.cfg, " + own.error());
        return;
    }
    StorageMerge merge(sides, *own, *theirs, plan);
    for (const Guest& guest : guests) {
        merge.note_volumes(guest);
    }
    merge.run();
}

}  // namespace pvecm::guests
