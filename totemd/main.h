// All of totemd as one function. It is part of the library, and so is compiled in one unit with the
// classes that it uses.
#pragma once

namespace totem::daemon {

// Returns the exit status.
int run_main(int argc, char** argv);

}  // namespace totem::daemon
