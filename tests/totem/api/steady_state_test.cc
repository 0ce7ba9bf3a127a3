// The way of real clients allocates nothing: a million messages go from the bytes that libcpg sends
// through the doors, the cpg service, packing and the ring of three whole stacks to the bytes that
// libcpg expects, and the global allocator is not called once (architecture.md 1).
#include <array>
#include <memory>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/allocations.h"
#include "tests/totem/api/fake_outbox.h"
#include "totem/api/cpg_door.h"
#include "totem/group/stack.h"

namespace {

using doors_test::Request;
using totem::FramePool;
using totem::FrameRef;
using totem::Input;
using totem::Instant;
using totem::NodeId;
using totem::group::ClientOpened;
using totem::group::ClientRequest;
using totem::group::ConnectionId;
using totem::group::Stack;
using totem::group::StackEffects;
using totem::group::StackInput;
using totem::testing::allocations;

constexpr ConnectionId kClient{1};
constexpr std::uint32_t kDeliverEvent = 5;  // ipc.md 7

std::vector<Request> messages() {
    std::vector<Request> requests;
    // Packed with others, longer than a frame, and one in many frames.
    for (const std::size_t bytes : {64, 900, 4000, 60'000}) {
        requests.push_back(
            Request(2, 40 + bytes).u32(24, 2).u32(32, static_cast<std::uint32_t>(bytes)));
    }
    return requests;
}

struct Member {
    Member(const totem::RingConfig& config, FramePool& pool)
        : service(config.self), door(service), stack(config, pool) {
        stack.add(service);
        stack.add(door);
    }
    totem::group::CpgService service;
    totem::ipc::CpgDoor door;
    Stack stack;
    Instant wake_at = Instant::max();
    std::uint64_t asked = 0;      // messages, taken or not
    std::uint64_t delivered = 0;  // to its client
};

// Three nodes with a client each, one pool, and one queue of frames in the order of sending.
class Trio {
  public:
    Trio() {
        for (std::uint32_t id = 1; id <= 3; ++id) {
            totem::RingConfig config;
            config.self = NodeId{id};
            members_.push_back(std::make_unique<Member>(config, pool_));
        }
        for (std::size_t i = 0; i < members_.size(); ++i) {
            step(i, Input(totem::Start{}));
        }
    }
    // One ring whose groups agree, with all clients in one group.
    bool join() {
        const auto one_ring = [&] {
            return std::ranges::all_of(members_, [](const auto& each) {
                return each->service.ring_members().size() == 3 && !each->stack.synchronising();
            });
        };
        const Request request = Request(0, 168).group(16, "million").u32(152, 1);
        for (int i = 0; i < 100'000 && !one_ring(); ++i) {
            turn();
        }
        for (std::size_t i = 0; i < members_.size(); ++i) {
            step(i, ClientOpened{totem::group::ServiceId::kCpg, kClient, 1});
            step(i, ClientRequest{kClient, request.bytes()});
        }
        const totem::group::GroupName group("million");
        for (int i = 0; i < 100'000 && members_[0]->service.table().members(group).size() < 3;
             ++i) {
            turn();
        }
        return one_ring() && members_[0]->service.table().members(group).size() == 3;
    }
    // All send without pause until the first one's client has received `count` more.
    void run(std::uint64_t count) {
        const std::uint64_t goal = members_[0]->delivered + count;
        while (members_[0]->delivered < goal) {
            turn();
            ask(turns_++ % members_.size());
        }
    }

  private:
    struct Flight {
        std::size_t to = 0;
        FrameRef frame;
    };

    void ask(std::size_t index) {
        constexpr std::array<std::uint64_t, 3> kEach{10, 100, 1000};  // of the longer ones
        Member& member = *members_[index];
        while (member.stack.room_available()) {
            const std::uint64_t number = member.asked++;
            const std::size_t size = number % kEach[2] == 0   ? 3
                                     : number % kEach[1] == 0 ? 2
                                     : number % kEach[0] == 0 ? 1
                                                              : 0;
            step(index, ClientRequest{kClient, requests_[size].bytes()});
        }
    }
    // The next frame that arrives, or else the next deadline.
    void turn() {
        if (head_ == queue_.size()) {
            queue_.clear();
            head_ = 0;
            const auto first = std::ranges::min_element(
                members_, {}, [](const auto& member) { return member->wake_at; });
            now_ = std::max(now_, (*first)->wake_at);
            step(static_cast<std::size_t>(first - members_.begin()), Input(totem::Wake{}));
            return;
        }
        Flight flight = std::move(queue_[head_++]);
        now_ += std::chrono::microseconds(1);
        if (head_ > 1024) {
            queue_.erase(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(head_));
            head_ = 0;
        }
        step(flight.to, Input(totem::Received{.frame = std::move(flight.frame)}));
    }
    void step(std::size_t index, const StackInput& input) {
        Member& member = *members_[index];
        effects_.clear();
        member.stack.step(now_, input, effects_);
        member.wake_at = effects_.ring.wake_at.value_or(Instant::max());
        for (const totem::Datagram& datagram : effects_.ring.datagrams) {
            send(index, datagram);
        }
        for (const auto& message : effects_.clients) {
            member.delivered +=
                totem::group::StructReader(message.head).u32(0) == kDeliverEvent ? 1 : 0;
        }
        if (const auto bound = effects_.ring.persist) {
            step(index, Input(totem::Persisted{.ring_seq = *bound}));
        }
    }
    void send(std::size_t from, const totem::Datagram& datagram) {
        FrameRef frame = datagram.body;
        if (datagram.head_size > 0) {
            frame = pool_.allocate(datagram.head_size + datagram.body.size());
            const auto body = std::ranges::copy(std::span(datagram.head).first(datagram.head_size),
                                                frame.writable().begin());
            std::ranges::copy(datagram.body.bytes(), body.out);
        }
        for (std::size_t to = 0; to < members_.size(); ++to) {
            if (datagram.to == totem::kNoNode ? to != from : raw(datagram.to) == to + 1) {
                queue_.push_back({.to = to, .frame = frame});
            }
        }
    }

    FramePool pool_;
    const std::vector<Request> requests_ = messages();
    std::vector<Flight> queue_;
    std::size_t head_ = 0;
    StackEffects effects_;
    std::vector<std::unique_ptr<Member>> members_;
    Instant now_{};
    std::uint64_t turns_ = 0;
};

TEST(SteadyState, AMillionMessagesOfClientsAllocateNothing) {
    Trio trio;
    ASSERT_TRUE(trio.join());
    trio.run(20'000);
    const std::size_t before = allocations;
    ASSERT_GT(before, 0U) << "it does count";
    trio.run(totem::testing::kSteadyMessages);
    EXPECT_EQ(allocations, before);
}

}  // namespace
