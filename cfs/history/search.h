// Finds the rows of history.db that a question may concern, without reading the others.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cfs::sqlite {
class Database;
}

namespace cfs::file_history {

// Above all ids and times.
inline constexpr std::uint64_t kAfterAll = ~std::uint64_t{0} >> 1U;

struct Search {
    std::string path{};       // a file or a directory; the root's is empty
    std::uint32_t guest = 0;  // 0: any file
    std::uint64_t since = 0;  // s, like the next; both are included
    std::uint64_t until = kAfterAll;
    std::uint64_t below = kAfterAll;  // an id
    std::uint64_t count = 0;
};

// At most `count` ids, descending. Down to the last of them, they include every row that fits, and
// perhaps others. If they are fewer than `count`, no earlier row fits. Absent after an error.
[[nodiscard]] std::optional<std::vector<std::uint64_t>> search_ids(sqlite::Database& database,
                                                                   const Search& search);

}  // namespace cfs::file_history
