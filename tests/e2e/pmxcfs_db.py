"""Writes databases in the format of pmxcfs's config.db."""

import contextlib
import os
import sqlite3
from collections.abc import Iterable


def write(path: str, files: Iterable[tuple[str, bytes]]) -> None:
    """As if pmxcfs had created these files, and the directories above them, in this order."""
    inodes = {"": 0}
    with contextlib.closing(sqlite3.connect(path)) as database:
        database.execute("PRAGMA journal_mode = WAL")
        database.execute("CREATE TABLE tree (inode INTEGER PRIMARY KEY, parent INTEGER, version INTEGER, "
                         "writer INTEGER, mtime INTEGER, type INTEGER, name TEXT, data BLOB)")

        def insert(inode: int, parent: int, version: int, name: str, data: bytes | None) -> None:
            database.execute("INSERT INTO tree VALUES (?, ?, ?, 1, 1700000000, ?, ?, ?)",
                             (inode, parent, version, 4 if data is None else 8, name, data or None))

        def create(name: str, data: bytes | None = None) -> int:
            if name not in inodes:
                parent = create(os.path.dirname(name))
                inodes[name] = len(inodes) + 1
                insert(inodes[name], parent, inodes[name], os.path.basename(name), data)
            return inodes[name]

        for name, data in files:
            create(name, data)
        insert(0, 0, len(inodes), "__version__", b"")
        database.commit()
