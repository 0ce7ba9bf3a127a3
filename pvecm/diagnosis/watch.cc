#include "pvecm/diagnosis/watch.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <ostream>
#include <poll.h>
#include <sstream>
#include <sys/ioctl.h>
#include <unistd.h>
#include <vector>

#include "pvecm/diagnosis/sources.h"
#include "totemctl/engine/quorum_text.h"
#include "totemctl/health/explanation.h"
#include "totemctl/health/sentences.h"

namespace pvecm {

namespace {

using totemctl::health::Sentences;
using totemctl::health::Snapshot;
using Row = std::vector<std::string>;

std::string aligned(const std::vector<Row>& rows) {
    std::vector<std::size_t> widths;
    for (const Row& row : rows) {
        widths.resize(std::max(widths.size(), row.size()));
        for (std::size_t i = 0; i < row.size(); ++i) {
            widths[i] = std::max(widths[i], row[i].size() + 2);
        }
    }
    std::string text;
    for (const Row& row : rows) {
        for (std::size_t i = 0; i < row.size(); ++i) {
            text.append(row[i]).append(i + 1 < row.size() ? widths[i] - row[i].size() : 0, ' ');
        }
        text += '\n';
    }
    return text;
}

std::string path_cell(const health::Event& path, bool figures) {
    std::string text = path.what;
    if (figures && path.latency_us) {
        std::array<char, 32> latency{};
        std::snprintf(latency.data(), latency.size(), " %.2f ms",
                      static_cast<double>(*path.latency_us) / 1000);
        text += latency.data();
    }
    if (figures && path.what != "down" && std::max(path.loss_in, path.loss_out) > 0) {
        text += ", loss " + std::to_string(path.loss_in.value_or(0)) + " % in, " +
                std::to_string(path.loss_out.value_or(0)) + " % out";
    }
    if (const health::Number mtu = path.mtu_in ? path.mtu_in : path.mtu_out) {
        text += ", MTU " + std::to_string(*mtu);
    }
    return text;
}

std::string state_cell(const Snapshot& snapshot, totem::NodeId node, bool figures) {
    if (node == snapshot.facts.self) {
        return "this node";
    }
    std::string text = health::contains(snapshot.facts.members(), node) ? "member" : "missing";
    const health::Event* peer = snapshot.peer(node);
    if (peer != nullptr && peer->via != totem::kNoNode) {
        text += ", through " + Sentences(snapshot).name(peer->via);
    } else if (peer != nullptr && figures && peer->heard && !hears(*peer)) {
        text += ", silent for " + totemctl::health::seconds_text(*peer->heard);
    }
    return text;
}

std::string node_table(const Snapshot& snapshot, bool figures) {
    std::vector<Row> rows{{"Id", "Name", "State"}};
    for (const health::NodeFacts& each : snapshot.facts.nodes) {
        const totem::NodeId node = each.id;
        Row row{std::to_string(totem::raw(node)), Sentences(snapshot).name(node),
                state_cell(snapshot, node, figures)};
        Row heading(rows.front().begin(), rows.front().begin() + 3);
        for (const health::Event* path : snapshot.paths(node)) {
            row.push_back(path_cell(*path, figures));
            heading.push_back("Network " + std::to_string(path->network.value_or(0)));
        }
        if (heading.size() > rows.front().size()) {
            rows.front() = heading;
        }
        rows.push_back(std::move(row));
    }
    return aligned(rows);
}

// A pause or a write that is over comes with its time.
std::string problem_lines(const Sentences& say, const health::Finding& finding) {
    std::string text = "Problem: " +
                       say.cause(finding, finding.past ? totemctl::health::Tense::kPast
                                                       : totemctl::health::Tense::kPresent) +
                       '\n';
    for (const health::Event& event : finding.evidence) {
        if (event.kind == health::Kind::kPaused || event.text == "done") {
            text += "  - " + say.event(event) + '\n';
        }
    }
    return text;
}

// Overwrites the screen in place, which does not flicker. What does not fit is left out.
std::string redrawn(const std::string& view) {
    winsize size{};
    if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row < 3 || size.ws_col == 0) {
        size = {.ws_row = 1000, .ws_col = 1000, .ws_xpixel = 0, .ws_ypixel = 0};
    }
    std::string text = "\x1b[H";
    std::istringstream lines(view);
    std::size_t used = 2;  // the note below, and the cursor
    for (std::string line; std::getline(lines, line);) {
        used += line.size() / size.ws_col + 1;
        if (used > size.ws_row) {
            text += "(more below)\x1b[K\n";
            break;
        }
        text += line + "\x1b[K\n";
    }
    return text + "\x1b[J";
}

// Waits for a second. False: the reader of stdout has gone, which an idle watch would never notice.
bool wait_for_next_view() {
    pollfd output{STDOUT_FILENO, 0, 0};
    return ::poll(&output, 1, 1000) <= 0;
}

}  // namespace

std::string watch_view(const totemctl::health::Snapshot& snapshot, bool figures) {
    const Sentences say(snapshot);
    std::string text = say.quorum() + '\n';
    if (const std::string line = totemctl::health::files_sentence(snapshot.files); !line.empty()) {
        text += line + '\n';
    }
    for (const health::Finding& finding : snapshot.health.problems) {
        text += problem_lines(say, finding);
    }
    for (const health::Finding& finding : snapshot.health.warnings) {
        text += "Warning: " + say.problem(finding) + '\n';
    }
    if (snapshot.ring.view) {
        text += "\nRing " + totemctl::ring_text(snapshot.ring.view->ring) + '\n' +
                node_table(snapshot, figures);
    }
    return text;
}

int watch_status(Context& context, std::optional<std::uint32_t> count) {
    totemctl::health::SnapshotSource source(sources_of(context));
    std::string shown;
    for (std::uint32_t views = 0;;) {
        const Snapshot snapshot = source.take();
        const std::string view = watch_view(snapshot, context.terminal);
        if (context.terminal || view != shown) {
            const std::string dated = context.host.date() + '\n' + view;
            context.out << (context.terminal ? redrawn(dated) : dated + '\n') << std::flush;
            shown = view;
            ++views;
        }
        if (views == count || !context.out || !wait_for_next_view()) {
            return snapshot.exit_status();
        }
    }
}

}  // namespace pvecm
