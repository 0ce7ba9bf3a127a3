// The status member of a cfsd, with clients that set values, send metrics and write to the log.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "cfs/core/status/status_member.h"
#include "sim/model/options.h"
#include "sim/trace/recorder.h"
#include "sim/trace/status_record.h"
#include "sim/workload/program.h"

namespace sim {

class StatusProgram final : public Program {
  public:
    StatusProgram(const Options& options, Recorder& recorder)
        : options_(&options), recorder_(&recorder) {}

    void start(const GroupWhere& at) override;
    void crash(const GroupWhere& at) override;
    void step(const GroupWhere& at, const totem::client::Input& input, Doors& doors) override;
    [[nodiscard]] std::optional<Instant> deadline() const override { return wake_at_; }
    // An empty Send, which step() takes as the sign to change something.
    [[nodiscard]] std::optional<totem::client::Send> compose(const GroupWhere& /*at*/) override {
        return totem::client::Send{};
    }
    [[nodiscard]] const totem::client::GroupClient* client() const override {
        return member_ ? &member_->client() : nullptr;
    }

  private:
    void change_something(const Where& where);
    void report(const Where& where, StatusEvent::Kind kind, std::string_view key = {},
                std::string_view data = {});

    const Options* options_;
    Recorder* recorder_;
    cfs::StatusStore store_;
    std::unique_ptr<cfs::StatusMember> member_;
    std::optional<Instant> wake_at_;
    std::uint64_t changes_ = 0;  // of all incarnations
};

}  // namespace sim
