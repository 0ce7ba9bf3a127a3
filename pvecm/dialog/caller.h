// Caller: the one place that decides whether pvecm, or a program that it starts, may ask a
// question, and what it may take from standard input.
//
// Scripts for Proxmox VE expect no question. Their input may be the rest of the script, or a
// terminal at which nobody sits, as under Ansible.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "totem/core/result.h"

namespace pvecm {
struct Context;
}

namespace pvecm::dialog {

// ssh keeps its input open even if nothing will come, so only a timeout tells silence. It is short
// where silence lets the command go on, since every such script pays it.
inline constexpr std::chrono::seconds kShortSilence{2};
inline constexpr std::chrono::seconds kLongSilence{10};

struct Caller {
    enum class Kind : std::uint8_t {
        kScript,          // the input is no terminal
        kBackground,      // it is one, but reading it would stop pvecm
        kUnseenTerminal,  // it has no window, and shows no output
        // Something may answer, or nothing: it has a window but shows no output, as with
        // `2>&1 | tee LOG`, or ssh has made it without a window.
        kDoubtfulTerminal,
        kTerminal,
    };

    Kind kind = Kind::kScript;
    int input = -1;  // the descriptor that has the answers, if any
    bool out_is_terminal = false;
    bool err_is_terminal = false;

    // Call it before a file is opened, which could take the place of a closed input.
    [[nodiscard]] static Caller of_process();
};

// The answer of a caller that cannot be asked.
enum class Unattended : std::uint8_t {
    kRefuses,
    kAgreesWithoutTerminal,
    kRefusesUnlessPiped,
    kAgreesUnlessPiped,
};

struct Question {
    std::string text;  // without "(yes/no)"
    Unattended unattended = Unattended::kRefuses;
    bool on_stderr = false;  // its usual stream. If only the other is a terminal, it goes there
};

// kNone: the caller has not agreed, since it could not be asked or was silent.
enum class Answer : std::uint8_t { kYes, kNo, kNone };

[[nodiscard]] Answer ask(Context& context, const Question& question);
[[nodiscard]] bool agrees(Context& context, const Question& question);
// Succeeds if the caller agrees. The error names -yes unless the answer was no.
[[nodiscard]] totem::Result<void> confirm(Context& context, const Question& question);

// If a script pipes in a password and then "yes", for Proxmox's `add`: takes those two lines.
[[nodiscard]] std::optional<std::string> take_login_answers(const Caller& caller,
                                                            std::chrono::seconds silence);

// ssh asks on /dev/tty, whatever its streams are. A child must not get an unattended one.
enum class ControllingTerminal : std::uint8_t { kNone, kUnattended, kAttended };
[[nodiscard]] ControllingTerminal controlling_terminal();

}  // namespace pvecm::dialog
