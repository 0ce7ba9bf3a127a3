#include "totemctl/health/cycle_probe.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>
#include <system_error>

#include "totem/process/probe.h"
#include "totemctl/health/load.h"
#include "totemctl/health/mount_probe.h"

namespace totemctl::health {

namespace {

constexpr std::chrono::seconds kVerifyTimeout{7};

// Each daemon's unit has two names, and the installation decides which is the alias.
std::string one_name(const std::string& unit) {
    if (unit == "corosync.service") {
        return "totemd.service";
    }
    return unit == "pve-cluster.service" ? "cfsd.service" : unit;
}

bool is_of_daemon(const std::string& unit) {
    return one_name(unit) == "totemd.service" || one_name(unit) == "cfsd.service";
}

// The units in the lines After= and Before= of a file.
std::set<std::string> ordered_in(std::string text) {
    for (std::size_t at = 0; (at = text.find("\\\n", at)) != std::string::npos;) {
        text.replace(at, 2, " ");
    }
    std::ranges::replace(text, '=', ' ');
    std::set<std::string> units;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        std::string key;
        words >> key;
        for (std::string unit; (key == "After" || key == "Before") && words >> unit;) {
            units.insert(one_name(unit));
        }
    }
    return units;
}

// By path, the units that a file orders.
using Orders = std::map<std::filesystem::path, std::set<std::string>>;

// Links lead to packaged units, and before-ring.conf is ours.
void add_orders_below(const char* directory, Orders& files) {
    std::error_code error;
    std::error_code ignored;
    for (std::filesystem::recursive_directory_iterator at(directory, error), end; at != end;
         at.increment(error)) {
        if (!at->is_symlink(ignored) && at->is_regular_file(ignored) &&
            at->path().filename() != "before-ring.conf") {
            files[at->path()] = ordered_in(text_or_empty(at->path()));
        }
    }
}

// The administrator's units and drop-ins that order anything.
Orders local_orders() {
    Orders files;
    add_orders_below("/etc/systemd/system", files);
    add_orders_below("/run/systemd/system", files);
    add_orders_below("/usr/local/lib/systemd/system", files);
    std::erase_if(files, [](const auto& file) { return file.second.empty(); });
    return files;
}

// A job is written as UNIT/start.
void add_units_of_jobs(const std::string& line, std::vector<std::string>& units) {
    std::istringstream words(line);
    for (std::string word; words >> word;) {
        const std::string unit = word.substr(0, word.find('/'));
        if (unit != word && std::ranges::count(units, unit) == 0) {
            units.push_back(unit);
        }
    }
}

std::string unit_of_file(const std::filesystem::path& path) {
    const std::filesystem::path directory = path.parent_path();
    const bool drop_in = directory.extension() == ".d" && path.extension() == ".conf";
    return one_name(drop_in ? directory.stem() : path.filename());
}

}  // namespace

// Up to systemd 257 each further unit has a line "Found dependency on UNIT/start". Later releases
// name all in the first line.
std::vector<std::string> cycle_in(const std::string& output) {
    std::vector<std::vector<std::string>> cycles;
    std::istringstream lines(output);
    for (std::string line; std::getline(lines, line);) {
        if (line.contains("Found ordering cycle")) {
            cycles.emplace_back();
        } else if (cycles.empty() || !line.contains("Found dependency on")) {
            continue;
        }
        add_units_of_jobs(line, cycles.back());
    }
    for (std::vector<std::string>& cycle : cycles) {
        if (std::ranges::any_of(cycle, is_of_daemon)) {
            // systemd may enter the cycle anywhere.
            std::ranges::rotate(cycle, std::ranges::min_element(cycle));
            return cycle;
        }
    }
    return {};
}

std::optional<::health::CycleFacts> probe_ordering_cycle() {
    const auto files = local_orders();
    if (files.empty()) {
        return ::health::CycleFacts{};  // the packaged units have none, and the check is not cheap
    }
    const std::vector<std::string> verify{"systemd-analyze", "verify", "--man=no",
                                          "default.target"};
    const auto outcome = totem::process::Probe(verify).wait(under_load(kVerifyTimeout));
    if (!outcome) {
        return std::nullopt;
    }
    ::health::CycleFacts cycle{.units = cycle_in(outcome->output)};
    for (const auto& [path, ordered] : files) {
        const std::string own = unit_of_file(path);
        const auto is_ordered = [&, &others = ordered](const std::string& unit) {
            return one_name(unit) != own && others.contains(one_name(unit));
        };
        if (std::ranges::count(cycle.units, own, one_name) != 0 &&
            std::ranges::any_of(cycle.units, is_ordered)) {
            cycle.files.push_back(path);
        }
    }
    return cycle;
}

}  // namespace totemctl::health
