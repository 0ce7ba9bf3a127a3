// The steps of a rename. Each can be repeated, and after each the node can boot as a member.
#pragma once

#include "pvecm/command.h"
#include "pvecm/rename/request.h"

namespace pvecm::renaming {

// Whether a step would change anything.
[[nodiscard]] bool has_steps_left(Context& context, const Request& request);

// What the steps will change, and what the administrator must know before.
[[nodiscard]] std::string preview_text(Context& context, const Request& request);

// Takes the cluster's lock, checks everything again, saves a backup, and does the steps.
// `shown` is the preview to which the administrator has agreed.
[[nodiscard]] Result<void> carry_out_rename(Context& context, const Request& agreed,
                                            const std::string& shown);

}  // namespace pvecm::renaming
