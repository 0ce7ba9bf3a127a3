#include "pvecm/change/qnetd_archive.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <ostream>
#include <sys/stat.h>
#include <system_error>
#include <thread>
#include <unistd.h>

#include "pvecm/config_change.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/system/run_program.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"

namespace pvecm {

namespace {

constexpr unsigned kQnetdArchiveMode = 0600;
constexpr off_t kQnetdArchiveBytesMax = off_t{1} << 20U;  // as for a file in /etc/pve
constexpr std::chrono::minutes kUnpackTimeout{30};

// qnetd and corosync-qdevice look for these nicknames and subjects. Certificates are valid from a
// year ago, since the clock of a router may be behind. Debian's qnetd reads its database through
// the group coroqnetd, and tar looks up that name when it unpacks.
constexpr std::string_view kMakeDatabase = R"(
mkdir nssdb
head -c 64 /dev/urandom >noise
certutil -N -d sql:nssdb --empty-password
issue() { certutil -S -d sql:nssdb -z noise -w -12 -v 1200 "$@"; }
printf 'y\n0\ny\n' | issue -n 'QNet CA' -s 'CN=QNet CA' -x -t CT,, -m 1 -2 >/dev/null
issue -n 'QNetd Cert' -s 'CN=Qnetd Server' -c 'QNet CA' -t u,u,u -m 2
certutil -L -d sql:nssdb -n 'QNet CA' -a >nssdb/qnetd-cacert.crt
rm nssdb/pkcs11.txt
tar -czf result --owner=root:0 --group=coroqnetd:0 --mode=u=rwX,g=rX,o= nssdb
)";
// An archive that the administrator has packed may have the files at any depth.
constexpr std::string_view kUnpackDatabase = R"(
tar -xf archive --no-same-owner --transform='s|.*/||' --no-anchored cert9.db key4.db
)";
constexpr std::string_view kExportAuthority = R"(
certutil -L -d sql:. | grep -q '^QNet CA .*u,' || { echo "it lacks the authority's key"; exit 1; }
certutil -L -d sql:. -n 'QNet CA' -a >result
)";
constexpr std::string_view kSignRequest = R"(
certutil -C -d sql:. -c 'QNet CA' -w -12 -v 1200 -i request -o result
)";

Result<std::string> run_with_files(const std::string& directory,
                                   const std::map<std::string, std::string>& files,
                                   const std::string& script) {
    for (const auto& [name, text] : files) {
        if (const auto done = totem::host::create_file(std::filesystem::path(directory) / name,
                                                       kQnetdArchiveMode, text);
            !done) {
            return std::unexpected{done.error()};
        }
    }
    auto ended =
        run_for_output({"sh", "-ec", "cd \"$0\"" + script, directory}, std::chrono::minutes{5});
    if (!ended || ended->status == 0) {
        return ended ? read_text(directory + "/result") : std::unexpected{ended.error()};
    }
    ended->output.erase(ended->output.find_last_not_of('\n') + 1);
    return std::unexpected{ended->status ? ended->output : "certutil got timeout"};
}

// Runs `script` in a private directory in memory that has `files`, and returns its file "result".
Result<std::string> run_certutil(const std::string& script,
                                 const std::map<std::string, std::string>& files) {
    if (!run_to_end({"sh", "-c", "command -v certutil"}, std::chrono::minutes{1})) {
        return std::unexpected<std::string>{
            "certutil is missing: install the package corosync-qdevice on all nodes"};
    }
    std::string directory = "/run/pvecm-qnetd-XXXXXX";
    if (::mkdtemp(directory.data()) == nullptr) {
        return std::unexpected{"cannot create a directory in /run - " +
                               std::generic_category().message(errno)};
    }
    // The directory will hold keys, so a signal ends the program only after it is removed.
    sigset_t ending{};
    sigset_t before{};
    sigemptyset(&ending);
    for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
        sigaddset(&ending, number);
    }
    ::pthread_sigmask(SIG_BLOCK, &ending, &before);
    auto result = run_with_files(directory, files, script);
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return result;
}

// It outlasts `qdevice remove`, so that any node can set the device up again for a new node list.
std::string kept_archive_path(const Context& context) {
    return membership::mount_of(context) / "priv/qnetd.tar.gz";
}

void report_reuse(const Context& context, const std::string& source) {
    context.out << "Reusing the certificate authority in '" << source << "'.\n"
                << "To get a new one, as after a leak, run this, and then repeat the setup with\n"
                   "-force and -archive FILE, where FILE does not exist yet:\n\n"
                << "    rm -f " << kept_archive_path(context) << "\n\n"
                << std::flush;
}

Result<void> keep_archive(const Context& context, const std::string& bytes) {
    const std::string path = kept_archive_path(context);
    if (const auto kept = read_text(path); kept && *kept == bytes) {
        return {};
    }
    const std::string temporary = totem::text("{}.{}", path, ::getpid());
    std::error_code ignored;
    std::filesystem::create_directory(std::filesystem::path(path).parent_path(), ignored);
    std::ofstream file(temporary, std::ios::binary);
    file << bytes;
    file.close();
    if (file && std::rename(temporary.c_str(), path.c_str()) == 0) {
        return {};
    }
    const std::string why = std::generic_category().message(errno);
    std::remove(temporary.c_str());
    return std::unexpected{"cannot write '" + path + "' - " + why + ". See pvecm status"};
}

Result<void> write_new_archive(const Context& context, const std::string& path) {
    std::error_code ignored;
    const std::string directory = std::filesystem::absolute(path, ignored).parent_path();
    if (!std::filesystem::is_directory(directory, ignored)) {
        return std::unexpected{"-archive: there is no directory '" + directory + "'"};
    }
    const std::string mount = membership::mount_of(context);
    if ((std::filesystem::canonical(directory, ignored).string() + '/').starts_with(mount + '/')) {
        return std::unexpected{"-archive: name a file outside " + mount +
                               ", such as /root/qnetd.tar.gz"};
    }
    const std::string kept = kept_archive_path(context);
    const bool reuses = std::filesystem::exists(kept, ignored);
    const auto bytes = reuses ? read_text(kept) : run_certutil(std::string{kMakeDatabase}, {});
    if (!bytes) {
        return std::unexpected{bytes.error()};
    }
    if (reuses) {
        report_reuse(context, kept);
    }
    const auto done = keep_archive(context, *bytes);
    return done ? totem::host::create_file(path, kQnetdArchiveMode, *bytes) : done;
}

std::string unpack_instructions(const std::string& host, const std::string& path) {
    return "The certificate database for corosync-qnetd is in '" + path +
           "'. Keep it secret.\n\n"
           "It replaces qnetd's own, and so locks out any other cluster that uses this qnetd.\n"
           "If 'corosync-qnetd-tool -l' lists one, pack qnetd's database instead, and repeat\n"
           "this command with that file:\n\n"
           "    tar -C /etc/corosync/qnetd -czf in-use.tar.gz nssdb\n\n"
           "Otherwise copy the archive to " +
           host +
           ", and run there as root:\n\n"
           "    tar -C /etc/corosync/qnetd -xzf " +
           totem::shell_word(std::filesystem::path(path).filename().string()) +
           "\n    systemctl restart corosync-qnetd\n\n"
           "For a container, unpack it into the volume for that directory, give nssdb to the\n"
           "user that runs qnetd (chown -R), and restart the container.\n\n"
           "The cluster stays as it is until qnetd is ready. You can interrupt this command,\n"
           "and repeat it later.\n\n";
}

}  // namespace

Result<QnetdArchive> QnetdArchive::read(const std::string& path) {
    auto bytes = read_text(path);
    if (!bytes) {
        return std::unexpected{bytes.error()};
    }
    auto authority = run_certutil(std::string{kUnpackDatabase} + std::string{kExportAuthority},
                                  {{"archive", *bytes}});
    if (!authority) {
        return std::unexpected{"cannot use '" + path +
                               "' as a tar archive of qnetd's directory nssdb:\n" +
                               authority.error()};
    }
    return QnetdArchive{std::move(*bytes), std::move(*authority)};
}

Result<QnetdArchive> QnetdArchive::open(const Context& context, const std::string& path) {
    struct stat status {};
    if (::lstat(path.c_str(), &status) != 0) {
        const auto done = write_new_archive(context, path);
        return done ? read(path) : std::unexpected{done.error()};
    }
    // Another user could have put an authority of their own there.
    if (!S_ISREG(status.st_mode) || status.st_uid != ::geteuid() ||
        status.st_size > kQnetdArchiveBytesMax) {
        return std::unexpected{"-archive: '" + path +
                               "' must be a new name, or a file of root's of at most 1 MiB"};
    }
    auto archive = read(path);
    if (archive && (status.st_mode & (S_IRWXG | S_IRWXO)) != 0 &&
        ::chmod(path.c_str(), kQnetdArchiveMode) != 0) {
        return std::unexpected{"cannot make '" + path + "' private - " +
                               std::generic_category().message(errno)};
    }
    if (archive) {
        report_reuse(context, path);
    }
    return archive;
}

std::optional<QnetdArchive> QnetdArchive::used_by(const Context& context,
                                                  const QnetdAddress& qnetd) {
    auto archive = read(kept_archive_path(context));
    if (!archive || !check_qnetd(qnetd, archive->authority_)) {
        return std::nullopt;
    }
    report_reuse(context, kept_archive_path(context));
    return std::move(*archive);
}

Result<void> QnetdArchive::await_qnetd(Context& context, const QnetdAddress& qnetd,
                                       const std::string& path) const {
    const auto deadline = std::chrono::steady_clock::now() + kUnpackTimeout;
    std::string shown;
    for (Result<void> runs; !(runs = check_qnetd(qnetd, authority_));) {
        if (std::chrono::steady_clock::now() >= deadline) {
            return std::unexpected{
                totem::text("gave up after {} minutes: {}. The cluster is unchanged. Repeat the "
                            "command to go on",
                            kUnpackTimeout.count(), runs.error())};
        }
        if (runs.error() != shown) {
            context.out << (shown.empty() ? unpack_instructions(qnetd.host, path) : "")
                        << "waiting for " << qnetd.host << ": " << runs.error() << '\n'
                        << std::flush;
            shown = runs.error();
        }
        std::this_thread::sleep_for(std::chrono::seconds{2});
    }
    return keep_archive(context, bytes_);
}

Result<std::string> QnetdArchive::sign(const std::string& request) const {
    return run_certutil(std::string{kUnpackDatabase} + std::string{kSignRequest},
                        {{"archive", bytes_}, {"request", request}});
}

}  // namespace pvecm
