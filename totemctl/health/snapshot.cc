#include "totemctl/health/snapshot.h"

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <thread>
#include <unistd.h>
#include <utility>

#include "health/checks.h"
#include "health/timeline.h"
#include "totem/core/setting_keys.h"
#include "totem/host/thread_shortage.h"
#include "totemctl/health/config_probe.h"
#include "totemctl/health/facts_reader.h"
#include "totemctl/health/load.h"
#include "totemctl/health/mount_probe.h"
#include "totemctl/health/ring_query.h"
#include "totemctl/health/start_probe.h"
#include "totemctl/health/unfinished_join.h"

namespace totemctl::health {

namespace {

// Another client's listing of all statistics can remove the keys while they are read.
Keys ask_for_records(const Sources& sources) {
    constexpr int kAttempts = 3;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        Keys keys = sources.keys(std::string(::health::kKeyPrefix));
        if (keys.contains(std::string(::health::kRecordsKey)) &&
            keys.contains(std::string(::health::kPresentKey))) {
            return keys;
        }
    }
    return {};
}

std::atomic<int>& open_queries() {
    static std::atomic<int> count{0};
    return count;
}

// Sets `answered` after each part.
RingAnswer ask_daemon(const Sources& sources, std::atomic<bool>& answered) {
    auto view = sources.look();
    if (!view) {
        return {std::nullopt, view.error().text, {}};
    }
    answered = true;
    RingAnswer answer{std::move(*view), {}, ask_for_records(sources)};
    for (const char* prefix : {"stats.srp.", "runtime.members.", "runtime.votequorum.", "quorum.",
                               "nodelist.local_node_pos", totem::kChangedSettingsKey}) {
        answered = true;
        answer.keys.merge(sources.keys(prefix));
    }
    return answer;
}

bool copies_a_file(const ::health::Finding& finding) {
    const auto copies = [](const ::health::Step& step) { return step.command.starts_with("scp "); };
    return std::ranges::any_of(finding.remedy, copies) ||
           std::ranges::any_of(finding.otherwise, copies);
}

}  // namespace

int finish_program(int status) {
    if (open_queries() != 0) {
        static_cast<void>(std::fflush(nullptr));
        std::_Exit(status);
    }
    return status;
}

const ::health::Stamped<::health::Peer>* Snapshot::peer(totem::NodeId node) const {
    return ::health::Timeline(facts.present).first<::health::Peer>({facts.self, node});
}

std::vector<const ::health::Stamped<::health::Path>*> Snapshot::paths(totem::NodeId node) const {
    return ::health::Timeline(facts.present).all<::health::Path>({facts.self, node});
}

int Snapshot::exit_status() const {
    if (!ring.view) {
        return 1;
    }
    return ring.view->quorate ? 0 : 2;
}

RingAnswer SnapshotSource::ask_ring() {
    const auto answered = std::make_shared<std::atomic<bool>>(false);
    if (!pending_.valid()) {
        ++open_queries();
        const auto ask = [sources = sources_, answered] {
            RingAnswer answer = ask_daemon(sources, *answered);
            --open_queries();
            return answer;
        };
        std::packaged_task<RingAnswer()> task(ask);
        auto future = task.get_future();
        if (!totem::host::gets_threads([&task] { std::thread(std::move(task)).detach(); })) {
            return ask();
        }
        pending_ = std::move(future);
    }
    const auto timeout = std::max(options_.ring_timeout, under_load(Options{}.ring_timeout));
    do {  // a daemon on a slow host is not a frozen one
        if (pending_.wait_for(timeout) == std::future_status::ready) {
            return pending_.get();
        }
    } while (answered->exchange(false));
    ::alarm(0);  // of totemctl::Patience, which would end the program
    return {};
}

// A cfsd that is not on the ring, or has no control socket, cannot pass the question on.
void SnapshotSource::ask_members(Snapshot& snapshot) const {
    const FilesStatus& own = snapshot.files;
    snapshot.member_files.clear();
    if (!options_.ask_members || !snapshot.ring.view || own.node == 0 || own.reason == "starting") {
        return;
    }
    cfs::control::Nodes others;
    for (const Member& member : snapshot.ring.view->members) {
        if (totem::raw(member.id) != own.node) {
            others.push_back(totem::raw(member.id));
        }
    }
    snapshot.member_files = read_files_status(sources_, others);
}

void SnapshotSource::check_starts(Snapshot& snapshot) {
    const auto now = std::chrono::steady_clock::now();
    ::health::HostFacts& host = snapshot.facts.host;
    const bool all_run = snapshot.ring.view && snapshot.files.reason != kCfsdNotRunning;
    if (all_run && now < next_check_ && host.running == checked_.running) {
        host.daemons = checked_.daemons;
        host.cycle = checked_.cycle;
        host.next = checked_.next;
        host.backup = checked_.backup;
        host.name_at_boot = checked_.name_at_boot;
        return;
    }
    probe_starts(sources_, snapshot.facts);
    checked_ = host;
    // What is wrong is checked again at once, since it may be a change under way.
    const bool fine = all_run && reboot_obstacles(snapshot.facts).empty();
    next_check_ = fine ? now + options_.reuse_start_checks : now;
}

Snapshot SnapshotSource::take() {
    Snapshot snapshot;
    snapshot.mount = sources_.mount();
    snapshot.cfsd_socket = sources_.cfsd_socket;
    snapshot.ring = ask_ring();
    snapshot.files = read_files_status(sources_);
    ask_members(snapshot);
    // A member's silence may mean that the ring was changing.
    if (!std::ranges::all_of(snapshot.member_files,
                             [](const auto& member) { return is_answer(member.second); })) {
        const RingAnswer before = std::exchange(snapshot.ring, ask_ring());
        snapshot.files = read_files_status(sources_);
        if (!snapshot.ring.view || !before.view || snapshot.ring.view->ring != before.view->ring) {
            ask_members(snapshot);
        }
    }
    read_facts(sources_, snapshot);
    join_repeated_paths(snapshot.facts);
    snapshot.facts.host.unresolved = probe_witness_names(sources_, snapshot.facts);
    read_unfinished_join(sources_, snapshot.facts);
    if (options_.check_starts && is_this_host(sources_)) {
        check_starts(snapshot);
    }
    snapshot.health = assess(snapshot.facts);
    if (probe_config_files(sources_, snapshot)) {
        snapshot.health = assess(snapshot.facts);
    }
    // A name server may be slow, so it is asked only if its answer is printed.
    if (is_this_host(sources_) && std::ranges::any_of(snapshot.health.problems, copies_a_file)) {
        snapshot.facts.host.logins =
            probe_logins(sources_, snapshot.names, snapshot.facts.host.running);
        snapshot.health = assess(snapshot.facts);
    }
    FilesStatus& files = snapshot.files;
    if (const std::string& fault = snapshot.facts.host.mount.fault; !fault.empty()) {
        files.writable = false;
        files.reason = "mount";
        files.reason_text = "its mount is " + fault;
    }
    // A busy daemon, or a full /dev/shm, keeps out only new clients.
    const bool serves_cfsd =
        snapshot.facts.host.ring_is_busy ||
        std::ranges::count(snapshot.health.problems, "no-room", &::health::Finding::variant) != 0;
    // cfsd knows only that it has no ring, and cannot tell a frozen daemon from an idle one.
    if (snapshot.facts.ring == ::health::Presence::kNoAnswer && files.writable && !serves_cfsd) {
        files.writable = false;
        files.reason = kRingNoAnswer;
    }
    if (!snapshot.ring.view && is_answer(files) && snapshot.facts.config.exists &&
        (files.reason == "starting" || files.reason == "no-quorum" ||
         files.reason == kRingNoAnswer)) {
        const bool down = snapshot.facts.ring == ::health::Presence::kDown;
        files.reason_text = down ? "totemd is not running" : "totemd does not answer";
    }
    return snapshot;
}

}  // namespace totemctl::health
