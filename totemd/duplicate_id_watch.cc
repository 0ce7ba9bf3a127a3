#include "totemd/duplicate_id_watch.h"

#include <utility>

#include "totem/core/codec.h"
#include "totem/core/text.h"

namespace totem::daemon {

DuplicateIdWatch::DuplicateIdWatch(boost::asio::io_context& io, NodeId self,
                                   std::function<void(const std::string&)> refuse)
    : timer_(io), self_(self), refuse_(std::move(refuse)) {}

void DuplicateIdWatch::start(Duration probation) {
    probation_ = probation;
    withhold_until_ = std::chrono::steady_clock::now() + probation;
}

bool DuplicateIdWatch::withholds(const Datagram& datagram) {
    if (established_ || !withhold_until_) {
        return false;
    }
    const Bytes start = datagram.head_size > 0 ? Bytes(datagram.head) : datagram.body.bytes();
    const auto type = peek_type(start);
    if (!type) {
        return false;
    }
    if (*type == FrameType::kCommitToken) {
        return std::exchange(gathering_, false) && rival_;
    }
    gathering_ = gathering_ || *type == FrameType::kJoin;
    return *type == FrameType::kData &&
           (rival_ || std::chrono::steady_clock::now() < *withhold_until_);
}

void DuplicateIdWatch::on_claim(const net::IpAddress& source) {
    rival_ = source;
    begin_probation();
}

void DuplicateIdWatch::on_trace(const Trace& trace) {
    if (trace.kind == TraceKind::kCommitReceived && trace.peer != self_) {
        established_ = true;
    } else if (trace.kind == TraceKind::kJoinReceived && trace.peer != self_) {
        third_heard_ = true;
        begin_probation();
    }
}

void DuplicateIdWatch::begin_probation() {
    if (!probation_ || !rival_ || !third_heard_) {
        return;
    }
    timer_.expires_after(*probation_);
    probation_.reset();
    timer_.async_wait([this](const boost::system::error_code& error) {
        if (!error && !established_) {
            refuse_(
                totem::text("Nodeid {} is in use by {} and no ring has let this node in: exiting. "
                            "The nodelist in corosync.conf must be the same on all nodes",
                            raw(self_), net::text_with_zone(*rival_)));
        }
    });
}

}  // namespace totem::daemon
