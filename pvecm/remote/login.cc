#include "pvecm/remote/login.h"

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <string_view>
#include <sys/mman.h>
#include <system_error>
#include <termios.h>
#include <unistd.h>
#include <utility>

#include <boost/algorithm/string/case_conv.hpp>

#include "pvecm/remote/message.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

using totem::net::FileDescriptor;

constexpr const char* kStateVariable = "PVECM_LOGIN";

std::string variable(const char* name) {
    const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): one thread
    return value != nullptr ? value : "";
}

std::string link_target(const char* path) {
    std::error_code ignored;
    return std::filesystem::read_symlink(path, ignored);
}

std::string shared_path(const FileDescriptor& file) {
    return totem::text("/proc/{}/fd/{}", link_target("/proc/self"), file.get());
}

std::string contents(const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    return {std::istreambuf_iterator<char>{file}, {}};
}

bool contains(std::string_view text, std::string_view part) { return text.contains(part); }

class Terminal {
  public:
    bool print(const std::string& text) {
        return ::write(file_.get(), text.data(), text.size()) == std::ssize(text);
    }

    // None without a terminal, and at the end of its input.
    std::optional<std::string> ask(const std::string& question) {
        std::string line;
        if (!print(question)) {
            return std::nullopt;
        }
        for (char c = 0; ::read(file_.get(), &c, 1) == 1 && c != kInterrupt; line += c) {
            if (c == '\n') {
                return line;
            }
        }
        return std::nullopt;
    }

    // Ctrl-C ends the line, so that the echo is back on before the signal is raised.
    std::optional<std::string> ask_secret(const std::string& question) {
        termios before{};
        if (::tcgetattr(file_.get(), &before) != 0) {
            return std::nullopt;
        }
        termios quiet = before;
        quiet.c_lflag &= ~static_cast<tcflag_t>(ECHO | ISIG);
        quiet.c_cc[VEOL] = kInterrupt;
        ::tcsetattr(file_.get(), TCSANOW, &quiet);
        auto answer = ask(question);
        ::tcsetattr(file_.get(), TCSANOW, &before);
        print("\n");
        if (!answer) {
            ::kill(0, SIGINT);
        }
        return answer;
    }

  private:
    static constexpr char kInterrupt = 3;

    FileDescriptor file_{::open("/dev/tty", O_RDWR | O_CLOEXEC)};
};

// One run as SSH_ASKPASS. `state` has the host and the fingerprint, and keeps the password for the
// later runs.
class Askpass {
  public:
    explicit Askpass(Message& state) : state_(state), host_(state.text("host")) {}

    std::optional<std::string> answer(const std::string& question) {
        const std::string words = boost::to_lower_copy(question);
        if (words.starts_with("the authenticity of host")) {
            return answer_host_key(question);
        }
        if (contains(words, "password") && names_host(words)) {
            return answer_password();
        }
        if (!contains(words, "yes")) {
            return terminal_.ask_secret(question);
        }
        // ssh asks again if the fingerprint that it was given is not the key's.
        return state_.has("compared") ? "no" : terminal_.ask(question).value_or("no");
    }

  private:
    // A jump host must not get the password.
    [[nodiscard]] bool names_host(const std::string& words) const {
        const std::string account = "root@" + boost::to_lower_copy(host_);
        return contains(words, account + '\'') || contains(words, account + ')');
    }

    void ask_password() {
        const auto password =
            terminal_.ask_secret("Please enter superuser (root) password for '" + host_ + "': ");
        state_.set("password", password.value_or(""));
    }

    std::string answer_host_key(const std::string& question) {
        if (!state_.text("fingerprint").empty()) {
            state_.set("compared", "1");
            return state_.text("fingerprint");
        }
        terminal_.print("If root's ssh key is accepted there, just press Enter.\n");
        ask_password();
        state_.set("shown", "1");
        const std::string facts = question.substr(0, question.rfind('\n') + 1);
        return terminal_.ask(facts + "Are you sure you want to continue connecting (yes/no)? ")
            .value_or("no");
    }

    std::optional<std::string> answer_password() {
        if (state_.text("password").empty()) {
            ask_password();
        }
        if (!state_.has("shown") && state_.text("fingerprint").empty()) {
            terminal_.print("The fingerprint of its host key is known already.\n");
            state_.set("shown", "1");
        }
        return state_.text("password");
    }

    Message& state_;
    std::string host_;
    Terminal terminal_;
};

}  // namespace

Login::Login(std::string host, Options options)
    : host_(std::move(host)), options_(std::move(options)) {
    const bool terminal = may_ask();
    const bool own_askpass = !variable("SSH_ASKPASS_REQUIRE").empty();
    if (is_ssh_fingerprint(options_.fingerprint) ||
        (options_.proxmox_prompts && terminal && !own_askpass)) {
        state_ = FileDescriptor{::memfd_create("login", MFD_CLOEXEC)};
        std::ofstream(shared_path(state_))
            << Message{{"host", host_}, {"fingerprint", options_.fingerprint}}.encode();
    }
    if (state_.valid() || !terminal) {
        messages_ = FileDescriptor{::memfd_create("ssh", MFD_CLOEXEC)};
    }
}

bool Login::is_ssh_fingerprint(const std::string& text) { return text.starts_with("SHA256:"); }

bool Login::may_ask() const {
    return terminal_ == dialog::ControllingTerminal::kAttended && !options_.key_only;
}

bool Login::hides_terminal() const {
    return terminal_ != dialog::ControllingTerminal::kNone && !may_ask();
}

std::vector<std::string> Login::ssh_options() const {
    std::vector<std::string> words;
    const auto set = [&words](const std::string& option) {
        words.insert(words.end(), {"-o", option});
    };
    if (is_ssh_fingerprint(options_.fingerprint)) {
        // ssh compares a fingerprint only with a key that it does not know.
        for (const char* option : {"StrictHostKeyChecking=ask", "UserKnownHostsFile=/dev/null",
                                   "GlobalKnownHostsFile=/dev/null", "KnownHostsCommand=none",
                                   "VerifyHostKeyDNS=no", "ControlPath=none"}) {
            set(option);
        }
    } else if (!options_.fingerprint.empty()) {
        set("StrictHostKeyChecking=yes");
    }
    if (!options_.known_hosts.empty()) {
        set("UserKnownHostsFile=~/.ssh/known_hosts " + options_.known_hosts);
        set("HostKeyAlias=" + options_.alias);
    }
    if (options_.key_only) {
        set("BatchMode=yes");
    }
    if (state_.valid()) {
        set(may_ask() ? "NumberOfPasswordPrompts=1" : "NumberOfPasswordPrompts=0");
    }
    if (messages_.valid()) {
        words.insert(words.end(), {"-E", shared_path(messages_)});
    }
    return words;
}

std::vector<std::string> Login::environment() const {
    if (!state_.valid()) {
        return {};
    }
    return {"SSH_ASKPASS=" + link_target("/proc/self/exe"), "SSH_ASKPASS_REQUIRE=force",
            std::string{kStateVariable} + '=' + shared_path(state_)};
}

std::string Login::remedy(const std::string& said) const {
    const bool host_key = contains(said, "Host key verification failed");
    if (host_key && is_ssh_fingerprint(options_.fingerprint)) {
        return "Its host key does not have the fingerprint " + options_.fingerprint;
    }
    if (host_key && !options_.fingerprint.empty()) {
        return "A certificate's fingerprint cannot prove ssh's host key. Leave out -fingerprint, "
               "or give the one that 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub' prints "
               "there (SHA256:...)";
    }
    if (contains(said, "Permission denied") && may_ask()) {
        return "Check the password. Debian's sshd accepts root only with a key, unless "
               "PermitRootLogin is yes";
    }
    if (lacked_trust()) {
        return "Without a terminal, ssh cannot ask. Run this once (after ssh-keygen, if root has "
               "no key): ssh-copy-id root@" +
               host_;
    }
    if (host_key && !options_.known_hosts.empty()) {
        return "If the node was reinstalled, delete " + options_.known_hosts +
               ", which holds its old host key";
    }
    return "Check that 'ssh root@" + host_ + " pvecm help add' works";
}

std::string Login::failure(std::optional<int> status) const {
    constexpr int kCommandNotFound = 127;
    if (status == kCommandNotFound) {
        return "pvecm is not installed on '" + host_ + "'";
    }
    std::string said = messages_.valid() ? contents(shared_path(messages_)) : "";
    std::erase(said, '\r');
    return "cannot run pvecm on '" + host_ + (said.empty() ? "'. " : "': " + said) + remedy(said);
}

bool Login::lacked_trust() const {
    const std::string said = may_ask() ? "" : contents(shared_path(messages_));
    return (contains(said, "Host key verification failed") ||
            contains(said, "Permission denied")) &&
           !contains(said, "HAS CHANGED") && !contains(boost::to_lower_copy(said), "revoked");
}

bool Login::was_cut_off() const {
    const auto state =
        state_.valid() ? Message::decode(contents(shared_path(state_))) : std::nullopt;
    if (!state || !state->has("password")) {
        return false;
    }
    const std::string said = contents(shared_path(messages_));
    return contains(said, "Connection closed by") || contains(said, "Connection reset by") ||
           contains(said, "Broken pipe");
}

std::optional<int> Login::answer_for_ssh(const std::string& question) {
    const std::string path = variable(kStateVariable);
    auto state = path.empty() ? std::nullopt : Message::decode(contents(path));
    if (!state || !state->has("host")) {
        return std::nullopt;
    }
    const auto answer = Askpass{*state}.answer(question);
    std::ofstream(path) << state->encode();
    std::cout << answer.value_or("") << '\n' << std::flush;
    return answer ? 0 : 1;
}

}  // namespace pvecm
