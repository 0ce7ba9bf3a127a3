// Journal: small batches that are stored, but not in the tables yet.
//
// A batch touches a page in each of three or four tables. As a row of the table `journal` it
// overwrites a single page. The rows go into the tables together, with the next batch that does not
// fit. Only format 4 has that table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cfs/store/sqlite.h"

namespace cfs::sqlite {

class Journal {
  public:
    using Row = std::vector<std::byte>;

    // Absent if the batch has more than records, changes and a promise, or does not fit. The
    // promise is not in the row: the caller writes it in the same transaction.
    [[nodiscard]] std::optional<Row> row_for(const Batch& batch) const;
    // These two run within a transaction. After it, call add(), or begin a new Journal.
    [[nodiscard]] bool write_row(Database& database, const Row& row) const;
    [[nodiscard]] bool write_to_tables(Database& database, const EntryRef& root) const;
    void add(const Batch& batch);

    // Reads the rows that follow `loaded`, which came from the tables, and applies them to it.
    [[nodiscard]] bool read(Database& database, Store::Loaded& loaded, std::string& problem);

  private:
    [[nodiscard]] std::vector<TreeChange> changes() const;

    std::uint64_t rows_ = 0;
    std::vector<Record> records_;
    std::map<Inode, TreeChange> changes_;  // `before` is what the tables have
};

}  // namespace cfs::sqlite
