// paper.md promises a test for every rule of the paper: each row names one, and it exists.
#include <filesystem>
#include <fstream>
#include <iterator>
#include <regex>
#include <set>
#include <string>

#include <gtest/gtest.h>

namespace {

std::string text_of(const std::filesystem::path& path) {
    std::ifstream in(path);
    return {std::istreambuf_iterator<char>(in), {}};
}

// The names Suite.Name that `pattern` finds in `text`.
std::set<std::string> names(const std::string& text, const std::regex& pattern) {
    std::set<std::string> found;
    for (std::sregex_iterator at(text.begin(), text.end(), pattern), end; at != end; ++at) {
        found.insert((*at)[1].str() + "." + (*at)[2].str());
    }
    return found;
}

TEST(PaperPage, EveryRuleNamesATestThatExists) {
    static const std::regex kTest(R"(\bTEST(?:_F|_P)?\(\s*(\w+),\s*(\w+)\))");
    static const std::regex kName(R"(`([A-Z]\w*)\.([A-Z]\w*)`)");
    const std::filesystem::path root = QUORATE_SOURCE_DIR;
    std::set<std::string> tests;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(root / "tests")) {
        if (entry.path().extension() == ".cc") {
            tests.merge(names(text_of(entry.path()), kTest));
        }
    }
    std::size_t rules = 0;
    std::ifstream page(root / "docs/internals/paper.md");
    for (std::string line; std::getline(page, line);) {
        if (!line.starts_with("| ") || line.starts_with("| rule |") ||
            line.starts_with("| --- |")) {
            continue;
        }
        ++rules;
        const auto named = names(line, kName);
        EXPECT_FALSE(named.empty()) << "no test: " << line;
        for (const std::string& name : named) {
            EXPECT_TRUE(tests.contains(name)) << "no such test: " << name;
        }
    }
    EXPECT_GT(rules, 40U);
}

}  // namespace
