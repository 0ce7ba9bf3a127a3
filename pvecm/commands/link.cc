// `pvecm link add|remove|move|priority`: the networks of a running cluster.
#include <ostream>

#include "pvecm/change/links.h"
#include "pvecm/commands/all.h"

namespace pvecm {

namespace {

template <Links::Verb verb>
int run_link(Context& context, const Values& values) {
    Links links{context, verb, static_cast<std::uint8_t>(values.number("link")),
                values.flag("force")};
    std::optional<std::uint8_t> priority;
    if (values.find("priority") != nullptr) {
        priority = static_cast<std::uint8_t>(values.number("priority"));
    }
    if (const auto done = links.run(values.rest(), priority); !done) {
        return refuse_change(context, done.error());
    }
    context.out << report_text(links.report(), values.flag("json"));
    return kDone;
}

constexpr Parameter kPriority{"priority", Format::kInteger,
                              "The network's priority, up to 255. The default is 1. A network with "
                              "a lower priority is a backup.",
                              0, 255};

Parameters link_parameters(bool addresses) {
    Parameters parameters{.arguments = {{"link", Format::kInteger, "Number of the network, 0 to 7.",
                                         0, totem::config::kLinkMax}},
                          .options = {{"force", Format::kFlag,
                                       "Do not check that nodes are online and networks work."},
                                      {"json", Format::kFlag, "Print the result as JSON."}},
                          .last_repeats = addresses};
    if (addresses) {
        parameters.arguments.push_back(
            {"node=address", Format::kText, "A node's address on that network."});
    }
    return parameters;
}

}  // namespace

Command link_add_command() {
    Parameters parameters = link_parameters(true);
    parameters.options.push_back(kPriority);
    return {"link add", "Add a network to the running cluster.", parameters,
            run_link<Links::Verb::kAdd>};
}

Command link_priority_command() {
    Parameters parameters = link_parameters(false);
    parameters.arguments.push_back(kPriority);
    return {"link priority", "Make a network the preferred one, or a backup.", parameters,
            run_link<Links::Verb::kPrioritise>};
}

Command link_remove_command() {
    return {"link remove", "Remove one of several networks.", link_parameters(false),
            run_link<Links::Verb::kRemove>};
}

Command link_move_command() {
    return {"link move", "Change addresses on a network, without a restart.", link_parameters(true),
            run_link<Links::Verb::kMove>};
}

}  // namespace pvecm
