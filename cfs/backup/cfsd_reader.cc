#include "cfs/backup/cfsd_reader.h"

#include <filesystem>

#include "cfs/store/sqlite_store.h"

namespace cfs {

totem::Result<State> read_cfsd_database(const std::string& path) {
    State state;
    Promise promise;
    const auto store =
        SqliteStore::open({path, std::filesystem::path(path).parent_path()}, state, promise);
    if (!store) {
        return std::unexpected{store.error().text};
    }
    return state;
}

}  // namespace cfs
