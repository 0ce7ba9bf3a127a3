// Which calls are the steps of a save, and which wait for it. See FakeFiles::take_saves().
#include <unistd.h>

#include "tests/cfs/fuse/mounted.h"

namespace cfs::testing::saves_test {

class Saving : public Mounted {
  protected:
    void SetUp() override {
        Mounted::SetUp();
        remote_put("f", "old");
    }
};

TEST_F(Saving, OnlyTheCloseAfterAWriteWaits) {
    Open file(at("f"), O_WRONLY | O_CREAT | O_TRUNC);
    EXPECT_EQ(::close(::fcntl(file.fd(), F_DUPFD_CLOEXEC, 0)), 0);  // as a shell does
    EXPECT_EQ(files.take_saves(), "s");
    EXPECT_EQ(file.write("one") + file.write("two") + file.close(), 0);
    EXPECT_EQ(files.take_saves(), "ssc");
    EXPECT_EQ(get(at("f")), "onetwo");
}

TEST_F(Saving, OnlyAProcessThatHasWrittenWaits) {
    Open file(at("f"), O_WRONLY | O_TRUNC);
    EXPECT_EQ(file.write("one"), 0);
    EXPECT_EQ(as_user(0, 0, [] { return 0; }), 0);
    EXPECT_EQ(files.take_saves(), "ss");
    EXPECT_EQ(as_user(0, 0, [&] { return file.write("two"); }), 0);
    EXPECT_EQ(files.take_saves(), "sc");
    EXPECT_EQ(std::async(std::launch::async, [&] { return file.close(); }).get(), 0);
    EXPECT_EQ(files.take_saves(), "c");
}

TEST_F(Saving, ACreationBesideABackupBeginsASave) {
    EXPECT_EQ(rename("f", "f~") + put(at("f"), "new"), 0);
    EXPECT_EQ(files.take_saves(), "-ssc");
}

TEST_F(Saving, FtruncateBeginsASaveAndFsyncWaitsForIt) {
    Open file(at("f"), O_RDWR);
    EXPECT_EQ(file.write("before"), 0);
    EXPECT_EQ(::ftruncate(file.fd(), 0) + ::fsync(file.fd()), 0);
    EXPECT_EQ(file.pwrite("new", 0) + ::fsync(file.fd()), 0);
    EXPECT_EQ(files.take_saves(), "-scsc");
}

TEST_F(Saving, AppendsSynchronousWritesAndOtherOpenFilesWaitThemselves) {
    for (const int flag : {O_APPEND, O_SYNC, O_DSYNC}) {
        EXPECT_EQ(put(at("f"), "new", O_TRUNC | flag), 0);
        EXPECT_EQ(files.take_saves(), "s-");
    }
    const Open saved(at("f"), O_WRONLY | O_TRUNC);
    EXPECT_EQ(put(at("f"), "other", 0) + put(at("new"), "x"), 0);
    EXPECT_EQ(files.take_saves(), "s---");
}

TEST_F(Saving, CloseTellsOfASaveThatIsUncertain) {
    Open file(at("f"), O_WRONLY | O_TRUNC);
    EXPECT_EQ(file.write("new"), 0);
    files.refuse(Refusal::kNotWritable);
    EXPECT_EQ(file.close(), ETIMEDOUT);
    EXPECT_EQ(failures(), (Failures{{"/f", ETIMEDOUT}}));
}

}  // namespace cfs::testing::saves_test
