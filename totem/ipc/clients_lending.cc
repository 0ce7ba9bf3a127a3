// ClientsThread, what it leaves to the protocol thread: the requests of clients that ask for one
// small thing at a time. The protocol thread is then woken by the client itself, and awake when the
// token comes.
#include <algorithm>
#include <sys/epoll.h>
#include <thread>
#include <utility>

#include "totem/core/copy_bytes.h"
#include "totem/ipc/clients_thread.h"
#include "totem/ipc/lost_memory.h"

namespace totem::ipc {

void ClientsThread::note_manners(Connection& connection, std::size_t bytes) {
    if (std::exchange(connection.rests, rests_) != rests_) {
        connection.unanswered = 0;
    }
    ++connection.unanswered;
    const bool ordered = connection.door->lane == Lane::kOrdered;
    unanswered_ = ordered ? std::max(unanswered_, connection.unanswered) : unanswered_;
    if (!options_.lend) {
        return;
    }
    // Nor while another sends without a pause: that one keeps this thread awake.
    const bool calm = connection.unanswered == 1 && bytes <= kMeanwhileBytes && !resting_;
    connection.manners.asked(calm);
    const bool lent = answer_ != nullptr;
    if (!lent && connection.manners.one_at_a_time()) {
        lendable_.push_back(static_cast<std::uint32_t>(connection.id));
    }
}

// Before it sleeps: whoever is not served while it does so.
void ClientsThread::lend() {
    const std::vector<std::uint32_t> lendable = std::exchange(lendable_, {});
    if (!behind_.empty() || barred_ >= kBarredMax) {
        return;
    }
    for (const std::uint32_t id : lendable) {
        const auto found = connections_.find(id);
        if (found != connections_.end() && !found->second->doomed &&
            !gate_closed_.at(static_cast<std::size_t>(found->second->door->lane)) &&
            found->second->manners.one_at_a_time()) {
            loop_.lend(found->second->handle);
        }
    }
}

// Whoever is lent first may ask before the last is. To give all back for that would have them lent
// anew, and met in the same way, again and again.
bool ClientsThread::take_over(std::unique_lock<std::mutex>& awake) {
    if (awake.try_lock()) {
        return true;
    }
    const Clock::time_point until = Clock::now() + kLendingMax;
    while (lending_.load(std::memory_order_relaxed) && Clock::now() < until) {
        std::this_thread::yield();
        if (awake.try_lock()) {
            return true;
        }
    }
    return false;
}

void ClientsThread::serve_lent(const std::function<void()>& answer) {
    LentSet::Events events{};
    const std::size_t count = loop_.lent().take(events);
    serve_lent(std::span(events).first(count), answer);
}

void ClientsThread::serve_lent(std::span<const epoll_event> ready,
                               const std::function<void()>& answer) {
    std::unique_lock awake(awake_, std::defer_lock);
    if (!take_over(awake)) {
        // Their owner has to look at them itself; until it does, nobody is woken for them again.
        for (const epoll_event& event : ready) {
            loop_.stop_waiting(event.data.fd);
        }
        channel_.lent_missed.store(true, std::memory_order_seq_cst);
        channel_.clients_bell.ring();
        return;
    }
    current_ = this;
    channel_.local_requests.rewind();
    answer_ = &answer;
    // What was ready when the wait ended may have been served since. libqb would wait for more.
    const bool certain = std::exchange(wakes_seen_, wakes_) == wakes_;
    for (const epoll_event& event : ready) {
        last_of_wait_ = &event == &ready.back();
        if (certain || PollLoop::has_input(event.data.fd)) {
            serve(event.data.fd, event.events);
        }
    }
    answer_ = nullptr;
    posted_ = {};  // it is the protocol that knows
    if (owes_round()) {
        channel_.clients_bell.ring();
    }
}

// All that were ready together at once, and from within libqb, which has something left to do for
// the last request: the clients, who wait, go on meanwhile.
void ClientsThread::answer_lent() {
    if (answer_ != nullptr && last_of_wait_) {
        (*answer_)();
        channel_.local_requests.rewind();
    }
}

void ClientsThread::serve(int fd, std::uint32_t events) {
    void* const handle = loop_.data_of_lent(fd);
    if (handle == nullptr) {
        return;
    }
    // Only what libqb does without a look at the rest: a client that goes, too, takes its time.
    if (events != EPOLLIN) {
        loop_.take_back(handle);
        return;
    }
    const PollLoop::Served served = loop_.serve_lent(fd);
    if (served == PollLoop::Served::kGone) {
        return;
    }
    auto& connection =
        *static_cast<Connection*>(qb_ipcs_context_get(static_cast<qb_ipcs_connection_t*>(handle)));
    if (served == PollLoop::Served::kNothing) {
        connection.manners.bar();
        ++barred_;
    }
    if (served == PollLoop::Served::kNothing || !connection.manners.one_at_a_time()) {
        loop_.take_back(handle);
    }
}

bool ClientsThread::answer_query(Connection& connection, std::span<const std::byte> bytes) {
    if (connection.door->lane != Lane::kLocal || bytes.size() > query_.size() || overflows() ||
        !survives([&] { copy_bytes(bytes, query_); })) {
        return false;
    }
    auto reply = options_.query(connection.id, std::span(query_).first(bytes.size()));
    if (!reply) {
        return false;
    }
    note_manners(connection, reply->body.size());
    deliver(connection, *std::move(reply));
    if (!connection.replies.empty()) {
        channel_.clients_bell.ring();  // it tries again
    }
    return true;
}

bool ClientsThread::owes_round() const {
    return loop_.changed() || !doomed_.empty() || !unreturned_.empty() || overflows();
}

}  // namespace totem::ipc
