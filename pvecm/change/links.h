// Links: adds, removes and renumbers the networks of a running cluster, and sets their priorities.
//
// It makes the text of each stage; StagedChange writes them. Errors are texts for stderr.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "pvecm/change/report.h"
#include "pvecm/change/staged_change.h"

namespace pvecm {

class Links {
  public:
    enum class Verb : std::uint8_t { kAdd, kRemove, kMove, kPrioritise };

    // `force` skips the checks that all nodes are online and that the networks work.
    Links(Context& context, Verb verb, std::uint8_t link, bool force);

    // `assignments` are words of the form NODE=ADDRESS[,priority=N].
    [[nodiscard]] Result<void> run(const std::vector<std::string>& assignments,
                                   std::optional<std::uint8_t> priority);

    // From the file before the first step to the file after the last.
    [[nodiscard]] ConfigReport report();

  private:
    using Addresses = std::map<std::uint32_t, std::string>;  // by position in the nodelist
    using Editor = totem::config::ConfigEditor;

    [[nodiscard]] Result<void> load();
    [[nodiscard]] Result<void> assign(const std::vector<std::string>& words, Addresses& addresses);
    [[nodiscard]] Result<void> check_complete(const Addresses& addresses);
    [[nodiscard]] bool may_repeat_address(const totem::config::NodeConfig& node) const;
    [[nodiscard]] Result<void> leave_out_witnesses(const Addresses& addresses);
    [[nodiscard]] Addresses addresses_on(std::uint8_t link) const;

    // Each edits the draft into the target, and fills in `options_`.
    [[nodiscard]] Result<void> plan_add(const std::vector<std::string>& assignments);
    [[nodiscard]] Result<void> plan_remove();
    [[nodiscard]] Result<void> plan_move(const std::vector<std::string>& assignments);
    [[nodiscard]] Result<void> check_steps_are_live();

    void set_addresses(Editor& editor, std::uint8_t link, const Addresses& addresses) const;
    void set_priority(Editor& editor) const;
    void ensure_section(Editor& editor, std::uint8_t link) const;
    void drop_link(Editor& editor, std::uint8_t link) const;
    [[nodiscard]] Editor with_spare_link(Editor editor, const Addresses& addresses) const;
    [[nodiscard]] Result<void> set_stage(reconfig::change::Stage stage, const Editor& editor);
    void announce(reconfig::change::Stage stage) const;

    Context& context_;
    Verb verb_;
    std::uint8_t link_;
    std::uint8_t spare_;
    std::optional<std::uint8_t> priority_;  // absent: it stays
    bool interrupted_;
    StagedChange change_;
    StagedChange::Options options_;
    std::optional<ConfigChange> draft_;
    totem::config::ClusterConfig config_;  // of the cluster's file, as `nodes_` are
    std::vector<totem::config::ResolvedNode> nodes_;
    std::uint32_t own_position_ = 0;
};

}  // namespace pvecm
