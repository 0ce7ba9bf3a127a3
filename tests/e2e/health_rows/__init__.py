"""The rows that health_test.py plays. Each plants one fault, and says which problem each node must then list."""

from health_rows import config, files, host, network, quorum, ring  # noqa: F401 (each adds its rows to the table)
