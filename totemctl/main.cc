// totemctl: corosync's administration tools, for totemd and for corosync.
#include <iostream>
#include <string>
#include <vector>

#include "totemctl/health/ring_query.h"
#include "totemctl/tools.h"

// NOLINTNEXTLINE(bugprone-exception-escape): only of lack of memory
int main(int argc, char** argv) {
    const std::vector<std::string> words(argv, argv + argc);
    const int status =
        totemctl::run_program(words.empty() ? std::vector<std::string>{"totemctl"} : words);
    std::cout.flush();
    return totemctl::health::finish_program(std::cout ? status : totemctl::kFailed);
}
