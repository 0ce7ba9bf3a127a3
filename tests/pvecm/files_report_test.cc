// What pvecm status says about the files, and how saved files are put back.
#include "pvecm/conflict/files_report.h"

#include <gtest/gtest.h>

#include "pvecm/conflict/restore.h"
#include "tests/pvecm/fakes.h"
#include "totemctl/health/status_blocks.h"

namespace pvecm_test::files_report {
namespace {

using pvecm::SavedFile;

TEST(FilesReport, FollowsTheClassicStatusAndKeepsItsExitStatus) {
    Program program;
    program.configured();
    ASSERT_EQ(program.run({"status"}), 0);
    const std::string classic = program.out;
    const std::string path = program.directory / "pve/.status";
    write_file(path, R"({"writable": true, "obstacle": "none"})");
    ASSERT_EQ(program.run({"status"}), 0);
    EXPECT_TRUE(
        program.out.starts_with(classic + "\nProblems\n--------\nThe running cfsd on pve1"));
    write_file(path, R"({"writable": false, "obstacle": "insufficient", "waiting_for": [2]})");
    ASSERT_EQ(program.run({"status"}), 0);
    EXPECT_TRUE(program.out.starts_with(classic));
    EXPECT_NE(program.out.find("Waiting for:      node 2\nWhat to do: "), std::string::npos);
    write_file(path, "{");
    ASSERT_EQ(program.run({"status", "--json"}), 0);
    EXPECT_NE(program.out.find(R"("reason": "no-answer")"), std::string::npos) << program.out;
}

TEST(FilesReport, LeavesOutSetsWithoutFiles) {
    totemctl::health::Snapshot snapshot;
    snapshot.files = {.writable = true, .saved = {{"abc", 0, 0, {2}}, {"def", 0, 1, {2}}}};
    snapshot.health.problems = {{health::Cause::kSavedChanges}};
    const std::string text = status_blocks(snapshot);
    EXPECT_NE(text.find("Set def:          1 file on node 2"), std::string::npos) << text;
    EXPECT_EQ(text.find("abc"), std::string::npos);
}

TEST(FilesReport, EscapesControlCharactersInNames) {
    EXPECT_EQ(pvecm::printable_path("/a b\n\x1b[2J"), "/a b\\x0a\\x1b[2J");
    EXPECT_EQ(pvecm::printable_path("\u009b2J \u00db"), "\\xc2\\x9b2J \u00db");
}

TEST(RestoreFiles, TheQuestionCountsDeletionsAndNamesGuests) {
    std::vector<SavedFile> files{{{"/nodes/a/lxc/100.conf", "file"}, SavedFile::kDiffers},
                                 {{"/nodes/c/lxc/102.conf", "file"}, SavedFile::kMissing},
                                 {{"/corosync.conf", "removed"}, SavedFile::kPresent},
                                 {{"/nodes/b/lxc/103.conf", "removed"}, SavedFile::kSame}};
    EXPECT_EQ(pvecm::replacement_question(files), "Replace these current files?");
    for (const char* path : {"/nodes/b", "/nodes/b/lxc/102.conf", "/nodes/b/qemu-server/101.conf",
                             "/nodes/d/lxc/99.conf", "/nodes/b/other/104.conf", "/lxc/105.conf"}) {
        files.push_back({{path, "removed"}, SavedFile::kPresent});
    }
    EXPECT_EQ(pvecm::replacement_question(files),
              "Files and directories that would be deleted: 6\n"
              "Guests that would be deleted: 99 on d, 101 on b\n"
              "Guests that would move, or be replaced by another with their id: 102 from b to c\n"
              "Replace or delete these current files?");
}

TEST(RestoreFiles, NeverReplacesAFileThatAppearedMeanwhile) {
    const Directory directory;
    write_file(directory / "tree/a", "newer");
    pvecm::FileWriter writer(directory / "tree", pvecm::FileWriter::Target::kMount);
    const pvecm::RestoreOptions options{
        .read = [](const auto& /*file*/) { return std::string("saved"); }};
    std::string results;
    for (const char* path : {"/../outside", "/a", "/b/c"}) {
        results += restore_file(writer, {{path, "file"}, SavedFile::kMissing}, options).result;
    }
    EXPECT_EQ(results, "failedfailedrestored");
    EXPECT_EQ(directory.files(), (std::vector<std::string>{"tree/a", "tree/b/c"}));
    EXPECT_EQ(read_file(directory / "tree/a"), "newer");
    EXPECT_EQ(read_file(directory / "tree/b/c"), "saved");
}

}  // namespace
}  // namespace pvecm_test::files_report
