// The files that `pvecm add -keep-guests` compares: a plan that was carried out leaves nothing to
// do. `pvecm rename` reads the same files.
#include <array>

#include "pvecm/guests/plan.h"
#include "pvecm/rename/host_files.h"
#include "pvecm/rename/places.h"
#include "tests/fuzz/target.h"

namespace fuzz::guests {

namespace {

// The input has these files of the node, and then the first three of the cluster.
constexpr std::array kPaths{"storage.cfg", "firewall/cluster.fw", "mapping/pci.cfg",
                            "firewall/100.fw", "nodes/new/qemu-server/100.conf"};

// Renaming a node back gives the text from before.
void rename_in(const std::string& text) {
    namespace renaming = pvecm::renaming;
    for (const renaming::Place& place : renaming::places()) {
        const auto matches = renaming::matches_in(place, text, "new");
        if (matches && place.action == renaming::Action::kEdit) {
            const std::string renamed = renaming::with_new_name(text, *matches, "new", "old");
            TOTEM_CHECK(renaming::with_new_name(renamed, *matches, "old", "new") == text);
        }
    }
    const std::string hosts = renaming::hosts_with_new_name(text, "new", "old");
    TOTEM_CHECK(renaming::hosts_with_new_name(hosts, "new", "old") == hosts);
}

void run(Bytes input) {
    rename_in(std::string(as_text(input)));
    pvecm::guests::Files own;
    pvecm::guests::Files cluster;
    const Buffers texts = split(input);
    for (std::size_t i = 0; i < texts.size() && i < kPaths.size() + 3; ++i) {
        (i < kPaths.size() ? own : cluster)[kPaths[i % kPaths.size()]] = as_text(texts[i]);
    }
    for (const auto& [path, text] : pvecm::guests::plan_join({own, cluster, "new"}).files) {
        cluster[path] = text;
    }
    TOTEM_CHECK(pvecm::guests::plan_join({own, cluster, "new"}).files.empty());
}

Buffers seeds() {
    return {
        joined({buffer_of("dir: a\n\tpath /a\n\nzfspool: z\n\tpool z\n"),
                buffer_of("[ALIASES]\nb 192.0.2.1\n[IPSET s]\nb\n[group g]\nIN DROP -source +s\n"),
                buffer_of("gpu\n\tmap node=new,path=1\n"),
                buffer_of("[OPTIONS]\nenable: 1\n[RULES]\nGROUP g\n"),
                buffer_of("scsi0: z:vm-100-disk-0\nhostpci0: mapping=gpu\n"),
                buffer_of("zfspool: z\n\tpool z\n\tnodes a\n")})};
}

}  // namespace

}  // namespace fuzz::guests

fuzz::Target fuzz::guests_target() { return {"guests", guests::run, guests::seeds}; }
