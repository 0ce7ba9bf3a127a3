quorate_test(health_test diagnosis_test.cc health_test.cc DEPENDS health_core)
