// What is in files, on a real mount: reading, writing, open files, limits (cfs.md sections 1, 3,
// 11).
#include <algorithm>
#include <array>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cfs/fuse/views.h"
#include "tests/cfs/fuse/mounted.h"

namespace cfs::testing {
namespace {

constexpr off_t kMiB = off_t{1} << 20;

class MountContent : public Mounted {
  protected:
    std::size_t count(const Change& kind) const {
        const auto kinds = files.kinds();
        return static_cast<std::size_t>(std::count(kinds.begin(), kinds.end(), kind.index()));
    }
};

TEST_F(MountContent, AWriteIsInTheTreeWhenItReturns) {
    for (const int flags : {0, O_SYNC, O_DSYNC}) {
        Open file(at("f"), O_RDWR | O_CREAT | O_TRUNC | flags);
        EXPECT_EQ(file.write("hello"), 0);
        EXPECT_EQ(files.content("f"), "hello");
        EXPECT_EQ(file.stat().st_size, 5);
        EXPECT_EQ(file.pwrite("!!", 8), 0);
        EXPECT_EQ(files.content("f"), std::string("hello\0\0\0!!", 10));
    }
}

TEST_F(MountContent, EachCallIsOneOperation) {
    {
        const Open file(at("tmp"), O_WRONLY | O_CREAT | O_TRUNC);
        EXPECT_EQ(file.write(std::string(4096, 'x')), 0);
        EXPECT_EQ(::ftruncate(file.fd(), 4000), 0);
        EXPECT_EQ(::fsync(file.fd()), 0);
    }
    EXPECT_EQ(rename("tmp", "f"), 0);
    EXPECT_EQ(files.kinds(), (std::vector{Change{Create{}}.index(), Change{Write{}}.index(),
                                          Change{Truncate{}}.index(), Change{Move{}}.index()}));
}

TEST_F(MountContent, WhoTakesALockNextReadsWhatWasWrittenUnderIt) {
    put(at("f"), "old");
    Open a(at("f"), O_RDWR);
    Open b(at("f"), O_RDWR);
    ASSERT_EQ(::flock(a.fd(), LOCK_EX), 0);
    EXPECT_EQ(a.write("of A"), 0);
    ASSERT_EQ(::flock(a.fd(), LOCK_UN), 0);
    ASSERT_EQ(::flock(b.fd(), LOCK_EX), 0);
    EXPECT_EQ(b.stat().st_size, 4);
    EXPECT_EQ(b.read_all(), "of A");
    EXPECT_EQ(b.write("of B"), 0);
    EXPECT_EQ(b.close(), 0);
    EXPECT_EQ(a.close(), 0);
    EXPECT_EQ(get(at("f")), "of B");
}

TEST_F(MountContent, TruncateAppendAndHoles) {
    EXPECT_EQ(put(at("f"), "0123456789"), 0);
    EXPECT_EQ(put(at("f"), "new"), 0);
    EXPECT_EQ(get(at("f")), "new");
    EXPECT_EQ(put(at("f"), "er", O_APPEND), 0);
    EXPECT_EQ(get(at("f")), "newer");
    EXPECT_EQ(truncate("f", 2), 0);
    EXPECT_EQ(get(at("f")), "ne");
    EXPECT_EQ(truncate("f", 4), 0);
    EXPECT_EQ(get(at("f")), std::string("ne\0\0", 4));
    EXPECT_EQ(truncate("missing", 4), ENOENT);
}

// cfs.md 11 row 3: this crashed whoever read it.
TEST_F(MountContent, AnEmptyFileGrowsToZeros) {
    EXPECT_EQ(put(at("new"), ""), 0);
    EXPECT_EQ(truncate("new", 100), 0);
    EXPECT_EQ(get(at("new")), std::string(100, '\0'));
    EXPECT_EQ(stat_of(at("new")).st_size, 100);
}

// cfs.md 11 row 4: offsets were cut to 32 bits.
TEST_F(MountContent, OffsetsHave64Bits) {
    put(at("f"), "first");
    constexpr off_t kFar = (off_t{1} << 32) + 5;
    EXPECT_EQ(truncate("f", kFar), EFBIG);
    Open file(at("f"), O_RDWR);
    EXPECT_EQ(file.pwrite("x", kFar - 5), EFBIG);
    EXPECT_EQ(errno_of_call([&] { return ::ftruncate(file.fd(), kFar); }), EFBIG);
    EXPECT_EQ(file.pwrite("x", (off_t{1} << 62)), EFBIG);
    EXPECT_EQ(file.close(), 0);
    EXPECT_EQ(get(at("f")), "first");
}

TEST_F(MountContent, AFileHoldsOneMebibyte) {
    const std::string text(static_cast<std::size_t>(kMiB) + 1, 'x');
    Open file(at("f"), O_RDWR | O_CREAT);
    EXPECT_EQ(::write(file.fd(), text.data(), text.size()), kMiB) << "as much as fits";
    EXPECT_EQ(file.pwrite("x", kMiB), EFBIG);
    EXPECT_EQ(::pwrite(file.fd(), "xyz", 3, kMiB - 1), 1);
    EXPECT_EQ(file.close(), 0);
    EXPECT_EQ(stat_of(at("f")).st_size, kMiB);
    EXPECT_EQ(truncate("f", kMiB + 1), EFBIG);
    EXPECT_EQ(truncate("f", kMiB), 0);
}

TEST_F(MountContent, TheTotalIsLimited) {
    Limits limits;
    limits.total_bytes_max = 10000;
    files.remote(SetLimits{limits});
    Open file(at("f"), O_RDWR | O_CREAT);
    EXPECT_EQ(file.write(std::string(10000, 'x')), 0);
    EXPECT_EQ(file.write("x"), ENOSPC);
    EXPECT_EQ(file.close(), 0);
    EXPECT_EQ(put(at("g"), "x"), ENOSPC);
    EXPECT_EQ(unlink("f"), 0);
    EXPECT_EQ(put(at("g"), "x"), 0);
}

TEST_F(MountContent, ALargeWriteIsSeveralOperations) {
    std::string text;
    for (int i = 0; text.size() < 700000; ++i) {
        text += std::to_string(i) + ' ';
    }
    const Open writer(at("f"), O_RDWR | O_CREAT);
    EXPECT_EQ(::write(writer.fd(), text.data(), text.size()), static_cast<ssize_t>(text.size()));
    EXPECT_EQ(count(Write{}), 3U);
    EXPECT_EQ(files.content("f"), text);
    EXPECT_EQ(put(at("g"), text.substr(0, std::size_t{252} * 1024), O_CREAT | O_APPEND), 0);
    EXPECT_EQ(count(Append{}), 1U);
}

TEST_F(MountContent, AnAppendLandsBehindWhatAnotherNodeAppendedMeanwhile) {
    put(at("f"), "0");
    files.hold();
    auto mine = std::async(std::launch::async, [&] { return put(at("f"), "mine", O_APPEND); });
    files.await_waiting(1);
    files.remote(Append{files.inode("f"), std::as_bytes(std::span("theirs", 6))});
    files.release();
    EXPECT_EQ(mine.get(), 0);
    EXPECT_EQ(get(at("f")), "0theirsmine");
    const Open later(at("f"), O_WRONLY);
    ASSERT_EQ(::fcntl(later.fd(), F_SETFL, O_APPEND), 0);
    EXPECT_EQ(later.write("!"), 0);
    EXPECT_EQ(get(at("f")), "0theirsmine!");
}

TEST_F(MountContent, AppendsOfManyAreAllThere) {
    put(at("log"), "");
    files.set_delay(std::chrono::microseconds(300));
    std::vector<std::thread> writers;
    for (int i = 0; i < 8; ++i) {
        writers.emplace_back([&, i] {
            for (int k = 0; k < 20; ++k) {
                EXPECT_EQ(put(at("log"), std::string(1, static_cast<char>('a' + i)), O_APPEND), 0);
            }
        });
    }
    for (std::thread& writer : writers) {
        writer.join();
    }
    const std::string text = get(at("log"));
    EXPECT_EQ(text.size(), 160U);
    for (int i = 0; i < 8; ++i) {
        EXPECT_EQ(std::count(text.begin(), text.end(), static_cast<char>('a' + i)), 20);
    }
}

TEST_F(MountContent, AnAppendingHandleIgnoresOffsets) {
    put(at("f"), "one");
    Open file(at("f"), O_RDWR | O_APPEND);
    EXPECT_EQ(file.pwrite("two", 0), 0);
    EXPECT_EQ(file.read_all(), "onetwo");
    remote_write("f", "ONE AND A HALF ");
    EXPECT_EQ(file.write("three"), 0);
    EXPECT_EQ(file.close(), 0);
    EXPECT_EQ(get(at("f")), "ONE AND A HALF three");
}

// cfs.md 11 row 17: nothing is hidden in the tree for an open file that was removed.
TEST_F(MountContent, ARemovedFileStaysForWhoHasItOpen) {
    put(at("f"), "old");
    Open reader(at("f"), O_RDONLY);
    Open writer(at("f"), O_RDWR);
    EXPECT_EQ(unlink("f"), 0);
    EXPECT_EQ(list(point).size(), 2U + cfs::views().size()) << "only what is always there";
    EXPECT_EQ(reader.read_all(), "old");
    EXPECT_EQ(reader.stat().st_nlink, 0U);
    EXPECT_EQ(writer.pwrite("more", 3), 0);
    EXPECT_EQ(::fsync(writer.fd()), 0);
    EXPECT_EQ(reader.read_all(), "oldmore");
    EXPECT_EQ(::ftruncate(writer.fd(), 1), 0);
    EXPECT_EQ(reader.read_all(), "o");
    EXPECT_EQ(writer.close(), 0);
    EXPECT_FALSE(files.has("f"));
    EXPECT_EQ(put(at("f"), "another"), 0);
    EXPECT_EQ(reader.read_all(), "o");
}

TEST_F(MountContent, WhoHasItOpenKeepsWhatWasReplaced) {
    put(at("f"), "old");
    Open reader(at("f"), O_RDONLY);
    std::array<char, 8> some{};
    EXPECT_EQ(::pread(reader.fd(), some.data(), 2, 0), 2);
    put(at("f.new"), "new");
    EXPECT_EQ(rename("f.new", "f"), 0);
    EXPECT_EQ(reader.read_all(), "old");
    EXPECT_EQ(get(at("f")), "new");
    put(at("g"), "newer");
    files.remote(Rename{kRootInode, "g", kRootInode, "f"});
    EXPECT_EQ(get(at("f")), "newer");
    EXPECT_EQ(reader.read_all(), "old");
}

TEST_F(MountContent, WhatAnotherNodeRemovedCannotBeWritten) {
    put(at("f"), "old");
    const Open file(at("f"), O_RDWR);
    files.refuse(Refusal::kBusy);
    EXPECT_EQ(unlink("f"), EBUSY) << "so it is not this node that removes it";
    files.refuse(Refusal::kNone);
    files.remote(Unlink{kRootInode, "f"});
    EXPECT_EQ(file.write("lost"), ESTALE);
    EXPECT_EQ(errno_of_call([&] { return ::ftruncate(file.fd(), 1); }), ESTALE);
    EXPECT_EQ(file.read_all(), "old");
    // Removed while the write is on its way.
    put(at("g"), "old");
    files.hold();
    auto sent = std::async(std::launch::async, [&] { return put(at("g"), "lost", 0); });
    files.await_waiting(1);
    files.remote(Unlink{kRootInode, "g"});
    files.release();
    EXPECT_EQ(sent.get(), ESTALE);
    EXPECT_EQ(failures().back(), (std::pair{std::string("/g"), ESTALE}));
}

// The kernel checks permissions between looking a name up and opening what it found.
TEST_F(MountContent, AReplacedFileKeepsItsMode) {
    mkdir("priv");
    for (const auto& [path, mode] : {std::pair{"f", 0640U}, std::pair{"priv/f", 0600U}}) {
        put(at(path), "old");
        const Open old(at(path), O_RDONLY);
        put(at("new"), "new");
        EXPECT_EQ(rename("new", path), 0);
        struct statx fresh {};
        ASSERT_EQ(::statx(old.fd(), "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_MODE, &fresh),
                  0);
        EXPECT_EQ(fresh.stx_mode & ALLPERMS, mode);
    }
}

TEST_F(MountContent, AnotherUserCanAlwaysReadAFileThatIsReplaced) {
    put(at("f"), "first");
    std::atomic<bool> stop{false};
    std::thread replacer([&] {
        while (!stop) {
            put(at("f.new"), "text");
            rename("f.new", "f");
        }
    });
    const std::string path = at("f");
    const auto read_often = [&path] {
        int error = 0;
        for (int i = 0; i < 2000 && error == 0; ++i) {
            error = Open(path, O_RDONLY).error();
        }
        return error;
    };
    EXPECT_EQ(as_user(33, kGroup, read_often), 0);
    stop = true;
    replacer.join();
}

// The kernel looks a name up and opens what it found in two steps.
TEST_F(MountContent, AFileThatIsReplacedAllTheTimeCanAlwaysBeOpened) {
    put(at("f"), "0");
    std::atomic<bool> stop{false};
    std::thread replacer([&] {
        for (int i = 1; i <= 3000; ++i) {
            put(at("f.new"), std::to_string(i));
            rename("f.new", "f");
        }
        stop = true;
    });
    int reads = 0;
    int last = 0;
    while (!stop) {
        const std::string text = get(at("f"));
        ASSERT_FALSE(text.empty() || text.front() == '!') << text << " after " << reads;
        ASSERT_GE(std::stoi(text), last) << "went back";
        last = std::stoi(text);
        ++reads;
    }
    replacer.join();
    EXPECT_GT(reads, 100);
}

TEST_F(MountContent, MappingsLocksAndFallocate) {
    put(at("f"), "mapped");
    Open file(at("f"), O_RDWR);
    Open reader(at("f"), O_RDONLY);
    const auto map = [](int fd, int protection, int flags) {
        errno = 0;
        void* address = ::mmap(nullptr, 4096, protection, flags, fd, 0);
        const std::string text = address == MAP_FAILED ? std::to_string(errno)
                                                       : std::string(static_cast<char*>(address));
        if (address != MAP_FAILED) {
            ::munmap(address, 4096);
        }
        return text;
    };
    EXPECT_EQ(map(file.fd(), PROT_READ | PROT_WRITE, MAP_SHARED), std::to_string(ENODEV));
    EXPECT_EQ(map(reader.fd(), PROT_READ, MAP_PRIVATE), "mapped");
    EXPECT_EQ(map(file.fd(), PROT_READ, MAP_PRIVATE), "mapped");
    EXPECT_EQ(::flock(file.fd(), LOCK_EX | LOCK_NB), 0);
    EXPECT_EQ(errno_of_call([&] { return ::flock(reader.fd(), LOCK_EX | LOCK_NB); }), EWOULDBLOCK);
    struct flock range {};
    range.l_type = F_WRLCK;
    EXPECT_EQ(::fcntl(file.fd(), F_SETLK, &range), 0);
    EXPECT_EQ(::posix_fallocate(file.fd(), 0, 100), 0);
    EXPECT_EQ(::fdatasync(file.fd()), 0);
    EXPECT_EQ(file.close(), 0);
    EXPECT_EQ(get(at("f")).size(), 100U);
    const Open directory(point, O_RDONLY | O_DIRECTORY);
    EXPECT_EQ(::fsync(directory.fd()), 0);
    const Open direct(at("f"), O_RDONLY | O_DIRECT);
    EXPECT_EQ(direct.error(), 0);
    EXPECT_EQ(direct.read_all().size(), 100U);
}

TEST_F(MountContent, SeekingKnowsWhatWasWritten) {
    Open file(at("f"), O_RDWR | O_CREAT);
    EXPECT_EQ(file.write("12345"), 0);
    EXPECT_EQ(::lseek(file.fd(), 0, SEEK_END), 5);
    EXPECT_EQ(::lseek(file.fd(), -2, SEEK_END), 3);
}

// As processes do that inherited it: each writes, and closes its own copy.
TEST_F(MountContent, ManyWritersOfOneDescriptor) {
    for (const int flags : {0, O_APPEND}) {
        const Open file(at("f"), O_WRONLY | O_CREAT | O_TRUNC | flags);
        std::vector<std::thread> writers;
        for (int i = 0; i < 8; ++i) {
            writers.emplace_back([&] {
                for (int k = 0; k < 100; ++k) {
                    ASSERT_EQ(file.write("line\n"), 0);
                    const int copy = ::dup(file.fd());
                    ASSERT_EQ(::close(copy), 0);
                }
            });
        }
        for (std::thread& writer : writers) {
            writer.join();
        }
        EXPECT_EQ(get(at("f")).size(), 8U * 100 * 5) << flags;
    }
}

TEST_F(MountContent, SixteenWritersAtOnce) {
    mkdir("d");
    std::vector<std::thread> writers;
    for (int i = 0; i < 16; ++i) {
        writers.emplace_back([&, i] {
            const std::string name = "d/" + std::to_string(i);
            for (int k = 0; k < 50; ++k) {
                const std::string text(static_cast<std::size_t>(k) * 97 + 1,
                                       static_cast<char>('a' + i));
                ASSERT_EQ(put(at(name + ".tmp"), text, O_CREAT | O_EXCL), 0);
                ASSERT_EQ(rename(name + ".tmp", name), 0);
                ASSERT_EQ(get(at(name)), text);
            }
        });
    }
    for (std::thread& writer : writers) {
        writer.join();
    }
    EXPECT_EQ(list(at("d")).size(), 18U);
}

}  // namespace
}  // namespace cfs::testing
