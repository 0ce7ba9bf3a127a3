#include "pvecm/proxmox/proxmox.h"

#include <chrono>
#include <cstdlib>
#include <sstream>
#include <sys/mman.h>
#include <unistd.h>

#include "pvecm/system/run_program.h"
#include "totem/net/file_descriptor.h"
#include "totem/process/child_process.h"

namespace pvecm {

namespace {

// Proxmox's updatecerts gives up by itself after 80 s.
constexpr std::chrono::minutes kStepTimeout{3};

// Runs one step of the setup. Its output goes to `steps`, which is stderr with -json.
Result<void> run_step(const std::vector<std::string>& words, std::ostream& steps) {
    steps << std::flush;
    const auto output = run_to_end(words, kStepTimeout);
    if (!output) {
        return std::unexpected{output.error()};
    }
    steps << *output << std::flush;
    return {};
}

void add_flag(const Values& values, const std::string& name, std::vector<std::string>& words) {
    if (values.flag(name)) {
        words.push_back("--" + name);
    }
}

}  // namespace

std::string Proxmox::find_program() {
    const char* path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): one thread
    std::istringstream directories(std::string{path != nullptr ? path : ""} + ":/usr/bin");
    for (std::string directory; std::getline(directories, directory, ':');) {
        std::string program = directory + "/pvecm.distrib";
        if (directory.starts_with('/') && ::access(program.c_str(), X_OK) == 0) {
            return program;
        }
    }
    return {};
}

std::optional<Proxmox> Proxmox::of(const Context& context) {
    return context.proxmox_pvecm.empty() ? std::nullopt
                                         : std::optional{Proxmox{context.proxmox_pvecm}};
}

bool Proxmox::may_know(std::span<const std::string> name) const {
    constexpr std::chrono::seconds kHelpTimeout{30};
    std::vector<std::string> words{program_, "help"};
    words.insert(words.end(), name.begin(), name.end());
    const auto help = run_to_end(words, kHelpTimeout);
    return help || !help.error().contains("unknown command");
}

int Proxmox::run(std::vector<std::string> words, std::ostream& err,
                 const std::optional<std::string>& input) const {
    const bool unattended =
        dialog::controlling_terminal() == dialog::ControllingTerminal::kUnattended;
    totem::net::FileDescriptor own_input;
    if (input || (unattended && ::isatty(STDIN_FILENO) != 0)) {
        own_input = totem::net::FileDescriptor{::memfd_create("input", MFD_CLOEXEC)};
        const std::string text = input.value_or("");
        if (::pwrite(own_input.get(), text.data(), text.size(), 0) != std::ssize(text)) {
            err << "cannot create a temporary file for the input of " << program_ << '\n';
            return kFailed;
        }
    }
    words.insert(words.begin(), program_);
    auto child = totem::process::ChildProcess::start(
        std::move(words), {.in = own_input.get(), .new_session = unattended});
    if (!child) {
        err << child.error() << '\n';
        return kFailed;
    }
    for (;;) {
        if (const auto status = child->wait(std::chrono::hours{1})) {
            return *status;
        }
    }
}

int Proxmox::updatecerts(const Values& values, std::ostream& err) const {
    std::vector<std::string> words{"updatecerts"};
    for (const char* flag : {"force", "silent", "unmerge-known-hosts"}) {
        add_flag(values, flag, words);
    }
    return run(std::move(words), err);
}

int Proxmox::add(const Values& values, std::ostream& err,
                 const std::optional<std::string>& input) const {
    std::vector<std::string> words{"add", values.text("hostname")};
    const auto pass = [&](const std::string& ours, const std::string& theirs) {
        if (const std::string* value = values.find(ours)) {
            words.insert(words.end(), {"--" + theirs, *value});
        }
    };
    for (const char* option : {"fingerprint", "nodeid", "votes", "link0", "link1", "link2", "link3",
                               "link4", "link5", "link6", "link7"}) {
        pass(option, option);
    }
    pass("ring0_addr", "link0");
    pass("ring1_addr", "link1");
    add_flag(values, "force", words);
    return run(std::move(words), err, input);
}

Result<void> Proxmox::after_create(std::ostream& steps) const {
    const auto done = run_step({program_, "updatecerts"}, steps);
    return done ? done
                : std::unexpected{done.error() +
                                  "\nThe cluster is created. To finish, run: pvecm updatecerts"};
}

Result<void> Proxmox::after_join(std::ostream& steps) const {
    auto done = run_step({program_, "updatecerts", "--force"}, steps);
    if (done) {
        steps << "generated new node certificate, restart pveproxy and pvedaemon services\n";
        // A reload keeps the web interface's shell open, in which this command may run.
        done = run_step({"systemctl", "try-reload-or-restart", "pvedaemon", "pveproxy"}, steps);
    }
    return done ? done
                : std::unexpected{
                      done.error() +
                      "\nThis node has joined, but its web interface does not work yet. To finish, "
                      "run: pvecm updatecerts --force && systemctl restart pvedaemon pveproxy"};
}

}  // namespace pvecm
