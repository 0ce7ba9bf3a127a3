// corosync-cmapctl: the engine's maps, shown, followed and changed.
//
// Source: samples/cmapctl-*.txt, usage.txt.
#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <iostream>
#include <nlohmann/json.hpp>
#include <span>
#include <sstream>
#include <string_view>
#include <system_error>

#include "totem/core/text.h"
#include "totemctl/map_changes.h"
#include "totemctl/map_text.h"
#include "totemctl/tools.h"

namespace totemctl {

namespace {

constexpr std::string_view kUsage =
    "\n"
    "usage:  corosync-cmapctl [-b] [-DdghsqTCt] [-p filename] [-m map] [params...]\n"
    "\n"
    "    -b show binary values\n"
    "\n"
    "    -m select map to use\n"
    "          The  default  map is 'icmap' which contains configuration information "
    "and some runtime variables used by corosync. \n"
    "          A 'stats' map is also available which displays network statistics - "
    "in great detail when knet is used as the transport.\n"
    "Set key:\n"
    "    corosync-cmapctl -s key_name type value\n"
    "\n"
    "    where type is one of ([i|u][8|16|32|64] | flt | dbl | str | bin)\n"
    "    for bin, value is file name (or - for stdin)\n"
    "\n"
    "    map can be either 'icmap' (the default) which contains corosync\n"
    "    configuration information, or 'stats' which contains statistics\n"
    "    about the networking and IPC traffic in some detail.\n"
    "\n"
    "Clear stats:\n"
    "    corosync-cmapctl -C [knet|ipc|totem|schedmiss|all]\n"
    "    The 'stats' map is implied\n"
    "\n"
    "Load settings from a file:\n"
    "    corosync-cmapctl -p filename\n"
    "\n"
    "    the format of the file is:\n"
    "    [^[^]]<key_name>[ <type> <value>]\n"
    "    Keys prefixed with single caret ('^') are deleted (see -d).\n"
    "    Keys (actually prefixes) prefixed with double caret ('^^') are deleted by "
    "prefix (see -D).\n"
    "    <type> and <value> are optional (not checked) in above cases.\n"
    "    Other keys are set (see -s) so both <type> and <value> are required.\n"
    "\n"
    "Delete key:\n"
    "    corosync-cmapctl -d key_name...\n"
    "\n"
    "Delete multiple keys with prefix:\n"
    "    corosync-cmapctl -D key_prefix...\n"
    "\n"
    "Get key:\n"
    "    corosync-cmapctl [-b] -g key_name...\n"
    "\n"
    "Quiet mode:\n"
    "    corosync-cmapctl [-b] -q -g key_name...\n"
    "\n"
    "Display all keys:\n"
    "    corosync-cmapctl [-b]\n"
    "\n"
    "Display keys with prefix key_name:\n"
    "    corosync-cmapctl [-b] key_name...\n"
    "\n"
    "Track changes on keys with key_name:\n"
    "    corosync-cmapctl [-b] -t key_name\n"
    "\n"
    "Track changes on keys with key prefix:\n"
    "    corosync-cmapctl [-b] -T key_prefix\n"
    "\n";

constexpr std::size_t kValueBytesMax = 262144;  // of totemd; corosync takes less

enum class Task { kShow, kGet, kSet, kDelete, kDeletePrefix, kLoad, kClear, kTrack };

struct Wish {
    Task task = Task::kShow;
    cmap_map_t map = CMAP_MAP_DEFAULT;
    Display display;
    bool prefixes = true;            // to track: not only the keys themselves
    std::string file;                // to load
    std::string clear;               // which statistics
    std::vector<std::string> words;  // keys, or what is to be set
    bool json = false;
};

std::string reason(cs_error_t error) { return std::string{" Error "} + ::cs_strerror(error); }

std::optional<int> read_map_name(Wish& wish, const std::string& name) {
    if (name == "stats") {
        wish.map = CMAP_MAP_STATS;
    } else if (name == "icmap" || name == "default") {
        wish.map = CMAP_MAP_ICMAP;
    } else {
        return complain("invalid map name, must be 'default', 'icmap' or 'stats'");
    }
    return std::nullopt;
}

std::optional<int> read_clear(Wish& wish, const std::string& what) {
    constexpr std::array<std::string_view, 5> kParts{"knet", "totem", "ipc", "schedmiss", "all"};
    if (std::ranges::find(kParts, what) == kParts.end()) {
        return complain("argument to -C should be 'knet', 'totem', 'ipc', 'schedmiss' or 'all'");
    }
    wish.task = Task::kClear;
    wish.clear = what;
    wish.map = CMAP_MAP_STATS;
    return std::nullopt;
}

// An exit status when nothing is left to do.
std::optional<int> read_option(Wish& wish, int option) {
    switch (option) {
        case 'b':
            wish.display.binary = true;
            break;
        case 'q':
            wish.display.quiet = true;
            break;
        case 'g':
            wish.task = Task::kGet;
            break;
        case 's':
            wish.task = Task::kSet;
            break;
        case 'd':
            wish.task = Task::kDelete;
            break;
        case 'D':
            wish.task = Task::kDeletePrefix;
            break;
        case 't':
        case 'T':
            wish.task = Task::kTrack;
            wish.prefixes = option == 'T';
            break;
        case 'p':
            wish.task = Task::kLoad;
            wish.file = Arguments::value();
            break;
        case 'C':
            return read_clear(wish, Arguments::value());
        case 'm':
            return read_map_name(wish, Arguments::value());
        case 'h':
            std::cout << kUsage;
            return kDone;
        default:
            return kFailed;
    }
    return std::nullopt;
}

// ---- showing -----------------------------------------------------------------------------------

// Prints entries, or gathers them for one JSON object.
class Printer {
  public:
    explicit Printer(const Wish& wish) : wish_(wish) {}
    void add(const std::string& key, const MapValue& value) {
        if (wish_.json) {
            entries_[key] = value_json(value);
        } else {
            std::cout << entry_text(key, value, wish_.display) << '\n';
        }
    }
    void finish() const {
        if (wish_.json) {
            std::cout << json_text(entries_) << '\n';
        }
    }

  private:
    const Wish& wish_;
    nlohmann::ordered_json entries_ = nlohmann::ordered_json::object();
};

std::optional<std::vector<std::string>> keys_like(const Map& map, const std::string& prefix) {
    std::vector<std::string> keys;
    const cs_error_t error = map.keys(prefix, keys);
    if (error != CS_OK) {
        complain("Failed to initialize iteration." + reason(error));
        return std::nullopt;
    }
    return keys;
}

// But for those that are gone meanwhile.
void print_all(const Map& map, const std::vector<std::string>& keys, Printer& printer) {
    for (const std::string& key : keys) {
        MapValue value;
        if (const cs_error_t error = map.get(key, value); error != CS_OK) {
            complain("Can't get value of " + key + '.' + reason(error));
        } else {
            printer.add(key, value);
        }
    }
}

// Fails when no prefix has any key.
int show(const Map& map, const Wish& wish) {
    Printer printer(wish);
    bool found = false;
    for (const std::string& prefix : wish.words.empty() ? std::vector{std::string{}} : wish.words) {
        const auto keys = keys_like(map, prefix);
        if (!keys) {
            return kFailed;
        }
        print_all(map, *keys, printer);
        found = found || !keys->empty();
    }
    printer.finish();
    return found ? kDone : kFailed;
}

int get(const Map& map, const Wish& wish) {
    Printer printer(wish);
    for (const std::string& key : wish.words) {
        MapValue value;
        if (const cs_error_t error = map.get(key, value); error != CS_OK) {
            return complain("Can't get key " + key + '.' + reason(error));
        }
        printer.add(key, value);
    }
    printer.finish();
    return kDone;
}

int track(const Map& map, const Wish& wish) {
    const SeeChange see = [&](const MapChange& change) {
        if (wish.json) {
            nlohmann::ordered_json line{{"event", change.what}, {"key", change.key}};
            line.update(value_json(change.value));
            std::cout << json_text(line, -1) << std::endl;
        } else {
            std::cout << change.what << "> " << entry_text(change.key, change.value, wish.display)
                      << std::endl;
        }
    };
    if (const cs_error_t error = track_changes(map, wish.words, wish.prefixes, see);
        error != CS_OK) {
        return complain("Failed to add tracking function." + reason(error));
    }
    std::cout << (wish.json ? "" : "Type \"q\" to finish\n") << std::flush;
    if (const cs_error_t error = follow_changes(map); error != CS_OK) {
        complain("Dispatch error " + std::string{::cs_strerror(error)});
    }
    return kDone;
}

// ---- changing ----------------------------------------------------------------------------------

// The content of a file, or of stdin for "-"; of a file that cannot be read there is none.
std::optional<MapValue> read_file(const std::string& name) {
    std::ifstream file;
    if (name != "-") {
        file.open(name, std::ios::binary);
        if (!file) {
            complain(std::string{"Can't open input file: "} +
                     std::generic_category().message(errno));
            return std::nullopt;
        }
    }
    std::istream& input = name == "-" ? std::cin : file;
    std::string text(kValueBytesMax + 1, '\0');
    input.read(text.data(), static_cast<std::streamsize>(text.size()));
    text.resize(static_cast<std::size_t>(input.gcount()));
    if (input.bad() || text.size() > kValueBytesMax) {
        complain(name + (input.bad() ? ": cannot be read" : ": a value has at most 256 KiB"));
        return std::nullopt;
    }
    const auto bytes = std::as_bytes(std::span(text));
    return MapValue{CMAP_VALUETYPE_BINARY, {bytes.begin(), bytes.end()}};
}

struct Setting {
    std::string key;
    std::string type;
    std::string value;  // of a binary key: the name of a file
};

int set(const Map& map, const Setting& setting) {
    const auto type = type_named(setting.type);
    if (!type) {
        return complain("Unknown type " + setting.type);
    }
    std::optional<MapValue> value;
    if (*type == CMAP_VALUETYPE_BINARY) {
        value = read_file(setting.value);
    } else if (auto read = read_value(*type, setting.value)) {
        value = std::move(*read);
    } else {
        complain(read.error().text);
    }
    if (!value) {
        return kFailed;
    }
    const cs_error_t error = map.set(setting.key, *value);
    return error == CS_OK ? kDone
                          : complain("Failed to set key " + setting.key + '.' + reason(error));
}

int remove(const Map& map, const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
        if (const cs_error_t error = map.remove(key); error != CS_OK) {
            return complain("Can't delete key " + key + '.' + reason(error));
        }
    }
    return kDone;
}

// Keys that cannot be deleted are told of, and are no failure.
int remove_like(const Map& map, const std::vector<std::string>& prefixes) {
    for (const std::string& prefix : prefixes) {
        const auto keys = keys_like(map, prefix);
        if (!keys) {
            return kFailed;
        }
        for (const std::string& key : *keys) {
            remove(map, {key});
        }
    }
    return kDone;
}

// One line of a file of settings: KEY TYPE VALUE, ^KEY to delete it, ^^PREFIX to delete all like
// it.
int apply_line(const Map& map, const std::string& line) {
    std::istringstream words(line);
    std::string key;
    std::string type;
    std::string value;
    if (!(words >> key) || key.front() == '#') {
        return kDone;
    }
    if (key.starts_with("^^")) {
        return remove_like(map, {key.substr(2)});
    }
    if (key.starts_with('^')) {
        remove(map, {key.substr(1)});
        return kDone;
    }
    if (!(words >> type >> value)) {
        return complain("Both type and value for key " + key + " are required");
    }
    return set(map, {key, type, value});
}

int load(const Map& map, const std::string& name) {
    std::ifstream file(name);
    if (!file) {
        complain(std::string{"Couldn't open file.: "} + std::generic_category().message(errno));
        return kDone;  // as Debian's tool has it
    }
    int status = kDone;
    std::vector<char> line(2 * kValueBytesMax + 1);
    std::size_t number = 1;
    for (; status == kDone && file.getline(line.data(), std::ssize(line)); ++number) {
        status = apply_line(map, line.data());
    }
    return file.fail() && !file.eof() && !file.bad()
               ? complain(totem::text("{}:{}: a line has at most 512 KiB", name, number))
               : status;
}

int run(const Map& map, const Wish& wish) {
    switch (wish.task) {
        case Task::kShow:
            return show(map, wish);
        case Task::kGet:
            return get(map, wish);
        case Task::kTrack:
            return track(map, wish);
        case Task::kDelete:
            return remove(map, wish.words);
        case Task::kDeletePrefix:
            return remove_like(map, wish.words);
        case Task::kLoad:
            return load(map, wish.file);
        case Task::kClear:
            static_cast<void>(
                map.set("stats.clear." + wish.clear, *read_value(CMAP_VALUETYPE_UINT32, "1")));
            return kDone;
        case Task::kSet:
            break;
    }
    if (wish.words.size() < 3) {
        return complain("At least 3 parameters are expected for set");
    }
    return set(map, {wish.words[0], wish.words[1], wish.words[2]});
}

}  // namespace

int run_cmapctl(Arguments& arguments) {
    Wish wish;
    for (int option = 0; (option = arguments.next("m:hqgsdDtTbp:C:")) != -1;) {
        if (const auto status = read_option(wish, option)) {
            return *status;
        }
    }
    wish.words = arguments.rest();
    wish.json = arguments.json();
    const bool without_keys =
        wish.task == Task::kShow || wish.task == Task::kLoad || wish.task == Task::kClear;
    if (wish.words.empty() && !without_keys) {
        return complain("Expected key after options");
    }
    const bool shows =
        wish.task == Task::kShow || wish.task == Task::kGet || wish.task == Task::kTrack;
    if (wish.json && !shows) {
        return complain("--json is for listing, getting and tracking keys");
    }
    Map map;
    if (const cs_error_t error = map.open(wish.map); error != CS_OK) {
        return complain("Failed to initialize the cmap API." + reason(error));
    }
    return run(map, wish);
}

}  // namespace totemctl
