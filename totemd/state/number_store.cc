#include "totemd/state/number_store.h"

#include <array>
#include <bit>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <memory>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/net/file_descriptor.h"

namespace totem::daemon {

namespace {

// So that the first bytes of a number are that number in fewer bytes.
static_assert(std::endian::native == std::endian::little);

std::string problem(const std::string& doing, const std::string& path, int error) {
    return totem::text("Couldn't {} {}: {} ({})", doing, path,
                       std::generic_category().message(error), error);
}

// Needs no free space, except on a copy-on-write file system. The bytes lie within one sector, so a
// power cut leaves the old number or the new one. True: the number is durable.
bool overwrite_number(const NumberFile& where, std::uint64_t number) {
    const net::FileDescriptor file(::open(where.path().c_str(), O_WRONLY | O_CLOEXEC));
    const auto size = static_cast<ssize_t>(where.bytes);
    struct stat status {};
    // The directory too: the rename that made this file may not have been synced.
    return file.valid() && ::fstat(file.get(), &status) == 0 && status.st_size == size &&
           ::pwrite(file.get(), &number, where.bytes, 0) == size && ::fsync(file.get()) == 0 &&
           host::sync_path(where.directory);
}

}  // namespace

NumberFile ring_id_file(const std::string& directory, NodeId self) {
    return {directory, totem::text("ringid_{}", raw(self))};
}

Result<std::uint64_t> read_number(const NumberFile& where) {
    const std::string path = where.path();
    const net::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    std::array<std::byte, 9> bytes{};  // one more than there should be
    ssize_t size = -1;
    if (file.valid()) {
        size = ::read(file.get(), bytes.data(), bytes.size());
    }
    if (size < 0 && (file.valid() || errno != ENOENT)) {
        return std::unexpected{problem("read", path, errno)};
    }
    // Anything else is torn, or what a real peer leaves behind when it dies between truncating and
    // writing.
    if (size != static_cast<ssize_t>(where.bytes)) {
        return std::uint64_t{0};
    }
    std::uint64_t number = 0;
    std::memcpy(&number, bytes.data(), where.bytes);
    return number;
}

int write_number(const NumberFile& where, std::uint64_t number) {
    const auto bytes = std::bit_cast<std::array<char, sizeof number>>(number);
    return host::replace_durably(where.path(), {bytes.data(), where.bytes}, {.mode = 0700})
        .error_or(0);
}

NumberStore::NumberStore(NumberFile file, Done done, Warn warn, Prepare prepare)
    : file_(std::move(file)),
      done_(std::move(done)),
      warn_(std::move(warn)),
      prepare_(std::move(prepare)) {}

void NumberStore::persist(std::uint64_t number) {
    const auto warning = std::make_shared<std::string>();
    const auto write = [file = file_, prepare = prepare_, number, warning] {
        *warning = prepare();
        const int error = write_number(file, number);
        if (error == 0 || !overwrite_number(file, number)) {
            return error;
        }
        *warning += (warning->empty() ? "" : ". ") + problem("replace", file.path(), error) + ". " +
                    file.name + " was overwritten in place instead";
        return 0;
    };
    thread_.submit(write, [this, number, warning](int error) {
        if (std::exchange(warned_, *warning) != *warning && !warning->empty()) {
            warn_(*warning);
        }
        done_(number, error == 0 ? "" : problem("write", file_.path(), error));
    });
}

}  // namespace totem::daemon
