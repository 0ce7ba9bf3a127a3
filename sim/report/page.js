// Draws the charts of a report with Chart.js, from the JSON that html.cc puts into the page.
// Names come from users' files, so they reach the page only through textContent or a canvas.
"use strict";

const data = JSON.parse(document.getElementById("data").textContent);
const colour = name => getComputedStyle(document.documentElement).getPropertyValue("--" + name).trim();
const seriesColour = series => colour("series-" + series.colour % 6);
const number = value => Number(value.toPrecision(4)).toLocaleString("en-US", {maximumFractionDigits: 4});

const FONT = "system-ui, sans-serif";
const AXIS_WIDTH = 150;  // of the timeline and the plots below it, so that their times line up
const LABEL_ROW = 18;
const TRACKS = ["ring", "quorum", "files"];
const LEGEND = [
    ["whole", "ring of all nodes"], ["part", "smaller ring"], ["yes", "quorum, writable"],
    ["waiting", "ring forms, writes wait"], ["no", "no quorum, read-only"], ["down", "node is down"],
    ["quarantine", "in quarantine: the others keep it out"],
];

function add(parent, tag, className, text) {
    const child = parent.appendChild(document.createElement(tag));
    child.className = className;
    child.textContent = text ?? "";
    return child;
}

function card(title, height, wide, config) {
    const section = add(document.getElementById("charts"), "section", wide ? "wide" : "");
    add(section, "h2", "", title);
    const frame = add(add(section, "div", wide ? "scrolls" : ""), "div", "canvas");
    frame.style.height = height + "px";
    const canvas = add(frame, "canvas", "");
    canvas.setAttribute("role", "img");
    canvas.setAttribute("aria-label", title);
    new Chart(canvas, config);
    return section;
}

function shortened(context, text, width) {
    if (context.measureText(text).width <= width) {
        return text;
    }
    let letters = Array.from(text).slice(0, 200);
    while (letters.length > 0 && context.measureText(letters.join("") + "…").width > width) {
        letters.pop();
    }
    return letters.join("") + "…";
}

function verticalLine(chart, x, top) {
    const context = chart.ctx;
    context.strokeStyle = colour("band-edge");
    context.lineWidth = 1;
    context.setLineDash([4, 3]);
    context.beginPath();
    context.moveTo(Math.round(x) + 0.5, top);
    context.lineTo(Math.round(x) + 0.5, chart.chartArea.bottom);
    context.stroke();
}

// Gives each fault the first row of labels that is free, reckoning with the narrowest chart.
function labelRows(timeline) {
    const ends = [];
    return timeline.faults.map(fault => {
        const width = Math.min(0.6, (fault.text.length * 7 + 12) / 800) * timeline.seconds;
        const from = Math.min(fault.from, timeline.seconds - width);
        const free = ends.findIndex(end => end <= from);
        const row = free >= 0 ? free : ends.length;
        ends[row] = Math.max(fault.until, from + width);
        return row;
    });
}

const bandTop = (area, rows, index) => rows ? area.top - (rows[index] + 1) * LABEL_ROW - 2 : area.top;

// Faults as bands. With `rows`, each has its name above the chart.
const bands = (faults, rows) => ({
    id: "bands",
    beforeDatasetsDraw({ctx: context, chartArea: area, scales: {x}}) {
        context.fillStyle = colour("band");
        faults.forEach((fault, index) => {
            const [left, right] = [fault.from, fault.until].map(time => x.getPixelForValue(time));
            context.fillRect(left, bandTop(area, rows, index), right - left, area.bottom - bandTop(area, rows, index));
        });
    },
    afterDatasetsDraw(chart) {
        const {ctx: context, chartArea: area, scales: {x}} = chart;
        context.save();
        context.font = "600 12px " + FONT;
        context.textBaseline = "middle";
        faults.forEach((fault, index) => {
            const [left, right] = [fault.from, fault.until].map(time => x.getPixelForValue(time));
            const top = bandTop(area, rows, index);
            verticalLine(chart, left, top);
            verticalLine(chart, right, top);
            if (rows) {
                const text = shortened(context, fault.text, Math.max(right - left - 10, area.width * 0.6));
                context.fillStyle = colour("text");
                context.fillText(text, Math.min(left + 6, area.right - context.measureText(text).width),
                                 top + LABEL_ROW / 2 + 1);
            }
        });
        context.restore();
    },
});

const marks = lines => ({
    id: "marks",
    afterDatasetsDraw(chart) {
        const {ctx: context, chartArea: area, scales: {x}} = chart;
        context.save();
        context.font = "600 12px " + FONT;
        context.fillStyle = colour("text");
        context.textAlign = "center";
        for (const line of lines.filter(each => each.at >= x.min && each.at <= x.max)) {
            const at = x.getPixelForValue(line.at);
            verticalLine(chart, at, area.top);
            context.fillText(line.text, Math.min(at, chart.width - context.measureText(line.text).width / 2),
                             area.top - 5);
        }
        context.restore();
    },
});

// The names of nodes and tracks, and the words inside each span that is wide enough.
const laneWords = (lanes, roomy) => ({
    id: "laneWords",
    afterDraw(chart) {
        const {ctx: context, chartArea: area, scales: {y}} = chart;
        context.save();
        context.textBaseline = "middle";
        lanes.forEach((lane, index) => {
            const middle = y.getPixelForValue(index);
            const width = AXIS_WIDTH - (roomy ? 56 : 8);
            const twoLines = roomy && lane.site !== "";
            context.font = "600 13px " + FONT;
            context.fillStyle = colour("text");
            const name = twoLines || lane.site === "" ? lane.node : lane.node + ", " + lane.site;
            context.fillText(shortened(context, name, width), 0, middle - (twoLines ? 8 : 0));
            context.font = "12px " + FONT;
            context.fillStyle = colour("faint");
            context.fillText(twoLines ? shortened(context, "site " + lane.site, width) : "", 0, middle + 9);
        });
        context.font = "11px " + FONT;
        (roomy ? chart.data.datasets : []).forEach((track, index) => {
            chart.getDatasetMeta(index).data.forEach((bar, at) => {
                const {span, first} = track.data[at];
                if (first) {
                    context.fillStyle = colour("faint");
                    context.fillText(track.label, area.left - 6 - context.measureText(track.label).width, bar.y);
                }
                if (context.measureText(span.text).width + 10 <= bar.x - bar.base) {
                    context.fillStyle = colour("on-lane");
                    context.fillText(span.text, bar.base + 6, bar.y + 0.5);
                }
            });
        });
        context.restore();
    },
});

const axis = (title, more) => ({title: {display: true, text: title}, ...more});
const timeAxis = timeline => axis("seconds", {
    type: "linear", min: 0, max: timeline.seconds, ticks: {includeBounds: false, maxRotation: 0},
});
const fixedWidth = scale => { scale.width = AXIS_WIDTH; };

// Ticks at 1, 2 and 5 times a power of ten, or only at the powers if there would be too many.
function logarithmicAxis(title, values) {
    const steps = [];
    for (let power = -4; power < 10; ++power) {
        steps.push(...[1, 2, 5].map(step => Number(step + "e" + power)));
    }
    const positive = values.filter(value => value > 0);
    const least = positive.reduce((a, b) => Math.min(a, b), positive[0] ?? 1);
    const most = positive.reduce((a, b) => Math.max(a, b), least);
    const min = steps.filter(step => step < least).pop() ?? steps[0];
    const max = steps.find(step => step > most) ?? most;
    const within = steps.filter(step => step >= min && step <= max);
    const ticks = within.length > 9 ? within.filter(step => steps.indexOf(step) % 3 === 0) : within;
    return axis(title, {
        type: "logarithmic", min, max, ticks: {callback: number, maxRotation: 0},
        afterBuildTicks: scale => { scale.ticks = ticks.map(value => ({value})); },
    });
}

function drawTimeline(timeline) {
    const roomy = timeline.lanes.length <= 16;
    const rows = labelRows(timeline);
    const top = (Math.max(-1, ...rows) + 1) * LABEL_ROW + 4;
    const datasets = TRACKS.map(track => {
        const bars = timeline.lanes.flatMap((lane, index) => lane[track].map(
            (span, at) => ({x: [span.from, span.until], y: "#" + index, span, lane, first: at === 0})));
        return {
            label: track, data: bars, backgroundColor: bars.map(bar => colour(bar.span.state)),
            categoryPercentage: 0.86, barPercentage: 0.92, minBarLength: 2, inflateAmount: 0,
        };
    });
    const tooltip = {callbacks: {
        title: ([{raw, dataset}]) => raw.lane.node + ", " + dataset.label + ": " + raw.span.text,
        label: ({raw: {span}}) =>
            `${number(span.from)} s to ${number(span.until)} s (${number(span.until - span.from)} s)`,
    }};
    const height = top + timeline.lanes.length * (roomy ? 56 : 22) + 52;
    const section = card(timeline.title, height, true, {
        type: "bar",
        data: {labels: timeline.lanes.map((_, index) => "#" + index), datasets},
        options: {
            indexAxis: "y", layout: {padding: {top, right: 12}, autoPadding: false},
            interaction: {mode: "nearest", axis: "xy", intersect: true},
            scales: {x: timeAxis(timeline), y: {ticks: {display: false}, grid: {display: false}, afterFit: fixedWidth}},
            plugins: {legend: {display: false}, tooltip},
        },
        plugins: [bands(timeline.faults, rows), laneWords(timeline.lanes, roomy)],
    });
    const legend = add(section, "div", "legend");
    for (const [state, text] of LEGEND) {
        if (datasets.some(track => track.data.some(bar => bar.span.state === state))) {
            const entry = add(legend, "span", "");
            add(entry, "i", "").style.background = colour(state);
            entry.append(text);
        }
    }
    add(legend, "span", "", roomy ? "" : "Each node's bars, from the top: ring, quorum, files.");
}

const values = (plot, coordinate) => plot.series.flatMap(series => series.points.map(point => point[coordinate]));
const yAxis = plot => plot.logarithmic ? logarithmicAxis(plot.y, values(plot, 1)) : axis(plot.y, {beginAtZero: true});
const pointTooltip = {callbacks: {
    label: ({dataset, raw}) => `${dataset.label}: ${number(raw.y)} at ${number(raw.x)}`,
}};
const dataset = (series, more) => ({
    label: series.name, data: series.points.map(([x, y]) => ({x, y})),
    borderColor: seriesColour(series), backgroundColor: seriesColour(series), ...more,
});

function drawOverTime(plot) {
    card(plot.title, 280, true, {
        type: "scatter",
        data: {datasets: plot.series.map(series => dataset(series, {
            pointStyle: ["circle", "rectRot", "crossRot"][series.dash], pointRadius: 2 + series.dash,
            borderWidth: series.dash === 2 ? 1.5 : 0, backgroundColor: seriesColour(series) + "b0", order: -series.dash,
        }))},
        options: {
            layout: {padding: {right: 12}, autoPadding: false},
            scales: {x: timeAxis(data.timeline), y: {...yAxis(plot), afterFit: fixedWidth}},
            plugins: {legend: {position: "bottom", reverse: true, labels: {usePointStyle: true, boxHeight: 7}}, tooltip: pointTooltip},
        },
        plugins: [bands(data.timeline.faults)],
    });
}

function drawSweep(plot) {
    const dashes = [[], [7, 4], [2, 3], [10, 3, 2, 3]];
    card(plot.title, 290 + 8 * plot.series.length, false, {
        type: "scatter",
        data: {datasets: plot.series.map(series => dataset(series, {
            showLine: true, borderWidth: 2, pointRadius: 2.5, borderDash: dashes[series.dash % dashes.length],
        }))},
        options: {
            layout: {padding: {top: 20}},
            scales: {x: logarithmicAxis(plot.x, values(plot, 0)), y: yAxis(plot)},
            plugins: {legend: {position: "bottom", labels: {boxHeight: 0, boxWidth: 26}}, tooltip: pointTooltip},
        },
        plugins: [marks(plot.marks)],
    });
}

function drawBars(plot) {
    const suggestedMax = 1.05 * Math.max(...values(plot, 0), ...plot.marks.map(mark => mark.at));
    card(plot.title, 80 + 30 * plot.series.length, true, {
        type: "bar",
        data: {
            labels: plot.series.map(series => series.name),
            datasets: [{data: values(plot, 0), backgroundColor: plot.series.map(seriesColour), borderRadius: 3}],
        },
        options: {
            indexAxis: "y", layout: {padding: {top: 20}},
            scales: {x: axis(plot.x, {suggestedMax}), y: {grid: {display: false}, ticks: {autoSkip: false}}},
            plugins: {legend: {display: false}},
        },
        plugins: [marks(plot.marks)],
    });
}

function draw() {
    Object.values(Chart.instances).forEach(chart => chart.destroy());
    document.getElementById("charts").replaceChildren();
    Object.assign(Chart.defaults, {
        animation: false, maintainAspectRatio: false, color: colour("faint"), borderColor: colour("line"),
    });
    Chart.defaults.font.family = FONT;
    if (data.timeline) {
        drawTimeline(data.timeline);
    }
    for (const plot of data.plots) {
        ({time: drawOverTime, sweep: drawSweep, bars: drawBars})[plot.kind](plot);
    }
}

draw();
matchMedia("screen and (prefers-color-scheme: dark)").addEventListener("change", draw);
