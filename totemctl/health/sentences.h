// Sentences: puts findings, events and the state of quorum into plain English.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "health/changes.h"
#include "totemctl/health/snapshot.h"

namespace totemctl::health {

enum class Tense : std::uint8_t { kPresent, kPast };

using Lines = std::vector<std::string>;

class Sentences {
  public:
    // `snapshot` must outlive this.
    explicit Sentences(const Snapshot& snapshot) : snapshot_(&snapshot) {}

    // "pvecm", or "totemctl" on a host without it.
    [[nodiscard]] std::string tool() const;
    // "pve1", or "node 1" if it has no name. Control characters are escaped.
    [[nodiscard]] std::string name(totem::NodeId node) const;
    // "pve1, pve2 and pve3"
    [[nodiscard]] std::string names(const ::health::Nodes& nodes) const;

    // Whether this node has quorum, and if not, why.
    [[nodiscard]] std::string quorum() const;
    [[nodiscard]] std::string change(const ::health::Change& change) const;
    [[nodiscard]] std::string cause(const ::health::Finding& finding, Tense tense) const;
    // A finding of the list, in its own tense.
    [[nodiscard]] std::string problem(const ::health::Finding& finding) const;
    // What to look at; empty if there is nothing to add to the remedy.
    [[nodiscard]] std::string advice(const ::health::Finding& finding) const;
    // When the remedy is right; empty if it always is.
    [[nodiscard]] std::string condition(const ::health::Finding& finding) const;
    [[nodiscard]] std::string second_condition(const ::health::Finding& finding) const;
    // The advice, and then the remedy with one command at the end of each line.
    [[nodiscard]] Lines what_to_do(const ::health::Finding& finding) const;
    [[nodiscard]] Lines readings(const ::health::Finding& finding) const;
    // Where a step is to be run.
    [[nodiscard]] std::string place(const ::health::Step& step) const;
    // Empty if the event adds nothing to its finding.
    [[nodiscard]] std::string event(const ::health::Event& event) const;

  private:
    [[nodiscard]] std::string filled(std::string_view pattern, const ::health::Finding& finding,
                                     Tense tense = Tense::kPresent) const;

    const Snapshot* snapshot_;
};

// Local time: "2026-12-18 12:03:11.2".
[[nodiscard]] std::string moment_text(::health::Millis time);
// "3.4 s"
[[nodiscard]] std::string seconds_text(::health::Millis duration);

}  // namespace totemctl::health
