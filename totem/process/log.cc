#include "totem/process/log.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cmath>
#include <condition_variable>
#include <ctime>
#include <fcntl.h>
#include <filesystem>
#include <iterator>
#include <map>
#include <mutex>
#include <set>
#include <sys/stat.h>
#include <syslog.h>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <vector>

#include <spdlog/async.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>

#include "totem/core/text.h"
#include "totem/net/file_descriptor.h"
#include "totem/process/fatal_error.h"
#include "totem/process/log_routes.h"

namespace totem::process {

namespace {

constexpr std::size_t kQueuedLinesMax = 8192;

std::string_view word(Severity severity) {
    static constexpr std::array<std::string_view, 9> kWords{
        "emerg", "alert", "crit", "error", "warning", "notice", "info", "debug", "trace"};
    return kWords.at(static_cast<std::size_t>(severity));
}

std::string time_text(std::chrono::system_clock::time_point when, config::LogTimestamp kind) {
    if (kind == config::LogTimestamp::kOff) {
        return {};
    }
    const auto since = when.time_since_epoch();
    const std::time_t seconds = std::chrono::duration_cast<std::chrono::seconds>(since).count();
    std::tm parts{};
    ::localtime_r(&seconds, &parts);
    std::array<char, 64> text{};
    std::string stamp(text.data(),
                      std::strftime(text.data(), text.size(), "%b %d %H:%M:%S", &parts));
    if (kind == config::LogTimestamp::kHires) {
        const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(since).count() % 1000;
        stamp += totem::text(".{:03}", ms);
    }
    return stamp;
}

// Whether stderr goes to systemd's journal, which knows the time and takes the severity from "<3>".
bool stderr_is_journal() {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): never set by us
    const char* stream = std::getenv("JOURNAL_STREAM");
    struct stat status {};
    return stream != nullptr && ::fstat(STDERR_FILENO, &status) == 0 &&
           totem::text("{}:{}", status.st_dev, status.st_ino) == stream;
}

std::string cannot_open(const std::string& path, int code) {
    return totem::text("Can't open logfile '{}' for reason: {} ({}).", path,
                       std::generic_category().message(code), code);
}

// 0, or why opening it to write would fail; nothing is made.
int openable(const std::filesystem::path& path) {
    struct stat status {};
    if (::stat(path.c_str(), &status) == 0) {
        return S_ISDIR(status.st_mode) ? EISDIR : ::access(path.c_str(), W_OK) == 0 ? 0 : errno;
    }
    if (errno != ENOENT) {
        return errno;
    }
    const std::filesystem::path parent = path.has_parent_path() ? path.parent_path() : ".";
    return ::access(parent.c_str(), W_OK | X_OK) == 0 ? 0 : errno;
}

// An open log file, and what became of the lines that it should hold.
class LogFile {
  public:
    explicit LogFile(std::string path)
        : path_(std::move(path)),
          fd_(::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0664)) {}
    ~LogFile() {
        if (fd_ >= 0) {
            ::close(fd_);
        }
    }
    LogFile(const LogFile&) = delete;
    LogFile& operator=(const LogFile&) = delete;
    LogFile(LogFile&&) = delete;
    LogFile& operator=(LogFile&&) = delete;
    [[nodiscard]] int fd() const { return fd_; }

    // A line about the file itself: not one of those that it should hold.
    void write_aside(const std::string& line) const {
        static_cast<void>(net::write_all(fd_, line));
    }
    // What an administrator should know of it, once each time that it begins or ends; mostly empty.
    [[nodiscard]] std::string write(const std::string& line) {
        const auto before = std::chrono::steady_clock::now();
        const int code = net::write_all(fd_, line) ? 0 : errno;
        const std::chrono::duration<double> took = std::chrono::steady_clock::now() - before;
        if (code != 0) {
            const bool first = lost_++ == 0;
            return first ? totem::text("Can't write to logfile '{}': {} ({})", path_,
                                       std::generic_category().message(code), code)
                         : std::string();
        }
        if (lost_ > 0) {
            return totem::text("Logfile '{}' is written again; lines lost: {}", path_,
                               std::exchange(lost_, 0));
        }
        constexpr double kSlowSeconds = 1;
        return took.count() >= kSlowSeconds ? totem::text("Writing to logfile '{}' took {} s",
                                                          path_, std::lround(took.count()))
                                            : std::string();
    }

  private:
    const std::string path_;
    int fd_;
    std::size_t lost_ = 0;  // lines, since the last that was written
};

// The files of some routes, by path. Opening and closing them may take as long as the disk likes.
class LogFiles {
  public:
    // Empty, or what went wrong.
    [[nodiscard]] std::string open(const Routes& routes) {
        std::string problem = open(routes.top);
        for (const auto& [name, route] : routes.subsystems) {
            problem = problem.empty() ? open(route) : problem;
        }
        return problem;
    }
    // What an administrator should know of the file now; mostly empty.
    [[nodiscard]] std::string write(const Route& route, const std::string& line) {
        const auto found = files_.find(route.path);
        return found == files_.end() ? std::string() : found->second.write(line);
    }
    void write_aside(const Route& route, const std::string& line) const {
        const auto found = files_.find(route.path);
        if (found != files_.end()) {
            found->second.write_aside(line);
        }
    }

  private:
    [[nodiscard]] std::string open(const Route& route) {
        const bool good = route.file_max < 0 ||
                          files_.try_emplace(route.path, route.path).first->second.fd() >= 0;
        return good ? std::string() : cannot_open(route.path, errno);
    }

    std::map<std::string, LogFile> files_;
};

}  // namespace

std::string format_line(std::string_view time, Severity severity, std::string_view subsystem,
                        std::string_view text) {
    constexpr std::size_t kSeverityColumns = 7;
    constexpr std::size_t kSubsystemColumns = 6;
    std::string line(time);
    if (!line.empty()) {
        line += ' ';
    }
    line += word(severity);
    line.append(kSeverityColumns - word(severity).size() + 1, ' ');
    line += '[';
    line += subsystem;
    line.append(subsystem.size() < kSubsystemColumns ? kSubsystemColumns - subsystem.size() : 0,
                ' ');
    line += "] ";
    // Some of it comes from clients and other nodes: none of them may end a line and begin another.
    std::ranges::replace_copy_if(
        text, std::back_inserter(line),
        [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; }, '?');
    return line;
}

// Severity and subsystem travel before the text, as spdlog knows neither: one byte, the name, a
// NUL. An empty payload only wakes the sink.
class Log::Sink : public spdlog::sinks::base_sink<std::mutex> {
  public:
    // Takes effect with the next empty message, so that what was written before goes where it was
    // meant to. Without `routes` the files of those that are in force then are opened anew.
    void replace(std::shared_ptr<const Routes> routes, Done done) {
        const std::lock_guard lock(routes_mutex_);
        changes_.push_back({std::move(routes), std::move(done)});
    }
    [[nodiscard]] std::shared_ptr<const Routes> routes() const {
        const std::lock_guard lock(routes_mutex_);
        return routes_;
    }
    void detach_stderr() { stderr_open_ = false; }
    // How many lines were given up so far, for the sink to tell of. Before the log's thread starts.
    void watch_losses(std::function<std::size_t()> lost) { lost_ = std::move(lost); }
    // How often all that was written before was out.
    [[nodiscard]] std::size_t flushes() const {
        const std::lock_guard lock(flushed_mutex_);
        return flushes_;
    }
    [[nodiscard]] bool wait_for_more_flushes(std::size_t than, std::chrono::milliseconds at_most) {
        std::unique_lock lock(flushed_mutex_);
        return flushed_.wait_for(lock, at_most, [this, than] { return flushes_ > than; });
    }

  protected:
    void sink_it_(const spdlog::details::log_msg& message) override {
        const std::string_view payload(message.payload.data(), message.payload.size());
        if (payload.empty() || lost_() != told_) {
            apply_changes();  // its message may be among the lost
            tell_of_losses(message.time);
        }
        if (payload.empty()) {
            return;
        }
        const std::size_t end = payload.find('\0');
        put(message.time, static_cast<Severity>(payload[0] - '0'), payload.substr(1, end - 1),
            payload.substr(end + 1));
    }
    void flush_() override {
        const std::lock_guard lock(flushed_mutex_);
        ++flushes_;
        flushed_.notify_all();
    }

  private:
    struct Change {
        std::shared_ptr<const Routes> routes;
        Done done;
    };

    void apply_changes() {
        std::vector<Change> changes;
        {
            const std::lock_guard lock(routes_mutex_);
            changes.swap(changes_);
        }
        for (const Change& change : changes) {
            const auto next = change.routes != nullptr ? change.routes : routes();
            LogFiles files;
            const std::string problem = files.open(*next);
            if (problem.empty()) {
                std::swap(files_, files);
                const std::lock_guard lock(routes_mutex_);
                routes_ = next;
            }
            change.done(problem);
        }
    }

    void tell_of_losses(std::chrono::system_clock::time_point when) {
        const std::size_t lost = lost_() - told_;
        if (lost == 0) {
            return;
        }
        told_ += lost;
        put(when, Severity::kWarning, "MAIN",
            totem::text("{} log lines were lost: they came faster than they could be written",
                        lost));
    }

    void put(std::chrono::system_clock::time_point when, Severity severity,
             std::string_view subsystem, std::string_view text) {
        const auto routes = this->routes();
        const Route& route = routes->of(subsystem);
        const int level = static_cast<int>(severity);
        const bool wanted = level <= route.stderr_max && stderr_open_;
        if (wanted || level <= route.file_max) {
            const std::string time = time_text(when, routes->timestamp);
            const std::string line = format_line(time, severity, subsystem, text) + '\n';
            if (wanted) {
                to_stderr(severity, line);
            }
            if (level <= route.file_max) {
                tell_of_file(route, time, files_.write(route, line));
            }
        }
        if (level <= route.syslog_max) {
            to_syslog(route, severity, subsystem, text);
        }
    }

    // From the subsystem on, for those who note time and severity themselves.
    static std::string bare(const std::string& line) { return line.substr(line.find('[')); }
    static int syslog_level(Severity severity) {
        return std::min(static_cast<int>(severity), LOG_DEBUG);
    }
    static void to_syslog(const Route& route, Severity severity, std::string_view subsystem,
                          std::string_view text) {
        const std::string line = bare(format_line({}, severity, subsystem, text));
        ::syslog(syslog_level(severity) | route.facility, "%s", line.c_str());
    }
    void to_stderr(Severity severity, const std::string& line) const {
        const std::string shown =
            journal_ ? totem::text("<{}>{}", syslog_level(severity), bare(line)) : line;
        static_cast<void>(!::write(STDERR_FILENO, shown.data(), shown.size()));
    }
    // Where else lines go, and to the file itself once it can be written again.
    void tell_of_file(const Route& route, std::string_view time, const std::string& what) {
        if (what.empty()) {
            return;
        }
        const std::string line = format_line(time, Severity::kError, "MAIN", what) + '\n';
        if (stderr_open_ && route.stderr_max >= 0) {
            to_stderr(Severity::kError, line);
        }
        if (route.syslog_max >= 0) {
            to_syslog(route, Severity::kError, "MAIN", what);
        }
        files_.write_aside(route, line);
    }

    mutable std::mutex routes_mutex_;
    std::shared_ptr<const Routes> routes_ = std::make_shared<const Routes>();  // by routes_mutex_
    std::vector<Change> changes_;                                              // likewise
    LogFiles files_;  // like the rest, of whoever writes
    std::function<std::size_t()> lost_ = [] { return std::size_t{0}; };
    std::size_t told_ = 0;
    std::atomic<bool> stderr_open_{true};
    const bool journal_ = stderr_is_journal();

    mutable std::mutex flushed_mutex_;
    std::condition_variable flushed_;
    std::size_t flushes_ = 0;  // by flushed_mutex_
};

struct Log::Writer {
    std::shared_ptr<spdlog::details::thread_pool> pool;  // its end writes what is queued
    std::shared_ptr<spdlog::logger> logger;
};

Log::Log(const char* ident) : sink_(std::make_shared<Sink>()), writer_(std::make_unique<Writer>()) {
    ::openlog(ident, LOG_NDELAY, LOG_DAEMON);
    writer_->logger = std::make_shared<spdlog::logger>(ident, sink_);
}

Log::~Log() {
    writer_->logger.reset();
    writer_->pool.reset();
    ::closelog();
}

std::vector<std::string> Log::problems(const config::LoggingConfig& config) {
    const Routes routes = make_routes(config);
    std::set<std::string> files;
    const auto add = [&files](const Route& route) {
        if (route.file_max >= 0) {
            files.insert(route.path);
        }
    };
    add(routes.top);
    for (const auto& [name, route] : routes.subsystems) {
        add(route);
    }
    std::vector<std::string> problems;
    for (const std::string& file : files) {
        if (const int code = openable(file); code != 0) {
            problems.push_back(cannot_open(file, code));
        }
    }
    return problems;
}

void Log::configure(const config::LoggingConfig& config, Done done) {
    sink_->replace(std::make_shared<Routes>(make_routes(config)), std::move(done));
    writer_->logger->log(spdlog::level::info, spdlog::string_view_t());
}

void Log::reopen(Done done) {
    sink_->replace(nullptr, std::move(done));
    writer_->logger->log(spdlog::level::info, spdlog::string_view_t());
}

void Log::go_to_background(std::function<void()> on_thread_start) {
    writer_->pool = std::make_shared<spdlog::details::thread_pool>(kQueuedLinesMax, 1,
                                                                   std::move(on_thread_start));
    sink_->watch_losses([pool = writer_->pool.get()] { return pool->overrun_counter(); });
    writer_->logger =
        std::make_shared<spdlog::async_logger>(writer_->logger->name(), sink_, writer_->pool,
                                               spdlog::async_overflow_policy::overrun_oldest);
}

void Log::flush() {
    // The request is queued behind what was written, and may be given up as a line may.
    constexpr std::chrono::milliseconds kAskAgain{500};
    const std::size_t before = sink_->flushes();
    do {
        writer_->logger->flush();
    } while (!sink_->wait_for_more_flushes(before, kAskAgain));
}

void Log::detach_stderr() { sink_->detach_stderr(); }

bool Log::wants(Severity severity, std::string_view subsystem) const {
    return static_cast<int>(severity) <= sink_->routes()->of(subsystem).most();
}

void Log::write(Severity severity, std::string_view subsystem, std::string_view text) {
    if (severity <= Severity::kError) {
        note_error(text);
    }
    if (!wants(severity, subsystem)) {
        return;
    }
    std::string payload(1, static_cast<char>('0' + static_cast<int>(severity)));
    payload.append(subsystem);
    payload.push_back('\0');
    payload.append(text);
    writer_->logger->log(spdlog::level::info, spdlog::string_view_t(payload));
}

}  // namespace totem::process
