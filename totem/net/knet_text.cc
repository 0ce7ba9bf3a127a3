#include "totem/net/knet_text.h"

#include <algorithm>

namespace totem::net {

namespace {

using Level = KnetLogLine::Level;
using std::to_string;

KnetLogLine links_line(const knet::Event& event, const knet::Config& config) {
    const std::string host = "host: host: " + to_string(raw(event.peer));
    const auto best = std::ranges::find(config.links, event.link, &knet::LinkConfig::id);
    if (event.value == 0 || best == config.links.end()) {
        return {Level::kWarning, false, host + " has no active links"};
    }
    if (config.mode != knet::LinkMode::kPassive) {
        return {Level::kInfo, false, host + " has " + to_string(event.value) + " active links"};
    }
    return {Level::kInfo, false,
            host + " (passive) best link: " + to_string(static_cast<unsigned>(event.link)) +
                " (pri: " + to_string(best->priority) + ')'};
}

}  // namespace

KnetLogLine knet_line(const knet::Event& event, const knet::Config& config) {
    using Kind = knet::Event::Kind;
    const std::string path = "host: " + to_string(raw(event.peer)) +
                             " link: " + to_string(static_cast<unsigned>(event.link));
    switch (event.kind) {
        case Kind::kLinkUp:
            return {Level::kInfo, false, "rx: " + path + " is up"};
        case Kind::kLinkDown:
            return {Level::kInfo, false, "link: " + path + " is down"};
        case Kind::kLinksChanged:
            return links_line(event, config);
        case Kind::kLinkMtu:
            return {Level::kInfo, false,
                    "pmtud: PMTUD link change for " + path + " from " + to_string(event.before) +
                        " to " + to_string(event.value)};
        case Kind::kBlackHole:
            return {Level::kWarning, false,
                    "pmtud: possible MTU misconfiguration detected. The route to " + path +
                        " has the MTU " + to_string(event.before) + ", but only packets of " +
                        to_string(event.value) + " bytes arrive"};
        case Kind::kGlobalMtu:
            return {Level::kInfo, false,
                    "pmtud: Global data MTU changed to: " + to_string(event.value)};
        case Kind::kTwoSenders:
            return {Level::kError, true, "rx: two machines send as " + path};
        case Kind::kUndecompressed:
            break;
    }
    return {Level::kError, true,
            "compress: Unable to decompress packet from host " + to_string(raw(event.peer)) +
                " with model " + to_string(event.value)};
}

}  // namespace totem::net
