// A table with one row for each invariant: a slip that breaks it, and no earlier one.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

namespace invariants_test {

template <typename Subject>
struct Row {
    std::string_view text;
    void (*slip)(Subject&) = nullptr;
};

// Without the state that follows it.
inline std::string text_of(std::optional<std::string_view> broken) {
    return std::string(broken ? broken->substr(0, broken->find(" (")) : "");
}

// A new Subject is sound. Its broken() evaluates the invariants, and returns the first that fails.
template <typename Subject>
void expect_each_fires(std::initializer_list<Row<Subject>> rows) {
    Subject sound;
    EXPECT_EQ(text_of(sound.broken()), "");
    for (const Row<Subject>& row : rows) {
        Subject subject;
        row.slip(subject);
        EXPECT_EQ(text_of(subject.broken()), row.text);
    }
}

}  // namespace invariants_test
