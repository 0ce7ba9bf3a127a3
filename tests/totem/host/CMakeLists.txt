# Tests of totem/host.
quorate_test(totem_host_test history_test.cc DEPENDS totem_host)
