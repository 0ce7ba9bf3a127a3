// The check that every remedy passes before it is printed, whichever check or daemon has chosen it.
//
// It judges the commands themselves, so that a new remedy cannot leave it out.
#pragma once

#include <string>
#include <vector>

#include "health/facts.h"
#include "health/finding.h"

namespace health {

// The files of this host that the finding's commands would install, or start totemd with. The
// caller checks them, fills ConfigFacts::errors, and assesses again.
[[nodiscard]] std::vector<std::string> files_to_install(const Facts& facts, const Finding& finding);

// Withholds a choice that needs a file with errors, and names the first error instead. Moves a
// remedy to the second place if it costs a working member its membership or its files.
void check_remedies(const Facts& facts, Finding& finding);

}  // namespace health
