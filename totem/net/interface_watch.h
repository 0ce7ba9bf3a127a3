// Whether the address of a link is on an interface that is up and has a carrier. Sets up multicast
// on that interface.
//
// The list of interfaces is read when the kernel announces a change of links or addresses, and once
// per downcheck period while the link is down. That is done on a thread of its own: the kernel
// answers only while the lock of its network configuration is free, and removing a few virtual
// interfaces holds it for longer than a token may take.
//
// Source: wire.md 1 ("alone / interface down"), config.md 3 (downcheck) and 10.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "totem/net/address.h"
#include "totem/net/peer_table.h"
#include "totem/net/udp_socket.h"

namespace boost::asio {
class io_context;
}  // namespace boost::asio

namespace totem::net {

struct InterfaceState {
    bool up = false;
    unsigned index = 0;  // 0 when the address is nowhere

    friend bool operator==(const InterfaceState&, const InterfaceState&) = default;
};

// Reads the interfaces now. Nothing when the kernel cannot be asked, as without a descriptor left:
// that says nothing about the link.
[[nodiscard]] std::optional<InterfaceState> interface_of(const IpAddress& address);

class InterfaceWatch {
  public:
    // What a link needs to know.
    struct State {
        bool up = false;
        // errno: the interface is up, but multicast cannot be set up on it, so the link is not.
        int multicast_error = 0;
        unsigned index = 0;  // of the interface while it is up, else 0
        // It is down, and no peer has a route through an interface with a carrier.
        bool cannot_send = false;

        friend bool operator==(const State&, const State&) = default;
    };
    struct Options {
        IpAddress local;
        std::optional<MulticastSockets> multicast;
        std::function<void()> on_thread_start = [] {};
    };
    using Tell = std::function<void(const State&)>;

    explicit InterfaceWatch(boost::asio::io_context& io);
    ~InterfaceWatch() { close(); }
    InterfaceWatch(const InterfaceWatch&) = delete;
    InterfaceWatch& operator=(const InterfaceWatch&) = delete;
    InterfaceWatch(InterfaceWatch&&) = delete;
    InterfaceWatch& operator=(InterfaceWatch&&) = delete;

    // Returns the state now; the thread calls `tell` at each change. If the host has no thread to
    // give, `io` tries again every second.
    [[nodiscard]] State open(Options options, std::chrono::milliseconds period, Tell tell);
    // Waits for a look that is under way. The sockets must stay open until then.
    void close();
    void set_period(std::chrono::milliseconds period);
    // The node list, with or without this node. Also before open().
    void set_peers(std::vector<Peer> peers);

  private:
    struct Timer;

    void start_thread();
    void listen();
    [[nodiscard]] bool changed();
    [[nodiscard]] State look();
    [[nodiscard]] bool cannot_send();
    [[nodiscard]] int use(unsigned index);
    void await_announcement(std::chrono::milliseconds at_most) const;
    void run(State told);

    // Of the thread, once there is one.
    Options options_;
    Tell tell_;
    FileDescriptor announcements_;  // not valid: the kernel refuses them, so it is always asked
    bool look_again_ = false;       // what was announced could not be looked at
    std::string scope_name_;        // the interface of a link-local address, whose index may change
    State state_;
    unsigned joined_ = 0;  // the interface of the multicast membership

    FileDescriptor wakeup_;  // an eventfd that close() writes to
    std::mutex mutex_;
    std::condition_variable stopping_;
    std::chrono::milliseconds period_{};  // by mutex_
    std::vector<Peer> peers_;             // by mutex_
    bool stop_ = false;                   // by mutex_
    std::shared_ptr<Timer> start_timer_;  // until close()
    std::thread thread_;
};

}  // namespace totem::net
