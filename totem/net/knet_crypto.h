// KnetCryptoSlots: the keys of a libknet instance. libknet has two slots: it accepts packets of
// both and sends with one, so a key can change while the ring runs.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "totem/net/knet_handle.h"
#include "totem/net/seal_key.h"

namespace totem::net {

// A key and its algorithms. Without a key, packets travel in clear.
struct KnetCrypto {
    KeyId id{};  // differs if anything below does; 0 without a key
    std::string model;
    std::string cipher;
    std::string hash;
    std::shared_ptr<const SecretBytes> key;
};

// Errors are one line for the log; empty means success.
class KnetCryptoSlots {
  public:
    // `knet` must outlive this.
    explicit KnetCryptoSlots(KnetHandle& knet) : knet_(&knet) {}

    // Sends with `sends`, and accepts only that and `also`, which may be null.
    [[nodiscard]] std::string use(const KnetCrypto& sends, const KnetCrypto* also);
    // Whether libknet can use `crypto`. Leaves the keys as they are.
    [[nodiscard]] std::string check(const KnetCrypto& crypto);

  private:
    struct Loaded {
        KeyId id{};
        std::string model;
    };
    using Slot = std::uint8_t;  // 1 or 2; 0 is libknet's number for clear text

    [[nodiscard]] Slot slot_of(const KnetCrypto* crypto) const;
    [[nodiscard]] std::string load(const KnetCrypto& crypto, Slot slot);
    [[nodiscard]] std::string unload(Slot slot);
    [[nodiscard]] std::string accept_clear_text(bool accept);

    KnetHandle* knet_;
    std::array<std::optional<Loaded>, 3> loaded_;  // by slot
    Slot sending_ = 0;
};

// The same check without a running instance, for `totemd -t`. Opens no network socket.
[[nodiscard]] std::string knet_crypto_problem(const KnetCrypto& crypto);

}  // namespace totem::net
