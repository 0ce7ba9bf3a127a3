quorate_test(health_test diagnosis_test.cc event_test.cc flaps_test.cc health_test.cc maintenance_test.cc notifier_test.cc remedies_test.cc repeats_test.cc sleep_test.cc DEPENDS health_core)
