#include "totem/config/syntax.h"

#include <algorithm>
#include <utility>

#include "totem/config/abridge.h"
#include "totem/config/encoding.h"
#include "totem/core/text.h"

namespace totem::config {

namespace {

// Bounds the memory and the time of all later steps. The largest ring needs about 6,000.
constexpr std::size_t kItemsMax = 50'000;

// corosync drops colons behind a section's name: "quorum: {" opens section quorum.
std::string_view section_name(std::string_view text) {
    for (text = trim(text); text.ends_with(':');) {
        text = trim(text.substr(0, text.size() - 1));
    }
    return text;
}

class Reader {
  public:
    explicit Reader(Report& report) : report_(report) { open_.push_back({.section = true}); }

    void take(std::string_view raw);
    [[nodiscard]] Tree finish();

  private:
    // A section whose keys cannot be named: it lost its name, or its path is too long.
    void open(std::string_view name);
    void close();
    void key(std::string_view line, std::size_t colon);
    void torn(std::string_view text) {
        whole_ = false;
        wrong(text);
    }
    void wrong(std::string_view text);
    // Counts a key or section. False: there are too many to keep it.
    [[nodiscard]] bool count_item();

    Report& report_;
    bool whole_ = true;
    std::uint32_t line_ = 0;
    std::vector<Item> open_;  // the top level and the sections around the current line
    std::string path_;        // of the innermost section, with a '.' behind every name
    std::vector<std::size_t> path_sizes_;
    std::size_t ignored_depth_ = 0;  // sections opened inside one that cannot be kept
    std::size_t items_ = 0;
    std::size_t errors_ = 0;
    Problem first_unlisted_;  // valid with more than kListedMax errors
};

void Reader::wrong(std::string_view text) {
    if (++errors_ <= kListedMax) {
        report_.problem(Stage::kParser, line_, std::string{text});
    } else if (errors_ == kListedMax + 1) {
        first_unlisted_ = {Stage::kParser, report_.file(), line_, std::string{text}};
    }
}

bool Reader::count_item() {
    if (++items_ == kItemsMax + 1) {
        wrong(totem::text("a file may have at most {} keys and sections", kItemsMax));
    }
    return items_ <= kItemsMax;
}

void Reader::take(std::string_view raw) {
    ++line_;
    if (raw.size() > kLineBytesMax) {
        wrong("Line too long");
        return;
    }
    const auto line = trim(raw);
    if (line.empty() || line.front() == '#') {
        return;
    }
    if (const auto brace = line.find('{'); brace != std::string_view::npos) {
        if (!trim(line.substr(brace + 1)).empty()) {
            torn("Extra characters after opening bracket '{'");
        }
        open(section_name(line.substr(0, brace)));
    } else if (const auto colon = line.find(':'); colon != std::string_view::npos) {
        key(line, colon);
    } else if (line.find('}') != std::string_view::npos) {
        if (line != "}") {
            torn("Extra characters before or after closing bracket '}'");
        }
        close();
    } else {
        wrong("Line is not opening or closing section or key value");
    }
}

void Reader::open(std::string_view name) {
    if (name.empty()) {
        torn("Missing section name before opening bracket '{'");
    }
    const bool too_long = path_.size() + name.size() + 1 > kKeyBytesMax || open_.size() > kDepthMax;
    if (too_long && ignored_depth_ == 0) {
        torn("Start of section makes total cmap path too long");
    }
    if (ignored_depth_ > 0 || name.empty() || too_long || !count_item()) {
        ++ignored_depth_;
        return;
    }
    path_sizes_.push_back(path_.size());
    path_.append(name).push_back('.');
    open_.push_back({.name = std::string{name}, .line = line_, .section = true});
}

void Reader::close() {
    if (ignored_depth_ > 0) {
        --ignored_depth_;
        return;
    }
    if (open_.size() == 1) {
        torn("Unexpected closing brace");
        return;
    }
    Item section = std::move(open_.back());
    open_.pop_back();
    section.last_line = line_;
    path_.resize(path_sizes_.back());
    path_sizes_.pop_back();
    open_.back().items.push_back(std::move(section));
}

void Reader::key(std::string_view line, std::size_t colon) {
    if (ignored_depth_ > 0) {
        return;
    }
    const auto name = trim(line.substr(0, colon));
    if (path_.size() + name.size() > kKeyBytesMax) {
        wrong("New key makes total cmap path too long");
        return;
    }
    const auto path = path_ + std::string{name};
    if (!is_legal_key(path)) {
        wrong("Can't store key \"" + path +
              "\" into icmap, returned error is CS_ERR_NAME_TOO_LONG");
        return;
    }
    if (!count_item()) {
        return;
    }
    open_.back().items.push_back({.name = std::string{name},
                                  .value = std::string{trim(line.substr(colon + 1))},
                                  .line = line_,
                                  .last_line = line_});
}

Tree Reader::finish() {
    if (open_.size() > 1 || ignored_depth_ > 0) {
        torn("Missing closing brace");
    }
    if (errors_ > kListedMax) {
        const std::size_t more = errors_ - kListedMax;
        report_.problem(more == 1 ? first_unlisted_ : count_from(first_unlisted_, more));
    }
    if (errors_ > kListedMax || items_ > kItemsMax) {
        return {{.section = true}, false};  // this is hardly a configuration, so nothing is added
    }
    ignored_depth_ = 0;
    while (open_.size() > 1) {
        close();
    }
    open_.front().last_line = line_;
    return {std::move(open_.front()), whole_};
}

}  // namespace

bool is_legal_key(std::string_view key) noexcept {
    constexpr std::string_view kLetters =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:";
    return key.size() >= 3 && key.size() <= kKeyBytesMax &&
           key.find_first_not_of(kLetters) == std::string_view::npos;
}

Tree read_syntax(std::string_view saved, Report& report) {
    const std::string plain = normalize_text(saved);
    std::string_view text = plain;
    Reader reader{report};
    while (!text.empty()) {
        const auto end = std::min(text.find('\n'), text.size());
        reader.take(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return reader.finish();
}

}  // namespace totem::config
