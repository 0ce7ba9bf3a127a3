// `pvecm diff -since`: all that differs from a moment, and what the history cannot show of that.
#include <map>
#include <utility>

#include "cfs/core/tree/access.h"
#include "pvecm/history/history_run.h"
#include "pvecm/history/undo.h"

namespace pvecm::history {

namespace {

struct Omission {
    const char* reason;  // in JSON
    const char* heading;
};

constexpr Omission kPriv{"priv", "Changed in priv, which keeps no old content"};
constexpr Omission kExpired{"expired", "Changed, but the content is not kept"};
constexpr Omission kGap{"gap",
                        "This history has a gap, so these may differ in other ways. Try another "
                        "node with -node"};
constexpr Omission kMode{"mode", "The mode has changed"};
constexpr Omission kEmpty{"empty", "Created or removed, and empty"};

// What the history has of one file since the moment.
struct Changes {
    std::optional<FileVersion> oldest;
    std::optional<FileVersion> newest;
    std::optional<FileVersion> gap;
};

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
        for (const auto& [file, changes] : *files) {
            if (const auto error = run_->context.out ? compare(file, changes) : std::nullopt) {
                return run_->fail(error->text);
            }
        }
        const int status = run_->print("", {{"since", run_->filter.since},
                                            {"history_begins", begins_ ? Json(*begins_) : Json()},
                                            {"files", files_},
                                            {"not_shown", omissions_json()}});
        if (!json_) {
            print_notes();
        }
        return status;
    }

  private:
    using Error = cfs::control::Error;

    Cfsd::Result<std::map<std::string, Changes>> collect(const std::string& path) {
        std::map<std::string, Changes> files;
        const auto take = [&](const FileVersion& version) {
            if (passes(version, run_->filter) && version.action != cfs::control::action::kFound) {
                Changes& changes = files[version.path];
                changes.newest = changes.newest.value_or(version);
                changes.oldest = version;
            }
            return true;
        };
        const auto problem = run_->history.search(path, run_->filter, take);
        if (!problem) {
            return totem::Unexpected{problem.error()};
        }
        if (!problem->empty()) {
            run_->context.err << "Changes are not being recorded: " << *problem << '\n';
        }
        const auto gaps = run_->history.gaps(path, run_->filter.since);
        if (!gaps) {
            run_->context.err << "Cannot tell where the history has gaps: " << gaps.error().text
                              << '\n';
            return files;
        }
        begins_ = gaps->begins;
        for (const FileVersion& version : gaps->versions) {
            files[version.path].gap = version;
        }
        return files;
    }

    std::optional<Error> compare(const std::string& path, const Changes& changes) {
        // Then the oldest recorded change did not start from the file as it was at the moment.
        const bool begins_in_gap =
            !changes.oldest || (changes.gap && changes.gap->number < changes.oldest->number);
        if (begins_in_gap || !changes.oldest->exact) {
            omit(kGap, path);
        }
        if (begins_in_gap) {
            return std::nullopt;
        }
        // The newest version may have an earlier time. It fails if a directory has the name now.
        const auto found = run_->history.find(path, std::nullopt);
        const FileVersion now = found ? *found : changes.newest.value_or(*changes.oldest);
        const bool existed = changes.oldest->action != cfs::control::action::kCreated &&
                             changes.oldest->action != cfs::control::action::kMovedHere;
        if (!existed && !now.exists) {
            return std::nullopt;
        }
        if (cfs::is_private(path)) {
            omit(kPriv, path);
        } else if ((existed && changes.oldest->previous == 0) || (now.exists && !now.readable)) {
            omit(kExpired, path);
        } else {
            return show(*changes.oldest, now);
        }
        return std::nullopt;
    }

    std::optional<Error> show(const FileVersion& oldest, const FileVersion& now) {
        const auto change = run_->history.own_change_of(oldest);
        const auto to = change ? run_->history.read(now) : totem::Unexpected{change.error()};
        if (!to) {
            return to.error();
        }
        const FileContent& from = change->before;
        if (from.version.exists && now.exists && from.version.owner_only != now.owner_only) {
            omit(kMode, now.path);
        }
        if (from.bytes == to->bytes) {
            if (from.version.exists != now.exists) {
                omit(kEmpty, now.path);
            }
            return std::nullopt;
        }
        const auto text = unified_diff(from, *to);
        if (!text) {
            return text.error();
        }
        differs_ = true;
        if (json_) {
            files_.push_back({{"from", from.version.exists ? run_->json_of(from.version) : Json()},
                              {"to", run_->json_of(now)},
                              {"diff", *text}});
        } else {
            run_->context.out << *text;
        }
        return std::nullopt;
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
            err << "This history has no changes from before " << file_time_text(*begins_) << ".\n";
        }
        if (!differs_ && omissions_.empty()) {
            err << "Nothing differs from " << file_time_text(run_->filter.since) << ".\n";
        }
    }

    const Run* run_;
    bool json_;
    std::optional<std::uint64_t> begins_;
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
