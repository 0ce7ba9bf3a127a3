// What follows from the list of kinds: each is written, read, explained and shrunk.
#include <chrono>
#include <fstream>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "sim/scenario/scenario.h"
#include "tests/sim/scratch_file.h"

namespace fault_kinds_test {

using namespace std::chrono_literals;
namespace fault = sim::fault;
using fault::Field;
using sim::Fault;

totem::Result<sim::Scenario> load(const std::string& table,
                                  const char* cluster = "profile = 'calm'") {
    const std::string path = sim::scratch_file("fault_kinds_test.toml");
    std::ofstream(path) << "nodes = 3\nnetworks = 2\n" << cluster << "\n[[fault]]\n" << table;
    return sim::load_scenario(path);
}

std::string error_of(const std::string& table) {
    const auto read = load(table);
    return read ? "" : read.error().substr(read.error().find(".toml:") + 6);
}

TEST(FaultKinds, EachIsReadBackAndExplained) {
    std::set<std::string_view> names;
    for (const sim::FaultKind& kind : sim::fault_kinds()) {
        Fault fault{6034700us, 1500ns, kind};
        for (const Field& field : fault.fields()) {
            field.set(field.least + 1);
        }
        const auto read =
            load(sim::describe(fault),
                 fault.is<fault::SetDevice, fault::CmapExpected, fault::QuorumtoolVotes>()
                     ? "profile = 'config'\n[quorum]\ndevice_votes = 1"
                     : "profile = 'sealed-files'");
        ASSERT_TRUE(read) << read.error();
        EXPECT_EQ(sim::describe(read->schedule.at(0)), sim::describe(fault));
        EXPECT_EQ(sim::explain(fault).find_first_of("{}?"), std::string::npos);
        EXPECT_TRUE(names.insert(fault.name()).second) << fault.name();
    }
}

TEST(FaultKinds, AreWrittenWithNamedKeys) {
    const Fault crash{1200ms, 900us, fault::Crash{0b101, sim::DiskFate::kPowerCut, 2}};
    EXPECT_EQ(sim::describe(crash),
              "kind = \"crash\"\nat = \"1.2s\"\nfor = \"900us\"\nnodes = [1, 3]\n"
              "disk = \"power-cut\"\nafter_effects = 2\n");
    EXPECT_EQ(sim::explain({0s, 1s, fault::Cut{{0b001, 0b110, 1}, true}}),
              "no frame passes from [1] to [2, 3] or back on network 1");
}

TEST(FaultKinds, AWrongKeyOrValueIsNamed) {
    EXPECT_EQ(error_of("kind = 'pause'\nat = '1s'\nfrom = [1]"),
              "7: unknown key fault.from; known: kind, at, for, nodes");
    EXPECT_TRUE(error_of("kind = 'crash'\ndisk = 'gone'")
                    .starts_with("6: fault.disk = \"gone\": must be kept, power-cut"));
    EXPECT_EQ(error_of("kind = 'flap'\nperiod = '1us'"),
              "6: fault.period = \"1us\": must be at least \"1ms\"");
    EXPECT_EQ(error_of("kind = 'flap'\nat = '1s'"),
              "4: fault.period is missing, as in period = \"1ms\"");
}

TEST(FaultKinds, OneThatCouldDoNothingIsRefused) {
    for (const std::string kind : {"write-burst", "change-key", "set-device", "quorumtool-votes"}) {
        EXPECT_NE(error_of("kind = '" + kind + "'").find(kind + " needs "), std::string::npos);
    }
    EXPECT_NE(error_of("kind = 'cmap-expected'\nvotes = 1").find("needs a profile such as"),
              std::string::npos);
    EXPECT_NE(error_of("kind = 'set-token'\npercent = 50").find("needs the key nodes"),
              std::string::npos);
}

// The first file has a fault of each kind in the form that the first releases wrote.
TEST(FaultKinds, TheOlderFormMeansTheSame) {
    const std::string folder = QUORATE_SOURCE_DIR "/tests/sim/seed_files/";
    const auto older = sim::load_scenario(folder + "value_and_extra.toml");
    const auto named = sim::load_scenario(folder + "named_keys.toml");
    ASSERT_TRUE(older) << older.error();
    ASSERT_TRUE(named) << named.error();
    EXPECT_EQ(older->schedule.size(), 43U);
    EXPECT_EQ(sim::format_scenario(*older), sim::format_scenario(*named));
}

TEST(FaultKinds, ShrinkFieldByField) {
    const Fault large{1s, 8s, fault::Reorder{{0b111, 0b111, 1}, 200, 30ms}};
    const Fault small = sim::simplified(large, [](const Fault& fault) {
        const auto& late = std::get<fault::Reorder>(fault.kind);
        return (late.paths.from & 0b010U) != 0 && late.paths.to != 0 && late.per_mille >= 100 &&
               fault.lasts >= 5s;
    });
    EXPECT_EQ(sim::describe(small),
              sim::describe({1s, 8s, fault::Reorder{{0b010, 0b100, 1}, 100, 0ms}}));
}

}  // namespace fault_kinds_test
