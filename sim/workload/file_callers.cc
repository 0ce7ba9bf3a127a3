#include "sim/workload/file_callers.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "sim/model/profile.h"
#include "sim/model/random.h"
#include "sim/workload/any_change.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using std::chrono::milliseconds;

constexpr std::uint32_t kDirectories = 3;
constexpr std::uint32_t kFiles = 4;
constexpr std::uint32_t kLocks = 2;
constexpr std::uint32_t kGuests = 2;
constexpr const char* kLockDirectory = "/priv/lock";
constexpr std::chrono::seconds kLockLifetime{120};
constexpr std::uint64_t kBlock = std::uint64_t{16} * 1024;
// The time between two tries of a probe.
constexpr milliseconds kProbeAgain{200};

std::string numbered(const char* stem, std::uint32_t number) {
    return totem::text("{}{}", stem, number);
}

// Of something new: now and then one that nothing may have there.
std::string some_name(std::uint64_t h) {
    constexpr std::array<std::string_view, 7> kOdd{
        "", ".", "..", "f0/f1", ".members", "local", "longer_than_some_limits"};
    const std::uint32_t odd = below(mix(h), 8);
    if (chance(h, 970)) {
        return numbered("f", below(mix(h + 1), kFiles));
    }
    return odd < kOdd.size() ? std::string(kOdd.at(odd)) : std::string(300, 'f');
}

}  // namespace

FileCallers::FileCallers(const Options& options, std::uint32_t node)
    : options_(&options),
      node_(node),
      reads_only_((options.files.readers & mask_of(node)) != 0),
      callers_(options.files.callers + 1) {}

void FileCallers::start(Instant now) {
    for (std::uint32_t i = 0; i < callers_.size(); ++i) {
        Caller& caller = callers_[i];
        const std::uint64_t h = draw(options_->seed, Purpose::kFiles, (node_ << 8U) | i, ++acts_);
        caller = {.due = now + options_->files.think * below(h, 1000) / 1000};
    }
}

void FileCallers::hurry(Instant now, std::uint32_t calls) {
    hurried_ = calls;
    for (Caller& caller : callers_) {
        caller.due = std::min(caller.due, now);
    }
}

void FileCallers::probe(Instant now) {
    ++probes_;
    callers_.back().due = now;
}

std::optional<Instant> FileCallers::due() const {
    std::optional<Instant> due;
    for (const Caller& caller : callers_) {
        const bool probes = &caller == &callers_.back();
        if (caller.ticket == 0 && (probes ? !probes_done() : !stopped_)) {
            due = due ? std::min(*due, caller.due) : caller.due;
        }
    }
    return due;
}

std::optional<FileCallers::Act> FileCallers::act(Instant now, const cfs::TreeView& tree,
                                                 const FilePlace& place) {
    tree_ = &tree;
    place_ = place;
    for (std::uint32_t i = 0; i < callers_.size(); ++i) {
        Caller& caller = callers_[i];
        const bool probes = i + 1 == callers_.size();
        if (caller.ticket != 0 || caller.due > now || (probes ? probes_done() : stopped_)) {
            continue;
        }
        const std::uint64_t h = draw(options_->seed, Purpose::kFiles, (node_ << 8U) | i, ++acts_);
        const Latency think{options_->files.think / 8, options_->files.think, Tail::kExponential};
        hurried_ -= hurried_ > 0 ? 1 : 0;
        const Duration pause = hurried_ > 0 ? Duration{} : sample(think, mix(h));
        caller.due = now + std::max(Duration{milliseconds{1}}, pause);
        Act act{i, 0, nullptr};
        wish_ = std::make_shared<FileWish>();
        Request change;
        if (probes) {
            change = probe_file();
        } else if (now < idle_until_) {
            change = use_lock(mix(h + 2));
        } else if (!reads_only_ && chance(mix(h + 1), 700)) {
            change = choose(caller, mix(h + 2));
        }
        if (change) {
            caller.ticket = kTickets * (node_ + 1) + ++tickets_;
            act.ticket = caller.ticket;
            wish_->change = std::move(*change);
            act.wish = wish_;
        }
        return act;
    }
    return std::nullopt;
}

std::optional<std::uint32_t> FileCallers::answered(Instant now, const cfs::Answer& answer) {
    const auto found = std::ranges::find(callers_, answer.ticket, &Caller::ticket);
    if (answer.ticket == 0 || found == callers_.end()) {
        return std::nullopt;
    }
    found->ticket = 0;
    const bool done =
        answer.refusal == cfs::Refusal::kNone && answer.outcome.error == cfs::Errno::kOk;
    if (&*found == &callers_.back()) {
        const bool no_inode =
            answer.refusal == cfs::Refusal::kNone && answer.outcome.error == cfs::Errno::kNoSpace;
        probes_done_ = done || no_inode ? probes_ : probes_done_;
        found->due = now + kProbeAgain;
    } else if (!done) {
        found->replace = Replace::kNone;
    } else if (found->replace != Replace::kNone) {
        found->due = now;
    }
    const auto descriptor = std::exchange(found->in_use, std::nullopt);
    if (descriptor && answer.outcome.error == cfs::Errno::kStale) {
        found->descriptors.at(*descriptor).reset();
    }
    return static_cast<std::uint32_t>(found - callers_.begin());
}

// ---- paths and bytes ----------------------------------------------------------------------------

// Null when nothing is there. Otherwise the request notes which file the caller means by its inode.
cfs::EntryRef FileCallers::open(const std::string& path) {
    cfs::EntryRef entry = tree_->resolve(path);
    if (entry) {
        wish_->opened.push_back({entry->inode, place_, path});
    }
    return entry;
}

// One of the few that exists, or the root.
std::string FileCallers::some_directory(std::uint64_t h) const {
    std::string path = numbered("/d", below(h, kDirectories + 1));
    const cfs::EntryRef found = tree_->resolve(path);
    return found && found->is_directory() ? path : "";
}

// Makes the first missing directory on the way to `path`.
FileCallers::Request FileCallers::make_missing(const std::string& path) {
    for (std::size_t begin = 0; begin < path.size();) {
        const std::size_t end = std::min(path.find('/', begin + 1), path.size());
        if (!tree_->resolve(path.substr(0, end))) {
            wish_->name = path.substr(begin + 1, end - begin - 1);
            wish_->lock = path.substr(0, end) == kLockDirectory;
            return cfs::MakeDirectory{open(path.substr(0, begin))->inode, wish_->name};
        }
        begin = end;
    }
    return std::nullopt;
}

// The bytes begin with the ticket that this request will get.
cfs::Bytes FileCallers::data(std::uint64_t h, std::uint32_t bytes) {
    const std::uint64_t ticket = next_ticket();
    wish_->data.resize(sizeof(ticket) + bytes);
    for (std::size_t at = 0; at < wish_->data.size(); ++at) {
        wish_->data[at] = static_cast<std::byte>(((h + at) % 251) & 0xFFU);
    }
    std::memcpy(wish_->data.data(), &ticket, sizeof(ticket));
    return wish_->data;
}

// ---- calls --------------------------------------------------------------------------------------

cfs::Change FileCallers::probe_file() {
    wish_->name = numbered("probe", node_);
    return cfs::Create{open("")->inode, wish_->name, false};
}

FileCallers::Request FileCallers::choose(Caller& caller, std::uint64_t h) {
    const std::uint32_t what = below(h, 100);
    if (caller.replace != Replace::kNone || what < 6) {
        return replace_file(caller, mix(h));
    }
    if ((options_->files.follows_quorum || options_->files.older != 0) && chance(mix(h + 10), 60)) {
        return put_file(mix(h + 11));
    }
    if (options_->files.tools && chance(mix(h + 1), 450)) {
        return chance(mix(h + 9), 500) ? use_tools(mix(h + 2)) : move_guest(mix(h + 2));
    }
    if (options_->files.large && chance(mix(h + 3), 120)) {
        return use_large_file(mix(h + 4));
    }
    if (options_->files.many && chance(mix(h + 5), 450)) {
        return use_many_files(mix(h + 6));
    }
    if (options_->files.anywhere && chance(mix(h + 7), 350)) {
        return any_change(*tree_, place_, mix(h + 8), next_ticket(), *wish_);
    }
    if (what < 32) {
        return open_and_change(caller, mix(h));
    }
    if (what < 52) {
        return use_descriptor(caller, mix(h));
    }
    if (what < 78) {
        return change_names(mix(h));
    }
    if (what < 86) {
        return move_guest(mix(h));
    }
    if (what < 98) {
        const Request missing = make_missing(kLockDirectory);
        return missing ? missing : use_lock(mix(h));
    }
    return set_limits(mix(h));
}

cfs::Change FileCallers::change_names(std::uint64_t h) {
    const cfs::Inode directory = open(some_directory(mix(h + 1)))->inode;
    const cfs::Inode other = open(some_directory(mix(h + 2)))->inode;
    const std::uint32_t what = below(h, 100);
    if (what < 40) {
        wish_->name = some_name(mix(h + 3));
        return cfs::Create{directory, wish_->name, chance(mix(h + 5), 700)};
    }
    wish_->name = numbered("f", below(mix(h + 3), kFiles));
    wish_->other_name = some_name(mix(h + 4));
    if (what < 58) {
        return cfs::Rename{directory, wish_->name, other, wish_->other_name};
    }
    if (what < 68) {
        return cfs::RenameExclusive{directory, wish_->name, other, wish_->other_name};
    }
    if (what < 80) {
        return cfs::Unlink{directory, wish_->name};
    }
    wish_->name = numbered("d", below(mix(h + 6), kDirectories));
    if (what < 91) {
        return cfs::MakeDirectory{open("")->inode, wish_->name};
    }
    if (what < 94) {
        wish_->other_name = numbered("d", below(mix(h + 7), kDirectories));
        return cfs::Rename{directory, wish_->name, other, wish_->other_name};
    }
    return cfs::RemoveDirectory{open("")->inode, wish_->name};
}

// chmod and mv of whatever the other calls have made, guests' directories and locks included.
FileCallers::Request FileCallers::use_tools(std::uint64_t h) {
    static constexpr std::array<std::string_view, 16> kPaths{
        "/d0",           "/d1",           "/d2",          "/d0/d1", "/d0/d1/d2", "/d1/lxc",
        "/d2/lock",      "/f0",           "/d0/f1",       "/nodes", "/nodes/n0", "/nodes/n1",
        "/nodes/n0/lxc", "/nodes/n1/lxc", kLockDirectory, "/priv"};
    const std::string from(kPaths.at(below(mix(h + 1), kPaths.size())));
    const std::string to(kPaths.at(below(mix(h + 2), kPaths.size())));
    const cfs::EntryRef source = open(from);
    const cfs::EntryRef new_parent = open(to.substr(0, to.rfind('/')));
    if (!source || !new_parent) {
        return std::nullopt;
    }
    if (chance(h, 250)) {
        return cfs::SetOwnerOnly{source->inode, !source->owner_only};
    }
    wish_->name = source->name;
    wish_->other_name = to.substr(to.rfind('/') + 1);
    return cfs::Move{open(from.substr(0, from.rfind('/')))->inode, wish_->name, new_parent->inode,
                     wish_->other_name, chance(mix(h + 3), 200)};
}

// Creates the file if it is missing. Half of the time the descriptor stays open.
cfs::Change FileCallers::open_and_change(Caller& caller, std::uint64_t h) {
    wish_->name = numbered("f", below(mix(h + 1), kFiles));
    const std::string directory = some_directory(mix(h + 2));
    const cfs::EntryRef file = open(directory + "/" + wish_->name);
    if (!file || file->is_directory()) {
        return cfs::Create{open(directory)->inode, wish_->name, false};
    }
    const auto slots = static_cast<std::uint32_t>(caller.descriptors.size());
    if (const std::uint32_t slot = below(mix(h + 3), 2 * slots); slot < slots) {
        caller.descriptors.at(slot) = wish_->opened.back();
    }
    return change_content(file->inode, mix(h + 4));
}

FileCallers::Request FileCallers::use_descriptor(Caller& caller, std::uint64_t h) {
    const std::size_t slot = below(h, static_cast<std::uint32_t>(caller.descriptors.size()));
    const auto& descriptor = caller.descriptors.at(slot);
    if (!descriptor) {
        return open_and_change(caller, mix(h));
    }
    caller.in_use = slot;
    wish_->opened.push_back(*descriptor);
    return change_content(descriptor->inode, mix(h));
}

cfs::Change FileCallers::change_content(cfs::Inode file, std::uint64_t h) {
    const std::uint32_t what = below(h, 100);
    if (what < 15) {
        return cfs::Truncate{file, below(mix(h + 1), 3000)};
    }
    if (what < 20) {
        return cfs::SetTime{file, below(mix(h + 1), 1000)};
    }
    if (what < 60) {
        return cfs::Append{file, data(h, below(mix(h + 1), 80))};
    }
    const std::uint32_t bytes = 2 * options_->files.bytes_max >> below(mix(h + 1), 7);
    return cfs::Write{file, {{below(mix(h + 2), 4) * std::uint64_t{700}, data(h, bytes)}}};
}

// All nodes use the same name for the temporary file, as careless programs do.
FileCallers::Request FileCallers::replace_file(Caller& caller, std::uint64_t h) {
    wish_->name = "new";
    const Replace call = std::exchange(caller.replace, Replace::kNone);
    if (call == Replace::kNone) {
        caller.directory = some_directory(h);
        caller.replace = Replace::kWrite;
        return cfs::Create{open(caller.directory)->inode, wish_->name, false};
    }
    const cfs::EntryRef file = open(caller.directory + "/" + wish_->name);
    if (!file) {
        return std::nullopt;
    }
    if (call == Replace::kWrite) {
        caller.replace = Replace::kRename;
        return cfs::Write{file->inode, {{0, data(h, below(h, options_->files.bytes_max))}}};
    }
    const cfs::Inode directory = open(caller.directory)->inode;
    wish_->other_name = numbered("f", below(h, kFiles));
    return cfs::Rename{directory, wish_->name, directory, wish_->other_name};
}

// It is also sent beside members that cannot read it, where the mount would defer no file.
cfs::Change FileCallers::put_file(std::uint64_t h) {
    const std::string guests = numbered("/nodes/n", below(mix(h + 1), 2)) + "/lxc";
    const bool guest = chance(mix(h + 2), 300) && tree_->resolve(guests);
    wish_->name = guest ? numbered("10", below(mix(h + 3), kGuests)) + ".conf" : some_name(h);
    const cfs::Bytes bytes = data(h, below(mix(h + 4), options_->files.bytes_max));
    return cfs::Put{open(guest ? guests : some_directory(mix(h + 5)))->inode, wish_->name,
                    inode_of_put(next_ticket()), chance(mix(h + 6), 800),
                    chance(mix(h + 7), 900) ? bytes : cfs::Bytes{}};
}

// Few guests on two nodes, each of which may be of either type: they are made, moved and removed.
cfs::Change FileCallers::move_guest(std::uint64_t h) {
    const auto directory = [](std::uint64_t choice) {
        return numbered("/nodes/n", below(choice, 2)) +
               (chance(mix(choice), 500) ? "/lxc" : "/qemu-server");
    };
    for (const std::uint64_t choice : {mix(h + 1), mix(h + 2)}) {
        if (const Request missing = make_missing(directory(choice))) {
            return *missing;
        }
    }
    if (options_->files.tools && chance(mix(h + 6), 150)) {  // a node is renamed, with its guests
        wish_->name = numbered("n", below(mix(h + 3), 2));
        wish_->other_name = numbered("n", 2 + below(mix(h + 4), 20));
        const cfs::Inode nodes = open("/nodes")->inode;
        return cfs::Move{nodes, wish_->name, nodes, wish_->other_name};
    }
    const cfs::Inode from = open(directory(mix(h + 1)))->inode;
    const cfs::Inode to = open(directory(mix(h + 2)))->inode;
    wish_->name = numbered("10", below(mix(h + 3), kGuests)) + ".conf";
    wish_->other_name = numbered("10", below(mix(h + 4), kGuests)) + ".conf";
    switch (below(h, 4)) {
        case 0:
            return cfs::Unlink{from, wish_->name};
        case 1:
            return cfs::Create{from, wish_->name, true};
        default:
            return cfs::Rename{from, wish_->name, to,
                               chance(mix(h + 5), 800) ? wish_->name : wish_->other_name};
    }
}

FileCallers::Request FileCallers::use_lock(std::uint64_t h) {
    const cfs::EntryRef locks = open(kLockDirectory);
    if (!locks) {
        return std::nullopt;
    }
    wish_->lock = true;
    // In a run that is long enough, one more lock is renewed for a while, and never released.
    const bool abandoned = options_->duration > kLockLifetime && chance(mix(h + 2), 500);
    wish_->name = numbered("l", abandoned ? kLocks : below(mix(h + 1), kLocks));
    const cfs::EntryRef lock = open(std::string(kLockDirectory) + "/" + wish_->name);
    if (!lock) {
        return cfs::MakeDirectory{locks->inode, wish_->name};
    }
    const bool renewed = callers_.front().due < Instant{kLockLifetime / 3};
    switch (abandoned ? 2 - (renewed ? below(h, 2) : 0) : below(h, 4)) {
        case 0:
            return cfs::MakeDirectory{locks->inode, wish_->name};
        case 1:
            return cfs::SetTime{lock->inode, lock->mtime + 1};
        case 2:
            return cfs::RequestUnlock{lock->inode, lock->version};
        default:
            return cfs::RemoveDirectory{locks->inode, wish_->name};
    }
}

// Sizes and offsets lie at the end of a block, of what a transfer sends whole, of what one
// operation carries, and of what a file may hold. Most bytes are holes, which cost the ring
// nothing.
FileCallers::Request FileCallers::use_large_file(std::uint64_t h) {
    wish_->name = numbered("large", below(h, 2));
    const cfs::EntryRef file = open("/" + wish_->name);
    if (!file) {
        return cfs::Create{open("")->inode, wish_->name, false};
    }
    Draws draws(h, Purpose::kFiles);
    const auto near = [&draws](std::uint64_t blocks) {
        return blocks * kBlock + draws.pick(std::array<std::uint64_t, 5>{0, 39, 40, 41, 900}) - 40;
    };
    const std::uint64_t edge =
        near(draws.pick(std::array<std::uint64_t, 7>{1, 1, 2, 4, 5, 16, 64}));
    const std::uint32_t what = draws.below(100);
    if (what < 25) {
        return cfs::Truncate{file->inode, edge};
    }
    if (what < 40) {
        cfs::Write scattered{file->inode};
        const cfs::Bytes bytes = data(h, draws.below(60));
        for (std::uint64_t block = draws.between(2, 24); block > 0; --block) {
            scattered.ranges.insert(scattered.ranges.begin(), {block * kBlock + what, bytes});
        }
        return scattered;
    }
    const std::uint64_t size =
        draws.chance(700) ? 8 + draws.below(100) : near(what % 8 == 0 ? 16 : 1 + what % 4);
    const cfs::Bytes bytes =
        data(h, static_cast<std::uint32_t>(std::min(size, cfs::kOperationDataMax) - 8));
    if (draws.chance(250)) {  // blocks are stored without their trailing zeros
        std::fill(wish_->data.begin() + 8, wish_->data.end(), std::byte{});
    }
    if (what < 55) {
        return cfs::Append{file->inode, bytes};
    }
    return cfs::Write{file->inode,
                      {{draws.chance(500) && edge > size ? edge - size : edge, bytes}}};
}

FileCallers::Request FileCallers::use_many_files(std::uint64_t h) {
    if (const Request missing = make_missing("/many")) {
        return missing;
    }
    const cfs::Inode directory = open("/many")->inode;
    wish_->name = numbered("m", below(h, 400));
    const cfs::EntryRef file = open("/many/" + wish_->name);
    if (!file) {
        return cfs::Create{directory, wish_->name, true};
    }
    return chance(mix(h), 300) ? cfs::Unlink{directory, wish_->name}
                               : change_content(file->inode, mix(h + 1));
}

// Sometimes so low that writes are refused. Some are exactly what the tree holds now.
cfs::Change FileCallers::set_limits(std::uint64_t h) const {
    cfs::Limits limits;
    // corosync.conf in the tree must stay writable.
    if (options_->files.anywhere && chance(mix(h + 3), 300)) {
        limits.total_bytes_max = tree_->summary().bytes + below(mix(h + 1), 100);
        limits.inodes_max = tree_->summary().inodes + below(mix(h + 2), 3);
    } else if (chance(h, options_->files.large || options_->files.many ? 150 : 600) &&
               !runs_config(*options_)) {
        limits.file_bytes_max = 500 + below(mix(h + 1), 4000);
        limits.total_bytes_max = 1000 + below(mix(h + 2), 20'000);
        if (!options_->files.tools) {  // their moves make room for ever more directories
            limits.inodes_max = std::uint64_t{3} * std::max(options_->nodes, 32U);
        }
        limits.name_bytes_max = 12;
    }
    return cfs::SetLimits{limits};
}

}  // namespace sim
