#include "pvecm/change/device_store.h"

#include <filesystem>
#include <system_error>
#include <unistd.h>

#include "pvecm/config_change.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/new_file.h"
#include "pvecm/system/run_program.h"
#include "totem/host/config_file.h"

namespace pvecm {

namespace {

constexpr std::string_view kStoreFileField = "file:";

bool store_has(const char* name) {
    std::error_code error;
    const auto size = std::filesystem::file_size(std::filesystem::path{kDeviceStore} / name, error);
    return !error && size != 0;
}

std::optional<std::string> delete_store_directory(const std::string& path) {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    return error ? std::optional{"cannot remove '" + path + "' - " + error.message()}
                 : std::nullopt;
}

std::optional<std::string> fill_store_directory(const std::filesystem::path& directory,
                                                const Message& files) {
    std::error_code code;
    std::filesystem::create_directories(directory, code);
    if (!code) {
        std::filesystem::permissions(directory, std::filesystem::perms::owner_all, code);
    }
    if (code) {
        return "cannot create '" + directory.string() + "' - " + code.message();
    }
    for (const auto& [field, bytes] : files.fields()) {
        if (!field.starts_with(kStoreFileField)) {
            continue;
        }
        const std::string name = field.substr(kStoreFileField.size());
        if (name.contains('/')) {
            return "the certificate database has a file with a '/' in its name";
        }
        if (auto error = create_file(directory / name, 0600, std::as_bytes(std::span{bytes}))) {
            return error;
        }
    }
    return std::nullopt;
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

std::optional<std::string> write_device_store(const Message& files) {
    const std::string fresh = std::string{kDeviceStore} + ".pvecm-new";
    const std::string old = std::string{kDeviceStore} + ".pvecm-old";
    auto error = delete_store_directory(fresh);
    error = error ? error : delete_store_directory(old);
    error = error ? error : fill_store_directory(fresh, files);
    error = error || !has_device_store() ? error : membership::rename_durably(kDeviceStore, old);
    error = error ? error : membership::rename_durably(fresh, kDeviceStore);
    // The directories above it may be new too.
    for (const std::string& path : {std::string{kDeviceDirectory} + "/net", {kDeviceDirectory}}) {
        if (const int failed = error ? 0 : totem::host::sync_directory_of(path)) {
            error = "cannot sync '" + path + "' - " + std::generic_category().message(failed);
        }
    }
    return error ? error : delete_store_directory(old);
}

}  // namespace pvecm
