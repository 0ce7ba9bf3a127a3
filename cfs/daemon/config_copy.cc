#include "cfs/daemon/config_copy.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <span>
#include <system_error>
#include <vector>

#include "totem/config/load.h"
#include "totem/config/quorum_check.h"
#include "totem/host/config_file.h"
#include "totem/host/history.h"
#include "totem/process/read_file.h"

namespace cfs {

namespace config = totem::config;

namespace {

std::string problem(const std::string& what, const std::string& path) {
    return what + " " + path + ": " + std::generic_category().message(errno);
}

// ---- what the text says -------------------------------------------------------------------------

std::optional<std::uint64_t> version_in(const config::LoadResult& loaded) {
    const config::Key* key = loaded.draft ? loaded.draft->find("totem.config_version") : nullptr;
    if (key == nullptr) {
        return std::nullopt;
    }
    return loaded.draft->totem.config_version;
}

// All that the ring daemon would refuse, whoever reads it.
std::vector<config::Problem> problems_in(const config::LoadResult& loaded) {
    config::Report report{"corosync.conf"};
    report.merge(loaded.problems, {});
    if (loaded.draft) {
        config::check_quorum(*loaded.draft, true, report);
    }
    report.sort();
    return report.problems();
}

// The first that is wrong with `wanted` and not with `present`, and how many more there are; empty:
// nothing.
std::string worse(const config::LoadResult& wanted, const config::LoadResult& present) {
    const std::vector<config::Problem> known = problems_in(present);
    std::vector<config::Problem> fresh = problems_in(wanted);
    std::erase_if(fresh, [&](const config::Problem& each) {
        return std::ranges::any_of(known, [&](const auto& old) { return old.text == each.text; });
    });
    if (fresh.empty()) {
        return {};
    }
    std::string text = config::to_string(fresh.front());
    if (fresh.size() > 1) {
        text += " (and " + std::to_string(fresh.size() - 1) + " more)";
    }
    return text;
}

// A database outlives the cluster that it was made in, and nobody renames a running one.
std::string strange_cluster(const config::LoadResult& tree, const config::LoadResult& host) {
    const std::string theirs = tree.draft ? tree.draft->totem.cluster_name : std::string();
    const std::string ours = host.draft ? host.draft->totem.cluster_name : std::string();
    return theirs.empty() || ours.empty() || theirs == ours
               ? std::string()
               : "of cluster '" + theirs + "', and this node is in '" + ours + "'";
}

// What keeps `wanted` from the place of `present`, from which it differs; empty: nothing.
std::string why_not(const config::LoadResult& wanted, const config::LoadResult& present) {
    const std::uint64_t version = version_in(present).value_or(0);
    if (const std::string other = strange_cluster(wanted, present); !other.empty()) {
        return "it is " + other;
    }
    if (wanted.draft && version_in(wanted).value_or(0) <= version) {
        return "its totem.config_version must be above " + std::to_string(version);
    }
    return worse(wanted, present);
}

}  // namespace

std::string text_of(const Entry& file) {
    std::string text(file.content.size(), '\0');
    file.content.read(0, std::as_writable_bytes(std::span(text)));
    return text;
}

std::optional<std::uint64_t> config_version_of(std::string_view text) {
    return version_in(config::parse(text, "corosync.conf"));
}

std::string strange_cluster(std::string_view tree, std::string_view host) {
    return strange_cluster(config::parse(tree, "corosync.conf"),
                           config::parse(host, "corosync.conf"));
}

ConfigCopied copy_config(const std::string& path, std::string_view text, const std::string& root) {
    const auto there = totem::process::read_file(path);
    if (!there && there.error() != ENOENT) {
        errno = there.error();
        return {0, false, problem("cannot read", path)};
    }
    const auto wanted = totem::host::parse_on_host(text, "corosync.conf", root);
    const auto present =
        there ? totem::host::parse_on_host(*there, path, root) : config::LoadResult{};
    const std::uint64_t version = version_in(present).value_or(0);
    const std::uint64_t fresh = version_in(wanted).value_or(0);
    if (wanted.draft && fresh == 0) {
        return {
            version, false,
            "corosync.conf in the tree has no totem.config_version: " + path + " stays as it is"};
    }
    if (there && *there == text) {
        return {version, false, {}};
    }
    const std::string refused = there || !wanted.draft ? why_not(wanted, present) : std::string();
    if (!refused.empty()) {
        return {version, false,
                "corosync.conf in the tree is not used, " + path + " stays as it is: " + refused};
    }
    std::string wrong = totem::host::replace_config_file(path, text, "cfsd");
    const bool replaced = wrong.empty();
    return {replaced ? fresh : version, replaced, std::move(wrong)};
}

}  // namespace cfs
