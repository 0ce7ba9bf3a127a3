#include "totem/net/knet_crypto.h"

#include <algorithm>
#include <cstring>

extern "C" {
#include <libknet.h>
}

namespace totem::net {

namespace {

// False with errno set.
bool set_slot(knet_handle* knet, const KnetCrypto& crypto, std::uint8_t slot) {
    knet_handle_crypto_cfg config{};
    crypto.model.copy(config.crypto_model, sizeof config.crypto_model - 1);
    crypto.cipher.copy(config.crypto_cipher_type, sizeof config.crypto_cipher_type - 1);
    crypto.hash.copy(config.crypto_hash_type, sizeof config.crypto_hash_type - 1);
    if (crypto.key) {
        const auto key = crypto.key->bytes();
        std::memcpy(config.private_key, key.data(),
                    std::min(key.size(), sizeof config.private_key));
        config.private_key_len = static_cast<unsigned>(key.size());
    }
    const bool done = ::knet_handle_crypto_set_config(knet, &config, slot) == 0;
    ::explicit_bzero(&config, sizeof config);
    return done;
}

std::uint8_t other_slot(std::uint8_t slot) { return slot == 1 ? 2 : 1; }

}  // namespace

KnetCryptoSlots::Slot KnetCryptoSlots::slot_of(const KnetCrypto* crypto) const {
    for (const Slot slot : {Slot{1}, Slot{2}}) {
        if (crypto != nullptr && crypto->key && loaded_[slot] && loaded_[slot]->id == crypto->id) {
            return slot;
        }
    }
    return 0;
}

std::string KnetCryptoSlots::load(const KnetCrypto& crypto, Slot slot) {
    if (!set_slot(knet_->get(), crypto, slot)) {
        return knet_->failure("libknet cannot use crypto_model " + crypto.model + " with " +
                              crypto.cipher + " and " + crypto.hash) +
               ". Its modules for nss and openssl are in Debian's package libknet1: reinstall "
               "that, or choose the other model. totemd never falls back to clear text";
    }
    loaded_[slot] = Loaded{crypto.id, crypto.model};
    return {};
}

std::string KnetCryptoSlots::unload(Slot slot) {
    if (loaded_[slot] &&
        !set_slot(knet_->get(), {KeyId{}, "none", "none", "none", nullptr}, slot)) {
        return knet_->failure("libknet cannot drop the old key");
    }
    loaded_[slot].reset();
    return {};
}

std::string KnetCryptoSlots::accept_clear_text(bool accept) {
    const std::uint8_t mode =
        accept ? KNET_CRYPTO_RX_ALLOW_CLEAR_TRAFFIC : KNET_CRYPTO_RX_DISALLOW_CLEAR_TRAFFIC;
    return ::knet_handle_crypto_rx_clear_traffic(knet_->get(), mode) == 0
               ? std::string()
               : knet_->failure("libknet cannot set whether it accepts clear text");
}

std::string KnetCryptoSlots::use(const KnetCrypto& sends, const KnetCrypto* also) {
    std::string error = accept_clear_text(!sends.key || (also != nullptr && !also->key));
    if (error.empty() && sends.key && slot_of(&sends) == 0) {
        error = load(sends, other_slot(sending_ != 0 ? sending_ : slot_of(also)));
    }
    if (!error.empty()) {
        return error;
    }
    if (const Slot slot = slot_of(&sends); slot != sending_) {
        if (::knet_handle_crypto_use_config(knet_->get(), slot) != 0) {
            return knet_->failure("libknet cannot change to the new key");
        }
        sending_ = slot;
    }
    if (also != nullptr && also->key && slot_of(also) == 0) {
        error = load(*also, other_slot(sending_));
    }
    for (const Slot slot : {Slot{1}, Slot{2}}) {
        if (error.empty() && slot != sending_ && slot != slot_of(also)) {
            error = unload(slot);
        }
    }
    return error;
}

std::string KnetCryptoSlots::check(const KnetCrypto& crypto) {
    if (!crypto.key || slot_of(&crypto) != 0) {
        return {};
    }
    for (const Slot slot : {Slot{1}, Slot{2}}) {
        if (!loaded_[slot]) {
            const std::string error = load(crypto, slot);
            return error.empty() ? unload(slot) : error;
        }
    }
    const bool known = loaded_[1]->model == crypto.model || loaded_[2]->model == crypto.model;
    return known ? "" : "crypto_model cannot change before the present change of the key has ended";
}

std::string knet_crypto_problem(const KnetCrypto& crypto) {
    if (!crypto.key) {
        return {};
    }
    const auto knet = KnetHandle::open(NodeId{1}, KnetHandle::Privileges::kNone);
    return knet ? KnetCryptoSlots(**knet).check(crypto) : knet.error();
}

}  // namespace totem::net
