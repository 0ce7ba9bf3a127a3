// The seal of a simulated node: totem/net/packet_seal with its randomness drawn from the seed.
//
// The one place where the simulator uses a room that is not a core: the seal needs libsodium, but
// no socket and no clock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "sim/model/options.h"
#include "totem/core/effects.h"
#include "totem/core/frame.h"
#include "totem/core/types.h"
#include "totem/group/key_rotation.h"

namespace sim {

class SealedPort {
  public:
    struct Process {
        std::uint32_t node = 0;  // index
        std::uint32_t life = 0;
        totem::group::KeyName key{};
    };
    SealedPort(const Options& options, Process self, totem::FramePool& pool);
    ~SealedPort();
    SealedPort(const SealedPort&) = delete;
    SealedPort& operator=(const SealedPort&) = delete;
    SealedPort(SealedPort&&) = delete;
    SealedPort& operator=(SealedPort&&) = delete;

    void use(const totem::group::KeyRotation::Keys& names);
    [[nodiscard]] totem::Datagram seal(const totem::Datagram& plain);

    struct Opened {
        bool accepted = false;
        totem::FrameRef frame;                 // plain, when accepted
        std::vector<totem::Datagram> replies;  // of the handshake, sealed; one for each network
        std::uint64_t name = 0;  // of the sealed frame: its sender's session and counter
    };
    [[nodiscard]] Opened open(totem::Instant now, totem::LinkId link, totem::FrameRef frame);

    // Bytes that sealing adds to a frame.
    [[nodiscard]] static std::size_t overhead();

  private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace sim
