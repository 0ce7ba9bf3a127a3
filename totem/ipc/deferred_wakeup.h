// Lets a row of events cost one system call.
//
// libqb wakes a client with one send() of one byte for each event, which is the largest cost of a
// small message. If the socket is full, it counts the byte, and sends all that it owes with the
// next event or when the socket is writable. It has no call that asks for that, so this module
// defines send() for the whole program, and lets the socket appear full.
#pragma once

namespace totem::ipc {

// While set, each send() of the calling thread fails with EAGAIN.
void defer_wakeups(bool defer) noexcept;

}  // namespace totem::ipc
