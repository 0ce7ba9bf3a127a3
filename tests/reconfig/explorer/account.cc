#include "tests/reconfig/explorer/account.h"

#include "tests/reconfig/explorer/device.h"
#include "tests/reconfig/explorer/two_rings.h"

namespace reconfig::rejoin::explorer {

void Account::expect(bool holds, const char* otherwise) {
    violation_ = holds || violation_ != nullptr ? violation_ : otherwise;
}

void Account::expect_safe(bool holds, const char* otherwise) {
    expect(holds || state_.diverged, otherwise);
}

// A restored node can complete a majority by an old file. Only a keeper can learn that by itself.
void Account::account_restore(unsigned node) {
    const Mask ring = at(node).ring;
    if ((ring & state_.restored) != 0 && is_outdated(node) && quorum(node) == Quorum::kMajority &&
        without(ring, with_file_of(node)) == 0 &&
        those(ring, [this](unsigned member) { return is_keeper(member); }) == 0) {
        state_.diverged = true;
    }
}

void Account::account_takeover(unsigned node) {
    Node& own = at(node);
    const bool goes_on = site().sleeps && quorum(node) == Quorum::kMajority;
    own.left_behind = without(goes_on ? kEveryNode : own.left_behind, own.ring);
    own.successors |= those(heard_by(node), [&](unsigned other) {
        return quorum(other) == Quorum::kOverride && without(at(other).ring, own.left_behind) == 0;
    });
    for (const unsigned peer : each(without(heard_by(node) | bit(node), own.left_behind))) {
        own.successors = without(own.successors, at(peer).outvoted | at(peer).ignored);
    }
    own.successors = is_keeper(node) && has(state_.starting, node) ? own.successors : 0;
}

// The service of a node that has been replaced ends when it hears so.
void Account::account_presence(unsigned node) {
    if (quorum(node) == Quorum::kMajority && !rests_on_one_node(*this, node)) {
        state_.present |= bit(node);
    }
    if (has(state_.service, node) && (replacers_of(*this, node) & heard_by(node)) != 0) {
        state_.witnesses = 0;
    }
}

void Account::account_rivals(unsigned node) {
    for (const unsigned member : each(at(node).ring)) {
        FileNo common = at(node).file;
        while (!cores_->descends(at(member).file, common)) {
            common = cores_->file(common).parent;
        }
        state_.branch =
            common != at(node).file && common != at(member).file ? common : state_.branch;
    }
}

// Members share their past. Other nodes with one file share the refusal of a node that they hear.
void Account::account_device(unsigned node) {
    Node& own = at(node);
    const bool quorate = quorum(node) != Quorum::kNone;
    own.outlasted = quorate ? outlasted_of(*this, node, kEveryNode) | own.ring : 0;
    const Mask rivals = without(heard_by(node), with_file_of(node));
    own.refused |= those(rivals, [&](unsigned other) { return may_refuse(*this, node, other); });
    for (const unsigned peer : each(heard_by(node) & with_file_of(node))) {
        own.refused |=
            has(own.ring, peer) ? at(peer).refused : static_cast<Mask>(at(peer).refused & rivals);
    }
    own.refused = without(own.refused, own.ring);
}

// After a rescue that no majority has confirmed, a further edit needs a majority by itself, or must
// still differ from the lawful file only in the votes of the same nodes.
bool Account::continues_rescue(unsigned node) const {
    const File& own = file(node);
    const File& lawful = cores_->file(state_.lawful);
    return has(state_.rescues, cores_->file(own.parent).edit) &&
           !cores_->descends(state_.lawful, own.parent) &&
           (own.is_majority(bit(node)) ||
            (own.listed() == lawful.listed() && own.votes != lawful.votes));
}

// A lone node may force such an edit. Whether it does depends on its record of confirmed files.
void Account::account_rescues() {
    for (const unsigned node : each(running())) {
        if (has_draft(node) && at(node).ring == bit(node) && quorum(node) != Quorum::kNone &&
            (edits_only_votes(*this, node) || continues_rescue(node)) &&
            !cores_->is_draft(at(node).core)) {
            state_.drafts = without(state_.drafts, bit(file(node).edit));
            state_.rescues |= bit(file(node).edit);
        }
    }
}

void Account::account_fetch(unsigned node, const Fetch& fetch) {
    const unsigned donor = fetch.donor;
    const FileNo number = at(donor).file;
    const bool repeated = is_repeated_edit(*this, node, donor);
    expect_safe(!has_draft(donor) || repeated || fetch.last_resort, "a draft travels");
    expect_safe(fetch.saves || cores_->descends(number, at(node).file) ||
                    is_twin_of(*cores_, at(node).file, number),
                "an edit is replaced without a copy");
    const bool gives_way =
        fetch.last_resort && (quorum(donor) == Quorum::kMajority || at(node).file != state_.lawful);
    expect_safe(quorum(node) != Quorum::kMajority || has(at(node).ring, donor) ||
                    (has(state_.restored, node) && is_keeper(node)) || repeated || gives_way ||
                    may_yield(*this, node, donor) || may_be_overruled(*this, node, donor),
                "a majority takes a file from outside");
    if (quorum(donor) == Quorum::kMajority) {
        state_.overridden = without(state_.overridden, bit(node));
    }
    // A cut has broken that majority up, and the file is now a member's, as after an edit there.
    if (fetch.last_resort && quorum(node) == Quorum::kNone && has(state_.service, node)) {
        state_.witnesses = 0;
    }
    // Such a draft is no longer one host's edit, nor one from outside.
    if (repeated || (fetch.last_resort && has_draft(donor))) {
        state_.drafts = without(state_.drafts, bit(cores_->file(number).edit));
        state_.witnesses = has(state_.service, node) ? Mask{0} : state_.witnesses;
    }
}

void Account::account(unsigned node) {
    account_restore(node);
    Node& own = at(node);
    const Mask holders = own.ring & with_file_of(node);
    if (cores_->file(state_.lawful).is_majority(holders) &&
        !(state_.restored != 0 && is_outdated(node))) {
        state_.lawful = own.file;
    }
    if (own.file == state_.lawful ||
        (holders != bit(node) && holders == own.ring && quorum(node) != Quorum::kNone)) {
        state_.drafts = without(state_.drafts, bit(file(node).edit));
    }
    if (quorum(node) == Quorum::kMajority) {
        own.outvoted = kEveryNode;
        state_.overridden = without(state_.overridden, holders == own.ring ? own.ring : 0);
    }
    own.outvoted = without(own.outvoted, own.ring);
    for (const unsigned peer : each((heard_by(node) | bit(node)) & with_file_of(node))) {
        own.ignored |=
            without((at(peer).outvoted | at(peer).ignored) & heard_by(node), with_file_of(node));
    }
    own.ignored = without(own.ignored, own.ring);
    account_takeover(node);
    account_presence(node);
    if (site().device != Device::kNone) {
        account_rivals(node);
        account_device(node);
    }
    // A member that has joined other nodes with its file has left the service. Without cfsd, a
    // draft in a quorate ring is a rolling restart, which the administrator has yet to finish.
    // So is a forced file where nothing can pass it on.
    const Site& site = cores_->site();
    const bool by_hand = !site.sealed && site.installer == Installer::kNone &&
                         file(node).parent == state_.lawful &&
                         file(node).votes == cores_->file(state_.lawful).votes;
    const bool rolling = (has_draft(node) || by_hand) && site.installer != Installer::kCfsd &&
                         quorum(node) != Quorum::kNone;
    // A member has also left it for a majority of other nodes whose files differ only in options.
    const bool replaced = own.file == state_.lawful && quorum(node) == Quorum::kMajority &&
                          without(state_.service, own.ring) != 0 &&
                          those(own.ring, [&](unsigned member) {
                              return file(member).votes != file(node).votes;
                          }) == 0;
    if ((own.ring & state_.service) != 0 && without(own.ring, state_.service) != 0 &&
        (rolling || replaced || (holders == own.ring && own.file == state_.lawful))) {
        state_.witnesses = 0;
    }
}

void Account::check_service() {
    const Mask service = state_.witnesses != 0 ? state_.service : Mask{0};
    const bool together = without(service, without(running(), deaf_)) == 0 &&
                          ((service & state_.cut) == 0 || without(service, state_.cut) == 0);
    for (const unsigned node : each(together ? service : 0)) {
        expect_safe(
            (quorate() & service) != 0 && file(node).votes == cores_->file(state_.served).votes,
            "a majority in service loses its quorum or its file");
    }
    state_.service = service;
    for (const unsigned node : each(running())) {
        const Mask ring = at(node).ring;
        if (at(node).file == state_.lawful && without(ring, with_file_of(node)) == 0 &&
            file(node).is_majority(ring) && !has(state_.starting, node)) {
            state_.service = state_.witnesses = ring;
            state_.served = state_.lawful;
        }
    }
    state_.served = state_.service != 0 ? state_.served : FileNo{0};
}

// An override has the last word.
void Account::check_replaced(unsigned node) {
    expect_safe(at(node).ring != bit(node) || at(node).file != state_.lawful ||
                    cores_->is_draft(at(node).core) || has(state_.overridden, node) ||
                    quorum(node) == Quorum::kNone ||
                    (replacers_of(*this, node) & heard_by(node)) == 0,
                "a node keeps quorum beside those that have taken its votes");
}

// Without a seal, an outdated node gets the lawful file only by joining a node that has it. The two
// may have quorum before they reach `other`, which runs that file under an override.
bool Account::brings_up_to_date(Mask ring, unsigned other) const {
    return !site().sealed && at(other).file == state_.lawful && (ring & with_file_of(other)) != 0 &&
           quorum(other) == Quorum::kOverride;
}

// A ring with an outdated file must not hold up the nodes with the lawful one.
void Account::check_new_quorum(unsigned node, Mask quorate_before) {
    const Mask ring = at(node).ring;
    // Only a keeper waits for a late port. The device does not.
    const bool unaware = has(deaf_, node) && has(state_.voted_for, node);
    if ((ring & quorate_before) != 0 || quorum(node) == Quorum::kNone || unaware) {
        return;
    }
    const Mask up_to_date = those(
        in_reach_of(node), [this](unsigned other) { return at(other).file == state_.lawful; });
    expect_safe(!is_keeper(node) || !is_outdated(node) || up_to_date == 0,
                "a keeper gains quorum by an outdated file");
    // If an override on its file has formed the second cluster, a sole majority only joins that.
    const bool joins =
        ring == bit(node) && file(node).is_majority(ring) &&
        (in_reach_of(node) & with_file_of(node) & state_.overridden & quorate_before) != 0;
    for (const unsigned member : each(joins ? 0 : ring)) {
        for (const unsigned other :
             each(without(in_reach_of(member) & quorate_before, at(member).ignored))) {
            const bool same_votes = file(other).votes == file(member).votes &&
                                    file(other).device == file(member).device;
            expect_safe(has_draft(other) || same_votes || brings_up_to_date(ring, other) ||
                            !cores_->descends(at(other).file, at(member).file),
                        "starting nodes form a second cluster");
        }
    }
}

}  // namespace reconfig::rejoin::explorer
