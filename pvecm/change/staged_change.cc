#include "pvecm/change/staged_change.h"

#include <filesystem>
#include <fstream>
#include <ostream>
#include <thread>
#include <utility>

#include "pvecm/cfsd.h"
#include "pvecm/change/observe.h"
#include "pvecm/change/review.h"
#include "reconfig/change/forecast.h"
#include "totem/config/timers.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"

namespace pvecm {

namespace change = reconfig::change;
using change::Obstacle;

namespace {

// Longer than a join takes.
constexpr std::chrono::seconds kChangeLockTimeout{40};

std::string subject_path(const Context& context) { return context.lock_path + ".change"; }

// Trying the lock without quorum would be a failed write, of which health warns. A lock that is
// taken is still waited for, since its owner may bring the quorum back.
Result<void> check_lock_is_possible(const Context& context) {
    const Cfsd cfsd(context);
    if (context.cfsd_socket.empty() || cfsd.shows_quorum()) {
        return {};
    }
    const std::string reason = cfsd.status().reason;
    const bool refuses =
        reason == "no-quorum" || reason == "insufficient" || reason == "device-half";
    if (!refuses || ClusterLock::is_taken(change_lock(context))) {
        return {};
    }
    return std::unexpected{
        "error with cfs lock 'nodelist': no quorum! The files are read-only; pvecm status shows "
        "why"};
}

}  // namespace

// 0.13.0 takes the same lock.
ClusterLock::Place change_lock(const Context& context) {
    return {Cfsd(context).mount(), "nodelist", context.lock_path + ".nodelist", context.var_lib};
}

StagedChange::StagedChange(Context& context, std::string subject)
    : context_(context), subject_(std::move(subject)) {
    locked_ = check_mounted(context);
    locked_ = locked_ ? check_lock_is_possible(context) : locked_;
    locked_ = locked_ ? take_lock() : locked_;
}

StagedChange::~StagedChange() {
    // An interrupted run, or one that cost the quorum, could not release its locks.
    lock_.reset();
    ClusterLock::free_abandoned(change_lock(context_));
    ClusterLock::free_abandoned(config_lock(context_));
}

bool StagedChange::was_interrupted(const Context& context, const std::string& subject) {
    const auto text = read_text(subject_path(context));
    return text && *text == subject;
}

Result<void> StagedChange::take_lock() {
    auto lock = ClusterLock::take(change_lock(context_), context_.err, kChangeLockTimeout);
    if (lock) {
        lock_.emplace(std::move(*lock));
        return {};
    }
    lock_is_taken_ = lock.error().ends_with("timeout");
    return std::unexpected{
        lock_is_taken_ ? "another node is joining or leaving the cluster, or changing it: "
                         "repeat the command when it is done. The lock of an interrupted change "
                         "expires after two minutes"
                       : lock.error()};
}

Result<void> StagedChange::renew_lock() {
    if (lock_ && !lock_->renew()) {
        return std::unexpected{
            "error with cfs lock 'nodelist': the lock or the quorum was lost - aborting command"};
    }
    return lock_ ? Result<void>{} : take_lock();
}

Result<void> StagedChange::hold_lock() {
    if (auto done = renew_lock(); !done) {
        return done;
    }
    const auto text = read_text(context_.shared_config_path);
    return (text ? *text : "") == shared_text_
               ? Result<void>{}
               : std::unexpected{"corosync.conf was changed meanwhile: repeat the command"};
}

Result<void> StagedChange::plan(ConfigChange& draft, Options options) {
    if (lock_is_taken_ && !options.request.written) {
        return locked_;
    }
    options_ = std::move(options);
    file_name_ = draft.file_name();
    shared_text_ = draft.shared_text();
    const auto target = draft.preview();
    if (!target) {
        return std::unexpected{target.error()};
    }
    // Without the preview's version: each write raises it.
    options_.stages[change::Stage::kTarget] = draft.editor().text().value();
    const std::string& base = options_.base ? *options_.base : shared_text_;
    running_ = candidate_of(context_, base, file_name_)
                   .loaded.draft.value_or(totem::config::ClusterConfig{});
    change::Request& request = options_.request;
    request.from = layout_of(context_, base);
    request.version = running_.totem.config_version;
    request.to = layout_of(context_, target->text);
    // Without a nodelist on both sides, there is nothing to judge by.
    request.force = request.force || request.from.nodes.empty() || request.to.nodes.empty();
    for (const std::string* text : {&target->text, &base}) {
        for (const auto& node : nodes_of(context_, *text)) {
            names_[node.id] = label_of(node);
        }
    }
    change_.emplace(request);
    // A resumed change has nothing to refuse: run() waits for it, and undoes it if that is needed.
    if (request.written || request.origin) {
        return {};
    }
    const auto action = await_action();
    return action ? hold_lock() : std::unexpected{action.error()};
}

Result<void> StagedChange::begin() {
    std::ofstream file(subject_path(context_));
    file << subject_;
    file.close();
    return file ? Result<void>{}
                : std::unexpected{"cannot write '" + subject_path(context_) + '\''};
}

Result<void> StagedChange::run() {
    const auto done = run_steps();
    if (done) {
        name_nodes_left_behind();
        return {};
    }
    if (!change_->undo()) {
        return written_
                   ? std::unexpected{totem::text(
                         "{}\n"
                         "The change is unfinished, at version {}. Repeat the command to finish it",
                         done.error(), written_->version)}
                   : done;
    }
    if (const auto undone = run_steps(); !undone) {
        return std::unexpected{done.error() + "\nUndoing the change failed: " + undone.error() +
                               "\nRepeat the command"};
    }
    finish();
    return std::unexpected{done.error() + "\nThe change was undone."};
}

// A node that has been in a majority meanwhile does not fetch a change made under an override.
void StagedChange::name_nodes_left_behind() const {
    const change::Request& request = options_.request;
    const auto seen = observe(context_, running_);
    if (!written_ || !seen || same_votes(request.from, request.to) ||
        totem::Votes{votes_present(request.from, *seen), request.from.expected()}.is_majority(
            totem::Tie::kWins)) {
        return;
    }
    const change::Nodes listed = staying(request.from, request.to);
    if (const change::Nodes away = change::without(listed, seen->online(listed)); !away.empty()) {
        context_.err << "no majority made this change, so " << names_text(away, names_)
                     << " may not fetch it. Once back, pvecm explain there names the command "
                        "that copies it\n";
    }
}

void StagedChange::finish() {
    lock_.reset();
    if (was_interrupted(context_, subject_)) {
        totem::host::remove_file(subject_path(context_));
    }
}

Result<void> StagedChange::run_steps() {
    for (;;) {
        const auto action = await_action();
        if (!action) {
            return std::unexpected{action.error()};
        }
        const auto* step = std::get_if<change::Write>(&*action);
        if (step == nullptr) {
            return {};
        }
        if (auto done = write(step->stage); !done) {
            return done;
        }
    }
}

Result<change::Action> StagedChange::await_action() {
    using Clock = std::chrono::steady_clock;
    constexpr std::chrono::milliseconds kPause{50};
    // Each kind has its own timeout, since a node that leaves and returns passes through several.
    std::map<Obstacle::Kind, Clock::duration> waited;
    for (;;) {
        const auto began = Clock::now();
        const auto seen = observe(context_, running_);
        if (!seen) {
            return std::unexpected{seen.error()};
        }
        seen_ = *seen;
        change::Action action = change_->next(*seen);
        if (const auto* refuse = std::get_if<change::Refuse>(&action)) {
            return std::unexpected{obstacle_text(context_, refuse->why, options_.request, names_)};
        }
        const auto* wait = std::get_if<change::Wait>(&action);
        const auto* expect = std::get_if<change::SetExpected>(&action);
        if (wait == nullptr && expect == nullptr) {
            return action;
        }
        if (const auto done =
                expect != nullptr ? set_expected(expect->votes, *seen) : Result<void>{};
            !done) {
            return std::unexpected{done.error()};
        }
        const Obstacle obstacle = wait != nullptr ? wait->why : Obstacle{Obstacle::Kind::kNoQuorum};
        if (waited[obstacle.kind] >= timeout_for(obstacle.kind)) {
            return std::unexpected{obstacle_text(context_, obstacle, options_.request, names_)};
        }
        std::this_thread::sleep_for(kPause);
        waited[obstacle.kind] += Clock::now() - began;
    }
}

std::chrono::milliseconds StagedChange::timeout_for(Obstacle::Kind kind) const {
    using Kind = Obstacle::Kind;
    if (kind == Kind::kNotRunning) {
        return options_.reload_timeout;
    }
    if (kind == Kind::kOffline || kind == Kind::kReadOnly) {
        return std::chrono::seconds{30};
    }
    // By default, knet's pings bring a link up within the token timeout.
    const bool knet = running_.totem.transport == totem::config::Transport::kKnet;
    return std::chrono::seconds{8} +
           std::chrono::milliseconds{knet ? effective_timers(running_).token : 0};
}

Result<void> StagedChange::set_expected(std::uint32_t votes, const change::Observation& seen) {
    if (const auto done = context_.cluster.set_expected(votes); !done) {
        return std::unexpected{done.error().text};
    }
    if (std::exchange(logged_votes_, votes) != votes) {
        const change::Nodes listed = options_.request.from.ids();
        context_.host.log(
            totem::text("expected votes set to {} by {}, for {}; missing nodes: {}", votes,
                        context_.host.operator_name(), subject_,
                        names_text(change::without(listed, seen.online(listed)), names_)));
    }
    return {};
}

bool StagedChange::is_last_write(change::Stage stage) const {
    const change::Layout& to = options_.request.to;
    return stage == change::Stage::kTarget && !to.nodes.empty() &&
           (!to.nodes.contains(seen_.self) ||
            (options_.may_end_without_quorum && !has_quorum(to, seen_)));
}

Result<void> StagedChange::write(change::Stage stage) {
    // Its commit fails if the file changes after this, and hold_lock() if it has changed before.
    auto file = ConfigChange::replace(context_, options_.stages.at(stage), file_name_);
    auto done = file ? hold_lock() : std::unexpected{file.error()};
    done = done ? begin() : done;
    if (!done) {
        return done;
    }
    if (options_.before_write) {
        options_.before_write(stage);
    }
    auto written =
        is_last_write(stage) ? file->commit_last([this] { lock_.reset(); }) : file->commit();
    if (!written) {
        return std::unexpected{written.error()};
    }
    shared_text_ = written->text;
    change_->written(written->version);
    written_ = std::move(*written);
    if (options_.after_write) {
        options_.after_write();
    }
    return {};
}

}  // namespace pvecm
