// Files as tools write them and people save them, and files that leave transport or secauth open.
#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/config/support.h"
#include "totem/config/misplaced.h"

namespace totem::config {
namespace {

constexpr const char* kTwoNodes =
    "nodelist {\n node {\n  nodeid: 1\n  ring0_addr: 10.81.0.11\n }\n"
    " node {\n  nodeid: 2\n  ring0_addr: 10.81.0.12\n }\n}\n";
constexpr const char* kOfVersion2 = " interface {\n  ringnumber: 0\n }\n";
constexpr const char* kOfVersion3 = " interface {\n  linknumber: 0\n }\n";
constexpr const char* kExplicit = " transport: udpu\n secauth: off\n";

std::string with_totem(const std::string& totem, const std::string& rest = "") {
    return "totem {\n version: 2\n cluster_name: lab\n" + totem + "}\n" + kTwoNodes + rest;
}

std::string replaced(std::string text, const std::string& from, const std::string& to) {
    for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
        text.replace(at, from.size(), to);
    }
    return text;
}

// "udp on 3000" (transport, secauth, token), or the first problem.
std::string reading(const std::string& text, History history = History::kNone) {
    const auto verdict = examine(parse(text, "f", history), config_test::host(), {});
    if (!verdict.resolved) {
        return verdict.problems.at(0).text;
    }
    return std::string{to_string(verdict.resolved->transport)} +
           (verdict.resolved->secauth ? " on " : " off ") +
           std::to_string(verdict.resolved->timers.token);
}

TEST(MissingLines, TheOptionsTellTheVersion) {
    const std::string udpu = " transport: udpu\n";
    EXPECT_EQ(reading(with_totem(kOfVersion2)), "udp on 3000");
    EXPECT_EQ(reading(with_totem(" interface {\n  mcastaddr: 239.1.1.1\n }\n")), "udp on 3000");
    EXPECT_EQ(reading(with_totem(udpu + kOfVersion2)), "udpu on 3000");
    EXPECT_EQ(reading(with_totem(udpu + kOfVersion3)), "udpu off 3000");
    EXPECT_EQ(reading(with_totem(udpu + kOfVersion2 + " link_mode: passive\n")), "udpu off 3000");
    EXPECT_EQ(reading(with_totem(udpu)), "udpu on 3000");
    EXPECT_EQ(reading(with_totem("")), "knet off 3000");
    EXPECT_EQ(reading(with_totem(kOfVersion3)), "knet off 3000");
    EXPECT_EQ(reading(with_totem(std::string{kOfVersion2} + " ip_version: ipv4-6\n")),
              "knet off 3000");
}

TEST(MissingLines, CorosyncThreeOnThisHostWins) {
    const std::string udpu = " transport: udpu\n";
    EXPECT_EQ(reading(with_totem(kOfVersion2), History::kCorosync3), "knet off 3000");
    EXPECT_EQ(reading(with_totem(udpu), History::kCorosync3), "udpu off 3000");
    const auto text = with_totem(udpu + kOfVersion2);
    EXPECT_EQ(reading(text, History::kCorosync3), "udpu off 3000");
    const auto totem = parse(text, "f", History::kCorosync3).config.value_or(ClusterConfig{}).totem;
    EXPECT_EQ(totem.choice, History::kCorosync3);
    EXPECT_EQ(totem.assumption,
              "assuming 'secauth: off' because the state directory shows that "
              "corosync 3 ran on this host. Add this line to section totem to settle it");
}

TEST(MissingLines, AFileThatANewMachineWouldReadDifferentlyGetsAWarning) {
    const auto advice = [](const std::string& lines, History history) {
        const auto warnings = parse(with_totem(lines), "f", history).warnings;
        const auto found = std::ranges::find_if(warnings, [](const Warning& warning) {
            return warning.text.starts_with("a new or reinstalled machine");
        });
        return found == warnings.end() ? "" : found->text.substr(found->text.find("Write"));
    };
    EXPECT_EQ(advice(kOfVersion2, History::kCorosync3), "Write 'transport: knet' in section totem");
    EXPECT_EQ(advice(kOfVersion3, History::kCorosync2), "Write 'transport: udp' in section totem");
    EXPECT_EQ(advice(" transport: udpu\n", History::kCorosync3),
              "Write 'secauth: off' in section totem");
    EXPECT_EQ(advice(kOfVersion3, History::kCorosync3), "");
    EXPECT_EQ(advice(kOfVersion2, History::kCorosync2), "");
    EXPECT_EQ(advice(kOfVersion2, History::kNone), "");
}

TEST(MissingLines, AnEditDoesNotUnsealARingThatWasReadAsSealed) {
    EXPECT_EQ(reading(with_totem(kOfVersion3), History::kCorosync2), "udp on 3000");
}

// Every file that the first release accepted keeps its meaning beside any ring id file.
TEST(MissingLines, HistoryChangesNoFileThatIsCertain) {
    const std::string members =
        "totem {\n version: 2\n cluster_name: lab\n interface {\n"
        "  member {\n   memberaddr: 10.81.0.11\n  }\n }\n}\n";
    for (const auto history : {History::kNone, History::kCorosync3}) {
        EXPECT_EQ(reading(with_totem(std::string{kExplicit} + kOfVersion2), history),
                  "udpu off 3000");
        EXPECT_EQ(reading(with_totem(std::string{" transport: udp\n"} + kOfVersion3), history),
                  "udp off 3000");
        EXPECT_EQ(reading(with_totem(" secauth: on\n interface {\n  ttl: 2\n }\n"), history),
                  "udp on 3000");
        EXPECT_EQ(reading(members, history), "udp on 3000");
    }
}

TEST(RealFiles, AnyRequestForProtectionSeals) {
    for (const std::string lines : {" secauth: off\n crypto_cipher: aes256\n crypto_hash: sha1\n",
                                    " secauth: on\n crypto_cipher: none\n crypto_hash: none\n"}) {
        const auto text = with_totem(" transport: udpu\n" + lines);
        EXPECT_EQ(reading(text), "udpu on 3000");
        EXPECT_NE(config_test::examine(text).warnings.at(0).text.find("contradicts"),
                  std::string::npos);
    }
    EXPECT_EQ(reading(with_totem(std::string{" crypto_cipher: aes256\n"} + kOfVersion2)),
              "udp on 3000");
}

TEST(RealFiles, OptionsThatToolsWriteAreKnown) {
    const auto verdict = config_test::examine(
        "compatibility: whitetank\n" +
        with_totem(
            std::string{kExplicit} + " cluster_uuid: 0123abcd\n vsftype: none\n ip_dscp: 0\n",
            "service {\n name: pacemaker\n use_mgmtd: yes\n}\n"));
    EXPECT_TRUE(verdict.resolved);
    for (const auto& warning : verdict.warnings) {
        EXPECT_EQ(warning.text.find("unknown"), std::string::npos) << warning.text;
    }
}

TEST(RealFiles, AMissingNodelistIsPrintedAndWorks) {
    const std::string text =
        "totem {\n version: 2\n secauth: off\n interface {\n  ringnumber: 0\n"
        "  bindnetaddr: 10.81.0.0\n  mcastaddr: 239.1.1.1\n }\n}\n";
    const auto verdict = config_test::examine(text);
    std::string repaired = text;
    for (const auto& line : verdict.problems.at(0).lines_to_add) {
        repaired += line + '\n';
    }
    EXPECT_NE(repaired.find("ring0_addr: 10.81.0.11\n"), std::string::npos);
    EXPECT_EQ(reading(repaired), "udp off 3000");
}

// Everything that was read, without line numbers.
std::vector<std::string> values_of(const std::string& text) {
    const auto loaded = parse(text, "f");
    EXPECT_TRUE(loaded.warnings.empty()) << loaded.warnings.front().text;
    std::vector<std::string> values;
    for (const auto& key : loaded.config.value_or(ClusterConfig{}).keys) {
        values.push_back(key.name + '=' + key.text);
    }
    return values;
}

std::string as_utf16(const std::string& ascii, bool little_endian) {
    std::string text = little_endian ? "\xFF\xFE" : "\xFE\xFF";
    for (const char c : ascii) {
        text += little_endian ? std::string{c, '\0'} : std::string{'\0', c};
    }
    return text;
}

TEST(SavedFiles, ReadLikeThePlainFile) {
    const auto plain = with_totem(std::string{kExplicit} + " interface {\n  mcastport: 6000\n }\n",
                                  "# votes\nquorum {\n provider: corosync_votequorum\n}\n");
    const auto expected = values_of(plain);
    ASSERT_FALSE(expected.empty());
    for (const auto& text :
         {replaced(plain, " {", ": {"), replaced(plain, " {", " :{"), "\xEF\xBB\xBF" + plain,
          replaced(plain, " ", "\xC2\xA0"), replaced(plain, " ", "\xA0"),
          replaced(plain, "\n", "\xC2\xA0\n"), replaced(plain, "\n", "\r"),
          replaced(plain, "\n", "\r\n"), as_utf16(plain, true), as_utf16(plain, false)}) {
        EXPECT_EQ(values_of(text), expected) << text;
    }
}

TEST(SavedFiles, KeepLineNumbersAndOtherCharacters) {
    for (const std::string end : {"\r", "\r\n"}) {
        const auto text = replaced(with_totem(std::string{kExplicit} + " token: x\n"), "\n", end);
        EXPECT_EQ(parse(text, "f").problems.at(0).line, 6U);
    }
    // This letter's last byte is the no-break space of Latin-1.
    const auto loaded = parse(replaced(with_totem(kExplicit), "lab", "citt\xC3\xA0"), "f");
    EXPECT_EQ(loaded.config.value_or(ClusterConfig{}).totem.cluster_name, "citt\xC3\xA0");
}

TEST(SavedFiles, AnEmptyOneIsCalledEmpty) {
    for (const std::string text : {"", "\r\n \n", "\xEF\xBB\xBF", "# totem {\n"}) {
        const auto verdict = config_test::examine(text);
        ASSERT_EQ(verdict.problems.size(), 1U);
        EXPECT_TRUE(verdict.problems[0].text.starts_with("the file is empty"));
    }
}

// The line that missing_provider() names, or 0.
std::uint32_t asks_for_quorum_at(const std::string& rest) {
    const auto config = parse(with_totem(kExplicit, rest), "f").config;
    return missing_provider(config.value_or(ClusterConfig{})).value_or(Warning{}).line;
}

TEST(MisplacedOptions, AFileWithoutAProviderRunsAndIsReported) {
    for (const std::string rest :
         {"Quorum {\n provider: corosync_votequorum\n}\n", "\nprovider: corosync_votequorum\n",
          "quorum {\n provder: corosync_votequorum\n}\n", "quorum {\n two_node: 1\n}\n",
          "quorum {\n expected_votes: 2\n}\n", "quorum {\n provider:\n}\n",
          "logging {\n quorum {\n  provider: corosync_votequorum\n }\n}\n"}) {
        EXPECT_EQ(reading(with_totem(kExplicit, rest)), "udpu off 3000") << rest;
        EXPECT_EQ(asks_for_quorum_at(rest), rest.starts_with("logging") ? 19U : 18U) << rest;
    }
    EXPECT_EQ(asks_for_quorum_at("quorum {\n two_node: 0\n}\n"), 0U);
    EXPECT_EQ(asks_for_quorum_at("quorum {\n provider: corosync_votequorum\n two_node: 1\n}\n"),
              0U);
}

TEST(MisplacedOptions, SealingIsNeverDropped) {
    const auto open = std::string{" transport: udpu\n"} + kOfVersion3;
    for (const std::string line : {" SecAuth: on\n", " secuath: on\n", " crypto_cypher: aes256\n",
                                   " interface {\n  secauth: on\n }\n"}) {
        EXPECT_NE(reading(with_totem(open + line)).find("would be sent unsealed"),
                  std::string::npos)
            << line;
    }
    for (const std::string line : {" secuath: off\n", " secuath: off # later\n", " secuath:\n"}) {
        EXPECT_EQ(reading(with_totem(open + line)), "udpu off 3000") << line;
    }
    EXPECT_EQ(reading(with_totem(open + " secauth: on\n secuath: on\n")), "udpu on 3000");
}

}  // namespace
}  // namespace totem::config
