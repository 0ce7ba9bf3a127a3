#include "pvecm/diagnosis/watch.h"

#include <ostream>
#include <poll.h>
#include <string>
#include <unistd.h>

#include "pvecm/diagnosis/sources.h"
#include "pvecm/diagnosis/views.h"

namespace pvecm {

namespace {

// Waits for a second. False: the reader of stdout has gone, which an idle watch would never notice.
bool wait_for_next_view() {
    pollfd output{STDOUT_FILENO, 0, 0};
    return ::poll(&output, 1, 1000) <= 0;
}

}  // namespace

int watch_status(Context& context, std::optional<std::uint32_t> count) {
    totemctl::health::SnapshotSource source(sources_of(context));
    std::string shown;
    for (std::uint32_t views = 0;;) {
        const totemctl::health::Snapshot snapshot = source.take();
        const Screen screen = Screen::of_stdout(context.terminal);
        ScreenLines lines = watch_view(snapshot, context.terminal, screen);
        const std::string view = screen.printed(lines);
        if (context.terminal || view != shown) {
            lines.insert(lines.begin(), ScreenLine{context.host.date()});
            context.out << (context.terminal ? screen.redrawn(lines) : screen.printed(lines) + '\n')
                        << std::flush;
            shown = view;
            ++views;
        }
        if (views == count || !context.out || !wait_for_next_view()) {
            return snapshot.exit_status();
        }
    }
}

}  // namespace pvecm
