#include "cfs/core/transfer/transfer_error.h"

namespace cfs {

std::string to_string(const TransferError& error) {
    const std::string inode = std::to_string(raw(error.inode));
    switch (error.problem) {
        case TransferProblem::kMalformed:
            return std::string("malformed message: ") + to_string(error.decode);
        case TransferProblem::kNotThere:
            return "request for data that the snapshot lacks, at inode " + inode;
        case TransferProblem::kTooMuch:
            return "request for more data than fits into one message";
        case TransferProblem::kNotAsked:
            return "reply without a request";
        case TransferProblem::kOtherKind:
            return "reply of the wrong kind for its request";
        case TransferProblem::kOtherSnapshot:
            return "reply from a different snapshot than the first reply";
        case TransferProblem::kBadSnapshot:
            return "invalid snapshot header";
        case TransferProblem::kBadRange:
            return "the inode range from " + inode + " does not match its summary";
        case TransferProblem::kBadEntry:
            return "inode " + inode + " does not match its digest";
        case TransferProblem::kBadBlock:
            return "a block of inode " + inode + " does not match its digest";
        case TransferProblem::kBadHistory:
            return "invalid snapshot: history records are out of order or incomplete";
        case TransferProblem::kBadParts:
            return "invalid snapshot: chunks of unfinished writes are out of order or too large";
    }
    return "unknown";
}

}  // namespace cfs
