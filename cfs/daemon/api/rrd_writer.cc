#include "cfs/daemon/api/rrd_writer.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <ctime>
#include <deque>
#include <dlfcn.h>
#include <filesystem>
#include <mutex>
#include <optional>
#include <thread>
#include <unistd.h>
#include <utility>

#include "cfs/core/status/proxmox_version.h"
#include "cfs/core/status/rrd_layout.h"
#include "cfs/daemon/dpkg_status.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"
#include "totem/host/thread_shortage.h"
#include "totem/process/process.h"

namespace cfs {

namespace {

// The time of a file's newest sample, if rrdcached has refused another as not newer than that.
std::optional<std::uint64_t> newest_time_in(std::string_view error) {
    constexpr std::string_view kBefore = "when last update time is ";
    const std::size_t found = error.find(kBefore);
    if (found == std::string_view::npos) {
        return std::nullopt;
    }
    return totem::leading_number<std::uint64_t>(error.substr(found + kBefore.size())).value_or(0);
}

// The client of rrdcached in librrd.so.8. Every call may block.
class RrdClient {
  public:
    explicit RrdClient(const RrdWriter::Options& options)
        : socket_(options.socket),
          directory_(options.directory),
          dpkg_status_(options.dpkg_status) {}

    // Says what went wrong; empty: nothing.
    std::string write(const MetricSample& sample) {
        if (::access(socket_.c_str(), F_OK) != 0) {
            return {};
        }
        if (!load()) {
            return "librrd.so.8 cannot be loaded; install the package librrd8";
        }
        if (!rrd_update(sample, RrdGeneration::kCurrent)) {
            return sample.key + " has an unknown format, and is only shown in .rrd";
        }
        const std::string problem = read_host();
        // Never both generations. Version 9 prefers an old file up to its last sample, and the
        // upgrade to it converts only the files that have no successor yet.
        const RrdGeneration generation = rrd_generation(host_, sample.key);
        const RrdUpdate update = *rrd_update(sample, generation);
        bool sent = send(sample, update, generation);
        if (!sent) {
            disconnect_();  // rrdcached may have been restarted
            sent = send(sample, update, generation);
        }
        if (!sent) {
            return update.file + ": " + get_error_();
        }
        // After a restart, the other nodes send recent samples that the file has already.
        const std::uint64_t newest = newest_time_in(get_error_()).value_or(0);
        const std::uint64_t ahead = newest - std::min(newest, update.time);
        return ahead > static_cast<std::uint64_t>(kMetricLifetime.count())
                   ? ahead_text(update, ahead)
                   : problem;
    }

  private:
    [[nodiscard]] std::string ahead_text(const RrdUpdate& update, std::uint64_t seconds) const {
        return totem::text(
            "{} has a sample that is dated {} s ahead, so its graph is empty until then. Check the "
            "nodes' clocks. To start that graph anew, remove the file",
            path_of(update), seconds);
    }

    // Says what went wrong; empty: nothing.
    std::string read_host() {
        std::string problem = dpkg_status_.read_if_changed(
            [this](const std::string& text) { host_.proxmox_version = proxmox_version(text); });
        std::error_code error;
        host_.has_current_directory =
            std::ranges::any_of(rrd_current_directories(), [&](const std::string& name) {
                return std::filesystem::is_directory(directory_ + "/" + name, error);
            });
        return problem;
    }

    template <typename Function>
    static bool bind(void* library, const char* name, Function*& function) {
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as dlsym requires
        function = reinterpret_cast<Function*>(::dlsym(library, name));
        return function != nullptr;
    }

    bool load() {
        if (!loaded_) {
            void* library = ::dlopen("librrd.so.8", RTLD_NOW | RTLD_LOCAL);
            loaded_ = library != nullptr && bind(library, "rrdc_connect", connect_) &&
                      bind(library, "rrdc_disconnect", disconnect_) &&
                      bind(library, "rrdc_create", create_) &&
                      bind(library, "rrdc_forget", forget_) &&
                      bind(library, "rrdc_update", update_) &&
                      bind(library, "rrd_get_error", get_error_) &&
                      bind(library, "rrd_clear_error", clear_error_);
        }
        return loaded_;
    }

    [[nodiscard]] std::string path_of(const RrdUpdate& update) const {
        return directory_ + "/" + update.file;
    }
    [[nodiscard]] bool exists(const RrdUpdate& update) const {
        return ::access(path_of(update).c_str(), F_OK) == 0;
    }

    // Also true if rrdcached refuses the sample only for its time.
    bool send(const MetricSample& sample, const RrdUpdate& update, RrdGeneration generation) {
        clear_error_();
        if (connect_(("unix:" + socket_).c_str()) != 0 ||
            (!exists(update) && !create(update, rrd_definition(sample.key, generation)))) {
            return false;
        }
        const char* values = update.values.c_str();
        return update_(path_of(update).c_str(), 1, &values) == 0 ||
               newest_time_in(get_error_()).has_value();
    }

    bool create(const RrdUpdate& update, const std::vector<std::string>& definition) {
        const std::filesystem::path path = path_of(update);
        std::error_code error;  // if it matters, rrdcached reports it
        std::filesystem::create_directories(path.parent_path(), error);
        // rrdcached remembers the samples of a deleted file, and would refuse all older ones.
        forget_(path.c_str());
        clear_error_();  // it knows nothing of most new files
        std::vector<const char*> words;
        words.reserve(definition.size());
        for (const std::string& word : definition) {
            words.push_back(word.c_str());
        }
        const auto start = static_cast<std::time_t>(update.time - kRrdStepSeconds);
        return create_(path.c_str(), kRrdStepSeconds, start, /*no_overwrite=*/1,
                       static_cast<int>(words.size()), words.data()) == 0;
    }

    std::string socket_;
    std::string directory_;
    DpkgStatus dpkg_status_;
    RrdHost host_;
    bool loaded_ = false;
    int (*connect_)(const char*) = nullptr;
    int (*disconnect_)() = nullptr;
    int (*create_)(const char*, unsigned long, std::time_t, int, int, const char**) = nullptr;
    int (*forget_)(const char*) = nullptr;
    int (*update_)(const char*, int, const char* const*) = nullptr;
    char* (*get_error_)() = nullptr;
    void (*clear_error_)() = nullptr;
};

std::size_t queued_bytes(const MetricSample& sample) {
    return sizeof sample + sample.key.size() + sample.data.size();
}

}  // namespace

class RrdWriter::Queue {
  public:
    explicit Queue(Options options) : options_(std::move(options)) {}

    void push(std::vector<MetricSample> samples) {
        const std::scoped_lock lock(mutex_);
        for (MetricSample& sample : samples) {
            bytes_ += queued_bytes(sample);
            samples_.push_back(std::move(sample));
        }
        while (bytes_ > kQueueBytesMax) {
            pop();
            warn("rrdcached does not keep up, so samples are dropped");
        }
        changed_.notify_one();
    }

    void close() {
        const std::scoped_lock lock(mutex_);
        closed_ = true;
        changed_.notify_one();
    }

    void write_until_closed() {
        RrdClient client(options_);
        std::unique_lock lock(mutex_);
        while (!closed_) {
            if (samples_.empty()) {
                changed_.wait(lock);
                continue;
            }
            const MetricSample sample = pop();
            lock.unlock();
            const std::string problem = client.write(sample);
            lock.lock();
            warn(problem);
        }
    }

  private:
    // Both with the mutex held.
    MetricSample pop() {
        MetricSample sample = std::move(samples_.front());
        samples_.pop_front();
        bytes_ -= queued_bytes(sample);
        return sample;
    }
    void warn(const std::string& problem) {
        const auto now = std::chrono::steady_clock::now();
        if (!problem.empty() && !closed_ && now >= next_warning_) {
            next_warning_ = now + std::chrono::minutes(1);
            options_.warn("cannot store metrics: " + problem);
        }
    }

    const Options options_;
    std::mutex mutex_;  // guards the rest
    std::condition_variable changed_;
    std::deque<MetricSample> samples_;
    std::size_t bytes_ = 0;
    bool closed_ = false;
    std::chrono::steady_clock::time_point next_warning_{};
};

RrdWriter::RrdWriter(Options options) : queue_(std::make_shared<Queue>(std::move(options))) {}

RrdWriter::~RrdWriter() { queue_->close(); }

void RrdWriter::write(std::vector<MetricSample> samples) {
    if (samples.empty()) {
        return;
    }
    queue_->push(std::move(samples));
    const auto start = [this] {
        std::thread([queue = queue_] {
            totem::process::become_helper("cfsd-rrd");
            queue->write_until_closed();
        }).detach();
    };
    started_ = started_ || totem::host::gets_threads(start);  // or with the next samples
}

}  // namespace cfs
