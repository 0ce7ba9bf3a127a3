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

TEST_F(Periods, AnythingElseIsRefused) {
    for (const char* text : {"", "2", "h", "-2h", "2 h", "2hours", "1.5h", "99999999999d", "02:03",
                             "2027-02-30", "2027-13-01", "2027-01-05 24:00", "2027-01-05 02",
                             "27-01-05", "05.01.2027", "2027-01-05T02:03:11Z", "tomorrow"}) {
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
