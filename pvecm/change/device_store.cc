#include "pvecm/change/device_store.h"

#include <filesystem>
#include <system_error>
#include <unistd.h>

#include "pvecm/config_change.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/system/run_program.h"
#include "totem/host/config_file.h"
#include "totem/host/durable_file.h"

namespace pvecm {

namespace {

constexpr std::string_view kStoreFileField = "file:";

bool store_has(const char* name) {
    std::error_code error;
    const auto size = std::filesystem::file_size(std::filesystem::path{kDeviceStore} / name, error);
    return !error && size != 0;
}

Result<void> delete_store_directory(const std::string& path) {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    return error ? std::unexpected{"cannot remove '" + path + "' - " + error.message()}
                 : Result<void>{};
}

Result<void> fill_store_directory(const std::filesystem::path& directory, const Message& files) {
    std::error_code code;
    std::filesystem::create_directories(directory, code);
    if (!code) {
        std::filesystem::permissions(directory, std::filesystem::perms::owner_all, code);
    }
    if (code) {
        return std::unexpected{"cannot create '" + directory.string() + "' - " + code.message()};
    }
    for (const auto& [field, bytes] : files.fields()) {
        if (!field.starts_with(kStoreFileField)) {
            continue;
        }
        const std::string name = field.substr(kStoreFileField.size());
        if (name.contains('/')) {
            return std::unexpected{"the certificate database has a file with a '/' in its name"};
        }
        if (auto done = totem::host::create_file(directory / name, 0600, bytes); !done) {
            return done;
        }
    }
    return {};
}

}  // namespace

bool has_device_store() { return ::access(kDeviceStore, F_OK) == 0; }

bool has_device_certificates() {
    return (store_has("cert9.db") && store_has("key4.db")) ||
           (store_has("cert8.db") && store_has("key3.db"));
}

std::optional<std::string> device_authority() {
    const auto certificate = run_to_end(
        {"certutil", "-L", "-a", "-n", "QNet CA", "-d", kDeviceStore}, std::chrono::seconds{30});
    return certificate ? std::optional{*certificate} : std::nullopt;
}

Reply read_device_store() {
    Message files;
    std::error_code error;
    for (std::filesystem::directory_iterator at(kDeviceStore, error), end; at != end;
         at.increment(error)) {
        if (std::error_code ignored; !at->is_regular_file(ignored)) {
            continue;
        }
        auto bytes = read_text(at->path());
        if (!bytes) {
            return std::unexpected{bytes.error()};
        }
        files.set(std::string{kStoreFileField} + at->path().filename().string(), std::move(*bytes));
    }
    if (error) {
        return std::unexpected{std::string{"cannot read '"} + kDeviceStore + "' - " +
                               error.message()};
    }
    if (has_device_certificates()) {
        files.set("certificates", "1");
    }
    return files;
}

Result<void> write_device_store(const Message& files) {
    const std::string fresh = std::string{kDeviceStore} + ".pvecm-new";
    const std::string old = std::string{kDeviceStore} + ".pvecm-old";
    auto done = delete_store_directory(fresh);
    done = done ? delete_store_directory(old) : done;
    done = done ? fill_store_directory(fresh, files) : done;
    done = !done || !has_device_store() ? done : totem::host::rename_durably(kDeviceStore, old);
    done = done ? totem::host::rename_durably(fresh, kDeviceStore) : done;
    // The directories above it may be new too.
    for (const std::string& path : {std::string{kDeviceDirectory} + "/net", {kDeviceDirectory}}) {
        if (const auto synced = done ? totem::host::sync_directory_of(path) : Result<void, int>{};
            !synced) {
            done = std::unexpected{"cannot sync '" + path + "' - " +
                                   std::generic_category().message(synced.error())};
        }
    }
    return done ? delete_store_directory(old) : done;
}

}  // namespace pvecm
