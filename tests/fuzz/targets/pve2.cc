// Requests of the pve2 service, and the guest configuration that some of them parse. Replies that
// are meant to be JSON must be JSON, and www-data must not be shown a private file.
#include <nlohmann/json.hpp>

#include "cfs/api/request_handler.h"
#include "cfs/core/status/status_store.h"
#include "tests/cfs/replica.h"
#include "tests/fuzz/target.h"

namespace fuzz::pve2 {

namespace {

using cfs::api::RequestId;

constexpr std::string_view kSecret = "user@pve!token 0123";

class Daemon final : public cfs::api::Backend {
  public:
    explicit Daemon(std::string_view guest) {
        files_.mkdirs("nodes/a/lxc");
        files_.put("nodes/a/lxc/100.conf", guest.substr(0, cfs::kOperationDataMax));
        files_.mkdir("priv");
        files_.put("priv/token.cfg", kSecret);
    }

    std::shared_ptr<const cfs::TreeView> snapshot() override {
        return std::make_shared<const cfs::TreeView>(files_.state.snapshot());
    }
    cfs::AccessRules access_rules() override { return cfs::AccessRules::kProxmox; }
    std::string text(Text /*which*/) override { return store_.metrics.text({}); }
    cfs::Errno set_status(std::string_view key, std::string_view data) override {
        return store_.set({}, key, data);
    }
    std::string status(std::string_view /*node*/, std::string_view key) override {
        return std::string(store_.values.own().get(key));
    }
    void add_log_entry(cfs::LogEntry entry) override { store_.log.add(std::move(entry), 0); }
    std::string log_text(std::size_t count, std::string_view user) override {
        return store_.log.text(count, user);
    }

  private:
    cfs::testing::Replica files_;
    cfs::StatusStore store_;
};

// The first part is the guest's file. Each other one is a request: its id as one byte, and the
// rest.
void run(Bytes input) {
    const Buffers parts = split(input);
    if (parts.empty()) {
        return;
    }
    Daemon daemon(as_text(parts.front()));
    cfs::api::RequestHandler handler(daemon);
    for (const Buffer& request : std::span(parts).subspan(1)) {
        const auto id = static_cast<RequestId>(request.empty() ? std::byte{} : request.front());
        const std::string_view payload = as_text(request).substr(request.empty() ? 0 : 1);
        const auto reply = handler.answer({1, true}, id, payload);
        const bool json = id == RequestId::kGetLog || id == RequestId::kGuestProperty ||
                          id == RequestId::kGuestProperties;
        TOTEM_CHECK(reply.error != 0 || !json || nlohmann::json::accept(reply.data));
        const bool shown = handler.answer({1, false}, id, payload).data == kSecret;
        TOTEM_CHECK(!shown || id != RequestId::kGetConfig || as_text(parts.front()) == kSecret);
    }
}

// Proxmox's programs are the only encoders of these.
Buffers seeds() {
    using std::string_literals::operator""s;
    const auto request = [](RequestId id, const std::string& payload) {
        return buffer_of(static_cast<char>(id) + payload);
    };
    const auto field = [](const std::string& name) {
        return name + std::string(256 - name.size(), '\0');
    };
    const Buffer guest = buffer_of("#note\nlock: backup\ntags: a;b\n[snapshot]\nlock: no\n");
    const std::vector<Buffers> all{
        {request(RequestId::kSetStatus, field("key") + "value"),
         request(RequestId::kGetStatus, field("key") + field("a"))},
        {request(RequestId::kSetStatus, field("rrd/pve2-node/a") + "1:2:3"),
         request(RequestId::kRrdDump, "")},
        {request(RequestId::kLogMessage, "\6\2\2u\0t\0text\0"s),
         request(RequestId::kGetLog, std::string(17, '\0'))},
        {request(RequestId::kGetConfig, "priv/token.cfg\0"s)},
        {request(RequestId::kVerifyToken, std::string(kSecret) + '\0')},
        {request(RequestId::kGuestProperty, "\144\0\0\0lock\0"s)},
        {request(RequestId::kGuestProperties, "\0\0\0\0\2lock\0tags\0"s)}};
    Buffers inputs;
    for (Buffers parts : all) {
        parts.insert(parts.begin(), guest);
        inputs.push_back(joined(parts));
    }
    return inputs;
}

}  // namespace

}  // namespace fuzz::pve2

fuzz::Target fuzz::pve2_target() { return {"pve2", pve2::run, pve2::seeds}; }
