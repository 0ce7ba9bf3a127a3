#include "totem/net/knet_compression.h"

#include <algorithm>
#include <array>
#include <bzlib.h>
#include <lz4.h>
#include <lz4hc.h>
#include <lzma.h>
#include <lzo/lzo1x.h>
#include <vector>
#include <zlib.h>
#include <zstd.h>

#include "totem/core/check.h"
#include "totem/knet/config.h"
#include "totem/net/unsigned_bytes.h"

namespace totem::net {

// Each part is allocated at its first use.
struct KnetCompression::Workspace {
    std::vector<std::byte> output;
    std::vector<std::byte> lzo;
    std::unique_ptr<ZSTD_CCtx, std::size_t (*)(ZSTD_CCtx*)> zstd_in{nullptr, ::ZSTD_freeCCtx};
    std::unique_ptr<ZSTD_DCtx, std::size_t (*)(ZSTD_DCtx*)> zstd_out{nullptr, ::ZSTD_freeDCtx};
};

namespace {

// lzo checks no bound when it compresses, and can add a sixteenth and 67 bytes.
constexpr std::size_t kOutputBytes = knet::kFrameBytesMax + knet::kFrameBytesMax / 8;
// A stream of lzma's highest level declares a dictionary of 64 MiB.
constexpr std::uint64_t kLzmaMemoryMax = std::uint64_t{66} << 20U;

// A job returns the size of its result, or 0 if it fails.
struct Job {
    std::span<const std::byte> in;
    std::span<std::byte> out;
    int level = 0;
    KnetCompression::Workspace& workspace;

    // bzip2 only reads its input, but does not say so.
    [[nodiscard]] char* in_chars() const {
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-*-cast)
        return reinterpret_cast<char*>(const_cast<std::byte*>(in.data()));
    }
    [[nodiscard]] char* out_chars() const {
        return reinterpret_cast<char*>(out.data());  // NOLINT(*-pro-type-reinterpret-cast)
    }
    [[nodiscard]] int in_size() const { return static_cast<int>(in.size()); }
    [[nodiscard]] int out_size() const { return static_cast<int>(out.size()); }
};

std::size_t size_or_zero(int result) { return static_cast<std::size_t>(std::max(result, 0)); }

std::size_t zlib_compress(const Job& job) {
    uLongf size = job.out.size();
    const int result =
        ::compress2(as_unsigned(job.out), &size, as_unsigned(job.in), job.in.size(), job.level);
    return result == Z_OK ? size : 0;
}

std::size_t zlib_expand(const Job& job) {
    uLongf size = job.out.size();
    const int result =
        ::uncompress(as_unsigned(job.out), &size, as_unsigned(job.in), job.in.size());
    return result == Z_OK ? size : 0;
}

std::size_t lz4_compress(const Job& job) {
    return size_or_zero(::LZ4_compress_fast(job.in_chars(), job.out_chars(), job.in_size(),
                                            job.out_size(), job.level));
}

std::size_t lz4hc_compress(const Job& job) {
    return size_or_zero(::LZ4_compress_HC(job.in_chars(), job.out_chars(), job.in_size(),
                                          job.out_size(), job.level));
}

std::size_t lz4_expand(const Job& job) {
    return size_or_zero(
        ::LZ4_decompress_safe(job.in_chars(), job.out_chars(), job.in_size(), job.out_size()));
}

// The level names a variant of the algorithm.
lzo_compress_t lzo_variant(int level) {
    switch (level) {
        case 11:
            return ::lzo1x_1_11_compress;
        case 12:
            return ::lzo1x_1_12_compress;
        case 15:
            return ::lzo1x_1_15_compress;
        case 999:
            return ::lzo1x_999_compress;
        default:
            return ::lzo1x_1_compress;
    }
}

std::size_t lzo_compress(const Job& job) {
    job.workspace.lzo.resize(LZO1X_999_MEM_COMPRESS);
    lzo_uint size = 0;
    const int result = lzo_variant(job.level)(
        as_unsigned(job.in), job.in.size(), as_unsigned(job.out), &size, job.workspace.lzo.data());
    return result == LZO_E_OK ? size : 0;
}

std::size_t lzo_expand(const Job& job) {
    lzo_uint size = job.out.size();
    const int result = ::lzo1x_decompress_safe(as_unsigned(job.in), job.in.size(),
                                               as_unsigned(job.out), &size, nullptr);
    return result == LZO_E_OK ? size : 0;
}

// A dictionary larger than a frame would only cost time and memory.
std::size_t lzma_compress(const Job& job) {
    lzma_options_lzma options{};
    if (::lzma_lzma_preset(&options, static_cast<std::uint32_t>(job.level)) != 0) {
        return 0;
    }
    options.dict_size = knet::kFrameBytesMax;
    std::array<lzma_filter, 2> filters{
        {{LZMA_FILTER_LZMA2, &options}, {LZMA_VLI_UNKNOWN, nullptr}}};
    std::size_t size = 0;
    const lzma_ret result =
        ::lzma_stream_buffer_encode(filters.data(), LZMA_CHECK_NONE, nullptr, as_unsigned(job.in),
                                    job.in.size(), as_unsigned(job.out), &size, job.out.size());
    return result == LZMA_OK ? size : 0;
}

std::size_t lzma_expand(const Job& job) {
    std::uint64_t memory = kLzmaMemoryMax;
    std::size_t read = 0;
    std::size_t size = 0;
    const lzma_ret result =
        ::lzma_stream_buffer_decode(&memory, 0, nullptr, as_unsigned(job.in), &read, job.in.size(),
                                    as_unsigned(job.out), &size, job.out.size());
    return result == LZMA_OK ? size : 0;
}

std::size_t bzip2_compress(const Job& job) {
    auto size = static_cast<unsigned>(job.out.size());
    const int result =
        ::BZ2_bzBuffToBuffCompress(job.out_chars(), &size, job.in_chars(),
                                   static_cast<unsigned>(job.in.size()), job.level, 0, 0);
    return result == BZ_OK ? size : 0;
}

std::size_t bzip2_expand(const Job& job) {
    auto size = static_cast<unsigned>(job.out.size());
    const int result = ::BZ2_bzBuffToBuffDecompress(job.out_chars(), &size, job.in_chars(),
                                                    static_cast<unsigned>(job.in.size()), 0, 0);
    return result == BZ_OK ? size : 0;
}

std::size_t zstd_compress(const Job& job) {
    auto& context = job.workspace.zstd_in;
    context.reset(context ? context.release() : ::ZSTD_createCCtx());
    TOTEM_CHECK(context != nullptr);
    const std::size_t size = ::ZSTD_compressCCtx(context.get(), job.out.data(), job.out.size(),
                                                 job.in.data(), job.in.size(), job.level);
    return ::ZSTD_isError(size) == 0 ? size : 0;
}

std::size_t zstd_expand(const Job& job) {
    auto& context = job.workspace.zstd_out;
    context.reset(context ? context.release() : ::ZSTD_createDCtx());
    TOTEM_CHECK(context != nullptr);
    const std::size_t size = ::ZSTD_decompressDCtx(context.get(), job.out.data(), job.out.size(),
                                                   job.in.data(), job.in.size());
    return ::ZSTD_isError(size) == 0 ? size : 0;
}

struct Model {
    std::string_view name;
    int default_level = 0;
    std::size_t (*compress)(const Job&) = nullptr;
    std::size_t (*expand)(const Job&) = nullptr;
};

// By their numbers on the wire.
constexpr std::array<Model, 8> kModels{{
    {"none"},
    {"zlib", Z_DEFAULT_COMPRESSION, zlib_compress, zlib_expand},
    {"lz4", 1, lz4_compress, lz4_expand},
    {"lz4hc", LZ4HC_CLEVEL_DEFAULT, lz4hc_compress, lz4_expand},
    {"lzo2", 1, lzo_compress, lzo_expand},
    {"lzma", LZMA_PRESET_DEFAULT, lzma_compress, lzma_expand},
    {"bzip2", 1, bzip2_compress, bzip2_expand},
    {"zstd", ZSTD_CLEVEL_DEFAULT, zstd_compress, zstd_expand},
}};

}  // namespace

std::optional<std::uint8_t> KnetCompression::number_of(std::string_view model) {
    const auto* found = std::ranges::find(kModels, model, &Model::name);
    return found != kModels.end()
               ? std::optional(static_cast<std::uint8_t>(found - kModels.begin()))
               : std::nullopt;
}

KnetCompression::KnetCompression(FramePool& pool)
    : pool_(&pool), workspace_(std::make_unique<Workspace>()) {
    const int lzo_ready = lzo_init();  // NOLINT(*-cstyle-cast, *-casting)
    TOTEM_CHECK(lzo_ready == LZO_E_OK);
}

KnetCompression::~KnetCompression() = default;

int KnetCompression::use(std::uint8_t model, int level) {
    model_ = model;
    level_ = level;
    const std::array<std::byte, 4096> zeros{};
    if (model != 0 && compress(zeros).empty()) {
        level_ = kModels.at(model).default_level;
    }
    return level_;
}

FrameRef KnetCompression::compress(std::span<const std::byte> frame) {
    TOTEM_CHECK(model_ != 0 && frame.size() <= knet::kFrameBytesMax);
    workspace_->output.resize(kOutputBytes);
    const std::span output(workspace_->output);
    const std::size_t size = kModels.at(model_).compress({frame, output, level_, *workspace_});
    return size != 0 && size < frame.size() ? pool_->copy(output.first(size)) : FrameRef{};
}

FrameRef KnetCompression::decompress(std::uint8_t model, std::span<const std::byte> frame) {
    if (model == 0 || model >= kModels.size() || frame.size() > knet::kFrameBytesMax) {
        return {};
    }
    workspace_->output.resize(kOutputBytes);
    const auto output = std::span(workspace_->output).first(knet::kFrameBytesMax);
    const std::size_t size = kModels.at(model).expand({frame, output, 0, *workspace_});
    return size != 0 ? pool_->copy(output.first(size)) : FrameRef{};
}

}  // namespace totem::net
