#include "totem/core/text.h"

namespace totem {

std::string vtext(std::string_view form, std::format_args args) { return std::vformat(form, args); }

}  // namespace totem
