// The house's own rules, read off the tree: sizes, arrows between rooms, words banned in cores.
//
// Source: architecture.md section 2 (which room may include which) and style.md 3.5.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kFileLinesMax = 500;
constexpr std::size_t kFunctionLinesMax = 60;
constexpr std::size_t kColumnsMax = 100;

struct Source {
    std::string path;  // from the root of the tree, with slashes
    std::vector<std::string> lines;
};

// Rooms whose folder is a prefix of the path; the longest wins. `may_include` lists other rooms,
// or single headers of them.
struct Room {
    std::string folder;
    std::vector<std::string> may_include;
    bool core = false;
};

const std::vector<Room> kRooms{
    {"totem/core", {}, true},
    {"totem/config", {"totem/core", "totem/knet"}, true},
    {"reconfig/change", {"totem/core", "votequorum/core"}, true},
    {"reconfig/edit", {"totem/config", "reconfig/change"}, true},
    {"totem/knet", {"totem/core"}, true},
    {"totem/link", {"totem/core", "totem/knet"}, true},
    {"reconfig/rejoin", {"totem/core", "totem/config", "totem/group", "votequorum/core"}, true},
    {"totem/group", {"totem/core", "totem/link"}, true},
    {"health", {"totem/core", "totem/link", "totem/group"}, true},
    {"votequorum/core", {"totem/core", "totem/group"}, true},
    {"totem/client", {"totem/core", "totem/group", "totem/api"}, true},
    {"totem/api", {"totem/core", "totem/link", "totem/group"}, true},
    {"votequorum/api", {"totem/core", "totem/group", "votequorum/core", "totem/api"}, true},
    {"totem/host",
     {"totem/config", "totem/core/quoting.h", "totem/core/result.h",
      "totem/net/file_descriptor.h"}},
    {"totem/process", {"totem/core", "totem/config", "totem/net/file_descriptor.h"}},
    {"cfs/core", {"totem/core", "totem/client"}, true},
    {"cfs/core/config", {"totem/core", "totem/config", "cfs/core"}, true},
    {"cfs/store",
     {"totem/core", "cfs/core", "totem/net/file_descriptor.h", "totem/host/durable_file.h"}},
    {"cfs/backup", {"totem/core", "cfs/core", "cfs/store", "totem/host/durable_file.h"}},
    {"cfs/history", {"totem/core", "cfs/core", "cfs/store"}},
    {"cfs/fuse", {"totem/core", "cfs/core"}},
    {"cfs/api", {"totem/core", "totem/ipc", "cfs/core"}},
    {"cfs/daemon",
     {"totem/core", "totem/config", "totem/host", "totem/process", "totem/client", "totem/ipc",
      "totem/net", "cfs/core", "cfs/store", "cfs/fuse", "cfs/api", "cfs/control", "cfs/backup",
      "cfs/history", "cfs/core/config", "health"}},
    {"cfs/control", {"totem/core", "health", "totem/net/file_descriptor.h"}},
    {"totem/ipc", {"totem/core", "totem/group", "totem/client", "totem/host"}},
    {"totem/net",
     {"totem/core", "totem/config/address.h", "totem/knet", "totem/host/route.h",
      "totem/host/thread_shortage.h"}},
    {"totemd",
     {"totem/core", "totem/link", "totem/group", "totem/config", "totem/host", "totem/process",
      "totem/net", "totem/knet", "totem/ipc", "totem/api", "totem/client", "votequorum/core",
      "votequorum/api", "reconfig/rejoin", "health"}},
    {"totemctl/engine", {"totem/core", "totem/host"}},
    {"totemctl/health",
     {"totem/core", "totem/config", "health", "totem/host", "totem/process", "totemctl/engine",
      "cfs/control", "cfs/core", "reconfig/change"}},
    {"totemctl/notify",
     {"totem/core", "totem/host", "totem/process", "health", "cfs/control", "totemctl/health",
      "totem/net/file_descriptor.h"}},
    {"totemctl",
     {"totem/core", "totem/net", "totem/host", "totemctl/engine", "totemctl/health",
      "totemctl/notify"}},
    {"pvecm",
     {"cfs/control", "totem/core", "totem/config", "totem/host", "totem/net", "totem/process",
      "totemctl/engine", "cfs/backup", "cfs/core", "health", "reconfig/change", "reconfig/edit",
      "totemctl/health", "totemctl/notify"}},
    // The simulator runs cores only; it borrows one shell, for its sealed profile.
    {"sim",
     {"totem/core", "totem/link", "totem/group", "totem/client", "totem/config", "totem/api",
      "totem/net", "totem/knet", "votequorum/core", "votequorum/api", "cfs/core", "cfs/core/config",
      "reconfig/change", "reconfig/edit", "reconfig/rejoin", "health"}},
};

const Room* room_of(const std::string& path) {
    const Room* best = nullptr;
    for (const Room& room : kRooms) {
        if (path.rfind(room.folder + "/", 0) == 0 &&
            (best == nullptr || room.folder.size() > best->folder.size())) {
            best = &room;
        }
    }
    return best;
}

std::vector<Source> sources() {
    std::vector<Source> found;
    const fs::path root = QUORATE_SOURCE_DIR;
    for (const std::string folder : {"totem", "totemd", "votequorum", "reconfig", "health", "cfs",
                                     "totemctl", "pvecm", "sim", "tests", "bench"}) {
        if (!fs::exists(root / folder)) {
            continue;
        }
        for (const auto& entry : fs::recursive_directory_iterator(root / folder)) {
            const auto extension = entry.path().extension();
            if (extension != ".cc" && extension != ".h") {
                continue;
            }
            Source source{fs::relative(entry.path(), root).generic_string(), {}};
            std::ifstream in(entry.path());
            for (std::string line; std::getline(in, line);) {
                source.lines.push_back(line);
            }
            found.push_back(std::move(source));
        }
    }
    return found;
}

// The line without its // comment and without what stands in quotes.
std::string code_of(const std::string& line) {
    std::string code;
    char quote = 0;
    for (std::size_t i = 0; i < line.size(); ++i) {
        const char c = line[i];
        if (quote != 0) {
            if (c == '\\') {
                ++i;
            } else if (c == quote) {
                quote = 0;
            }
            continue;
        }
        const bool digit_separator = c == '\'' && i > 0 && std::isxdigit(line[i - 1]) != 0;
        if ((c == '"' || c == '\'') && !digit_separator) {
            quote = c;
        } else if (c == '/' && i + 1 < line.size() && line[i + 1] == '/') {
            break;
        } else {
            code += c;
        }
    }
    return code;
}

TEST(Tidy, NoTwoTopLevelFoldersIncludeEachOther) {
    const auto top = [](const std::string& folder) { return folder.substr(0, folder.find('/')); };
    std::set<std::pair<std::string, std::string>> includes;
    for (const Room& room : kRooms) {
        for (const std::string& other : room.may_include) {
            includes.emplace(top(room.folder), top(other));
        }
    }
    for (const auto& [from, to] : includes) {
        EXPECT_TRUE(from == to || !includes.contains({to, from})) << from << " and " << to;
    }
}

TEST(Tidy, FilesAreShort) {
    for (const Source& source : sources()) {
        EXPECT_LE(source.lines.size(), kFileLinesMax) << source.path;
    }
}

TEST(Tidy, LinesAreShort) {
    for (const Source& source : sources()) {
        for (std::size_t i = 0; i < source.lines.size(); ++i) {
            const std::string& line = source.lines[i];
            const bool excused =
                line.find("NOLINT") != std::string::npos || line.find("R\"") != std::string::npos;
            EXPECT_TRUE(line.size() <= kColumnsMax || excused) << source.path << ':' << i + 1;
        }
    }
}

struct Function {
    std::size_t first = 0;  // index of the line with which its declaration begins
    std::size_t lines = 0;  // from there to its closing brace
};

// The line with which the declaration begins whose last line is `at`: back to the end of another
// statement.
std::size_t first_line(const std::vector<std::string>& code, std::size_t at) {
    static const std::regex kBefore(
        R"(\s*|.*[;{}]\s*|\s*(public|private|protected):|#.*|template.*)");
    while (at > 0 && !std::regex_match(code[at - 1], kBefore)) {
        --at;
    }
    return at;
}

// Functions are found by shape: a declaration that ends in `{`, is indented as one of a file or of
// a class, and has a parameter list, whatever follows that: qualifiers, members to initialise.
std::vector<Function> functions(const Source& source) {
    static const std::regex kFunction(
        R"(^(    |  )?[A-Za-z~\[][^=(]*(operator.*)?\(.*[)}]( const| noexcept| override| final|&)*)"
        R"(( ->.*| :.*)? \{$)");
    static const std::regex kNot(
        R"(^\s*(namespace|class|struct|enum|union|switch|if|for|while|do|else|return|case)\b)");
    std::vector<std::string> code;
    for (const std::string& line : source.lines) {
        code.push_back(code_of(line));
    }
    std::vector<Function> found;
    for (std::size_t i = 0; i < code.size(); ++i) {
        if (!code[i].ends_with('{')) {
            continue;
        }
        const std::size_t first = first_line(code, i);
        std::string whole = code[first];
        for (std::size_t at = first + 1; at <= i; ++at) {
            whole += " " + code[at].substr(code[at].find_first_not_of(' '));
        }
        if (std::ranges::count(whole, '(') != std::ranges::count(whole, ')') ||
            std::regex_search(whole, kNot) || !std::regex_match(whole, kFunction)) {
            continue;
        }
        const std::string closing = std::string(whole.find_first_not_of(' '), ' ') + "}";
        std::size_t end = i;
        while (end < code.size() && !source.lines[end].starts_with(closing)) {
            ++end;
        }
        found.push_back({first, end - first + 1});
    }
    return found;
}

TEST(Tidy, FunctionsOfEveryShapeAreFound) {
    const std::vector<std::vector<std::string>> heads{
        {"int f(int a) {"},
        {"Stack::Stack(int a) : a_(a), b_{a} {"},
        {"Stack::Stack(int a)", "    : a_(a),", "      b_({a}, {}) {"},
        {"    explicit Inner(int a)", "        : a_(a) {"},
        {"std::optional<int> Stack::g(const std::string& text,",
         "                            int b) const {"},
        {"    [[nodiscard]] auto h() const -> int {"},
        {"bool operator==(const A& a, const A& b) {"},
    };
    for (const auto& head : heads) {
        Source source{"x.cc", {"int before;"}};
        source.lines.insert(source.lines.end(), head.begin(), head.end());
        const std::string indent(head.front().find_first_not_of(' '), ' ');
        source.lines.insert(source.lines.end(), 70, indent + "    step();");
        source.lines.push_back(indent + "}");
        const auto found = functions(source);
        ASSERT_EQ(found.size(), 1U) << head.front();
        EXPECT_EQ(found.front().first, 1U);
        EXPECT_EQ(found.front().lines, head.size() + 71);
    }
    const Source other{"x.cc",
                       {"namespace a {", "struct B {", "    int c;", "};",
                        "    for (int i = 0; i < n;", "         ++i) {", "    }", "}"}};
    EXPECT_TRUE(functions(other).empty());
}

TEST(Tidy, FunctionsAreShort) {
    std::size_t seen = 0;
    for (const Source& source : sources()) {
        for (const Function& function : functions(source)) {
            EXPECT_LE(function.lines, kFunctionLinesMax)
                << source.path << ':' << function.first + 1;
            ++seen;
        }
    }
    EXPECT_GT(seen, 4000U);
}

TEST(Tidy, ArrowsGoWhereTheyMay) {
    static const std::regex kInclude(R"(^#include \"([^\"]+)\")");
    for (const Source& source : sources()) {
        const Room* from = room_of(source.path);
        if (from == nullptr) {
            continue;  // tests and benchmarks may use anything
        }
        for (const std::string& line : source.lines) {
            std::smatch match;
            if (!std::regex_search(line, match, kInclude)) {
                continue;
            }
            const Room* to = room_of(match[1]);
            if (to == from) {
                continue;
            }
            ASSERT_NE(to, nullptr) << source.path << ": " << line;
            const std::set<std::string> allowed(from->may_include.begin(), from->may_include.end());
            EXPECT_TRUE(allowed.contains(to->folder) || allowed.contains(match[1]))
                << source.path << " includes " << match[1];
        }
    }
}

// The order of sim/README.md, which leaves no room for a cycle. The oracle includes no other.
TEST(Tidy, SimulatorFoldersIncludeOnlyEarlierOnes) {
    static const std::regex kFolder(R"(^(#include \")?sim/(\w+)/)");
    const std::vector<std::string> order{"oracle",     "model",   "trace",    "network", "workload",
                                         "node",       "cluster", "checkers", "world",   "scenario",
                                         "experiment", "report",  "ask"};
    const auto place = [&order](const std::string& folder) {
        const auto found = std::ranges::find(order, folder);
        EXPECT_NE(found, order.end()) << "sim/" << folder << " belongs to no layer";
        return found;
    };
    for (const Source& source : sources()) {
        std::smatch from;
        if (!std::regex_search(source.path, from, kFolder)) {
            continue;
        }
        const auto last = place(from[2] == "checkers" ? "trace" : from.str(2));
        for (const std::string& line : source.lines) {
            std::smatch to;
            if (std::regex_search(line, to, kFolder) && to[2] != from[2]) {
                EXPECT_TRUE(place(to[2]) <= last) << source.path << ": " << line;
            }
        }
    }
}

TEST(Tidy, CoresArePure) {
    static const std::regex kBanned(
        R"(\b(system_clock|steady_clock|high_resolution_clock|random_device|rand\(|unordered_\w+)"
        R"(|getenv|spdlog|throw|std::function|uniform_int_distribution)\b|<(thread|mutex|fstream|)"
        R"(iostream|atomic|random|unordered_map|unordered_set|sys/|unistd|netinet/).*>)");
    for (const Source& source : sources()) {
        const Room* room = room_of(source.path);
        if (room == nullptr || !room->core) {
            continue;
        }
        for (std::size_t i = 0; i < source.lines.size(); ++i) {
            const std::string code = code_of(source.lines[i]);
            EXPECT_FALSE(std::regex_search(code, kBanned))
                << source.path << ':' << i + 1 << ": " << source.lines[i];
        }
    }
}

TEST(Tidy, NothingUnfinishedOrSloppy) {
    // The words are put together here so that this file does not find itself.
    const std::regex banned(std::string("\\b(TO") + "DO|FIX" + "ME|XX" + "X|HA" +
                            "CK)\\b|using name" +
                            "space (?!std::chrono_literals|std::string_literals)");
    for (const Source& source : sources()) {
        for (std::size_t i = 0; i < source.lines.size(); ++i) {
            const std::string& line = source.lines[i];
            EXPECT_FALSE(std::regex_search(line, banned)) << source.path << ':' << i + 1;
            EXPECT_EQ(line.find('\r'), std::string::npos) << source.path << ':' << i + 1;
        }
    }
}

TEST(Tidy, HeadersSayWhatTheyAreFor) {
    for (const Source& source : sources()) {
        if (source.path.ends_with(".h")) {
            ASSERT_FALSE(source.lines.empty()) << source.path;
            EXPECT_EQ(source.lines.front().rfind("// ", 0), 0U) << source.path;
        }
    }
}

}  // namespace
