// honest_client: asks every door what a correct client asks, and takes no other answer than before.
//
//   honest_client --members N --seconds S
//
// Joins the group "quorate-honest" and waits until it has N members. Then, for S seconds,
// everything that it asks must be answered as the first time and within 5 s: the node list, quorum,
// votes and ids. A key of its own must count as it is told, and each change come as one event.
// Nobody may leave the group before all have said, by a message, that their time is over. Prints
// how often it went round; status 1 and a line that says what was wrong, when something was.
#include <array>
#include <chrono>
#include <corosync/cfg.h>
#include <corosync/cmap.h>
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <corosync/votequorum.h>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <iostream>
#include <poll.h>
#include <sstream>
#include <string>
#include <sys/uio.h>
#include <thread>
#include <utility>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
constexpr std::chrono::seconds kAnswerMax{5};

[[noreturn]] void fail(const std::string& what) {
    std::cout << "wrong: " << what << std::endl;
    std::_Exit(1);
}

// Calls a function of a library; it must succeed in time, or the whole program fails.
template <typename Call>
void must(const char* name, Call call) {
    const auto start = Clock::now();
    cs_error_t result = call();
    while (result == CS_ERR_TRY_AGAIN && Clock::now() - start < kAnswerMax) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
        result = call();
    }
    const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - start);
    if (result != CS_OK || took > kAnswerMax) {
        fail(std::string(name) + ": error " + std::to_string(result) + " after " +
             std::to_string(took.count()) + " ms");
    }
}

// ---- what stays as it is ------------------------------------------------------------------------

class Facts {
  public:
    Facts() {
        must("cmap_initialize", [&] { return cmap_initialize(&map_); });
        must("corosync_cfg_initialize", [&] { return corosync_cfg_initialize(&cfg_, nullptr); });
        votequorum_callbacks_t none{};
        must("votequorum_initialize", [&] { return votequorum_initialize(&votes_, &none); });
        quorum_callbacks_t callbacks{};
        callbacks.quorum_notify_fn = [](quorum_handle_t handle, std::uint32_t quorate,
                                        std::uint64_t ring, std::uint32_t count,
                                        std::uint32_t* members) {
            const void* self = nullptr;
            quorum_context_get(handle, &self);
            std::ostringstream& text =
                const_cast<Facts*>(static_cast<const Facts*>(self))->text_;  // NOLINT: libquorum's
            text << "quorate " << quorate << " ring " << ring << " members";
            for (std::uint32_t i = 0; i < count; ++i) {
                text << " " << members[i];
            }
            text << "\n";
        };
        std::uint32_t type = 0;
        must("quorum_initialize", [&] { return quorum_initialize(&quorum_, &callbacks, &type); });
        must("quorum_context_set", [&] { return quorum_context_set(quorum_, this); });
    }

    [[nodiscard]] std::string ask() {
        text_.str({});
        ask_map();
        must("quorum_trackstart", [&] { return quorum_trackstart(quorum_, CS_TRACK_CURRENT); });
        must("quorum_dispatch", [&] { return quorum_dispatch(quorum_, CS_DISPATCH_ONE); });
        unsigned int self = 0;
        must("corosync_cfg_local_get", [&] { return corosync_cfg_local_get(cfg_, &self); });
        text_ << "node " << self << "\n";
        for (std::uint32_t node = 1; node <= nodes_; ++node) {
            ask_about(node);
        }
        return text_.str();
    }

  private:
    void ask_map() {
        nodes_ = 0;
        cmap_iter_handle_t iteration = 0;
        must("cmap_iter_init", [&] { return cmap_iter_init(map_, "nodelist.", &iteration); });
        std::array<char, CMAP_KEYNAME_MAXLEN + 1> name{};
        std::size_t size = 0;
        cmap_value_types_t type{};
        while (cmap_iter_next(map_, iteration, name.data(), &size, &type) == CS_OK) {
            std::vector<char> value(size);
            must("cmap_get",
                 [&] { return cmap_get(map_, name.data(), value.data(), &size, &type); });
            text_ << name.data() << " " << type << " " << std::string(value.begin(), value.end())
                  << "\n";
            nodes_ += std::string(name.data()).ends_with(".nodeid") ? 1 : 0;
        }
        must("cmap_iter_finalize", [&] { return cmap_iter_finalize(map_, iteration); });
    }

    void ask_about(std::uint32_t node) {
        votequorum_info info{};
        must("votequorum_getinfo", [&] { return votequorum_getinfo(votes_, node, &info); });
        corosync_cfg_node_address_t address{};
        int count = 0;
        must("corosync_cfg_get_node_addrs",
             [&] { return corosync_cfg_get_node_addrs(cfg_, node, 1, &count, &address); });
        // Whoever may ask at all may register a quorum device.
        constexpr unsigned int kOfDevices =
            VOTEQUORUM_INFO_QDEVICE_REGISTERED | VOTEQUORUM_INFO_QDEVICE_ALIVE |
            VOTEQUORUM_INFO_QDEVICE_CAST_VOTE | VOTEQUORUM_INFO_QDEVICE_MASTER_WINS;
        text_ << "node " << info.node_id << " state " << info.node_state << " votes "
              << info.node_votes << " of " << info.total_votes << " expected "
              << info.node_expected_votes << " quorum " << info.quorum << " flags "
              << (info.flags & ~kOfDevices) << " addresses " << count << "\n";
    }

    cmap_handle_t map_ = 0;
    corosync_cfg_handle_t cfg_ = 0;
    votequorum_handle_t votes_ = 0;
    quorum_handle_t quorum_ = 0;
    std::uint32_t nodes_ = 0;
    std::ostringstream text_;
};

// ---- what it changes itself ---------------------------------------------------------------------

class OwnKey {
  public:
    OwnKey() {
        must("cmap_initialize", [&] { return cmap_initialize(&map_); });
        const auto note = [](cmap_handle_t, cmap_track_handle_t, std::int32_t, const char*,
                             cmap_notify_value now, cmap_notify_value, void* self) {
            std::uint32_t value = 0;
            std::memcpy(&value, now.data, std::min(now.len, sizeof value));
            static_cast<OwnKey*>(self)->told_.push_back(value);
        };
        must("cmap_set_uint32", [&] { return cmap_set_uint32(map_, kKey, 0); });
        cmap_track_handle_t tracker = 0;
        must("cmap_track_add",
             [&] { return cmap_track_add(map_, kKey, CMAP_TRACK_MODIFY, note, this, &tracker); });
    }

    void count() {
        must("cmap_set_uint32", [&] { return cmap_set_uint32(map_, kKey, value_ + 1); });
        must("cmap_inc", [&] { return cmap_inc(map_, kKey); });
        std::uint32_t seen = 0;
        must("cmap_get_uint32", [&] { return cmap_get_uint32(map_, kKey, &seen); });
        told_.clear();
        must("cmap_dispatch", [&] { return cmap_dispatch(map_, CS_DISPATCH_ALL); });
        const std::vector<std::uint32_t> wanted{value_ + 1, value_ + 2};
        value_ += 2;
        if (seen != value_ || told_ != wanted) {
            fail("own key: " + std::to_string(seen) + " instead of " + std::to_string(value_) +
                 ", " + std::to_string(told_.size()) + " events");
        }
    }

  private:
    static constexpr const char* kKey = "honest.count";
    cmap_handle_t map_ = 0;
    std::uint32_t value_ = 0;
    std::vector<std::uint32_t> told_;
};

// ---- the group ----------------------------------------------------------------------------------

class Group {
  public:
    explicit Group(std::size_t wanted) : wanted_(wanted) {
        cpg_model_v1_data_t model{};
        model.model = CPG_MODEL_V1;
        model.cpg_deliver_fn = [](cpg_handle_t handle, const cpg_name*, std::uint32_t,
                                  std::uint32_t, void*, std::size_t) { ++self(handle)->over_; };
        model.cpg_confchg_fn = [](cpg_handle_t handle, const cpg_name*, const cpg_address*,
                                  std::size_t members, const cpg_address*, std::size_t left,
                                  const cpg_address*,
                                  std::size_t) { self(handle)->changed(members, left); };
        auto* any = reinterpret_cast<cpg_model_data_t*>(&model);
        must("cpg_model_initialize",
             [&] { return cpg_model_initialize(&handle_, CPG_MODEL_V1, any, this); });
        cpg_name name{14, "quorate-honest"};
        must("cpg_join", [&] { return cpg_join(handle_, &name); });
    }

    [[nodiscard]] bool complete() const { return members_ == wanted_; }
    [[nodiscard]] bool over() const { return over_ == wanted_; }
    void say_that_time_is_over() {
        char word = 0;
        const iovec part{&word, 1};
        must("cpg_mcast_joined",
             [&] { return cpg_mcast_joined(handle_, CPG_TYPE_AGREED, &part, 1); });
    }
    void look(int timeout_ms) {
        int fd = -1;
        cpg_fd_get(handle_, &fd);
        pollfd ready{fd, POLLIN, 0};
        if (::poll(&ready, 1, timeout_ms) > 0) {
            must("cpg_dispatch", [&] { return cpg_dispatch(handle_, CS_DISPATCH_ALL); });
        }
    }

  private:
    static Group* self(cpg_handle_t handle) {
        void* context = nullptr;
        cpg_context_get(handle, &context);
        return static_cast<Group*>(context);
    }
    void changed(std::size_t members, std::size_t left) {
        members_ = members;
        if (left > 0 && !over()) {
            fail("somebody has left the group, " + std::to_string(members) + " members remain");
        }
    }

    cpg_handle_t handle_ = 0;
    std::size_t wanted_;
    std::size_t members_ = 0;
    std::size_t over_ = 0;  // members that have said so
};

}  // namespace

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv + 1, argv + argc);
    if (words.size() != 4 || words[0] != "--members" || words[2] != "--seconds") {
        std::cerr << "honest_client --members N --seconds S\n";
        return 2;
    }
    Group group(std::stoul(words[1]));
    for (const auto start = Clock::now(); !group.complete(); group.look(10)) {
        if (Clock::now() - start > std::chrono::seconds(30)) {
            fail("the group is not complete");
        }
    }
    Facts facts;
    OwnKey key;
    const std::string first = facts.ask();
    const auto end = Clock::now() + std::chrono::duration<double>(std::stod(words[3]));
    std::uint64_t rounds = 0;
    for (bool said = false; !group.over(); ++rounds) {
        if (const std::string now = facts.ask(); now != first) {
            fail("answers have changed, from\n" + first + "to\n" + now);
        }
        key.count();
        group.look(1);
        if (!said && Clock::now() >= end) {
            said = true;
            group.say_that_time_is_over();
        }
        if (Clock::now() > end + std::chrono::seconds(30)) {
            fail("others have not come to their end");
        }
    }
    std::cout << "honest: went round " << rounds << std::endl;
    return 0;
}
