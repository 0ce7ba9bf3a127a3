// sqlite's handles with an owner, and its result codes as StoreError.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <sqlite3.h>

#include "cfs/core/tree/store.h"
#include "totem/core/result.h"

namespace cfs::sqlite {

// An open database, or none, and the statements that were used on it: each is prepared once.
class Database {
  public:
    Database() = default;
    explicit Database(sqlite3* handle) noexcept : handle_(handle) {}

    [[nodiscard]] sqlite3* get() const noexcept { return handle_.get(); }
    [[nodiscard]] explicit operator bool() const noexcept { return handle_ != nullptr; }
    void reset() noexcept {
        idle_.clear();
        handle_.reset();
    }

    // Of the same `sql`, the very same characters. Null: none is idle.
    [[nodiscard]] sqlite3_stmt* take(const char* sql);
    void give_back(const char* sql, sqlite3_stmt* statement);

  private:
    struct Close {
        void operator()(sqlite3* handle) const noexcept { sqlite3_close_v2(handle); }
    };
    struct Finalize {
        void operator()(sqlite3_stmt* statement) const noexcept { sqlite3_finalize(statement); }
    };
    std::unique_ptr<sqlite3, Close> handle_;
    std::unordered_map<const char*, std::unique_ptr<sqlite3_stmt, Finalize>> idle_;
};

// "FILE: what failed: what sqlite says".
[[nodiscard]] StoreError error_of(const Database& database, const std::string& path,
                                  std::string_view what);

// One statement, prepared when it is first used. Parameters are bound from the first on, columns
// read from the first on; step() says whether there is a row. A failure stays until it is asked
// for: failed().
class Statement {
  public:
    // `sql` must outlive the database.
    Statement(Database& database, const char* sql) noexcept : database_(database), sql_(sql) {}
    Statement(const Statement&) = delete;
    Statement& operator=(const Statement&) = delete;
    Statement(Statement&&) = delete;
    Statement& operator=(Statement&&) = delete;
    ~Statement();

    // Numbers are stored as sqlite's signed 64 bits with the same bits.
    Statement& bind(std::uint64_t value);
    Statement& bind(std::string_view text);
    // Must stay until the statement was run.
    Statement& bind(std::span<const std::byte> blob);
    Statement& bind_copy(std::span<const std::byte> blob);
    // As text in sqlite's sense, for what it reads itself.
    Statement& bind_text(const std::string& text);
    Statement& bind_null();

    // True: a row is there to read. False: done, or failed; ready to be bound again.
    bool step();
    // Runs a statement that gives no rows.
    bool run() { return !step() && !failed_; }
    [[nodiscard]] bool failed() const noexcept { return failed_; }

    [[nodiscard]] std::uint64_t number();
    [[nodiscard]] std::string text();
    [[nodiscard]] std::vector<std::byte> blob();
    [[nodiscard]] bool is_null() const;  // the next column
    void skip() { ++column_; }

  private:
    [[nodiscard]] sqlite3_stmt* prepared();

    Database& database_;
    const char* sql_;
    sqlite3_stmt* statement_ = nullptr;
    int parameter_ = 0;
    int column_ = 0;
    bool failed_ = false;
};

// Runs statements without parameters; false on the first failure.
[[nodiscard]] bool execute(Database& database, const char* sql);

}  // namespace cfs::sqlite
