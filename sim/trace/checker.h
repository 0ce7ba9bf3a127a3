// What a checker is: it reads the trace of a run and reports the first thing that must not be.
//
// Checkers are passive and never change what happens. Each has a planted-bug test. The numbers of
// properties (E4, R6, ...) are those of properties.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "sim/trace/file_record.h"
#include "sim/trace/link_record.h"
#include "sim/trace/quorum_record.h"
#include "sim/trace/record.h"
#include "sim/trace/tally.h"
#include "totem/core/text.h"

namespace sim {

struct ConfigStep;    // sim/trace/config_record.h
struct FaultChanged;  // sim/trace/promise_record.h
struct CommandRefused;
struct FilesShown;
struct StatusEvent;  // sim/trace/status_record.h
struct StoreStep;    // sim/trace/store_record.h

struct Violation {
    std::string checker;
    std::string property;
    std::string evidence;
    Where where;
};

// The first violation of a run; what comes after it is a consequence and is not kept.
class Findings {
  public:
    void report(Violation violation) {
        if (!first_) {
            first_ = std::move(violation);
        }
    }
    [[nodiscard]] const std::optional<Violation>& first() const noexcept { return first_; }

    // A prediction has not held. That fails no seed, but a campaign may have only few such seeds.
    // `property` is a string literal.
    void miss(std::string_view checker, const Where& where, const char* property,
              std::string evidence);
    [[nodiscard]] const std::optional<Violation>& first_miss() const noexcept { return miss_; }

    // Counts one occasion to check `property`. `excuse` names the exception that covers it, or is
    // null. Both are string literals. Returns true if the property must hold.
    bool applies(const char* property, const char* excuse = nullptr);
    [[nodiscard]] const Tally& tally() const noexcept { return tally_; }

  private:
    Tally tally_;
    std::optional<Violation> first_;
    std::optional<Violation> miss_;
};

class Checker {
  public:
    Checker(std::string_view name, Findings& findings) : name_(name), findings_(&findings) {}
    Checker(const Checker&) = delete;
    Checker& operator=(const Checker&) = delete;
    Checker(Checker&&) = delete;
    Checker& operator=(Checker&&) = delete;
    virtual ~Checker() = default;

    virtual void on(const Started& event) { ignore(&event); }
    virtual void on(const Paused& event) { ignore(&event); }
    virtual void on(const GraphChanged& event) { ignore(&event); }
    virtual void on(const FaultChanged& event) { ignore(&event); }
    virtual void on(const CommandRefused& event) { ignore(&event); }
    virtual void on(const Failed& event) { ignore(&event); }
    virtual void on(const Originated& event) { ignore(&event); }
    virtual void on(const Held& event) { ignore(&event); }
    virtual void on(const Delivered& event) { ignore(&event); }
    virtual void on(const Configured& event) { ignore(&event); }
    virtual void on(const StateChanged& event) { ignore(&event); }
    virtual void on(const TokenTaken& event) { ignore(&event); }
    virtual void on(const TokenSent& event) { ignore(&event); }
    virtual void on(const SafeLine& event) { ignore(&event); }
    virtual void on(const Spoke& event) { ignore(&event); }
    virtual void on(const RingIdAsked& event) { ignore(&event); }
    virtual void on(const Durable& event) { ignore(&event); }
    virtual void on(const Ignorable& event) { ignore(&event); }
    virtual void on(const FrameOpened& event) { ignore(&event); }
    virtual void on(const KeysUsed& event) { ignore(&event); }
    virtual void on(const Gauge& event) { ignore(&event); }
    virtual void on(const QuorumView& event) { ignore(&event); }
    virtual void on(const ConfigLoaded& event) { ignore(&event); }
    virtual void on(const ConfigStep& event) { ignore(&event); }
    virtual void on(const QuorumInput& event) { ignore(&event); }
    virtual void on(const DaemonRuns& event) { ignore(&event); }
    virtual void on(const FilesWritable& event) { ignore(&event); }
    virtual void on(const SyncWaits& event) { ignore(&event); }
    virtual void on(const Settled& event) { ignore(&event); }
    virtual void on(const NetworksChanged& event) { ignore(&event); }
    virtual void on(const ReachChanged& event) { ignore(&event); }
    virtual void on(const ContactChanged& event) { ignore(&event); }
    virtual void on(const PathReported& event) { ignore(&event); }
    virtual void on(const DatagramSent& event) { ignore(&event); }
    virtual void on(const LinkFrameArrived& event) { ignore(&event); }
    virtual void on(const TokenArrived& event) { ignore(&event); }
    virtual void on(const Woke& event) { ignore(&event); }
    virtual void on(const GroupStarted& event) { ignore(&event); }
    virtual void on(const GroupFailed& event) { ignore(&event); }
    virtual void on(const GroupExpelled& event) { ignore(&event); }
    virtual void on(const GroupSaid& event) { ignore(&event); }
    virtual void on(const GroupRefused& event) { ignore(&event); }
    virtual void on(const GroupHeard& event) { ignore(&event); }
    virtual void on(const GroupView& event) { ignore(&event); }
    virtual void on(const GroupRing& event) { ignore(&event); }
    virtual void on(const GroupQuorum& event) { ignore(&event); }
    virtual void on(const GroupTrouble& event) { ignore(&event); }
    virtual void on(const FilesStarted& event) { ignore(&event); }
    virtual void on(const FilesFailed& event) { ignore(&event); }
    virtual void on(const FileAsked& event) { ignore(&event); }
    virtual void on(const FileAnswered& event) { ignore(&event); }
    virtual void on(const FileApplied& event) { ignore(&event); }
    virtual void on(const FileAdopted& event) { ignore(&event); }
    virtual void on(const FileStored& event) { ignore(&event); }
    virtual void on(const FileStoreFailed& event) { ignore(&event); }
    virtual void on(const SaveClosed& event) { ignore(&event); }
    virtual void on(const StoreStep& event) { ignore(&event); }
    virtual void on(const FileStatus& event) { ignore(&event); }
    virtual void on(const FileNotice& event) { ignore(&event); }
    virtual void on(const FileRead& event) { ignore(&event); }
    virtual void on(const FilesShown& event) { ignore(&event); }
    virtual void on(const FileVotes& event) { ignore(&event); }
    virtual void on(const FileSideChosen& event) { ignore(&event); }
    virtual void on(const FilesWoke& event) { ignore(&event); }
    virtual void on(const FilesDue& event) { ignore(&event); }
    virtual void on(const FilesSettled& event) { ignore(&event); }
    virtual void on(const StatusEvent& event) { ignore(&event); }

    // Calls on(). Returns false if this checker has no handler for events of that type.
    template <typename Event>
    bool handle(const Event& event) {
        if (retired_) {
            return false;
        }
        on(event);
        return std::exchange(ignored_, nullptr) != &event;
    }

    // The run has left what its promise covers, so it gets no more events.
    void retire() noexcept { retired_ = true; }

    [[nodiscard]] std::string_view name() const noexcept { return name_; }

  protected:
    bool applies(const char* property, const char* excuse = nullptr) {
        return findings_->applies(property, excuse);
    }
    void violate(const GroupWhere& at, std::string property, const std::string& evidence) {
        violate(at.where, std::move(property),
                totem::text("client {} pid {}: {}", at.client, at.pid, evidence));
    }
    void violate(const Where& where, std::string property, std::string evidence) {
        findings_->report({std::string(name_), std::move(property), std::move(evidence), where});
    }
    // For a time or a share that the manual does not promise.
    void miss(const Where& where, const char* property, std::string evidence) {
        findings_->miss(name_, where, property, std::move(evidence));
    }

  private:
    void ignore(const void* event) noexcept { ignored_ = event; }

    const void* ignored_ = nullptr;  // only within handle()
    bool retired_ = false;
    std::string_view name_;
    Findings* findings_;
};

// Texts for evidence.
[[nodiscard]] std::string text(const Where& where);
[[nodiscard]] std::string text(const RingId& ring);
[[nodiscard]] std::string text(Seq seq);
[[nodiscard]] std::string text(Duration duration);
[[nodiscard]] std::string members_text(NodeMask members);

}  // namespace sim
