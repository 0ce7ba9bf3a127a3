// The log lines about knet's links. Monitoring looks for libknet's wording, so they have it.
#pragma once

#include <cstdint>
#include <string>

#include "totem/knet/config.h"
#include "totem/knet/effects.h"

namespace totem::net {

struct KnetLogLine {
    enum class Level : std::uint8_t { kError, kWarning, kInfo };
    Level level = Level::kInfo;
    bool per_packet = false;  // another host can provoke it by sending a packet
    std::string text;         // "link: host: 2 link: 0 is down"
};

[[nodiscard]] KnetLogLine knet_line(const knet::Event& event, const knet::Config& config);

}  // namespace totem::net
