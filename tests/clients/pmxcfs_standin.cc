// pmxcfs_standin: follows quorum and joins pmxcfs's process group, as pmxcfs does. From then on it
// prints "quorate" or "inquorate" at each change. It prints "disconnected" and ends with its
// daemon.
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <cstdint>
#include <iostream>
#include <optional>
#include <string_view>
#include <unistd.h>
#include <utility>

namespace {

void print_quorum(quorum_handle_t /*handle*/, std::uint32_t quorate, std::uint64_t /*ring*/,
                  std::uint32_t /*count*/, std::uint32_t* /*members*/) {
    static std::optional<std::uint32_t> last;
    if (std::exchange(last, quorate) != quorate) {
        std::cout << (quorate != 0 ? "quorate" : "inquorate") << '\n' << std::flush;
    }
}

template <typename Call>
bool succeeds(const Call& call) {
    cs_error_t error = call();
    for (; error == CS_ERR_TRY_AGAIN; error = call()) {
        ::usleep(100'000);
    }
    return error == CS_OK;
}

}  // namespace

int main() {
    constexpr std::string_view kGroup{"pve_dcdb_v1\0", 12};
    cpg_name group{};
    group.length = static_cast<std::uint32_t>(kGroup.copy(group.value, kGroup.size()));
    cpg_callbacks_t no_callbacks{};
    quorum_callbacks_t callbacks{print_quorum};
    cpg_handle_t cpg = 0;
    quorum_handle_t quorum = 0;
    std::uint32_t type = 0;
    if (!succeeds([&] { return quorum_initialize(&quorum, &callbacks, &type); }) ||
        !succeeds([&] { return quorum_trackstart(quorum, CS_TRACK_CHANGES); }) ||
        !succeeds([&] { return cpg_initialize(&cpg, &no_callbacks); }) ||
        !succeeds([&] { return cpg_join(cpg, &group); })) {
        std::cerr << "pmxcfs_standin: cannot join\n";
        return 1;
    }
    quorum_dispatch(quorum, CS_DISPATCH_BLOCKING);
    std::cout << "disconnected" << '\n' << std::flush;
    return 0;
}
