# What proves pvecm: command bodies on an invented cluster and machine.
quorate_test(pvecm_test
    config_text_test.cc create_networks_test.cc create_test.cc parameters_test.cc program_test.cc quorum_test.cc
    remote_test.cc node_login_test.cc membership_test.cc
    config_change_test.cc device_text_test.cc
    files_report_test.cc history_text_test.cc
    small_commands_test.cc dialog_test.cc
    restore_plan_test.cc revert_test.cc redaction_test.cc
    explain_test.cc guests_test.cc guests_indirect_test.cc join_journal_test.cc sleep_refusal_test.cc
    rename_places_test.cc rename_test.cc
    DEPENDS pvecm_commands)
