#include "sim/node/sealed_port.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "sim/model/random.h"
#include "sim/trace/record.h"
#include "totem/net/packet_seal.h"

namespace sim {

namespace {

class SeededRandom : public totem::net::RandomSource {
  public:
    explicit SeededRandom(std::uint64_t seed) : seed_(seed) {}
    void fill(std::span<std::byte> out) override {
        for (std::byte& byte : out) {
            byte = static_cast<std::byte>(combine(seed_, ++count_) & 0xFFU);
        }
    }

  private:
    std::uint64_t seed_;
    std::uint64_t count_ = 0;
};

std::vector<totem::net::ClusterKey> keys(const totem::group::KeyRotation::Keys& names) {
    std::array<std::byte, totem::net::kKeyFileBytesMin> material{};
    std::vector<totem::net::ClusterKey> list;
    for (const auto name : {std::optional(names.sends), names.also}) {
        if (name) {
            std::ranges::fill(material, std::byte{0x5A} ^ static_cast<std::byte>(*name));
            list.emplace_back(material, "simulated");
        }
    }
    return list;
}

}  // namespace

struct SealedPort::Parts {
    Parts(const Options& options, Process self, totem::FramePool& pool)
        : random(draw(options.seed, Purpose::kSeal, self.node, self.life)),
          // AES depends on the processor, and a run must not.
          seal({.self = id_of(self.node), .aes = false}, keys({self.key, {}}), pool, random),
          networks(options.networks.count) {
        std::vector<totem::NodeId> nodes;
        for (std::uint32_t node = 0; node < options.nodes; ++node) {
            nodes.push_back(id_of(node));
        }
        seal.set_nodes(nodes);
    }

    SeededRandom random;
    totem::net::PacketSeal seal;
    std::uint32_t networks;
};

SealedPort::SealedPort(const Options& options, Process self, totem::FramePool& pool)
    : parts_(std::make_unique<Parts>(options, self, pool)) {}

SealedPort::~SealedPort() = default;

void SealedPort::use(const totem::group::KeyRotation::Keys& names) {
    parts_->seal.set_keys(keys(names));
}

totem::Datagram SealedPort::seal(const totem::Datagram& plain) {
    const auto head = totem::Bytes(plain.head).first(plain.head_size);
    return {.link = plain.link,
            .to = plain.to,
            .body = parts_->seal.seal(plain.link, plain.to, head, plain.body.bytes())};
}

SealedPort::Opened SealedPort::open(totem::Instant now, totem::LinkId link, totem::FrameRef frame) {
    Opened result;
    const auto bytes = frame.bytes();
    for (const std::byte byte : bytes.first(std::min(bytes.size(), totem::net::kSealHeaderBytes))) {
        result.name = combine(result.name, std::to_integer<std::uint64_t>(byte));
    }
    auto opened = parts_->seal.open(now, link, std::move(frame));
    result.accepted = opened.verdict == totem::net::Verdict::kAccepted;
    result.frame = std::move(opened.frame);
    if (!opened.reply.empty()) {
        result.replies.push_back(
            {.link = link, .to = opened.sender, .body = std::move(opened.reply)});
    }
    for (std::uint32_t network = 0; network < parts_->networks; ++network) {
        const auto other = static_cast<totem::LinkId>(network);
        while (auto copy = parts_->seal.next_reply_copy(other)) {
            result.replies.push_back(
                {.link = other, .to = copy->to, .body = std::move(copy->frame)});
        }
    }
    return result;
}

std::size_t SealedPort::overhead() { return totem::net::kSealBytes; }

}  // namespace sim
