// An invented cluster, machine and place of the configuration, and a run of pvecm on them.
#pragma once

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <sys/mman.h>
#include <unistd.h>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/host_config.h"
#include "pvecm/program.h"
#include "totem/config/examine.h"
#include "totem/net/file_descriptor.h"

namespace pvecm_test {

inline totem::config::IpAddress address(std::string_view text) {
    return totem::config::IpAddress::parse(text).value();
}

// A file of tests/data/pvecm, recorded from corosync-quorumtool 3.1.7.
inline std::string recorded(const std::string& name) {
    std::ifstream in(std::filesystem::path{QUORATE_SOURCE_DIR} / "tests/data/pvecm" / name);
    return {std::istreambuf_iterator<char>{in}, {}};
}

inline pvecm::Member member(std::uint32_t id, std::uint32_t flags = 0) {
    pvecm::Member one;
    one.id = totem::NodeId{id};
    one.addresses = {"10.81.0.1" + std::to_string(id)};
    one.votes = 1;
    one.flags = flags;
    return one;
}

// Nodes pve1 to pve3 with a vote each, seen from node 1, of which these are members.
inline pvecm::View view_of(const std::vector<std::uint32_t>& ids, std::uint32_t expected,
                           std::uint64_t ring_seq) {
    pvecm::View view;
    view.self = totem::NodeId{1};
    view.ring = {totem::NodeId{1}, ring_seq};
    const auto total = static_cast<std::uint32_t>(ids.size());
    const std::uint32_t threshold = expected / 2 + 1;
    view.quorate = total >= threshold;
    view.sums = {expected, expected, total, threshold, view.quorate ? totemctl::kQuorate : 0U};
    for (const auto id : ids) {
        view.members.push_back(member(id, view.sums.flags));
    }
    for (std::uint32_t id = 1; id <= 3; ++id) {
        view.listed.push_back({totem::NodeId{id}, "pve" + std::to_string(id), "", 1});
    }
    view.configured_votes = 3;
    return view;
}

class FakeCluster final : public pvecm::Cluster {
  public:
    totem::Result<pvecm::View, pvecm::ClusterError> look() override {
        ++looks;
        if (!down.empty()) {
            return std::unexpected{pvecm::ClusterError{down}};
        }
        return looks > 1 && later ? *later : view;
    }
    totem::Result<void, pvecm::ClusterError> set_expected(std::uint32_t votes) override {
        set_to = votes;
        return refusal.empty() ? totem::Result<void, pvecm::ClusterError>{}
                               : std::unexpected{pvecm::ClusterError{refusal}};
    }

    totem::Result<pvecm::MapKeys, pvecm::ClusterError> keys(const std::string& prefix) override {
        pvecm::MapKeys found = map;
        std::erase_if(found, [&](const auto& entry) { return !entry.first.starts_with(prefix); });
        return found;
    }
    totem::Result<void, pvecm::ClusterError> reload() override { return {}; }
    // The records of a totemd that has seen nothing wrong.
    pvecm::MapKeys map{{"stats.diagnosis.records", "quorate-records 1 1\n"},
                       {"stats.diagnosis.present", "withdrawn 1 0 1 peer=1 what=none\n"}};

    totem::Result<void, pvecm::ClusterError> unregister_device() override { return {}; }
    totem::Result<void, pvecm::ClusterError> kill_node(totem::NodeId node) override {
        killed.push_back(node);
        return {};
    }
    totem::Result<void, pvecm::ClusterError> stay_in_group(std::string_view /*group*/) override {
        return {};
    }
    totem::Result<std::set<totem::NodeId>, pvecm::ClusterError> nodes_in_group(
        std::string_view /*group*/) override {
        return std::set<totem::NodeId>{};
    }
    std::string name_of(const std::string& address) override { return "host-" + address; }

    pvecm::View view = view_of({1, 2, 3}, 3, 9);
    std::optional<pvecm::View> later;  // from the second look on
    std::string down;                  // why it does not answer
    std::string refusal;               // why it does not set expected votes
    std::optional<std::uint32_t> set_to;
    std::vector<totem::NodeId> killed;
    int looks = 0;
};

class FakeHost final : public pvecm::Host {
  public:
    bool is_root() override { return root; }
    std::string operator_name() override { return "anna (sudo)"; }
    std::string host_name() override { return name; }
    std::vector<totem::config::IpAddress> look_up(const std::string& wanted) override {
        const auto found = names.find(wanted);
        return found == names.end() ? std::vector<totem::config::IpAddress>{} : found->second;
    }
    totem::config::HostFacts facts_for(const totem::config::ClusterConfig& config) override {
        totem::config::HostFacts facts;
        facts.hostname = name;
        facts.interfaces = interfaces;
        for (const auto& wanted : totem::config::lookups(config).names) {
            facts.resolved[wanted] = look_up(wanted);
        }
        return facts;
    }
    std::string date() override { return day; }
    bool draw_random(std::span<std::byte> out) override {
        std::generate(out.begin(), out.end(), [this] { return std::byte{next_++}; });
        return random;
    }
    void log(const std::string& line) override { logged.push_back(line); }

    bool root = true;
    bool random = true;
    std::string name = "uno.example.com";
    std::string day = "Sun Nov 22 08:39:58 2026";
    std::map<std::string, std::vector<totem::config::IpAddress>> names = {
        {"uno", {address("127.0.1.1"), address("10.0.0.1")}},
        {"lo", {address("127.0.1.1"), address("::1")}},
        {"six", {address("fd00::1")}}};
    std::vector<totem::config::HostInterface> interfaces = {{"lo", address("127.0.0.1"), 8, true},
                                                            {"eth0", address("10.0.0.1"), 24, true},
                                                            {"eth0", address("fd00::1"), 64, true}};
    std::vector<std::string> logged;

  private:
    unsigned char next_ = 0;
};

class FakeDaemons final : public pvecm::Daemons {
  public:
    bool is_running(pvecm::Daemon daemon) override { return running.contains(daemon); }
    totem::Result<void> start(pvecm::Daemon daemon) override {
        running.insert(daemon);
        return {};
    }
    totem::Result<void> stop(pvecm::Daemon daemon) override {
        running.erase(daemon);
        return {};
    }
    totem::Result<void> set_enabled(pvecm::Daemon daemon, bool on) override {
        enabled[daemon] = on;
        return {};
    }
    totem::Result<void> store_backlog() override { return {}; }

    std::set<pvecm::Daemon> running;
    std::map<pvecm::Daemon, bool> enabled;
};

// A directory of its own, gone with the test.
class Directory {
  public:
    Directory() {
        std::string name = (std::filesystem::temp_directory_path() / "pvecm-XXXXXX").string();
        path_ = ::mkdtemp(name.data());
    }
    ~Directory() { std::filesystem::remove_all(path_); }
    Directory(const Directory&) = delete;
    Directory& operator=(const Directory&) = delete;
    Directory(Directory&&) = delete;
    Directory& operator=(Directory&&) = delete;

    [[nodiscard]] std::string operator/(const std::string& name) const {
        return (path_ / name).string();
    }
    // Names of all files below, from here, ascending.
    [[nodiscard]] std::vector<std::string> files() const {
        std::vector<std::string> found;
        for (const auto& entry : std::filesystem::recursive_directory_iterator(path_)) {
            if (!entry.is_directory()) {
                found.push_back(std::filesystem::relative(entry.path(), path_).string());
            }
        }
        std::sort(found.begin(), found.end());
        return found;
    }

  private:
    std::filesystem::path path_;
};

inline std::string read_file(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>{in}, {}};
}

inline void write_file(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path{path}.parent_path());
    std::ofstream(path, std::ios::binary) << text;
}

inline totem::net::FileDescriptor file_with(const std::string& text) {
    totem::net::FileDescriptor file{::memfd_create("input", MFD_CLOEXEC)};
    std::ofstream("/proc/self/fd/" + std::to_string(file.get())) << text;
    return file;
}

class Program {
  public:
    pvecm::Context context_on(std::istream& in, std::ostream& output, std::ostream& errors) {
        pvecm::Context context{.in = in,
                               .out = output,
                               .err = errors,
                               .cluster = cluster,
                               .host = host,
                               .config = config,
                               .daemons = daemons,
                               .key_path = directory / "etc/authkey",
                               .lock_path = directory / "lock",
                               .shared_config_path = directory / "pve/corosync.conf"};
        context.var_lib = directory / "var";
        context.units = directory / "units";
        context.root = directory / "root";
        return context;
    }
    // The exit status; what it wrote is in out and err.
    int run(const std::vector<std::string>& words, const std::string& typed = "") {
        std::istringstream in(typed);
        std::ostringstream out_stream;
        std::ostringstream err_stream;
        pvecm::Context context = context_on(in, out_stream, err_stream);
        const auto input = file_with(typed);
        context.caller.input = input.get();
        const int status = pvecm::run_program(context, words);
        out = out_stream.str();
        err = err_stream.str();
        return status;
    }
    // This node is in a cluster.
    void configured() { write_file(config.path(), "totem {\n}\n"); }

    FakeCluster cluster;
    FakeHost host;
    FakeDaemons daemons;
    Directory directory;
    pvecm::HostConfig config{directory / "etc/corosync.conf"};
    std::string out;
    std::string err;
};

}  // namespace pvecm_test
