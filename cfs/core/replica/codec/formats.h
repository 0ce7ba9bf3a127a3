// Formats: which format each member knows, and so which one the view uses.
//
// Until all members have announced format 8, a Hello is sent twice: in format 8 inside an Operate
// of no epoch, which older releases ignore, and then in format 7. So agreeing costs no round trip,
// and a silent member does not force the others back to format 7. That Operate also has the Hello
// in format 10, if the sender announces that.
//
// On corosync a replica announces only format 8, since nothing vouches for its deliveries. Another
// Operate of no epoch then says which messages it can read.
//
// Source: docs/reference/replication-formats.md, "Agreeing on a format".
#pragma once

#include <map>
#include <optional>

#include "cfs/core/replica/context.h"

namespace cfs::replication {

class Formats {
  public:
    explicit Formats(Context& context) : context_(&context) {}

    void enter(const View& view);
    void leave() { members_.clear(); }

    void send(Hello hello);
    // Whether it is of no epoch. Those have odd names.
    [[nodiscard]] static bool is_envelope(const Operate& operate) noexcept {
        return operate.epoch == EpochName{} || operate.epoch == kReadsEnvelope;
    }
    // For such an Operate. The sender is a member of the view, as in receive().
    void unwrap(NodeId sender, const Operate& envelope);
    // Returns the Hello with what the envelope before it has added.
    [[nodiscard]] Hello receive(NodeId sender, const Hello& hello);

    // Of this replica and the members that have sent a Hello.
    [[nodiscard]] Format lowest() const;
    // Whether every member has sent one.
    [[nodiscard]] bool all_known() const;
    // Whether every member has announced at least this format.
    [[nodiscard]] bool all_know(Format format) const;
    // Whether that can still become true: no member has announced a lower one.
    [[nodiscard]] bool all_may_know(Format format) const;
    // As Status::backlogs_count.
    [[nodiscard]] bool backlogs_count() const;

  private:
    static constexpr EpochName kReadsEnvelope{2};

    struct Known {
        std::uint32_t pid = 0;
        std::optional<Format> highest{};  // kept for as long as the process is a member
        std::optional<Hello> wrapped{};   // in this view, until its copy in format 7 follows
        Format reads = Format::k7;        // by its envelope; kept like `highest`
    };

    Context* context_;
    Format own_ = Format::k8;  // what this replica announces
    std::map<NodeId, Known> members_;
};

}  // namespace cfs::replication
