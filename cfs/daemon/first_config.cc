#include "cfs/daemon/first_config.h"

#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "cfs/core/tree/operation.h"
#include "cfs/daemon/config_copy.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

constexpr std::string_view kName = "corosync.conf";
constexpr std::string_view kPassing = ".corosync.conf.first-";  // then whose

EntryRef left_behind(const TreeView& tree) {
    EntryRef found;
    tree.visit_children(kRootInode, kPassing, [&](const EntryRef& entry) {
        if (entry->name.starts_with(kPassing) && !entry->is_directory()) {
            found = entry;
        }
        return false;
    });
    return found;
}

bool has_text(const Entry& file, std::string_view text) {
    return file.content.size() == text.size() && text_of(file) == text;
}

template <typename Make>
Wish wish_of(std::string bytes, Make&& make) {
    auto owner = std::make_shared<const std::string>(std::move(bytes));
    Wish wish{0, make(*owner), owner};
    return wish;
}

}  // namespace

FirstConfig::FirstConfig(std::string text, NodeId self, Life life)
    : text_(std::move(text)),
      own_name_(totem::text("{}{}-{}", kPassing, totem::raw(self), raw(life))) {
    if (text_.size() > kOperationDataMax) {
        text_.clear();
    }
}

std::optional<Wish> FirstConfig::next(const TreeView& tree, bool untouched) const {
    const EntryRef left = left_behind(tree);
    if (text_.empty() || (!untouched && !left)) {
        return std::nullopt;
    }
    if (tree.child(kRootInode, kName)) {
        if (!left) {
            return std::nullopt;
        }
        return wish_of(left->name, [](const std::string& name) {
            return Unlink{kRootInode, name};
        });
    }
    const EntryRef own = tree.child(kRootInode, own_name_);
    if (!own) {
        return wish_of(own_name_, [](const std::string& name) {
            return Create{kRootInode, name, true};
        });
    }
    if (has_text(*own, text_)) {
        return wish_of(own_name_, [](const std::string& name) {
            return RenameExclusive{kRootInode, name, kRootInode, kName};
        });
    }
    return wish_of(text_, [&](const std::string& text) {
        const Ranges all{{0, std::as_bytes(std::span(text))}};
        return Write{own->inode, all};
    });
}

}  // namespace cfs
