// `totemctl notify on`, `off`, `status` and `test`. Each prints its result, and returns whether it
// succeeded.
#pragma once

namespace totemctl::notify {

[[nodiscard]] bool turn_on();
[[nodiscard]] bool turn_off();
[[nodiscard]] bool show_status();
[[nodiscard]] bool send_test();

}  // namespace totemctl::notify
