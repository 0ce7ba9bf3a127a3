// K8: what may replace a host's corosync.conf, and what becomes of the file that it replaces.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class ConfigInstalls : public Checker {
  public:
    // `files` must outlive it.
    ConfigInstalls(Findings& findings, const FileLedger& files, std::uint32_t nodes)
        : Checker("installs", findings), files_(&files), nodes_(nodes) {}

    using Checker::on;
    void on(const Started& event) override { nodes_[event.where.node].view = {}; }
    void on(const QuorumView& event) override { nodes_[event.where.node].view = event; }
    void on(const ConfigLoaded& event) override;
    void on(const QuorumInput& event) override;
    void on(const FileAsked& event) override;
    void on(const ConfigStep& event) override;

  private:
    struct Node {
        ClusterConfig file;
        QuorumView view;
    };

    void check_installed(const ConfigStep& event);
    void check_fetched(const ConfigStep& event);
    // No node has confirmed the file that it replaces, and another ring has quorum by the new one.
    [[nodiscard]] bool may_be_last_resort(const ConfigStep& fetch) const;
    [[nodiscard]] bool is_durable(std::uint64_t ticket, std::uint32_t node) const;
    [[nodiscard]] bool builds_on(std::uint32_t edit, std::uint32_t earlier) const;

    const FileLedger* files_;
    std::vector<Node> nodes_;
    std::multimap<std::string, std::uint64_t, std::less<>> tickets_;  // of the writes of each text
    // All by ClusterConfig::edit.
    std::map<std::uint32_t, std::uint32_t> parents_;
    std::map<std::uint32_t, NodeMask> loaded_by_;  // at any time
    std::set<std::uint32_t> overridden_;
    std::set<std::uint32_t> confirmed_;
    std::set<std::pair<std::uint32_t, std::uint32_t>> replaced_by_cfsd_;  // which, and by which
};

}  // namespace sim
