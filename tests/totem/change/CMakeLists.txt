quorate_test(totem_change_test change_test.cc DEPENDS totem_change)
