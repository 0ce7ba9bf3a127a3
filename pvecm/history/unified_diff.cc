#include "pvecm/history/unified_diff.h"

#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <ranges>
#include <string_view>
#include <sys/stat.h>
#include <system_error>

#include "pvecm/system/run_program.h"
#include "totem/core/text.h"
#include "totem/net/file_descriptor.h"

namespace pvecm {

namespace unified_diff {
namespace {

namespace fs = std::filesystem;
using cfs::control::Error;

constexpr std::chrono::seconds kDiffTimeout{60};

bool write_new(const fs::path& path, std::string_view bytes) {
    const totem::net::FileDescriptor file(
        ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR));
    return file.valid() && totem::net::write_all(file.get(), bytes);
}

std::unexpected<Error> cannot_write(const fs::path& directory) {
    const std::string why = std::generic_category().message(errno);
    return std::unexpected{
        Error{"cannot write the files to compare to " + directory.string() + ": " + why}};
}

// The names sort as the pairs do, so diff(1) prints them in that order.
Cfsd::Result<std::string> compare_in(const fs::path& directory,
                                     const std::vector<ContentPair>& pairs) {
    const fs::path from = directory / "from";
    const fs::path to = directory / "to";
    bool written = ::mkdir(from.c_str(), S_IRWXU) == 0 && ::mkdir(to.c_str(), S_IRWXU) == 0;
    for (const auto& [index, pair] : std::views::enumerate(pairs)) {
        const std::string name = totem::text("{:010}", index);
        written = written && write_new(from / name, pair.from.bytes) &&
                  write_new(to / name, pair.to.bytes);
    }
    if (!written) {
        return cannot_write(directory);
    }
    const auto ended = run_for_output({"env", "LC_ALL=C", "diff", "-u", from, to}, kDiffTimeout);
    if (!ended || ended->status.value_or(2) > 1) {
        return std::unexpected{Error{"diff(1) failed" + (ended ? "" : ": " + ended.error())}};
    }
    return ended->output;
}

std::string label_of(const FileContent& content) {
    return content.version.exists ? version_label(content.version) : "/dev/null";
}

std::string_view take_line(std::string_view& text) {
    const std::string_view line = text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
    text.remove_prefix(line.size());
    return line;
}

// Takes the first file's part from `output`, and gives it the names of `pair`. No line of a hunk
// begins with a letter.
std::string take_diff(std::string_view& output, const ContentPair& pair) {
    if (take_line(output).starts_with("Binary ")) {
        return totem::text("Binary files {} and {} differ\n", label_of(pair.from),
                           label_of(pair.to));
    }
    take_line(output);  // "--- from/N"
    take_line(output);  // "+++ to/N"
    std::string text = totem::text("--- {}\n+++ {}\n", label_of(pair.from), label_of(pair.to));
    while (!output.empty() && std::string_view("@ +-\\").contains(output.front())) {
        text += take_line(output);
    }
    return text;
}

}  // namespace
}  // namespace unified_diff

Cfsd::Result<std::vector<std::string>> unified_diffs(const Context& context,
                                                     const std::vector<ContentPair>& pairs) {
    std::string directory = context.lock_path + ".diff.XXXXXX";
    if (::mkdtemp(directory.data()) == nullptr) {
        return unified_diff::cannot_write(directory);
    }
    const auto output = unified_diff::compare_in(directory, pairs);
    std::error_code ignored;  // what stays is for root only, and gone at the next boot
    std::filesystem::remove_all(directory, ignored);
    if (!output) {
        return std::unexpected{output.error()};
    }
    std::string_view rest = *output;
    std::vector<std::string> diffs;
    diffs.reserve(pairs.size());
    for (const ContentPair& pair : pairs) {
        const bool equal = pair.from.bytes == pair.to.bytes;
        diffs.push_back(equal ? "" : unified_diff::take_diff(rest, pair));
    }
    return diffs;
}

}  // namespace pvecm
