# The ring protocol: frames in, effects out. Nothing but the standard library.
quorate_core(totem_core
    check.cc text.cc frame.cc
    flow_control.cc ordering.cc membership.cc recovery.cc delivery.cc invariants.cc
    machine.cc gather.cc commit.cc token.cc change.cc node.cc
    codec.cc receive_window.cc unreachable_nodes.cc)
