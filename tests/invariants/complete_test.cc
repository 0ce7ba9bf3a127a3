// Each invariant that the daemons evaluate has a row in a table, or a planted bug that breaks it.
#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace invariants_test {

using Texts = std::vector<std::string>;

// A row quotes the whole text of its invariant.
constexpr std::array kTables{
    "tests/invariants/replica_test.cc",    "tests/invariants/files_test.cc",
    "tests/invariants/leases_test.cc",     "tests/cfs/election_invariants_test.cc",
    "tests/totem/link/steadiness_test.cc", "tests/votequorum/lowering_test.cc"};

// No state breaks these, only wrong code.
struct Planted {
    std::string_view text;
    std::string_view bug;
};
constexpr std::array kPlanted{
    Planted{"the ring does not wait for the grant of a non-member to end", "grants_not_waited_out"},
};

std::string content_of(const std::filesystem::path& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
}

// The string literals in a call. `code` begins behind its opening parenthesis.
Texts literals_in_call(std::string_view code) {
    Texts texts;
    int depth = 1;
    for (std::size_t at = 0; at < code.size() && depth > 0; ++at) {
        if (code.substr(at).starts_with("//")) {
            at = std::min(code.find('\n', at), code.size());
        } else if (code[at] == '"') {
            const std::size_t end = std::min(code.find('"', at + 1), code.size());
            texts.emplace_back(code.substr(at + 1, end - at - 1));
            at = end;
        } else if (code[at] == '(' || code[at] == ')') {
            depth += code[at] == '(' ? 1 : -1;
        }
    }
    return texts;
}

// The texts of the tables, and those that are recorded without one. The names of the recorded state
// are single words.
Texts invariants_in(std::string_view code) {
    const auto is_sentence = [](const auto& text) { return text.find(' ') < text.size(); };
    Texts texts;
    for (const std::string_view call : {"first_broken(", "broken_.record("}) {
        for (auto at = code.find(call); at != std::string::npos; at = code.find(call, at + 1)) {
            std::ranges::copy_if(literals_in_call(code.substr(at + call.size())),
                                 std::back_inserter(texts), is_sentence);
        }
    }
    return texts;
}

// The daemons do not evaluate the tables of totem/core, which have a test there.
Texts invariants_of_the_daemons() {
    Texts texts;
    for (const char* folder : {"cfs", "health", "reconfig", "totem", "totemd", "votequorum"}) {
        for (const auto& file : std::filesystem::recursive_directory_iterator(folder)) {
            const std::string path = file.path().string();
            const bool counts =
                (path.ends_with(".cc") || path.ends_with(".h")) && !path.starts_with("totem/core/");
            std::ranges::copy(counts ? invariants_in(content_of(path)) : Texts{},
                              std::back_inserter(texts));
        }
    }
    return texts;
}

bool is_killed_by_an_invariant(std::string_view bug) {
    std::ifstream list("tests/mutants/mutants.txt");
    for (std::string line; std::getline(list, line);) {
        std::string name;
        std::string hunter;
        std::string killers;
        std::istringstream(line) >> name >> hunter >> killers;
        if (name == bug && (killers == "S24" || killers == "Q19")) {
            return true;
        }
    }
    return false;
}

TEST(Invariants, AreFoundInTheCode) {
    EXPECT_EQ(invariants_in(R"code(log("no row"); note(first_broken({{f(a), "one (of two)"
        // a "quoted comment" :)
        }, {b, "the other"}}));
        broken_.record("a lone one", {{"state", 1}}); log("none either");)code"),
              (Texts{"one (of two)", "the other", "a lone one"}));
}

TEST(Invariants, EachHasARowOrAPlantedBug) {
    std::string tables;
    for (const char* path : kTables) {
        tables += content_of(path);
    }
    const Texts texts = invariants_of_the_daemons();
    for (const std::string& text : texts) {
        const bool has_row =
            tables.contains('"' + text + '"') || tables.contains('"' + text + " (");
        EXPECT_TRUE(has_row || std::ranges::count(kPlanted, text, &Planted::text) != 0)
            << "no test breaks the invariant '" << text << "'; give it a row in tests/invariants";
    }
    for (const Planted& each : kPlanted) {
        EXPECT_EQ(std::ranges::count(texts, each.text), 1) << each.text;
        EXPECT_TRUE(is_killed_by_an_invariant(each.bug)) << each.bug;
    }
    RecordProperty("invariants", std::to_string(texts.size()));
}

}  // namespace invariants_test
