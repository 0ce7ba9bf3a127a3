#include "totemd/state/records_store.h"

#include <cstdio>
#include <utility>

#include "totem/host/durable_file.h"

namespace totem::daemon {

RecordsStore::RecordsStore(std::string path, bool keep_old, std::chrono::seconds pause)
    : path_(std::move(path)),
      keep_old_(std::make_shared<bool>(keep_old)),
      thread_("totemd-records", pause) {}

void RecordsStore::write(std::string text) {
    thread_.submit([path = path_, keep_old = keep_old_, text = std::move(text)] {
        if (std::exchange(*keep_old, false)) {
            std::rename(path.c_str(), old_path(path).c_str());
        }
        return host::replace_durably(path, text, {.mode = 0600}).error_or(0);
    });
}

}  // namespace totem::daemon
