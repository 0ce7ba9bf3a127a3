// `pvecm updatecerts` makes this node's directories in /etc/pve. On Proxmox VE, Proxmox's own
// command does that, and makes the certificates and the ssh trust.
#include "pvecm/cfsd.h"
#include "pvecm/commands/all.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/membership/witness.h"
#include "pvecm/proxmox/proxmox.h"

namespace pvecm {

namespace {

int run_updatecerts(Context& context, const Values& values) {
    if (const auto proxmox = Proxmox::of(context)) {
        return proxmox->updatecerts(values, context.err);
    }
    const FilesStatus files = Cfsd(context).status();
    if (files.reason == kCfsdUnused || files.reason == kCfsdNotRunning) {
        return membership::exit_status(context,
                                       std::unexpected{"pve configuration filesystem not mounted"});
    }
    if (!Cfsd(context).takes_writes(files)) {
        return values.flag("silent")
                   ? kDone
                   : membership::exit_status(context,
                                             std::unexpected{"no quorum - unable to update files"});
    }
    auto done = membership::check_host_name(context);
    if (done && context.config.exists()) {
        const auto view = context.cluster.look();
        done = view ? membership::check_not_renamed(context, *view) : Result<void>{};
    }
    const std::string name = membership::local_node_name(context);
    done = done ? membership::make_node_directory(context, name) : done;
    return membership::exit_status(
        context, done ? membership::make_witness_certificate(context, name) : done);
}

}  // namespace

Command updatecerts_command() {
    return {"updatecerts",
            "Make this node's directories in /etc/pve, and on Proxmox VE its certificates.",
            {.options = {{"force", Format::kFlag, "On Proxmox VE: make a new certificate."},
                         {"silent", Format::kFlag,
                          "Do nothing, without an error, if there is no quorum."},
                         {"unmerge-known-hosts", Format::kFlag,
                          "On Proxmox VE: unlink the shared ssh_known_hosts."}}},
            run_updatecerts};
}

}  // namespace pvecm
