#include "cfs/core/status/status_message.h"

#include "cfs/core/tree/fields.h"

namespace cfs {

namespace {

enum class RecordKind : std::uint8_t { kValue = 1, kMetric, kLog, kResend };

// No clock shows it, and the stamps that follow an entry's must not wrap.
constexpr std::uint64_t kStampMax = std::uint64_t{1} << 63U;

void write_record(FieldWriter& out, const ValueUpdate& update) {
    out.u8(static_cast<std::uint8_t>(RecordKind::kValue));
    out.text(update.key, kStatusKeyBytesMax);
    out.text(update.data, kStatusValueBytesMax);
}

void write_record(FieldWriter& out, const MetricSample& sample) {
    out.u8(static_cast<std::uint8_t>(RecordKind::kMetric));
    out.text(sample.key, kStatusKeyBytesMax);
    out.text(sample.data, kMetricBytesMax);
    out.u32(static_cast<std::uint32_t>(sample.age.count()));
}

void write_record(FieldWriter& out, const LogEntry& entry) {
    out.u8(static_cast<std::uint8_t>(RecordKind::kLog));
    out.u64(entry.stamp);
    out.u64(entry.time);
    out.u32(entry.uid);
    out.u32(entry.pid);
    out.u8(entry.priority);
    out.text(entry.node, kLogNameBytesMax);
    out.text(entry.user, kLogNameBytesMax);
    out.text(entry.tag, kLogNameBytesMax);
    out.text(entry.text, kLogEntryBytesMax);
}

void write_record(FieldWriter& out, const ResendRequest& request) {
    out.u8(static_cast<std::uint8_t>(RecordKind::kResend));
    out.u32(totem::raw(request.node));
}

LogEntry read_log_entry(FieldReader& in) {
    LogEntry entry;
    entry.stamp = in.u64();
    entry.time = in.u64();
    entry.uid = in.u32();
    entry.pid = in.u32();
    entry.priority = in.u8();
    entry.node = in.text(kLogNameBytesMax);
    entry.user = in.text(kLogNameBytesMax);
    entry.tag = in.text(kLogNameBytesMax);
    entry.text = in.text(kLogEntryBytesMax);
    in.require(entry.bytes() <= kLogEntryBytesMax && entry.stamp < kStampMax,
               DecodeError::kTooLong);
    return entry;
}

// Braces evaluate their elements in order.
StatusRecord read_record(FieldReader& in) {
    switch (static_cast<RecordKind>(in.u8())) {
        case RecordKind::kValue:
            return ValueUpdate{std::string(in.text(kStatusKeyBytesMax)),
                               std::string(in.text(kStatusValueBytesMax))};
        case RecordKind::kMetric:
            return MetricSample{std::string(in.text(kStatusKeyBytesMax)),
                                std::string(in.text(kMetricBytesMax)),
                                std::chrono::milliseconds(in.u32())};
        case RecordKind::kLog:
            return read_log_entry(in);
        case RecordKind::kResend:
            return ResendRequest{NodeId{in.u32()}};
    }
    in.require(false, DecodeError::kUnknownKind);
    return {};
}

}  // namespace

void append_record(const StatusRecord& record, std::vector<std::byte>& message) {
    FieldWriter out(message);
    if (message.empty()) {
        out.u8(kStatusFormat);
    }
    std::visit([&out](const auto& value) { write_record(out, value); }, record);
}

totem::Result<std::vector<StatusRecord>, const char*> decode_status_message(
    std::span<const std::byte> message) {
    FieldReader in(message);
    const std::uint8_t format = in.u8();
    if (format > kStatusFormat) {
        return std::unexpected<const char*>{"it has a newer format; upgrade this node"};
    }
    std::vector<StatusRecord> records;
    while (in.left() > 0) {
        records.push_back(read_record(in));
    }
    if (format == 0 || in.error()) {
        return std::unexpected<const char*>{"it is malformed"};
    }
    return records;
}

}  // namespace cfs
