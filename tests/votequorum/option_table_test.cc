// docs/reference/quorum-tables.md: what each set of votequorum's options promises
// (properties.md Q15).
//
// The page is made here, from the daemon's own reading of a file with those options and from every
// state that its votequorum can reach with them. When a change moves the page, run with
// QUORATE_REWRITE=1, read the difference as an administrator would, and commit it with the change
// that caused it.
#include <algorithm>
#include <array>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <map>
#include <sstream>
#include <tuple>

#include <gtest/gtest.h>

#include "tests/votequorum/explorer.h"
#include "totem/config/examine.h"
#include "totemd/services.h"

namespace {

using votequorum_test::explore;
using votequorum_test::Found;

constexpr const char* kPage = "docs/reference/quorum-tables.md";
constexpr std::uint32_t kNodesMin = 2;
constexpr std::uint32_t kNodesMax = 6;

// As in the example of votequorum(5), the cluster may shrink to three votes.
constexpr const char* kDownscale = "allow_downscale";
constexpr std::uint32_t kDownscaledVotes = 3;

constexpr std::array<const char*, 5> kOptions{"two_node", "wait_for_all", "last_man_standing",
                                              "auto_tie_breaker", kDownscale};
using OptionSet = std::vector<std::string>;

// A device goes with no other option than wait_for_all; the daemon refuses the rest.
constexpr const char* kDevice = "device of one vote";
constexpr const char* kStrongDevice = "device of nodes - 1 votes";
const std::map<std::string, std::string> kDevices{{kDevice, "device {\nmodel: net\nvotes: 1\n}\n"},
                                                  {kStrongDevice, "device {\nmodel: net\n}\n"}};

// What the daemon makes of a file with these options.
struct Reading {
    bool refused = false;
    bool doubted = false;  // it starts, with a warning
    votequorum::Options options;
};

Reading read(const OptionSet& set, std::uint32_t nodes) {
    std::ostringstream file;
    file << "totem {\nversion: 2\ntransport: udpu\nsecauth: off\n}\nnodelist {\n";
    for (std::uint32_t id = 1; id <= nodes; ++id) {
        file << "node {\nring0_addr: 10.0.0." << id << "\nnodeid: " << id << "\n}\n";
    }
    file << "}\nquorum {\nprovider: corosync_votequorum\n";
    for (const std::string& option : set) {
        const auto device = kDevices.find(option);
        if (device != kDevices.end()) {
            file << device->second;
        } else {
            file << option << (option.find(':') == std::string::npos ? ": 1\n" : "\n");
        }
        if (option == kDownscale) {
            file << "expected_votes: " << std::min(nodes, kDownscaledVotes) << '\n';
        }
    }
    file << "}\n";
    auto verdict = totem::config::examine(totem::config::parse(file.str(), "corosync.conf"), {},
                                          {.local_node = totem::NodeId{1}});
    Reading reading;
    reading.doubted = !verdict.warnings.empty();
    reading.refused = !verdict.problems.empty();
    if (reading.refused) {
        return reading;
    }
    totem::daemon::Configuration configuration;
    configuration.cluster = std::move(*verdict.config);
    configuration.resolved = std::move(*verdict.resolved);
    reading.options = totem::daemon::vote_options(configuration);
    return reading;
}

// One column of the page for one row.
struct Cell {
    Reading reading;
    std::optional<Found> found;  // absent: refused
};

class Page {
  public:
    // Writes what was found between the page's marks.
    void fill(std::string& page);

  private:
    void add_row(const OptionSet& set);
    Cell look(const OptionSet& set, std::uint32_t nodes);

    std::map<std::tuple<std::uint32_t, bool, bool, bool, bool, bool, std::uint32_t>, Found> found_;
    std::ostringstream sides_;
    std::ostringstream numbers_;
    std::ostringstream examples_;
};

Cell Page::look(const OptionSet& set, std::uint32_t nodes) {
    Cell cell{read(set, nodes), std::nullopt};
    if (cell.reading.refused) {
        return cell;
    }
    // Where nodes differ only by their order there are too many states for more than four of them:
    // one named node breaks ties there, and the others are alike.
    constexpr std::uint32_t kOrderedMax = 4;
    auto& options = cell.reading.options;
    const bool shrinks = options.last_man_standing || options.allow_downscale;
    if (options.tie_breaker.on() && shrinks && nodes > kOrderedMax) {
        options.tie_breaker = {votequorum::TieBreaker::Kind::kList, {totem::NodeId{1}}};
    }
    // Many sets come to the same.
    const auto [known, is_new] =
        found_.try_emplace({nodes, options.waits_for_all(), options.either_of_two(),
                            options.last_man_standing.has_value(), options.tie_breaker.on(),
                            options.allow_downscale, options.device ? options.device->votes : 0});
    if (is_new) {
        known->second = explore({nodes, options});
    }
    cell.found = known->second;
    EXPECT_LT(cell.found->stuck, nodes) << "all are there, and there is no quorum";
    return cell;
}

void Page::add_row(const OptionSet& set) {
    std::string name;
    for (const std::string& option : set) {
        name += (name.empty() ? "" : ", ") + option;
    }
    name = name.empty() ? "none" : name;
    sides_ << "| " << name;
    numbers_ << "| " << name;
    bool told = false;
    for (std::uint32_t nodes = kNodesMin; nodes <= kNodesMax; ++nodes) {
        const Cell cell = look(set, nodes);
        if (!cell.found) {
            sides_ << " | refused";
            numbers_ << " | -";
            continue;
        }
        const char* const mark = cell.reading.doubted ? " (!)" : "";
        sides_ << (cell.found->two_sides ? " | **needs fencing**" : " | exclusive") << mark;
        if (!cell.found->two_sides) {
            numbers_ << " | " << cell.found->fewest << " / " << cell.found->stuck;
            continue;
        }
        numbers_ << " | -";
        if (!std::exchange(told, true)) {
            examples_ << "- " << name << ": "
                      << tell({nodes, cell.reading.options}, *cell.found->two_sides) << ".\n";
        }
    }
    sides_ << " |\n";
    numbers_ << " |\n";
}

void Page::fill(std::string& page) {
    for (std::ostringstream* table : {&sides_, &numbers_}) {
        *table << "| options |";
        for (std::uint32_t nodes = kNodesMin; nodes <= kNodesMax; ++nodes) {
            *table << ' ' << nodes << " nodes |";
        }
        *table << "\n| --- |";
        for (std::uint32_t nodes = kNodesMin; nodes <= kNodesMax; ++nodes) {
            *table << " --- |";
        }
        *table << '\n';
    }
    for (unsigned bits = 0; bits < 1U << kOptions.size(); ++bits) {
        OptionSet set;
        for (std::size_t i = 0; i < kOptions.size(); ++i) {
            if ((bits >> i & 1U) != 0) {
                set.emplace_back(kOptions.at(i));
            }
        }
        add_row(set);
        if (bits == 1) {
            add_row({"two_node", "wait_for_all: 0"});
        }
    }
    add_row({kDownscale, "wait_for_all: 0"});
    for (const char* device : {kDevice, kStrongDevice}) {
        add_row({device});
        add_row({device, "wait_for_all"});
    }
    for (const auto& [name, part] :
         {std::pair{"sides", &sides_}, {"numbers", &numbers_}, {"examples", &examples_}}) {
        const std::string mark = "<!-- " + std::string(name) + " -->\n";
        const auto begin = page.find(mark) + mark.size();
        page.replace(begin, page.find("<!-- end -->", begin) - begin, part->str());
    }
}

std::string read_page() {
    std::ifstream in(kPage, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

TEST(OptionTable, IsThePage) {
#ifdef __SANITIZE_ADDRESS__
    GTEST_SKIP() << "takes minutes with sanitizers; the other test does the same with fewer nodes";
#endif
    const std::string before = read_page();
    std::string page = before;
    Page().fill(page);
    if (std::getenv("QUORATE_REWRITE") != nullptr) {
        std::ofstream(kPage, std::ios::binary) << page;
    }
    EXPECT_EQ(page, before);
}

TEST(OptionTable, ADeviceGoesWithNoOtherWayOfBreakingTies) {
    for (const char* device : {kDevice, kStrongDevice}) {
        EXPECT_FALSE(read({device}, 2).refused);
        for (const char* option :
             {"two_node", "last_man_standing", "auto_tie_breaker", kDownscale}) {
            EXPECT_TRUE(read({device, option}, 2).refused) << option;
        }
    }
}

// Why a node expects the device's votes before it has seen them, and why a file that says otherwise
// gets a warning. Also the proof that two sides would be found.
TEST(OptionTable, TheVotesOfADeviceHaveToBeExpected) {
    constexpr std::uint32_t kNodes = 3;
    const Reading reading = read({kDevice, "expected_votes: 3"}, kNodes);
    EXPECT_FALSE(reading.refused);
    EXPECT_TRUE(reading.doubted);
    EXPECT_TRUE(explore({kNodes, reading.options}).two_sides);
    EXPECT_FALSE(read({kDevice, "expected_votes: 4"}, kNodes).doubted);
}

// A file that remembers the votes matters only where files differ.
TEST(OptionTable, TrackingChangesNothingWithOneFile) {
    constexpr std::uint32_t kNodes = 3;
    for (const OptionSet& set : {OptionSet{}, OptionSet{"wait_for_all", "last_man_standing"}}) {
        const auto options = read(set, kNodes).options;
        const Found without = explore({kNodes, options});
        const Found with = explore({kNodes, options, true});
        EXPECT_EQ(with.states, without.states);
        EXPECT_EQ(with.fewest, without.fewest);
        EXPECT_EQ(with.stuck, without.stuck);
        EXPECT_FALSE(with.two_sides);
    }
}

}  // namespace
