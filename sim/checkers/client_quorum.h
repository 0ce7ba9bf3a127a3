// Q5 and Q16 at the clients: who is quorate is so for the ring that orders what it hears, and long
// after a heal it has been told what its daemon knows (properties.md section 6).
//
// A client hears of rings and of quorum through two doors, and either may be ahead. So at any
// moment only what it makes of both has to fit.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sim/trace/checker.h"

namespace sim {

class ClientQuorum : public Checker {
  public:
    ClientQuorum(Findings& findings, std::uint32_t nodes)
        : Checker("client-quorum", findings), daemons_(nodes) {}

    using Checker::on;
    void on(const Started& event) override { daemons_[event.where.node] = {}; }
    void on(const QuorumView& event) override { daemons_[event.where.node] = event; }
    void on(const GroupStarted& event) override {
        clients_[name(event.at)] = {};
        clients_[name(event.at)].quorum.at = event.at;
    }
    void on(const GroupFailed& event) override { clients_.erase(name(event.at)); }
    void on(const GroupView& event) override { clients_[name(event.at)].joining = false; }
    void on(const GroupRing& event) override { clients_[name(event.at)].ring = event.ring; }
    void on(const GroupQuorum& event) override {
        clients_[name(event.at)].quorum = event;
        check_ring(event.at);
    }
    void on(const GroupHeard& event) override { check_ring(event.at); }
    void on(const Settled& event) override {
        for (auto& [name, client] : clients_) {
            const QuorumView& daemon = daemons_[name.first];
            const GroupQuorum& knows = client.quorum;
            // A client acts on quorum once it is a member. E8.4 judges how long that may take.
            const bool waits = client.joining && !event.quiet && !knows.quorate;
            const bool agrees = (waits || knows.quorate == daemon.quorate) &&
                                knows.told == daemon.quorate && knows.ring == daemon.ring;
            if ((event.members & mask_of(name.first)) != 0 && !agrees) {
                client.quorum.at.where.at = event.where.at;
                violate(knows.at, "Q5",
                        std::string("was told that ring ") + text(knows.ring) +
                            (knows.told ? " is" : " is not") + " quorate, and its daemon is in " +
                            text(daemon.ring) + (daemon.quorate ? " with" : " without") +
                            " quorum, long after the heal");
            }
        }
    }

  private:
    using Name = std::pair<std::uint32_t, std::uint32_t>;  // node and client
    struct Client {
        GroupQuorum quorum;  // as it knows it
        RingId ring;         // that orders what it hears
        bool joining = true;
    };
    static Name name(const GroupWhere& at) { return {at.where.node, at.client}; }
    void check_ring(const GroupWhere& at) {
        const Client& client = clients_[name(at)];
        if (client.quorum.quorate && !(client.quorum.ring == client.ring)) {
            violate(at, "Q5",
                    "quorate for ring " + text(client.quorum.ring) + " while it hears ring " +
                        text(client.ring));
        }
    }

    std::vector<QuorumView> daemons_;
    std::map<Name, Client> clients_;
};

}  // namespace sim
