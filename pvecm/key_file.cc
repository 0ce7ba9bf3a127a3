#include "pvecm/key_file.h"

#include <sys/stat.h>

#include "totem/host/durable_file.h"
#include "totem/net/seal_key.h"

namespace pvecm {

totem::Result<void> make_key_file(Host& host, const std::string& path) {
    constexpr std::size_t kKeyBytes = 256;
    totem::net::SecretBytes key(kKeyBytes);
    if (!host.draw_random(key.bytes())) {
        return std::unexpected{"cannot get random bytes from the kernel"};
    }
    return totem::host::create_file(path, S_IRUSR, key.bytes());
}

totem::Result<void> check_key_file(const std::string& path) {
    const auto key = totem::net::load_key_file(path);
    if (!key) {
        return std::unexpected{key.error().text};
    }
    // A new cluster should not start with a key that others may have read.
    struct stat status {};
    const std::string exposed =
        ::stat(path.c_str(), &status) == 0 ? totem::net::exposure(path, status) : "";
    return exposed.empty() ? totem::Result<void>{}
                           : std::unexpected{"Key file " + path + ' ' + exposed};
}

}  // namespace pvecm
