#include "pvecm/backup/snapshot.h"

#include <chrono>
#include <unistd.h>

#include "cfs/backup/pmxcfs_reader.h"
#include "cfs/backup/tree_stream.h"
#include "cfs/control/snapshot.h"
#include "totem/core/text.h"

namespace pvecm {

Cfsd::Result<cfs::State> fetch_tree(const Cfsd& cfsd) {
    const auto now = std::chrono::steady_clock::now().time_since_epoch().count();
    cfs::control::Request request{.command = std::string(cfs::control::kSnapshot),
                                  .set = totem::text("{}-{}", ::getpid(), now)};
    std::string stream;
    for (bool more = true; more;) {
        const auto page = cfsd.call(request);
        if (!page) {
            return std::unexpected{page.error()};
        }
        stream += page->data;
        more = page->next > request.offset;
        request.offset = page->next;
    }
    auto state = cfs::decode_tree_stream(stream);
    if (!state) {
        return std::unexpected{cfs::control::Error{
            "cfsd sent an invalid snapshot: run the same version of pvecm and cfsd"}};
    }
    if (const auto checked = cfs::check_paths(state->tree()); !checked) {
        return std::unexpected{cfs::control::Error{cfsd.mount() + ": " + checked.error() +
                                                   ". Move or remove it first"}};
    }
    return std::move(*state);
}

}  // namespace pvecm
