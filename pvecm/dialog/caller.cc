#include "pvecm/dialog/caller.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <poll.h>
#include <sys/ioctl.h>
#include <system_error>
#include <termios.h>
#include <unistd.h>

#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/classification.hpp>
#include <boost/algorithm/string/trim.hpp>

#include "pvecm/command.h"
#include "pvecm/dialog/input_lines.h"
#include "totem/core/text.h"
#include "totem/net/file_descriptor.h"

namespace pvecm::dialog {

namespace {

bool has_window(int terminal) {
    winsize size{};
    return ::ioctl(terminal, TIOCGWINSZ, &size) == 0 && size.ws_col != 0;
}

// Empty if it is unknown.
std::string stream_path(const std::string& process, int stream) {
    std::error_code ignored;
    return std::filesystem::read_symlink(totem::text("/proc/{}/fd/{}", process, stream), ignored);
}

Caller::Kind kind_of_terminal(bool shows_output) {
    const pid_t foreground = ::tcgetpgrp(STDIN_FILENO);
    if (foreground > 0 && foreground != ::getpgrp()) {
        return Caller::Kind::kBackground;
    }
    if (!shows_output) {
        return foreground > 0 && has_window(STDIN_FILENO) ? Caller::Kind::kDoubtfulTerminal
                                                          : Caller::Kind::kUnseenTerminal;
    }
    const char* of_ssh = std::getenv("SSH_TTY");  // NOLINT(concurrency-mt-unsafe): nothing sets it
    const bool made_by_ssh = of_ssh != nullptr && stream_path("self", STDIN_FILENO) == of_ssh;
    return made_by_ssh && !has_window(STDIN_FILENO) ? Caller::Kind::kDoubtfulTerminal
                                                    : Caller::Kind::kTerminal;
}

// In lower case, and without blanks around it.
std::string normalised(const std::string& line) {
    return boost::to_lower_copy(boost::trim_copy_if(line, boost::is_any_of(" \t\r")));
}

bool has_text(const std::string& line) { return !normalised(line).empty(); }

Answer meaning_of(const std::string& line) {
    const std::string word = normalised(line);
    if (word == "y" || word == "yes") {
        return Answer::kYes;
    }
    const std::string first = word.substr(0, word.find_first_of(" ,.!\\"));
    return first == "n" || first == "no" ? Answer::kNo : Answer::kNone;
}

Answer take_answer(int input) {
    return meaning_of(take_line(input)) == Answer::kYes ? Answer::kYes : Answer::kNo;
}

// An empty line is an answer too, unless it only precedes more of the caller's script.
Answer piped_answer(int input, std::chrono::seconds silence) {
    const Lines lines = peek_lines(
        input, silence, [](const Lines& so_far) { return std::ranges::any_of(so_far, has_text); });
    const auto text = std::ranges::find_if(lines, has_text);
    const bool answered = text == lines.end() ? !lines.empty() : meaning_of(*text) != Answer::kNone;
    return answered ? take_answer(input) : Answer::kNone;
}

std::ostream& stream_for(Context& context, const Question& question) {
    const Caller& caller = context.caller;
    const bool only_one_is_seen =
        caller.kind != Caller::Kind::kScript && caller.out_is_terminal != caller.err_is_terminal;
    const bool on_stderr = only_one_is_seen ? caller.err_is_terminal : question.on_stderr;
    return on_stderr ? context.err : context.out;
}

void show(const Question& question, std::ostream& stream) {
    stream << question.text << " (yes/no) " << std::flush;
}

Answer answer_of_silence(const Question& question) {
    return question.unattended == Unattended::kAgreesUnlessPiped ? Answer::kYes : Answer::kNone;
}

Answer ask_script(int input, const Question& question, std::ostream& stream) {
    if (question.unattended == Unattended::kRefusesUnlessPiped) {
        show(question, stream);  // a user of ssh without -t sees it, and can answer
        const Answer answer = piped_answer(input, kLongSilence);
        stream << (answer == Answer::kNone ? "\n" : "");
        return answer;
    }
    if (question.unattended == Unattended::kAgreesUnlessPiped) {
        const Answer answer = piped_answer(input, kShortSilence);
        if (answer == Answer::kNone) {
            return Answer::kYes;
        }
        show(question, stream);
        return answer;
    }
    return question.unattended == Unattended::kAgreesWithoutTerminal ? Answer::kYes : Answer::kNone;
}

bool gets_input(int terminal, std::chrono::milliseconds silence) {
    pollfd typed{terminal, POLLIN, 0};
    return ::poll(&typed, 1, static_cast<int>(silence.count())) != 0;
}

// As from `echo no | ssh -tt`. A terminal cannot be read without consuming, so only the length
// tells an answer from the rest of a script.
Answer typed_ahead(int terminal, const Question& question) {
    constexpr int kLongestAnswer = 4;  // "yes" and the line's end
    int length = 0;
    const bool answered = gets_input(terminal, kShortSilence) &&
                          ::ioctl(terminal, FIONREAD, &length) == 0 && length > 0 &&
                          length <= kLongestAnswer;
    return answered ? take_answer(terminal) : answer_of_silence(question);
}

Answer ask_with_timeout(int terminal, const Question& question, std::ostream& stream) {
    const Answer assumed = answer_of_silence(question);
    stream << "This terminal may be unattended. After " << kLongSilence.count()
           << " s of silence, the answer is " << (assumed == Answer::kYes ? "yes" : "no") << ".\n";
    show(question, stream);
    if (gets_input(terminal, kLongSilence)) {
        return take_answer(terminal);
    }
    stream << '\n';
    return assumed;
}

}  // namespace

Caller Caller::of_process() {
    Caller caller{.input = ::fcntl(STDIN_FILENO, F_GETFD) < 0 ? -1 : STDIN_FILENO,
                  .out_is_terminal = ::isatty(STDOUT_FILENO) != 0,
                  .err_is_terminal = ::isatty(STDERR_FILENO) != 0};
    if (::isatty(STDIN_FILENO) != 0) {
        caller.kind = kind_of_terminal(caller.out_is_terminal || caller.err_is_terminal);
    }
    return caller;
}

Answer ask(Context& context, const Question& question) {
    const int input = context.caller.input;
    std::ostream& stream = stream_for(context, question);
    switch (context.caller.kind) {
        case Caller::Kind::kScript:
            return ask_script(input, question, stream);
        case Caller::Kind::kBackground:
            return answer_of_silence(question);
        case Caller::Kind::kUnseenTerminal:
            return typed_ahead(input, question);
        case Caller::Kind::kDoubtfulTerminal:
            if (!context.caller.out_is_terminal && !context.caller.err_is_terminal) {
                stream.flush();
                std::ofstream window("/dev/tty");
                return ask_with_timeout(input, question, window);
            }
            return ask_with_timeout(input, question, stream);
        case Caller::Kind::kTerminal:
            break;
    }
    show(question, stream);
    return take_answer(input);
}

bool agrees(Context& context, const Question& question) {
    return ask(context, question) == Answer::kYes;
}

Result<void> confirm(Context& context, const Question& question) {
    const Answer answer = ask(context, question);
    if (answer == Answer::kYes) {
        return {};
    }
    return std::unexpected{answer == Answer::kNo ? "nothing was changed"
                                                 : "nothing was changed: give -yes to agree"};
}

std::optional<std::string> take_login_answers(const Caller& caller, std::chrono::seconds silence) {
    const auto has_both = [](const Lines& so_far) { return so_far.size() >= 2; };
    const Lines lines = peek_lines(caller.input, silence, has_both);
    if (!has_both(lines) || normalised(lines[1]) != "yes") {
        return std::nullopt;
    }
    const std::string password = take_line(caller.input);
    return password + '\n' + take_line(caller.input) + '\n';
}

ControllingTerminal controlling_terminal() {
    const totem::net::FileDescriptor terminal{::open("/dev/tty", O_RDWR | O_CLOEXEC)};
    if (!terminal.valid()) {
        return ControllingTerminal::kNone;
    }
    // With `2>&1 | tee LOG`, a user still sees /dev/tty. Ansible's terminal has no window.
    const bool seen =
        ::isatty(STDOUT_FILENO) != 0 || ::isatty(STDERR_FILENO) != 0 || has_window(terminal.get());
    // sshpass makes a terminal only to answer there, and leaves the streams as they were.
    const std::string leader = std::to_string(::getsid(0));
    const std::string output = stream_path(leader, STDOUT_FILENO);
    const bool only_for_answers = !output.empty() && !output.starts_with("/dev/pts/") &&
                                  ::tcgetsid(STDIN_FILENO) != ::getsid(0);
    return seen || only_for_answers ? ControllingTerminal::kAttended
                                    : ControllingTerminal::kUnattended;
}

}  // namespace pvecm::dialog
