#include "totemd/state/config_sync.h"

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include <boost/asio/post.hpp>

#include "totem/host/durable_file.h"

namespace totem::daemon {

namespace {

int sync_config_file(const std::string& path) {
    std::error_code unresolved;
    const std::string real = std::filesystem::canonical(path, unresolved).string();
    auto synced = unresolved ? std::unexpected{unresolved.value()} : host::sync_path(real);
    synced = synced ? host::sync_directory_of(real) : synced;
    const int error = synced.error_or(0);
    return error == EINVAL ? 0 : error;  // a filesystem without syncs, such as squashfs
}

}  // namespace

ConfigSync::ConfigSync(boost::asio::io_context& io, std::string path,
                       reconfig::rejoin::FileId synced, Done done)
    : io_(&io), path_(std::move(path)), done_(std::move(done)), synced_(synced), loaded_(synced) {}

std::optional<std::uint64_t> ConfigSync::follow(const reconfig::rejoin::Setup& setup) {
    const reconfig::rejoin::FileId file{setup.version, reconfig::rejoin::digest_of(setup.text)};
    if (!setup.version_on_disk && std::exchange(loaded_, file) != file) {
        const auto finish = [this, file](int error) {
            synced_ = error == 0 ? file : synced_;
            done_(error);
        };
        thread_.submit(std::bind_front(sync_config_file, path_), [this, finish](int error) {
            boost::asio::post(*io_, std::bind_front(finish, error));
        });
    }
    return synced_ == loaded_ ? std::nullopt : std::optional(synced_.version);
}

}  // namespace totem::daemon
