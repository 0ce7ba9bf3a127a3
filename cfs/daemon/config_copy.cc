#include "cfs/daemon/config_copy.h"

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <vector>

#include "totem/config/load.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totem/host/config_check.h"
#include "totem/host/config_file.h"
#include "totem/host/facts.h"
#include "totem/host/history.h"
#include "totem/net/packet_seal.h"
#include "totem/process/read_file.h"

namespace cfs {

namespace config = totem::config;

namespace {

std::string problem(const std::string& what, const std::string& path) {
    return what + " " + path + ": " + std::generic_category().message(errno);
}

// ---- what the text says -------------------------------------------------------------------------

std::vector<config::Problem> problems_in(const config::LoadResult& loaded, const CopyTarget& to) {
    const config::Candidate file{
        loaded, loaded.draft ? totem::host::facts_for(*loaded.draft) : config::HostFacts{}};
    const std::string key = std::filesystem::path{to.path}.replace_filename("authkey");
    return totem::host::examine_on_host(file, {totem::net::kSealBytes, to.self},
                                        {to.path, key, to.root})
        .problems;
}

// The first that is wrong with `wanted` and not with `present`, and how many more there are; empty:
// nothing.
std::string worse(const config::LoadResult& wanted, const config::LoadResult& present,
                  const CopyTarget& to) {
    std::vector<config::Problem> fresh = problems_in(wanted, to);
    if (!fresh.empty()) {
        fresh = new_problems(fresh, problems_in(present, to));
    }
    if (fresh.empty() && wanted.draft && wanted.draft->quorum.provider.empty() && present.draft &&
        !present.draft->quorum.provider.empty()) {
        fresh.push_back(totem::host::dropped_provider(wanted.draft->file));
    }
    if (fresh.empty()) {
        return {};
    }
    std::string text = config::to_string(fresh.front());
    if (fresh.size() > 1) {
        text += totem::text(" (and {} more)", fresh.size() - 1);
    }
    return text;
}

// Such as a mistyped address. What is wrong with both files, such as a missing key, is no reason to
// prefer one.
bool fails_host_checks(const config::LoadResult& present, const config::LoadResult& wanted,
                       const CopyTarget& to) {
    return present.config && !problems_in(present, to).empty() && problems_in(wanted, to).empty();
}

}  // namespace

bool needs_repair(const CopyTarget& to, std::string_view text) {
    const auto there = totem::process::read_file(to.path);
    if (!there) {
        return true;
    }
    const auto present = totem::host::parse_on_host(*there, to.path, to.root);
    const auto wanted = totem::host::parse_on_host(text, "corosync.conf", to.root);
    return !present.config || (*there != text && fails_host_checks(present, wanted, to));
}

ConfigCopied copy_config(const CopyTarget& to, std::string_view text) {
    const std::string& path = to.path;
    const auto there = totem::process::read_file(path);
    if (!there && there.error() != ENOENT) {
        errno = there.error();
        return {0, false, problem("cannot read", path)};
    }
    const auto wanted = totem::host::parse_on_host(text, "corosync.conf", to.root);
    const auto present =
        there ? totem::host::parse_on_host(*there, path, to.root) : config::LoadResult{};
    const std::uint64_t version = config_version_of(present).value_or(0);
    const std::uint64_t fresh = config_version_of(wanted).value_or(0);
    using Action = InstallVerdict::Action;
    const auto host = there ? std::optional<std::string_view>(*there) : std::nullopt;
    const bool fails = to.repair_only && host != text && fails_host_checks(present, wanted, to);
    auto [action, why, committed] =
        decide_install({text, host, to.last_copy, to.members, to.repair_only, to.committed, fails},
                       wanted, present);
    if (action == Action::kKeep || action == Action::kFound) {
        return {.version = version, .problem = {}, .found = action == Action::kFound};
    }
    const std::string unused =
        "corosync.conf in the tree is not used, " + path + " stays as it is: ";
    if (action == Action::kRefuse) {
        return {version, false, unused + why};
    }
    if (why.empty() && (there || !wanted.draft)) {
        why = worse(wanted, present, to);
    }
    if (!why.empty()) {
        return {
            .version = version,
            .problem = unused + why + ". To go back: pvecm config apply " + totem::shell_word(path),
            .retry = wanted.config.has_value()};
    }
    auto stored = committed ? totem::host::save_config_copy(path, totem::host::committed_path(path),
                                                            text, to.disk_wait)
                            : totem::Result<void>{};
    stored = stored ? totem::host::replace_config_file(path, text, "cfsd", to.disk_wait) : stored;
    const bool replaced = stored.has_value();
    std::string wrong = stored.error_or("");
    if (replaced && there && to.repair_only) {
        wrong = totem::text(
            "{} was invalid, and was updated to config_version {}. The invalid file is kept as {}",
            path, fresh, totem::host::backup_path(path, "cfsd"));
    }
    return {.version = replaced ? fresh : version,
            .replaced = replaced,
            .problem = std::move(wrong),
            .retry = !replaced,
            .leaving = goes_on_without(wanted, to.self)};
}

}  // namespace cfs
