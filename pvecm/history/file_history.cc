#include "pvecm/history/file_history.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <thread>
#include <utility>

#include "pvecm/conflict/file_writer.h"
#include "pvecm/conflict/files_report.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

std::unexpected<cfs::control::Error> history_error(std::string text) {
    return std::unexpected{cfs::control::Error{std::move(text)}};
}

// cfsd gives no digest for these.
bool is_in_priv(const FileVersion& version) { return version.exists && version.digest.empty(); }

// With this node they are a majority of up to nine, so one of them has seen each change.
constexpr std::size_t kOthersMax = 4;
// A node that hangs must not hold up a question that this node can mostly answer alone.
constexpr std::chrono::seconds kOtherNodeTimeout{3};

// cfsd answers only when it has stored all earlier changes, which takes a while after a burst.
Cfsd::Result<cfs::control::Reply> call_until_stored(
    const Cfsd& cfsd, const cfs::control::Request& request,
    std::chrono::seconds timeout = std::chrono::seconds(20)) {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    while (true) {
        auto reply = cfsd.call(request, timeout);
        if (reply || reply.error().text != cfs::control::kHistoryBusy ||
            std::chrono::steady_clock::now() >= deadline) {
            return reply;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
}

enum class Authors : std::uint8_t { kNotNeeded, kAwaited };

// Returns the last page that it has read.
Cfsd::Result<cfs::control::HistoryPage> visit_pages(
    const Cfsd& cfsd, cfs::control::Request request,
    const std::function<bool(const FileVersion&)>& visit, Authors authors = Authors::kNotNeeded) {
    while (true) {
        const auto reply = call_until_stored(cfsd, request);
        if (!reply) {
            return std::unexpected{reply.error()};
        }
        auto page = cfs::control::decode_history_page(reply->data);
        if (std::exchange(authors, Authors::kNotNeeded) == Authors::kAwaited && page &&
            page->authors_due) {
            std::this_thread::sleep_for(cfs::control::kAuthorsDelay);
            continue;
        }
        const auto take = [&](FileVersion& version) {
            version.holder = request.node;
            return visit(version);
        };
        if (!page || !std::ranges::all_of(page->versions, take) || reply->next == 0) {
            return page;
        }
        request.offset = reply->next;
    }
}

Cfsd::Result<std::string> problem_in(const Cfsd::Result<cfs::control::HistoryPage>& page) {
    if (!page) {
        return std::unexpected{page.error()};
    }
    return page->problem;
}

}  // namespace

std::string file_label(const std::string& path) {
    return path.empty() ? "." : printable_path(path.substr(1));
}

std::string version_label(const FileVersion& version) {
    return totem::text("{}@{}", file_label(version.path), version.number);
}

std::string FileHistory::command(const std::string& verb, const std::string& path,
                                 std::optional<std::uint64_t> number) const {
    std::string word = cfsd_->mount() + path;
    if (number) {
        word += totem::text("@{}", *number);
    } else if (word[word.find_last_not_of("0123456789")] == '@') {
        word += '/';  // the end of the name is no version
    }
    return "pvecm " + verb + ' ' + totem::shell_word(word) +
           (node_ != 0 ? totem::text(" -node {}", node_) : "");
}

FileHistory::Result<std::string> FileHistory::visit(
    const std::string& path, const std::function<bool(const FileVersion&)>& visit) const {
    return problem_in(visit_pages(
        *cfsd_, {.command = std::string(cfs::control::kHistoryList), .node = node_, .path = path},
        visit));
}

FileHistory::Result<std::string> FileHistory::search(
    const std::string& path, const cfs::control::HistoryFilter& filter,
    const std::function<bool(const FileVersion&)>& visit) const {
    const cfs::control::Request request{.command = std::string(cfs::control::kHistoryList),
                                        .node = node_,
                                        .path = path,
                                        .filter = filter};
    return problem_in(visit_pages(*cfsd_, request, visit, Authors::kAwaited));
}

FileHistory::Result<cfs::control::HistoryPage> FileHistory::gaps(const std::string& path,
                                                                 std::uint64_t since) const {
    std::vector<FileVersion> all;
    const auto add = [&all](const FileVersion& version) {
        all.push_back(version);
        return true;
    };
    auto last = visit_pages(*cfsd_,
                            {.command = std::string(cfs::control::kHistoryGaps),
                             .node = node_,
                             .path = path,
                             .filter = {.since = since}},
                            add);
    if (last) {
        last->versions = std::move(all);
    }
    return last;
}

const std::vector<FileHistory::Other>& FileHistory::others() const {
    if (others_) {
        return *others_;
    }
    std::vector<Other>& found = others_.emplace();
    for (const cfs::control::NodeName& node : status_->names) {
        if (node_ != 0 || status_->node == 0 || node.id == status_->node) {
            continue;
        }
        const auto reply =
            call_until_stored(*cfsd_,
                              {.command = std::string(cfs::control::kHistoryGaps),
                               .node = node.id,
                               .filter = {.since = std::numeric_limits<std::int64_t>::max()}},
                              kOtherNodeTimeout);
        const auto page =
            reply ? cfs::control::decode_history_page(reply->data) : std::unexpected{reply.error()};
        if (page) {
            found.push_back({node.id, page->begins});
        } else {
            errors_ += "\n    " + printable_path(node.name + ": " + page.error().text);
        }
    }
    std::ranges::stable_sort(found, {}, &Other::begins);
    found.resize(std::min(found.size(), kOthersMax));
    return found;
}

FileHistory::Result<FileVersion> FileHistory::find(const std::string& path,
                                                   std::optional<std::uint64_t> number) const {
    auto own = find_own(path, number);
    if (own || own.error().text == cfs::control::kHistoryBusy) {
        return own;
    }
    for (const Other& other : others()) {
        // This node would know a file that exists.
        if (auto found = on(other.node).find_own(path, number);
            found && (number || !found->exists)) {
            return found;
        }
    }
    return own;
}

FileHistory::Result<bool> FileHistory::was_closed(const std::string& path, unsigned moves) const {
    bool closed = false;
    std::optional<bool> certain;  // the file exists, or this history has seen its removal
    std::string moved_to;
    const auto take = [&](const FileVersion& version) {
        if (version.path == path) {
            const bool moved = !certain && version.action == cfs::control::action::kMovedAway;
            moved_to = moved ? version.other : moved_to;
            closed = version.owner_only;
            certain = certain.value_or(version.exists || version.exact);
        }
        return version.path == path && !version.exists;
    };
    if (const auto visited = visit(path, take); !visited) {
        return std::unexpected{visited.error()};
    }
    if (!closed && !moved_to.empty() && moves != 0) {
        const FileWriter mount(cfsd_->mount(), FileWriter::Target::kMount);
        return mount.leaves_closed_directory(moved_to, path) ? true
                                                             : was_closed(moved_to, moves - 1);
    }
    return closed ||
           (!certain.value_or(false) && std::ranges::any_of(others(), [&](const Other& other) {
               const auto there = on(other.node).was_closed(path, moves);
               return there && *there;
           }));
}

FileHistory::Result<FileVersion> FileHistory::find_own(const std::string& path,
                                                       std::optional<std::uint64_t> number) const {
    std::optional<FileVersion> found;
    bool directory = false;
    const auto visited = visit(path, [&](const FileVersion& version) {
        directory = version.path != path;
        if (!directory && number.value_or(version.number) == version.number) {
            found = version;
        }
        return !found && !directory;
    });
    if (!visited) {
        return std::unexpected{visited.error()};
    }
    if (found) {
        return *found;
    }
    if (directory) {
        return history_error(file_label(path) + " is a directory; name a file" + see_log(path));
    }
    return history_error(
        number ? totem::text("{} has no version {}{}", file_label(path), *number, see_log(path))
               : "there is no file " + file_label(path) + ", now or in the history");
}

FileHistory::Result<FileContent> FileHistory::read(const FileVersion& version) const {
    FileContent content{version, {}};
    if (!version.exists) {
        return content;
    }
    if (!version.readable) {
        return history_error("the content of " + version_label(version) + " is not kept" +
                             (is_in_priv(version) ? ": priv keeps no old content"
                                                  : " here; another node may have it (-node)"));
    }
    cfs::control::Request request{.command = std::string(cfs::control::kHistoryRead),
                                  .node = version.holder,
                                  .path = version.path,
                                  .version = version.number};
    do {
        const auto page = call_until_stored(*cfsd_, request);
        if (!page) {
            return history_error(version_label(version) + ": " + page.error().text);
        }
        content.bytes += page->data;
        request.offset = page->next;
    } while (request.offset != 0);
    return content;
}

FileHistory::Result<FileHistory::Change> FileHistory::own_change_of(
    const FileVersion& version) const {
    namespace action = cfs::control::action;
    if (version.action == action::kCreated || version.action == action::kMovedHere) {
        return Change{version, {{.path = version.path, .exists = false}, {}}};
    }
    if (version.previous == 0) {
        return history_error("the content before " + version_label(version) + " is not kept" +
                             see_log(version.path));
    }
    const auto previous = on(version.holder).find_own(version.path, version.previous);
    const auto content = previous ? read(*previous) : std::unexpected{previous.error()};
    if (!content) {
        return std::unexpected{content.error()};
    }
    return Change{version, *content};
}

// The other node's number is higher if the file's time was set afterwards, or if it learned of a
// removal late.
std::optional<FileVersion> FileHistory::counterpart(const FileVersion& version) const {
    std::optional<FileVersion> found;
    const auto visited = visit(version.path, [&](const FileVersion& own) {
        // Without a time, the number of a removal is only that of the version before it plus one.
        if (own.path == version.path && (own.number <= version.number || version.time == 0)) {
            found = own;
        }
        return !found;
    });
    const bool same = visited && found && found->exact && found->digest == version.digest &&
                      found->exists == version.exists;
    return same ? found : std::nullopt;
}

FileHistory::Result<FileHistory::Change> FileHistory::change_of(const FileVersion& version) const {
    const std::string& path = version.path;
    const std::size_t third = path.find('/', std::string_view("/nodes/").size());
    if (path.starts_with("/priv/") || (path.starts_with("/nodes/") && third != std::string::npos &&
                                       path.substr(third).starts_with("/priv/"))) {
        return history_error(file_label(path) + " is in priv, which keeps no old content");
    }
    auto change = own_change_of(version);
    if (change && version.exact) {
        return change;
    }
    for (const cfs::control::NodeName& node : status_->names) {
        const FileHistory other = on(node.id);
        const auto same = other.counterpart(version);
        if (auto found = same ? other.own_change_of(*same) : change; same && found) {
            return found;
        }
    }
    if (version.exact) {
        return change;
    }
    return history_error("no reachable node has recorded what " + version_label(version) +
                         " replaced; name a version" + see_log(path));
}

}  // namespace pvecm
