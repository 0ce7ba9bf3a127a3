// Where ssh looks for a node.
#include "pvecm/remote/node_login.h"

#include <gtest/gtest.h>

#include "tests/pvecm/fakes.h"

namespace pvecm_test::node_login {
namespace {

TEST(LoginTargets, AreTheAnnouncedAddressTheNameAndTheRingAddresses) {
    using Targets = std::vector<std::string>;
    Program program;
    std::stringstream unused;
    pvecm::Context context{unused,       unused,         unused,         program.cluster,
                           program.host, program.config, program.daemons};
    context.shared_config_path = program.directory / "pve/corosync.conf";
    const auto targets = [&](const std::string& name, const std::string& announced) {
        write_file(program.directory / "pve/.members",
                   R"({"nodelist": {"uno": {"ip": )" + announced + "}}}");
        return pvecm::login_targets(context, name, {"10.0.0.1", "10.1.0.1"});
    };
    EXPECT_EQ(targets("uno", R"("192.0.2.1")"), (Targets{"192.0.2.1", "uno", "10.1.0.1"}));
    EXPECT_EQ(targets("uno", R"("10.1.0.1")"), (Targets{"10.1.0.1", "uno"}));
    for (const char* useless : {R"("10.0.0.1")", R"("127.0.1.1")", R"("-oX")", "7", "{"}) {
        EXPECT_EQ(targets("uno", useless), (Targets{"uno", "10.1.0.1"})) << useless;
    }
    for (const char* name : {"lo", "unknown", ""}) {
        EXPECT_EQ(targets(name, R"("192.0.2.1")"), (Targets{"10.0.0.1", "10.1.0.1"})) << name;
    }
}

}  // namespace
}  // namespace pvecm_test::node_login
