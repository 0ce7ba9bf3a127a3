// hostile_client: throws requests at a door of the daemon that no library would send.
//
//   hostile_client random  SERVICE SEED SECONDS   of random and of known ids, with sizes that lie,
//   and
//                                                 with contents that are random, all zero, all ones
//                                                 or counting up
//   hostile_client mutated SERVICE SEED SECONDS   those of the client libraries: first each cut at
//                                                 each length, then all with fields, sizes and ids
//                                                 changed
//   hostile_client dying   SERVICE SEED SECONDS   as mutated, by clients that are killed at any
//   moment
//
// Connects to SERVICE (cmap, cfg, cpg, quorum, votequorum) again and again; a connection that the
// daemon ends is made anew. Ends with status 1 when the daemon cannot be reached for 5 s; prints
// how many requests went out. Orders that the daemon would rightly obey, to end or to count votes
// differently, are never sent whole; keys that came to be in its map are deleted at the end.
#include <algorithm>
#include <array>
#include <chrono>
#include <corosync/cmap.h>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <set>
#include <string>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include <qb/qbipcc.h>

#include "tests/clients/library_requests.h"

namespace {

using Clock = std::chrono::steady_clock;
using hostile::Bytes;
constexpr std::size_t kBufferBytes = 1024 * 1024;
constexpr std::size_t kHeaderBytes = sizeof(qb_ipc_request_header);
constexpr std::int32_t kKnownIds = 24;  // no door has more

class Random {
  public:
    explicit Random(std::uint64_t seed) : state_(seed * 2654435761U + 88172645463325252ULL) {}
    std::uint64_t operator()() {
        state_ ^= state_ << 13;
        state_ ^= state_ >> 7;
        state_ ^= state_ << 17;
        return state_;
    }
    std::size_t below(std::size_t bound) { return (*this)() % bound; }
    bool one_in(std::uint64_t count) { return (*this)() % count == 0; }

  private:
    std::uint64_t state_;
};

qb_ipcc_connection_t* connect(const std::string& service) {
    const auto until = Clock::now() + std::chrono::seconds(5);
    while (Clock::now() < until) {
        if (qb_ipcc_connection_t* connection = qb_ipcc_connect(service.c_str(), kBufferBytes)) {
            return connection;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return nullptr;
}

// ---- requests -----------------------------------------------------------------------------------

qb_ipc_request_header header_of(const Bytes& request) {
    qb_ipc_request_header header{};
    std::memcpy(&header, request.data(), std::min(sizeof header, request.size()));
    return header;
}

void set_header(Bytes& request, std::int32_t id, std::size_t size) {
    qb_ipc_request_header header{};
    header.id = id;
    header.size = static_cast<std::int32_t>(size);
    std::memcpy(request.data(), &header, std::min(sizeof header, request.size()));
}

// "Disconnect me", and what the daemon must do when it is asked in full: stop, kill another node,
// change the number of votes. A part of such a request is no order, unless its header says that it
// is whole: libqb believes that, and what lies behind it in the ring completes it.
bool is_an_order(const std::string& service, const Bytes& request) {
    struct Order {
        const char* service;
        std::int32_t id;
        std::size_t bytes;
    };
    constexpr std::array<Order, 4> kOrders{
        {{"cfg", 2, 288}, {"cfg", 3, 24}, {"votequorum", 1, 24}, {"votequorum", 2, 24}}};
    const auto [id, said] = header_of(request);
    const bool beheaded = request.size() < kHeaderBytes;  // it is completed in the same way
    const std::size_t size =
        std::max<std::size_t>(request.size(), static_cast<std::uint32_t>(said));
    return id == -3 || std::ranges::any_of(kOrders, [&](const Order& order) {
               return service == order.service &&
                      (beheaded || (id == order.id && size >= order.bytes));
           });
}

Bytes random_request(Random& random) {
    // Mostly of the sizes that requests have; now and then as large as one can be.
    constexpr std::size_t kUsual = 600;
    const std::size_t most = random.one_in(50) ? kBufferBytes / 2 : kUsual;
    Bytes request(std::max(random.below(most), kHeaderBytes));
    const std::uint64_t kind = random.below(4);
    for (std::size_t i = 0; i < request.size(); ++i) {
        const auto noise = static_cast<unsigned char>(random() >> 32U);
        request[i] = kind == 0   ? noise
                     : kind == 1 ? 0
                     : kind == 2 ? 0xFF
                                 : static_cast<unsigned char>(i % 8 == 0 ? noise % 8 : 0);
    }
    const auto id =
        static_cast<std::int32_t>(random.one_in(8) ? random() : random.below(kKnownIds));
    set_header(request, id, random.one_in(4) ? random() : request.size());
    return request;
}

// Writes one of the numbers at which a check may be wrong over an aligned field.
void change_field(Bytes& request, Random& random) {
    const std::size_t width = random.one_in(3) ? 8 : 4;
    if (request.size() < kHeaderBytes + width) {
        return;
    }
    const std::size_t fields = (request.size() - kHeaderBytes) / width;
    // The first fields say how long the others are.
    const std::size_t field =
        random.below(random.one_in(2) ? std::min<std::size_t>(fields, 8) : fields);
    const std::array<std::uint64_t, 12> numbers{0,
                                                1,
                                                ~std::uint64_t{0},
                                                0x7FFFFFFF,
                                                0x80000000,
                                                0xFFFFFFFF,
                                                request.size(),
                                                request.size() - kHeaderBytes,
                                                request.size() + 1,
                                                kBufferBytes,
                                                random() % 1024,
                                                random()};
    const std::uint64_t number = numbers.at(random.below(numbers.size()));
    std::memcpy(&request[kHeaderBytes + field * width], &number, width);
}

void mutate(Bytes& request, const std::vector<Bytes>& all, Random& random) {
    const auto [id, said] = header_of(request);
    switch (random.below(7)) {
        case 0:
            request[random.below(request.size())] ^=
                static_cast<unsigned char>(1U << random.below(8));
            break;
        case 1:
            request.resize(std::max<std::size_t>(1, random.below(request.size())));
            set_header(request, id,
                       random.one_in(2) ? request.size() : static_cast<std::size_t>(said));
            break;
        case 2:
            request.resize(std::min(request.size() + random.below(2000), kBufferBytes / 2),
                           static_cast<unsigned char>(random()));
            break;
        case 3:
            set_header(request, id, random.one_in(2) ? random() : random.below(2 * request.size()));
            break;
        case 4:
            set_header(request, header_of(all[random.below(all.size())]).id, request.size());
            break;
        default:
            change_field(request, random);
    }
}

// ---- connections --------------------------------------------------------------------------------

// False: the connection has ended.
bool exchange(qb_ipcc_connection_t* connection, const Bytes& request, int wait_ms) {
    static Bytes answer(kBufferBytes);
    const ssize_t sent = qb_ipcc_send(connection, request.data(), request.size());
    while (qb_ipcc_recv(connection, answer.data(), answer.size(), sent > 0 ? wait_ms : 0) > 0 ||
           qb_ipcc_event_recv(connection, answer.data(), answer.size(), 0) > 0) {
        wait_ms = 0;
    }
    return (sent >= 0 || sent == -EAGAIN) && qb_ipcc_is_connected(connection) != 0;
}

class Attack {
  public:
    Attack(std::string kind, std::string service, std::uint64_t seed)
        : kind_(std::move(kind)), service_(std::move(service)), random_(seed) {}

    // False: the daemon is out of reach.
    bool run(double seconds) {
        if (kind_ != "random") {
            known_ = hostile::library_requests(service_);
            if (known_.empty()) {
                return false;
            }
        }
        end_ = Clock::now() + std::chrono::milliseconds(static_cast<std::int64_t>(seconds * 1000));
        if (kind_ == "dying") {
            return die_again_and_again();
        }
        const bool reached = (kind_ != "mutated" || cut_all()) && throw_until_end();
        hang_up();  // the time may have ended in cut_all()
        return reached;
    }
    [[nodiscard]] std::uint64_t sent() const { return sent_; }

  private:
    [[nodiscard]] bool over() const { return Clock::now() >= end_; }

    // On the connection, or a new one when that has ended. False: out of reach.
    bool send(const Bytes& request, int wait_ms = 0) {
        if (is_an_order(service_, request)) {
            return true;
        }
        if (connection_ == nullptr && (connection_ = connect(service_)) == nullptr) {
            return false;
        }
        ++sent_;
        if (!exchange(connection_, request, wait_ms)) {
            hang_up();
        }
        return true;
    }

    void hang_up() {
        if (connection_ != nullptr) {
            qb_ipcc_disconnect(std::exchange(connection_, nullptr));
        }
    }

    // Each request at each length, with a header that says so and with its own.
    bool cut_all() {
        constexpr std::size_t kEach = 640;  // beyond it there is only content
        for (const Bytes& whole : known_) {
            for (std::size_t size = 1; size < std::min(whole.size(), kEach) && !over(); ++size) {
                Bytes cut(whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(size));
                if (!send(cut)) {
                    return false;
                }
                set_header(cut, header_of(whole).id, size);
                if (!send(cut)) {
                    return false;
                }
            }
        }
        return true;
    }

    // A connection lives for some time, so that joins, handles and trackers come into play.
    bool throw_until_end() {
        while (!over()) {
            for (std::size_t left = random_.below(1000); left > 0 && !over(); --left) {
                if (!send(next(), random_.one_in(8) ? 2 : 0)) {
                    return false;
                }
            }
            hang_up();
        }
        return true;
    }

    // In the order of the libraries, as what is begun with one request goes on with the next.
    Bytes next() {
        if (known_.empty()) {
            return random_request(random_);
        }
        at_ = random_.one_in(10) ? random_.below(known_.size()) : (at_ + 1) % known_.size();
        if (known_[at_].size() > kBufferBytes / 2 && !random_.one_in(50)) {
            at_ = (at_ + 1) % known_.size();
        }
        Bytes request = known_[at_];
        for (std::size_t changes = random_.below(3); changes > 0; --changes) {
            mutate(request, known_, random_);
        }
        return request;
    }

    // Some at a time, each killed within its first moments or in the middle of its work.
    bool die_again_and_again() {
        constexpr std::size_t kAtOnce = 3;
        std::vector<pid_t> living;
        bool reached = true;
        while (!over() && reached) {
            const std::uint64_t seed = random_();
            const pid_t child = ::fork();
            if (child == 0) {
                random_ = Random(seed);
                ::_exit(throw_until_end() ? 0 : 1);
            }
            living.push_back(child);
            std::this_thread::sleep_for(std::chrono::microseconds(random_.below(10000)));
            while (living.size() >= kAtOnce) {
                const auto victim =
                    living.begin() + static_cast<std::ptrdiff_t>(random_.below(living.size()));
                reached = end(*victim) && reached;
                living.erase(victim);
            }
            ++sent_;
        }
        for (const pid_t child : living) {
            reached = end(child) && reached;
        }
        return reached;
    }

    // False: it had ended by itself, because it could not reach the daemon.
    static bool end(pid_t child) {
        int status = 0;
        ::kill(child, SIGKILL);
        ::waitpid(child, &status, 0);
        return !WIFEXITED(status) || WEXITSTATUS(status) == 0;
    }

    std::string kind_;
    std::string service_;
    Random random_;
    Clock::time_point end_{};
    std::vector<Bytes> known_;
    std::size_t at_ = 0;
    qb_ipcc_connection_t* connection_ = nullptr;
    std::uint64_t sent_ = 0;
};

// ---- the map ------------------------------------------------------------------------------------

std::set<std::string> keys(cmap_handle_t map) {
    std::set<std::string> found;
    cmap_iter_handle_t iteration = 0;
    std::array<char, CMAP_KEYNAME_MAXLEN + 1> name{};
    if (cmap_iter_init(map, nullptr, &iteration) == CS_OK) {
        while (cmap_iter_next(map, iteration, name.data(), nullptr, nullptr) == CS_OK) {
            found.insert(name.data());
        }
        cmap_iter_finalize(map, iteration);
    }
    return found;
}

// What is added to the map stays there by right, and would look like a leak.
void delete_all_but(cmap_handle_t map, const std::set<std::string>& known) {
    for (const std::string& key : keys(map)) {
        if (!known.contains(key) && !key.starts_with("honest.")) {
            cmap_delete(map, key.c_str());
        }
    }
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 5) {
        std::fputs("hostile_client random|mutated|dying SERVICE SEED SECONDS\n", stderr);
        return 2;
    }
    const std::string service = argv[2];
    cmap_handle_t map = 0;
    const bool with_map = service == "cmap" && cmap_initialize(&map) == CS_OK;
    const std::set<std::string> known = with_map ? keys(map) : std::set<std::string>();
    Attack attack(argv[1], service, std::stoull(argv[3]));
    const bool reached = attack.run(std::stod(argv[4]));
    if (with_map) {
        delete_all_but(map, known);
    }
    std::printf("%s: %s %llu\n", argv[2], reached ? "sent" : "out of reach after",
                static_cast<unsigned long long>(attack.sent()));
    return reached ? 0 : 1;
}
