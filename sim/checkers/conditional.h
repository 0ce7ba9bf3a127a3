// Conditional: a checker whose promise covers only some faults. While it is suspended, it follows
// the run and judges nothing. premises.cc resumes it once the cluster has settled.
#pragma once

#include <string>
#include <utility>

#include "sim/trace/checker.h"

namespace sim {

class Conditional : public Checker {
  public:
    using Checker::Checker;

    void suspend() noexcept { suspended_ = true; }
    void resume(Instant now) {
        suspended_ = false;
        on_resume(now);
    }
    [[nodiscard]] bool suspended() const noexcept { return suspended_; }
    // Before it resumes: all nodes run this corosync.conf, in place of the one that it knew.
    virtual void on_file(const ClusterConfig& /*file*/) {}

  protected:
    // All listed nodes are in one ring. Deadlines begin anew.
    virtual void on_resume(Instant now) = 0;

    bool applies(const char* property, const char* excuse = nullptr) {
        return Checker::applies(property, suspended_ ? "a fault outside the promise" : excuse);
    }
    void violate(const Where& where, std::string property, std::string evidence) {
        if (!suspended_) {
            Checker::violate(where, std::move(property), std::move(evidence));
        }
    }
    void miss(const Where& where, const char* property, std::string evidence) {
        if (!suspended_) {
            Checker::miss(where, property, std::move(evidence));
        }
    }

  private:
    bool suspended_ = false;
};

}  // namespace sim
