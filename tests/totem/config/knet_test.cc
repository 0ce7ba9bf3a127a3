// Files for transport knet mean what they mean to corosync 3.1, or are refused.
#include "totem/config/knet.h"

#include <string>

#include <gtest/gtest.h>

#include "tests/totem/config/support.h"
#include "totem/config/reload.h"
#include "totem/core/codec.h"
#include "totem/link/frames.h"

namespace totem::config {
namespace {

std::string knet_file(const std::string& totem, const std::string& second_id = "nodeid: 2") {
    return "totem {\n version: 2\n cluster_name: lab\n" + totem +
           "}\nnodelist {\n node {\n  nodeid: 1\n  ring0_addr: 10.81.0.11\n"
           "  ring1_addr: 10.82.0.11\n }\n node {\n  " +
           second_id + "\n  ring0_addr: 10.81.0.12\n  ring1_addr: 10.82.0.12\n }\n}\n";
}

RunningConfig running_knet(const std::string& totem) {
    const Verdict verdict = examine(parse(knet_file(totem), "f", History::kCorosync3),
                                    config_test::host(), {.seal_bytes = config_test::kSealBytes});
    EXPECT_TRUE(verdict.problems.empty()) << verdict.problems.front().text;
    return {verdict.config.value(), verdict.resolved.value()};
}

std::string algorithms(const std::string& totem) {
    const KnetConfig knet = running_knet(totem).cluster.totem.knet;
    return knet.crypto_model + ' ' + knet.crypto_cipher + ' ' + knet.crypto_hash;
}

std::string refusal(const std::string& text) {
    const auto problems = config_test::examine(text).problems;
    return problems.size() == 1 ? problems.front().text : "not exactly one problem";
}

TEST(KnetFile, AMisspeltRrpModeIsRefusedOnlyWhereItMatters) {
    EXPECT_EQ(running_knet(" transport: knet\n rrp_mode: passiv\n").resolved.links.size(), 2U);
    EXPECT_TRUE(refusal(knet_file(" transport: udpu\n secauth: on\n rrp_mode: passiv\n"))
                    .starts_with("The RRP mode \"passiv\" specified is invalid"));
}

TEST(KnetFile, TheMapShowsThePortOfEachLink) {
    const auto keys = running_knet(" transport: knet\n").resolved.keys;
    const auto port =
        std::ranges::find(keys, "runtime.config.totem.interface.1.mcastport", &Key::name);
    ASSERT_NE(port, keys.end());
    EXPECT_EQ(port->number, 5406U);
    EXPECT_EQ(port->type, KeyType::kU16);
}

TEST(KnetFile, DscpIsANumberOrAName) {
    const auto dscp = [](const std::string& text) {
        return int{running_knet(" ip_dscp: " + text + '\n').resolved.dscp};
    };
    for (const auto& [text, value] : {std::pair{"46", 46},
                                      {"ef", 46},
                                      {"0x2e", 46},
                                      {"056", 46},
                                      {"cs6", 48},
                                      {"af11", 10},
                                      {"af43", 38},
                                      {"0", 0}}) {
        EXPECT_EQ(dscp(text), value) << text;
    }
    for (const std::string text : {"64", "-1", "cs8", "af14", "af51", "0x", "09", "fast"}) {
        EXPECT_EQ(dscp(text), 0) << text;
        const auto warnings = parse(knet_file(" ip_dscp: " + text + '\n'), "f").warnings;
        ASSERT_EQ(warnings.size(), 1U) << text;
        EXPECT_TRUE(warnings.front().text.starts_with("ip_dscp '" + text + "' has no effect"));
    }
}

TEST(KnetFile, ACipherHasTwoSpellings) {
    for (const std::string bits : {"128", "192", "256"}) {
        const std::string lines = " secauth: on\n crypto_cipher: aes-" + bits;
        EXPECT_EQ(algorithms(lines + "-cbc\n"), "nss aes" + bits + " sha256");
        EXPECT_NE(refusal(knet_file(lines + "-ctr\n")).find("Invalid cipher"), std::string::npos);
    }
}

TEST(KnetFile, CryptoLinesOverrideSecauth) {
    EXPECT_EQ(algorithms(""), "nss none none");
    EXPECT_EQ(algorithms(" secauth: on\n"), "nss aes256 sha256");
    EXPECT_EQ(algorithms(" secauth: on\n crypto_hash: sha1\n"), "nss aes256 sha1");
    EXPECT_EQ(algorithms(" crypto_hash: md5\n crypto_model: openssl\n"), "openssl none md5");
    EXPECT_EQ(algorithms(" secauth: off\n crypto_cipher: aes128\n crypto_hash: sha1\n"),
              "nss aes128 sha1");
    EXPECT_TRUE(running_knet(" crypto_hash: md5\n").resolved.secauth);
    EXPECT_FALSE(running_knet(" crypto_cipher: none\n crypto_hash: none\n").resolved.secauth);
}

TEST(KnetFile, EncryptionThatIsAskedForIsNeverDropped) {
    for (const std::string lines : {" secauth: on\n crypto_cipher: none\n crypto_hash: none\n",
                                    " secauth: on\n crypto_cipher: none\n"}) {
        EXPECT_TRUE(refusal(knet_file(lines)).starts_with("'secauth: on' asks for encryption"));
    }
    EXPECT_TRUE(
        refusal(knet_file(" crypto_cipher: aes256\n")).starts_with("crypto_cipher requires"));
    EXPECT_TRUE(refusal(knet_file(" crypto_cypher: aes256\n crypto_hash: sha256\n"))
                    .starts_with("'totem.crypto_cypher' is not an option"));
}

TEST(KnetFile, PingTimersDoNotLengthenTheDetectionTime) {
    const auto detection = [](const std::string& totem) {
        std::string text = knet_file(" transport: knet\n token_coefficient: 9000\n" + totem);
        text.insert(text.rfind('}'),
                    "node {\nnodeid: 3\nring0_addr: 10.81.0.13\nring1_addr: 10.82.0.13\n}\n");
        return config_test::examine(text).resolved.value().timers.detection;
    };
    const std::string on = " fast_exclusion: yes\n";
    EXPECT_EQ(detection(on), 3000U);
    EXPECT_EQ(detection(on + " token: 500\n"), 500U);
    EXPECT_EQ(detection(on + " interface {\n knet_ping_timeout: 4000\n }\n"), 3000U);
    EXPECT_EQ(detection(on + " interface {\n knet_ping_timeout: 9000\n }\n"), 3000U);
    EXPECT_EQ(detection(" interface {\n knet_ping_timeout: 4000\n }\n"), 0U);
}

TEST(KnetFile, AShortDetectionTimeMakesFramesSmaller) {
    EXPECT_EQ(running_knet(" token: 1000\n").resolved.ring.frame_data_max, 22000U - 90U);
    EXPECT_EQ(running_knet(" token: 1000\n fast_exclusion: no\n").resolved.ring.frame_data_max,
              running_knet("").resolved.ring.frame_data_max);
}

TEST(KnetFile, WhatLibknetCannotDoIsRefused) {
    EXPECT_EQ(refusal(knet_file("", "name: two")),
              "Knet requires an explicit nodeid to be specified for address '10.81.0.12'.");
    EXPECT_EQ(refusal(knet_file("", "nodeid: 65536")),
              "Knet requires nodeid to be less than 65536 for address '10.81.0.12'.");
    EXPECT_EQ(refusal(knet_file(" interface {\n  knet_pong_count: 256\n }\n")),
              "totem.interface.0.knet_pong_count 256 is more than knet's limit of 255");
    EXPECT_EQ(refusal(knet_file(" netmtu: 65537\n")), "netmtu 65537 is not between 346 and 65536");
    EXPECT_NE(refusal(knet_file(" interface {\n  knet_transport: sctp\n }\n")).find("removed SCTP"),
              std::string::npos);
}

TEST(KnetFile, LinksAndFramesHaveTheDefaultsOfCorosync) {
    const ResolvedConfig plain = running_knet(" secauth: on\n").resolved;
    EXPECT_EQ(plain.ring.frame_data_max, 65422U);
    EXPECT_EQ(plain.ring.frame_data_max + 2 * kDataHeaderBytes + link::kEnvelopeBytes, 65535U);
    EXPECT_EQ(plain.links.at(0).port, 5405);
    EXPECT_EQ(plain.links.at(1).port, 5406);
    EXPECT_EQ(plain.links.at(1).knet, (KnetLinkConfig{1, 750, 1500, 2048, 2}));
    const ResolvedConfig tuned =
        running_knet(
            " netmtu: 1500\n interface {\n  linknumber: 1\n  knet_pong_count: 5\n"
            "  knet_link_priority: 9\n  knet_ping_timeout: 700\n }\n")
            .resolved;
    EXPECT_EQ(tuned.ring.frame_data_max, 1410U);
    EXPECT_EQ(tuned.links.at(1).knet, (KnetLinkConfig{9, 300, 700, 2048, 5}));
}

TEST(KnetFile, OptionsOfCorosync2AreIgnoredAsByCorosync3) {
    const ResolvedConfig old =
        running_knet(
            " rrp_mode: none\n interface {\n  ringnumber: 0\n  mcastport: 6000\n }\n"
            " interface {\n  ringnumber: 1\n  mcastport: 6002\n }\n")
            .resolved;
    EXPECT_EQ(old.transport, Transport::kKnet);
    EXPECT_EQ(old.timers.token, 3000U);
    EXPECT_EQ(old.links.at(0).port, 6002);
    EXPECT_EQ(old.links.at(1).port, 5406);
}

TEST(KnetFile, AReloadChangesCryptoAndLinkOptions) {
    const RunningConfig running = running_knet("");
    const RunningConfig wanted =
        running_knet(" transport: knet\n secauth: on\n interface {\n  knet_link_priority: 7\n }\n");
    const ReloadPlan plan = plan_reload(running, wanted.cluster, config_test::host(), {});
    EXPECT_TRUE(plan.errors.empty() && plan.notices.empty());
    EXPECT_TRUE(plan.next.resolved.secauth);
    EXPECT_EQ(plan.next.cluster.totem.knet.crypto_cipher, "aes256");
    EXPECT_EQ(plan.next.resolved.links.at(0).knet.priority, 7U);
    EXPECT_NE(key_context(plan.next.cluster.totem), key_context(running.cluster.totem));
}

TEST(KnetFile, AReloadToAnotherTransportKeepsTheEncryption) {
    const RunningConfig running = running_knet(" secauth: on\n");
    const RunningConfig wanted = running_knet(" transport: udpu\n secauth: on\n");
    const ReloadPlan plan = plan_reload(running, wanted.cluster, config_test::host(), {});
    EXPECT_EQ(plan.notices.size(), 1U);
    EXPECT_EQ(plan.next.resolved.transport, Transport::kKnet);
    EXPECT_EQ(plan.next.cluster.totem.knet, running.cluster.totem.knet);
}

}  // namespace
}  // namespace totem::config
