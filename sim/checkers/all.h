// Every checker of a run.
#pragma once

#include "sim/checkers/backlog_timing.h"
#include "sim/checkers/booting_keepers.h"
#include "sim/checkers/client_quorum.h"
#include "sim/checkers/config_convergence.h"
#include "sim/checkers/config_installs.h"
#include "sim/checkers/config_reloads.h"
#include "sim/checkers/configurations.h"
#include "sim/checkers/disk_errors.h"
#include "sim/checkers/dropped_device.h"
#include "sim/checkers/durability.h"
#include "sim/checkers/expected_votes.h"
#include "sim/checkers/file_conflicts.h"
#include "sim/checkers/file_content.h"
#include "sim/checkers/file_history.h"
#include "sim/checkers/file_liveness.h"
#include "sim/checkers/file_order.h"
#include "sim/checkers/file_replies.h"
#include "sim/checkers/file_sides.h"
#include "sim/checkers/gauges.h"
#include "sim/checkers/groups.h"
#include "sim/checkers/held_messages.h"
#include "sim/checkers/key_changes.h"
#include "sim/checkers/lasting_override.h"
#include "sim/checkers/lease.h"
#include "sim/checkers/link_sending.h"
#include "sim/checkers/lock_expiry.h"
#include "sim/checkers/message_order.h"
#include "sim/checkers/pmxcfs_model.h"
#include "sim/checkers/premises.h"
#include "sim/checkers/quorum.h"
#include "sim/checkers/quorum_coverage.h"
#include "sim/checkers/safe_delivery.h"
#include "sim/checkers/safe_writes.h"
#include "sim/checkers/seal.h"
#include "sim/checkers/shared_quorum.h"
#include "sim/checkers/silence.h"
#include "sim/checkers/stale_quorum.h"
#include "sim/checkers/status_values.h"
#include "sim/checkers/two_sides.h"
#include "sim/checkers/virtual_synchrony.h"
#include "sim/model/options.h"
#include "sim/model/profile.h"
#include "sim/trace/recorder.h"

namespace sim {

// Those that hold whatever the links and the timers are, and keep little for each frame.
inline void add_safety_checkers(Recorder& recorder, const Options& options) {
    const Ledger& ledger = recorder.ledger();
    recorder.add_checker<MessageOrder>(ledger, options.nodes, Seq{options.ring.first_seq});
    recorder.add_checker<VirtualSynchrony>(options.nodes);
    recorder.add_checker<Configurations>(options.nodes);
    recorder.add_checker<SafeDelivery>(ledger, options.nodes);
    recorder.add_checker<Quorum>(options);
    recorder.add_checker<Groups>();
    recorder.add_checker<FileHistory>(recorder.files());
    recorder.add_checker<SafeWrites>(recorder.files(), options.nodes, options.files.disk_wait);
    recorder.add_checker<DiskErrors>(recorder.files(), options.nodes);
    recorder.add_checker<FileOrder>(recorder.files(), options.nodes);
    recorder.add_checker<FileSides>(recorder.files(), options.nodes, options.files.follows_quorum);
}

inline void add_config_checkers(Recorder& recorder, const Options& options) {
    recorder.add_checker<ConfigConvergence>(options);
    recorder.add_checker<ConfigReloads>(options);
    recorder.add_checker<ConfigInstalls>(recorder.files(), options.nodes);
    if (options.quorum.device_votes != 0) {
        recorder.add_checker<DroppedDevice>(options);
    }
    if (options.files.on) {
        recorder.add_checker<BootingKeepers>(options.nodes);
    }
}

// Those that see only what users see.
inline void add_promise_checkers(Recorder& recorder, const Options& options) {
    if (options.files.on) {
        recorder.add_checker<FileReplies>(recorder.files(), options.nodes,
                                          options.ring.token + options.ring.consensus);
        recorder.add_checker<LockExpiry>(recorder.files(), options.nodes);
        recorder.add_checker<BacklogTiming>(options);
    }
    // With these, a reload has a number of its own to expect.
    if (options.quorum.downscale_to == 0 && !options.quorum.tracks_votes &&
        options.quorum.expected_votes == 0) {
        recorder.add_checker<LastingOverride>(options.nodes);
    }
    if (migrates(options) && options.networks.detection.count() != 0) {
        recorder.add_checker<SharedQuorum>(options);
    }
}

inline void add_all_checkers(Recorder& recorder, const Options& options) {
    const Ledger& ledger = recorder.ledger();
    recorder.add_checker<LinkSending>(options);
    add_conditional_checkers(recorder, options);
    recorder.add_checker<MessageOrder>(ledger, options.nodes, Seq{options.ring.first_seq});
    recorder.add_checker<VirtualSynchrony>(options.nodes);
    recorder.add_checker<Configurations>(options.nodes);
    recorder.add_checker<SafeDelivery>(ledger, options.nodes);
    recorder.add_checker<HeldMessages>(ledger);
    recorder.add_checker<Durability>(options.nodes);
    recorder.add_checker<Silence>(options.nodes);
    recorder.add_checker<Seal>(options.nodes);
    recorder.add_checker<KeyChanges>(options.nodes);
    recorder.add_checker<Quorum>(options);
    recorder.add_checker<ExpectedVotes>(options);
    recorder.add_checker<TwoSides>(options);
    recorder.add_checker<Lease>(options);
    recorder.add_checker<QuorumCoverage>(recorder, options);
    recorder.add_checker<StaleQuorum>(options);
    recorder.add_checker<Groups>();
    recorder.add_checker<ClientQuorum>(options.nodes);
    recorder.add_checker<Gauges>();
    if (runs_config(options)) {
        add_config_checkers(recorder, options);
    }
    if (runs_status(options.profile)) {
        recorder.add_checker<StatusValues>(options.nodes);
    }
    recorder.add_checker<FileHistory>(recorder.files());
    recorder.add_checker<SafeWrites>(recorder.files(), options.nodes, options.files.disk_wait);
    recorder.add_checker<DiskErrors>(recorder.files(), options.nodes);
    recorder.add_checker<FileOrder>(recorder.files(), options.nodes);
    recorder.add_checker<FileContent>(recorder.files(), options.files.older);
    recorder.add_checker<FileConflicts>(recorder.files(), options.nodes,
                                        options.files.follows_quorum);
    recorder.add_checker<FileSides>(recorder.files(), options.nodes, options.files.follows_quorum);
    if (options.files.follows_quorum) {
        recorder.add_checker<PmxcfsModel>(recorder.files(), options.nodes,
                                          options.ring.token_retransmit);
    }
    recorder.add_checker<FileLiveness>(recorder.files(), options.nodes,
                                       options.ring.token + options.ring.consensus);
    add_promise_checkers(recorder, options);
}

}  // namespace sim
