# The kernel's interface to the replicated tree, on libfuse's low-level API.
quorate_shell(cfs_fuse
    attributes.cc refusal.cc views.cc path_versions.cc view_text.cc notifier.cc killed.cc mount_point.cc
    pending.cc inode_table.cc submitter.cc kernel_calls.cc mount.cc
    name_requests.cc file_requests.cc attribute_requests.cc directory_requests.cc directory_times.cc virtual_files.cc
    deferred_requests.cc guest_list.cc move_guard.cc recent_lookups.cc closed_names.cc
    DEPENDS cfs_core cfs_deferred PkgConfig::FUSE Threads::Threads)
