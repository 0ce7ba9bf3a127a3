#include "sim/model/network_state.h"

#include <algorithm>

namespace sim {

std::vector<Direction> all_directions(std::uint32_t networks, std::uint32_t nodes) {
    std::vector<Direction> all;
    for (std::uint32_t place = 0; place < networks * nodes * nodes; ++place) {
        const Direction one{place / (nodes * nodes), place / nodes % nodes, place % nodes};
        if (one.from != one.to) {
            all.push_back(one);
        }
    }
    return all;
}

PathCondition NetworkState::best(std::uint32_t from, std::uint32_t to) const {
    PathCondition found = PathCondition::kDetached;
    for (std::uint32_t network = 0; network < networks; ++network) {
        found = std::min(found, paths[{network, from, to}]);
    }
    return found;
}

bool NetworkState::every_pair_works() const {
    return std::ranges::all_of(all_directions(1, nodes),
                               [this](Direction pair) { return works(best(pair.from, pair.to)); });
}

bool NetworkState::some_network_works() const {
    NetworkMask working = (NetworkMask{1} << networks) - 1;
    for (const Direction one : all_directions(networks, nodes)) {
        working &= works(paths[one]) ? working : ~(NetworkMask{1} << one.network);
    }
    return working != 0;
}

}  // namespace sim
