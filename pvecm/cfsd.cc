#include "pvecm/cfsd.h"

#include <algorithm>
#include <iterator>
#include <sys/stat.h>

#include "cfs/control/client.h"

namespace pvecm {

namespace control = cfs::control;

namespace {

// Longer than cfsd waits for another node, so that its error, which names that node, arrives.
constexpr std::chrono::seconds kCfsdCallTimeout{20};

}  // namespace

Cfsd::Cfsd(const Context& context) : paths_(paths_of(context)), mount_(paths_.mount()) {}

FilesStatus Cfsd::status() const { return read_files_status(paths_, kCfsdCallTimeout); }

bool Cfsd::shows_quorum() const {
    struct stat link {};
    return ::lstat((mount_ + "/local").c_str(), &link) == 0 && (link.st_mode & S_IWUSR) != 0;
}

bool Cfsd::takes_writes(const FilesStatus& status) const {
    const bool comparing = status.reason == "exchange" || status.reason == "stalled";
    return status.writable || (comparing && shows_quorum());
}

Cfsd::Result<control::Reply> Cfsd::call(const control::Request& request) const {
    return call(request, kCfsdCallTimeout);
}

Cfsd::Result<control::Reply> Cfsd::call(const control::Request& request,
                                        std::chrono::seconds timeout) const {
    auto reply = control::call(paths_.cfsd_socket, request, timeout);
    if (!reply) {
        return std::unexpected{control::Error{reply.error().text}};
    }
    return std::move(*reply);
}

Cfsd::Result<std::vector<control::File>> Cfsd::list(std::uint32_t node,
                                                    const std::string& set) const {
    std::vector<control::File> files;
    for (control::Request request{std::string(control::kList), node, set};;) {
        auto page = call(request);
        if (!page) {
            return std::unexpected{page.error()};
        }
        std::ranges::move(page->files, std::back_inserter(files));
        if (page->next <= request.offset) {
            return files;
        }
        request.offset = page->next;
    }
}

Cfsd::Result<std::string> Cfsd::read(std::uint32_t node, const std::string& set,
                                     const control::File& file) const {
    std::string content;
    for (control::Request request{std::string(control::kRead), node, set, file.path};;) {
        const auto page = call(request);
        if (!page) {
            return std::unexpected{page.error()};
        }
        content += page->data;
        if (page->next <= request.offset) {
            return content;
        }
        request.offset = page->next;
    }
}

}  // namespace pvecm
