#include "pvecm/rename/places.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <ranges>

#include "pvecm/guests/text.h"

namespace pvecm::renaming {

namespace {

using guests::kBlanks;
using guests::trimmed;
using Matches = std::vector<Match>;

constexpr std::size_t kNowhere = std::string_view::npos;
constexpr std::string_view kSdnKeys = "nodes node exitnodes exitnodes-primary";

constexpr auto kPlaces = std::to_array<Place>({
    {"storage.cfg", Syntax::kNodeList, "nodes", Action::kEdit},
    {"multipath.cfg", Syntax::kNodeList, "nodes", Action::kEdit},
    {"ha/groups.cfg", Syntax::kNodeList, "nodes", Action::kEdit},
    {"ha/rules.cfg", Syntax::kNodeList, "nodes", Action::kEdit},
    {"jobs.cfg", Syntax::kNodeList, "node", Action::kEdit},
    {"vzdump.cron", Syntax::kCron, "--node -node", Action::kEdit},
    {"replication.cfg", Syntax::kNodeList, "source target", Action::kEdit},
    {"mapping/pci.cfg", Syntax::kMapping, "map", Action::kEdit},
    {"mapping/usb.cfg", Syntax::kMapping, "map", Action::kEdit},
    {"mapping/directory.cfg", Syntax::kMapping, "map", Action::kEdit},
    {"user.cfg", Syntax::kAcl, "", Action::kEdit},
    // Each node generates its network configuration from these, when SDN is applied.
    {"sdn/zones.cfg", Syntax::kNodeList, kSdnKeys, Action::kRefuse},
    {"sdn/controllers.cfg", Syntax::kNodeList, kSdnKeys, Action::kRefuse},
    {"sdn/fabrics.cfg", Syntax::kFabricNodes, "", Action::kRefuse},
    {"sdn/.running-config", Syntax::kSdnState, kSdnKeys, Action::kRefuse},
    {"corosync.conf", Syntax::kRingAddress, "", Action::kRefuse},
    // These go on working as long as the old name resolves.
    {"storage.cfg", Syntax::kHost, "server server2 portal monhost"},
    {"status.cfg", Syntax::kHost, "server"},
    {"datacenter.cfg", Syntax::kHost, "webauthn u2f http_proxy"},
    {"domains.cfg", Syntax::kHost, "server1 server2 issuer-url"},
    {"sdn/dns.cfg", Syntax::kHost, "url"},
    {"sdn/ipams.cfg", Syntax::kHost, "url"},
    {"ceph.conf"},
    {"ha/fence.cfg"},
    {"notifications.cfg"},
    {"priv/authorized_keys"},
    {"priv/known_hosts"},
    {"nodes/*/config"},
    {"/etc/hosts"},
    {"/etc/mailname"},
    {"/etc/postfix/main.cf"},
});

bool is_fabric_node(std::string_view id, std::string_view name) {
    return id.find('_') != kNowhere && id.substr(id.find('_') + 1) == name;
}

// In a line "KEY: VALUE". The first part of an address, such as "10" or "fd00", is a valid name.
bool has_numeric_address(std::string_view line) {
    const std::string_view value = trimmed(line.substr(line.find(':') + 1));
    return value.find(':') != kNowhere || value.find_first_not_of("0123456789.") == kNowhere;
}

// The offsets of `name` where no letter, digit or one of `joiners` is beside it.
std::vector<std::size_t> word_offsets(std::string_view text, std::string_view name,
                                      std::initializer_list<char> joiners) {
    const std::string all = guests::lowered(text);
    const std::string word = guests::lowered(name);
    const auto joins = [&](std::size_t at) {
        return at < all.size() && (std::isalnum(static_cast<unsigned char>(all[at])) != 0 ||
                                   std::ranges::contains(joiners, all[at]));
    };
    std::vector<std::size_t> offsets;
    for (std::size_t at = all.find(word); at != kNowhere; at = all.find(word, at + 1)) {
        if ((at == 0 || !joins(at - 1)) && !joins(at + word.size())) {
            offsets.push_back(at);
        }
    }
    return offsets;
}

// The offset behind the shell's word that begins at `at`.
std::size_t shell_word_end(std::string_view line, std::size_t at) {
    for (char quote = 0; at < line.size() && (quote != 0 || kBlanks.find(line[at]) == kNowhere);
         ++at) {
        if (line[at] == '\\' && quote != '\'') {
            ++at;
        } else if (line[at] == quote) {
            quote = 0;
        } else if (quote == 0 && (line[at] == '\'' || line[at] == '"')) {
            quote = line[at];
        }
    }
    return at;
}

// As the shell splits a line. Quotes stay in the words.
std::vector<std::string_view> shell_words(std::string_view line) {
    std::vector<std::string_view> words;
    for (std::size_t at = 0; (at = line.find_first_not_of(kBlanks, at)) != kNowhere;) {
        const std::size_t begin = at;
        at = shell_word_end(line, begin);
        words.push_back(line.substr(begin, at - begin));
    }
    return words;
}

std::string_view unquoted(std::string_view word) {
    const bool quoted =
        word.size() > 1 && word.front() == word.back() && (word[0] == '\'' || word[0] == '"');
    return quoted ? word.substr(1, word.size() - 2) : word;
}

// Collects the matches of one name in one text. Each view that it gets is a part of that text.
class NameSearch {
  public:
    NameSearch(const Place& place, std::string_view text, std::string_view name)
        : place_(place), text_(text), name_(name) {}

    totem::Result<Matches> run() {
        totem::Result<void> searched;
        if (place_.syntax == Syntax::kNodeList || place_.syntax == Syntax::kMapping) {
            searched = search_sections();
        } else if (place_.syntax == Syntax::kSdnState) {
            searched = search_sdn_state();
        } else {
            std::ranges::for_each(guests::lines_of(text_), [this](auto line) { search(line); });
        }
        if (!searched) {
            return std::unexpected{searched.error()};
        }
        std::ranges::stable_sort(found_, {}, &Match::offset);
        return found_;
    }

  private:
    void add(std::string_view at, const std::string& owner = {}) {
        found_.push_back({static_cast<std::size_t>(at.data() - text_.data()), owner});
    }
    void add_if_name(std::string_view value, const std::string& owner = {}) {
        if (value == name_) {
            add(value, owner);
        }
    }

    totem::Result<void> search_sections() {
        const auto sections = guests::parse_sections(text_, place_.syntax == Syntax::kNodeList);
        if (!sections) {
            return std::unexpected{sections.error()};
        }
        for (const auto& [id, section] : *sections) {
            for (const guests::Property& property : section.properties) {
                search_property(property, id);
            }
        }
        return {};
    }

    void search_property(const guests::Property& property, const std::string& section) {
        constexpr std::string_view kNodePart = "node=";
        if (!guests::is_one_of(property.key, place_.keys)) {
            return;
        }
        const std::size_t size = property.value.size();
        const std::string_view value = text_.substr(property.end - size, size);
        if (place_.syntax == Syntax::kNodeList) {
            for (const auto item : parts_of(value.substr(0, value.find('#')), " \t,;")) {
                add_if_name(item.substr(0, item.find(':')), section);
            }
            return;
        }
        for (const auto part : parts_of(value, ",")) {
            if (trimmed(part).starts_with(kNodePart)) {
                add_if_name(trimmed(part).substr(kNodePart.size()), section);
            }
        }
    }

    void search(std::string_view line) {
        if (trimmed(line).starts_with('#')) {
            return;
        }
        const std::vector<std::string_view> fields = parts_of(line, ": \t\r");
        if (place_.syntax == Syntax::kCron) {
            search_command(line);
        } else if (place_.syntax == Syntax::kAcl) {
            search_acl(line);
        } else if (place_.syntax == Syntax::kHost) {
            search_hosts(line, fields);
        } else if (place_.syntax == Syntax::kWord) {
            // Without these joiners, "pve" would match /etc/pve and parts of keys in Base64.
            for (const std::size_t at : word_offsets(line, name_, {'-', '_', '/', '+'})) {
                add(line.substr(at));
            }
        } else if (fields.size() >= 2 && names_node(fields[0], fields[1]) &&
                   !has_numeric_address(line)) {
            add(fields[1]);
        }
    }

    [[nodiscard]] bool names_node(std::string_view key, std::string_view value) const {
        if (place_.syntax == Syntax::kFabricNodes) {
            return key.ends_with("_node") && is_fabric_node(value, name_);
        }
        return key.starts_with("ring") && key.ends_with("_addr") &&
               same_host_name(short_name(value), name_);
    }

    // A later part of a domain, or of a URL's path, is not the host.
    void search_hosts(std::string_view line, const std::vector<std::string_view>& fields) {
        if (fields.size() < 2 || !guests::is_one_of(fields[0], place_.keys)) {
            return;
        }
        const auto value = line.substr(static_cast<std::size_t>(fields[1].data() - line.data()));
        for (const std::size_t at : word_offsets(value, name_, {'-', '_'})) {
            const std::string_view before = value.substr(0, at);
            if (before.ends_with("//") || (!before.ends_with('.') && !before.ends_with('/'))) {
                add(value.substr(at));
            }
        }
    }

    // Proxmox disables a job by writing "#vzdump", and still reads its options.
    void search_command(std::string_view line) {
        std::string_view previous;
        for (const std::string_view whole : shell_words(line)) {
            if (whole.starts_with('#') && whole != "#vzdump") {
                return;
            }
            const std::string_view word = unquoted(whole);
            const std::size_t equals = word.find('=');
            if (guests::is_one_of(previous, place_.keys)) {
                add_if_name(word);
            } else if (equals != kNowhere &&
                       guests::is_one_of(word.substr(0, equals), place_.keys)) {
                add_if_name(unquoted(word.substr(equals + 1)));
            }
            previous = word;
        }
    }

    // Proxmox ignores blanks around a field, and slashes that are doubled or at an end.
    void search_acl(std::string_view line) {
        const std::size_t first = line.find(':');
        const std::size_t second = first == kNowhere ? first : line.find(':', first + 1);
        if (second == kNowhere || trimmed(line.substr(0, first)) != "acl") {
            return;
        }
        const std::string_view rest = line.substr(second + 1);
        const auto path = parts_of(trimmed(rest.substr(0, rest.find(':'))), "/");
        if (path.size() >= 2 && path[0] == "nodes") {
            add_if_name(path[1]);
        }
    }

    // It has the sections of all SDN files, as {"zones": {"ids": {ID: {KEY: VALUE}}}}.
    totem::Result<void> search_sdn_state() {
        const auto state = nlohmann::json::parse(text_, nullptr, false);
        if (!state.is_object()) {
            return std::unexpected{"expected a JSON object"};
        }
        for (const auto& [kind, file] : state.items()) {
            if (file.contains("ids") && file["ids"].is_object()) {
                search_sdn_sections(kind, file["ids"]);
            }
        }
        return {};
    }

    void search_sdn_sections(const std::string& kind, const nlohmann::json& sections) {
        for (const auto& [id, section] : sections.items()) {
            if ((kind == "fabrics" && is_fabric_node(id, name_)) || lists_name(section)) {
                found_.push_back({kNowhere, std::string(kind).append(" ").append(id)});
            }
        }
    }

    // A list of nodes is a text, or an object with a field for each.
    [[nodiscard]] bool lists_name(const nlohmann::json& section) const {
        return std::ranges::any_of(guests::split(place_.keys, " "), [&](const std::string& key) {
            const auto value = section.find(key);
            return value != section.end() &&
                   (value->is_string() ? guests::is_one_of(name_, value->get<std::string>())
                                       : value->contains(std::string(name_)));
        });
    }

    const Place& place_;
    std::string_view text_;
    std::string_view name_;
    Matches found_;
};

}  // namespace

std::span<const Place> places() { return kPlaces; }

totem::Result<Matches> matches_in(const Place& place, std::string_view text,
                                  std::string_view name) {
    if (name.empty() || word_offsets(text, name, {'-'}).empty()) {
        return Matches{};
    }
    return NameSearch(place, text, name).run();
}

std::string with_new_name(std::string text, const Matches& matches, std::string_view from,
                          std::string_view to) {
    std::ranges::for_each(std::views::reverse(matches),
                          [&](const Match& match) { text.replace(match.offset, from.size(), to); });
    return text;
}

std::vector<std::string_view> parts_of(std::string_view text, std::string_view separators) {
    std::vector<std::string_view> parts;
    for (std::size_t at = 0; (at = text.find_first_not_of(separators, at)) != kNowhere;
         at += parts.back().size()) {
        parts.push_back(text.substr(at, text.find_first_of(separators, at) - at));
    }
    return parts;
}

bool same_host_name(std::string_view one, std::string_view other) {
    return guests::lowered(one) == guests::lowered(other);
}

}  // namespace pvecm::renaming
