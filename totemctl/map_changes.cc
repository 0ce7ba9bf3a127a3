#include "totemctl/map_changes.h"

#include <array>
#include <poll.h>
#include <span>
#include <string_view>
#include <unistd.h>

namespace totemctl {

namespace {

// NOLINTNEXTLINE(readability-function-size): the parameters are libcmap's
void on_change(cmap_handle_t /*map*/, cmap_track_handle_t /*track*/, std::int32_t event,
               const char* key, cmap_notify_value now, cmap_notify_value before, void* see) {
    const bool deleted = event == CMAP_TRACK_DELETE;
    const cmap_notify_value& value = deleted ? before : now;
    const std::span bytes(static_cast<const std::byte*>(value.data), value.len);
    const char* what = deleted ? "delete" : event == CMAP_TRACK_ADD ? "create" : "modify";
    (*static_cast<const SeeChange*>(see))({what, key, {value.type, {bytes.begin(), bytes.end()}}});
}

// Reads what was typed; true when it ends the program.
bool typed_enough() {
    std::array<char, 256> text{};
    const ssize_t size = ::read(STDIN_FILENO, text.data(), text.size());
    if (size <= 0) {
        return true;
    }
    const std::string_view typed(text.data(), static_cast<std::size_t>(size));
    return typed.front() == 'q' || typed.find("\nq") != std::string_view::npos;
}

}  // namespace

cs_error_t track_changes(const Map& map, const std::vector<std::string>& keys, bool prefixes,
                         const SeeChange& see) {
    const std::int32_t events =
        CMAP_TRACK_ADD | CMAP_TRACK_DELETE | CMAP_TRACK_MODIFY | (prefixes ? CMAP_TRACK_PREFIX : 0);
    for (const std::string& key : keys) {
        cmap_track_handle_t track = 0;
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): on_change() gets it back const
        void* context = const_cast<SeeChange*>(&see);
        const cs_error_t error = patiently([&] {
            return ::cmap_track_add(map.handle(), key.c_str(), events, on_change, context, &track);
        });
        if (error != CS_OK) {
            return error;
        }
    }
    return CS_OK;
}

cs_error_t follow_changes(const Map& map) {
    int door = -1;
    ::cmap_fd_get(map.handle(), &door);
    std::array<pollfd, 2> ready{{{door, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}}};
    cs_error_t error = CS_OK;
    for (bool enough = false; !enough && error == CS_OK;) {
        static_cast<void>(::poll(ready.data(), ready.size(), -1));
        enough = ready[1].revents != 0 && typed_enough();
        if (ready[0].revents != 0) {
            error = ::cmap_dispatch(map.handle(), CS_DISPATCH_ALL);
        }
    }
    return error;
}

}  // namespace totemctl
