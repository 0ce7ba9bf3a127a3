#include "pvecm/client_doors.h"

#include <array>
#include <corosync/cpg.h>
#include <span>

#include "totemctl/engine/cfg.h"
#include "totemctl/engine/map_keys.h"
#include "totemctl/engine/quorum_doors.h"

namespace pvecm {

namespace {

ClusterError explained(const totemctl::DoorError& error) {
    return {error.text + (error.unreachable
                              ? "\nIs the cluster engine running here? systemctl status totemd"
                              : "")};
}

cpg_name cpg_name_of(std::string_view group) {
    cpg_name name{};
    name.length = static_cast<std::uint32_t>(group.copy(std::data(name.value), sizeof name.value));
    return name;
}

cs_error_t open_cpg(totemctl::Door& cpg) {
    return cpg.open([](auto* handle) { return ::cpg_initialize(handle, nullptr); });
}

}  // namespace

totem::Result<View, ClusterError> ClientDoors::look() {
    totemctl::QuorumDoors doors;
    if (const auto opened = doors.open(); !opened) {
        return std::unexpected{explained(opened.error())};
    }
    auto view = doors.look();
    if (!view) {
        return std::unexpected{explained(view.error())};
    }
    return std::move(*view);
}

totem::Result<void, ClusterError> ClientDoors::set_expected(std::uint32_t votes) {
    totemctl::QuorumDoors doors;
    auto done = doors.open();
    done = done ? doors.set_expected(votes) : done;
    return done ? totem::Result<void, ClusterError>{} : std::unexpected{explained(done.error())};
}

totem::Result<MapKeys, ClusterError> ClientDoors::keys(const std::string& prefix) {
    auto found = totemctl::read_keys(prefix);
    if (!found) {
        return std::unexpected{explained(found.error())};
    }
    return std::move(*found);
}

totem::Result<void, ClusterError> ClientDoors::reload() {
    totemctl::Cfg cfg;
    cs_error_t error = cfg.open();
    if (error == CS_OK) {
        error = totemctl::reload_as_tool();
    }
    if (error == CS_OK) {
        return {};
    }
    return std::unexpected{
        explained(totemctl::failed("Could not reload the configuration", error))};
}

totem::Result<void, ClusterError> ClientDoors::kill_node(totem::NodeId node) {
    totemctl::Cfg cfg;
    const auto kill = [&] {
        return ::corosync_cfg_kill_node(cfg.handle(), totem::raw(node), "Removed by pvecm delnode");
    };
    cs_error_t error = cfg.open();
    error = error == CS_OK ? totemctl::patiently(kill) : error;
    if (error != CS_OK) {
        return std::unexpected{ClusterError{totemctl::failed("Could not kill node", error).text}};
    }
    return {};
}

totem::Result<void, ClusterError> ClientDoors::unregister_device() {
    totemctl::QuorumDoors doors;
    auto done = doors.open();
    done = done ? doors.unregister_device() : done;
    return done ? totem::Result<void, ClusterError>{} : std::unexpected{explained(done.error())};
}

totem::Result<void, ClusterError> ClientDoors::stay_in_group(std::string_view group) {
    if (joined_ && ::cpg_dispatch(joined_->handle(), CS_DISPATCH_ALL) == CS_OK) {
        return {};
    }
    totemctl::Door& cpg = joined_.emplace(&::cpg_finalize, &::cpg_fd_get);
    const cpg_name name = cpg_name_of(group);
    cs_error_t error = open_cpg(cpg);
    if (error == CS_OK) {
        error = totemctl::patiently([&] { return ::cpg_join(cpg.handle(), &name); });
    }
    if (error == CS_OK) {
        return {};
    }
    joined_.reset();
    return std::unexpected{explained(totemctl::failed("Could not join a process group", error))};
}

totem::Result<std::set<totem::NodeId>, ClusterError> ClientDoors::nodes_in_group(
    std::string_view group) {
    totemctl::Door cpg(&::cpg_finalize, &::cpg_fd_get);
    cpg_name name = cpg_name_of(group);
    std::array<cpg_address, CPG_MEMBERS_MAX> members{};
    int count = CPG_MEMBERS_MAX;
    const auto read = [&] {
        return ::cpg_membership_get(cpg.handle(), &name, members.data(), &count);
    };
    cs_error_t error = open_cpg(cpg);
    error = error == CS_OK ? totemctl::patiently(read) : error;
    if (error != CS_OK) {
        return std::unexpected{
            explained(totemctl::failed("Could not read a process group", error))};
    }
    std::set<totem::NodeId> nodes;
    for (const cpg_address& member : std::span(members).first(static_cast<std::size_t>(count))) {
        nodes.insert(totem::NodeId{member.nodeid});
    }
    return nodes;
}

std::string ClientDoors::name_of(const std::string& address) {
    return totemctl::name_of_address(address);
}

}  // namespace pvecm
