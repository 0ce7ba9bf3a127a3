#include "sim/checkers/property_names.h"

namespace sim {

std::optional<PropertyWords> property_words(std::string_view id) {
    const std::string head = "\n| " + std::string(id) + " | ";
    const std::string_view rows = property_rows();
    const std::size_t row = rows.find(head);
    if (row == std::string_view::npos) {
        return std::nullopt;
    }
    const std::size_t name = row + head.size();
    const std::size_t name_end = rows.find(" |", name);
    const std::size_t statement = name_end + 3;
    return PropertyWords{
        std::string(rows.substr(name, name_end - name)),
        std::string(rows.substr(statement, rows.find(" |", statement) - statement))};
}

}  // namespace sim
