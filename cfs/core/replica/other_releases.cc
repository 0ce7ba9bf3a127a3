#include "cfs/core/replica/other_releases.h"

#include <vector>

namespace cfs::replication {

// A member that has used this format in this view uses no other. That would be damage.
void OtherReleases::unreadable(NodeId sender, DecodeError error) {
    const bool first = !group_->is_understood(sender);
    if (first && error == DecodeError::kNewerFormat) {
        met_newer_format(sender, "a message");
    } else if (first && error == DecodeError::kUnknownFormat) {
        met_format(sender, Format{});
    } else {
        context_->malformed(sender, to_string(error));
    }
}

void OtherReleases::met_newer_format(NodeId node, std::string detail) {
    group_->met_newer_format();
    end_epoch_();
    context_->notify(Notice::Kind::kNewerFormat, node, 0, std::move(detail));
}

// An older member stays one until its process leaves the group.
void OtherReleases::met_format(NodeId node, Format announced) {
    exchange_->formats().receive(node, announced);
    std::vector<NodeId> older = exchange_->formats().older();
    if (older.size() > group_->older().size()) {
        end_epoch_();
        exchange_->repeat_hello();
        context_->notify(Notice::Kind::kOlderRelease, node);
    }
    group_->set_older(std::move(older));
}

}  // namespace cfs::replication
