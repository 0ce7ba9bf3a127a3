// Links: adds, removes and renumbers the networks of a running cluster.
//
// Each step writes one version of corosync.conf and waits until the members have applied it. New
// addresses that do not work are taken back. Errors are texts for stderr.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "pvecm/change/report.h"

namespace pvecm {

class Links {
  public:
    using Error = std::optional<std::string>;

    // `force` skips the checks that all nodes are online and that the networks work.
    Links(Context& context, bool force) : context_(context), force_(force) {}

    // `assignments` are words of the form NODE=ADDRESS.
    [[nodiscard]] Error add(std::uint8_t link, const std::vector<std::string>& assignments);
    [[nodiscard]] Error remove(std::uint8_t link);
    [[nodiscard]] Error move(std::uint8_t link, const std::vector<std::string>& assignments);

    // From the file before the first step to the file after the last.
    [[nodiscard]] ConfigReport report();

  private:
    using Addresses = std::map<std::uint32_t, std::string>;  // by position in the nodelist
    using Edit = std::function<void(totem::config::ConfigEditor&)>;

    [[nodiscard]] Error load(std::uint8_t link, bool must_exist);
    [[nodiscard]] Error assign(const std::vector<std::string>& words, Addresses& addresses);
    [[nodiscard]] Error can_spare(std::uint8_t link);
    // The first member that no network of `links` reaches from here; empty if there is none.
    [[nodiscard]] std::string unreached(const std::vector<std::uint8_t>& links);
    [[nodiscard]] Error step(const Edit& edit);
    // A step that sets the addresses of `link`, and is undone if they do not work.
    [[nodiscard]] Error try_addresses(std::uint8_t link, const Addresses& addresses,
                                      const Edit& more);
    [[nodiscard]] Error drop(std::uint8_t link);
    [[nodiscard]] Error move_only_link(std::uint8_t link, const Addresses& addresses);

    Context& context_;
    bool force_;
    std::string first_text_;
    std::string text_;  // of the cluster's file; `config_` and `nodes_` are its values
    totem::config::ClusterConfig config_;
    std::vector<totem::config::ResolvedNode> nodes_;
    std::uint32_t own_position_ = 0;
    ConfigReport report_;
};

}  // namespace pvecm
