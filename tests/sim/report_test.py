"""The pages of totem-sim --report in headless Chromium, which gets no network.

With QUORATE_SCREENSHOTS=DIRECTORY, a picture of each page is left there.
"""

import html
import json
import os
import re
import subprocess
import unittest

from simulator import SimulatorTest, conf

# Goes before the page's own scripts. It writes down errors, and what the charts show.
PROBE = """<script>
const seen = {errors: [], words: []};
addEventListener("error", event => seen.errors.push(event.message));
addEventListener("securitypolicyviolation", event => seen.errors.push("loads " + event.blockedURI));
const fillText = CanvasRenderingContext2D.prototype.fillText;
CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) {
    seen.words.push(text);
    fillText.call(this, text, ...rest);
};
addEventListener("load", () => {
    seen.charts = [...document.querySelectorAll("canvas")].map(canvas => {
        const image = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
        const pixels = new Uint32Array(image.data.buffer);
        return {title: canvas.ariaLabel, painted: pixels.filter(pixel => pixel !== 0).length / pixels.length,
                points: Chart.getChart(canvas).data.datasets.map(each => each.data.length)};
    });
    seen.verdict = document.querySelector("#verdict h2").textContent;
    seen.text = document.querySelector("main").innerText;
    seen.foreign = document.querySelectorAll("img, iframe, u").length;
    seen.overflows = document.documentElement.scrollWidth > innerWidth;
    document.body.dataset.seen = JSON.stringify(seen);
});
</script>"""


class Report(SimulatorTest):
    def chromium(self, page, size, *options):
        # Chromium's own sandbox does not start as root.
        return subprocess.run(
            ["unshare", "--map-root-user", "--net", "chromium", "--headless", "--no-sandbox", "--disable-gpu",
             "--hide-scrollbars", "--user-data-dir=" + os.path.join(self.directory, "profile"), "--window-size=" + size,
             *options, "file://" + os.path.join(self.directory, page)],
            text=True, capture_output=True, timeout=300, check=True).stdout

    def page(self, command, status=0, size="1200,1500"):
        answer = self.json(command + " --report page.html", status)
        self.write("probed.html", self.read("page.html").replace("<title>", PROBE + "<title>", 1))
        dump = self.chromium("probed.html", size, "--dump-dom")
        seen = json.loads(html.unescape(re.search(r'<body data-seen="([^"]*)"', dump).group(1)))
        self.assertEqual((seen["errors"], seen["foreign"], seen["overflows"]), ([], 0, False))
        self.assertEqual(seen["verdict"], answer["verdict"][0])
        for chart in seen["charts"]:
            self.assertGreater(chart["painted"], 0.02, chart)
            self.assertTrue(all(chart["points"]), chart)
        if "QUORATE_SCREENSHOTS" in os.environ:
            picture = os.path.join(os.environ["QUORATE_SCREENSHOTS"], self.id().split(".")[-1] + ".png")
            self.chromium("page.html", size, "--screenshot=" + picture)
        return seen

    def test_partition(self):
        # With fast exclusion, writes wait so briefly that the label does not fit into its bar.
        seen = self.page("partition --nodes 5 --sites 2 --latency 8ms --loss 0.5% --seeds 1 --fast-exclusion no")
        self.assertEqual(len(seen["charts"]), 2)
        self.assertLessEqual({"node1", "node5", "site B", "ring of 4,5", "no quorum", "writable", "writes wait",
                              "partition into site A / site B"}, set(seen["words"]))
        self.assertIn("Permission is hereby granted", self.read("page.html"))

    def test_latency(self):
        seen = self.page("latency --nodes 3,5 --latency 5ms,25ms --for 10s")
        self.assertEqual([chart["points"] for chart in seen["charts"]], [[3] * 4] * 6)
        self.assertIn("the rule of 2 ms", seen["words"])

    def test_quarantine_and_the_reason_for_a_reset(self):
        self.write("flapping.toml", 'nodes = 3\nlength = "80s"\nlink = [{ between = [3, [1, 2]], rtt = "600ms" }]\n'
                   'fault = [{ kind = "cut", between = [3, [1, 2]], at = "5s", for = "6s", every = "8s" }]')
        seen = self.page("run flapping.toml --files-follow-quorum yes")
        self.assertIn("in quarantine", seen["words"])
        self.assertIn("The main cause for node3 is quarantine", seen["text"])

    def test_plan(self):
        seen = self.page("plan --nodes 5 --latency 4ms --token 20s --fast-exclusion no", 1)
        self.assertIn("watchdog", seen["words"])

    def test_many_nodes_on_a_narrow_screen(self):
        seen = self.page("partition --nodes 20 --sites 2 --latency 2ms --after 5s --writes 0/s", size="500,1500")
        self.assertIn("node20, B", seen["words"])

    def test_names_stay_text(self):
        names = ["<u>a</u>", "</script><img/src=x>", "<!--&amp;\"'", "__proto__"]
        self.write("corosync.conf", conf(names))
        seen = self.page("partition --config corosync.conf --sites '<iframe>=1-3/b=4' --after 2s --seeds 1")
        for name in names + ["Site <iframe> keeps quorum"]:
            self.assertIn(name, seen["text"])
        self.assertIn(names[0], seen["words"])


if __name__ == "__main__":
    unittest.main()
