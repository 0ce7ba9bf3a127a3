// `pvecm log`. It prints while it reads, so that its memory does not grow with the history.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "pvecm/conflict/comparison.h"
#include "pvecm/history/history_run.h"
#include "pvecm/history/missed_changes.h"
#include "totem/core/text.h"

namespace pvecm::history {

namespace {

constexpr std::uint32_t kDefaultLimit = 30;
// So many lines are read before they are printed, to find the widths of their columns.
constexpr std::size_t kAlignedLines = 1000;

// Tells the versions that catching up has undone, and that a saved set still holds.
class DiscardedVersions {
  public:
    explicit DiscardedVersions(const Run& run) {
        for (const cfs::control::SavedSet& set : run.status.saved) {
            const auto files = run.cfsd.list(holder_of(run.status, set), set.id);
            if (!files) {
                run.context.err << "set " << set.id << ": " << files.error().text << '\n';
                continue;
            }
            for (const cfs::control::File& file : *files) {
                saved_[file.path].digests.insert(file.digest);
            }
        }
    }

    [[nodiscard]] bool may_be_any() const { return !saved_.empty(); }

    // Takes all versions of a file, newest first.
    [[nodiscard]] bool is_discarded(const FileVersion& version) {
        const auto file = saved_.find(version.path);
        return file != saved_.end() && std::exchange(file->second.caught_up, !version.exact) &&
               file->second.digests.contains(version.digest);
    }

  private:
    struct SavedPath {
        std::set<std::string> digests;
        bool caught_up = false;  // the next newer version
    };

    std::map<std::string, SavedPath> saved_;
};

std::string details_of(const Run& run, const FileVersion& version, bool discarded) {
    std::vector<std::string> details;
    const auto add = [&details](bool wanted, const std::string& detail) {
        if (wanted) {
            details.push_back(detail);
        }
    };
    const bool found = version.action == cfs::control::action::kFound;
    add(version.exists, totem::text("{}{}", version.size, version.size == 1 ? " byte" : " bytes"));
    add(run.is_closed(version), "root only");
    add(!version.other.empty(), (version.exists ? "from " : "to ") + file_label(version.other));
    add(version.changes > 1, totem::text("{} changes", version.changes));
    add(!version.exact && !found, "by catching up");
    add(discarded, "discarded: see pvecm conflict show");
    add(version.exists && !version.readable, "content not kept");
    return (details.empty() ? "" : "  (" + totem::joined(details) + ')') +
           (found ? "" : "  by " + author_text(version.author));
}

std::string padded(std::string text, std::size_t width) {
    text.resize(std::max(text.size(), width), ' ');
    return text + "  ";
}

class LogOutput {
  public:
    explicit LogOutput(const Run& run) : run_(&run), json_(run.values.flag("json")) {}

    [[nodiscard]] std::size_t count() const { return printed_ + held_.size(); }

    void add(const FileVersion& version, bool discarded) {
        held_.emplace_back(version, discarded);
        node_width_ = std::max(node_width_, run_->node_of(version).size());
        action_width_ = std::max(action_width_, version.action.size());
        if (held_.size() == kAlignedLines) {
            print_held();
        }
    }

    void finish(bool more, bool unknown_authors, const std::string& silence) {
        print_held();
        std::ostream& out = run_->context.out;
        if (json_) {
            out << (printed_ == 0 ? "{\n  \"changes\": []" : "\n  ]")
                << ",\n  \"more\": " << (more ? "true" : "false")
                << (unknown_authors ? ",\n  \"unknown_authors\": true" : "")
                << (silence.empty() ? "" : ",\n  \"only_own_history\": true") << "\n}\n";
            return;
        }
        if (printed_ == 0) {
            const bool all = run_->filter == cfs::control::HistoryFilter{};
            out << (all ? "No changes are recorded.\n" : "No such changes are recorded.\n");
        } else if (more) {
            out << "There are more: -limit 0 shows all.\n";
        }
        if (unknown_authors) {
            run_->context.err << "Some changes have no known author, and are not shown. Leave out "
                                 "-by to see them.\n";
        }
        run_->note_silence(silence);
    }

  private:
    void print_held() {
        for (const auto& [version, discarded] : held_) {
            run_->context.out << (json_ ? element(version, discarded) : line(version, discarded));
            printed_ += 1;
        }
        held_.clear();
    }

    [[nodiscard]] std::string line(const FileVersion& version, bool discarded) const {
        constexpr std::size_t kTimeWidth = 19;
        return padded(version.time == 0 ? "-" : file_time_text(version.time), kTimeWidth) +
               padded(printable_path(run_->node_of(version)), node_width_) +
               padded(version.action, action_width_) + version_label(version) +
               details_of(*run_, version, discarded) + '\n';
    }

    // With all that comes before it, indented as if the whole list were printed at once.
    [[nodiscard]] std::string element(const FileVersion& version, bool discarded) const {
        Json json = run_->json_of(version);
        json["discarded"] = discarded;
        std::string own = json_output(json);
        own.pop_back();
        std::string text = printed_ == 0 ? "{\n  \"changes\": [\n    " : ",\n    ";
        for (const char each : own) {
            text.append(1, each).append(each == '\n' ? 4 : 0, ' ');
        }
        return text;
    }

    const Run* run_;
    bool json_;
    std::vector<std::pair<FileVersion, bool>> held_;  // and whether it was discarded
    std::size_t printed_ = 0;
    std::size_t node_width_ = 0;
    std::size_t action_width_ = 0;
};

// Whether -by has left out changes that may be that author's.
FileHistory::Result<bool> has_unknown_authors(Run& run, const std::string& path,
                                              MissedChanges& missed) {
    cfs::control::HistoryFilter anyone = run.filter;
    anyone.by.clear();
    bool found = false;
    const auto searched = run.history.search(path, anyone, [&](const FileVersion& version) {
        found = passes(version, anyone) && version.action != cfs::control::action::kFound &&
                !version.author.is_known() && !missed.replaces(version);
        return !found;
    });
    if (!searched) {
        return std::unexpected{searched.error()};
    }
    return found || missed.has_unknown_authors();
}

}  // namespace

int print_log(Run& run) {
    const Named named = run.named.empty() ? Named{} : run.named.front();
    if (named.number) {
        return run.fail("log takes a path without @N", kFailed);
    }
    const std::uint32_t limit = run.values.number("limit", kDefaultLimit);
    const bool shorten = limit != 0 && !run.values.flag("json") && run.filter.guest == 0;
    LogLines lines(named.path, run.filter, {limit, shorten});
    MissedChanges missed(run.history, lines);
    if (const auto done = missed.fetch(); !done) {
        return run.fail(done.error().text);
    }
    DiscardedVersions undone(run);
    LogOutput output(run);
    const auto print = [&](const FileVersion& version, bool discarded) {
        if (lines.take(version)) {
            output.add(version, discarded);
        }
    };
    const auto print_missed_above = [&](std::uint64_t number) {
        for (const FileVersion& version : missed.take_above(number)) {
            print(version, false);
        }
    };
    const auto take = [&](const FileVersion& version) {
        const bool discarded = undone.is_discarded(version);
        if (passes(version, run.filter) && !missed.replaces(version)) {
            print_missed_above(version.number);
            print(version, discarded);
        }
        return !lines.is_full() && run.context.out.good();
    };
    // The version that undid a change has another time and author, and must be seen too.
    const auto problem = run.history.search(
        named.path,
        undone.may_be_any() ? cfs::control::HistoryFilter{.guest = run.filter.guest} : run.filter,
        take);
    if (!problem) {
        return run.fail(problem.error().text);
    }
    print_missed_above(0);
    if (!problem->empty()) {
        run.context.err << "Changes are not being recorded: " << *problem << '\n';
    }
    if (const int status = output.count() == 0 ? run.check_known(named.path) : kDone;
        status != kDone) {
        return status;
    }
    const auto unknown = run.filter.by.empty() ? FileHistory::Result<bool>(false)
                                               : has_unknown_authors(run, named.path, missed);
    if (!unknown) {
        return run.fail(unknown.error().text);
    }
    output.finish(lines.has_more(), *unknown, missed.silence());
    return run.end_output();
}

}  // namespace pvecm::history
