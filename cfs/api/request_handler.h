// RequestHandler: answers the requests of the pve2 service. reference/pve2.md lists their bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/api/backend.h"
#include "cfs/api/guest_properties.h"

namespace cfs::api {

enum class RequestId : std::int32_t {
    kVersion = 1,
    kClusterInfo = 2,
    kGuestList = 3,
    kSetStatus = 4,
    kGetStatus = 5,
    kGetConfig = 6,
    kLogMessage = 7,
    kGetLog = 8,
    kRrdDump = 10,
    kGuestProperty = 11,
    kVerifyToken = 12,
    kGuestProperties = 13,
};

struct Caller {
    std::uint32_t pid = 0;
    bool root = false;  // else it has the group www-data, and may only read
};

struct Reply {
    int error = 0;  // an errno
    std::string data{};
};

class RequestHandler {
  public:
    // `backend` outlives it.
    explicit RequestHandler(Backend& backend) : backend_(&backend) {}

    // `payload` is what follows the request's header.
    [[nodiscard]] Reply answer(const Caller& caller, RequestId id, std::string_view payload);

  private:
    [[nodiscard]] Reply text(Backend::Text which, std::string_view payload);
    [[nodiscard]] Reply set_status(std::string_view payload);
    [[nodiscard]] Reply get_status(std::string_view payload);
    [[nodiscard]] Reply get_config(const Caller& caller, std::string_view payload);
    [[nodiscard]] Reply log_message(const Caller& caller, std::string_view payload);
    [[nodiscard]] Reply get_log(std::string_view payload);
    [[nodiscard]] Reply verify_token(std::string_view payload);
    // `names` is empty if the request was malformed.
    [[nodiscard]] Reply properties(const Caller& caller, std::uint32_t guest,
                                   std::vector<std::string> names);

    Backend* backend_;
    GuestProperties guest_properties_;
};

}  // namespace cfs::api
