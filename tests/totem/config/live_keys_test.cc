// A key that is changed at run time gives what its line in the file would.
#include "totem/config/live_keys.h"

#include <gtest/gtest.h>

#include "tests/totem/config/support.h"
#include "totem/config/editor.h"
#include "totem/config/schema.h"

namespace totem::config {
namespace {

constexpr std::string_view kLiveFile =
    "totem {\nversion: 2\ncluster_name: c\nsecauth: on\ntransport: knet\ntoken: 5000\n}\n"
    "nodelist {\nnode {\nnodeid: 1\nname: pve1\nring0_addr: 10.81.0.11\n}\n"
    "node {\nnodeid: 2\nname: pve2\nring0_addr: 10.81.0.12\n}\n}\n"
    "quorum {\nprovider: corosync_votequorum\n}\n"
    "logging {\nlogger_subsys {\nsubsys: CPG\ndebug: on\n}\n}\n";

ClusterConfig draft_of(const LoadResult& loaded) { return loaded.draft.value_or(ClusterConfig{}); }

void expect_as_in_file(const std::string& name, const std::optional<std::string>& value) {
    SCOPED_TRACE(name + ": " + value.value_or("(removed)"));
    ConfigEditor editor{kLiveFile};
    value ? editor.set(name, *value) : editor.remove_key(name);
    const LoadResult file = parse(*editor.text(), "f");
    const LoadResult live = with_live_key(draft_of(parse(kLiveFile, "f")), name, value);
    EXPECT_EQ(live.problems.size(), file.problems.size());
    EXPECT_EQ(draft_of(live).totem, draft_of(file).totem);
    EXPECT_EQ(draft_of(live).quorum, draft_of(file).quorum);
    EXPECT_EQ(draft_of(live).logging, draft_of(file).logging);
}

void expect_all_values_as_in_file(const std::string& name) {
    expect_as_in_file(name, std::nullopt);
    for (const char* value :
         {"0", "1", "-1", "70", "4000000000", "yes", "no", "on", "zlib", "err"}) {
        expect_as_in_file(name, value);
    }
}

TEST(LiveKeys, HaveTheEffectAndTheChecksOfTheirLines) {
    std::vector<std::string> names;
    for (const auto& options : all_options()) {
        for (const Option& option : options) {
            names.push_back(std::string(option.section) + '.' + std::string(option.name));
        }
    }
    std::erase_if(names, [](const std::string& name) { return !is_live_key(name); });
    EXPECT_EQ(names.size(), 48U);
    for (const std::string& name : names) {
        expect_all_values_as_in_file(name);
    }
}

TEST(LiveKeys, NoSingleNodeEndsItsLeasesOrChangesTheDevice) {
    for (const char* name :
         {"totem.fast_exclusion", "quorum.device.model", "quorum.device.votes"}) {
        EXPECT_FALSE(is_live_key(name)) << name;
    }
}

TEST(LiveKeys, ASubsystemCountsOnceItIsNamed) {
    const std::string section = "logging.logger_subsys.TOTEM.";
    ASSERT_TRUE(is_live_key(section + "debug") && is_live_key(section + "subsys"));
    ClusterConfig config = draft_of(parse(kLiveFile, "f"));
    config = draft_of(with_live_key(config, section + "debug", "trace"));
    EXPECT_EQ(config.logging.subsystems.size(), 1U);
    config = draft_of(with_live_key(config, section + "subsys", "TOTEM"));
    EXPECT_EQ(config.logging.subsystems.at(1).target.debug, LogDebug::kTrace);
}

TEST(LiveKeys, AValueIsOneLine) {
    const ClusterConfig config = draft_of(parse(kLiveFile, "f"));
    EXPECT_FALSE(with_live_key(config, "logging.logfile", "a\nb").config);
    EXPECT_FALSE(with_live_key(config, "logging.logfile", std::string(512, 'a')).config);
}

}  // namespace
}  // namespace totem::config
