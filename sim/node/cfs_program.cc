#include "sim/node/cfs_program.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "cfs/core/backlog/disk_wait.h"
#include "cfs/core/config/config_file.h"
#include "cfs/core/replica/quorum_check.h"
#include "cfs/core/replica/replica_changes.h"
#include "sim/model/file_faults.h"
#include "sim/model/profile.h"
#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "sim/node/invariant_report.h"
#include "sim/node/kernel_cache.h"
#include "sim/trace/promise_record.h"
#include "totem/client/cluster_watch.h"
#include "totem/core/check.h"
#include "totem/core/text.h"

namespace sim {

namespace {

namespace client = totem::client;

FilePlace last_of(const cfs::State& state) {
    const auto& records = state.history().records();
    return records.empty() ? FilePlace{} : FilePlace{records.back().position, state.digest()};
}

}  // namespace

CfsProgram::CfsProgram(const Options& options, Recorder& recorder, std::uint32_t node)
    : options_(&options),
      recorder_(&recorder),
      node_(node),
      clock_(options.clock_ppm.at(node)),
      disk_latency_(options.files.disk_latency),
      callers_(options, node),
      writer_(node),
      churner_(node),
      proxmox_(node),
      ha_(node),
      chooser_(options, node) {}

std::uint64_t CfsProgram::next_draw() {
    return draw(options_->seed, Purpose::kFileDisk, node_, ++draws_);
}

// ---- lives --------------------------------------------------------------------------------------

void CfsProgram::start(const GroupWhere& at) {
    if (store_.replace_if_damaged()) {
        recorder_->publish(FilesFailed{at.where, DiskFate::kLost, {}});
    }
    where_ = at.where;
    const std::uint64_t life = draw(options_->seed, Purpose::kFiles, node_, at.where.life);
    cfs::Member::Options options;
    options.replica.node = id_of(node_);
    options.replica.config_version_in = cfs::config_version_in;
    options.replica.life = cfs::Life{life | 1U};
    options.pid = at.pid;
    options.reconnect = options_->host.reconnect;
    options.vouched = (options_->files.older & mask_of(node_)) == 0;
    member_ = std::make_unique<cfs::Member>(options);
    inputs_.clear();
    wake_at_.reset();
    votes_read_ = {};
    chooser_.see(at.where.at, {});
    callers_.start(at.where.at);
    writer_.start();
    ha_.on_restart(at.where.at);
    churner_.stop();
    // The healthy clusters' checkers time each write of the usual callers.
    if (options_->files.follows_quorum && options_->files.callers != 0 &&
        !is_healthy_cluster(options_->profile)) {
        proxmox_.start(at.where.at);
    }
    if (is_long_stall_run(*options_)) {
        saver_.start(at.where.at);
    }
    readers_tree_ = member_->replica().shared_snapshot();
    load(at);
    shown_ = seen_;
    recorder_->tell_checkers(FilesShown{where_, shown_});
}

// Opens the disk and hands the replica what is on it.
void CfsProgram::load(const GroupWhere& at) {
    auto loaded = store_.open(at.where.at);
    if (store_.forgot()) {
        recorder_->report({"file-history", "S10", "a restart has lost the backlog", at.where});
    }
    auto state = cfs::load(loaded.image);
    if (!state) {
        recorder_->report({"file-history", "S10",
                           std::string("what was stored is no state: ") + to_string(state.error()),
                           at.where});
        return;
    }
    seen_ = last_of(*state);
    recorder_->publish(FilesStarted{at.where, seen_, loaded.promise.epoch});
    // Before other inputs, which would find the old state beside the new `seen_`.
    inputs_.emplace_front(cfs::Loaded{std::move(*state), std::move(loaded.promise)});
}

void CfsProgram::crash(const GroupWhere& at) {
    member_.reset();
    if (config_ != nullptr) {
        config_->reset();
    }
    writable_ = false;
    writable_until_ = {};
    effects_.clear();
    inputs_.clear();
    crash_store(at.where, std::exchange(fate_, DiskFate::kKept));
    clone_of_ = nullptr;
}

void CfsProgram::lose_backlog(Instant now) {
    if (store_.has_file()) {
        crash_store({now, where_.node, where_.life}, DiskFate::kPowerCut);
    }
}

void CfsProgram::crash_store(const Where& where, DiskFate fate) {
    const bool lost = store_.crash(fate, clone_of_ != nullptr ? *clone_of_ : disk(), next_draw()) &&
                      fate == DiskFate::kPowerCut;
    recorder_->publish(FilesFailed{where, lost ? DiskFate::kRolledBack : fate, store_.held().place,
                                   store_.held().promise, lost});
}

StoreDisk::Takes CfsProgram::commit_takes() {
    const std::uint64_t h = next_draw();
    const bool exact =
        !options_->host.slow_disks_vary && disk_latency_ != options_->files.disk_latency;
    return {disk_latency_ / 8,
            exact ? disk_latency_
                  : sample({disk_latency_ / 2, disk_latency_ / 2, Tail::kExponential}, mix(h))};
}

// ---- steps --------------------------------------------------------------------------------------

// The node list and the votes, which cfsd reads from its ring daemon.
void CfsProgram::look(const DaemonState& daemon) {
    if (!daemon.listening || member_ == nullptr || daemon.config == nullptr ||
        daemon.expected == 0) {
        return;
    }
    const ClusterConfig& config = *daemon.config;
    // A rival may have the same version.
    const std::uint64_t file = config_ == nullptr ? config.version : config.identity();
    const std::tuple read{file, daemon.expected, daemon.two_node};
    if (std::exchange(votes_read_, read) == read) {
        return;
    }
    if (config_ != nullptr) {
        config_->on_running(config.version);
    }
    client::Cluster cluster;
    for (std::uint32_t node = 0; node < options_->nodes; ++node) {
        if ((config.listed & mask_of(node)) != 0) {
            client::ConfiguredNode& listed = cluster.nodes.emplace_back();
            listed.node = id_of(node);
            listed.votes = config.votes.of(node);
        }
    }
    cluster.tie_break = id_of(daemon.tie_break);
    cluster.device = config.device_votes != 0;
    cluster.expected_votes = daemon.expected;
    inputs_.emplace_back(cfs::VotingIs{
        cfs::voting_of(cluster), daemon.two_node, breaks_ties(*options_, config),
        options_->files.follows_quorum, options_->ring.token + options_->ring.consensus});
    ++vote_changes_;
    votes_ = {where_,  daemon.expected,  config.node_votes(), false,
              &config, daemon.tie_break, daemon.two_node,     breaks_ties(*options_, config)};
    recorder_->publish(votes_);
    votes_.config = nullptr;
    automatic_ = false;
}

// The checkers judge an automatic override like `pvecm expected 1`.
void CfsProgram::watch_override(const Where& where) {
    const bool automatic = member_->replica().status().automatic_override;
    if (std::exchange(automatic_, automatic) != automatic) {
        FileVotes event = votes_;
        event.where = where;
        event.expected = automatic ? 1 : event.expected;
        ++vote_changes_;
        recorder_->publish(event);
    }
}

void CfsProgram::step(const GroupWhere& at, const client::Input& input, Doors& doors) {
    where_ = at.where;
    if (std::holds_alternative<client::Wake>(input)) {
        run(at, doors);
        let_callers_act(at.where);
        if (wake_at_ && *wake_at_ <= clock_.local(at.where.at)) {
            effects_.clear();
            member_->wake(clock_.local(at.where.at), effects_);
            perform(at, doors);
        }
    } else if (!std::holds_alternative<client::Open>(input)) {
        effects_.clear();
        member_->step(clock_.local(at.where.at), input, effects_);
        perform(at, doors);
    }
    run(at, doors);
    store_.run(at.where.at);
}

void CfsProgram::run(const GroupWhere& at, Doors& doors) {
    while (!inputs_.empty()) {
        cfs::ReplicaInput next = std::move(inputs_.front());
        inputs_.pop_front();
        const auto* const failed = std::get_if<cfs::StoreFailed>(&next);
        const auto kind = failed != nullptr ? std::optional(failed->error.kind) : std::nullopt;
        effects_.clear();
        member_->step(clock_.local(at.where.at), std::move(next), effects_);
        perform(at, doors);
        // Afterwards: what the group had said before is looked at first, and may answer a caller.
        if (kind) {
            recorder_->publish(FileStoreFailed{at.where, *kind});
        }
    }
    wishes_.clear();
}

void CfsProgram::perform(const GroupWhere& at, Doors& doors) {
    wake_at_ = effects_.wake_at;
    cfs::ReplicaEffects& effects = effects_.replica;
    watch_override(at.where);
    if (effects.commit && effects.commit->adoption) {
        watch_adoption(at.where, *effects.commit);
    }
    members_ = mask_of_ids(member_->replica().status().members);
    report_invariant(*recorder_, "S24", member_->replica().broken_invariant(), at.where);
    report_invariant(*recorder_, "S24", store_.backlog().broken_invariant(), at.where);
    watch_state(at.where);
    watch_modes(at.where);
    for (const cfs::Notice& notice : effects.notices) {
        recorder_->publish(FileNotice{at.where, notice.kind, notice.node, notice.number});
    }
    if (effects.status_changed) {
        recorder_->publish(FileStatus{at.where, &member_->replica().status()});
        chooser_.see(at.where.at, member_->replica().status());
    }
    show(effects);
    if (config_ != nullptr) {
        config_->on_durable(member_->replica().durable_version());
        if (effects.published || effects.status_changed) {
            config_->see(at.where.at, *readers_tree_, member_->replica().status());
        }
    }
    for (const cfs::Answer& each : effects.answers) {
        answer(at.where, each);
    }
    const FileLoad& files = options_->files;
    const cfs::Status& status = member_->replica().status();
    store_.backlog().set_wait(
        cfs::disk_wait(cfs::configured_disk_wait(files.follows_quorum, files.disk_wait), status),
        status.syncs_truncations);
    if (effects.commit) {
        vote_changes_ = 0;
        store_.add(at.where.at, std::move(*effects.commit));
    }
    for (const std::string& trouble : effects_.trouble) {
        recorder_->report({"clients", "E8.3", trouble, at.where});
    }
    for (const client::Action& action : effects_.actions) {
        doors.act(at.where.at, action);
    }
    if (effects.reload) {
        load(at);
    }
}

// ---- the state ----------------------------------------------------------------------------------

// As cfs/daemon/published.cc: an exchange leaves the modes as they were.
void CfsProgram::watch_modes(const Where& where) {
    const cfs::Status& status = member_->replica().status();
    if (!status.keeps_modes()) {
        writable_ = cfs::shows_quorum(status);
    }
    const Instant end = writable_ ? member_->client().lease_end() : Instant{};
    accepting_ = cfs::takes_writes(status);
    ha_.see(clock_.local(where.at) < end, accepting_);
    if (std::exchange(writable_until_, end) != end) {
        recorder_->tell_checkers(
            FilesWritable{where, end == Instant::max() ? end : clock_.world(end)});
    }
}

void CfsProgram::watch_state(const Where& where) {
    const cfs::State& state = member_->replica().state();
    const cfs::History& history = state.history();
    if (state.position() == seen_.position && state.digest() == seen_.digest) {
        return;
    }
    if (!(seen_ == FilePlace{}) &&
        history.place(seen_.position, seen_.digest) != cfs::History::Place::kHere) {
        recorder_->report(
            {"file-history", "S19", text(seen_) + " replaced, and nothing adopted", where});
    }
    const auto& records = history.records();
    const auto from =
        std::ranges::upper_bound(records, seen_.position.index, {},
                                 [](const cfs::Record& record) { return record.position.index; });
    for (auto record = from; record != records.end(); ++record) {
        recorder_->publish(FileApplied{where, seen_, &*record});
        seen_ = {record->position, record->state};
    }
    if (!(seen_.digest == state.digest()) && !records.empty()) {
        recorder_->report({"file-history", "S1",
                           "at " + text(seen_) + " with another state than its last record says",
                           where});
    }
}

// What was adopted is the last place that some replica was in before; what follows was applied here
// for the first time. Of a state that is not what its last record says nobody was in any. The view
// is that before the step: in one step the replica may hear the last of a state, and then of a new
// view.
void CfsProgram::watch_adoption(const Where& where, const cfs::Batch& batch) {
    const cfs::Replica& replica = member_->replica();
    const auto& records = replica.state().history().records();
    FilePlace adopted = last_of(replica.state());
    const bool whole = records.empty() || records.back().state == adopted.digest;
    const auto known = std::find_if(records.rbegin(), records.rend(), [&](const auto& record) {
        return whole && recorder_->files().find({record.position, record.state}).has_value();
    });
    if (known != records.rend()) {
        adopted = {known->position, known->state};
    }
    const std::uint64_t epoch = batch.promise ? batch.promise->epoch : replica.promised();
    recorder_->publish(FileAdopted{where, seen_, adopted, members_, epoch, &batch});
    seen_ = adopted;
}

// ---- callers ------------------------------------------------------------------------------------

// The kernel must be told of all that differs between the readers' tree and the next.
void CfsProgram::check_forgotten() {
    std::vector<cfs::Changed> changes;
    cfs::compare_trees(*readers_tree_, member_->replica().snapshot(), changes);
    for (const cfs::Changed& change : changes) {
        if (!forgotten(change, effects_.replica.changed)) {
            recorder_->report(
                {"file-order", "S4",
                 totem::text("the kernel keeps what it had of inode {}", raw(change.inode)),
                 where_});
        }
    }
}

// Readers have the tree that was handed to them last, as in cfsd, whatever the state is by now. How
// far that brings them is read off the tree itself: refusals change none, so these are seen as soon
// as they are there. A state from the disk may be older than what readers keep.
// Another history may have the same tree, which is then not handed over again.
void CfsProgram::show(const cfs::ReplicaEffects& effects) {
    const cfs::Replica& replica = member_->replica();
    if (effects.published) {
        check_forgotten();
        readers_tree_ = replica.shared_snapshot();
    }
    const FilePlace now = last_of(replica.state());
    const bool adopted = effects.commit && effects.commit->adoption;
    if ((effects.published || adopted || now.position > shown_.position) &&
        readers_tree_->summary() == replica.state().tree().summary()) {
        shown_ = now;
        recorder_->tell_checkers(FilesShown{where_, shown_});
    }
}

void CfsProgram::look_around(const Where& where, std::uint32_t caller) {
    recorder_->publish(FileRead{where, caller, shown_, readers_tree_.get()});
}

void CfsProgram::let_callers_act(const Where& where) {
    const auto ask = [&](const auto& act, std::uint32_t process = 0) {
        recorder_->publish(FileAsked{where, act.ticket, act.wish, process != 0});
        wishes_.push_back(act.wish);
        inputs_.emplace_back(cfs::Submit{.ticket = act.ticket,
                                         .time = act.ticket,
                                         .change = act.wish->change,
                                         .process = process,
                                         .save = act.wish->save});
    };
    if (const auto kept = chooser_.choose(where.at, member_->replica().status())) {
        recorder_->publish(FileSideChosen{where, totem::raw(*kept) - 1,
                                          member_->replica().status().sides.empty()});
        inputs_.emplace_back(cfs::Keep{SideChooser::kTicket, *kept});
    }
    if (const auto write =
            config_ ? config_->act(where.at, *readers_tree_, shown_) : std::nullopt) {
        ask(*write);
    }
    const bool defers = defers_files(where.at);
    while (const auto write = writer_.act(where.at, *readers_tree_, shown_, defers)) {
        ask(*write);
    }
    if (!callers_.stopped()) {
        for (const auto& act : {proxmox_.act(where.at, *readers_tree_, shown_, defers),
                                saver_.act(where.at, *readers_tree_, shown_)}) {
            if (act) {
                ask(*act);
            }
        }
    }
    std::uint32_t process = 0;
    for (HaService* service : ha_.services()) {
        ++process;
        if (service->act(where.at, clock_.local(where.at) < writable_until_, accepting_)) {
            ask(service->request(*readers_tree_, shown_, defers), process);
        }
    }
    while (const auto act = churner_.act()) {
        ask(*act);
    }
    while (const auto act = callers_.act(where.at, *readers_tree_, shown_)) {
        look_around(where, act->caller);
        if (act->wish) {
            ask(*act);
            return;
        }
    }
}

void CfsProgram::answer(const Where& where, const cfs::Answer& answer) {
    if (answer.ticket == SideChooser::kTicket) {
        return;
    }
    if (const auto closed = saver_.closed(where, answer)) {
        recorder_->tell_checkers(*closed);
        return;
    }
    recorder_->publish(
        FileAnswered{where, answer.ticket, answer.refusal, answer.outcome, answer.epoch});
    writer_.answered(where.at, answer);
    ha_.answered(where.at, answer.ticket, answer.refusal == cfs::Refusal::kNone,
                 falls_back(answer));
    churner_.answered(answer);
    if (const auto close = saver_.answered(where.at, answer)) {
        inputs_.emplace_back(*close);
    }
    proxmox_.answered(where.at, answer);
    if (config_ != nullptr) {
        config_->answered(where.at, answer);
    }
    // The first that a caller does is to look for what it was told.
    if (const auto caller = callers_.answered(where.at, answer)) {
        look_around(where, *caller);
    }
}

// ---- time ---------------------------------------------------------------------------------------

std::optional<Instant> CfsProgram::settle(Instant now) {
    if (const auto answer = store_.settle(now)) {
        Where where = where_;
        where.at = now;
        if (const auto* failed = std::get_if<cfs::StoreFailed>(&*answer)) {
            inputs_.emplace_back(*failed);
        } else {
            recorder_->publish(
                FileStored{where, store_.held().place, store_.held().promise, vote_changes_});
            inputs_.emplace_back(std::get<cfs::Stored>(*answer));
        }
    }
    if (const auto synced = store_.take_synced()) {
        inputs_.emplace_back(*synced);
    }
    return disk().due();
}

std::optional<Instant> CfsProgram::deadline() const {
    if (member_ == nullptr) {
        return std::nullopt;
    }
    std::optional<Instant> due = callers_.due();
    const auto wake = wake_at_ ? std::optional(clock_.world(*wake_at_)) : std::nullopt;
    for (const auto& other :
         {wake, store_.wake_at(), chooser_.due(), writer_.due(), churner_.due(), ha_.due(),
          callers_.stopped() ? std::nullopt : totem::earlier(proxmox_.due(), saver_.due()),
          config_ ? config_->due() : std::nullopt}) {
        due = other && (!due || *other < *due) ? other : due;
    }
    if (!inputs_.empty()) {
        due = Instant{};
    }
    return due;
}

}  // namespace sim
