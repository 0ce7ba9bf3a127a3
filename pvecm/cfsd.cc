#include "pvecm/cfsd.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include "cfs/control/client.h"

namespace pvecm {

namespace control = cfs::control;

namespace {

constexpr std::chrono::seconds kCfsdStatusTimeout{3};
// Longer than cfsd waits for another node, so that its error, which names that node, arrives.
constexpr std::chrono::seconds kCfsdCallTimeout{20};

FilesStatus unavailable(std::string_view reason, std::string text) {
    return {.reason = std::string(reason), .reason_text = std::move(text)};
}

}  // namespace

Cfsd::Cfsd(const Context& context)
    : socket_(context.cfsd_socket),
      mount_(std::filesystem::path(context.shared_config_path).parent_path()) {}

FilesStatus Cfsd::status() const {
    auto reply =
        control::call(socket_, {.command = std::string(control::kState)}, kCfsdStatusTimeout);
    if (reply) {
        return std::move(reply->state);
    }
    return reply.error().kind == control::CallError::Kind::kNoServer
               ? status_from_mount()
               : unavailable(kCfsdNoAnswer, reply.error().text);
}

FilesStatus Cfsd::status_from_mount() const {
    const std::string path = mount_ + "/.status";
    std::ifstream file(path);
    if (!file) {
        // A killed cfsd leaves a dead mount, and a stopped one the empty mount point.
        const bool dead = errno == ENOTCONN;
        std::error_code error;
        return dead || std::filesystem::is_empty(mount_, error)
                   ? unavailable(kCfsdNotRunning, "cfsd is not running")
                   : unavailable(kCfsdUnused, "cfsd has not mounted " + mount_);
    }
    try {
        const auto json = nlohmann::json::parse(file);
        const auto reason = json.value("obstacle", std::string());
        return {.writable = json.at("writable").get<bool>(),
                .reason = reason,
                .reason_text = reason,
                .waiting_for = json.value("waiting_for", control::Nodes{})};
    } catch (const std::exception& error) {
        return unavailable(kCfsdNoAnswer, path + " cannot be read: " + error.what());
    }
}

Cfsd::Result<control::Reply> Cfsd::call(const control::Request& request) const {
    auto reply = control::call(socket_, request, kCfsdCallTimeout);
    if (!reply) {
        return totem::Unexpected{control::Error{reply.error().text}};
    }
    return std::move(*reply);
}

Cfsd::Result<std::vector<control::File>> Cfsd::list(std::uint32_t node,
                                                    const std::string& set) const {
    std::vector<control::File> files;
    for (control::Request request{std::string(control::kList), node, set};;) {
        auto page = call(request);
        if (!page) {
            return totem::Unexpected{page.error()};
        }
        std::ranges::move(page->files, std::back_inserter(files));
        if (page->next <= request.offset) {
            return files;
        }
        request.offset = page->next;
    }
}

Cfsd::Result<std::string> Cfsd::read(std::uint32_t node, const std::string& set,
                                     const control::File& file) const {
    std::string content;
    for (control::Request request{std::string(control::kRead), node, set, file.path};;) {
        const auto page = call(request);
        if (!page) {
            return totem::Unexpected{page.error()};
        }
        content += page->data;
        if (page->next <= request.offset) {
            return content;
        }
        request.offset = page->next;
    }
}

}  // namespace pvecm
