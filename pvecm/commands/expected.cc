// `pvecm expected N`: how many votes the cluster expects, until a reload changes nodes or votes or
// these nodes lose their quorum.
//
// Lowered below the votes of all nodes it makes a minority quorate, so it first names the nodes
// that are missing and asks; `-yes` is the answer of scripts. It waits until /etc/pve is writable,
// and then prints nothing, as scripts know it. Otherwise it says why not.
//
// Exit status: 0 changed; 1 refused, no answer; 255 not wanted, or not in a cluster.
// Source: pvecm.md 4 (expected), properties.md Q9.
#include <algorithm>
#include <array>
#include <chrono>
#include <ostream>
#include <string>
#include <string_view>

#include "health/journal.h"
#include "pvecm/cfsd.h"
#include "pvecm/commands/all.h"
#include "pvecm/commands/look.h"
#include "pvecm/lowered_votes.h"
#include "pvecm/proxmox/proxmox.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"
#include "totem/core/votes.h"
#include "totem/process/wait_until.h"
#include "totemctl/engine/quorum_text.h"

namespace pvecm {

namespace {

// Whether this node is a keeper that stays out because the sleepers went on without it.
bool was_taken_over(Context& context, const View& view) {
    const auto keys = context.cluster.keys(std::string(health::kKeyPrefix));
    const std::string present(health::kPresentKey);
    if (!keys || !keys->contains(present)) {
        return false;
    }
    return std::ranges::any_of(health::decode(keys->at(present)), [&](const health::Event& event) {
        const auto* stale = event.as<health::StaleConfig>();
        return stale != nullptr && stale->peer == view.self &&
               (stale->mismatch == health::Mismatch::kTakeover ||
                (stale->mismatch == health::Mismatch::kRival &&
                 stale->hint == health::ConfigHint::kReplace));
    });
}

constexpr const char* kTakenOverWarning =
    "This keeper waits because the sleepers went on without it. With lowered expected votes it "
    "starts its guests at once, even those that now run on another node.\n"
    "When the two sides meet, the one that has changed /etc/pve less loses its changes, and that "
    "is usually the sleepers. With cfsd, 'pvecm conflict restore' gets them back; pmxcfs loses "
    "them.\n"
    "To keep the sleepers' files instead, leave the votes as they are, and run the first command "
    "that 'pvecm explain' prints here.\n";

bool wants(Context& context, const View& view, std::uint32_t votes) {
    const std::string question = totem::text(
        "If these nodes are running but cut off, both partitions will act independently, and only "
        "one side's changes to the files will be kept. Make sure that they are off.\n"
        "Expect {} instead of {} until they return?",
        votes_text(votes), view.sums.highest_expected);
    // Scripts on Proxmox VE were written for a pvecm that asks nothing.
    const auto unattended = Proxmox::of(context) ? dialog::Unattended::kAgreesUnlessPiped
                                                 : dialog::Unattended::kRefusesUnlessPiped;
    return dialog::agrees(context, {question, unattended});
}

// What was agreed to concerned these members.
bool still_the_same(Context& context, const View& before, int& exit_code) {
    const Looked now = look(context);
    exit_code = now.exit_code;
    if (!now.view) {
        return false;
    }
    if (missing_nodes(*now.view) == missing_nodes(before) &&
        now.view->sums.highest_expected == before.sums.highest_expected) {
        return true;
    }
    context.err << "the membership or the votes changed while waiting for the answer: nothing was "
                   "changed. Check pvecm status and try again\n";
    exit_code = kRefused;
    return false;
}

// A cfsd that has just started, or has just read a longer node list, takes fewer votes for ones
// that the ring has yet to count. It does so for as long as a ring may need to form, and 2 s more.
std::chrono::milliseconds longest_wait_for_cfsd(Context& context) {
    constexpr std::chrono::seconds kMargin{7};
    const std::string prefix = "runtime.config.totem.";
    std::chrono::milliseconds wait = kMargin;
    const auto keys = context.cluster.keys(prefix);
    for (const std::string& name : {prefix + "token", prefix + "consensus"}) {
        const std::string text = keys && keys->contains(name) ? keys->at(name) : "";
        wait += std::chrono::milliseconds(totem::leading_number<std::uint32_t>(text).value_or(0));
    }
    return wait;
}

// cfsd learns of the new votes later, and would refuse a script's next write until then.
void await_cfsd_after_override(Context& context) {
    static constexpr std::array<std::string_view, 9> kLastingReasons{
        totemctl::health::kCfsdNotRunning,
        "stopped",
        "conflict",
        "foreign",
        "unlisted",
        "newer",
        "older",
        "disk-full",
        "store-failed"};
    FilesStatus files;
    const auto done = [&files] {
        return files.writable || files.reason == totemctl::health::kCfsdUnused;
    };
    const auto settled = [&] {
        files = totemctl::health::read_files_status(paths_of(context));
        return done() || std::ranges::contains(kLastingReasons, std::string_view{files.reason});
    };
    if (!totem::process::wait_until(settled, longest_wait_for_cfsd(context)) || !done()) {
        context.err << "The expected votes are set, but /etc/pve is not writable: "
                    << files.reason_text << ". Run 'pvecm explain'.\n";
    }
}

int set(Context& context, const View& view, std::uint32_t votes) {
    if (const auto done = context.cluster.set_expected(votes); !done) {
        context.err << done.error().text << '\n';
        return kRefused;
    }
    const auto missing = missing_nodes(view);
    context.host.log(totem::text("expected votes set from {} to {} by {}; missing nodes: {}",
                                 view.sums.highest_expected, votes, context.host.operator_name(),
                                 missing.empty() ? "none" : to_string(missing)));
    if (!context.cfsd_socket.empty() && totem::Votes::majority_of(votes) <= view.sums.total) {
        await_cfsd_after_override(context);
    }
    return kDone;
}

int run_expected(Context& context, const Values& values) {
    const std::uint32_t votes = values.number("expected");
    const Looked looked = look(context);
    if (!looked.view) {
        return looked.exit_code;
    }
    const View& view = *looked.view;
    if (!view.votequorum) {
        context.err << totemctl::kNoExpectedVotes << '\n';
        return kRefused;
    }
    if (const auto useful = check_expected_votes(view, votes); !useful) {
        context.err << "Unable to set expected votes: " << useful.error() << '\n';
        return kRefused;
    }
    const auto missing = missing_nodes(view);
    if (missing.empty() || votes >= view.sums.highest_expected) {
        return set(context, view, votes);
    }
    // One write, since ssh may put the question from stdout between two.
    context.err << totem::text("Missing: {}\n", to_string(missing));
    if (std::ranges::any_of(missing, [](const auto& node) { return node.own_votes.has_value(); })) {
        context.err << "The keeper is among them. Its files can replace these when it returns, so "
                       "run 'pvecm explain' here before you start it.\n";
    }
    if (was_taken_over(context, view)) {
        context.err << kTakenOverWarning;
    }
    int exit_code = kDone;
    if (!values.flag("yes")) {
        if (!wants(context, view, votes)) {
            context.err << "expected votes are unchanged (in scripts: pvecm expected "
                        << std::to_string(votes) << " -yes)\n";
            return kFailed;
        }
        if (!still_the_same(context, view, exit_code)) {
            return exit_code;
        }
    }
    return set(context, view, votes);
}

}  // namespace

Command expected_command() {
    return {"expected",
            "Set the expected votes of the cluster, for example to regain quorum.",
            {.arguments = {{"expected", Format::kInteger, "Expected number of votes.", 1}},
             .options = {{"yes", Format::kFlag,
                          "Do not ask for confirmation when nodes are missing."}}},
            run_expected};
}

}  // namespace pvecm
