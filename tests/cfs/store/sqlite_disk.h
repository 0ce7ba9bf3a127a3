// SqliteDisk: the store on sqlite, in a directory whose writes are recorded.
#pragma once

#include <filesystem>
#include <fstream>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "cfs/store/sqlite_store.h"
#include "tests/cfs/store/recording_vfs.h"
#include "tests/cfs/store/store_contract.h"

namespace cfs::testing {

namespace fs = std::filesystem;

// A directory of its own, gone with it.
class Directory {
  public:
    Directory() {
        // Canonical, since sqlite makes the names that it opens so.
        std::string name = fs::canonical(::testing::TempDir()) / "cfs_store_XXXXXX";
        path_ = ::mkdtemp(name.data());
    }
    Directory(const Directory&) = delete;
    Directory& operator=(const Directory&) = delete;
    Directory(Directory&&) = delete;
    Directory& operator=(Directory&&) = delete;
    ~Directory() { fs::remove_all(path_); }
    [[nodiscard]] const std::string& path() const { return path_; }

  private:
    std::string path_;
};

class SqliteDisk final : public Disk {
  public:
    SqliteDisk() : recorder_((fs::create_directory(data()), data())) {
        std::ignore = open();  // makes the database
        recorder_.settle();
    }
    explicit SqliteDisk(const Recorder::Contents& contents)
        : recorder_((lay_out(contents), data())) {}
    // As the next process finds it when the last one was killed now, while the machine goes on.
    [[nodiscard]] std::unique_ptr<SqliteDisk> after_kill() const {
        auto left = std::make_unique<SqliteDisk>(recorder_.found());
        left->recorder_.settle(recorder_.after_power_cut(moments(), 0));
        return left;
    }

    Opened open() override {
        auto store = SqliteStore::open({data() + "/config.db", directory_.path() + "/backup"});
        if (!store) {
            return std::unexpected{store.error()};
        }
        return {std::move(*store)};
    }
    [[nodiscard]] std::size_t moments() const override { return recorder_.moments(); }
    [[nodiscard]] std::unique_ptr<Disk> after_power_cut(std::size_t moment,
                                                        std::uint64_t chance) const override {
        return std::make_unique<SqliteDisk>(recorder_.after_power_cut(moment, chance));
    }
    Recorder& recorder() { return recorder_; }

  private:
    [[nodiscard]] std::string data() const { return directory_.path() + "/data"; }
    void lay_out(const Recorder::Contents& contents) const {
        fs::create_directory(data());
        for (const auto& [name, bytes] : contents) {
            std::ofstream out(data() + "/" + name, std::ios::binary);
            out.write(static_cast<const char*>(static_cast<const void*>(bytes.data())),
                      static_cast<std::streamsize>(bytes.size()));
        }
    }

    Directory directory_;
    Recorder recorder_;
};

}  // namespace cfs::testing
