// One new version of /etc/pve/corosync.conf: checked, with a higher config_version, and written by
// a rename under the file's lock. cfsd then copies it to the hosts and reloads. Commands edit a
// ConfigChange, and leave the writing to StagedChange (change/staged_change.h).
//
// Errors are texts for stderr, without the last line end. After an error the file is unchanged.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "pvecm/cluster_lock.h"
#include "pvecm/command.h"
#include "totem/config/editor.h"
#include "totem/config/review.h"
#include "totem/core/result.h"

namespace pvecm {

// Parses `text` and looks up its names on this host. `file_name` names it in problems.
[[nodiscard]] totem::config::Candidate candidate_of(Context& context, const std::string& text,
                                                    const std::string& file_name);
// Judges `text` as the successor of this host's file `present`. Problems that both have are left
// out.
[[nodiscard]] totem::config::Verdict examine_successor(Context& context, const std::string& present,
                                                       const std::string& text,
                                                       const std::string& file_name);
// The options with which totemd resolves a file.
[[nodiscard]] totem::config::ResolveOptions resolve_options();
// A file's content, or "cannot read 'PATH' - REASON".
[[nodiscard]] Result<std::string> read_text(const std::string& path);

// One line each, without the last line end.
[[nodiscard]] std::string problem_lines(const std::vector<totem::config::Problem>& problems);

// An error unless the cluster's files are mounted.
[[nodiscard]] Result<void> check_mounted(const Context& context);
// The lock that Proxmox VE takes for corosync.conf too.
[[nodiscard]] ClusterLock::Place config_lock(const Context& context);
// Makes `text` the cluster's file as it is, because all nodes run it already.
[[nodiscard]] Result<void> write_shared_config(Context& context, const std::string& text);

struct WrittenConfig {
    std::string text;
    std::uint64_t version = 0;
};

class ConfigChange {
  public:
    // Reads the cluster's file, to edit it. Refuses a file that this node has rejected, since the
    // change would be built on it.
    [[nodiscard]] static Result<ConfigChange> begin(Context& context);
    // The same, to replace the cluster's file with `text`, whatever state it is in.
    [[nodiscard]] static Result<ConfigChange> replace(Context& context, const std::string& text,
                                                      const std::string& file_name);

    // The text that the editor started from, and its values.
    [[nodiscard]] const std::string& text() const { return text_; }
    [[nodiscard]] const totem::config::ClusterConfig& config() const { return config_; }
    [[nodiscard]] totem::config::ConfigEditor& editor() { return editor_; }
    [[nodiscard]] const std::string& file_name() const { return file_name_; }
    // The cluster's file as it was read; empty if there was none.
    [[nodiscard]] const std::string& shared_text() const { return shared_text_; }

    // What commit() would write, checked: its version is above the cluster's, this host's and
    // `above`, and nodes can start with it.
    [[nodiscard]] Result<WrittenConfig> preview(std::uint64_t above = 0) const;
    // Writes that, unless the cluster's file has changed since it was read.
    [[nodiscard]] Result<WrittenConfig> commit(std::uint64_t above = 0);
    // The same for a file after which this node cannot write, and so could not release its locks.
    // Just before the file takes effect, it releases its own lock and calls `release_other_locks`.
    [[nodiscard]] Result<WrittenConfig> commit_last(
        const std::function<void()>& release_other_locks);

  private:
    explicit ConfigChange(Context& context) : context_(&context) {}
    [[nodiscard]] static Result<ConfigChange> open(Context& context);
    // Fails if `text` cannot be edited.
    [[nodiscard]] Result<void> start_from(const std::string& text, const std::string& file_name);
    // Fails if nodes would not take `text`, with a line for each reason.
    [[nodiscard]] Result<void> check_successor(const std::string& text) const;
    [[nodiscard]] Result<WrittenConfig> write(std::uint64_t above,
                                              const std::function<void()>& release_other_locks);

    Context* context_;
    std::string shared_text_;
    std::string host_text_;  // this host's file, read at the same time
    std::string file_name_;
    std::string text_;
    totem::config::ClusterConfig config_;
    totem::config::ConfigEditor editor_{""};
};

}  // namespace pvecm
