#include "totemctl/tools.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>
#include <system_error>
#include <unistd.h>

#include "totem/core/quoting.h"

namespace totemctl {

namespace {

constexpr std::array kTools{
    Tool{"quorum", "corosync-quorumtool", "quorum, votes and members", run_quorumtool},
    Tool{"cmap", "corosync-cmapctl", "configuration and present state by key", run_cmapctl},
    Tool{"cfg", "corosync-cfgtool", "links, reload, log files, shutdown", run_cfgtool},
    Tool{"cpg", "corosync-cpgtool", "closed process groups", run_cpgtool},
    Tool{"keygen", "corosync-keygen", "a new key for the cluster", run_keygen},
    Tool{"explain", "", "what is wrong now, and why the membership changed", run_explain},
    Tool{"health", "", "one line for monitoring; exit status 0, 1 or 2", run_health},
    Tool{"metrics", "", "the state of the cluster for Prometheus", run_metrics},
    Tool{"notify", "", "mail or hooks when a problem begins and ends", run_notify},
    Tool{"sleep", "", "let a node be switched off while the others keep quorum"},
    Tool{"wake", "", "end a node's sleep without a reboot"},
};

void print_usage(std::ostream& out) {
    out << "usage: totemctl TOOL [OPTIONS]\n\n";
    for (const Tool& tool : kTools) {
        out << "  " << tool.word << std::string(8 - tool.word.size(), ' ') << tool.description
            << (tool.name.empty() ? "" : " (" + std::string(tool.name) + ')') << '\n';
    }
    out << "\ntotemctl TOOL -h shows its options, and totemctl --version the release.\n";
}

// These tools are commands of our pvecm. In PATH, that name may be Proxmox's program.
int run_in_pvecm(std::vector<std::string> words) {
    std::error_code error;
    const auto directory = std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
    const auto installed = directory / "../libexec/quorate/totemctl-sleep";
    const auto program = exists(directory / "pvecm", error) && !exists(installed, error)
                             ? directory / "pvecm"  // not installed: all programs are in one place
                             : installed;
    words.front() = "totemctl";
    std::vector<char*> arguments(words.size() + 1);
    std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
    ::execv(program.c_str(), arguments.data());
    return complain("cannot run " + program.string() + ": " +
                    std::generic_category().message(errno));
}

}  // namespace

int complain(std::string_view text) {
    std::cerr << text << '\n';
    return kFailed;
}

std::string json_text(const nlohmann::ordered_json& json, int indent) {
    return json.dump(indent, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

int run_program(const std::vector<std::string>& words) {
    const std::string name = words.front().substr(words.front().rfind('/') + 1);
    if (const auto* tool = std::ranges::find(kTools, name, &Tool::name);
        tool != kTools.end() && !name.empty()) {
        Arguments arguments(words);
        return tool->run(arguments);
    }
    const std::string word = words.size() > 1 ? words[1] : "";
    if (word == "--version") {
        std::cout << "Quorate totemctl " QUORATE_RELEASE "\n";
        return kDone;
    }
    const auto* tool = std::ranges::find(kTools, word, &Tool::word);
    if (tool == kTools.end()) {
        const bool asked = word == "-h" || word == "--help";
        if (!asked && words.size() > 1) {
            complain("totemctl has no tool '" + totem::printable_text(word) + "'");
        }
        print_usage(asked ? std::cout : std::cerr);
        return asked ? kDone : kFailed;
    }
    if (tool->run == nullptr) {
        return run_in_pvecm(words);
    }
    std::vector<std::string> its_words{"totemctl " + word};
    its_words.insert(its_words.end(), words.begin() + 2, words.end());
    Arguments arguments(its_words);
    return tool->run(arguments);
}

}  // namespace totemctl
