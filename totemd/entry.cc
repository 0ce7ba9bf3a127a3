// The entry point, which the library cannot hold because its tests have their own.
#include "totemd/main.h"

// NOLINTNEXTLINE(bugprone-exception-escape): LastWords tells what ended the program
int main(int argc, char** argv) { return totem::daemon::run_main(argc, argv); }
