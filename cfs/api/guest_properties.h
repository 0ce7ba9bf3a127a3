// GuestProperties: some lines of the guests' configurations, as one JSON object.
//
// Proxmox asks for the same few properties of all guests every few seconds. So the answers to the
// latest queries are kept, and only the files that have changed since are read again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cfs/api/guest_index.h"

namespace cfs::api {

struct PropertyQuery {
    std::vector<std::string> names;
    bool as_group = false;  // leave out the files that only root may read
    friend bool operator==(const PropertyQuery&, const PropertyQuery&) = default;
};

// The content of a file.
[[nodiscard]] std::string content_of(const Entry& file);

class GuestProperties {
  public:
    [[nodiscard]] static std::string of_guest(std::uint32_t id, const Entry& file,
                                              const std::vector<std::string>& names);
    // Absent: the answer would be longer than kAnswerBytesMax.
    [[nodiscard]] std::optional<std::string> of_all(std::shared_ptr<const TreeView> view,
                                                    const PropertyQuery& query);

    static constexpr std::size_t kAnswerBytesMax = std::size_t{64} << 20U;

  private:
    // Where the answer has a guest's part.
    struct Part {
        std::uint32_t id = 0;
        Digest file;
        std::size_t offset = 0;
        std::size_t size = 0;  // 0: the guest has none of the properties
    };
    struct Answer {
        PropertyQuery query;
        std::string text{};
        std::vector<Part> parts{};  // ascending by id
    };
    static constexpr std::size_t kAnswersKept = 8;
    static constexpr std::size_t kKeptAnswerBytesMax = std::size_t{4} << 20U;

    [[nodiscard]] static std::optional<Answer> updated(
        const Answer& old, const std::vector<GuestIndex::Guest>& guests);

    GuestIndex index_;
    std::list<Answer> answers_;  // latest first
};

}  // namespace cfs::api
