# The replicated tree and what the replicas agree on. Nothing but the standard library.
quorate_core(cfs_core
    tree/name.cc tree/operation_codec.cc tree/digest.cc tree/content.cc tree/entry.cc tree/tree_view.cc tree/tree.cc tree/tree_rules.cc
    tree/history.cc tree/parts.cc tree/image.cc tree/state.cc replica/lock_timers.cc
    transfer/transfer_error.cc transfer/transfer_codec.cc transfer/transfer_answers.cc transfer/transfer_donor.cc transfer/transfer_compare.cc
    transfer/transfer_fetch.cc transfer/transfer_rest.cc transfer/transfer_receiver.cc
    replica/voting.cc replica/earlier_votes.cc replica/messages.cc replica/replica.cc replica/replica_machine.cc replica/replica_exchange.cc replica/replica_conflict.cc replica/replica_order.cc
    replica/replica_catch_up.cc replica/replica_store.cc replica/replica_callers.cc replica/replica_status.cc replica/replica_turns.cc
    replica/replica_wishes.cc replica/replica_changes.cc replica/member.cc
    DEPENDS totem_client totem_core)
# These are built again with planted bugs, each in the place of one of the library's.
file(GLOB replica_sources CONFIGURE_DEPENDS replica/replica*.cc replica/earlier_votes.cc)
set_source_files_properties(${replica_sources} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set_target_properties(cfs_core PROPERTIES QUORATE_REPLICA_SOURCES "${replica_sources}")
