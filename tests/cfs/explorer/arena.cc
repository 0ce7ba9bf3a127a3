#include "tests/cfs/explorer/arena.h"

#include <array>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <new>

#include "totem/core/check.h"

// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables): operator new takes no context
// NOLINTBEGIN(cppcoreguidelines-no-malloc,cppcoreguidelines-owning-memory): this is the allocator
namespace cfs::explorer::arena {

namespace {

// Precedes each block. Sizes are counted in these.
struct alignas(16) Header {
    Header* next_free;
    std::size_t size_class;
};

// Smaller blocks have a class for each size, and larger ones for each power of two.
constexpr std::size_t kSmall = 64;

struct Region {
    std::size_t used;
    std::array<Header*, 2 * kSmall> free;
    std::array<Header, std::size_t{1} << 23U> blocks;
};

Region region;
bool allocating = false;

void* allocate(std::size_t bytes) {
    if (!allocating) {
        void* const memory = std::malloc(bytes);
        TOTEM_CHECK(memory != nullptr);
        return memory;
    }
    const std::size_t needed = 1 + (bytes + sizeof(Header) - 1) / sizeof(Header);
    const std::size_t size = needed < kSmall ? needed : std::bit_ceil(needed);
    const std::size_t size_class =
        size < kSmall ? size : kSmall + static_cast<std::size_t>(std::bit_width(size));
    Header* block = region.free[size_class];
    if (block != nullptr) {
        region.free[size_class] = block->next_free;
    } else {
        TOTEM_CHECK(region.used + size < region.blocks.size());
        block = &region.blocks[region.used];
        block->size_class = size_class;
        region.used += size;
    }
    return block + 1;
}

void release(void* memory) {
    const std::less<> below;
    if (below(memory, &region) || !below(memory, &region + 1)) {
        std::free(memory);
        return;
    }
    Header* const block = static_cast<Header*>(memory) - 1;
    block->next_free = region.free[block->size_class];
    region.free[block->size_class] = block;
}

}  // namespace

Allocating::Allocating() {
    TOTEM_CHECK(!allocating);
    allocating = true;
}

Allocating::~Allocating() { allocating = false; }

void clear() {
    region.used = 0;
    region.free = {};
}

void save(Copy& copy) {
    copy.resize(offsetof(Region, blocks) + region.used * sizeof(Header));
    std::memcpy(copy.data(), &region, copy.size());
}

void restore(const Copy& copy) { std::memcpy(&region, copy.data(), copy.size()); }

}  // namespace cfs::explorer::arena
// NOLINTEND(cppcoreguidelines-no-malloc,cppcoreguidelines-owning-memory)
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

// A sanitizer brings its own version of each form, so none can be left to call the plain one.
void* operator new(std::size_t bytes) { return cfs::explorer::arena::allocate(bytes); }
void* operator new[](std::size_t bytes) { return cfs::explorer::arena::allocate(bytes); }
void* operator new(std::size_t bytes, const std::nothrow_t& /*tag*/) noexcept {
    return cfs::explorer::arena::allocate(bytes);
}
void operator delete(void* memory) noexcept { cfs::explorer::arena::release(memory); }
void operator delete[](void* memory) noexcept { cfs::explorer::arena::release(memory); }
void operator delete(void* memory, std::size_t /*bytes*/) noexcept {
    cfs::explorer::arena::release(memory);
}
void operator delete[](void* memory, std::size_t /*bytes*/) noexcept {
    cfs::explorer::arena::release(memory);
}
