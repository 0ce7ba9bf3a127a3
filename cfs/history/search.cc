#include "cfs/history/search.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "cfs/store/sqlite.h"

namespace cfs::file_history {

namespace {

// An index gives its rows in another order than that of their ids, so each page reads all of its
// range. A longer range holds a good part of all rows, and is quicker to find by reading them all.
constexpr std::uint64_t kIndexedRowsMax = 20000;

// The paths below `directory` lie between these two.
std::string first_below(const std::string& directory) { return directory + '/'; }
std::string end_below(const std::string& directory) {
    return directory + static_cast<char>('/' + 1);
}

class Searcher {
  public:
    Searcher(sqlite::Database& database, const Search& search)
        : database_(&database), search_(&search) {}

    std::optional<std::vector<std::uint64_t>> run() {
        if (search_->guest != 0) {
            add_guest();
        } else {
            add_narrowest();
        }
        std::ranges::sort(ids_, std::greater<>{});
        ids_.resize(std::min<std::uint64_t>(ids_.size(), search_->count));
        return failed_ ? std::nullopt : std::optional(std::move(ids_));
    }

  private:
    void add_narrowest() {
        const std::string first = first_below(search_->path);
        const std::string end = end_below(search_->path);
        const std::uint64_t in_time =
            search_->since == 0 && search_->until == kAfterAll ? kIndexedRowsMax : count_in_time();
        // One more, so that a file is told from a directory even if no row has such a time.
        const std::uint64_t below =
            search_->path.empty() ? kIndexedRowsMax : count_between(first, end, in_time + 1);
        if (below < kIndexedRowsMax && below <= in_time) {
            sqlite::Statement rows(*database_,
                                   "SELECT id FROM version INDEXED BY version_by_path WHERE "
                                   "path > ? AND path < ? AND id < ? ORDER BY id DESC LIMIT ?");
            add(rows.bind(first).bind(end));
            add_file(search_->path);
        } else if (in_time < kIndexedRowsMax) {
            sqlite::Statement rows(*database_,
                                   "SELECT id FROM version INDEXED BY version_by_time WHERE "
                                   "time BETWEEN ? AND ? AND id < ? ORDER BY id DESC LIMIT ?");
            add(rows.bind(search_->since).bind(search_->until));
        } else {
            sqlite::Statement rows(*database_,
                                   "SELECT id FROM version WHERE id < ? ORDER BY id DESC LIMIT ?");
            add(rows);
        }
    }

    // The guest may have been on any node that the history knows, also on a removed one.
    void add_guest() {
        const std::string id = std::to_string(search_->guest);
        add_file("/firewall/" + id + ".fw");
        const std::string nodes = first_below("/nodes");
        for (std::string path = path_from(nodes); path.starts_with(nodes);) {
            const std::size_t slash = path.find('/', nodes.size());
            if (slash == std::string::npos) {
                path = path_from(path.append(1, '\0'));
                continue;
            }
            path.resize(slash);
            for (const char* type : {"/qemu-server/", "/lxc/", "/openvz/"}) {
                add_file(std::string(path).append(type).append(id).append(".conf"));
            }
            path = path_from(end_below(path));
        }
    }

    void add_file(const std::string& path) {
        sqlite::Statement rows(*database_,
                               "SELECT id FROM version INDEXED BY version_by_path WHERE "
                               "path = ? AND id < ? ORDER BY id DESC LIMIT ?");
        add(rows.bind(path));
    }

    // The last two parameters are still to bind.
    void add(sqlite::Statement& rows) {
        rows.bind(search_->below).bind(search_->count);
        while (rows.step()) {
            ids_.push_back(rows.number());
        }
        failed_ = failed_ || rows.failed();
    }

    // The lowest one that is not below `least`; empty if there is none.
    std::string path_from(const std::string& least) {
        sqlite::Statement row(*database_,
                              "SELECT path FROM version WHERE path >= ? ORDER BY path LIMIT 1");
        const bool found = row.bind(least).step();
        failed_ = failed_ || row.failed();
        return found ? row.text() : "";
    }

    std::uint64_t count_in_time() {
        sqlite::Statement row(*database_,
                              "SELECT count(*) FROM (SELECT 1 FROM version "
                              "WHERE time BETWEEN ? AND ? LIMIT ?)");
        return count_of(row.bind(search_->since).bind(search_->until).bind(kIndexedRowsMax));
    }

    std::uint64_t count_between(const std::string& first, const std::string& end,
                                std::uint64_t most) {
        sqlite::Statement row(*database_,
                              "SELECT count(*) FROM (SELECT 1 FROM version "
                              "WHERE path > ? AND path < ? LIMIT ?)");
        return count_of(row.bind(first).bind(end).bind(most));
    }

    std::uint64_t count_of(sqlite::Statement& row) {
        failed_ = !row.step() || failed_;
        return failed_ ? 0 : row.number();
    }

    sqlite::Database* database_;
    const Search* search_;
    std::vector<std::uint64_t> ids_;
    bool failed_ = false;
};

}  // namespace

std::optional<std::vector<std::uint64_t>> search_ids(sqlite::Database& database,
                                                     const Search& search) {
    return Searcher(database, search).run();
}

}  // namespace cfs::file_history
