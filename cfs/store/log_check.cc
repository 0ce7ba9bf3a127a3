#include "cfs/store/log_check.h"

#include <cstddef>
#include <fstream>
#include <string_view>
#include <utility>

namespace cfs::sqlite {

namespace {

// The header: magic 4, version 4, page size 4, sequence 4, salt 8, checksum 8.
// A frame: page number 4, database size if it commits 4, salt 8, checksum 8, the page.
constexpr std::size_t kLogHeaderBytes = 32;
constexpr std::size_t kFrameHeaderBytes = 24;
constexpr std::uint32_t kLogMagic = 0x377F0682;  // plus 1 if checksums take big-endian words
constexpr std::uint32_t kPageBytesMax = 65536;

using LogSum = std::pair<std::uint32_t, std::uint32_t>;

std::uint32_t log_word(std::string_view bytes, std::size_t at, bool big_endian = true) {
    std::uint32_t word = 0;
    for (std::size_t i = 0; i < 4; ++i) {
        word = word << 8U | static_cast<unsigned char>(bytes[at + (big_endian ? i : 3 - i)]);
    }
    return word;
}

LogSum log_sum(LogSum sum, std::string_view bytes, bool big_endian) {
    for (std::size_t at = 0; at + 8 <= bytes.size(); at += 8) {
        sum.first += log_word(bytes, at, big_endian) + sum.second;
        sum.second += log_word(bytes, at + 4, big_endian) + sum.first;
    }
    return sum;
}

bool fill(std::ifstream& in, std::string& bytes) {
    return !in.read(bytes.data(), static_cast<std::streamsize>(bytes.size())).fail();
}

}  // namespace

LogCheck check_log(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    std::string header(kLogHeaderBytes, '\0');
    if (!fill(in, header) || (log_word(header, 0) & ~1U) != kLogMagic ||
        log_word(header, 8) > kPageBytesMax) {
        return {};
    }
    const bool big_endian = log_word(header, 0) != kLogMagic;
    LogSum sum{log_word(header, 24), log_word(header, 28)};
    bool unbroken = log_sum({}, header.substr(0, 24), big_endian) == sum;
    bool after_commit = false;
    LogCheck check;
    std::string buffer(kFrameHeaderBytes + log_word(header, 8), '\0');
    while (fill(in, buffer)) {
        const std::string_view frame = buffer;
        // Each frame continues from the checksum that the one before it states.
        const LogSum before = std::exchange(sum, LogSum{log_word(frame, 16), log_word(frame, 20)});
        const bool good = frame.substr(8, 8) == header.substr(16, 8) &&
                          log_sum(log_sum(before, frame.substr(0, 8), big_endian),
                                  frame.substr(kFrameHeaderBytes), big_endian) == sum;
        unbroken = unbroken && good;
        check.frames += unbroken ? 1 : 0;
        check.damaged = check.damaged || (!unbroken && good && after_commit);
        after_commit = good && log_word(frame, 4) != 0;
    }
    return check;
}

}  // namespace cfs::sqlite
