// How a program ends while the thread that asks the ring daemon (snapshot.h) may still run.
#pragma once

namespace totemctl::health {

// Returns `status` for main() to return. If that thread still runs, it exits at once instead:
// destructors would free what the thread uses.
[[nodiscard]] int finish_program(int status);

}  // namespace totemctl::health
