// Where a run's trace goes: to the ground truth, to every checker, into the hash that names the
// run, into the coverage, and into a short memory of the last events for the evidence.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <vector>

#include "sim/model/random.h"
#include "sim/trace/checker.h"
#include "sim/trace/coverage.h"
#include "sim/trace/file_ledger.h"
#include "sim/trace/ledger.h"
#include "sim/trace/record.h"
#include "sim/trace/trace_line.h"
#include "totem/core/codec.h"

namespace sim {

// What became of files in a run.
struct FilesDone {
    std::uint64_t acknowledged = 0;
    std::uint64_t crashes = 0;     // of cfsds, but for the last power cut of all
    std::uint64_t power_cuts = 0;  // of all nodes at once
    std::uint64_t epochs = 0;
    std::uint64_t adoptions = 0;
    std::uint64_t asides = 0;
    std::uint64_t overridden_writes = 0;
    std::uint64_t choices = 0;
    std::uint64_t exceptions = 0;  // runs in which FileLedger::trusted() was false at some time

    void add(const FilesDone& other);
};

class Recorder {
  public:
    Recorder(Seq first, std::uint32_t nodes, const Votes& votes = {});

    template <typename T, typename... Args>
    T& add_checker(Args&&... args) {
        auto checker = std::make_unique<T>(findings_, std::forward<Args>(args)...);
        T& added = *checker;
        subscribe(std::move(checker));
        return added;
    }

    template <typename Event>
    void publish(const Event& event) {
        remember(line(event), is_milestone(event));
        observe(event);
        tell_checkers(event);
    }
    // For events that are too frequent for the trace.
    template <typename Event>
    void tell_checkers(const Event& event) {
        static const std::size_t kType = next_event_type();
        std::uint64_t& subscribers = subscribers_.at(kType);
        for (std::uint64_t rest = subscribers; rest != 0; rest &= rest - 1) {
            const auto index = static_cast<std::size_t>(std::countr_zero(rest));
            if (!checkers_[index]->handle(event)) {
                subscribers &= ~(std::uint64_t{1} << index);
            }
        }
    }

    void input(totem::State state, std::size_t kind) {
        ++coverage_.inputs.at(static_cast<std::size_t>(state)).at(kind);
    }
    void fate(totem::State state, std::size_t kind, Fate fate) {
        coverage_.add_fate(state, kind, fate);
    }
    void cover(Feature feature) { ++coverage_.features.at(static_cast<std::size_t>(feature)); }
    // Mixes something that is no event of its own into the run's hash.
    void note(std::uint64_t value) { hash_ = combine(hash_, value); }
    void report(Violation violation) { findings_.report(std::move(violation)); }
    // Gets the trace as it happens: all of it, or only faults, rings, quorum and the files' status.
    void set_log(std::function<void(const std::string&)> log, bool all) {
        log_ = std::move(log);
        log_all_ = all;
    }
    // A line for the log alone.
    void log(Instant at, const std::string& sentence) const;

    [[nodiscard]] Findings& findings() noexcept { return findings_; }
    [[nodiscard]] const Ledger& ledger() const noexcept { return ledger_; }
    [[nodiscard]] const FileLedger& files() const noexcept { return files_; }
    [[nodiscard]] const Coverage& coverage() const noexcept { return coverage_; }
    [[nodiscard]] std::uint64_t hash() const noexcept { return hash_; }
    // Counted once at each node.
    [[nodiscard]] std::uint64_t rings_installed() const noexcept { return rings_; }
    // Different rings that followed the first one of all nodes.
    [[nodiscard]] std::uint64_t ring_changes() const noexcept { return ring_changes_; }
    [[nodiscard]] std::uint64_t deliveries() const noexcept { return deliveries_; }
    // Reports that a path which was up no longer is.
    [[nodiscard]] std::uint64_t path_failures() const noexcept { return path_failures_; }
    // Messages that clients have heard.
    [[nodiscard]] std::uint64_t heard() const noexcept { return heard_; }
    [[nodiscard]] FilesDone files_done() const {
        return {.acknowledged = files_.acknowledgements(),
                .crashes = files_crashed_,
                .epochs = files_.epochs(),
                .adoptions = adoptions_,
                .asides = asides_,
                .overridden_writes = files_.overridden_writes(),
                .choices = files_.choices(),
                .exceptions = files_.ever_distrusted() ? 1U : 0U};
    }
    // The last events, oldest first.
    [[nodiscard]] std::vector<std::string> recent() const;

  private:
    using Line = TraceLine;
    static constexpr std::size_t kRemembered = 512;
    static constexpr std::size_t kEventTypesMax = 128;

    static std::size_t next_event_type();
    void subscribe(std::unique_ptr<Checker> checker);

    static Line line(const Started& e);
    static Line line(const Paused& e);
    static Line line(const GraphChanged& e);
    static Line line(const Failed& e);
    static Line line(const Originated& e);
    static Line line(const Held& e);
    static Line line(const Delivered& e);
    static Line line(const Configured& e);
    static Line line(const StateChanged& e);
    static Line line(const TokenTaken& e);
    static Line line(const TokenSent& e);
    static Line line(const SafeLine& e);
    static Line line(const Spoke& e);
    static Line line(const Durable& e);
    static Line line(const Ignorable& e);
    static Line line(const FrameOpened& e);
    static Line line(const Gauge& e);
    static Line line(const QuorumView& e);
    static Line line(const ConfigLoaded& e);
    static Line line(const QuorumInput& e);
    static Line line(const SyncWaits& e);
    static Line line(const Settled& e);
    static Line line(const NetworksChanged& e);
    static Line line(const PathReported& e);
    static Line line(const ContactChanged& e);
    static Line line(const GroupStarted& e);
    static Line line(const GroupFailed& e);
    static Line line(const GroupExpelled& e);
    static Line line(const GroupSaid& e);
    static Line line(const GroupRefused& e);
    static Line line(const GroupHeard& e);
    static Line line(const GroupView& e);
    static Line line(const GroupRing& e);
    static Line line(const GroupQuorum& e);
    static Line line(const GroupTrouble& e);
    static Line line(const FilesStarted& e);
    static Line line(const FilesFailed& e);
    static Line line(const FileAsked& e);
    static Line line(const FileAnswered& e);
    static Line line(const FileApplied& e);
    static Line line(const FileAdopted& e);
    static Line line(const FileStored& e);
    static Line line(const FileStoreFailed& e);
    static Line line(const FileStatus& e);
    static Line line(const FileNotice& e);
    static Line line(const FileRead& e);
    static Line line(const FileVotes& e);
    static Line line(const FileSideChosen& e);
    static Line line(const FilesWoke& e);
    static Line line(const FilesDue& e);
    static Line line(const FilesSettled& e);

    template <typename Event, typename... Kinds>
    static constexpr bool kIsOneOf = (std::is_same_v<Event, Kinds> || ...);
    template <typename Event>
    static bool is_milestone(const Event& /*event*/) {
        return kIsOneOf<Event, Started, Failed, Paused, GraphChanged, QuorumInput, Settled,
                        ContactChanged, FilesStarted, FilesFailed, FileStoreFailed, FileStatus,
                        FileSideChosen>;
    }
    static bool is_milestone(const Configured& event) { return event.regular; }
    static bool is_milestone(const PathReported& event) {
        using totem::link::PathState;
        return event.before != PathState::kUnknown || event.status.state != PathState::kUp;
    }
    static bool is_milestone(const ConfigLoaded& event) { return event.reload; }
    static bool is_milestone(const QuorumView& event) { return !event.synchronising; }
    static bool is_milestone(const StateChanged& event) {
        return event.from == totem::State::kOperational;
    }

    template <typename Event>
    void observe(const Event& /*event*/) {}
    void observe(const Originated& event) { ledger_.on(event); }
    void observe(const Held& event) { ledger_.on(event); }
    void observe(const Delivered& /*event*/) { ++deliveries_; }
    void observe(const GroupHeard& /*event*/) { ++heard_; }
    void observe(const PathReported& event) {
        path_failures_ += event.before == totem::link::PathState::kUp ? 1 : 0;
    }
    void observe(const ConfigLoaded& event) { everybody_ = event.config.listed; }
    void observe(const Configured& event);
    void observe(const StateChanged& event);
    void observe(const FilesStarted& event) { files_.on(event); }
    void observe(const FilesFailed& event) {
        ++files_crashed_;
        files_.on(event);
    }
    void observe(const FileNotice& event) {
        asides_ += event.kind == cfs::Notice::Kind::kTailAside ? 1 : 0;
    }
    void observe(const FileAsked& event) { files_.on(event); }
    void observe(const FileAnswered& event) { files_.on(event); }
    void observe(const FileApplied& event) { files_.on(event); }
    void observe(const FileAdopted& event) {
        ++adoptions_;
        files_.on(event);
    }
    void observe(const FileStored& event) { files_.on(event); }
    void observe(const FileStatus& event) { files_.on(event); }
    void observe(const FileSideChosen& event) { files_.on(event); }
    void observe(const FileVotes& event) { files_.on(event); }
    void observe(const FilesSettled& event) { files_.on(event); }
    void remember(const Line& line, bool milestone);

    Findings findings_;
    Ledger ledger_;
    FileLedger files_;
    Coverage coverage_;
    std::vector<std::unique_ptr<Checker>> checkers_;
    // For each type of event, a bit for each checker that has not ignored it yet.
    std::array<std::uint64_t, kEventTypesMax> subscribers_{};
    std::function<void(const std::string&)> log_;
    bool log_all_ = false;
    std::vector<Line> lines_;
    std::size_t next_line_ = 0;
    std::uint64_t hash_ = 0;
    std::uint64_t rings_ = 0;
    std::uint64_t ring_changes_ = 0;
    NodeMask everybody_;
    bool whole_ = false;  // a ring of everybody has been there
    std::uint64_t deliveries_ = 0;
    std::uint64_t heard_ = 0;
    std::uint64_t path_failures_ = 0;
    std::uint64_t files_crashed_ = 0;
    std::uint64_t adoptions_ = 0;
    std::uint64_t asides_ = 0;
};

}  // namespace sim
