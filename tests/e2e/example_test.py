import unittest

from files import FilesTest
from harness import OURS


class Example(FilesTest):
    def test_a_node_that_was_cut_off_catches_up(self):
        self.ring([OURS] * 3)  # three machines with totemd and cfsd
        self.lab.lab("partition", "1,2", "3")
        self.wait_status([3], obstacle="no-quorum")
        self.wait_status([1, 2], writable=True, synced=[1, 2])
        self.write(1, "note", "hello")
        self.lab.lab("heal")
        self.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.assertEqual(self.read(3, "note"), "hello")


if __name__ == "__main__":
    unittest.main()
