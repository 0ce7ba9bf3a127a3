#include "pvecm/config_change.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "totem/config/abridge.h"
#include "totem/core/text.h"
#include "totem/host/config_check.h"
#include "totem/host/history.h"
#include "totem/net/packet_seal.h"
#include "totem/process/read_file.h"

namespace pvecm {

namespace config = totem::config;

namespace {

// The values that can be read of a text, whatever else is wrong with it.
config::TotemConfig totem_of(const std::string& text) {
    const auto loaded = config::parse(text, "corosync.conf");
    return loaded.draft ? loaded.draft->totem : config::TotemConfig{};
}

// The installed file may have lost the provider that still runs.
bool has_provider(Context& context, const std::string& installed) {
    if (const auto file = config::parse(installed, "corosync.conf").draft;
        file && !file->quorum.provider.empty()) {
        return true;
    }
    const auto view = context.cluster.look();
    return view && view->votequorum;
}

// A missing file is empty.
Result<std::string> text_or_nothing(const std::string& path) {
    std::error_code error;
    if (!std::filesystem::exists(path, error) && !error) {
        return std::string{};
    }
    return read_text(path);
}

std::string changed_meanwhile(const std::string& path) {
    return path + " was changed meanwhile: repeat the command";
}

// commit_last() renames its file without the lock. So the next holder deletes that file before it
// reads corosync.conf: either the rename fails, or the holder sees its result.
constexpr std::string_view kLastWriteSuffix = ".pvecm-last-";

void cancel_last_writes(const std::filesystem::path& path) {
    const std::string prefix = path.string() + std::string{kLastWriteSuffix};
    std::error_code error;
    for (std::filesystem::directory_iterator at(path.parent_path(), error), end; at != end;
         at.increment(error)) {
        if (at->path().string().starts_with(prefix)) {
            std::remove(at->path().c_str());
        }
    }
}

// A failure leaves `path` as before. The name corosync.conf.new is left to administrators, who
// prepare their edits under it.
Result<void> replace_by_rename(const std::string& path, const std::string& text,
                               const std::string& suffix = ".pvecm-new",
                               const std::function<void()>& before_rename = {}) {
    const std::string temporary = path + suffix;
    std::ofstream file(temporary, std::ios::binary | std::ios::trunc);
    file << text;
    file.close();
    if (file && before_rename) {
        before_rename();
    }
    if (file && std::rename(temporary.c_str(), path.c_str()) == 0) {
        return {};
    }
    if (errno == ENOENT && before_rename) {
        return std::unexpected{changed_meanwhile(path)};
    }
    const std::string why = std::generic_category().message(errno);
    std::remove(temporary.c_str());
    return std::unexpected{"activating " + temporary + " failed - " + why};
}

}  // namespace

config::Candidate candidate_of(Context& context, const std::string& text,
                               const std::string& file_name) {
    config::Candidate file{totem::host::parse_on_host(text, file_name, {}), {}};
    if (file.loaded.draft) {
        file.facts = context.host.facts_for(*file.loaded.draft);
    }
    return file;
}

config::Verdict examine_successor(Context& context, const std::string& present,
                                  const std::string& text, const std::string& file_name) {
    const auto examine = [&](const config::Candidate& file) {
        return totem::host::examine_on_host(file, resolve_options(),
                                            {context.config.path(), context.key_path});
    };
    const config::Candidate file = candidate_of(context, text, file_name);
    config::Verdict verdict = examine(file);
    if (!verdict.problems.empty() && !present.empty()) {
        verdict.problems = new_problems(
            verdict.problems, examine(candidate_of(context, present, file_name)).problems);
    }
    if (verdict.problems.empty() && file.loaded.draft &&
        file.loaded.draft->quorum.provider.empty() && has_provider(context, present)) {
        verdict.problems.push_back(totem::host::dropped_provider(file_name));
    }
    const std::string name = totem_of(present).cluster_name;
    if (const auto& draft = file.loaded.draft;
        draft && !name.empty() && draft->totem.cluster_name != name) {
        verdict.problems.push_back({config::Stage::kTotem, file_name,
                                    draft->line_of("totem.cluster_name"),
                                    "totem.cluster_name must stay '" + name +
                                        "': only pvecm config apply -offline renames a cluster"});
    }
    return verdict;
}

config::ResolveOptions resolve_options() { return {.seal_bytes = totem::net::kSealBytes}; }

Result<std::string> read_text(const std::string& path) {
    auto text = totem::process::read_file(path);
    if (!text) {
        return std::unexpected{"cannot read '" + path + "' - " +
                               totem::process::read_file_problem(text.error())};
    }
    return std::move(*text);
}

std::string problem_lines(const std::vector<config::Problem>& problems) {
    return totem::joined(problems, "\n", [](const config::Problem& one) { return to_string(one); });
}

Result<void> check_mounted(const Context& context) {
    const std::string mount = config_lock(context).mount;
    std::error_code ignored;
    if (std::filesystem::exists(context.shared_config_path, ignored) ||
        std::filesystem::exists(mount + "/.members", ignored)) {
        return {};
    }
    return std::unexpected{"pve cluster filesystem not online: " + mount +
                           " is not mounted. Is cfsd running? systemctl status cfsd"};
}

ClusterLock::Place config_lock(const Context& context) {
    return {std::filesystem::path{context.shared_config_path}.parent_path(), "file-corosync_conf",
            context.lock_path + ".config", context.var_lib};
}

Result<void> write_shared_config(Context& context, const std::string& text) {
    if (const auto now = read_text(context.shared_config_path); now && *now == text) {
        return {};
    }
    const auto lock = ClusterLock::take(config_lock(context), context.err);
    return lock ? replace_by_rename(context.shared_config_path, text)
                : std::unexpected{lock.error()};
}

Result<ConfigChange> ConfigChange::open(Context& context) {
    if (const auto done = check_mounted(context); !done) {
        return std::unexpected{done.error()};
    }
    auto shared = text_or_nothing(context.shared_config_path);
    auto host = text_or_nothing(context.config.path());
    if (!shared || !host) {
        return std::unexpected{shared ? host.error() : shared.error()};
    }
    if (shared->empty() && host->empty()) {
        return std::unexpected{"Error: Corosync config '" + context.shared_config_path +
                               "' does not exist - is this node part of a cluster?"};
    }
    ConfigChange change{context};
    change.shared_text_ = std::move(*shared);
    change.host_text_ = std::move(*host);
    return change;
}

Result<ConfigChange> ConfigChange::begin(Context& context) {
    auto change = open(context);
    if (!change) {
        return change;
    }
    const std::string& shared = change->shared_text_;
    auto usable = change->start_from(shared, context.shared_config_path);
    usable = usable && shared != change->host_text_ ? change->check_successor(shared) : usable;
    if (usable &&
        totem_of(change->host_text_).config_version > change->config_.totem.config_version) {
        usable =
            std::unexpected{"its config_version is lower than that of " + context.config.path()};
    }
    if (!usable) {
        return std::unexpected{
            context.shared_config_path + " is not in use: " + usable.error() +
            "\npvecm explain says which file the nodes run. To install this node's "
            "file on all of them: pvecm config apply " +
            context.config.path()};
    }
    return change;
}

Result<ConfigChange> ConfigChange::replace(Context& context, const std::string& text,
                                           const std::string& file_name) {
    auto change = open(context);
    const auto started = change ? change->start_from(text, file_name) : Result<void>{};
    return started ? std::move(change) : std::unexpected{started.error()};
}

Result<void> ConfigChange::start_from(const std::string& text, const std::string& file_name) {
    auto loaded = totem::host::parse_on_host(text, file_name, {});
    if (!loaded.draft) {
        return std::unexpected{to_string(loaded.problems.front())};
    }
    file_name_ = file_name;
    text_ = text;
    config_ = std::move(*loaded.draft);
    editor_ = config::ConfigEditor{text, file_name};
    return {};
}

Result<void> ConfigChange::check_successor(const std::string& text) const {
    const auto problems =
        abridged(examine_successor(*context_, host_text_, text, file_name_).problems);
    return problems.empty() ? Result<void>{} : std::unexpected{problem_lines(problems)};
}

Result<WrittenConfig> ConfigChange::preview(std::uint64_t above) const {
    config::ConfigEditor editor = editor_;
    const std::uint64_t version = editor.raise_version(std::max(
        {above, totem_of(shared_text_).config_version, totem_of(host_text_).config_version}));
    auto text = editor.text();
    if (!text) {
        return std::unexpected{text.error()};
    }
    if (const auto fit = check_successor(*text); !fit) {
        return std::unexpected{fit.error()};
    }
    return WrittenConfig{std::move(*text), version};
}

Result<WrittenConfig> ConfigChange::commit(std::uint64_t above) { return write(above, {}); }

Result<WrittenConfig> ConfigChange::commit_last(const std::function<void()>& release_other_locks) {
    return write(0, release_other_locks);
}

Result<WrittenConfig> ConfigChange::write(std::uint64_t above,
                                          const std::function<void()>& release_other_locks) {
    auto written = preview(above);
    if (!written) {
        return written;
    }
    const std::string& path = context_->shared_config_path;
    auto lock = ClusterLock::take(config_lock(*context_), context_->err);
    if (!lock) {
        return std::unexpected{lock.error()};
    }
    cancel_last_writes(path);
    if (const auto now = text_or_nothing(path); !now || *now != shared_text_) {
        return std::unexpected{now ? changed_meanwhile(path) : now.error()};
    }
    // This lock goes last, since Proxmox VE's own tools know only that one.
    const auto release_locks = [&] {
        release_other_locks();
        lock->release();
    };
    const std::string own_suffix = std::string{kLastWriteSuffix} + context_->host.host_name();
    const auto replaced = release_other_locks
                              ? replace_by_rename(path, written->text, own_suffix, release_locks)
                              : replace_by_rename(path, written->text);
    if (!replaced) {
        return std::unexpected{replaced.error()};
    }
    context_->host.log(totem::text("corosync.conf version {} written by {}", written->version,
                                   context_->host.operator_name()));
    return written;
}

}  // namespace pvecm
