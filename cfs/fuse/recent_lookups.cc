#include "cfs/fuse/recent_lookups.h"

#include <functional>

namespace cfs {

namespace {

KernelInode other_number(KernelInode number) { return KernelInode{raw(number) ^ kAliasBit}; }

bool is_number_of(KernelInode number, Inode inode) {
    return number != KernelInode{} && from_kernel(number) == inode;
}

}  // namespace

RecentLookups::Thread& RecentLookups::record(pid_t thread, Inode parent, std::string_view name) {
    const Lookup lookup{parent, std::hash<std::string_view>{}(name), {}, Clock::now()};
    if (lookup.at >= prune_at_) {
        std::erase_if(threads_,
                      [&](const auto& each) { return each.second.last.at + kOneCall < lookup.at; });
        prune_at_ = lookup.at + kOneCall;
    }
    Thread& state = threads_[thread];
    if (state.last.parent == lookup.parent && state.last.name_hash == lookup.name_hash) {
        ++state.repeats;
    } else {
        state.previous = state.last;
        state.repeats = 0;
    }
    state.last = lookup;
    return state;
}

void RecentLookups::missing(pid_t thread, Inode parent, std::string_view name) {
    record(thread, parent, name);
}

KernelInode RecentLookups::found(pid_t thread, const TreeView& view, const Entry& entry) {
    Thread& state = record(thread, entry.parent, entry.name);
    // The kernel repeats a lookup once if the reply differs from its cache.
    const bool moved = is_number_of(state.previous.number, entry.inode) && state.repeats <= 1 &&
                       state.last.at <= state.previous.at + kOneCall;
    const KernelInode usual = to_kernel(entry.inode);
    if (!moved) {
        state.last.number =
            aliased_directories_.contains(entry.inode) ? other_number(usual) : usual;
        return state.last.number;
    }
    state.last.number = other_number(state.previous.number);
    if (entry.is_directory()) {
        std::erase_if(aliased_directories_,
                      [&](Inode each) { return each == entry.inode || !view.find(each); });
        if (state.last.number != usual) {
            aliased_directories_.insert(entry.inode);
        }
    }
    return state.last.number;
}

// An alias that comes without a lookup, as through /proc/self/fd, cannot be exchanged.
bool RecentLookups::withdraws_alias(pid_t thread, KernelInode number) {
    if ((raw(number) & kAliasBit) == 0) {
        return false;
    }
    const auto state = threads_.extract(thread);
    return state && state.mapped().last.number == number;
}

void RecentLookups::renamed_here(Inode inode) {
    std::erase_if(threads_, [inode](const auto& each) {
        return is_number_of(each.second.last.number, inode) ||
               is_number_of(each.second.previous.number, inode);
    });
}

}  // namespace cfs
