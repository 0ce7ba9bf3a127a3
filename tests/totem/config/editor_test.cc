// ConfigEditor changes the lines that an edit concerns, and no others.
#include "totem/config/editor.h"

#include <gtest/gtest.h>

namespace {

using totem::config::ConfigEditor;

constexpr std::string_view kFile =
    "# our cluster\n"
    "totem {\n"
    "\tconfig_version:\t7  \n"
    "\tsomething_new: a b c\n"
    "\tinterface {\n"
    "\t\tringnumber: 1\n"
    "\t}\n"
    "}\n"
    "\n"
    "nodelist {\n"
    "\t# rack A\n"
    "\tnode {\n"
    "\t\tname: a\n"
    "\t\tring0_addr: 10.0.0.1\n"
    "\t}\n"
    "\n"
    "\tnode {\n"
    "\t\t# to be replaced\n"
    "\t\tname: b\n"
    "\t}\n"
    "}\n";

std::string with(std::string_view from, std::string_view to, std::string_view file = kFile) {
    std::string text{file};
    return text.replace(text.find(from), from.size(), to);
}

TEST(ConfigEditor, SetChangesOnlyTheValue) {
    ConfigEditor editor{kFile};
    EXPECT_EQ(editor.text().value(), kFile);
    EXPECT_EQ(editor.raise_version(), 8U);
    EXPECT_EQ(editor.text().value(), with("\t7  ", "\t8  "));
    EXPECT_EQ(editor.raise_version(41), 42U);
    EXPECT_EQ(*editor.find("totem.config_version"), "42");
    EXPECT_EQ(editor.find("totem.token"), nullptr);
}

TEST(ConfigEditor, NewKeysAndSectionsFollowTheLayout) {
    ConfigEditor editor{kFile};
    editor.set("nodelist.node.0.ring1_addr", "10.1.0.1");
    editor.set("totem.interface.2.mcastport", "5415");
    editor.set("quorum.device.model", "net");
    std::string expected = with("10.0.0.1\n", "10.0.0.1\n\t\tring1_addr: 10.1.0.1\n");
    expected = with("\t}\n}", "\t}\n\tinterface {\n\t\tmcastport: 5415\n\t\tringnumber: 2\n\t}\n}",
                    expected);
    EXPECT_EQ(editor.text().value(), expected + "\nquorum {\n\tdevice {\n\t\tmodel: net\n\t}\n}\n");
}

TEST(ConfigEditor, RemovingUndoesAdding) {
    ConfigEditor editor{kFile};
    editor.add_node({{"name", "c"}, {"nodeid", "3"}});
    EXPECT_EQ(
        editor.text().value(),
        with("name: b\n\t}\n", "name: b\n\t}\n\n\tnode {\n\t\tname: c\n\t\tnodeid: 3\n\t}\n"));
    editor.set("quorum.two_node", "1");
    editor.set("totem.token", "5000");
    editor.remove_node(2);
    editor.remove_section("quorum");
    editor.remove_key("totem.token");
    editor.remove_key("totem.absent");
    editor.remove_section("totem.interface.0");
    EXPECT_EQ(editor.text().value(), kFile);
}

TEST(ConfigEditor, RemovingANodeRenumbersTheOthers) {
    ConfigEditor editor{kFile};
    editor.remove_node(0);
    EXPECT_EQ(*editor.find("nodelist.node.0.name"), "b");
    EXPECT_FALSE(editor.has_section("nodelist.node.1"));
    EXPECT_NE(editor.text().value().find("# rack A"), std::string::npos);
}

TEST(ConfigEditor, RepeatedKeysAndSectionsAreAllEdited) {
    ConfigEditor editor{"totem {\n token: 1\n}\ntotem: {\n token:\n}"};
    editor.set("totem.token", "2");
    EXPECT_EQ(editor.text().value(), "totem {\n token: 2\n}\ntotem: {\n token: 2\n}\n");
    editor.remove_key("totem.token");
    EXPECT_EQ(editor.text().value(), "totem {\n}\ntotem: {\n}\n");
}

TEST(ConfigEditor, KeepsCrlfAndTheByteOrderMark) {
    ConfigEditor editor{"\xEF\xBB\xBFtotem {\r\n  version: 2\r\n}\r\n"};
    EXPECT_EQ(editor.raise_version(), 1U);
    EXPECT_EQ(editor.text().value(),
              "\xEF\xBB\xBFtotem {\r\n  config_version: 1\r\n  version: 2\r\n}\r\n");
}

TEST(ConfigEditor, AValueCannotAddLinesOrSections) {
    for (const std::string& value :
         std::vector<std::string>{"a\n}", "a\rb: c", "a {", " a", std::string(600, 'x')}) {
        ConfigEditor changed{kFile};
        changed.set("nodelist.node.0.name", value);
        EXPECT_FALSE(changed.text()) << value;
        ConfigEditor added{kFile};
        added.add_node({{"name", value}});
        EXPECT_FALSE(added.text()) << value;
    }
}

TEST(ConfigEditor, TheFirstErrorStays) {
    ConfigEditor broken{"totem {\n", "f"};
    broken.raise_version();
    EXPECT_EQ(broken.text().error(), "parser error: f:1: Missing closing brace");
    ConfigEditor editor{kFile};
    editor.set("nodelist.node.5.name", "x");
    editor.remove_node(0);
    EXPECT_EQ(editor.text().error(), "corosync.conf has no section nodelist.node.5");
    ConfigEditor last{"totem {\nconfig_version: 18446744073709551615\n}\n"};
    last.raise_version();
    EXPECT_FALSE(last.text());
}

}  // namespace
