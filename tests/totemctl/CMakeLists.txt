# What proves totemctl without a cluster: texts, values, options. tests/interop/tools_test.py has the rest.
quorate_test(totemctl_test
    arguments_test.cc group_text_test.cc link_text_test.cc map_text_test.cc path_detail_test.cc
    quorum_text_test.cc
    DEPENDS totemctl_tools)
