// Edits the text of a corosync.conf. Lines that an edit does not concern stay as they are:
// comments, layout and unknown keys.
//
// Sections and keys are named as in the configuration map. A node is numbered by its position
// (NodeConfig::pos), and an interface by its network:
//
//     ConfigEditor editor{text};
//     editor.set("nodelist.node.2.ring1_addr", "10.1.0.3");
//     editor.remove_section("totem.interface.0");
//     editor.raise_version();
//     auto edited = editor.text();
//
// The editor checks form only; examine() judges the result. After an error, further edits do
// nothing and text() returns that error.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "totem/config/syntax.h"
#include "totem/core/result.h"

namespace totem::config {

class ConfigEditor {
  public:
    // A text with a syntax error cannot be edited. `file_name` names the text in that error.
    explicit ConfigEditor(std::string_view text, std::string_view file_name = "corosync.conf");

    // The value that counts, or nullptr. Valid until the next edit.
    [[nodiscard]] const std::string* find(std::string_view key) const;
    [[nodiscard]] bool has_section(std::string_view section) const;

    // Changes every line of the key, or adds one. Adds missing sections too, but no node.
    void set(std::string_view key, std::string_view value);
    // Both do nothing if it is absent. Removing a node renumbers the nodes behind it.
    void remove_key(std::string_view key);
    void remove_section(std::string_view section);
    // Appends a section with its keys and subsections to `parent`, which is added if it is missing.
    // The top level is "".
    void add_section(std::string_view parent, const Item& section);

    struct KeyValue {
        std::string key;
        std::string value;
    };
    // Appends a node with these keys, such as {{"name", "pve3"}, {"nodeid", "3"}}.
    void add_node(const std::vector<KeyValue>& keys);
    void remove_node(std::uint32_t position);

    // Sets totem.config_version to one more than both its value and `above`, and returns that.
    std::uint64_t raise_version(std::uint64_t above = 0);

    // UTF-8. It has CRLF line ends if the original had.
    [[nodiscard]] Result<std::string> text() const;

  private:
    [[nodiscard]] std::vector<const Item*> sections(std::string_view path) const;
    [[nodiscard]] std::vector<const Item*> keys(std::string_view path) const;
    // The last section of this path, added if it is missing; nullptr after an error.
    const Item* ensure_section(std::string_view path);
    [[nodiscard]] std::string indent_inside(const Item& section) const;
    void render(const Item& item, const std::string& indent, std::vector<std::string>& out);
    void insert(const Item& parent, const Item& item);
    void erase(const Item& item);
    void reread();

    std::string file_name_;
    std::string line_end_;
    std::vector<std::string> lines_;  // line N of `top_` is lines_[N - 1]
    Item top_;
    std::string error_;
};

}  // namespace totem::config
