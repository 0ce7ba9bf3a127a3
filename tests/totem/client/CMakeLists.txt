# What proves totem/client: bytes against the tables, the client against the real doors.
quorate_test(client_test messages_test.cc group_client_test.cc cluster_watch_test.cc pmxcfs_pause_test.cc
    vouching_test.cc
    DEPENDS totem_client totem_doors votequorum_doors)
