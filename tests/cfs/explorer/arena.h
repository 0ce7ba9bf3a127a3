// Copies objects that cannot be copied, such as a replica, by copying all the memory that they use.
//
// This replaces the program's operator new. While an Allocating exists, memory comes from one
// region at a fixed address, so every pointer in a restored copy of the region is valid again.
// Objects in the region must own no memory outside it, and the reverse. There is one thread.
#pragma once

#include <cstddef>
#include <vector>

namespace cfs::explorer::arena {

class Allocating {
  public:
    Allocating();
    ~Allocating();
    Allocating(const Allocating&) = delete;
    Allocating& operator=(const Allocating&) = delete;
    Allocating(Allocating&&) = delete;
    Allocating& operator=(Allocating&&) = delete;
};

using Copy = std::vector<std::byte>;

// Forgets all objects in the region, without destroying them.
void clear();
void save(Copy& copy);
void restore(const Copy& copy);

}  // namespace cfs::explorer::arena
