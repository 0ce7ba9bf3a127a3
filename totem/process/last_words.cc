#include "totem/process/last_words.h"

#include <array>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <utility>

#include "totem/core/check.h"
#include "totem/core/text.h"
#include "totem/process/fatal_error.h"
#include "totem/process/process.h"

namespace totem::process {

namespace {

constexpr std::array kFaults{SIGSEGV, SIGFPE, SIGILL};

// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables): the handlers have no more
Log* log_of_last_words = nullptr;
LastWords::Evidence evidence_in_use;
std::array<struct sigaction, kFaults.size()> before_us;
std::terminate_handler terminate_before_us = nullptr;
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

// Nothing can be relied upon any more, neither locks nor memory: when this hangs the alarm ends it.
template <typename Reason>
void say_last(int signal, Reason reason) {
    constexpr std::chrono::seconds kLastWords{5};
    constexpr int kOfShell = 128;  // as a shell would show it
    end_within(kLastWords, kOfShell + signal);
    log_of_last_words->write(Severity::kEmerg, "MAIN", "internal error: " + reason());
    leave_fatal_errors();
    log_of_last_words->flush();
    if (evidence_in_use) {
        for (const std::string& line : evidence_in_use()) {
            log_of_last_words->write(Severity::kCrit, "MAIN", line);
        }
        log_of_last_words->flush();
    }
}

void on_failed_check(const CheckFailure& failure) {
    say_last(SIGABRT, [&failure] {
        return totem::text("{} is false at {}:{}", failure.expression, failure.file, failure.line);
    });
}

std::string reason_to_terminate() {
    try {
        if (const std::exception_ptr thrown = std::current_exception()) {
            std::rethrow_exception(thrown);
        }
    } catch (const std::exception& error) {
        return totem::text("uncaught exception: {}", error.what());
    } catch (...) {
        return "uncaught exception of an unknown type";
    }
    return "std::terminate was called";
}

[[noreturn]] void on_terminate() {
    std::set_terminate(terminate_before_us);  // without memory, logging throws too
    say_last(SIGABRT, reason_to_terminate);
    std::abort();
}

void leave_faults_alone() {
    for (std::size_t i = 0; i < kFaults.size(); ++i) {
        ::sigaction(kFaults.at(i), &before_us.at(i), nullptr);
    }
}

void on_fault(int signal) {
    leave_faults_alone();
    say_last(signal, [signal] {
        return totem::text("killed by signal {} ({})", signal, ::sigdescr_np(signal));
    });
    ::raise(signal);  // comes where the fault was, once this has returned
}

}  // namespace

LastWords::LastWords(Log& log) {
    log_of_last_words = &log;
    set_check_handler(on_failed_check);
    terminate_before_us = std::set_terminate(on_terminate);
    struct sigaction action {};
    action.sa_handler = on_fault;
    for (std::size_t i = 0; i < kFaults.size(); ++i) {
        ::sigaction(kFaults.at(i), &action, &before_us.at(i));
    }
}

LastWords::~LastWords() {
    leave_faults_alone();
    std::set_terminate(terminate_before_us);
    set_check_handler(nullptr);
    log_of_last_words = nullptr;
}

void LastWords::set_evidence(Evidence evidence) { evidence_in_use = std::move(evidence); }

}  // namespace totem::process
