// HistoryRun: what one run of `pvecm log`, `show`, `diff` or `revert` works with.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "cfs/core/tree/access.h"
#include "pvecm/command.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/history/file_history.h"

namespace pvecm::history {

using Json = nlohmann::ordered_json;

// PATH or PATH@N.
struct Named {
    std::string path;
    std::optional<std::uint64_t> number;
};

struct Run {
    Context& context;
    const Values& values;
    const Cfsd& cfsd;
    const FilesStatus& status;
    FileHistory history;
    std::vector<Named> named;              // by the arguments
    cfs::control::HistoryFilter filter{};  // by the options
    cfs::AccessRules rules = cfs::AccessRules::kPlain;

    [[nodiscard]] int fail(const std::string& text, int exit_code = kRefused) const {
        context.err << text << '\n';
        return exit_code;
    }
    [[nodiscard]] int end_output() const {
        return context.out << std::flush ? kDone : fail("cannot write the output");
    }
    [[nodiscard]] int print(const std::string& text, const Json& json) const {
        context.out << (values.flag("json") ? json_output(json) : text);
        return end_output();
    }
    [[nodiscard]] Json json_of(const FileVersion& version) const;
    // Whether the version's mode keeps www-data out on this node.
    [[nodiscard]] bool is_closed(const FileVersion& version) const;
    [[nodiscard]] std::string node_of(const FileVersion& version) const;
    // Says on stderr that only this node's history was read. With -json, the output says it.
    void note_silence(const std::string& why) const;
    // Fails with an error if the path does not exist and has no history. Otherwise kDone.
    [[nodiscard]] int check_known(const std::string& path) const;
};

// "ops@pve, task qmdestroy", "anna, nano" or "unknown", safe for a terminal.
[[nodiscard]] std::string author_text(const cfs::control::Author& author);

// The bodies of `pvecm log`, and of `pvecm diff -since`.
[[nodiscard]] int print_log(Run& run);
[[nodiscard]] int print_diff_since(Run& run);

}  // namespace pvecm::history
