// cpg_load: sends and verifies ordered messages through the cpg library, as an application would.
//
//   cpg_load --members N --send COUNT --expect TOTAL [--size MIN MAX] [--deadline S] [--seed S]
//            [--rate N] [--from 1,3] [--trace FILE]
//
// Joins the group "quorate-load", waits until it has N members, sends COUNT messages of sizes drawn
// log-uniform from MIN to MAX bytes in all, N a second at most, and ends when TOTAL were delivered
// that came from the nodes of --from (without it, from anybody). Every message carries its number
// and its content's hash, or where it is too short for that, bytes that only the message of its
// number has; a gap, a repeat or a wrong byte ends the program with status 1.
// The last line says how many came and the hash of their order, up to the last one waited for: it
// must be equal on all members that were there from the start. "delivered TOTAL order HASH".
#include <algorithm>
#include <chrono>
#include <cmath>
#include <corosync/cpg.h>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iostream>
#include <map>
#include <poll.h>
#include <set>
#include <sstream>
#include <string>
#include <sys/uio.h>
#include <unistd.h>
#include <utility>
#include <vector>

#include "tests/clients/calls.h"

namespace {

using Clock = std::chrono::steady_clock;

struct Options {
    std::uint32_t members = 1;
    std::uint64_t send = 0;
    std::uint64_t expect = 0;
    double size_min = 64;
    double size_max = 64;
    int deadline_s = 60;
    std::uint64_t seed = 1;
    double rate = 0;               // 0: as fast as it goes
    std::set<std::uint32_t> from;  // empty: everybody
    std::string trace;
};

constexpr std::size_t kBurstBytes = std::size_t{256} * 1024;

struct Header {
    std::uint64_t number;
    std::uint64_t hash;
    std::uint64_t size;
};

constexpr std::uint64_t kFnvStart = 1469598103934665603ULL;
constexpr std::uint64_t kFnvPrime = 1099511628211ULL;

std::uint64_t fnv(std::uint64_t hash, const void* data, std::size_t size) {
    const auto* bytes = static_cast<const unsigned char*>(data);
    for (std::size_t i = 0; i < size; ++i) {
        hash = (hash ^ bytes[i]) * kFnvPrime;
    }
    return hash;
}

std::uint64_t next_random(std::uint64_t& state) {
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return state;
}

// Of message `number` of `node` when it is shorter than a header.
std::vector<unsigned char> short_content(std::uint32_t node, std::uint64_t number,
                                         std::size_t size) {
    std::uint64_t state = fnv(fnv(kFnvStart, &node, sizeof node), &number, sizeof number) | 1U;
    std::vector<unsigned char> content(size);
    for (unsigned char& byte : content) {
        byte = static_cast<unsigned char>(next_random(state) >> 32U);
    }
    return content;
}

class Load {
  public:
    explicit Load(Options options) : options_(std::move(options)) {
        random_ = options_.seed * 2654435761U + 88172645463325252ULL;
        if (!options_.trace.empty()) {
            trace_.open(options_.trace);
        }
    }

    int run() {
        if (!connect()) {
            return 2;
        }
        const auto deadline = Clock::now() + std::chrono::seconds(options_.deadline_s);
        const auto wait_members = [this] { return members_ < options_.members; };
        while (!bad_ && wait_members() && Clock::now() < deadline) {
            dispatch(10);
        }
        started_ = Clock::now();
        while (!bad_ && (sent_ < options_.send || delivered_ < options_.expect) &&
               Clock::now() < deadline) {
            const bool progress = send_some();
            dispatch(progress ? 0 : options_.rate > 0 ? 1 : 5);
        }
        std::cout << "sent " << sent_ << " members " << members_ << "\n"
                  << "delivered " << delivered_ << " order " << std::hex << order_ << std::dec
                  << std::endl;
        const bool complete = sent_ == options_.send && delivered_ >= options_.expect;
        if (complete) {
            linger(deadline);
        }
        if (bad_ || !complete) {
            return 1;
        }
        leave();
        return 0;
    }

    void on_deliver(std::uint32_t node, std::uint32_t pid, const void* data, std::size_t size) {
        const auto* bytes = static_cast<const unsigned char*>(data);
        // Who waits for others' messages only may have come when this sender was in the middle.
        const bool any_start = !options_.from.empty() && !options_.from.contains(node);
        const auto known = next_.find({node, pid});
        std::uint64_t number = known == next_.end() ? 0 : known->second;
        std::uint64_t hash = 0;
        if (size >= sizeof(Header)) {
            Header header{};
            std::memcpy(&header, data, sizeof header);
            hash = header.hash;
            if (header.size != size ||
                hash != fnv(kFnvStart, bytes + sizeof header, size - sizeof header)) {
                return fail(node, "content differs");
            }
            if (header.number != number && (known != next_.end() || !any_start)) {
                return fail(node, "number " + std::to_string(header.number) + " where " +
                                      std::to_string(number) + " was due");
            }
            number = header.number;
        } else if (known != next_.end() || !any_start) {
            const auto due = short_content(node, number, size);
            if (!std::equal(due.begin(), due.end(), bytes)) {
                return fail(node, "not the short message " + std::to_string(number));
            }
            hash = fnv(kFnvStart, data, size);
        } else {
            return;  // without its number
        }
        next_[{node, pid}] = number + 1;
        count(node, {number, hash, size});
    }

    void on_members(std::size_t count, const cpg_address* left, std::size_t left_count) {
        members_ = static_cast<std::uint32_t>(count);
        for (std::size_t i = 0; i < left_count; ++i) {
            gone_ = gone_ || (left[i].nodeid == node_ &&
                              left[i].pid == static_cast<std::uint32_t>(::getpid()));
            next_.erase(
                {left[i].nodeid, left[i].pid});  // its pid may come again, and counts from 0
        }
    }

  private:
    void count(std::uint32_t node, const Header& message) {
        if (delivered_ >= options_.expect && options_.expect > 0) {
            return;
        }
        delivered_ += options_.from.empty() || options_.from.contains(node) ? 1 : 0;
        order_ = fnv(fnv(order_, &node, sizeof node), &message, sizeof message);
        if (trace_.is_open()) {
            trace_ << node << ' ' << message.number << ' ' << message.hash << '\n';
        }
    }

    bool connect() {
        cpg_model_v1_data_t model{};
        model.model = CPG_MODEL_V1;
        model.cpg_deliver_fn = [](cpg_handle_t handle, const cpg_name*, std::uint32_t node,
                                  std::uint32_t pid, void* data, std::size_t size) {
            self(handle)->on_deliver(node, pid, data, size);
        };
        model.cpg_confchg_fn = [](cpg_handle_t handle, const cpg_name*, const cpg_address*,
                                  std::size_t members, const cpg_address* left, std::size_t lefts,
                                  const cpg_address*,
                                  std::size_t) { self(handle)->on_members(members, left, lefts); };
        auto* any_model = reinterpret_cast<cpg_model_data_t*>(&model);
        cs_error_t result = clients::tried(
            [&] { return cpg_model_initialize(&handle_, CPG_MODEL_V1, any_model, this); });
        if (result != CS_OK) {
            std::cerr << "cpg_model_initialize: error " << result << "\n";
            return false;
        }
        cpg_local_get(handle_, &node_);
        const cpg_name name = clients::group_named("quorate-load");
        result = clients::tried([&] { return cpg_join(handle_, &name); });
        if (result != CS_OK) {
            std::cerr << "cpg_join: error " << result << "\n";
        }
        return result == CS_OK;
    }

    static Load* self(cpg_handle_t handle) {
        void* context = nullptr;
        cpg_context_get(handle, &context);
        return static_cast<Load*>(context);
    }

    bool send_some() {
        bool progress = false;
        // A little at a time: who sends without reading is a slow reader to the daemon.
        std::size_t room = kBurstBytes;
        for (int burst = 0; burst < 16 && room > 0 && sent_ < options_.send && due(); ++burst) {
            if (pending_.empty()) {
                make_message();
            }
            iovec vector{pending_.data(), pending_.size()};
            const cs_error_t result = cpg_mcast_joined(handle_, CPG_TYPE_AGREED, &vector, 1);
            if (result == CS_ERR_TRY_AGAIN) {
                return progress;
            }
            if (result != CS_OK && result != CS_ERR_INTERRUPT) {
                fail(0, "cpg_mcast_joined: error " + std::to_string(result));
                return false;
            }
            if (result == CS_OK) {
                ++sent_;
                room -= std::min(room, pending_.size());
                pending_.clear();
            }
            progress = true;
        }
        return progress;
    }

    [[nodiscard]] bool due() const {
        const std::chrono::duration<double> since = Clock::now() - started_;
        return options_.rate <= 0 || static_cast<double>(sent_) <= since.count() * options_.rate;
    }

    void make_message() {
        const double unit = static_cast<double>(next_random(random_) >> 11) / 9007199254740992.0;
        const auto size = static_cast<std::size_t>(std::llround(
            std::exp(std::log(options_.size_min) +
                     unit * (std::log(options_.size_max) - std::log(options_.size_min)))));
        if (size < sizeof(Header)) {
            pending_ = short_content(node_, sent_, size);
            return;
        }
        pending_.resize(size);
        for (std::size_t i = sizeof(Header); i < pending_.size(); ++i) {
            pending_[i] = static_cast<unsigned char>(next_random(random_));
        }
        const Header header{
            sent_,
            fnv(kFnvStart, pending_.data() + sizeof(Header), pending_.size() - sizeof(Header)),
            pending_.size()};
        std::memcpy(pending_.data(), &header, sizeof header);
    }

    void dispatch(int timeout_ms) {
        int fd = -1;
        cpg_fd_get(handle_, &fd);
        pollfd ready{fd, POLLIN, 0};
        if (::poll(&ready, 1, timeout_ms) > 0 || timeout_ms == 0) {
            const cs_error_t result = cpg_dispatch(handle_, CS_DISPATCH_ALL);
            if (result != CS_OK && result != CS_ERR_TRY_AGAIN) {
                fail(0, "cpg_dispatch: error " + std::to_string(result));
            }
        }
    }

    // Stays a member until the others had their chance to finish: leaving early would make a slower
    // member see the departure before its last message. They tell by leaving.
    void linger(Clock::time_point deadline) {
        const auto until = std::min(deadline, Clock::now() + std::chrono::milliseconds(300));
        while (Clock::now() < until && !bad_) {
            dispatch(10);
        }
    }

    // The daemon would notice the exit too, but so late that the next run could count this process
    // as a member.
    void leave() {
        const cpg_name name = clients::group_named("quorate-load");
        const auto until = Clock::now() + std::chrono::seconds(2);
        const bool asked = cpg_leave(handle_, &name) == CS_OK;
        while (asked && !gone_ && !bad_ && Clock::now() < until) {
            dispatch(10);
        }
    }

    void fail(std::uint32_t node, const std::string& what) {
        std::cerr << "from node " << node << ": " << what << "\n";
        bad_ = true;
    }

    Options options_;
    cpg_handle_t handle_ = 0;
    std::uint32_t node_ = 0;
    std::uint64_t random_ = 0;
    Clock::time_point started_;
    bool gone_ = false;  // its own leave has been delivered
    std::vector<unsigned char> pending_;
    std::map<std::pair<std::uint32_t, std::uint32_t>, std::uint64_t> next_;  // of node and pid
    std::ofstream trace_;
    std::uint64_t sent_ = 0;
    std::uint64_t delivered_ = 0;
    std::uint64_t order_ = kFnvStart;
    std::uint32_t members_ = 0;
    bool bad_ = false;
};

bool parse(const std::vector<std::string>& words, Options& options) {
    std::size_t at = 1;
    const auto value = [&]() -> std::string { return at < words.size() ? words[at++] : "0"; };
    while (at < words.size()) {
        const std::string word = words[at++];
        if (word == "--members") {
            options.members = static_cast<std::uint32_t>(std::stoul(value()));
        } else if (word == "--send") {
            options.send = std::stoull(value());
        } else if (word == "--expect") {
            options.expect = std::stoull(value());
        } else if (word == "--size") {
            options.size_min = std::stod(value());
            options.size_max = std::stod(value());
        } else if (word == "--deadline") {
            options.deadline_s = std::stoi(value());
        } else if (word == "--seed") {
            options.seed = std::stoull(value());
        } else if (word == "--rate") {
            options.rate = std::stod(value());
        } else if (word == "--from") {
            std::istringstream list(value());
            for (std::string id; std::getline(list, id, ',');) {
                options.from.insert(static_cast<std::uint32_t>(std::stoul(id)));
            }
        } else if (word == "--trace") {
            options.trace = value();
        } else {
            std::cerr << "unknown option " << word << "\n";
            return false;
        }
    }
    return true;
}

}  // namespace

int main(int argc, char** argv) {
    Options options;
    if (!parse({argv, argv + argc}, options)) {
        return 2;
    }
    return Load(options).run();
}
