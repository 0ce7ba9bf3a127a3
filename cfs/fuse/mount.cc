#include "cfs/fuse/mount.h"

#include <array>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <utility>

#include "cfs/fuse/kernel_calls.h"
#include "cfs/fuse/notifier.h"
#include "cfs/fuse/request_wait.h"
#include "cfs/fuse/server.h"

namespace cfs {

namespace {

// fuse_session_new() wants arguments of a main(), and writes into them.
class Arguments {
  public:
    explicit Arguments(const std::string& options) {
        for (const char* word : {"cfsd", "-o", options.c_str()}) {
            fuse_opt_add_arg(&args_, word);
        }
    }
    ~Arguments() { fuse_opt_free_args(&args_); }
    Arguments(const Arguments&) = delete;
    Arguments& operator=(const Arguments&) = delete;
    Arguments(Arguments&&) = delete;
    Arguments& operator=(Arguments&&) = delete;

    fuse_args* get() { return &args_; }

  private:
    fuse_args args_ = FUSE_ARGS_INIT(0, nullptr);
};

std::string absolute(const std::string& path) {
    std::string normal = std::filesystem::path(path).lexically_normal().string();
    while (normal.size() > 1 && normal.back() == '/') {
        normal.pop_back();
    }
    return normal;
}

}  // namespace

Mount::Mount(Files& files, MountOptions options)
    : options_(std::move(options)),
      notifier_(std::make_unique<Notifier>()),
      server_(std::make_shared<Server>(files, options_)) {
    server_->submitter.set_owner(server_);
    options_.path = absolute(options_.path);
}

Mount::~Mount() { stop(); }

totem::Result<void> Mount::open_session() {
    if (auto prepared = prepare_mount_point(options_.path, options_.rules); !prepared) {
        return prepared;
    }
    wake_ = ::eventfd(0, EFD_CLOEXEC);
    if (wake_ < 0) {
        return std::unexpected{options_.path + ": cannot create an eventfd"};
    }
    std::string words = "default_permissions,nosuid,nodev";
    words += options_.user == 0 ? ",allow_other" : "";
    Arguments arguments(words);
    session_ = fuse_session_new(arguments.get(), &kernel_calls(), sizeof(fuse_lowlevel_ops),
                                server_.get());
    if (session_ == nullptr) {
        return std::unexpected{options_.path + ": cannot create a FUSE session"};
    }
    if (fuse_session_mount(session_, options_.path.c_str()) != 0) {
        fuse_session_destroy(std::exchange(session_, nullptr));
        return std::unexpected{options_.path +
                               ": cannot mount (is there a /dev/fuse, and the right to mount?)"};
    }
    // The loop polls, and a request can be taken back by the kernel between poll and read.
    const int fd = fuse_session_fd(session_);
    ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_NONBLOCK);  // NOLINT(hicpp-signed-bitwise)
    return {};
}

totem::Result<void> Mount::start() {
    if (loop_.joinable()) {
        return {};
    }
    if (auto opened = session_ == nullptr ? open_session() : totem::Result<void>{}; !opened) {
        return opened;
    }
    notifier_->start([this](const Notifier::Forget& what) {
        // Whatever the kernel says: what it does not know it has nothing to forget of.
        fuse_lowlevel_notify_inval_inode(session_, raw(what.inode), what.pages ? 0 : -1, 0);
    });
    loop_ = std::thread([this] { run(); });
    return {};
}

void Mount::run() {
    ::pthread_setname_np(::pthread_self(), "cfsd-mount");
    fuse_buf buffer{};
    RequestWait wait;
    DeferredRequests& deferred = server_->deferred;
    std::array<pollfd, 3> polled{{{fuse_session_fd(session_), POLLIN, 0},
                                  {wake_, POLLIN, 0},
                                  {deferred.wake_fd(), POLLIN, 0}}};
    while (fuse_session_exited(session_) == 0) {
        server_->virtual_files.answer_quorum_checks();
        const int ready = wait(polled, server_->submitter.let_killed_go(), deferred.timeout_ms());
        if (ready < 0 && errno != EINTR) {
            break;
        }
        if (polled[1].revents != 0) {
            break;
        }
        deferred.run();
        if (polled[0].revents == 0) {
            continue;
        }
        const int received = fuse_session_receive_buf(session_, &buffer);
        unserved_.store(0, std::memory_order_relaxed);
        if (received > 0) {
            fuse_session_process_buf(session_, &buffer);
        } else if (received != -EINTR && received != -EAGAIN) {
            break;  // unmounted by somebody
        }
    }
    std::free(buffer.mem);  // NOLINT(cppcoreguidelines-no-malloc,cppcoreguidelines-owning-memory):
                            // made by libfuse
    if (!stopping_ && options_.on_ended) {
        options_.on_ended();
    }
}

// The order is what keeps it from waiting for itself: the notifier may wait for reads, which the
// loop answers; so the loop ends after it. Requests that wait for the cluster are answered first,
// since an unmount under them would leave their callers with a worse error.
void Mount::stop() {
    if (stopping_.exchange(true)) {
        return;
    }
    server_->submitter.pending().close(ETIMEDOUT);
    if (session_ != nullptr) {
        notifier_->stop();
        const std::uint64_t one = 1;
        static_cast<void>(::write(wake_, &one, sizeof one) == sizeof one);
        if (loop_.joinable()) {
            loop_.join();
        }
        fuse_session_unmount(session_);  // lazily
        fuse_session_destroy(std::exchange(session_, nullptr));
    }
    if (wake_ >= 0) {
        ::close(wake_);
    }
}

// The files before their versions: a client that sees a new version must not cache old content.
void Mount::published(std::shared_ptr<const TreeView> view, const std::vector<Changed>& changed,
                      bool diverged) {
    notifier_->forget(server_->inodes.publish(view, changed, diverged));
    server_->virtual_files.publish(std::move(view), changed);
}

// Modes show whether the node is writable.
void Mount::status_changed() {
    std::vector<Notifier::Forget> forget;
    for (const Inode inode : server_->inodes.open_inodes()) {
        forget.push_back({to_kernel(inode)});
    }
    notifier_->forget(forget);
}

// A thread of this process must not try the mount itself: if that hung, nothing could end it.
void Mount::watch() {
    pollfd requests{session_ != nullptr ? fuse_session_fd(session_) : -1, POLLIN, 0};
    if (::poll(&requests, 1, 0) > 0) {
        ++unserved_;
    }
}

// It counts calls and not time, so a pause of the whole process is no hang.
std::optional<std::string_view> Mount::broken_invariant() const {
    return server_->deferred.broken_invariant();
}

bool Mount::hangs() const {
    constexpr unsigned kUnservedMax = 12;
    return unserved_ > kUnservedMax;
}

std::string Mount::text(ViewKind kind) { return server_->virtual_files.text(kind); }

}  // namespace cfs
