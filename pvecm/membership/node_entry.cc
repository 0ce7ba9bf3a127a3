#include "pvecm/membership/node_entry.h"

#include <algorithm>
#include <cctype>
#include <sstream>
#include <vector>

#include <boost/algorithm/string/predicate.hpp>

#include "pvecm/membership/node_directory.h"
#include "pvecm/network_options.h"
#include "totem/config/device.h"
#include "totem/config/local_node.h"
#include "totem/config/networks.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace pvecm::membership {

using totem::config::ClusterConfig;
using totem::config::ConfigEditor;
using totem::config::IpAddress;
using totem::config::NodeConfig;

namespace {

std::vector<IpAddress> addresses_of(Host& host, const std::string& text) {
    if (const auto numeric = IpAddress::parse(text)) {
        return {*numeric};
    }
    auto found = host.look_up(text);
    std::erase_if(found, [](const IpAddress& one) { return one.is_loopback(); });
    return found;
}

bool same_address(Host& host, const std::string& one, const std::string& other) {
    const auto ours = addresses_of(host, one);
    return one == other ||
           std::ranges::find_first_of(ours, addresses_of(host, other)) != ours.end();
}

// Older files name a node only by its first address.
const std::string& name_in_list(const NodeConfig& node) {
    return node.name.empty() && !node.addresses.empty() ? node.addresses.front().text : node.name;
}

std::string missing_network(unsigned network) {
    const std::string number = std::to_string(network);
    return "corosync: ring " + number + " interface configured but 'ring" + number +
           "_addr' parameter not defined!\nGive the new node's address on that network: -link" +
           number + " ADDRESS";
}

std::string surplus_network(unsigned network) {
    const std::string number = std::to_string(network);
    return "corosync: using 'ring" + number + "_addr' parameter needs a configured ring " + number +
           " interface!";
}

Result<void> check_networks(Host& host, const NodeConfig& model, const NewNode& node) {
    for (const auto& address : model.addresses) {
        if (!node.addresses.contains(address.link)) {
            return std::unexpected{missing_network(address.link)};
        }
    }
    for (const auto& [network, text] : node.addresses) {
        if (!std::ranges::contains(model.addresses, network, &totem::config::RingAddress::link)) {
            return std::unexpected{surplus_network(network)};
        }
        const auto found = addresses_of(host, text);
        if (found.empty() || found.front().is_loopback() || !found.front().is_host()) {
            return std::unexpected{totem::text(
                "ring{}: cannot use '{}': it is no address at which the cluster can reach a node",
                network, text)};
        }
    }
    return {};
}

// Such networks fail together. A cluster that tells its networks apart by port may do so.
Result<void> check_own_addresses(Host& host, const NodeConfig& model, const NewNode& node) {
    for (const auto& one : model.addresses) {
        const std::string& address = node.addresses.at(one.link);
        const auto same = std::ranges::find_if(model.addresses, [&](const auto& other) {
            return !same_address(host, one.text, other.text) &&
                   same_address(host, address, node.addresses.at(other.link));
        });
        if (same != model.addresses.end()) {
            return std::unexpected{shared_address_error(one.link, same->link, address)};
        }
    }
    return {};
}

Result<void> check_distinct(Host& host, const NodeConfig& other, const NewNode& node) {
    for (const auto& mine : node.addresses) {
        if (std::ranges::any_of(other.addresses, [&](const auto& theirs) {
                return same_address(host, mine.second, theirs.text);
            })) {
            return std::unexpected{"corosync: address '" + mine.second +
                                   "' already defined by node '" + name_in_list(other) + '\''};
        }
    }
    return {};
}

bool same_entry(Host& host, const NodeConfig& listed, const NewNode& node) {
    return name_in_list(listed) == node.name && listed.witness == node.witness &&
           node.votes.value_or(listed.quorum_votes) == listed.quorum_votes &&
           std::ranges::all_of(listed.addresses, [&](const auto& address) {
               const auto given = node.addresses.find(address.link);
               return given != node.addresses.end() &&
                      same_address(host, given->second, address.text);
           });
}

void adjust_quorum(ConfigEditor& editor, const ClusterConfig& config, std::int64_t votes) {
    if (const auto expected = config.quorum.expected_votes) {
        editor.set("quorum.expected_votes",
                   std::to_string(std::max<std::int64_t>(1, *expected + votes)));
    }
    if (config.nodes.size() == 2) {
        editor.remove_key("quorum.two_node");
    }
}

}  // namespace

std::set<std::string> other_nodes(Host& host, const ClusterConfig& config) {
    const auto facts = host.facts_for(config);
    const auto is_own = [&](const totem::config::RingAddress& address) {
        return std::ranges::any_of(addresses_of(host, address.text), [&](const IpAddress& each) {
            return is_local_address(facts, each);
        });
    };
    std::set<std::string> names;
    for (const NodeConfig& node : config.nodes) {
        if (!node.addresses.empty() && std::ranges::none_of(node.addresses, is_own)) {
            const std::string& name = node.name.empty() ? node.addresses.front().text : node.name;
            names.insert(name.substr(0, name.find('.')));
        }
    }
    return names;
}

std::uint32_t id_of(Host& host, const ClusterConfig& config, const NodeConfig& node) {
    if (node.nodeid != 0 || node.addresses.empty()) {
        return node.nodeid;
    }
    const auto found = addresses_of(host, node.addresses.front().text);
    const auto v4 = std::ranges::find_if(found, &IpAddress::is_v4);
    const std::uint32_t mask = config.totem.clear_node_high_bit ? 0x7fffffffU : 0xffffffffU;
    return v4 == found.end() ? 0 : v4->v4_value() & mask;
}

const NodeConfig& model_entry(const ClusterConfig& config, std::uint32_t preferred) {
    return *std::ranges::min_element(config.nodes, {}, [preferred](const NodeConfig& node) {
        return std::pair{node.witness, node.nodeid != preferred};
    });
}

Result<Placement> place_node(Host& host, const ClusterConfig& config, const NewNode& node,
                             bool accept_listed) {
    if (config.nodes.empty() || config.nodes_are_members) {
        return std::unexpected<std::string>{
            "the cluster's corosync.conf has no nodelist: add one first"};
    }
    auto done = check_networks(host, model_entry(config), node);
    const bool may_repeat =
        node.witness && config.totem.transport == totem::config::Transport::kKnet;
    done = done && !may_repeat ? check_own_addresses(host, model_entry(config), node) : done;
    const NodeConfig* listed = nullptr;
    std::map<std::uint32_t, std::string> taken;
    for (const NodeConfig& other : config.nodes) {
        if (boost::iequals(name_in_list(other), node.name)) {
            listed = &other;
            continue;
        }
        done = done ? check_distinct(host, other, node) : done;
        taken.emplace(id_of(host, config, other), name_in_list(other));
    }
    if (done && node.id && taken.contains(*node.id)) {
        done = std::unexpected{totem::text(
            "nodeid {} is already used by node '{}'. Without -nodeid, the lowest free id is used",
            *node.id, taken.at(*node.id))};
    }
    if (!done) {
        return std::unexpected{done.error()};
    }
    if (listed == nullptr) {
        std::uint32_t lowest = 1;
        while (taken.contains(lowest)) {
            ++lowest;
        }
        return Placement{node.id.value_or(lowest), false};
    }
    const std::uint32_t id = id_of(host, config, *listed);
    const std::string refusal = "can't add existing node '" + name_in_list(*listed) + "'\n";
    if (node.id.value_or(id) != id || !same_entry(host, *listed, node)) {
        return std::unexpected{
            refusal + "Its entry has other values. Rename the new host, or remove " +
            "the old entry: pvecm delnode " + totem::shell_word(name_in_list(*listed))};
    }
    if (!accept_listed) {
        return std::unexpected{refusal +
                               "If this is that machine, or takes its place, give -force"};
    }
    return Placement{id, true};
}

std::string ignored_priorities(const ClusterConfig& config, const NewNode& node) {
    std::ostringstream lines;
    for (const auto& [network, given] : node.priorities) {
        const auto* section = find_interface(config, static_cast<std::uint8_t>(network));
        const std::uint32_t priority = section != nullptr ? section->knet.priority : 1;
        if (std::max<std::uint32_t>(given, 1) != priority) {
            lines << "ignoring priority=" << unsigned{given} << ": link " << network
                  << " has priority " << priority
                  << " on all nodes. To change it: pvecm link priority " << network << ' '
                  << unsigned{given} << '\n';
        }
    }
    return lines.str();
}

bool assumes_knet(const ClusterConfig& config) {
    return config.totem.transport == totem::config::Transport::kKnet &&
           config.find("totem.transport") == nullptr;
}

void add_entry(ConfigEditor& editor, const ClusterConfig& config, const NewNode& node,
               std::uint32_t id) {
    const std::uint32_t votes = node.votes.value_or(1);
    std::vector<ConfigEditor::KeyValue> keys{{"name", node.name},
                                             {"nodeid", std::to_string(id)},
                                             {"quorum_votes", std::to_string(votes)}};
    for (const auto& [network, text] : node.addresses) {
        keys.push_back({totem::text("ring{}_addr", network), text});
    }
    if (node.witness) {
        keys.push_back({"witness", "yes"});
    }
    editor.add_node(keys);
    if (assumes_knet(config)) {
        editor.set("totem.transport", "knet");
    }
    adjust_quorum(editor, config, votes);
}

void remove_entry(ConfigEditor& editor, const ClusterConfig& config, const NodeConfig& node) {
    editor.remove_node(node.pos);
    adjust_quorum(editor, config, -std::int64_t{node.quorum_votes});
    // votequorum refuses the number 2 beside a device, although it counts so without the line.
    if (config.nodes.size() == 2 && device_kind(config) == totem::config::DeviceKind::kFfsplit) {
        editor.remove_key("quorum.expected_votes");
    }
}

const NodeConfig* find_node(const ClusterConfig& config, const std::string& name_or_address) {
    const auto numeric = IpAddress::parse(name_or_address);
    const auto matches = [&](const auto& address) {
        return address.text == name_or_address ||
               (numeric && numeric == IpAddress::parse(address.text));
    };
    auto found = std::ranges::find(config.nodes, name_or_address, &NodeConfig::name);
    if (found == config.nodes.end()) {
        found = std::ranges::find_if(config.nodes, [&](const NodeConfig& node) {
            return std::ranges::any_of(node.addresses, matches);
        });
    }
    return found == config.nodes.end() ? nullptr : &*found;
}

}  // namespace pvecm::membership
