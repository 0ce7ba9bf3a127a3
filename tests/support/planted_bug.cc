// Compiled into every test program of a build with planted bugs: QUORATE_MUTANT names the one that
// is on. tests/mutants/run hunts with them what the simulator cannot reach.
#include <cstdlib>
#include <memory>

#include <gtest/gtest.h>

#include "tests/mutants/mutant.h"

namespace {

// Before each test, because some tests plant a bug of their own and then switch all off.
class Planter : public ::testing::EmptyTestEventListener {
    void OnTestStart(const ::testing::TestInfo& /*test*/) override {
        if (const char* name = std::getenv("QUORATE_MUTANT"); name != nullptr) {
            totem::planted_bug = name;
        }
    }
};

[[maybe_unused]] const bool kListening = [] {
    ::testing::UnitTest::GetInstance()->listeners().Append(std::make_unique<Planter>().release());
    return true;
}();

}  // namespace
