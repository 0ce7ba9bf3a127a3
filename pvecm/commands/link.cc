// `pvecm link add|remove|move`: the networks of a running cluster.
#include <ostream>

#include "pvecm/change/links.h"
#include "pvecm/commands/all.h"

namespace pvecm {

namespace {

std::uint8_t link_number(const Values& values) {
    return static_cast<std::uint8_t>(values.number("link"));
}

int finish_link(Context& context, const Values& values, Links& links, const Links::Error& error) {
    if (error) {
        return refuse_change(context, *error);
    }
    context.out << report_text(links.report(), values.flag("json"));
    return kDone;
}

int run_link_add(Context& context, const Values& values) {
    Links links{context, values.flag("force")};
    return finish_link(context, values, links, links.add(link_number(values), values.rest()));
}

int run_link_remove(Context& context, const Values& values) {
    Links links{context, values.flag("force")};
    return finish_link(context, values, links, links.remove(link_number(values)));
}

int run_link_move(Context& context, const Values& values) {
    Links links{context, values.flag("force")};
    return finish_link(context, values, links, links.move(link_number(values), values.rest()));
}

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
    return {"link add", "Add a network to the running cluster.", link_parameters(true),
            run_link_add};
}

Command link_remove_command() {
    return {"link remove", "Remove one of several networks.", link_parameters(false),
            run_link_remove};
}

Command link_move_command() {
    return {"link move", "Change addresses on a network, without a restart.", link_parameters(true),
            run_link_move};
}

}  // namespace pvecm
