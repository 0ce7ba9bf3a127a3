#include "cfs/daemon/api/api_thread.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <poll.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <variant>

#include "cfs/api/service.h"
#include "cfs/daemon/api/api_backend.h"
#include "cfs/daemon/api/status_group.h"
#include "cfs/daemon/file_group.h"
#include "cfs/daemon/inbox.h"
#include "cfs/daemon/instants.h"
#include "totem/core/text.h"
#include "totem/host/facts.h"
#include "totem/host/thread_shortage.h"
#include "totem/process/process.h"

namespace cfs {

namespace {

using totem::process::Severity;

constexpr std::chrono::seconds kListenAgain{2};
constexpr std::chrono::seconds kLookUpPauseMax{60};

// The first address of this name that another node could use; empty if there is none.
std::string address_of_host(const std::string& name) {
    for (const totem::config::IpAddress& address : totem::host::look_up(name)) {
        if (!address.is_loopback() && !address.needs_scope()) {
            return address.to_string();
        }
    }
    return {};
}

// Proxmox's programs keep files there, and expect the filesystem's daemon to have made it.
std::error_code make_run_directory(const std::string& path, std::optional<std::uint32_t> gid) {
    std::error_code error;
    std::filesystem::create_directories(path, error);
    if (!error && (::chmod(path.c_str(), 0750) != 0 ||
                   ::chown(path.c_str(), ::geteuid(), gid.value_or(::getegid())) != 0)) {
        error.assign(errno, std::generic_category());
    }
    return error;
}

// The files by which programs know whether pmxcfs runs. Monitors and scripts read the pid file.
// While the flag exists, Proxmox's clients wait up to 10 s for the service instead of failing.
class RunFiles {
  public:
    explicit RunFiles(const std::string& root)
        : pid_(root + "/run/pve-cluster.pid"), flag_(root + "/run/pve-cluster/cfs-restart-flag") {}

    [[nodiscard]] bool show_running() const {
        ::unlink(flag_.c_str());
        std::ofstream file(pid_);
        file << ::getpid() << '\n' << std::flush;
        return file.good() && ::chmod(pid_.c_str(), 0644) == 0;
    }

    [[nodiscard]] bool show_stopped() const {
        ::unlink(pid_.c_str());
        return std::ofstream(flag_).good();
    }

  private:
    std::filesystem::path pid_;
    std::filesystem::path flag_;
};

}  // namespace

class ApiThread::Loop {
  public:
    Loop(const Around& around, bool local)
        : around_(around),
          backend_(around.published, around.mount),
          group_({local, around.line.door_suffix(), around.line.root,
                  [this](const std::string& text) { log(Severity::kWarning, text); }},
                 around.published),
          run_files_(around.line.root) {
        constexpr std::uint8_t kInfo = 6;
        backend_.add_log_entry({.pid = static_cast<std::uint32_t>(::getpid()),
                                .priority = kInfo,
                                .user = "root",
                                .tag = "cluster",
                                .text = "starting cluster log"});
        const std::string directory = around.line.root + "/run/pve-cluster";
        if (const std::error_code error = make_run_directory(directory, reader_gid_)) {
            log(Severity::kWarning, "cannot set up " + directory + ": " + error.message());
        }
        totem::process::raise_descriptor_limit();
        listen(clock_now());
        if (!local && around.line.name.empty()) {  // --name is no name of a host
            look_up_address();
        }
    }

    void run() {
        totem::process::become_helper("cfsd-api");
        while (take_inbox()) {
            const Instant now = clock_now();
            if (listen_at_ && now >= *listen_at_) {
                listen(now);
            }
            group_.forget_reused_ids();
            if (service_) {
                service_->serve();
            }
            group_.run(clock_now());
            wait();
        }
        if (service_ && !run_files_.show_stopped()) {
            log(Severity::kInfo, "cannot create /run/pve-cluster/cfs-restart-flag");
        }
        service_.reset();
    }

    void request_stop() { static_cast<void>(inbox_->push(StopRequest{})); }

  private:
    struct StopRequest {};
    using Item = std::variant<StopRequest, std::string>;  // the text is this host's address

    // The files are served whether this succeeds or not.
    void listen(Instant now) {
        api::ServiceOptions options;
        options.name_suffix = around_.line.door_suffix();
        options.reader_gid = reader_gid_;
        options.on_thread_start = [] { totem::process::become_helper("cfsd-clients"); };
        options.on_unknown_call = [this](std::int32_t id) {
            group_.note_unknown(clock_now(), totem::text("pve2 call {}", id));
        };
        options.log = [this](totem::ipc::LogLevel level, const std::string& text) {
            log(level <= totem::ipc::LogLevel::kWarning ? Severity::kWarning : Severity::kDebug,
                text);
        };
        service_ = std::make_unique<api::Service>(options, backend_);
        totem::Result<void> listening;
        if (!totem::host::gets_threads([&] { listening = service_->listen(); })) {
            listening = std::unexpected{"cannot start a thread for pve2"};
        }
        const bool retried = std::exchange(listen_at_, std::nullopt).has_value();
        if (listening) {
            if (!run_files_.show_running()) {
                log(Severity::kInfo, "cannot write /run/pve-cluster.pid");
            }
            log(retried ? Severity::kNotice : Severity::kDebug, "serving pve2");
            return;
        }
        service_.reset();
        if (!retried) {
            log(Severity::kWarning,
                listening.error() + "; Proxmox's programs cannot use this cfsd");
        }
        // A second cfsd, on another mount point, must not take over when the first one restarts.
        if (around_.line.mount.empty() || around_.line.mount_path() == "/etc/pve") {
            listen_at_ = now + kListenAgain;
        }
    }

    // A resolver may take long, and cannot be interrupted. At a boot it may not answer yet.
    void look_up_address() {
        std::thread([inbox = inbox_, name = around_.published.node_name()] {
            totem::process::become_helper("cfsd-resolver");
            std::string address = address_of_host(name);
            for (std::chrono::seconds pause{1}; address.empty(); address = address_of_host(name)) {
                std::this_thread::sleep_for(pause);
                pause = std::min(2 * pause, kLookUpPauseMax);
            }
            static_cast<void>(inbox->push(std::move(address)));
        }).detach();
    }

    // False: the thread is to end.
    bool take_inbox() {
        bool running = true;
        for (const Item& item : inbox_->take()) {
            const auto* address = std::get_if<std::string>(&item);
            if (address != nullptr) {
                static_cast<void>(backend_.set_status(kAddressKey, *address + '\0'));
            }
            running = running && address != nullptr;
        }
        return running;
    }

    void wait() {
        const Instant now = clock_now();
        const bool busy = service_ && !service_->before_sleep();
        const auto wake = busy ? now : totem::earlier(group_.wake_at(), listen_at_);
        const auto left =
            std::chrono::ceil<std::chrono::milliseconds>(std::max(wake.value_or(now), now) - now);
        std::array<pollfd, 3> polled{{{inbox_->fd(), POLLIN, 0},
                                      {group_.fd(), POLLIN, 0},
                                      {service_ ? service_->fd() : -1, POLLIN, 0}}};
        ::poll(polled.data(), polled.size(), wake ? static_cast<int>(left.count()) : -1);
        if (service_) {
            service_->after_sleep();
        }
    }

    void log(Severity severity, const std::string& text) {
        around_.log.write(severity, "API", text);
    }

    Around around_;
    const std::optional<std::uint32_t> reader_gid_ = file_group();
    ApiBackend backend_;
    StatusGroup group_;
    RunFiles run_files_;
    std::unique_ptr<api::Service> service_;  // null while its name is taken
    std::optional<Instant> listen_at_;
    std::shared_ptr<Inbox<Item>> inbox_ = std::make_shared<Inbox<Item>>();
};

ApiThread::ApiThread(const Around& around, bool local)
    : loop_(std::make_unique<Loop>(around, local)),
      // noexcept: an exception must end the process, not wait unseen in the future.
      thread_(std::async(std::launch::async, [this]() noexcept { loop_->run(); })) {}

// The future waits for the thread.
ApiThread::~ApiThread() { begin_to_stop(); }

void ApiThread::begin_to_stop() { loop_->request_stop(); }

bool ApiThread::stop(std::chrono::steady_clock::time_point deadline) {
    return thread_.wait_until(deadline) == std::future_status::ready;
}

}  // namespace cfs
