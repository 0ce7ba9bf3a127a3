// The model of files agrees with the tree whatever callers do, and its checker catches a replica
// that does something else than it was asked for, as all of them would alike.
#include <array>
#include <set>

#include "sim/workload/file_callers.h"
#include "tests/sim/file_history.h"

namespace sim {
namespace {

constexpr std::array<std::byte, 5> kBytes{std::byte{1}, std::byte{2}, std::byte{3}, std::byte{4},
                                          std::byte{5}};

// The callers of three nodes, who see what was done a few operations late.
void compare_model_with_tree(bool tools) {
    Options options;
    options.nodes = 3;
    options.files = {.on = true,
                     .callers = 2,
                     .think = 1ms,
                     .bytes_max = 1024,
                     .tools = tools,
                     .disk_wait = {},
                     .backlog_bytes_max = {}};
    options.files.follows_quorum = true;  // for Put
    std::vector<FileCallers> nodes;
    for (std::uint32_t node = 0; node < 3; ++node) {
        nodes.emplace_back(options, node).start(Instant{});
    }
    cfs::State state;
    cfs::TreeView seen = state.snapshot();
    FileModel model;
    std::set<cfs::Errno> answers;
    for (std::uint32_t turn = 1; turn <= (tools ? 10'000U : 30'000U); ++turn) {
        const Instant now{turn * 1ms};
        const std::uint32_t node = turn % 3;
        const auto act = nodes[node].act(now, seen, {});
        if (!act || !act->wish) {
            continue;
        }
        const cfs::Operation operation{
            {id_of(node), cfs::Life{1}, turn}, act->ticket, act->wish->change};
        const cfs::Outcome outcome = state.apply(1, operation).outcome;
        if (turn % 5 == 0) {
            static_cast<void>(state.take_batch());
            seen = state.snapshot();
        }
        ASSERT_EQ(model.apply(operation, {}, outcome.inode), outcome)
            << state.history().records().back().subject;
        ASSERT_EQ(model.difference(state.tree()), "");
        answers.insert(outcome.error);
        nodes[node].answered(now, {act->ticket, {}, outcome, 1});
    }
    for (const cfs::Errno error :
         {cfs::Errno::kOk, cfs::Errno::kNotFound, cfs::Errno::kAccess, cfs::Errno::kExists,
          cfs::Errno::kStale, cfs::Errno::kNotEmpty, cfs::Errno::kFileTooBig, cfs::Errno::kNoSpace,
          cfs::Errno::kInvalid, cfs::Errno::kNameTooLong}) {
        EXPECT_TRUE(answers.contains(error)) << static_cast<int>(error);
    }
}

TEST(FileModel, AgreesWithTheTreeWhateverCallersDo) { compare_model_with_tree(false); }
TEST(FileModel, AgreesWithTheTreeOnChmodAndRenamedDirectories) { compare_model_with_tree(true); }

// All nodes have one real state; what becomes of it may not be what was asked for.
class WorkingReplica : public FileTale {
  public:
    WorkingReplica() {
        for (std::uint32_t node = 0; node < 3; ++node) {
            start(node);
        }
        open(1);
        file_ = perform(cfs::Create{cfs::kRootInode, "file", true});
        perform(cfs::Write{file_, {{0, kBytes}}});
        other_ = perform(cfs::Create{cfs::kRootInode, "other", true});
    }
    cfs::Inode perform(const cfs::Change& asked) { return perform(asked, asked); }
    cfs::Inode perform(const cfs::Change& asked, const cfs::Change& done,
                       std::vector<OpenFile> opened = {}) {
        auto wish = std::make_shared<FileWish>();
        wish->change = asked;
        wish->opened = std::move(opened);
        const std::uint64_t ticket = ask(0, wish);
        const cfs::OperationId id{id_of(0), cfs::Life{1}, ticket};
        const cfs::Inode inode = state_.apply(1, {id, ticket, done}).outcome.inode;
        for (std::uint32_t node = 0; node < 3; ++node) {
            tell(node, state_.history().records().back());
        }
        return inode;
    }
    void look(const cfs::TreeView& tree) { publish(FileRead{at(0), 0, place(0), &tree}); }
    void look() { look(state_.tree()); }
    void settle() { publish(FilesSettled{at(0), 0b111, place(0), true, &state_.tree()}); }

    // Node 1 goes back to an earlier state, and saves these entries.
    void go_back(const FilePlace& earlier, std::vector<cfs::AsideEntry> saved) {
        cfs::Batch batch;
        cfs::Record& last = batch.records.emplace_back();
        last.position = earlier.position;
        last.state = earlier.digest;
        batch.aside.emplace().entries = std::move(saved);
        publish(FileAdopted{at(0), place(0), earlier, 0b111, 1, &batch});
    }

    // So many changes that no model of the present state stays at hand.
    void grow_old() {
        for (std::uint32_t count = 0; count < 10'000; ++count) {
            perform(cfs::SetTime{other_, count});
        }
    }

    [[nodiscard]] cfs::TreeView snapshot() { return state_.snapshot(); }
    [[nodiscard]] cfs::Inode file() const { return file_; }
    [[nodiscard]] cfs::Inode other() const { return other_; }

  private:
    cfs::State state_;
    cfs::Inode file_{}, other_{};
};

TEST(FileContent, IsSilentWhenWhatWasAskedForIsDone) {
    WorkingReplica h;
    h.perform(cfs::Truncate{h.file(), 3});
    h.perform(cfs::Rename{cfs::kRootInode, "file", cfs::kRootInode, "other"});
    h.perform(cfs::Create{cfs::kRootInode, "other", true});
    h.look();
    h.settle();
    EXPECT_EQ(h.property(), "");
}

TEST(FileContent, KnowsPutAndItsStandIn) {
    WorkingReplica h;
    h.perform(cfs::Put{cfs::kRootInode, "file", inode_of_put(1), true, kBytes});
    h.perform(cfs::Put{cfs::kRootInode, "new", inode_of_put(2), false, kBytes});
    h.perform(cfs::Put{cfs::kRootInode, "other", inode_of_put(3), true}, cfs::kPutStandIn);
    h.settle();
    EXPECT_EQ(h.property(), "");
}

TEST(FileContent, CatchesAPutWithAnotherInodeOrFewerVersions) {
    const cfs::Put asked{cfs::kRootInode, "new", inode_of_put(1), true, kBytes};
    for (const cfs::Put& done : {cfs::Put{asked.parent, "new", inode_of_put(2), true, kBytes},
                                 cfs::Put{asked.parent, "new", asked.file, false, kBytes}}) {
        WorkingReplica h;
        h.perform(asked, done);
        EXPECT_EQ(h.property(), "S4");
    }
}

TEST(FileContent, FollowsAnOpenFileThroughARename) {
    WorkingReplica h;
    const OpenFile descriptor{h.file(), h.place(0), "/file"};
    const cfs::Append line{h.file(), kBytes};
    h.perform(cfs::Rename{cfs::kRootInode, "file", cfs::kRootInode, "other"});
    h.perform(line, line, {descriptor});
    h.perform(cfs::Unlink{cfs::kRootInode, "other"});
    h.perform(line, line, {descriptor});
    h.settle();
    EXPECT_EQ(h.property(), "");
}

// The descriptor of a file that is gone has the number that another file has now.
TEST(FileContent, CatchesAWriteThatReachesAnotherFileThanWasOpened) {
    WorkingReplica h;
    const OpenFile descriptor{h.other(), h.place(0), "/file"};
    const cfs::Append line{h.other(), kBytes};
    h.perform(cfs::Unlink{cfs::kRootInode, "file"});
    h.perform(line, line, {descriptor});
    EXPECT_EQ(h.property(), "S20");
}

TEST(FileContent, WantsEachDroppedChangeSaved) {
    const auto verdict = [](bool content, bool removal) {
        WorkingReplica h;
        const FilePlace fork = h.place(0);
        h.perform(cfs::Truncate{h.file(), 3});
        h.perform(cfs::Unlink{cfs::kRootInode, "other"});
        h.go_back(fork, {{content ? "/file" : "/a", h.snapshot().find(h.file())},
                         {removal ? "/other" : "/b", nullptr}});
        return h.property();
    };
    EXPECT_EQ(verdict(true, true), "");
    EXPECT_EQ(verdict(false, true), "S21");
    EXPECT_EQ(verdict(true, false), "S21");
}

TEST(FileContent, KnowsWhichFileWasOpenedLongAgo) {
    WorkingReplica h;
    const OpenFile descriptor{h.other(), h.place(0), "/file"};
    const cfs::Append line{h.other(), kBytes};
    h.perform(cfs::Unlink{cfs::kRootInode, "file"});
    h.grow_old();
    EXPECT_EQ(h.property(), "");
    h.perform(line, line, {descriptor});
    EXPECT_EQ(h.property(), "S20");
}

TEST(FileContent, KnowsTheBytesThatAReaderFarBehindMustSee) {
    for (const bool right : {true, false}) {
        WorkingReplica h;
        h.perform(cfs::Write{h.file(), {{1, std::span(kBytes).first(2)}}},
                  cfs::Write{h.file(), {{1, std::span(kBytes).subspan(right ? 0 : 1, 2)}}});
        h.perform(cfs::Create{cfs::kRootInode, "file", true});  // refused
        const FilePlace then = h.place(0);
        const cfs::TreeView tree = h.snapshot();
        h.grow_old();
        EXPECT_EQ(h.property(), "");
        h.publish(FileRead{History::at(2), 0, then, &tree});
        EXPECT_EQ(h.property(), right ? "" : "S4");
    }
}

TEST(FileContent, WantsAChangeSavedThatWasMadeLongAgo) {
    WorkingReplica h;
    const FilePlace fork = h.place(0);
    h.perform(cfs::Truncate{h.file(), 3});
    h.grow_old();
    h.go_back(fork, {});
    EXPECT_EQ(h.property(), "S21");
}

struct PlantedInContent {
    const char* name;
    const char* property;
    std::function<void(WorkingReplica&)> tell;
};

class PlantedContentBug : public ::testing::TestWithParam<PlantedInContent> {};

TEST_P(PlantedContentBug, IsCaught) {
    WorkingReplica h;
    ASSERT_EQ(h.property(), "");
    GetParam().tell(h);
    EXPECT_EQ(h.property(), GetParam().property);
}

INSTANTIATE_TEST_SUITE_P(
    Files, PlantedContentBug,
    ::testing::Values(
        PlantedInContent{"BytesDropped", "S3",
                         [](WorkingReplica& h) {
                             h.perform(cfs::Write{h.other(), {{0, kBytes}}},
                                       cfs::Truncate{h.other(), kBytes.size()});
                             h.settle();
                         }},
        PlantedInContent{"BytesDroppedAndRead", "S4",
                         [](WorkingReplica& h) {
                             h.perform(cfs::Write{h.other(), {{0, kBytes}}},
                                       cfs::Truncate{h.other(), kBytes.size()});
                             h.look();
                         }},
        PlantedInContent{
            "AppendedAtAnOldEnd", "S3",
            [](WorkingReplica& h) {
                h.perform(cfs::Append{h.file(), kBytes}, cfs::Write{h.file(), {{0, kBytes}}});
                h.settle();
            }},
        PlantedInContent{"CutToAnotherSize", "S3",
                         [](WorkingReplica& h) {
                             h.perform(cfs::Truncate{h.file(), 3}, cfs::Truncate{h.file(), 4});
                             h.settle();
                         }},
        PlantedInContent{"OldFileKeptByARename", "S3",
                         [](WorkingReplica& h) {
                             h.perform(
                                 cfs::Rename{cfs::kRootInode, "file", cfs::kRootInode, "other"},
                                 cfs::Unlink{cfs::kRootInode, "file"});
                             h.settle();
                         }},
        PlantedInContent{"MadeTwice", "S4",
                         [](WorkingReplica& h) {
                             h.perform(cfs::Create{cfs::kRootInode, "file", true},
                                       cfs::Create{cfs::kRootInode, "file", false});
                         }},
        PlantedInContent{"AFileTooBig", "S14",
                         [](WorkingReplica& h) {
                             h.perform(cfs::SetLimits{{.file_bytes_max = 3}});
                             h.perform(cfs::Write{h.other(), {{0, kBytes}}},
                                       cfs::Write{h.other(), {{0, cfs::Bytes(kBytes).first(3)}}});
                         }},
        PlantedInContent{
            "ALockOfTwo", "S12",
            [](WorkingReplica& h) {
                const cfs::Inode priv = h.perform(cfs::MakeDirectory{cfs::kRootInode, "priv"});
                const cfs::Inode locks = h.perform(cfs::MakeDirectory{priv, "lock"});
                const cfs::Inode lock = h.perform(cfs::MakeDirectory{locks, "a"});
                h.perform(cfs::MakeDirectory{locks, "a"}, cfs::SetTime{lock, ~0ULL});
            }},
        PlantedInContent{"AnotherAnswerThanItCameTo", "S4",
                         [](WorkingReplica& h) {
                             h.perform(cfs::Unlink{cfs::kRootInode, "file"});
                             for (std::uint32_t node = 0; node < 3; ++node) {
                                 h.store(node);
                             }
                             h.answer(0, h.last_ticket());
                         }},
        PlantedInContent{"AnOldSnapshot", "S4",
                         [](WorkingReplica& h) {
                             const cfs::TreeView old = h.snapshot();
                             h.perform(cfs::Truncate{h.file(), 3});
                             h.look(old);
                         }}),
    [](const auto& bug) { return bug.param.name; });

}  // namespace
}  // namespace sim
