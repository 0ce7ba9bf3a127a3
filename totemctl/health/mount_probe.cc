#include "totemctl/health/mount_probe.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <nlohmann/json.hpp>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <climits>

#include "totem/host/facts.h"
#include "totem/host/mount_table.h"
#include "totem/process/probe.h"
#include "totem/process/read_file.h"
#include "totemctl/health/load.h"
#include "totemctl/health/login_targets.h"

// NOLINTBEGIN: the library's macros
namespace health {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(MountFacts, fault, path, bytes, bytes_max, files, files_max,
                                   lacks_config, served_name, has_nodes, node_directories)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LockFacts, path, age)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LoginFacts, targets, own_addresses)
}  // namespace health
namespace totemctl::health {
struct WitnessNames {
    ::health::Nodes unresolved{};
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(WitnessNames, unresolved)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(MountContent, facts, locks, config, config_age)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(PathState, hung, write_error, free, size, lacks_inodes)
}  // namespace totemctl::health
// NOLINTEND

namespace totemctl::health {

namespace {

using ::health::MountFacts;

template <typename Value, typename Read>
Value read_or(Value without_answer, Read read) {
    totem::process::Probe probe([&read] {
        std::string bytes;
        nlohmann::json::to_msgpack(nlohmann::json(read()), bytes);
        return bytes;
    });
    const auto outcome = probe.wait(under_load(kProbeTimeout));
    const nlohmann::json json =
        nlohmann::json::from_msgpack(outcome ? outcome->output : std::string(), true, false);
    return json.is_object() ? json.get<Value>() : std::move(without_answer);
}

// The kernel never answers statvfs() from its cache.
MountFacts read_tree(const std::string& mount) {
    struct statvfs room {};
    if (::statvfs(mount.c_str(), &room) != 0) {
        return {"hung", mount};
    }
    if (::access((mount + "/.status").c_str(), F_OK) != 0) {
        return {"covered", mount};
    }
    // std::filesystem would lstat() the link first, which waits while writes do.
    std::array<char, PATH_MAX> local{};
    const bool linked = ::readlink((mount + "/local").c_str(), local.data(), local.size() - 1) > 0;
    std::error_code error;
    MountFacts facts{
        .fault = (room.f_flag & ST_RDONLY) != 0 ? "read-only" : "",
        .path = mount,
        .bytes = static_cast<std::int64_t>((room.f_blocks - room.f_bfree) * room.f_frsize),
        .bytes_max = static_cast<std::int64_t>(room.f_blocks * room.f_frsize),
        .files = static_cast<std::int64_t>(room.f_files - room.f_ffree),
        .files_max = static_cast<std::int64_t>(room.f_files),
        .served_name = linked ? std::filesystem::path(local.data()).filename().string() : "",
        .has_nodes = std::filesystem::exists(mount + "/nodes", error)};
    for (std::filesystem::directory_iterator at(mount + "/nodes", error), end; at != end;
         at.increment(error)) {
        facts.node_directories.push_back(at->path().filename().string());
    }
    return facts;
}

MountContent read_content(const Sources& sources) {
    MountContent content{.facts = is_this_host(sources) ? read_tree(sources.mount()) : MountFacts{},
                         .config = text_or_empty(sources.shared_config_path),
                         .config_age = age_of(sources.shared_config_path)};
    content.facts.lacks_config = content.facts.bytes_max != 0 && content.config.empty();
    for (const char* name : {"nodelist", "file-corosync_conf"}) {
        const std::string path = sources.mount() + "/priv/lock/" + name;
        content.locks.push_back({path, age_of(path)});
    }
    return content;
}

// A filesystem that has given up after an error may still be flagged rw. Removing an attribute that
// does not exist needs its journal, and changes nothing.
bool takes_changes(const std::string& path) {
    return ::removexattr(path.c_str(), "user.quorate-probe") == 0 ||
           (errno != EROFS && errno != EIO);
}

}  // namespace

MountContent probe_mount(const Sources& sources) {
    const auto table = totem::host::read_mount_table(sources.mount());
    if (is_this_host(sources) && (table.fault == "detached" || table.fault == "covered")) {
        return {{table.fault, table.path}};
    }
    return read_or(MountContent{{"hung", sources.mount()}},
                   [&sources] { return read_content(sources); });
}

::health::LoginFacts probe_logins(const Sources& sources,
                                  const std::map<totem::NodeId, std::string>& names,
                                  const ::health::Settings& ring) {
    using totem::host::look_up;
    // Each step may hang, and then the earlier ones still count.
    ::health::LoginFacts logins = read_or(::health::LoginFacts{}, [] {
        ::health::LoginFacts own;
        for (const auto& address : look_up(totem::host::host_name())) {
            own.own_addresses.push_back(address.to_string());
        }
        return own;
    });
    const auto is_ring_address = [&ring](const std::string& target) {
        return totem::config::IpAddress::parse(target) &&
               std::ranges::count(ring, target, &::health::Settings::value_type::second) != 0;
    };
    const auto choose = [&](totem::NodeId node, auto targets) {
        std::erase_if(targets, is_ring_address);
        if (!targets.empty()) {
            logins.targets[node] = targets.front();
        }
    };
    const auto find_targets = [&](const LookUp& resolver) {
        const std::string members =
            sources.whole_stack ? text_or_empty(sources.mount() + "/.members") : "";
        for (const auto& [node, name] : names) {
            choose(node, login_targets(members, name, {}, resolver));
        }
        return logins;
    };
    const auto no_resolver = [](const std::string&) { return LookUp::result_type{}; };
    logins = read_or(logins, [&] { return find_targets(no_resolver); });
    return read_or(logins, [&] { return find_targets(look_up); });
}

::health::Nodes probe_witness_names(const Sources& sources, const ::health::Facts& facts) {
    const ::health::Nodes witnesses = facts.witnesses();
    if (witnesses.empty() || ::health::contains(witnesses, facts.self) ||
        facts.host.mount.bytes_max == 0) {
        return {};
    }
    return read_or(WitnessNames{},
                   [&] {
                       const bool needed =
                           ::access((sources.mount() + '/' + kProxmoxAuthority).c_str(), F_OK) == 0;
                       return WitnessNames{facts.where([needed](const ::health::NodeFacts& node) {
                           return needed && node.witness && totem::host::look_up(node.name).empty();
                       })};
                   })
        .unresolved;
}

PathState probe_path(const std::string& path) {
    return read_or(PathState{.hung = true}, [&path] {
        struct statvfs room {};
        const bool works = ::statvfs(path.c_str(), &room) == 0 &&
                           ::access(path.c_str(), W_OK) == 0 && takes_changes(path);
        return PathState{.write_error = works ? 0 : errno,
                         .free = static_cast<std::int64_t>(room.f_bavail * room.f_frsize),
                         .size = static_cast<std::int64_t>(room.f_blocks * room.f_frsize),
                         .lacks_inodes = room.f_files != 0 && room.f_ffree == 0};
    });
}

::health::Millis age_of(const std::string& path) {
    std::error_code error;
    const auto written = std::filesystem::last_write_time(path, error);
    return error ? -1
                 : (std::filesystem::file_time_type::clock::now() - written) /
                       std::chrono::milliseconds(1);
}

::health::Millis time_since_change(const std::string& path) {
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) {
        return -1;
    }
    const auto changed = std::chrono::system_clock::from_time_t(status.st_ctim.tv_sec) +
                         std::chrono::nanoseconds(status.st_ctim.tv_nsec);
    return (std::chrono::system_clock::now() - changed) / std::chrono::milliseconds(1);
}

std::string text_or_empty(const std::string& path) {
    const auto text = totem::process::read_file(path);
    return text ? *text : std::string{};
}

}  // namespace totemctl::health
