// Requests about the virtual files and links of the root (views.h), and what they show.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/fuse/attribute_requests.h"
#include "cfs/fuse/guest_list.h"
#include "cfs/fuse/handle_budget.h"
#include "cfs/fuse/path_versions.h"
#include "cfs/fuse/request_context.h"
#include "cfs/fuse/views.h"

namespace cfs {

class VirtualFiles {
  public:
    // `started`: when the daemon was, s, wall clock.
    VirtualFiles(RequestContext context, std::uint64_t started)
        : context_(context), started_(started), view_(context.inodes.view()) {}

    // In the mount's loop.
    void lookup(fuse_req_t request, const ViewEntry& file);
    // `info` is null unless it is asked through a descriptor.
    void get_attributes(fuse_req_t request, const ViewEntry& file, const fuse_file_info* info);
    // Those that need not wait any longer. While any waits, Pending keeps the loop turning.
    void answer_quorum_checks();
    void set_attributes(fuse_req_t request, const ViewEntry& file, const WantedAttributes& wanted);
    void open(fuse_req_t request, const ViewEntry& file, fuse_file_info info);
    void read(fuse_req_t request, const fuse_file_info& info, std::size_t size,
              std::uint64_t offset);
    void write(fuse_req_t request, const ViewEntry& file, std::string_view text,
               std::uint64_t offset);
    void release(const fuse_file_info& info) {
        open_.erase(info.fh);
        budget_.release(info.fh);
    }

    // In any thread.
    void publish(ViewRef view, const std::vector<Changed>& changed);
    [[nodiscard]] std::string text(ViewKind kind);

  private:
    struct QuorumCheck {
        Ticket ticket{};
        ViewEntry link;
        std::chrono::steady_clock::time_point since;
    };

    [[nodiscard]] bool check_waits(const struct stat& link, std::chrono::nanoseconds waited) const;
    [[nodiscard]] std::shared_ptr<const std::string> guest_list();
    [[nodiscard]] struct stat attributes_of(const ViewEntry& file);
    void write_limits(fuse_req_t request, std::string_view text);

    RequestContext context_;
    const std::uint64_t started_;
    std::map<std::uint64_t, std::string> open_;  // by handle: the text at the time of the open
    std::vector<QuorumCheck> checks_;
    HandleBudget budget_;
    std::uint64_t last_handle_ = 0;

    std::mutex mutex_;
    ViewRef view_;  // that the versions belong to
    PathVersions versions_;
    std::shared_ptr<const GuestLines> guest_lines_;  // of view_; null: not known
    std::shared_ptr<const std::string> guest_list_;  // .vmlist at this version of the guests:
    std::uint64_t guest_list_version_ = 0;
};

}  // namespace cfs
