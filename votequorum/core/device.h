// The quorum device as this node knows it: which client speaks for it here, and what that client
// last said.
//
// The client registers under a name, which is the same on all nodes, and then polls: it says again
// and again whether the device votes for the ring that this node is on. What it says counts until
// it says something else, or nothing for too long. After a change of the ring it has to speak
// anew; until then its last word counts, so that a survivor keeps quorum meanwhile.
//
// Source: ipc.md 10, wire.md 6.3, and what corosync 3.1.7 answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "totem/core/types.h"
#include "totem/group/state_hash.h"
#include "votequorum/core/options.h"

namespace votequorum {

// What becomes of a command of the device's client.
enum class DeviceAnswer : std::uint8_t {
    kDone,
    kLater,          // the ring decides: VoteListener::on_device_registered() tells
    kNoRoom,         // nothing happened, ask again
    kNotRegistered,  // no device is registered on this node
    kOtherName,      // it is registered under another name
    kOtherRing,      // a poll that was meant for another ring
    kTaken,          // registration: another name is registered
    kBusy,           // registration: one is under way
    kRemoved,        // registration: this node was removed from the cluster
};

// What the host knows of a later corosync.conf that has removed this node.
struct Removal {
    bool confirmed = false;   // a majority of the votes before it has stored it
    bool forked = false;      // it, or a file before it, was forced without this node's side
    bool has_device = false;  // which may ask the same arbiter

    // corosync-qnetd decides nothing while its clients' node lists differ, so a removed node must
    // leave it. A file that may still lose against this node's is no reason: one that is not
    // confirmed, or that of a side which has gone on alone and does not need the arbiter.
    [[nodiscard]] constexpr bool dismisses_device() const {
        return confirmed && (!forked || has_device);
    }
    friend constexpr bool operator==(const Removal&, const Removal&) = default;
};

class Device {
  public:
    explicit Device(const std::optional<DeviceOptions>& options) { configure(options); }

    // From the next poll on.
    void configure(const std::optional<DeviceOptions>& options) {
        options_ = options.value_or(DeviceOptions{});
    }

    // ---- the client's commands ----------------------------------------------------------------
    // kLater: the caller sends the registration, and says so with ask().
    [[nodiscard]] DeviceAnswer may_register(std::string_view name) const;
    void ask(std::string name) { asked_ = std::move(name); }
    // Whether a command under this name is for the registered device.
    [[nodiscard]] DeviceAnswer check(std::string_view name) const;
    void unregister();
    void let_master_win(bool allow) { master_wins_ = allow; }
    void hear(bool votes, totem::Instant now);

    // Ends the registration and one that is under way, and refuses new ones until readmit().
    void dismiss();
    void readmit() { dismissed_ = false; }
    [[nodiscard]] bool dismissed() const noexcept { return dismissed_; }

    // ---- messages in total order --------------------------------------------------------------
    // A registration of this node or of another one. What it means for the client that asked here:
    // accepted or not; nothing when it answers nobody.
    [[nodiscard]] std::optional<bool> on_registration(bool own, const std::string& name);
    // No member has a device registered any more.
    void forget_name() { name_.clear(); }
    void on_rename(std::string_view from, std::string to);

    // ---- time ---------------------------------------------------------------------------------
    // A new ring: the device has to say what it thinks of it, if it is there at all.
    void await(totem::Instant now);
    [[nodiscard]] bool awaited() const noexcept { return awaited_; }
    [[nodiscard]] std::optional<totem::Instant> deadline() const noexcept { return deadline_; }
    // At the deadline: it has been silent for too long, and has no vote.
    void lose();

    // ---- state --------------------------------------------------------------------------------
    // Of the device of the cluster; empty while none is known.
    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    [[nodiscard]] bool registered() const noexcept { return registered_; }
    // Its part of this node's record.
    [[nodiscard]] std::uint32_t flags() const;
    // Absent: no client ever said.
    [[nodiscard]] std::optional<bool> master_wins() const noexcept { return master_wins_; }
    [[nodiscard]] const DeviceOptions& options() const noexcept { return options_; }
    void hash(totem::group::StateHash& hasher) const;

  private:
    DeviceOptions options_;
    std::string name_;
    std::optional<std::string> asked_;  // a registration that is under way
    bool registered_ = false;
    bool dismissed_ = false;
    bool alive_ = false;
    bool votes_ = false;
    std::optional<bool> master_wins_;
    bool awaited_ = false;
    std::optional<totem::Instant> deadline_;  // exactly while it is alive
};

}  // namespace votequorum
