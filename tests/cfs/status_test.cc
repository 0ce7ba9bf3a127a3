// Status values, metrics and the cluster log, and the messages that carry them.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <ranges>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "cfs/core/status/proxmox_version.h"
#include "cfs/core/status/rrd_layout.h"
#include "cfs/core/status/status_message.h"
#include "cfs/core/status/status_store.h"

namespace cfs {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;

constexpr totem::Instant kStart{1000s};
constexpr NodeId kOther{2};
constexpr std::size_t kAllEntries = std::numeric_limits<std::size_t>::max();

std::string unsent_values(StatusValues& values) {
    std::string text;
    while (const auto update = values.take_unsent()) {
        text += update->key + "=" + update->data + " ";
    }
    return text;
}

void set_value(StatusValues& values, const std::string& key, const std::string& data) {
    ASSERT_EQ(values.set(key, data), Errno::kOk) << key;
}

TEST(StatusValues, OnlyTheNewestIsSentAndRemovalsComeFirst) {
    StatusValues values;
    set_value(values, "b", "1");
    set_value(values, "a", "1");
    set_value(values, "b", "2");
    set_value(values, "inherited", "");
    EXPECT_EQ(unsent_values(values), "inherited= b=2 a=1 ");
    set_value(values, "inherited", "");
    set_value(values, "a", "1");
    set_value(values, "c", "1");
    set_value(values, "b", "");
    EXPECT_EQ(unsent_values(values), "b= c=1 ");
    values.resend_all();
    EXPECT_EQ(unsent_values(values), "b= inherited= a=1 c=1 ");
}

TEST(StatusValues, AreBoundedInNumberAndBytes) {
    StatusValues many;
    for (std::size_t i = 0; i < kStatusKeysMax; ++i) {
        set_value(many, std::to_string(i), "x");
        many.receive(kOther, {std::to_string(i), "x"});
    }
    EXPECT_EQ(many.set("more", "x"), Errno::kNoSpace);
    EXPECT_FALSE(many.receive(kOther, {"more", "x"}));
    EXPECT_TRUE(many.receive(kOther, {"more", ""}));
    EXPECT_EQ(many.others().at(kOther).keys(), kStatusKeysMax);
    set_value(many, "0", "changed");
    set_value(many, "1", "");
    EXPECT_TRUE(many.resends_removals());
    for (std::size_t i = 0; i < 3 * kStatusKeysMax; ++i) {
        set_value(many, "short-lived " + std::to_string(i), "x");
        set_value(many, "short-lived " + std::to_string(i), "");
    }
    EXPECT_LE(many.own().table().size(), 2 * kStatusKeysMax);
    EXPECT_FALSE(many.resends_removals());

    StatusValues large;
    const std::string largest(kStatusValueBytesMax, 'x');
    EXPECT_EQ(large.set("a", largest + "x"), Errno::kFileTooBig);
    for (std::size_t i = 0; i < kStatusBytesMax / kStatusValueBytesMax; ++i) {
        set_value(large, std::to_string(i), largest);
    }
    EXPECT_EQ(large.set("more", "x"), Errno::kNoSpace);
}

TEST(StatusValues, AVersionIsNotUsedAgainWhenANodeReturns) {
    StatusValues values;
    values.receive(kOther, {"tasklist", "old"});
    const NodeValues& copy = values.others().at(kOther);
    EXPECT_EQ(copy.table().at("tasklist").version, 0U);
    values.forget(kOther);
    EXPECT_EQ(copy.get("tasklist"), "");
    values.receive(kOther, {"tasklist", "new"});
    values.receive(kOther, {"tasklist", "new"});
    EXPECT_EQ(copy.table().at("tasklist").version, 1U);
}

TEST(MetricTable, SamplesExpireAlsoWhenTheyWereSentAgain) {
    StatusStore store;
    ASSERT_EQ(store.set(kStart, "rrd/pve2-node/n1", "1:2\0"s), Errno::kOk);
    EXPECT_EQ(store.metrics.text(kStart + 300s), "pve2-node/n1:1:2\n");
    EXPECT_EQ(store.metrics.text(kStart + 301s), "");
    MetricTable joiner;
    joiner.receive(kStart, kOther, *store.metrics.take_unsent(kStart + 200s));
    EXPECT_EQ(joiner.text(kStart + 100s), "pve2-node/n1:1:2\n");
    EXPECT_EQ(joiner.text(kStart + 101s), "");
}

TEST(MetricTable, AGuestsSamplesFollowItToAnotherNode) {
    MetricTable table;
    ASSERT_EQ(table.set(kStart, {"vm/100", "here"}), Errno::kOk);
    table.receive(kStart + 10s, kOther, {"vm/100", "there"});
    table.receive(kStart + 11s, kOther, {"vm/100", "there", 1s});
    table.receive(kStart + 20s, NodeId{3}, {"vm/100", "long ago", 60s});
    EXPECT_EQ(table.text(kStart + 20s), "vm/100:there\n");
    EXPECT_EQ(table.take_new().size(), 2U);
    table.resend_all();
    EXPECT_FALSE(table.take_unsent(kStart + 20s));
}

TEST(MetricTable, RefusesWhatIsNoLineAndWhatDoesNotFit) {
    MetricTable table;
    EXPECT_EQ(table.set(kStart, {"a:b", "1"}), Errno::kInvalid);
    EXPECT_EQ(table.set(kStart, {"a", "1\nb:2"}), Errno::kInvalid);
    const std::string largest(kMetricBytesMax, '1');
    EXPECT_EQ(table.set(kStart, {"a", largest + "1"}), Errno::kFileTooBig);
    std::size_t count = 0;
    while (table.set(kStart, {std::to_string(count), largest}) == Errno::kOk) {
        ASSERT_LT(++count, kMetricTableBytesMax / kMetricBytesMax);
    }
    EXPECT_GT(count, 4000U);
    EXPECT_EQ(table.set(kStart + 301s, {"later", largest}), Errno::kOk);
}

TEST(RrdLayout, PadsOlderSamplesAndCutsNewerOnes) {
    const auto update = [](const std::string& key, const std::string& data) {
        const auto made = rrd_update({key, data}, RrdGeneration::kCurrent);
        return made ? made->file + " " + made->values : "none";
    };
    EXPECT_EQ(update("pve2.3-vm/100", "5:name:running:0:77:1:0.5:3:4:5:6:7:8:9:10"),
              "pve-vm-9.0/100 77:1:0.5:3:4:5:6:7:8:9:10:U:U:U:U:U:U:U");
    EXPECT_EQ(update("pve-storage-10.1/n1/local", "77:1:2:3"), "pve-storage-9.0/n1/local 77:1:2");
    EXPECT_EQ(update("pve2-storage/n1/local", "77::1 2"), "pve-storage-9.0/n1/local 77:U:U");
    for (const char* key : {"other/n1/a", "pve2-storage/../a", "pve2-storage/n1/a b",
                            "pve2-storage/n1", "pve2-storage//a", "pve2-storage/n1/a/b"}) {
        EXPECT_EQ(update(key, "77:1:2"), "none") << key;
    }
    EXPECT_EQ(update("pve2-node/n1", "1:2"), "none");
    EXPECT_EQ(update("pve2-storage/n1/a", "now:1:2"), "none");
    EXPECT_EQ(rrd_definition("pve2-node/n1", RrdGeneration::kCurrent).size(), 19U + 8U);
}

TEST(RrdLayout, FilesOfVersion8HaveItsColumnsAndArchives) {
    std::string words;
    for (const auto& word : rrd_definition("pve-storage-9.0/n1/a", RrdGeneration::kLegacy)) {
        words += word + ' ';
    }
    EXPECT_EQ(words,
              "DS:total:GAUGE:120:0:U DS:used:GAUGE:120:0:U RRA:AVERAGE:0.5:1:70 "
              "RRA:AVERAGE:0.5:30:70 RRA:AVERAGE:0.5:180:70 RRA:AVERAGE:0.5:720:70 "
              "RRA:AVERAGE:0.5:10080:70 RRA:MAX:0.5:1:70 RRA:MAX:0.5:30:70 RRA:MAX:0.5:180:70 "
              "RRA:MAX:0.5:720:70 RRA:MAX:0.5:10080:70 ");
    EXPECT_EQ(rrd_definition("pve2-node/n1", RrdGeneration::kLegacy).size(), 12U + 10U);
    EXPECT_EQ(rrd_definition("pve2.3-vm/100", RrdGeneration::kLegacy).size(), 10U + 10U);
}

TEST(ClusterLog, HasTheFormatOfPmxcfs) {
    ClusterLog log;
    EXPECT_EQ(log.text(50, ""), "{\n\"data\": [\n]\n}\n");
    log.add({.node = "n2", .pid = 87, .priority = 6, .user = "root", .tag = "a", .text = "first"},
            7'000'001);
    log.add({.node = "n2", .user = "u", .text = "\"\xc3\xa4\n\x7f\\\xf0\x9f\x98\x80\xff"},
            5'000'000);
    EXPECT_EQ(log.text(50, ""),
              "{\n\"data\": [\n"
              R"({"uid": 2, "time": 5, "pri": 0, "tag": "", "pid": 0, "node": "n2", "user": "u", )"
              R"("msg": "\"\u00e4#010#127\\\ufffd"},)"
              "\n"
              R"({"uid": 1, "time": 7, "pri": 6, "tag": "a", "pid": 87, "node": "n2", )"
              R"("user": "root", "msg": "first"})"
              "\n]\n}\n");
}

TEST(ClusterLog, KeepsTheEscapesOfProxmoxAndStaysJson) {
    ClusterLog log;
    log.add({.text = R"(J\u00fcrgen \u00 \u00fg \ud83d \\u20AC \u00f)"}, 0);
    EXPECT_NE(log.text(1, "").find(R"("J\u00fcrgen \\u00 \\u00fg \\ud83d \\\u20AC \\u00f")"),
              std::string::npos)
        << log.text(1, "");
}

TEST(ClusterLog, IsBoundedAndDoesNotDependOnTheOrderOfArrival) {
    ClusterLog origin;
    std::vector<LogEntry> entries;
    for (std::size_t i = 0; i < 400; ++i) {
        origin.add({.text = std::string(i % 3 == 0 ? 5000 : i, 'x')}, 0);
        entries.push_back(*origin.take_unsent(0));
        ASSERT_LE(entries.back().bytes(), kLogEntryBytesMax);
    }
    ClusterLog copy;
    std::ranges::for_each(std::views::reverse(entries),
                          [&](const auto& each) { copy.receive(each); });
    EXPECT_EQ(copy.text(kAllEntries, ""), origin.text(kAllEntries, ""));
    copy.resend_all();
    copy.receive(entries.back());
    std::size_t bytes = entries.back().bytes();
    while (const auto entry = copy.take_unsent(50)) {
        EXPECT_NE(*entry, entries.back()) << "another member has sent it";
        bytes += entry->bytes();
    }
    EXPECT_LE(bytes, kClusterLogBytesMax);
    EXPECT_GT(bytes, kClusterLogBytesMax - kLogEntryBytesMax);
}

TEST(StatusMessage, DecodesToTheSameBytesOrIsRefused) {
    std::vector<std::byte> message;
    append_record(ValueUpdate{"key", "a\0b"s}, message);
    append_record(MetricSample{"vm/100", "1:2", 5s}, message);
    append_record(LogEntry{1, "node", 2, 3, 4, 5, "user", "tag", "text"}, message);
    append_record(ResendRequest{kOther}, message);
    ASSERT_EQ(decode_status_message(message)->size(), 4U);
    const auto check = [](const std::vector<std::byte>& bytes) {
        const auto records = decode_status_message(bytes);
        std::vector<std::byte> again{std::byte{kStatusFormat}};
        for (const StatusRecord& record : records ? *records : std::vector<StatusRecord>()) {
            append_record(record, again);
        }
        EXPECT_TRUE(!records || again == bytes);
    };
    for (std::size_t i = 0; i < message.size(); ++i) {
        check({message.begin(), message.begin() + static_cast<std::ptrdiff_t>(i)});
        for (const unsigned flipped : {0x01U, 0x02U, 0x80U, 0xFFU}) {
            auto changed = message;
            changed[i] ^= static_cast<std::byte>(flipped);
            check(changed);
        }
    }
    message[0] = std::byte{kStatusFormat + 1};
    EXPECT_STREQ(decode_status_message(message).error(),
                 "it has a newer format; upgrade this node");
}

TEST(ProxmoxVersion, IsThatOfAnInstalledPackage) {
    const std::string other = "Package: pve-manager-x\nVersion: 3\nDescription: x\n Version: 4\n\n";
    const std::string cluster =
        "Package: pve-cluster\nStatus: install ok installed\nVersion: 8.1\n\n";
    const std::string manager = "Package: pve-manager\nVersion: 1:10.0~1\nStatus: ";
    EXPECT_EQ(proxmox_version(other), std::nullopt);
    EXPECT_EQ(proxmox_version(other + cluster), 8U);
    EXPECT_EQ(proxmox_version(cluster + manager + "install ok unpacked"), 10U);
    EXPECT_EQ(proxmox_version(cluster + manager + "deinstall ok config-files\n"), 8U);
}

TEST(ProxmoxVersion, KnowsTheClusterIdSincePveCluster9113) {
    const auto knows = [](const std::string& package, const std::string& version) {
        return proxmox_knows_cluster_id("Package: " + package + "\nVersion: " + version + "\n");
    };
    for (const char* version : {"9.1.13", "9.1.17+b1", "9.2", "10.0.0~1"}) {
        EXPECT_TRUE(knows("pve-cluster", version)) << version;
    }
    for (const char* version : {"9.1.12", "9.1.6", "9.0.20", "8.4.14", "x"}) {
        EXPECT_FALSE(knows("pve-cluster", version)) << version;
    }
    EXPECT_TRUE(knows("pve-manager", "9.3.1"));
    EXPECT_FALSE(knows("pve-manager", "9.1.17"));
    EXPECT_FALSE(knows("other", "10"));
}

TEST(UnknownRequests, AreBoundedAndExpire) {
    UnknownRequests unknown;
    const totem::Instant start{};
    for (std::size_t i = 0; i < 20; ++i) {
        EXPECT_EQ(unknown.note(start, std::to_string(i)), i < UnknownRequests::kCountMax);
    }
    EXPECT_FALSE(unknown.note(start + 30min, "1"));
    EXPECT_EQ(unknown.recent(start + 61min), std::vector{"1"s});
    EXPECT_TRUE(unknown.note(start + 61min, "19"));
}

}  // namespace
}  // namespace cfs
