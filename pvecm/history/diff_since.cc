// `pvecm diff -since`: all that differs from a moment, and what the history cannot show of that.
#include <algorithm>
#include <map>
#include <ranges>
#include <span>
#include <utility>

#include "cfs/backup/tree_stream.h"
#include "cfs/core/tree/access.h"
#include "pvecm/backup/snapshot.h"
#include "pvecm/history/history_run.h"
#include "pvecm/history/unified_diff.h"

namespace pvecm::history {

namespace {

struct Omission {
    const char* reason;  // in JSON
    const char* heading;
};

constexpr Omission kPriv{"priv", "Changed in priv, which keeps no old content"};
constexpr Omission kExpired{"expired", "Changed, but the content is not kept"};
constexpr Omission kGap{"gap", "The history has a gap, so these may differ in other ways"};
constexpr Omission kMode{"mode", "The mode has changed"};
constexpr Omission kEmpty{"empty", "Created or removed, and empty"};

// So much is compared by one run of diff(1).
constexpr std::size_t kBatchFiles = 2000;
constexpr std::size_t kBatchBytes = std::size_t{4} << 20U;
// From so many files on, one snapshot is quicker than two questions about each.
constexpr std::size_t kFilesWorthSnapshot = 100;

// What a history has of one file since the moment.
struct Changes {
    std::optional<FileVersion> oldest;
    std::optional<FileVersion> newest;
    std::optional<FileVersion> gap;
    bool exact = true;  // all of its changes

    // Then the oldest recorded change did not start from the file as it was at the moment.
    [[nodiscard]] bool begins_in_gap() const {
        return !oldest || (gap && gap->number < oldest->number);
    }
    [[nodiscard]] bool begins_exactly() const { return !begins_in_gap() && oldest->exact; }
};

// What one node's history has.
struct Listing {
    std::map<std::string, Changes> files;  // by path
    std::string problem;                   // why it records nothing now
    std::string gaps_error;                // why its gaps and `begins` are not known
    std::optional<std::uint64_t> begins;
};

Cfsd::Result<Listing> list_changes(const FileHistory& history, const std::string& path,
                                   const cfs::control::HistoryFilter& filter) {
    Listing listing;
    const auto problem = history.search(path, filter, [&](const FileVersion& version) {
        if (passes(version, filter) && version.action != cfs::control::action::kFound) {
            Changes& changes = listing.files[version.path];
            changes.newest = changes.newest.value_or(version);
            changes.oldest = version;
            changes.exact = changes.exact && version.exact;
        }
        return true;
    });
    if (!problem) {
        return std::unexpected{problem.error()};
    }
    listing.problem = *problem;
    const auto gaps = history.gaps(path, filter.since);
    if (!gaps) {
        listing.gaps_error = gaps.error().text;
        return listing;
    }
    listing.begins = gaps->begins;
    for (const FileVersion& version : gaps->versions) {
        listing.files[version.path].gap = version;
    }
    return listing;
}

// Takes each file from the history that reaches back furthest. An inexact version in another
// history may have undone changes that the cluster never had, so that file's record does not count.
void take_older_records(Listing& own, const Listing& other) {
    own.begins = std::min(*own.begins, *other.begins);
    for (const auto& [path, changes] : other.files) {
        if (!changes.exact || changes.gap) {
            continue;
        }
        Changes& best = own.files[path];
        if (!best.begins_exactly() || changes.oldest->number < best.oldest->number) {
            best = changes;
        }
    }
}

bool any_lists(const std::vector<Listing>& listings, const std::string& path) {
    return std::ranges::any_of(listings,
                               [&](const Listing& each) { return each.files.contains(path); });
}

void fill_gaps(Listing& own, const std::vector<Listing>& others, std::uint64_t since) {
    const auto has_watched = [since](const Listing& other) {
        return other.begins && *other.begins <= since && other.problem.empty();
    };
    if (std::ranges::any_of(others, has_watched)) {
        // This node has only learned late of these changes, which were made before the moment.
        std::erase_if(own.files, [&](const auto& file) {
            return !file.second.begins_exactly() && !any_lists(others, file.first);
        });
    }
    for (const Listing& other : others) {
        if (own.begins && other.begins) {
            take_older_records(own, other);
        }
    }
}

class DiffSince {
  public:
    explicit DiffSince(const Run& run) : run_(&run), json_(run.values.flag("json")) {}

    int print(const std::string& path) {
        const auto files = collect(path);
        if (!files) {
            return run_->fail(files.error().text);
        }
        if (const int status = files->empty() ? run_->check_known(path) : kDone; status != kDone) {
            return status;
        }
        if (const auto done = compare_all(*files); !done) {
            return run_->fail(done.error().text);
        }
        Json json{{"since", run_->filter.since},
                  {"history_begins", begins_ ? Json(*begins_) : Json()},
                  {"files", std::move(files_)},
                  {"not_shown", omissions_json()}};
        if (!silence_.empty()) {
            json["only_own_history"] = true;
        }
        const int status = run_->print("", json);
        if (!json_) {
            print_notes();
        }
        run_->note_silence(silence_);
        return status;
    }

  private:
    Cfsd::Result<std::map<std::string, Changes>> collect(const std::string& path) {
        auto own = list_changes(run_->history, path, run_->filter);
        if (!own) {
            return std::unexpected{own.error()};
        }
        if (!own->problem.empty()) {
            run_->context.err << "Changes are not being recorded: " << own->problem << '\n';
        }
        if (!own->gaps_error.empty()) {
            run_->context.err << "Cannot tell where the history has gaps: " << own->gaps_error
                              << '\n';
        }
        std::vector<Listing> others;
        std::string errors = run_->history.silence();
        for (const FileHistory::Other& other : run_->history.others()) {
            if (auto listing = list_changes(run_->history.on(other.node), path, run_->filter)) {
                others.push_back(std::move(*listing));
            } else {
                errors += "\n    " + printable_path(listing.error().text);
            }
        }
        silence_ = others.empty() ? errors : "";
        fill_gaps(*own, others, run_->filter.since);
        begins_ = own->begins;
        return std::move(own->files);
    }

    Cfsd::Result<void> compare_all(const std::map<std::string, Changes>& files) {
        if (files.size() >= kFilesWorthSnapshot) {
            // Without it, the history gives the same answers.
            if (auto state = fetch_tree(run_->cfsd)) {
                snapshot_.emplace(std::move(*state));
            }
        }
        for (const auto& [file, changes] : files) {
            auto done = run_->context.out ? compare(file, changes) : Cfsd::Result<void>{};
            if (done && (batch_.size() >= kBatchFiles || batch_bytes_ >= kBatchBytes)) {
                done = print_batch();
            }
            if (!done) {
                return done;
            }
        }
        return batch_.empty() ? Cfsd::Result<void>{} : print_batch();
    }

    // The content of `version`, if the snapshot shows that the file still has it.
    [[nodiscard]] std::optional<FileContent> still_current(const FileVersion& version) const {
        if (!snapshot_) {
            return std::nullopt;
        }
        const cfs::EntryRef entry = snapshot_->tree().resolve(version.path);
        if (!entry || entry->is_directory()) {
            return version.exists ? std::nullopt : std::optional(FileContent{version, {}});
        }
        if (cfs::hex_of(entry->content.digest()) != version.digest ||
            entry->owner_only != version.owner_only) {
            return std::nullopt;
        }
        FileContent content{version, std::string(entry->content.size(), '\0')};
        entry->content.read(0, std::as_writable_bytes(std::span(content.bytes)));
        return content;
    }

    Cfsd::Result<void> compare(const std::string& path, const Changes& changes) {
        if (!changes.begins_exactly()) {
            omit(kGap, path);
        }
        if (changes.begins_in_gap()) {
            return {};
        }
        // The newest version may have an earlier time. It fails if a directory has the name now.
        std::optional<FileContent> current = still_current(*changes.newest);
        const auto found = current ? Cfsd::Result<FileVersion>(current->version)
                                   : run_->history.on(changes.newest->holder).find_own(path, {});
        const FileVersion now = found ? *found : *changes.newest;
        const bool existed = changes.oldest->action != cfs::control::action::kCreated &&
                             changes.oldest->action != cfs::control::action::kMovedHere;
        if (!existed && !now.exists) {
            return {};
        }
        if (cfs::is_private(path)) {
            omit(kPriv, path);
        } else if ((existed && changes.oldest->previous == 0) || (now.exists && !now.readable)) {
            omit(kExpired, path);
        } else {
            return show(*changes.oldest,
                        current ? Cfsd::Result<FileContent>(*current) : run_->history.read(now));
        }
        return {};
    }

    Cfsd::Result<void> show(const FileVersion& oldest, const Cfsd::Result<FileContent>& to) {
        const auto change = to ? run_->history.own_change_of(oldest) : std::unexpected{to.error()};
        if (!change) {
            return std::unexpected{change.error()};
        }
        const FileContent& from = change->before;
        const FileVersion& now = to->version;
        if (from.version.exists && now.exists &&
            run_->is_closed(from.version) != run_->is_closed(now)) {
            omit(kMode, now.path);
        }
        if (from.bytes != to->bytes) {
            batch_.push_back({from, *to});
            batch_bytes_ += from.bytes.size() + to->bytes.size();
        } else if (from.version.exists != now.exists) {
            omit(kEmpty, now.path);
        }
        return {};
    }

    Cfsd::Result<void> print_batch() {
        const auto diffs = unified_diffs(run_->context, batch_);
        if (!diffs) {
            return std::unexpected{diffs.error()};
        }
        for (const auto& [pair, text] : std::views::zip(batch_, *diffs)) {
            const FileVersion& from = pair.from.version;
            if (json_) {
                files_.push_back({{"from", from.exists ? run_->json_of(from) : Json()},
                                  {"to", run_->json_of(pair.to.version)},
                                  {"diff", text}});
            } else {
                run_->context.out << text;
            }
        }
        differs_ = true;
        batch_.clear();
        batch_bytes_ = 0;
        return {};
    }

    void omit(const Omission& omission, const std::string& path) {
        omissions_.emplace_back(&omission, path);
    }

    [[nodiscard]] Json omissions_json() const {
        Json list = Json::array();
        for (const auto& [omission, path] : omissions_) {
            list.push_back({{"path", path}, {"reason", omission->reason}});
        }
        return list;
    }

    void print_notes() const {
        std::ostream& err = run_->context.err;
        for (const Omission* kind : {&kMode, &kEmpty, &kPriv, &kExpired, &kGap}) {
            std::string paths;
            for (const auto& [omission, path] : omissions_) {
                paths += omission == kind ? "    " + file_label(path) + '\n' : "";
            }
            err << (paths.empty() ? "" : kind->heading + (":\n" + paths));
        }
        if (begins_ && *begins_ > run_->filter.since) {
            err << "The history has no changes from before " << file_time_text(*begins_) << ".\n";
        }
        if (!differs_ && omissions_.empty()) {
            err << "Nothing differs from " << file_time_text(run_->filter.since) << ".\n";
        }
    }

    const Run* run_;
    bool json_;
    std::optional<std::uint64_t> begins_;
    std::string silence_;  // as in FileHistory
    std::optional<cfs::State> snapshot_;
    std::vector<ContentPair> batch_;  // differ, and are not printed yet
    std::size_t batch_bytes_ = 0;
    bool differs_ = false;
    Json files_ = Json::array();
    std::vector<std::pair<const Omission*, std::string>> omissions_;
};

}  // namespace

int print_diff_since(Run& run) {
    const Named named = run.named.empty() ? Named{} : run.named.front();
    if (named.number || run.named.size() > 1 || run.values.flag("change")) {
        return run.fail("-since takes at most one path, without @N and -change", kFailed);
    }
    return DiffSince(run).print(named.path);
}

}  // namespace pvecm::history
