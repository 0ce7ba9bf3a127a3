// The times that pvecm log reads, and the authors that it prints.
#include <cstdlib>
#include <ctime>

#include <gtest/gtest.h>

#include "pvecm/history/history_run.h"
#include "pvecm/history/period.h"

namespace history_text_test {

// NOLINTBEGIN(concurrency-mt-unsafe): no other thread runs
class Periods : public ::testing::Test {
  protected:
    void SetUp() override {
        const char* zone = std::getenv("TZ");
        zone_ = zone != nullptr ? std::optional<std::string>(zone) : std::nullopt;
        ::setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
        ::tzset();
    }
    void TearDown() override {
        zone_ ? ::setenv("TZ", zone_->c_str(), 1) : ::unsetenv("TZ");
        ::tzset();
    }

    // At noon on the day after clocks went forward.
    static std::string period(const char* text) {
        const auto found = pvecm::parse_period(text, 1806314400);
        return found ? pvecm::file_time_text(found->first) + " +" +
                           std::to_string(found->last - found->first)
                     : "none";
    }

  private:
    std::optional<std::string> zone_;
};
// NOLINTEND(concurrency-mt-unsafe)

TEST_F(Periods, AreLocalAndAsLongAsTheirLastUnit) {
    EXPECT_EQ(period("today"), "2027-03-29 00:00:00 +86399");
    EXPECT_EQ(period("yesterday"), "2027-03-28 00:00:00 +82799");
    EXPECT_EQ(period("2026-12-31"), "2026-12-31 00:00:00 +86399");
    EXPECT_EQ(period("2027-01-05 02:03"), "2027-01-05 02:03:00 +59");
    EXPECT_EQ(period("2027-07-05T02:03:11"), "2027-07-05 02:03:11 +0");
    EXPECT_EQ(period("90s"), "2027-03-29 11:58:30 +0");
    EXPECT_EQ(period("30m"), "2027-03-29 11:30:00 +0");
    EXPECT_EQ(period("2h"), "2027-03-29 10:00:00 +0");
    EXPECT_EQ(period("1w"), "2027-03-22 11:00:00 +0");
    EXPECT_EQ(period("4000000000w"), "1970-01-01 01:00:01 +0");
}

TEST_F(Periods, AnAgeIsReadAsByJournalctl) {
    for (const char* text : {"1h30m", "90min", "1.5h", "1h 30min", "1 hour 30 minutes ago",
                             "-1h30m", "5400 seconds ago", "090m"}) {
        EXPECT_EQ(period(text), "2027-03-29 10:30:00 +0") << text;
    }
    EXPECT_EQ(period("2 days ago"), "2027-03-27 11:00:00 +0");
    EXPECT_EQ(period("1M"), "2027-02-27 00:30:00 +0");
    EXPECT_EQ(period("+1h"), "2027-03-29 13:00:00 +0");
    EXPECT_EQ(period("now"), "2027-03-29 12:00:00 +0");
}

TEST_F(Periods, ADayOrYearThatIsLeftOutIsTheNearest) {
    EXPECT_EQ(period("09:08"), "2027-03-29 09:08:00 +59");
    EXPECT_EQ(period("yesterday 22:00"), "2027-03-28 22:00:00 +59");
    EXPECT_EQ(period("tomorrow"), "2027-03-30 00:00:00 +86399");
    EXPECT_EQ(period("Jan 09 14:40:00"), "2027-01-09 14:40:00 +0");
    EXPECT_EQ(period("Dec 31 23:00:00.123456"), "2026-12-31 23:00:00 +0");
}

TEST_F(Periods, AZoneIsObeyed) {
    for (const char* text : {"2027-01-05T01:03:11Z", "2027-01-05 01:03:11 UTC", "@1799110991",
                             "2027-01-05T02:03:11+01:00", "2027-01-04T20:03:11.5-0500",
                             "2027-01-05 06:33:11 +0530", "Tue 2027-01-05 02:03:11 CET"}) {
        EXPECT_EQ(period(text), "2027-01-05 02:03:11 +0") << text;
    }
    EXPECT_EQ(period("2027-01-05 UTC"), "2027-01-05 01:00:00 +86399");
}

TEST_F(Periods, TodayIsThatOfTheNamedZone) {
    constexpr std::time_t kLateInUtc = 1799191800;  // 2027-01-05 23:30 UTC, and the 6th here
    for (const char* text :
         {"23:30 UTC", "23:30Z", "today 18:30:00 -0500", "00:30 +0100", "00:30"}) {
        EXPECT_EQ(pvecm::parse_period(text, kLateInUtc)->first, std::uint64_t{kLateInUtc}) << text;
    }
}

TEST_F(Periods, ATimeThatOccursTwiceCoversBothUnlessItHasAZone) {
    EXPECT_EQ(period("2026-10-25 02:30:00"), "2026-10-25 02:30:00 +3600");
    EXPECT_EQ(period("2026-10-25 02:30:00 CEST"), period("2026-10-25T00:30:00Z"));
    EXPECT_EQ(pvecm::parse_period("2026-10-25 02:30:00 CET", 0)->first, 1792891800U);
}

TEST_F(Periods, AnythingElseIsRefused) {
    for (const char* text : {"", "2", "h", "5 ago", "1h30", "-1h ago", "1,5h", "1.2.3h", "1 mo",
                             "99999999999d", "@", "@1799110991000", "1799110991"}) {
        EXPECT_EQ(period(text), "none") << text;
    }
    for (const char* text :
         {"01/02/2027", "05.01.2027", "27-01-05", "2027-02-30", "2027-13-01", "2027-01", "Jan 2027",
          "Jan 09 2026", "Feb 30", "Mon 2027-01-05", "Friday", "last night"}) {
        EXPECT_EQ(period(text), "none") << text;
    }
    for (const char* text :
         {"2027-01-05 24:00", "2027-01-05 02", "2027-01-0502:03", "2:03 pm", "14.40", "10:00-12:00",
          "2027-01-05 10:00-12:00", "2027-03-28 02:30", "2027-01-05 02:03 IST",
          "2027-01-05 02:03 CEST", "2027-01-05 02:03 UTC+1", "2027-01-05T02:03+2500"}) {
        EXPECT_EQ(period(text), "none") << text;
    }
}

TEST(AuthorText, NamesTheUserAndThenTheTaskOrProgram) {
    using pvecm::history::author_text;
    EXPECT_EQ(author_text({}), "unknown");
    EXPECT_EQ(author_text({"nano", "anna"}), "anna, nano");
    EXPECT_EQ(author_text({"", "1000"}), "1000");
    EXPECT_EQ(author_text({"task UPID:a", "root", "ops@pve", "qmdestroy"}),
              "ops@pve, task qmdestroy");
    EXPECT_EQ(author_text({"qm", "anna", "root@pam"}), "root@pam (login anna), qm");
    EXPECT_EQ(author_text({"a\nb", "root", "\x1b[2J"}), "\\x1b[2J, a\\x0ab");
}

}  // namespace history_text_test
