// At its start, cfsd replaces only a host's corosync.conf with which no ring daemon would run.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "cfs/daemon/config_copy.h"
#include "tests/cfs/daemon/host_file.h"

namespace {

class AtTheStart : public cfs::test::HostFileTest {
  protected:
    static std::string edited(int version, const std::string& from, const std::string& to) {
        std::string text = conf(version);
        return text.replace(text.find(from), from.size(), to);
    }
    [[nodiscard]] cfs::CopyTarget target() const {
        return {.path = path(), .root = directory(), .repair_only = true};
    }
    // Only the first is found without looking at the host, or at the file as a whole.
    static std::vector<std::string> typos(int version) {
        return {edited(version, "nodeid: 1", "nodeid: l"),
                edited(version, "10.81.0.11", "10.81.0..11"),
                edited(version, "corosync_votequorum", "corosync_votequorom"),
                edited(version, "secauth: off", "secauth: on")};
    }
};

TEST_F(AtTheStart, AMistypedFileIsReplacedAndKept) {
    for (const int version : {4, 5}) {
        for (const std::string& typo : typos(version)) {
            on_host(typo);
            EXPECT_TRUE(cfs::needs_repair(target(), conf(5))) << typo;
            const cfs::ConfigCopied copied = cfs::copy_config(target(), conf(5));
            EXPECT_TRUE(copied.replaced && !copied.retry) << typo;
            EXPECT_TRUE(copied.problem.ends_with("is kept as " + path() + ".cfsd-old"))
                << copied.problem;
            EXPECT_EQ(file(), conf(5));
            EXPECT_EQ(former(), typo);
            EXPECT_FALSE(cfs::needs_repair(target(), conf(5)));
        }
    }
}

TEST_F(AtTheStart, AMistypedFileWithAHigherVersionStays) {
    for (const std::string& typo : typos(6)) {
        on_host(typo);
        EXPECT_NE(cfs::copy_config(target(), conf(5)).problem.find("must be above 6"),
                  std::string::npos);
        EXPECT_EQ(file(), typo);
    }
}

TEST_F(AtTheStart, AValidEditStays) {
    const std::string edit = edited(5, "10.81.0.11", "10.82.0.11");
    on_host(edit);
    EXPECT_FALSE(cfs::needs_repair(target(), conf(5)));
    EXPECT_EQ(cfs::copy_config(target(), conf(5)).problem, "");
    EXPECT_EQ(file(), edit);
}

TEST_F(AtTheStart, AnEditStaysIfTheTreesFileHasTheSameError) {
    for (const std::string& typo : typos(5)) {
        on_host("# by hand\n" + typo);
        EXPECT_FALSE(cfs::copy_config(target(), typo).replaced) << typo;
    }
}

}  // namespace
