// same_random: preloaded, it gives each run of a program the same random numbers from libsodium.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <random>
#include <span>

extern "C" void randombytes_buf(void* buffer, std::size_t size) {
    static std::atomic<std::uint32_t> calls{0};
    std::mt19937 random(++calls);
    for (std::byte& byte : std::span(static_cast<std::byte*>(buffer), size)) {
        byte = static_cast<std::byte>(random());
    }
}
