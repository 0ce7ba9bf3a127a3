#include "cfs/daemon/config/local_config.h"

#include <filesystem>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/process/read_file.h"

namespace cfs {

using totem::process::Severity;

LocalConfig::LocalConfig(const CommandLine& line, const TreeView& tree, totem::process::Log& log)
    : target_{line.corosync_conf(), line.root},
      removed_path_(
          std::filesystem::path(line.database_path()).replace_filename("corosync.conf.removed")),
      log_(&log),
      settled_(tree.child(kRootInode, "corosync.conf")),
      polled_(settled_) {}

std::string LocalConfig::host_text() const {
    const auto text = totem::process::read_file(target_.path);
    return text ? *text : "";
}

// A host's file with one node founds a new cluster.
bool LocalConfig::separated() const {
    const auto host = totem::config::parse(host_text(), target_.path).draft;
    return !settled_ && ::access(removed_path_.c_str(), F_OK) == 0 && host &&
           host->nodes.size() != 1;
}

void LocalConfig::rejoin(bool written_locally) {
    ::unlink(removed_path_.c_str());
    if (written_locally && settled_) {
        install();
    }
}

void LocalConfig::poll(const TreeView& tree, bool last) {
    const EntryRef file = tree.child(kRootInode, "corosync.conf");
    const bool lasted = std::exchange(polled_, file) == file || last;
    const EntryRef before = lasted ? std::exchange(settled_, file) : file;
    if (::access(target_.path.c_str(), F_OK) != 0) {
        ::unlink(removed_path_.c_str());
    } else if (file && file != before) {
        install();
    } else if (file != before) {
        if (const auto kept =
                totem::host::replace_durably(removed_path_, text_of(*before), {.mode = 0600});
            !kept) {
            log_->write(Severity::kError, "CFS",
                        "cannot write " + removed_path_ + ": " +
                            std::generic_category().message(kept.error()) +
                            ". To separate this node, also remove " + target_.path);
        }
    }
}

// A host without a cluster's file gets one only in cluster mode.
void LocalConfig::install() {
    if (!config_version_of(host_text())) {
        return;
    }
    const std::string text = text_of(*settled_);
    const ConfigCopied copied = copy_config(target_, text);
    if (!copied.problem.empty()) {
        log_->write(Severity::kWarning, "CFS", copied.problem);
    } else if (copied.replaced) {
        target_.last_copy = text;
        log_->write(Severity::kNotice, "CFS",
                    totem::text("{} was updated to config_version {}, on this host only",
                                target_.path, copied.version));
    }
}

}  // namespace cfs
