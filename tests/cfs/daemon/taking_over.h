// TakingOver: a directory with a config.db of pmxcfs, and runs of cfsd beside it.
#pragma once

#include <algorithm>
#include <array>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <sstream>
#include <sys/file.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include "cfs/backup/pmxcfs_reader.h"
#include "cfs/daemon/pmxcfs/live_export.h"
#include "cfs/daemon/pmxcfs/takeover.h"
#include "cfs/daemon/store_thread.h"
#include "cfs/store/sqlite_open.h"
#include "cfs/store/sqlite_store.h"
#include "tests/cfs/replica.h"

namespace cfs::takeover_test {

namespace fs = std::filesystem;
using Listing = std::map<std::string, std::string>;

// Inode 9 was moved into a younger directory.
inline constexpr const char* kRows =
    "PRAGMA journal_mode = WAL;"
    "CREATE TABLE tree (inode INTEGER PRIMARY KEY, parent, version, writer, mtime, type, name, "
    "data);"
    "INSERT INTO tree VALUES (0, 0, 30, 1, 900, 8, '__version__', NULL),"
    "(2, 0, 3, 0, 500, 8, 'storage.cfg', x'6469720a0000'), (4, 0, 4, 2, 501, 8, 'empty', NULL),"
    "(9, 12, 30, 1, 900, 8, '100.conf', 'edited as text'), (10, 0, 10, 3, 600, 4, 'nodes', NULL),"
    "(11, 10, 11, 3, 600, 4, 'a', NULL), (12, 11, 12, 3, 600, 4, 'qemu-server', NULL),"
    "(13, 11, 13, 3, 600, 4, 'lxc', NULL), (14, 0, 15, 1, 700, 8, CAST(x'ff0a' AS TEXT), x'00')";
inline constexpr const char* kChange =
    "UPDATE tree SET data = x'6e6577', version = 31 WHERE inode = 2;"
    "UPDATE tree SET version = 31 WHERE inode = 0";

// By path: everything but the inode.
inline Listing listing_of(const TreeView& tree) {
    Listing listing;
    tree.visit_entries(kRootInode, [&](const EntryRef& entry) {
        std::ostringstream text;
        text << 'v' << entry->version << " w" << totem::raw(entry->writer) << " t" << entry->mtime
             << (entry->owner_only ? " owner " : " ")
             << (entry->is_directory() ? "/" : testing::text_of(entry->content));
        listing[tree.path_of(entry->inode)] = text.str();
        return true;
    });
    return listing;
}

inline Listing original() {
    using namespace std::string_literals;
    return {{"/", "v30 w1 t900 /"},
            {"/storage.cfg", "v3 w0 t500 dir\n\0\0"s},
            {"/empty", "v4 w2 t501 "},
            {"/nodes", "v10 w3 t600 /"},
            {"/nodes/a", "v11 w3 t600 /"},
            {"/nodes/a/lxc", "v13 w3 t600 /"},
            {"/nodes/a/qemu-server", "v12 w3 t600 /"},
            {"/nodes/a/qemu-server/100.conf", "v30 w1 t900 edited as text"},
            {"/\xff\n", "v15 w1 t700 \0"s}};
}

inline bool mentions(const std::string& text, const std::string& part) {
    return text.contains(part);
}

// Whether the stopped `child` is about to change a file. Of SQLite's many page writes, every eighth
// counts.
inline bool is_kill_point(pid_t child, int& page_writes) {
    constexpr std::array<std::uint64_t, 9> kHarmless{SYS_pread64, SYS_read,   SYS_fcntl,
                                                     SYS_close,   SYS_getpid, SYS_geteuid,
                                                     SYS_fchown,  SYS_brk,    SYS_newfstatat};
    __ptrace_syscall_info info{};
    ::ptrace(PTRACE_GET_SYSCALL_INFO, child, sizeof info, &info);
    const std::uint64_t call = info.entry.nr;  // NOLINT(cppcoreguidelines-pro-type-union-access)
    return info.op == PTRACE_SYSCALL_INFO_ENTRY && std::ranges::count(kHarmless, call) == 0 &&
           (call != SYS_pwrite64 || page_writes++ % 8 == 0);
}

// Runs `work` in a process that is killed at that kill point. False: it ended before.
inline bool killed_at(int point, const std::function<void()>& work) {
    const pid_t child = ::fork();
    if (child == 0) {
        if (::ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) == 0 && ::raise(SIGSTOP) == 0) {
            work();
        }
        ::_exit(0);
    }
    int status = 0;
    ::waitpid(child, &status, 0);
    ::ptrace(PTRACE_SETOPTIONS, child, nullptr, PTRACE_O_TRACESYSGOOD);
    for (int page_writes = 0; point > 0 && WIFSTOPPED(status);) {
        ::ptrace(PTRACE_SYSCALL, child, nullptr, nullptr);
        ::waitpid(child, &status, 0);
        point -= is_kill_point(child, page_writes) ? 1 : 0;
    }
    if (!WIFSTOPPED(status)) {
        return false;
    }
    ::kill(child, SIGKILL);
    return ::waitpid(child, &status, 0) == child;
}

class TakingOver : public ::testing::Test {
  protected:
    void SetUp() override {
        ASSERT_NE(::mkdtemp(directory_.data()), nullptr);
        reset();
    }
    void TearDown() override { fs::remove_all(directory_); }

    void reset() {
        fs::remove_all(directory_);
        fs::create_directory(directory_);
        pmxcfs(kRows);
    }
    [[nodiscard]] std::string path(const std::string& name) const {
        return directory_ + '/' + name;
    }
    [[nodiscard]] CommandLine line() const {
        CommandLine line;
        line.database = path("cfs.db");
        line.root = directory_;
        return line;
    }
    // With `killed`, the changes stay in the log.
    void pmxcfs(const std::string& sql, bool killed = false) const {
        auto database =
            sqlite::open_handle(path("config.db"), SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
        sqlite3_db_config(database.get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, killed ? 1 : 0,
                          nullptr);
        ASSERT_TRUE(sqlite::execute(database, sql.c_str())) << sqlite3_errmsg(database.get());
    }
    [[nodiscard]] std::string refusal() const { return take_over(line()).refusal; }
    // Stdout and stderr, after the exit status.
    [[nodiscard]] std::string option(const std::string& word) const {
        CommandLine asked = line();
        asked.import_pmxcfs = word == "import";
        asked.ignore_pmxcfs = word == "ignore";
        asked.export_pmxcfs = word.ends_with(".db") ? path(word) : "";
        std::ostringstream said;
        const int status = run_pmxcfs_option(asked, said, said);
        return std::to_string(status) + ' ' + said.str();
    }
    // What cfsd serves after a start; `change` is applied and stored first.
    Listing serve(const std::function<void(testing::Replica&)>& change = {}) {
        EXPECT_EQ(refusal(), "");
        auto store = SqliteStore::open({path("cfs.db"), path("backup")});
        testing::Replica replica;
        replica.state = load_whole(**store).value().state;
        replica.life = Life{++starts_};
        if (change) {
            change(replica);
            EXPECT_TRUE((*store)->commit(replica.state.take_batch()).has_value());
        }
        return listing_of(replica.state.tree());
    }
    [[nodiscard]] LiveExport live_export(const TreeView& tree) {
        return {line(), tree, alerts_, [](auto /*severity*/, const std::string& /*text*/) {}};
    }
    // A run of cfsd that writes this file. It is killed unless it is `clean`.
    Listing run_and_stop(const std::string& name = "", bool clean = true) {
        return serve([&](testing::Replica& replica) {
            LiveExport live = live_export(replica.state.tree());
            if (!name.empty()) {
                replica.put(name, "x");
            }
            live.poll({}, replica.state.tree(), clean);
        });
    }
    [[nodiscard]] Listing exported(const std::string& file = "config.db") const {
        const auto read = read_pmxcfs_database(path(file));
        return read ? listing_of(read->state.tree()) : Listing{};
    }
    [[nodiscard]] bool is_backed_up(const Listing& files) const {
        return std::any_of(fs::directory_iterator(path("backup")), {}, [&](const auto& file) {
            return exported("backup/" + file.path().filename().string()) == files;
        });
    }
    [[nodiscard]] Listing bytes_of_config_db() const {
        Listing files;
        for (const auto& file : fs::directory_iterator(directory_)) {
            if (file.path().filename().string().starts_with("config.db")) {
                std::ostringstream bytes;
                bytes << std::ifstream(file.path()).rdbuf();
                files[file.path()] = bytes.str();
            }
        }
        return files;
    }
    // Kills `work` at each kill point in turn.
    template <typename Prepare, typename Work, typename Check>
    void kill_everywhere(const Prepare& prepare, const Work& work, const Check& check) {
        int call = 0;
        for (bool killed = true; killed && !HasFailure();) {
            SCOPED_TRACE(++call);
            reset();
            prepare();
            killed = killed_at(call, work);
            check();
        }
        EXPECT_GT(call, 20) << "ptrace does not work here";
    }

  private:
    Alerts alerts_;
    std::uint64_t starts_ = 0;
    std::string directory_ = "/dev/shm/takeover-XXXXXX";  // where a sync costs nothing
};

}  // namespace cfs::takeover_test
