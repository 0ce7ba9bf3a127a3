#include "totemctl/health/files_status.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>

#include "cfs/control/client.h"
#include "cfs/control/clock.h"
#include "health/finding.h"
#include "totem/core/text.h"
#include "totem/process/probe.h"

namespace totemctl::health {

namespace control = cfs::control;

namespace {

FilesStatus unavailable(std::string_view reason, std::string text) {
    return {.reason = std::string(reason), .reason_text = std::move(text)};
}

auto ask_cfsd(const Sources& sources, std::uint32_t node, std::chrono::seconds timeout) {
    return control::call(sources.cfsd_socket, {std::string(control::kState), node}, timeout);
}

// The mount point alone does not tell: a failed cfsd leaves it with any stray files.
bool cfsd_is_meant_to_run(const Sources& sources) {
    namespace fs = std::filesystem;
    std::error_code error;
    if (fs::exists(sources.mount() + "/.members", error)) {
        return false;  // pmxcfs has mounted it
    }
    // The package masks cfsd until the node has moved from pmxcfs, which makes the database.
    const bool masked = fs::read_symlink(sources.units + "/cfsd.service", error) == "/dev/null";
    return fs::exists(sources.var_lib + "/pve-cluster/cfs.db", error) ||
           (!masked &&
            (fs::is_symlink(sources.units + "/multi-user.target.wants/cfsd.service", error) ||
             fs::is_empty(sources.mount(), error)));
}

FilesStatus status_from_mount(const Sources& sources) {
    const std::string path = sources.mount() + "/.status";
    std::ifstream file(path);
    if (!file) {
        const bool dead_mount = errno == ENOTCONN;
        return dead_mount || cfsd_is_meant_to_run(sources)
                   ? unavailable(kCfsdNotRunning, "cfsd is not running")
                   : unavailable(kCfsdUnused, "cfsd has not mounted " + sources.mount());
    }
    try {
        const auto json = nlohmann::json::parse(file);
        const auto reason = json.value("obstacle", std::string());
        return {.writable = json.at("writable").get<bool>(),
                .reason = reason,
                .reason_text = reason,
                .waiting_for = json.value("waiting_for", control::Nodes{}),
                .local = json.value("local", false)};
    } catch (const std::exception& error) {
        return unavailable(kCfsdNoAnswer, path + " cannot be read: " + error.what());
    }
}

// Whatever is mounted there may hang.
FilesStatus probe_status(const Sources& sources, std::chrono::seconds timeout) {
    totem::process::Probe probe([&sources] {
        return control::encode(control::Reply{.state = status_from_mount(sources)});
    });
    const auto outcome = probe.wait(timeout);
    auto reply = control::decode_reply(outcome ? outcome->output : std::string());
    return reply
               ? std::move(reply->state)
               : unavailable(kCfsdNoAnswer, "the mount at " + sources.mount() + " does not answer");
}

// The member has read its clock between `asked` and now.
void compare_clocks(std::int64_t asked, FilesStatus& member) {
    constexpr std::int64_t kSecondsMax = 10;  // as for a join
    const auto clock =
        std::ranges::find(member.measures, control::kClockMeasure, &::health::Measure::name);
    if (clock == member.measures.end() || clock->value < 0) {
        return;
    }
    const std::int64_t ahead =
        clock->value - std::clamp(clock->value, asked, std::max(asked, control::wall_seconds()));
    if (std::abs(ahead) > kSecondsMax) {
        member.alerts.push_back(
            ::health::report_of({.cause = ::health::Cause::kClock,
                                 .evidence = totem::text("it is {}{}", std::abs(ahead),
                                                         ahead > 0 ? " s ahead." : " s behind.")}));
    }
}

// cfsd refuses at once to pass a request to a node whose cfsd it does not see.
FilesStatus status_of_member(const Sources& sources, std::uint32_t node) {
    const std::int64_t asked = control::wall_seconds();
    auto reply = ask_cfsd(sources, node, under_load(kCfsdTimeout));
    if (reply) {
        compare_clocks(asked, reply->state);
        return std::move(reply->state);
    }
    // With the same kind of error, it gives up on a silent node after 10 s.
    const bool absent = reply.error().kind == control::CallError::Kind::kRefused &&
                        !reply.error().text.ends_with("does not answer");
    return unavailable(absent ? kCfsdNotRunning : kCfsdNoAnswer, reply.error().text);
}

}  // namespace

FilesStatus read_files_status(const Sources& sources, std::chrono::seconds timeout) {
    if (!sources.whole_stack) {
        return unavailable(kCfsdUnused, "cfsd is not installed");
    }
    auto reply = ask_cfsd(sources, 0, timeout);
    if (reply) {
        return std::move(reply->state);
    }
    return reply.error().kind == control::CallError::Kind::kNoServer
               ? probe_status(sources, timeout)
               : unavailable(kCfsdNoAnswer, reply.error().text);
}

std::map<std::uint32_t, FilesStatus> read_files_status(const Sources& sources,
                                                       const control::Nodes& nodes) {
    std::map<std::uint32_t, std::future<FilesStatus>> asked;
    for (const std::uint32_t node : nodes) {
        // Deferred only if the host has no thread to give.
        asked[node] = std::async(std::launch::async | std::launch::deferred, status_of_member,
                                 std::cref(sources), node);
    }
    std::map<std::uint32_t, FilesStatus> answers;
    for (auto& [node, answer] : asked) {
        answers[node] = answer.get();
    }
    return answers;
}

}  // namespace totemctl::health
