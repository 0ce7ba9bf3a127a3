#include "totemctl/engine/quorum_doors.h"

#include <cstring>
#include <poll.h>
#include <span>
#include <utility>

#include "totem/core/text.h"

namespace totemctl {

namespace {

using std::chrono::steady_clock;
using totem::NodeId;

DoorError unreachable(const char* text) { return {text, true}; }

std::string text_of(NodeId node) { return std::to_string(totem::raw(node)); }

// Votes of the node list and of the device, unless the file says how many to expect.
void read_map(const Map& map, View& view) {
    std::uint32_t sum = 0;
    const auto positions = map.node_positions();
    for (const std::uint32_t position : positions) {
        const std::string node = totem::text("nodelist.node.{}.", position);
        const auto id = map.number(node + "nodeid");
        const std::uint32_t votes = map.number(node + "quorum_votes").value_or(1);
        sum += votes;
        if (id) {
            view.listed.push_back(
                {NodeId{*id}, map.text(node + "name"), map.text(node + "ring0_addr"), votes,
                 map.text(node + "asleep") == "yes", map.number(node + "own_votes"),
                 map.text(node + "witness") == "yes"});
        }
    }
    if (!positions.empty() && !map.text("quorum.device.model").empty()) {
        const auto others = static_cast<std::uint32_t>(positions.size() - 1);
        sum += map.number("quorum.device.votes").value_or(others);
    }
    const auto configured = map.number("quorum.expected_votes").value_or(0);  // 0: not given
    view.configured_votes = configured != 0 ? configured : sum;
    view.provider = map.text("quorum.provider");
}

}  // namespace

totem::Result<void, DoorError> QuorumDoors::open() {
    if (map_.open() != CS_OK) {
        return std::unexpected{unreachable("Cannot initialize CMAP service")};
    }
    // The model that tells which ring it speaks of.
    quorum_model_v1_data_t model{};
    model.model = QUORUM_MODEL_V1;
    model.quorum_notify_fn = &QuorumDoors::on_quorum;
    std::uint32_t type = QUORUM_FREE;
    if (quorum_.open([&](auto* handle) {
            // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as libquorum has it
            auto* data = reinterpret_cast<quorum_model_data_t*>(&model);
            return ::quorum_model_initialize(handle, QUORUM_MODEL_V1, data, &type, &told_);
        }) != CS_OK) {
        return std::unexpected{unreachable("Cannot initialize QUORUM service")};
    }
    if (cfg_.open() != CS_OK) {
        return std::unexpected{unreachable("Cannot initialise CFG service")};
    }
    votequorum_ = type != QUORUM_FREE && map_.text("quorum.provider") == "corosync_votequorum";
    votequorum_callbacks_t none{};
    if (votequorum_ && votes_.open([&](auto* handle) {
            return ::votequorum_initialize(handle, &none);
        }) != CS_OK) {
        return std::unexpected{unreachable("Cannot initialise VOTEQUORUM service")};
    }
    return {};
}

void QuorumDoors::on_quorum(quorum_handle_t door, std::uint32_t quorate, quorum_ring_id ring,
                            std::uint32_t count, const std::uint32_t* members) {
    const void* context = nullptr;
    if (::quorum_context_get(door, &context) != CS_OK) {
        return;
    }
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): given away in open()
    Told& now = *static_cast<Told*>(const_cast<void*>(context));
    now.told = true;
    now.quorate = quorate != 0;
    now.ring = {NodeId{ring.nodeid}, ring.seq};
    now.members.clear();
    for (const std::uint32_t member : std::span(members, count)) {
        now.members.push_back(NodeId{member});
    }
}

totem::Result<void, DoorError> QuorumDoors::subscribe(unsigned flags) {
    told_.told = false;
    const auto error = patiently([&] { return ::quorum_trackstart(quorum_.handle(), flags); });
    return error == CS_OK
               ? totem::Result<void, DoorError>{}
               : std::unexpected{failed("Unable to start quorum status tracking", error)};
}

totem::Result<void, DoorError> QuorumDoors::wait(Wait wait) {
    const std::string what = "Unable to dispatch quorum status";
    int fd = -1;
    ::quorum_fd_get(quorum_.handle(), &fd);
    const auto deadline = steady_clock::now() + kTryAgain;
    while (!told_.told) {
        constexpr int kPollMs = 100;
        pollfd ready{fd, POLLIN, 0};
        static_cast<void>(::poll(&ready, 1, kPollMs));
        const cs_error_t error = ::quorum_dispatch(quorum_.handle(), CS_DISPATCH_ONE_NONBLOCKING);
        if (error != CS_OK && error != CS_ERR_TRY_AGAIN) {
            return std::unexpected{failed(what, error)};
        }
        if (wait == Wait::kForAnswer && steady_clock::now() >= deadline) {
            return std::unexpected{failed(what, CS_ERR_TIMEOUT)};
        }
    }
    told_.told = false;
    return {};
}

totem::Result<View, DoorError> QuorumDoors::look() {
    if (const auto subscribed = subscribe(CS_TRACK_CURRENT); !subscribed) {
        return std::unexpected{subscribed.error()};
    }
    if (const auto told = wait(Wait::kForAnswer); !told) {
        return std::unexpected{told.error()};
    }
    return view();
}

DoorError QuorumDoors::follow(const std::function<void(const View&)>& see) {
    if (const auto subscribed = subscribe(CS_TRACK_CURRENT | CS_TRACK_CHANGES); !subscribed) {
        return subscribed.error();
    }
    while (true) {
        if (const auto told = wait(Wait::kForChange); !told) {
            return told.error();
        }
        const auto now = view();
        if (!now) {
            return now.error();
        }
        see(*now);
    }
}

totem::Result<View, DoorError> QuorumDoors::view() {
    View view;
    read_map(map_, view);
    view.votequorum = votequorum_;
    view.quorate = told_.quorate;
    view.ring = told_.ring;
    for (const NodeId id : told_.members) {
        Member member{.id = id};
        const auto error = cfg_.addresses(id, member.addresses);
        if (error != CS_OK) {
            view.complaints.push_back("Unable to get node address for nodeid " + text_of(id) +
                                      ": " + ::cs_strerror(error));
        }
        view.members.push_back(std::move(member));
    }
    if (votequorum_) {
        if (const auto read = read_votes(view); !read) {
            return std::unexpected{read.error()};
        }
    }
    return view;
}

cs_error_t QuorumDoors::info(NodeId node, votequorum_info& info) const {
    return patiently(
        [&] { return ::votequorum_getinfo(votes_.handle(), totem::raw(node), &info); });
}

totem::Result<void, DoorError> QuorumDoors::read_votes(View& view) const {
    votequorum_info own{};
    if (const auto error = info(totem::kNoNode, own); error != CS_OK) {
        return std::unexpected{failed("Unable to get node info", error)};
    }
    view.self = NodeId{own.node_id};
    view.sums = {own.node_expected_votes, own.highest_expected, own.total_votes, own.quorum,
                 own.flags};
    for (Member& member : view.members) {
        votequorum_info its{};
        if (info(member.id, its) != CS_OK) {
            view.complaints.push_back("Unable to get node " + text_of(member.id) + " info");
            continue;
        }
        member.votes = its.node_votes;
        member.flags = its.flags;
        member.device_votes = its.qdevice_votes;
        member.device_name.assign(its.qdevice_name,
                                  ::strnlen(its.qdevice_name, sizeof its.qdevice_name));
    }
    return {};
}

totem::Result<void, DoorError> QuorumDoors::set_expected(std::uint32_t votes) {
    const auto error = patiently([&] { return ::votequorum_setexpected(votes_.handle(), votes); });
    return error == CS_OK ? totem::Result<void, DoorError>{}
                          : std::unexpected{failed("Unable to set expected votes", error)};
}

totem::Result<void, DoorError> QuorumDoors::set_votes(NodeId node, std::uint32_t votes) {
    const auto own = map_.number("runtime.votequorum.this_node_id").value_or(0);
    const NodeId whose = node == totem::kNoNode ? NodeId{own} : node;
    const auto error =
        patiently([&] { return ::votequorum_setvotes(votes_.handle(), totem::raw(whose), votes); });
    return error == CS_OK
               ? totem::Result<void, DoorError>{}
               : std::unexpected{failed(
                     totem::text("Unable to set votes {} for nodeid: {}", votes, text_of(whose)),
                     error)};
}

totem::Result<void, DoorError> QuorumDoors::unregister_device() {
    votequorum_info own{};
    if (const auto error = info(totem::kNoNode, own); error != CS_OK) {
        return std::unexpected{failed("Unable to get quorum device info", error)};
    }
    if ((own.flags & kDeviceRegistered) == 0) {
        return {};
    }
    const auto error = patiently(
        [&] { return ::votequorum_qdevice_unregister(votes_.handle(), own.qdevice_name); });
    return error == CS_OK ? totem::Result<void, DoorError>{}
                          : std::unexpected{failed("Unable to unregister quorum device", error)};
}

}  // namespace totemctl
