#include "pvecm/remote/message.h"

#include "totem/core/parse_number.h"

namespace pvecm {

namespace {

std::optional<std::string_view> take_counted(std::string_view& bytes) {
    const std::size_t colon = bytes.find(':');
    const auto length = totem::parse_number<std::uint64_t>(bytes.substr(0, colon));
    if (colon == std::string_view::npos || !length || *length > bytes.size() - colon - 1) {
        return std::nullopt;
    }
    const std::string_view taken = bytes.substr(colon + 1, *length);
    bytes.remove_prefix(colon + 1 + *length);
    return taken;
}

}  // namespace

std::string Message::text(std::string_view name) const {
    const auto found = fields_.find(name);
    return found == fields_.end() ? std::string{} : found->second;
}

std::optional<std::uint64_t> Message::number(std::string_view name) const {
    return totem::parse_number<std::uint64_t>(text(name));
}

std::string Message::encode() const {
    std::string bytes;
    for (const auto& [name, value] : fields_) {
        bytes.append(std::to_string(name.size())).append(":").append(name);
        bytes.append(std::to_string(value.size())).append(":").append(value);
    }
    return bytes;
}

std::optional<Message> Message::decode(std::string_view bytes) {
    Message message;
    while (!bytes.empty()) {
        const auto name = take_counted(bytes);
        const auto value = name ? take_counted(bytes) : std::nullopt;
        if (!value) {
            return std::nullopt;
        }
        message.set(std::string{*name}, std::string{*value});
    }
    return message;
}

}  // namespace pvecm
