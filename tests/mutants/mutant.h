// Bugs that are planted on purpose, to prove that the simulator's checkers catch them.
//
// Each place is one condition, TOTEM_MUTANT(name), in the copy of the tree that tests/mutants/plant
// makes. There, totem-sim --mutant NAME switches one of them on. The list is
// tests/mutants/mutants.txt.
#pragma once

#include <string_view>

namespace totem {
// The name of the bug that is on; empty: none.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): set once, at the start
inline std::string_view planted_bug;
}  // namespace totem

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): it makes a string of the name
#define TOTEM_MUTANT(name) (::totem::planted_bug == #name)
