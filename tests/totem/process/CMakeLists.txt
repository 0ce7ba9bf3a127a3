# Targets of this room.
quorate_test(process_log_test log_test.cc DEPENDS totem_process)
quorate_test(process_test
    read_file_test.cc helper_test.cc notify_test.cc pid_file_test.cc probe_test.cc
    DEPENDS totem_process)
quorate_test(process_last_words_test last_words_test.cc DEPENDS totem_process)
