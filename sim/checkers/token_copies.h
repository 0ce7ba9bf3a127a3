// N9: once a regular or commit token has had its effect, its copy from another network has none.
// That a message is delivered once is E1.4.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "sim/trace/checker.h"

namespace sim {

class TokenCopies : public Checker {
  public:
    TokenCopies(Findings& findings, std::uint32_t nodes)
        : Checker("token-copies", findings), nodes_(nodes) {}

    using Checker::on;
    void on(const Started& event) override { nodes_[event.where.node] = {}; }
    void on(const TokenArrived& event) override { in_hand_ = {event.name, event.network}; }
    void on(const TokenHandled& /*event*/) override { in_hand_.reset(); }
    void on(const TokenTaken& event) override { had_effect(event.where); }
    void on(const StateChanged& event) override { had_effect(event.where); }
    void on(const Spoke& event) override { had_effect(event.where); }

  private:
    struct Token {
        std::uint64_t name = 0;
        std::uint32_t network = 0;
    };
    struct Node {
        std::array<Token, 16> acted_on{};  // the last ones
        std::size_t count = 0;
    };

    void had_effect(const Where& where) {
        if (!in_hand_) {
            return;
        }
        Node& node = nodes_[where.node];
        const auto* first = std::ranges::find(node.acted_on, in_hand_->name, &Token::name);
        if (first == node.acted_on.end()) {
            node.acted_on.at(node.count++ % node.acted_on.size()) = *in_hand_;
        } else if (first->network != in_hand_->network) {
            violate(where, "N9",
                    "acted on a token from network " + std::to_string(first->network) +
                        ", and again on its copy from network " +
                        std::to_string(in_hand_->network));
        }
        in_hand_.reset();
    }

    std::vector<Node> nodes_;
    std::optional<Token> in_hand_;
};

}  // namespace sim
