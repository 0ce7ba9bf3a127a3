// Sentences: puts findings, events and the state of quorum into plain English.
#pragma once

#include <cstdint>
#include <string>

#include "pvecm/diagnosis/snapshot.h"
#include "totem/diagnosis/changes.h"

namespace pvecm {

enum class Tense : std::uint8_t { kPresent, kPast };

class Sentences {
  public:
    // `names` must outlive this.
    explicit Sentences(const NodeNames& names) : names_(&names) {}

    // "pve1", or "node 1" if it has no name. Control characters are escaped.
    [[nodiscard]] std::string name(totem::NodeId node) const;
    // "pve1, pve2 and pve3"
    [[nodiscard]] std::string names(const diagnosis::Nodes& nodes) const;

    // Whether this node has quorum, and if not, why.
    [[nodiscard]] std::string quorum(const Snapshot& snapshot) const;
    [[nodiscard]] std::string change(const diagnosis::Change& change) const;
    [[nodiscard]] std::string cause(const diagnosis::Finding& finding, Tense tense) const;
    // What to look at; empty if nothing is wrong.
    [[nodiscard]] std::string advice(const diagnosis::Finding& finding) const;
    // Empty if the event adds nothing to its finding.
    [[nodiscard]] std::string event(const diagnosis::Event& event) const;

  private:
    [[nodiscard]] std::string filled(std::string_view pattern,
                                     const diagnosis::Finding& finding) const;
    [[nodiscard]] std::string contact(const diagnosis::Event& event) const;
    [[nodiscard]] std::string path(const diagnosis::Event& event) const;
    [[nodiscard]] std::string stop(const diagnosis::Event& event) const;
    [[nodiscard]] std::string misconfiguration(const diagnosis::Event& event) const;

    const NodeNames* names_;
};

// Local time: "2026-12-18 12:03:11.2".
[[nodiscard]] std::string moment_text(diagnosis::Millis time);
// "3.4 s"
[[nodiscard]] std::string seconds_text(diagnosis::Millis duration);

}  // namespace pvecm
