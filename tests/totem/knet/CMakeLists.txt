# libknet is linked here alone, as the oracle.
pkg_check_modules(KNET REQUIRED IMPORTED_TARGET libknet)
quorate_test(totem_knet_test inbound_test.cc port_test.cc DEPENDS totem_knet)
quorate_test(knet_oracle_test oracle_test.cc DEPENDS totem_knet_transport PkgConfig::KNET)
