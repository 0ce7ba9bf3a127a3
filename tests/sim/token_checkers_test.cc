// The checker of what the token proves catches each bug planted into a good history.
#include "tests/sim/history.h"

namespace sim {
namespace {

// A token of the first ring as node `node` sends it on; all three messages are everywhere.
totem::OrfToken token(std::uint32_t token_seq, std::uint32_t aru = 3,
                      NodeId aru_addr = totem::kNoNode) {
    totem::OrfToken token;
    token.ring = kFirst;
    token.token_seq = token_seq;
    token.seq = Seq{3};
    token.aru = Seq{aru};
    token.aru_addr = aru_addr;
    return token;
}
void pass(History& h, std::uint32_t node, const totem::OrfToken& token) {
    h.publish(TokenSent{History::at(node), &token});
}

INSTANTIATE_TEST_SUITE_P(
    Token, PlantedBug,
    ::testing::Values(Planted{"ClaimsWhatItLacks", "R4",
                              [](History& h) {
                                  h.originate(0, kFirst, 4);
                                  totem::OrfToken next = token(1, 4);
                                  next.seq = Seq{4};
                                  pass(h, 1, next);
                              }},
                      Planted{"HeldDownByAGapThatIsFilled", "R9",
                              [](History& h) {
                                  pass(h, 0, token(1));
                                  pass(h, 1, token(2, 2, NodeId{2}));
                              }},
                      Planted{"TakenForSafeTooEarly", "R5",
                              [](History& h) {
                                  h.originate(0, kFirst, 4);
                                  h.hold(1, kFirst, 4);
                                  h.publish(SafeLine{History::at(0), kFirst, Seq{4}});
                              }}),
    [](const auto& bug) { return bug.param.name; });

}  // namespace
}  // namespace sim
