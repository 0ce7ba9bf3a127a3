// The checkers keep the past in little room, and still report a violation that involves its start.
#include <cstdint>
#include <vector>

#include "sim/checkers/kept_change.h"
#include "sim/checkers/model_cache.h"
#include "tests/sim/file_history.h"

namespace sim {
namespace {

constexpr std::uint32_t kLongAgo = 5000;  // messages or writes

class LongRing : public History {
  public:
    // Message 4 is safe. Only `holders` have had it, and `deliverers` have delivered it.
    LongRing(NodeMask holders, NodeMask deliverers) {
        form();
        originate(0, kFirst, 4, Guarantee::kSafe);
        for (std::uint32_t node = 0; node < 3; ++node) {
            if ((holders & mask_of(node)) != 0) {
                hold(node, kFirst, 4);
            }
        }
        for (std::uint32_t node = 0; node < 3; ++node) {
            if ((deliverers & mask_of(node)) != 0) {
                deliver(node, 0, kFirst, 4, Guarantee::kSafe);
            }
        }
        for (std::uint32_t seq = 5; seq < kLongAgo; ++seq) {
            originate(0, kFirst, seq);
        }
        EXPECT_EQ(property(), "");
    }
};

TEST(OldMessage, KeepsItsNumber) {
    LongRing h(0b111, 0b111);
    h.originate(1, kFirst, 4);
    EXPECT_EQ(h.property(), "E1.3");
}

TEST(OldMessage, KeepsItsContent) {
    LongRing h(0b111, 0b011);
    h.publish(Delivered{History::at(2), kFirst, Seq{4}, id_of(0), Guarantee::kSafe, 1, 100});
    EXPECT_EQ(h.property(), "E1.2");
}

TEST(OldMessage, IsNotDeliveredAgain) {
    LongRing h(0b111, 0b111);
    h.deliver(2, 0, kFirst, 4, Guarantee::kSafe);
    EXPECT_EQ(h.property(), "E1.4");
}

TEST(OldMessage, IsSafeOnlyOnceItsLastMemberHasIt) {
    for (const bool arrives : {false, true}) {
        LongRing h(0b011, 0);
        if (arrives) {
            h.hold(2, kFirst, 4);
        }
        h.deliver(0, 0, kFirst, 4, Guarantee::kSafe);
        EXPECT_EQ(h.property(), arrives ? "" : "E7.1");
    }
}

TEST(OldMessage, IsStillOwedToAMemberThatHasLagged) {
    LongRing h(0b111, 0b011);
    h.transitional(2, RingId{NodeId{3}, 12}, 0b100, 0b011);
    h.regular(2, RingId{NodeId{3}, 12}, 0b100);
    EXPECT_EQ(h.property(), "E7.1");
}

TEST(Ledger, TakesMoreMessagesInOneRingThanItWouldInOneJump) {
    Ledger ledger(Seq{0});
    const auto takes = [&ledger](std::uint32_t number) {
        ledger.on(Originated{.where = History::at(0), .ring = kFirst, .seq = Seq{number}});
        return ledger.find(kFirst, Seq{number}).has_value();
    };
    EXPECT_FALSE(takes(4'200'000));
    EXPECT_TRUE(takes(100'000));
    EXPECT_TRUE(takes(4'200'000));
}

// The third node is away from the start.
class LongAbsence : public FileTale {
  public:
    LongAbsence() {
        form_files();
        crash(2);
        for (std::uint32_t count = 0; count <= kLongAgo; ++count) {
            write(count % 2, 0b011);
        }
        EXPECT_EQ(property(), "");
    }
    [[nodiscard]] std::uint64_t first_missed() const { return last_ticket() - kLongAgo; }
};

TEST(OldWrite, DoesNotHappenAgain) {
    LongAbsence h;
    h.apply(0, h.first_missed());
    EXPECT_EQ(h.property(), "S6");
}

TEST(OldWrite, IsNotLostToANodeThatWasAwayEverSince) {
    LongAbsence h;
    h.start(2);
    h.adopt(0, h.place(2));
    EXPECT_EQ(h.property(), "S3");
}

TEST(KeptChange, GivesBackEveryNameAndByte) {
    std::vector<std::byte> counted(3000);
    std::vector<std::byte> wild(3000);
    for (std::size_t at = 0; at < counted.size(); ++at) {
        counted[at] = static_cast<std::byte>(at < 8 ? 255 : at % 251);
        wild[at] = static_cast<std::byte>(mix(at));
    }
    const std::vector<std::byte> zeros(70'000);
    const std::vector<std::byte> high(9, std::byte{255});
    const cfs::Write write{cfs::Inode{7},
                           {{0, counted}, {5000, wild}, {9000, {}}, {9001, high}, {9100, zeros}}};
    KeptChange::Room room;
    const auto written = std::get<cfs::Write>(KeptChange(write).unpack(room));
    ASSERT_EQ(written.ranges.size(), write.ranges.size());
    for (std::size_t i = 0; i < write.ranges.size(); ++i) {
        EXPECT_EQ(written.ranges[i].offset, write.ranges[i].offset);
        EXPECT_TRUE(std::ranges::equal(written.ranges[i].data, write.ranges[i].data)) << i;
    }
    const auto moved = std::get<cfs::Move>(KeptChange(cfs::Move{{}, "abc", {}, "f"}).unpack(room));
    EXPECT_EQ(moved.name, "abc");
    EXPECT_EQ(moved.new_name, "f");
}

TEST(ModelCache, KeepsFewModelsAndOneNearEveryAge) {
    constexpr std::uint32_t kSteps = 100'000;
    ModelCache cache;
    const auto model = std::make_shared<FileModel>();
    for (std::uint32_t step = 1; step <= kSteps; ++step) {
        cache.add(FileLedger::Ref{step}, model);
    }
    EXPECT_LT(model.use_count(), 600);
    std::uint32_t way = 0;
    for (std::uint32_t step = 0; step <= kSteps; ++step) {
        way = cache.find(FileLedger::Ref{step}) != nullptr ? 0 : way + 1;
        ASSERT_LE(way, (kSteps - step) / 3) << step;
    }
}

}  // namespace
}  // namespace sim
