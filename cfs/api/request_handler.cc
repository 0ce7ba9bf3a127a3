#include "cfs/api/request_handler.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>

#include <sodium.h>

#include "cfs/core/status/status_store.h"
#include "cfs/core/tree/access.h"

namespace cfs::api {

namespace {

constexpr std::size_t kNameFieldBytes = 256;  // a key or a node's name, padded with NULs
constexpr std::uint32_t kLowestGuestId = 100;

// 0 if the payload is too short.
std::uint32_t leading_u32(std::string_view payload) {
    std::uint32_t number = 0;
    if (payload.size() >= sizeof number) {
        std::memcpy(&number, payload.data(), sizeof number);
    }
    return number;
}

std::string_view name_field(std::string_view payload, std::size_t index) {
    return up_to_nul(payload.substr(index * kNameFieldBytes, kNameFieldBytes - 1));
}

// The text from `offset` to the first NUL; absent unless the payload ends with a NUL.
std::optional<std::string_view> final_text(std::string_view payload, std::size_t offset) {
    if (payload.size() <= offset || payload.back() != '\0') {
        return std::nullopt;
    }
    return up_to_nul(payload.substr(offset));
}

std::vector<std::string> one_property(std::string_view payload) {
    const auto name = final_text(payload, sizeof(std::uint32_t));
    return name && !name->empty() ? std::vector{std::string(*name)} : std::vector<std::string>();
}

std::vector<std::string> listed_properties(std::string_view payload) {
    constexpr std::size_t kCountAt = sizeof(std::uint32_t);
    if (payload.size() <= kCountAt) {
        return {};
    }
    std::vector<std::string> names(static_cast<unsigned char>(payload[kCountAt]));
    payload.remove_prefix(kCountAt + 1);
    for (std::string& name : names) {
        name = up_to_nul(payload);
        if (name.size() == payload.size() || payload.front() < 'a' || payload.front() > 'z') {
            return {};
        }
        payload.remove_prefix(name.size() + 1);
    }
    return payload.empty() ? names : std::vector<std::string>();
}

// The last entry on the path that exists.
EntryRef deepest_entry(const TreeView& view, std::string_view path) {
    EntryRef at = view.find(kRootInode);
    for (auto step = split_first(path); !step.first.empty(); step = split_first(step.second)) {
        const EntryRef next = view.child(at->inode, step.first);
        if (!next) {
            break;
        }
        at = next;
    }
    return at;
}

// Its time does not depend on where two texts of one length differ.
bool same_secret(std::string_view a, std::string_view b) {
    return a.size() == b.size() && ::sodium_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace

Reply RequestHandler::answer(const Caller& caller, RequestId id, std::string_view payload) {
    switch (id) {
        case RequestId::kVersion:
            backend_->on_refresh(caller.pid);
            return text(Backend::Text::kVersion, payload);
        case RequestId::kClusterInfo:
            return text(Backend::Text::kMembers, payload);
        case RequestId::kGuestList:
            return text(Backend::Text::kGuests, payload);
        case RequestId::kSetStatus:
            return caller.root ? set_status(payload) : Reply{EPERM};
        case RequestId::kGetStatus:
            return get_status(payload);
        case RequestId::kGetConfig:
            return get_config(caller, payload);
        case RequestId::kLogMessage:
            return caller.root ? log_message(caller, payload) : Reply{EPERM};
        case RequestId::kGetLog:
            return get_log(payload);
        case RequestId::kRrdDump:
            return text(Backend::Text::kMetrics, payload);
        case RequestId::kGuestProperty:
            return properties(caller, leading_u32(payload), one_property(payload));
        case RequestId::kVerifyToken:
            return verify_token(payload);
        case RequestId::kGuestProperties:
            return properties(caller, leading_u32(payload), listed_properties(payload));
    }
    return {ECHRNG};
}

Reply RequestHandler::text(Backend::Text which, std::string_view payload) {
    if (!payload.empty()) {
        return {EINVAL};
    }
    Reply reply{0, backend_->text(which)};
    if (which == Backend::Text::kMetrics) {
        reply.data += '\0';
    }
    return reply;
}

Reply RequestHandler::set_status(std::string_view payload) {
    if (payload.size() < kNameFieldBytes) {
        return {EINVAL};
    }
    return {static_cast<int>(
        backend_->set_status(name_field(payload, 0), payload.substr(kNameFieldBytes)))};
}

Reply RequestHandler::get_status(std::string_view payload) {
    if (payload.size() != 2 * kNameFieldBytes) {
        return {EINVAL};
    }
    std::string value = backend_->status(name_field(payload, 1), name_field(payload, 0));
    return value.empty() ? Reply{ENOENT} : Reply{0, std::move(value)};
}

Reply RequestHandler::get_config(const Caller& caller, std::string_view payload) {
    const auto path = final_text(payload, 0);
    if (!path || path->empty()) {
        return {EINVAL};
    }
    const auto view = backend_->snapshot();
    // The error must not tell which private files exist.
    if (!caller.root &&
        (is_private(*path) ||
         !readable_by_group(*view, *deepest_entry(*view, *path), backend_->access_rules()))) {
        return {EPERM};
    }
    const EntryRef file = view->resolve(*path);
    return !file || file->is_directory() ? Reply{ENOENT} : Reply{0, content_of(*file)};
}

Reply RequestHandler::log_message(const Caller& caller, std::string_view payload) {
    constexpr std::size_t kUserAt = 3;
    if (payload.size() < kUserAt) {
        return {EINVAL};
    }
    const std::size_t tag_at = kUserAt + static_cast<unsigned char>(payload[1]);
    const std::size_t text_at = tag_at + static_cast<unsigned char>(payload[2]);
    const auto user = final_text(payload.substr(0, tag_at), kUserAt);
    const auto tag = final_text(payload.substr(0, text_at), tag_at);
    const auto message = final_text(payload, text_at);
    if (!user || !tag || !message) {
        return {EINVAL};
    }
    backend_->add_log_entry({.pid = caller.pid,
                             .priority = static_cast<std::uint8_t>(payload[0]),
                             .user = std::string(*user),
                             .tag = std::string(*tag),
                             .text = std::string(*message)});
    return {};
}

Reply RequestHandler::get_log(std::string_view payload) {
    const auto user = final_text(payload, 4 * sizeof(std::uint32_t));
    if (!user) {
        return {EINVAL};
    }
    const std::size_t count = leading_u32(payload);
    return {0, backend_->log_text(count == 0 ? kLogEntriesShown : count, *user)};
}

Reply RequestHandler::verify_token(std::string_view payload) {
    const auto token = final_text(payload, 0);
    if (!token || token->empty() || token->size() + 1 != payload.size() || token->contains('\n')) {
        return {EINVAL};
    }
    const EntryRef file = backend_->snapshot()->resolve("priv/token.cfg");
    const std::string tokens = file ? content_of(*file) : std::string();
    for (std::string_view rest = tokens; !rest.empty();) {
        const std::string_view line = rest.substr(0, rest.find('\n'));
        if (same_secret(line, *token)) {
            return {};
        }
        rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    }
    return {ENOENT};
}

Reply RequestHandler::properties(const Caller& caller, std::uint32_t guest,
                                 std::vector<std::string> names) {
    if (names.empty() || (guest > 0 && guest < kLowestGuestId)) {
        return {EINVAL};
    }
    const auto view = backend_->snapshot();
    // The web interface reads the configurations of all guests.
    const bool restricted = !caller.root && backend_->access_rules() != AccessRules::kProxmox;
    if (guest == 0) {
        auto all = guest_properties_.of_all(view, {std::move(names), restricted});
        return all ? Reply{0, std::move(*all)} : Reply{EMSGSIZE};
    }
    const EntryRef file = find_guest(*view, guest);
    if (!file) {
        return {ENOENT};
    }
    if (restricted && !readable_by_group(*view, *file)) {
        return {EPERM};
    }
    return {0, GuestProperties::of_guest(guest, *file, names)};
}

}  // namespace cfs::api
