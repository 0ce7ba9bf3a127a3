#include "pvecm/membership/join_journal.h"

#include <filesystem>
#include <system_error>

#include "pvecm/config_change.h"
#include "pvecm/guests/named_files.h"
#include "pvecm/membership/local_state.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"

namespace pvecm::membership {

Result<Message> read_join_journal(const std::string& path) {
    if (std::error_code ignored; !std::filesystem::exists(path, ignored)) {
        return Message{};
    }
    const auto text = read_text(path);
    const auto journal = text ? Message::decode(*text) : std::nullopt;
    if (!journal || journal->text("format") != join_journal_format(*journal)) {
        return std::unexpected{"cannot read the progress of an earlier join in '" + path +
                               "'. Remove that file"};
    }
    return *journal;
}

Result<void> save_join_journal(const Context& context, const Message& journal) {
    return totem::host::overwrite_file(LocalState::journal_path(context), 0600, journal.encode());
}

std::string staged_path(const guests::Guest& guest) {
    return std::filesystem::path(guest.path)
        .replace_filename(std::string(guests::kStagedPrefix) + '-' + guest.id);
}

guests::Arrived arrivals_of(const Message& journal, const guests::Sides& sides, bool current) {
    const guests::Lines recorded = guests::split(journal.text("arrived"), " ");
    guests::Arrived arrived{{recorded.begin(), recorded.end()}, journal.has("files_arrived")};
    const bool unrecorded = journal.has("guests_begun") && !journal.has("arrived");
    for (const guests::Guest& guest : guests::guests_in(sides.own, sides.node)) {
        const bool in_place = sides.cluster.contains(guest.path);
        const bool renamed = journal.text("arriving") == guest.id &&
                             !sides.cluster.contains(staged_path(guest)) && (current || in_place);
        if (renamed || (unrecorded && in_place)) {
            arrived.guests.insert(guest.id);
        }
    }
    return arrived;
}

void set_arrived(Message& journal, const std::set<std::string>& ids) {
    journal.set("arrived", totem::joined(ids, " "));
    journal.erase("arriving");
}

}  // namespace pvecm::membership
