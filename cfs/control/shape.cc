// Checks MessagePack before the library builds values from it. Its reader recurses once per level
// of nesting, and converts any floating-point number to an integer field without a check.
#include <nlohmann/json.hpp>

#include "cfs/control/protocol.h"
#include "totem/core/text.h"

namespace cfs::control {

namespace {

class ShapeCheck final : public nlohmann::json::json_sax_t {
  public:
    [[nodiscard]] const std::string& problem() const { return problem_; }

    bool null() override { return true; }
    bool boolean(bool /*value*/) override { return true; }
    bool number_integer(number_integer_t /*value*/) override { return true; }
    bool number_unsigned(number_unsigned_t /*value*/) override { return true; }
    bool number_float(number_float_t /*value*/, const string_t& /*text*/) override {
        return refuse("numbers must be integers");
    }
    bool string(string_t& /*value*/) override { return true; }
    bool binary(binary_t& /*value*/) override { return true; }
    bool key(string_t& /*value*/) override { return true; }
    bool start_object(std::size_t /*size*/) override { return enter(); }
    bool end_object() override { return leave(); }
    bool start_array(std::size_t /*size*/) override { return enter(); }
    bool end_array() override { return leave(); }
    bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                     const nlohmann::json::exception& error) override {
        return refuse(error.what());
    }

  private:
    bool enter() {
        return ++depth_ <= kDepthMax ||
               refuse(totem::text("lists and maps may nest {} deep at most", kDepthMax));
    }
    bool leave() {
        --depth_;
        return true;
    }
    bool refuse(std::string problem) {
        problem_ = std::move(problem);
        return false;
    }

    std::size_t depth_ = 0;
    std::string problem_;
};

}  // namespace

std::string shape_problem(std::string_view packed) {
    ShapeCheck check;
    nlohmann::json::sax_parse(packed, &check, nlohmann::json::input_format_t::msgpack);
    return check.problem();
}

}  // namespace cfs::control
