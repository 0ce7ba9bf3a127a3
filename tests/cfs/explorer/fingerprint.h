// Fingerprint: a hash of disks and Hellos that does not depend on how things were named.
//
// Epochs, runs and states are named by hashes of ring numbers and incarnations, which differ
// between any two stories. Replicas compare those names for equality, so each is replaced by the
// order of its first appearance. Node ids stay, since they break ties. An epoch's number may build
// on its ring's number, of which only the order among all such numbers counts.
#pragma once

#include <initializer_list>
#include <string>
#include <vector>

#include "cfs/core/replica/messages.h"
#include "tests/cfs/explorer/machine.h"

namespace cfs::explorer {

class Fingerprint {
  public:
    // Which node sent an operation matters only once a history has forgotten it.
    explicit Fingerprint(bool with_senders) : with_senders_(with_senders) { bytes_.reserve(8192); }

    void add(std::initializer_list<std::uint64_t> numbers);
    void add(const Disk& disk);
    void add(Hello hello);
    void add_ring_number(std::uint64_t number);
    [[nodiscard]] std::uint64_t value() const;

  private:
    template <typename Name>
    void rename(Name& name);
    void rename(Digest& digest);
    void renumber(std::uint64_t& epoch);
    void renumber(EarlierVotes& earlier);
    void rename(Point& point);
    void rename(WriteMark& write);
    void rename(Lineage& lineage);
    void rename(HistoryChoice& choice);
    void add_bytes(std::span<const std::byte> bytes);

    bool with_senders_;
    std::vector<std::uint64_t> names_{0};  // 0 means "none", and stays
    std::vector<std::uint64_t> ring_numbers_{0};
    std::vector<std::byte> bytes_;
};

}  // namespace cfs::explorer
