import unittest

from lab import ClusterTest


class Example(ClusterTest):
    def test_a_node_that_was_cut_off_catches_up(self):
        one, two, three = lab = self.cluster(3)  # encrypted knet, two links
        lab.partition([one, two], [three])
        lab.wait_status([three], obstacle="no-quorum")
        lab.wait_status([one, two], writable=True, synced=[1, 2])
        one.write("note", "hello")
        lab.heal()
        lab.wait_status(lab, writable=True, synced=[1, 2, 3])
        self.assertEqual(three.read("note"), "hello")

    def test_a_node_that_was_off_catches_up(self):
        one, two, three = lab = self.cluster(3)
        three.power_off()
        lab.wait_status([one, two], writable=True, synced=[1, 2])
        one.write("note", "hello")
        three.boot()
        lab.wait_status(lab, writable=True, synced=[1, 2, 3])
        self.assertEqual(three.read("note"), "hello")


if __name__ == "__main__":
    unittest.main()
