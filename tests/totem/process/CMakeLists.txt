# Targets of this room.
quorate_test(process_log_test log_test.cc DEPENDS totem_process)
quorate_test(process_read_file_test read_file_test.cc DEPENDS totem_process)
quorate_test(process_helper_test helper_test.cc DEPENDS totem_process)
quorate_test(process_pid_file_test pid_file_test.cc DEPENDS totem_process)
quorate_test(process_last_words_test last_words_test.cc DEPENDS totem_process)
quorate_test(process_probe_test probe_test.cc DEPENDS totem_process)
