// `pvecm apiver` prints the version of the join interface, as `addnode -apiversion` takes it.
#include <ostream>

#include "pvecm/commands/all.h"

namespace pvecm {

Command apiver_command() {
    return {"apiver",
            "Print the version of the join interface.",
            {},
            [](Context& context, const Values& /*values*/) {
                context.out << "1\n";
                return kDone;
            }};
}

}  // namespace pvecm
