// local_client: a client of `totemd --root ROOT`, for the local cluster of ./quickstart.
//
//   local_client ROOT                prints whether the node has quorum, its members and its ring
//   local_client ROOT CLIENTS COUNT  waits for so many such clients, sends COUNT messages, and
//                                    prints a hash of the order in which all messages arrived
//
// The exit status is 1 if the daemon does not answer in time, and 2 for wrong arguments.
#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <poll.h>
#include <span>
#include <string>
#include <unistd.h>
#include <utility>
#include <variant>
#include <vector>

#include "totem/client/group_client.h"
#include "totem/ipc/client_transport.h"
#include "totem/ipc/door_suffix.h"

namespace {

namespace client = totem::client;
using namespace std::chrono_literals;

totem::Instant now() { return totem::Instant{std::chrono::steady_clock::now().time_since_epoch()}; }

// A member of one process group, and what it has received.
class Session {
  public:
    Session(const std::string& root, client::GroupClientOptions options)
        : transport_({.name_suffix = totem::ipc::door_suffix(root)}), group_(std::move(options)) {
        step(client::Open{});
    }

    void step(const client::Input& input) {
        effects_.clear();
        group_.step(now(), input, effects_);
        for (const client::Action& action : effects_.actions) {
            transport_.perform(now(), action);
        }
        std::ranges::for_each(effects_.news, [this](const client::News& news) { note(news); });
    }

    // False: the time ran out first.
    template <typename Condition>
    bool run_until(totem::Duration limit, Condition done) {
        const totem::Instant deadline = now() + limit;
        while (!done() && now() < deadline) {
            const auto wake = totem::earlier(effects_.wake_at, transport_.wake_at());
            const auto left =
                std::clamp(wake.value_or(deadline), deadline - limit, deadline) - now();
            const auto wait = std::max(std::chrono::ceil<std::chrono::milliseconds>(left), 0ms);
            pollfd readable{transport_.fd(), POLLIN, 0};
            ::poll(&readable, 1, static_cast<int>(wait.count()));
            transport_.run(now(), [this](const client::Input& input) { step(input); });
            step(client::Wake{});
        }
        return done();
    }

    [[nodiscard]] const client::QuorumNotification& quorum() const { return quorum_; }
    [[nodiscard]] std::size_t clients() const { return clients_; }
    [[nodiscard]] std::size_t delivered() const { return delivered_; }
    [[nodiscard]] std::size_t order_hash() const { return std::hash<std::string>{}(order_); }

  private:
    void note(const client::News& news) {
        if (const auto* changed = std::get_if<client::QuorumChanged>(&news)) {
            quorum_ = changed->notification;
        } else if (const auto* membership = std::get_if<client::Membership>(&news)) {
            clients_ = membership->members.size();
        } else if (const auto* message = std::get_if<client::Message>(&news)) {
            ++delivered_;
            order_ += std::to_string(totem::raw(message->sender.node));
            for (const std::byte byte : message->bytes) {
                order_ += static_cast<char>(byte);
            }
        }
    }

    totem::ipc::ClientTransport transport_;
    client::GroupClient group_;
    client::Effects effects_;
    client::QuorumNotification quorum_;
    std::size_t clients_ = 0;
    std::size_t delivered_ = 0;
    std::string order_;
};

std::uint32_t own_pid() { return static_cast<std::uint32_t>(::getpid()); }

int show_status(const std::string& root) {
    Session session(root, {.group = "quickstart-status", .pid = own_pid()});
    if (!session.run_until(2s, [&] { return !session.quorum().members.empty(); })) {
        std::cout << "totemd does not answer\n";
        return 1;
    }
    const client::QuorumNotification& quorum = session.quorum();
    std::cout << (quorum.quorate ? "has quorum" : "has no quorum") << ", members";
    for (const totem::NodeId node : quorum.members) {
        std::cout << ' ' << totem::raw(node);
    }
    std::cout << ", ring " << std::hex << totem::raw(quorum.ring.representative) << '.'
              << quorum.ring.seq << '\n';
    return 0;
}

int show_order(const std::string& root, std::size_t clients, std::size_t count) {
    Session session(root, {.group = "quickstart-order", .pid = own_pid(), .queue_max = count});
    if (!session.run_until(30s, [&] { return session.clients() == clients; })) {
        std::cout << session.clients() << " of " << clients << " clients have joined\n";
        return 1;
    }
    for (std::uint64_t number = 0; number < count; ++number) {
        session.step(client::Send{number, std::as_bytes(std::span(&number, 1))});
    }
    const bool all = session.run_until(30s, [&] { return session.delivered() == clients * count; });
    std::cout << "delivered " << session.delivered() << " messages, order " << std::hex
              << session.order_hash() << '\n';
    return all ? 0 : 1;
}

// 0: it is no number up to 65535.
std::uint16_t number_of(std::string_view text) {
    std::uint16_t number = 0;
    return std::from_chars(text.begin(), text.end(), number).ptr == text.end() ? number : 0;
}

}  // namespace

int main(int argc, char** argv) {
    const std::span arguments(argv, static_cast<std::size_t>(argc));
    const std::vector<std::string> words(arguments.begin(), arguments.end());
    // Without a suffix, it would reach the host's own daemon.
    const bool has_root = words.size() > 1 && !totem::ipc::door_suffix(words[1]).empty();
    if (has_root && words.size() == 2) {
        return show_status(words[1]);
    }
    if (has_root && words.size() == 4 && number_of(words[2]) > 0 && number_of(words[3]) > 0) {
        return show_order(words[1], number_of(words[2]), number_of(words[3]));
    }
    std::cerr << "usage: local_client ROOT [CLIENTS COUNT]\n";
    return 2;
}
