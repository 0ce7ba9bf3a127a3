#include "pvecm/offline/journal.h"

#include <filesystem>
#include <string_view>
#include <system_error>
#include <vector>

#include "pvecm/config_change.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/remote/message.h"
#include "totem/host/durable_file.h"

namespace pvecm::offline {

namespace {

constexpr std::string_view kRecordPrefix = "totemd_";

std::string journal_path(const Context& context) {
    return context.var_lib + "/corosync/unfinished-apply";
}

std::vector<std::string> record_names(const std::string& directory) {
    std::vector<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator at(directory, error), end; at != end;
         at.increment(error)) {
        const std::string name = at->path().filename();
        // One with an extension is still being written.
        if (name.starts_with(kRecordPrefix) && !at->path().has_extension()) {
            names.push_back(name);
        }
    }
    return names;
}

}  // namespace

Result<std::optional<Journal>> Journal::load(const Context& context) {
    const std::string path = journal_path(context);
    std::error_code ignored;
    if (!std::filesystem::exists(path, ignored)) {
        return std::optional<Journal>{};
    }
    const auto text = read_text(path);
    const auto stored = text ? Message::decode(*text) : std::nullopt;
    if (!stored || stored->text("format") != "1") {
        return std::unexpected{"cannot read the progress of an earlier change in '" + path +
                               "'. Remove that file"};
    }
    Journal journal{.run = stored->text("run"),
                    .original = stored->text("original"),
                    .found = stored->text("found"),
                    .wanted = stored->text("wanted"),
                    .uses_cfsd = stored->text("cfsd") == "1",
                    .state_directory = stored->text("state")};
    for (const auto& [name, content] : stored->fields()) {
        if (name.starts_with(kRecordPrefix)) {
            journal.records[name] = content;
        }
    }
    return std::optional{std::move(journal)};
}

Result<void> Journal::save(const Context& context) const {
    Message stored{{"format", "1"},           {"run", run},       {"original", original},
                   {"found", found},          {"wanted", wanted}, {"cfsd", uses_cfsd ? "1" : "0"},
                   {"state", state_directory}};
    for (const auto& [name, content] : records) {
        stored.set(name, content);
    }
    return totem::host::overwrite_file(journal_path(context), 0600, stored.encode());
}

void Journal::remove(const Context& context) { totem::host::remove_file(journal_path(context)); }

Result<void> Journal::read_records() {
    for (const std::string& name : record_names(state_directory)) {
        const auto content = read_text(state_directory + '/' + name);
        if (!content) {
            return std::unexpected{content.error()};
        }
        records[name] = *content;
    }
    return {};
}

Result<void> Journal::restore_records() const {
    for (const std::string& name : record_names(state_directory)) {
        if (!records.contains(name)) {
            totem::host::remove_file(state_directory + '/' + name);
        }
    }
    for (const auto& [name, content] : records) {
        if (auto done = totem::host::overwrite_file(state_directory + '/' + name, 0644, content);
            !done) {
            return done;
        }
    }
    return {};
}

}  // namespace pvecm::offline
