// KnetCompression: knet's seven compression models, each through its own library.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "totem/core/frame.h"

namespace totem::net {

class KnetCompression {
  public:
    // The model's number on the wire: 0 for "none". Absent for an unknown name.
    [[nodiscard]] static std::optional<std::uint8_t> number_of(std::string_view model);

    // `pool` must outlive this.
    explicit KnetCompression(FramePool& pool);
    ~KnetCompression();
    KnetCompression(const KnetCompression&) = delete;
    KnetCompression& operator=(const KnetCompression&) = delete;
    KnetCompression(KnetCompression&&) = delete;
    KnetCompression& operator=(KnetCompression&&) = delete;

    // Returns the level in use: the model's default if `level` compresses nothing.
    int use(std::uint8_t model, int level);

    // As those of knet::Host.
    [[nodiscard]] FrameRef compress(std::span<const std::byte> frame);
    [[nodiscard]] FrameRef decompress(std::uint8_t model, std::span<const std::byte> frame);

    struct Workspace;

  private:
    FramePool* pool_;
    std::uint8_t model_ = 0;
    int level_ = 0;
    std::unique_ptr<Workspace> workspace_;
};

}  // namespace totem::net
